//! The runs that an experiment has finished so far, in a file that survives its process and a power failure.
//!
//! The file begins with a line that names the experiment. Then each run is a record: its length, its checksum, and the run
//! in the format `postcard`. A record that was cut off in the middle ends the file. The process that writes it locks it.
//!
//! *Notes* between the runs record what the runs depend on. A note stores the complement of its checksum, which tells it from a run.

use std::fs::{File, OpenOptions, TryLockError};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

use super::runs::FinishedRun;

const MAGIC: &str = "seedbed runs 1 ";
/// The pause after an fsync. Runs that end within it are synced together.
const SYNC_INTERVAL: Duration = Duration::from_millis(50);
/// The size of a record's header, which holds its length and its checksum.
const HEADER_BYTES: usize = 8;

/// An append-only file of finished runs. A thread writes and syncs them, so no run waits for the disk.
#[derive(Debug)]
pub struct Journal {
    sender: Sender<Vec<u8>>,
    /// The notes that go to the disk together with the next run.
    notes: Mutex<Vec<u8>>,
    writer: JoinHandle<io::Result<()>>,
    kept: Arc<AtomicUsize>,
}

#[derive(Default)]
pub(super) struct JournalContent<'a> {
    pub(super) notes: Vec<&'a [u8]>,
    pub(super) runs: Vec<FinishedRun>,
    /// Whether any record, of a run or of a note, is damaged.
    pub(super) is_damaged: bool,
    /// The file's length up to the end of the last whole record.
    valid_length: usize,
}

impl<'a> JournalContent<'a> {
    pub(super) fn parse(bytes: &'a [u8]) -> Self {
        let valid_length = bytes.iter().position(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        let mut content = Self { valid_length, ..Self::default() };
        while let Some((payload, checksum)) = parse_first_record(&bytes[content.valid_length..]) {
            if checksum == !crc32c::crc32c(payload) {
                content.notes.push(payload);
            } else if let Some(run) = decode_run(payload, checksum) {
                content.runs.push(run);
            } else {
                content.is_damaged = true;
            }
            content.valid_length += HEADER_BYTES + payload.len();
        }
        content
    }
}

impl Journal {
    /// Creates the journal file of an experiment, and writes the runs that have already finished.
    ///
    /// # Errors
    /// If it cannot be written.
    pub fn create<'r>(
        path: &Path,
        experiment: &str,
        runs: impl Iterator<Item = &'r FinishedRun>,
    ) -> io::Result<Self> {
        Self::create_with_notes(path, experiment, &[], runs)
    }

    pub(super) fn create_with_notes<'r>(
        path: &Path,
        experiment: &str,
        notes: &[Vec<u8>],
        runs: impl Iterator<Item = &'r FinishedRun>,
    ) -> io::Result<Self> {
        // The file has a temporary name until it is complete.
        let new = path.with_extension("new");
        let mut file = File::create(&new)?;
        lock_file(&file)?;
        writeln!(file, "{MAGIC}{experiment}")?;
        let mut notes: Vec<u8> = notes.iter().flat_map(|note| frame_note(note)).collect();
        let mut kept = 0;
        for run in runs {
            file.write_all(&std::mem::take(&mut notes))?;
            file.write_all(&encode_run(run)?)?;
            kept += 1;
        }
        file.sync_all()?;
        std::fs::rename(&new, path)?;
        Ok(Self { notes: Mutex::new(notes), ..Self::spawn_writer(file, kept)? })
    }

    /// Reads the runs of an interrupted experiment, and reopens its journal for appending. A run with a damaged record is executed again.
    ///
    /// # Errors
    /// If the file cannot be read or written.
    pub fn resume(path: &Path) -> io::Result<(Self, Vec<FinishedRun>)> {
        let mut file = OpenOptions::new().read(true).write(true).open(path)?;
        lock_file(&file)?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;
        let JournalContent { runs, valid_length, .. } = JournalContent::parse(&bytes);
        file.set_len(valid_length as u64)?;
        file.seek(SeekFrom::End(0))?;
        Ok((Self::spawn_writer(file, runs.len())?, runs))
    }

    /// Whether the journal file exists and no process has locked it for writing.
    #[must_use]
    pub fn is_free(path: &Path) -> bool {
        File::open(path).is_ok_and(|file| file.try_lock_shared().inspect(|()| unlock_file(&file)).is_ok())
    }

    /// The name of the experiment in a journal's first line. `None` if the file is not a journal.
    #[must_use]
    pub fn experiment(path: &Path) -> Option<String> {
        let mut first = Vec::new();
        File::open(path).ok()?.take(256).read_to_end(&mut first).ok()?;
        let line = first.split(|byte| *byte == b'\n').next()?;
        Some(std::str::from_utf8(line).ok()?.strip_prefix(MAGIC)?.to_owned())
    }

    fn spawn_writer(mut file: File, kept: usize) -> io::Result<Self> {
        let (sender, records) = channel();
        let kept = Arc::new(AtomicUsize::new(kept));
        let count = Arc::clone(&kept);
        let write = move || {
            let written = write_and_sync(&mut file, &records, &count);
            unlock_file(&file);
            written
        };
        let writer = std::thread::Builder::new().name("journal".into()).spawn(write)?;
        Ok(Self { sender, notes: Mutex::default(), writer, kept })
    }

    /// A shared counter of the runs that have been synced to disk.
    #[must_use]
    pub fn kept(&self) -> Arc<AtomicUsize> {
        Arc::clone(&self.kept)
    }

    /// Whether the writer thread has failed, for example because the disk is full: [`finish`](Self::finish) says why.
    #[must_use]
    pub fn has_failed(&self) -> bool {
        self.writer.is_finished()
    }

    /// Queues a run for the writer thread.
    pub fn keep(&self, run: &FinishedRun) {
        if let Ok(record) = encode_run(run) {
            // The lock keeps the run of another thread from overtaking these notes.
            let mut notes = self.notes.lock().unwrap_or_else(PoisonError::into_inner);
            // `finish` reports the error of a failed writer.
            let _ = self.sender.send([std::mem::take(&mut *notes), record].concat());
        }
    }

    pub(super) fn queue_note(&self, note: &[u8]) {
        self.notes.lock().unwrap_or_else(PoisonError::into_inner).extend(frame_note(note));
    }

    /// Waits until all runs are on the disk.
    ///
    /// # Errors
    /// If one could not be written.
    pub fn finish(self) -> io::Result<()> {
        drop(self.sender);
        // No further run comes that the writer could wait for.
        self.writer.thread().unpark();
        self.writer.join().unwrap_or_else(|_| Err(io::Error::other("the journal's thread has ended")))
    }
}

fn lock_file(file: &File) -> io::Result<()> {
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => Err(io::Error::other("another process runs this experiment")),
        // Some file systems have no locks.
        _ => Ok(()),
    }
}

/// Releases the lock, for which closing the file is not enough. A child that another thread is spawning shares the file and its lock.
fn unlock_file(file: &File) {
    // Some file systems have no locks.
    let _ = file.unlock();
}

fn write_and_sync(file: &mut File, records: &Receiver<Vec<u8>>, kept: &AtomicUsize) -> io::Result<()> {
    while let Ok(first) = records.recv() {
        file.write_all(&first)?;
        let mut count = 1;
        let ending = loop {
            match records.try_recv() {
                Ok(record) => file.write_all(&record)?,
                Err(ending) => break ending,
            }
            count += 1;
        };
        file.sync_data()?;
        kept.fetch_add(count, Ordering::Relaxed);
        if ending == TryRecvError::Empty {
            std::thread::park_timeout(SYNC_INTERVAL);
        }
    }
    Ok(())
}

pub(super) fn encode_run(run: &FinishedRun) -> io::Result<Vec<u8>> {
    let run = postcard::to_vec(run).map_err(io::Error::other)?;
    frame_record(&run, crc32c::crc32c(&run))
}

fn frame_note(note: &[u8]) -> Vec<u8> {
    frame_record(note, !crc32c::crc32c(note)).expect("the numbers of points and of dependencies are limited")
}

fn frame_record(payload: &[u8], checksum: u32) -> io::Result<Vec<u8>> {
    let length = u32::try_from(payload.len()).map_err(io::Error::other)?;
    Ok([&length.to_le_bytes(), &checksum.to_le_bytes(), payload].concat())
}

/// Decodes the first record into its run (`None` if damaged) and its length. Returns `None` if the record is incomplete.
pub(super) fn decode_first_run(bytes: &[u8]) -> Option<(Option<FinishedRun>, usize)> {
    let (payload, checksum) = parse_first_record(bytes)?;
    Some((decode_run(payload, checksum), HEADER_BYTES + payload.len()))
}

/// The payload and the checksum of the first record. `None` if the record is incomplete.
fn parse_first_record(bytes: &[u8]) -> Option<(&[u8], u32)> {
    let number = |at: usize| Some(u32::from_le_bytes(bytes.get(at..at + 4)?.try_into().ok()?));
    Some((bytes.get(HEADER_BYTES..HEADER_BYTES + number(0)? as usize)?, number(4)?))
}

fn decode_run(payload: &[u8], checksum: u32) -> Option<FinishedRun> {
    if crc32c::crc32c(payload) == checksum { postcard::from_bytes(payload).ok() } else { None }
}
