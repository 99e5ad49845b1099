//! Metrics that any store of files can report, so that a scenario can compare two stores.

use seedbed_contract::Metric;

/// Downloads that a grant should have prevented.
pub const FORBIDDEN_DOWNLOADS: Metric =
    Metric::total("forbidden_downloads", "", "files returned to a user whose grant does not cover them");
/// Files that a disk holds without encryption.
pub const READABLE_FILES: Metric = Metric::total(
    "readable_files",
    "",
    "uploads of which a disk has content in the clear; the probe can tell for files of 48 B to 16 KiB at least",
);
/// The space that all copies take.
pub const STORED_BYTES: Metric =
    Metric::number("stored_bytes", "B", "bytes of all copies of chunks, on nodes that are up at the end");

/// Whether stored bytes have the start of some content. None if that is so short that it could be there by chance.
pub fn reveals<'a>(mut stored: impl Iterator<Item = &'a [u8]>, content: &[u8]) -> Option<bool> {
    let start = content.first_chunk::<16>()?;
    Some(stored.any(|bytes| bytes.windows(start.len()).any(|piece| piece == start)))
}
