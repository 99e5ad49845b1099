//! Copies a store, which may be in use.
//!
//! The copy is the store as after a crash: a prefix of its log that holds all that was durable when the copy began. Segments
//! are read from their end to their start, so that an entry is never there without those before it.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::Path;

use super::manifest::Manifest;
use super::{Log, blobs, no_store_error, segment, segments_dir};
use crate::store::StoreError;
use crate::store::files::{self, io_failure};

const READ_SIZE: u64 = 4096;
/// The maximum number of attempts to copy. An attempt fails if the store removes old segments meanwhile.
const ATTEMPTS_MAX: u32 = 10;
/// The time by which the pause grows after each attempt, because a store removes its old segments over many syncs.
const BACKOFF_STEP: std::time::Duration = std::time::Duration::from_millis(50);

/// Copies the store in `from` to the folder `to`, which must not exist.
///
/// # Errors
/// If there is no sound store in `from`, or `to` cannot be written.
pub fn copy(from: &Path, to: &Path) -> Result<(), StoreError> {
    let mut attempt = 1;
    loop {
        let copied = copy_once(from, to).and_then(|()| match Log::verify(to)?.into_iter().next() {
            // The verification has created the lock file.
            None => files::remove_if_exists(&to.join("lock")).map(drop),
            Some(problem) => Err(problem),
        });
        match copied {
            Err(StoreError::Full) => return Err(StoreError::Full),
            Err(_) if attempt < ATTEMPTS_MAX => attempt += 1,
            done => return done,
        }
        fs::remove_dir_all(to).map_err(io_failure(to))?;
        std::thread::sleep(BACKOFF_STEP * attempt);
    }
}

fn copy_once(from: &Path, to: &Path) -> Result<(), StoreError> {
    fs::create_dir(to).map_err(files::full_or_io_failure(to))?;
    let manifest = Manifest::load(from)?.ok_or_else(|| no_store_error(from))?;
    let (old, new) = (segments_dir(from), segments_dir(to));
    fs::create_dir(&new).map_err(files::full_or_io_failure(&new))?;
    for number in manifest.first..=manifest.last {
        copy_segment(&segment::path(&old, number), &segment::path(&new, number))?;
    }
    for blob in blobs::list_files(from)? {
        let Ok(name) = blob.strip_prefix(from) else { continue };
        let path = to.join(name);
        fs::create_dir_all(files::parent(&path)).map_err(files::full_or_io_failure(&path))?;
        fs::copy(&blob, &path).map_err(files::full_or_io_failure(&path))?;
    }
    manifest.save(to)
}

fn copy_segment(from: &Path, to: &Path) -> Result<(), StoreError> {
    let old = File::open(from).map_err(io_failure(from))?;
    let length = old.metadata().map_err(io_failure(from))?.len();
    let new = File::create_new(to).map_err(files::full_or_io_failure(to))?;
    new.set_len(length).map_err(files::full_or_io_failure(to))?;
    let mut piece = [0; READ_SIZE as usize];
    for start in (0..length.div_ceil(READ_SIZE)).rev().map(|nth| nth * READ_SIZE) {
        let piece = &mut piece[..READ_SIZE.min(length - start) as usize];
        old.read_exact_at(piece, start).map_err(io_failure(from))?;
        if piece.iter().any(|byte| *byte != 0) {
            new.write_all_at(piece, start).map_err(files::full_or_io_failure(to))?;
        }
    }
    // A rescue reports this time as the age of the data. The copy is sound without it.
    let _ = old.metadata().and_then(|metadata| new.set_modified(metadata.modified()?));
    new.sync_all().map_err(files::full_or_io_failure(to))
}
