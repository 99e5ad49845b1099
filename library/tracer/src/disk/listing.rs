//! Lists a folder in the order in which its files were made. The order of the real one would differ from run to run.
//!
//! A program takes a long listing in many pieces, so the disk keeps it until the last one. POSIX leaves it open whether a listing has
//! the files that are made after its beginning.

use std::ffi::OsString;
use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::Disk;
use super::tree::with_unlocked_folder;

/// One name in a folder.
#[derive(Debug)]
pub(crate) struct Listed {
    pub(crate) inode: u64,
    /// One of the constants `DT_`.
    pub(crate) kind: u8,
    pub(crate) name: OsString,
}

#[derive(Debug)]
pub(super) struct Listing {
    /// By their inodes, and then by their names.
    names: Vec<Listed>,
    /// The count of the disk when this was read.
    name_changes: u64,
}

impl Disk {
    /// Hands out the files whose inodes are above `position`, each with all its names in the folder, until `take` returns false.
    pub(crate) fn list(
        &mut self,
        real: &Path,
        folder: &Metadata,
        position: u64,
        mut take: impl FnMut(&[&Listed]) -> bool,
    ) -> io::Result<()> {
        let inode = self.known(folder)?.inode;
        with_unlocked_folder(real, folder, || {
            let listing = match self.listings.remove(&inode) {
                Some(listing) if position > 0 || listing.name_changes == self.name_changes => listing,
                _ => self.read_listing(real)?,
            };
            let is_stale = listing.name_changes != self.name_changes;
            let rest = &listing.names[listing.names.partition_point(|listed| listed.inode <= position)..];
            let mut has_ended = true;
            for names in rest.chunk_by(|one, other| one.inode == other.inode) {
                let present: Vec<&Listed> =
                    names.iter().filter(|listed| !is_stale || is_present(real, listed)).collect();
                if !present.is_empty() {
                    has_ended = false;
                    if !take(&present) {
                        break;
                    }
                }
            }
            if !has_ended {
                self.listings.insert(inode, listing);
            }
            Ok(())
        })
    }

    fn read_listing(&mut self, real: &Path) -> io::Result<Listing> {
        let dots = [(1, "."), (2, "..")];
        let mut names =
            Vec::from(dots.map(|(inode, name)| Listed { inode, kind: libc::DT_DIR, name: name.into() }));
        for entry in fs::read_dir(real)? {
            let entry = entry?;
            let metadata = entry.metadata()?;
            // The type of an entry is the top of the mode.
            let kind = (metadata.mode() >> libc::S_IFMT.trailing_zeros()) as u8;
            names.extend(self.entry(&metadata).map(|known| Listed {
                inode: known.inode,
                kind,
                name: entry.file_name(),
            }));
        }
        names.sort_unstable_by(|one, other| (one.inode, &one.name).cmp(&(other.inode, &other.name)));
        Ok(Listing { names, name_changes: self.name_changes })
    }
}

/// A name counts even if it now belongs to another file. A rename onto it must not make it vanish from the listing.
fn is_present(folder: &Path, listed: &Listed) -> bool {
    folder.join(&listed.name).symlink_metadata().is_ok()
}
