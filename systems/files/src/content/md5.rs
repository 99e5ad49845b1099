//! The MD5 of a file that the REST resources write. Clients of S3 compare it, so only a node that serves S3 pays for it.
//!
//! MD5 takes the bytes in their order, and an upload may take many requests. So the node remembers how far it has hashed each upload.
//! One that continues at another node, or after a restart, gets no MD5 here: see `s3/rclone.rs`.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use md5::{Digest, Md5};
use seedbed_transport::http::Problem;

use super::compute;
use super::crypto::Key;

/// With more unfinished uploads, the node forgets the one that has been idle for longest. Each takes 2 KiB.
const UPLOADS_MAX: usize = 1024;

static IS_WANTED: AtomicBool = AtomicBool::new(false);
/// The latest one is last.
static UPLOADS: Mutex<VecDeque<Progress>> = Mutex::new(VecDeque::new());

/// The hashes of the first bytes of an upload.
struct Progress {
    /// The key of its file tells it from all others.
    key: Key,
    md5: Md5,
    /// Requests may differ in their content, and the store keeps the first part of each number. This tells whether the hashed
    /// bytes are the stored ones.
    blake3: blake3::Hasher,
}

/// From now on, the files that this process writes get an MD5.
pub(crate) fn turn_on() {
    IS_WANTED.store(true, Ordering::Relaxed);
}

/// The MD5 of a whole file, if it is wanted.
pub(crate) fn of_content(content: &[u8]) -> Option<[u8; 16]> {
    IS_WANTED.load(Ordering::Relaxed).then(|| Md5::digest(content).into())
}

/// Hashes the block at this offset of an upload, unless bytes before it are missing. Returns the block.
pub(crate) async fn add_block(key: Key, offset: u64, block: Vec<u8>) -> Result<Vec<u8>, Problem> {
    if !IS_WANTED.load(Ordering::Relaxed) {
        return Ok(block);
    }
    compute(block.len(), move || {
        let begun = || Progress { key, md5: Md5::new(), blake3: blake3::Hasher::new() };
        let Some(mut progress) = take(key).or_else(|| (offset == 0).then(begun)) else { return Ok(block) };
        // A request may repeat bytes of the one before it.
        let hashed_already = progress.blake3.count().checked_sub(offset);
        if let Some(new) = hashed_already.and_then(|length| block.get(length as usize..)) {
            progress.md5.update(new);
            progress.blake3.update(new);
        }
        let mut uploads = uploads();
        if uploads.len() >= UPLOADS_MAX {
            uploads.pop_front();
        }
        uploads.push_back(progress);
        Ok(block)
    })
    .await
}

/// The MD5 of an upload whose stored parts have this checksum, if this node has hashed exactly their bytes.
pub(crate) fn of_upload(key: Key, stored: blake3::Hash) -> Option<[u8; 16]> {
    take(key)
        .filter(|progress| progress.blake3.finalize() == stored)
        .map(|progress| progress.md5.finalize().into())
}

fn take(key: Key) -> Option<Progress> {
    let mut uploads = uploads();
    let place = uploads.iter().rposition(|progress| progress.key.0 == key.0)?;
    uploads.remove(place)
}

fn uploads() -> MutexGuard<'static, VecDeque<Progress>> {
    UPLOADS.lock().unwrap_or_else(PoisonError::into_inner)
}
