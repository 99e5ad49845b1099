//! Reaches all real files of a disk, whichever modes the program has given to its folders. Only root could ignore those.

use std::collections::HashMap;
use std::fs::{self, Metadata, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use crate::calls::FileId;

const OWNER_DOES_ALL: u32 = 0o700;

/// A real file below the root.
pub(super) struct Found {
    pub(super) path: PathBuf,
    pub(super) metadata: Metadata,
}

/// A real folder with all below it.
pub(super) struct Tree {
    root: PathBuf,
    /// The modes that folders get back. They may have moved by then.
    modes: HashMap<FileId, Permissions>,
}

impl Tree {
    /// During the work, each folder that a walk has met can be read and changed. The program must not run in that time.
    pub(super) fn unlocked<T>(root: PathBuf, work: impl FnOnce(&mut Self) -> io::Result<T>) -> io::Result<T> {
        let mut tree = Self { root, modes: HashMap::new() };
        let result = work(&mut tree)?;
        if !tree.modes.is_empty() {
            // The content of a folder comes first, while it can still be reached.
            for Found { path, metadata } in tree.walk()?.into_iter().rev() {
                if let Some(mode) = tree.modes.remove(&FileId::of(&metadata)) {
                    fs::set_permissions(path, mode)?;
                }
            }
        }
        Ok(result)
    }

    /// Removes all that is in a folder, if there is such a one.
    pub(super) fn empty(folder: &Path) -> io::Result<()> {
        if !folder.symlink_metadata().is_ok_and(|metadata| metadata.is_dir()) {
            return Ok(());
        }
        Self::unlocked(folder.into(), |tree| {
            // The first one is the folder itself.
            tree.walk()?.into_iter().skip(1).rev().try_for_each(|Found { path, metadata }| {
                if metadata.is_dir() { fs::remove_dir(path) } else { fs::remove_file(path) }
            })
        })
    }

    /// Each folder comes before its content, and otherwise the order is that of the names.
    pub(super) fn walk(&mut self) -> io::Result<Vec<Found>> {
        let mut found = Vec::new();
        let mut open = vec![self.root.clone()];
        while let Some(path) = open.pop() {
            let metadata = path.symlink_metadata()?;
            if metadata.is_dir() {
                if unlock(&path, &metadata)? {
                    self.set_mode_afterwards(&metadata, metadata.permissions());
                }
                let mut inner =
                    fs::read_dir(&path)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
                inner.sort_unstable();
                open.extend(inner.into_iter().rev());
            }
            found.push(Found { path, metadata });
        }
        Ok(found)
    }

    pub(super) fn set_mode_afterwards(&mut self, folder: &Metadata, mode: Permissions) {
        self.modes.insert(FileId::of(folder), mode);
    }
}

/// Like [`Tree::unlocked`] for one folder, without those in it.
pub(super) fn with_unlocked_folder<T>(
    path: &Path,
    metadata: &Metadata,
    work: impl FnOnce() -> io::Result<T>,
) -> io::Result<T> {
    let was_locked = unlock(path, metadata)?;
    let result = work();
    if was_locked {
        fs::set_permissions(path, metadata.permissions())?;
    }
    result
}

/// Returns whether this has changed the mode of the folder.
fn unlock(path: &Path, metadata: &Metadata) -> io::Result<bool> {
    if metadata.mode() & OWNER_DOES_ALL == OWNER_DOES_ALL {
        return Ok(false);
    }
    fs::set_permissions(path, Permissions::from_mode(metadata.mode() | OWNER_DOES_ALL)).map(|()| true)
}
