//! Uploads. The store finds an interrupted one by its name and checksum, so the client keeps no state.

use std::fs::{self, DirEntry, File};
use std::io::Seek;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::RwLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use anyhow::{Context, Error, Result, bail};
use seedbed_core_files::CHUNK;
use seedbed_real::commands::Done;
use seedbed_real::commands::client::Method;
use seedbed_real::commands::client::{ClientError, Endpoints, plain, status_of};

use super::checksum;
use super::conflicts::Obstacles;
use super::remote::{self, PIECE, Remote, StoredFile, folder};
use super::transfer::{Extent, Outcome, Transfer};
use crate::rest::CHECKSUM;

/// How often an upload is tried while others keep replacing its file.
const ATTEMPTS_MAX: usize = 100;
/// How often a transfer asks anew where its upload continues. Nodes with different chunkers can make that necessary.
const RESTARTS_MAX: usize = 3;
/// The small files that are on their way at the same time. The store syncs its disks once for all of them.
const CONNECTIONS: usize = 16;

/// Uploads a file or a folder, without the files that are `stored` already. Only `sync` lists those.
pub(super) fn put(
    endpoints: &Endpoints,
    path: &Path,
    name: &str,
    expect: Option<u64>,
    stored: Option<&[StoredFile]>,
) -> Done {
    let unreadable = || format!("cannot read {}", shown(path));
    let metadata = path.metadata().with_context(unreadable)?;
    let mut found = Found::default();
    let extent = if metadata.is_file() {
        found.files.push(LocalFile { name: name.into(), path: path.into(), size: metadata.len() });
        Extent::File
    } else {
        found.add_folder(path, name).with_context(unreadable)?;
        Extent::Folder
    };
    found.files.sort();
    let mut remote = Remote::new(endpoints)?;
    let obstacles = match stored {
        Some(stored) => Obstacles::with_listing(&mut remote, name, stored)?,
        None => Obstacles::of(&mut remote, name)?,
    };
    let stored = stored.unwrap_or_default();
    let transfer = Transfer::new(extent, found.files.iter().map(|file| file.size))?;
    for failure in &found.failures {
        transfer.fail(failure);
    }
    let throttle = Throttle::default();
    let upload = |remote: &mut Remote, file: &LocalFile| {
        let old = stored.binary_search_by(|it| it.name.cmp(&file.name)).ok().map(|at| &stored[at]);
        transfer.file(remote, &file.name, file.size, |remote, report| {
            obstacles.check(&file.name).with_context(|| cannot_upload(&file.path))?;
            throttle
                .run(|| file.upload(&File::open(&file.path)?, remote, expect, old, report))
                .with_context(|| cannot_upload(&file.path))
        })
    };
    let (small, large): (Vec<_>, Vec<_>) = found.files.iter().partition(|file| file.size <= CHUNK as u64);
    // The first file goes alone, so that a wrong address or key is reported once.
    let (first, others) = small.split_at(small.len().min(1));
    first.iter().try_for_each(|file| upload(&mut remote, file))?;
    in_parallel(endpoints, others, upload)?;
    large.into_iter().try_for_each(|file| upload(&mut remote, file))?;
    transfer.finish("uploaded")
}

/// Keeps parallel uploads from failing because they overload a narrow link themselves.
#[derive(Default)]
struct Throttle {
    running: RwLock<()>,
    successes: AtomicUsize,
}

impl Throttle {
    /// Runs an upload. If the node refuses it while others succeed, runs it once more, alone.
    fn run(&self, mut upload: impl FnMut() -> Result<Outcome>) -> Result<Outcome> {
        let before = self.successes.load(Ordering::Relaxed);
        let beside_others = self.running.read();
        let outcome = upload().inspect(|_| _ = self.successes.fetch_add(1, Ordering::Relaxed));
        drop(beside_others);
        let failure = outcome.as_ref().err().and_then(|error| error.downcast_ref::<ClientError>());
        if failure.is_some_and(|failure| failure.status == Some(503) && !failure.may_take_effect) {
            let _alone = self.running.write();
            if self.successes.load(Ordering::Relaxed) > before {
                return upload();
            }
        }
        outcome
    }
}

/// Uploads files over several connections, until all are done or an error ends the command.
fn in_parallel(
    endpoints: &Endpoints,
    files: &[&LocalFile],
    upload: impl Fn(&mut Remote, &LocalFile) -> Result<()> + Sync,
) -> Result<()> {
    let next = AtomicUsize::new(0);
    let work = || {
        let mut remote = Remote::new(endpoints)?;
        while let Some(file) = files.get(next.fetch_add(1, Ordering::Relaxed)) {
            upload(&mut remote, file).inspect_err(|_| next.store(files.len(), Ordering::Relaxed))?;
        }
        Ok(())
    };
    std::thread::scope(|scope| {
        let workers: Vec<_> = (0..CONNECTIONS.min(files.len())).map(|_| scope.spawn(work)).collect();
        workers
            .into_iter()
            .try_for_each(|worker| worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    })
}

/// Uploads standard input. A temporary file takes it first, because an upload needs the checksum, and may have to be repeated.
pub(super) fn put_input(remote: &mut Remote, name: &str, expect: Option<u64>) -> Done {
    let spool = || {
        let mut file = tempfile::tempfile()?;
        let size = std::io::copy(&mut std::io::stdin().lock(), &mut file)?;
        file.rewind().map(|()| (file, size))
    };
    let (file, size) =
        spool().with_context(|| format!("cannot keep standard input in {}", shown(&std::env::temp_dir())))?;
    Obstacles::of(remote, name)?.check(name)?;
    let (local, transfer) = (
        LocalFile { name: name.into(), path: "-".into(), size },
        Transfer::new(Extent::File, [size].into_iter())?,
    );
    transfer.file(remote, name, size, |remote, report| local.upload(&file, remote, expect, None, report))?;
    transfer.finish("uploaded")
}

/// A path for a message. Bytes that are not UTF-8 appear as escapes, so that the user can find the file.
pub(super) fn shown(path: &Path) -> String {
    path.to_str().map_or_else(|| path.as_os_str().as_bytes().escape_ascii().to_string(), plain)
}

fn cannot_upload(path: &Path) -> String {
    format!("cannot upload {}", shown(path))
}

/// The regular files below a folder, and what could not be read there.
#[derive(Default)]
struct Found {
    files: Vec<LocalFile>,
    failures: Vec<Error>,
}

impl Found {
    /// Adds the content of a folder. It follows no symbolic link below `path`.
    fn add_folder(&mut self, path: &Path, name: &str) -> Result<()> {
        for entry in fs::read_dir(path)? {
            let entry = entry?;
            if let Err(error) = self.add_entry(&entry, name) {
                self.failures.push(error.context(cannot_upload(&entry.path())));
            }
        }
        Ok(())
    }

    fn add_entry(&mut self, entry: &DirEntry, parent: &str) -> Result<()> {
        let (metadata, path) = (entry.metadata()?, entry.path());
        if !metadata.is_file() && !metadata.is_dir() {
            eprintln!("skipped {}: it is not a regular file", shown(&path));
            return Ok(());
        }
        let name = folder(parent) + entry.file_name().to_str().context("its name is not UTF-8: rename it")?;
        if metadata.is_dir() {
            return self.add_folder(&path, &name);
        }
        self.files.push(LocalFile { name, path, size: metadata.len() });
        Ok(())
    }
}

/// A file of this machine. Such files are ordered by their names in the store.
#[derive(Eq, Ord, PartialEq, PartialOrd)]
struct LocalFile {
    name: String,
    path: PathBuf,
    size: u64,
}

impl LocalFile {
    /// Uploads it, unless `old` has the same content. `expect` is the version that the user wants to replace.
    fn upload(
        &self,
        file: &File,
        remote: &mut Remote,
        expect: Option<u64>,
        old: Option<&StoredFile>,
        report: &dyn Fn(u64),
    ) -> Result<Outcome> {
        let hash = checksum(file)?;
        let is_same = |stored: &StoredFile| stored.blake3.as_ref() == Some(&hash);
        if old.is_some_and(is_same) {
            return Ok(Outcome::Unchanged);
        }
        for _ in 0..ATTEMPTS_MAX {
            // If a node fails, the next one gets the same request. The first may have written the file, and somebody else
            // may have replaced it since. A condition on the present version lets at most one of the requests succeed.
            let version = match expect {
                None if remote.0.may_repeat() => Some(remote.stat(&self.name)?.map_or(0, |it| it.version)),
                _ => expect,
            };
            let condition = seedbed_real::commands::client::condition(version);
            let mut headers = vec![(CHECKSUM, hash.as_str())];
            headers.extend(condition.iter().map(|(field, value)| (*field, value.as_str())));
            let Err(error) = send(remote, (file, self.size), &self.name, &headers, report) else {
                return Ok(Outcome::Transferred);
            };
            if error.downcast_ref::<ClientError>().is_some_and(|error| error.may_take_effect) {
                // The answer is lost, but the store shows whether the file has arrived.
                let has_arrived = remote.stat(&self.name).ok().flatten().as_ref().is_some_and(is_same);
                return if has_arrived { Ok(Outcome::Transferred) } else { Err(error) };
            }
            let has_lost_race = expect.is_none() && status_of(&error) == Some(412);
            if !has_lost_race {
                return Err(error);
            }
        }
        bail!("others replace the file too often: try again")
    }
}

pub(super) fn send(
    remote: &mut Remote,
    (file, size): (&File, u64),
    name: &str,
    headers: &[(&str, &str)],
    report: &dyn Fn(u64),
) -> Result<()> {
    for _ in 0..RESTARTS_MAX {
        match send_rest(remote, file, size, name, headers, report) {
            Err(error) if status_of(&error) == Some(409) => {}
            outcome => return outcome,
        }
    }
    send_rest(remote, file, size, name, headers, report)
}

/// Sends what the store does not have yet.
fn send_rest(
    remote: &mut Remote,
    file: &File,
    size: u64,
    name: &str,
    headers: &[(&str, &str)],
    report: &dyn Fn(u64),
) -> Result<()> {
    let (mut upload, mut offset) = (None, 0);
    if size > CHUNK as u64 {
        let found = remote
            .0
            .change(
                Method::POST,
                &format!("{}?size={size}", remote::path("storage/uploads", name)),
                headers,
                &[],
            )?
            .json()?;
        (upload, offset) = (found["upload"].as_u64(), found["offset"].as_u64().unwrap_or_default().min(size));
    }
    let mut length = PIECE;
    loop {
        let began = Instant::now();
        let mut piece = vec![0; length.min(size - offset) as usize];
        file.read_exact_at(&mut piece, offset)?;
        let query = upload.map(|upload| format!("?upload={upload}&offset={offset}")).unwrap_or_default();
        let answer =
            remote.0.change(Method::PUT, &(remote::path("files", name) + &query), headers, &piece)?;
        if offset + piece.len() as u64 == size {
            report(size);
            return Ok(());
        }
        // A node with a chunker drops the bytes after its last cut.
        let next = answer.json()?["offset"].as_u64().filter(|next| (offset + 1..=size).contains(next));
        offset = next.context("the node does not say where the upload continues")?;
        length = remote::next_piece(length, began);
        report(offset);
    }
}
