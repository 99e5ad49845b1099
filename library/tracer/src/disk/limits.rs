//! Keeps a program from filling the real disk, and the memory in which the tracer has all synced bytes.

use std::collections::HashMap;
use std::fs::{self, Metadata};
use std::os::unix::fs::MetadataExt;

use super::Disk;
use super::tree::Tree;
use crate::Failure;
use crate::calls::FileId;
use crate::system::Id;

const BYTES_MAX: u64 = 1 << 30;
const FILES_MAX: usize = 100_000;
/// The number of bytes after which the use of the disk is measured. A new file counts as `BYTES_PER_NEW_FILE`.
const BYTES_PER_MEASUREMENT: u64 = BYTES_MAX / 8;
pub(super) const BYTES_PER_NEW_FILE: u64 = BYTES_PER_MEASUREMENT / 10_000;
/// The unit of `st_blocks`.
const BLOCK_BYTES: u64 = 512;

impl Disk {
    /// The files that these processes have open count, too, even without a name.
    pub(crate) fn check_limits(&mut self, processes: impl Iterator<Item = Id>) -> Result<(), Failure> {
        if self.unmeasured_bytes < BYTES_PER_MEASUREMENT {
            return Ok(());
        }
        self.unmeasured_bytes = 0;
        let found = Tree::unlocked(self.view.root.clone(), Tree::walk)?;
        self.forget_removed(&found);
        let names = found.len();
        let open = processes.flat_map(open_files).filter(|file| self.entries.contains_key(&FileId::of(file)));
        // A file may have several names and descriptors.
        let blocks: HashMap<FileId, u64> = found
            .into_iter()
            .map(|it| it.metadata)
            .chain(open)
            .map(|it| (FileId::of(&it), it.blocks()))
            .collect();
        let limit = if names > FILES_MAX {
            format!("{FILES_MAX} files")
        } else if blocks.values().sum::<u64>() * BLOCK_BYTES > BYTES_MAX {
            format!("{} GiB in its files", BYTES_MAX >> 30)
        } else {
            return Ok(());
        };
        Err(Failure::Limit(match self.entries.values().any(|entry| entry.links_in_attic > 0) {
            true => format!("{limit}, counting those whose removal is not synced yet"),
            false => limit,
        }))
    }
}

/// A process that is ending has none.
fn open_files(process: Id) -> impl Iterator<Item = Metadata> {
    let descriptors = fs::read_dir(format!("/proc/{process}/fd")).into_iter().flatten().flatten();
    descriptors.filter_map(|descriptor| descriptor.path().metadata().ok())
}
