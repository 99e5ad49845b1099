//! The calls that change the content of a file, and all that make it durable. The [disk](crate::disk) must hear of each.

use std::fs::Metadata;
use std::io::Seek;
use std::path::{Path, PathBuf};

use syscalls::Sysno;

use super::target::{Place, Target};
use super::transfer::Transfer;
use super::{Answer, Awaited, CURRENT_POSITION, CallError, Opened, as_programs, fail};
use crate::scheduler::Tracer;
use crate::threads::Call;
use crate::{Event, system};

impl Tracer {
    /// Whether an open file is a regular one of the disk. The disk is then ready for a change of it.
    fn prepare_change(&mut self, opened: &Opened) -> Result<bool, CallError> {
        let Some(disk) = &mut self.kernel.disk else { return Ok(false) };
        Ok(is_writable(opened) && disk.prepare_change(&opened.metadata, &system::path_of(&opened.file))?)
    }

    fn name_of(&mut self, metadata: &Metadata) -> PathBuf {
        self.kernel.disk().entry(metadata).map(|entry| entry.name.clone()).unwrap_or_default()
    }

    fn report_write(&mut self, metadata: &Metadata) {
        let name = self.name_of(metadata);
        self.kernel.report(Event::Wrote(name));
    }

    pub(super) fn write_file(&mut self, call: &Call, opened: &Opened) -> Result<Answer, CallError> {
        if !self.prepare_change(opened)? {
            return Ok(Answer::PROCEED);
        }
        let [_, _, _, offset, _, sixth] = call.arguments();
        let file_flags = system::flags(&opened.file);
        let call_flags = if call.name == Sysno::pwritev2 { sixth as i32 } else { 0 };
        let start = match call.name {
            // Linux appends even if the call has an offset.
            _ if file_flags & libc::O_APPEND != 0 || call_flags & libc::RWF_APPEND != 0 => {
                opened.metadata.len()
            }
            Sysno::pwrite64 | Sysno::pwritev | Sysno::pwritev2 if offset != CURRENT_POSITION => offset,
            _ => (&opened.file).stream_position()?,
        };
        let end = start.saturating_add(Transfer::of(call)?.length() as u64);
        self.kernel.disk().note_write(&opened.metadata, start..end)?;
        self.report_write(&opened.metadata);
        // `O_SYNC` includes the bit of `O_DSYNC`.
        if file_flags & libc::O_DSYNC == 0 && call_flags & (libc::RWF_SYNC | libc::RWF_DSYNC) == 0 {
            return Ok(Answer::PROCEED);
        }
        let result = self.carry_out(call, call.name, call.arguments())?;
        self.sync_file(&opened.metadata, &system::path_of(&opened.file), result)
    }

    pub(super) fn truncate(
        &mut self,
        call: &Call,
        targets: &[(Place, &Target)],
        metadata: &Metadata,
        length: u64,
    ) -> Result<Answer, CallError> {
        let [descriptor, ..] = call.arguments();
        let is_prepared = match targets {
            [(_, target)] => self.kernel.disk().prepare_change(metadata, &target.real)?,
            _ => self.prepare_change(&self.opened(call, descriptor)?)?,
        };
        let result = self.carry_out_on(call, targets)?;
        if is_prepared && result == 0 {
            self.kernel.disk().note_length(metadata, length);
            self.report_write(metadata);
        }
        Ok(Answer::value(result))
    }

    pub(super) fn allocate(&mut self, call: &Call) -> Result<Answer, CallError> {
        const PUNCHES_HOLE: i32 = libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_KEEP_SIZE;
        let [descriptor, mode, offset, length, ..] = call.arguments();
        let opened = self.opened(call, descriptor)?;
        if !self.prepare_change(&opened)? {
            return Ok(Answer::PROCEED);
        }
        if (offset as i64) < 0 || (length as i64) <= 0 {
            return fail(libc::EINVAL);
        }
        let end = offset + length;
        match mode as i32 {
            // Reserving real blocks would only cost time.
            0 if end > opened.metadata.len() => {
                opened.file.set_len(end).map_err(as_programs)?;
                self.kernel.disk().note_length(&opened.metadata, end);
            }
            0 | libc::FALLOC_FL_KEEP_SIZE => {}
            PUNCHES_HOLE => {
                self.kernel.disk().note_write(&opened.metadata, offset..end)?;
                return Ok(Answer::PROCEED);
            }
            _ => return fail(libc::EOPNOTSUPP),
        }
        Ok(Answer::DONE)
    }

    /// A shared mapping. Even one that is only for reading can be made writable later, if its file is.
    pub(super) fn map_file(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [_, _, _, _, descriptor, _] = call.arguments();
        let opened = self.opened(call, descriptor)?;
        if self.prepare_change(&opened)? {
            self.kernel.disk().note_mapping(&opened.metadata);
        }
        Ok(Answer::PROCEED)
    }

    pub(super) fn sync(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [first, length, flags, ..] = call.arguments();
        match call.name {
            Sysno::sync | Sysno::syncfs => self.sync_all(),
            Sysno::msync if flags as i32 & libc::MS_SYNC == 0 => Ok(Answer::PROCEED),
            Sysno::msync => {
                let files = mapped_files(call, first..first.saturating_add(length))?;
                let own: Vec<PathBuf> =
                    files.into_iter().filter(|file| self.kernel.disk().view.has(file)).collect();
                match &own[..] {
                    [] => Ok(Answer::PROCEED),
                    [file] if let Ok(metadata) = file.metadata() => self.sync_file(&metadata, file, 0),
                    // Several files, or one whose name `maps` does not tell exactly.
                    _ => self.sync_all(),
                }
            }
            _ => {
                let opened = self.opened(call, first)?;
                match self.kernel.disk().entry(&opened.metadata) {
                    Some(_) => self.sync_file(&opened.metadata, &system::path_of(&opened.file), 0),
                    None => Ok(Answer::PROCEED),
                }
            }
        }
    }

    fn sync_all(&mut self) -> Result<Answer, CallError> {
        let number = self.kernel.disk().begin_sync_of_all()?;
        Ok(self.await_sync(number, "/".into(), 0))
    }

    fn sync_file(&mut self, metadata: &Metadata, real: &Path, result: i64) -> Result<Answer, CallError> {
        let number = self.kernel.disk().begin_sync(metadata, real)?;
        let name = self.name_of(metadata);
        Ok(self.await_sync(number, name, result))
    }

    fn await_sync(&mut self, number: u64, path: PathBuf, result: i64) -> Answer {
        self.kernel.report(Event::Syncs { number, path });
        Answer::Later { awaited: Awaited::Synced { number, result }, deadline: None }
    }
}

fn is_writable(opened: &Opened) -> bool {
    system::flags(&opened.file) & libc::O_ACCMODE != libc::O_RDONLY
}

/// The real paths of the files that are mapped at these addresses. See `proc_pid_maps(5)`.
fn mapped_files(call: &Call, addresses: std::ops::Range<u64>) -> std::io::Result<Vec<PathBuf>> {
    let maps = std::fs::read(format!("/proc/{}/maps", call.thread))?;
    let file_of = |line: &str| {
        let (start, end) = line.split(' ').next()?.split_once('-')?;
        let overlaps = u64::from_str_radix(start, 16).ok()? < addresses.end
            && addresses.start < u64::from_str_radix(end, 16).ok()?;
        Some(PathBuf::from(&line[line.find('/').filter(|_| overlaps)?..]))
    };
    let mut files: Vec<PathBuf> = String::from_utf8_lossy(&maps).lines().filter_map(file_of).collect();
    files.dedup();
    Ok(files)
}
