//! Keeps track of the names that a program changes, so that a power failure can [undo](super::undo) that.
//!
//! The real files change at once. A file that loses a name keeps a link in the *attic* until that loss is durable.

use std::fmt;
use std::fs::{self, Metadata};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use super::journal::{Move, Operation, Removed, Slot};
use super::{Disk, Entry};
use crate::calls::FileId;

/// It lies beside the machine's own folders, where no path of the program leads.
pub(super) const ATTIC: &str = "/seedbed-attic";

/// A change of a name, with absolute paths.
#[derive(Clone, Debug)]
pub(crate) enum NameChange {
    Create(PathBuf),
    Remove(PathBuf),
    Link { old: PathBuf, new: PathBuf },
    Rename { old: PathBuf, new: PathBuf },
    Exchange { old: PathBuf, new: PathBuf },
}

impl NameChange {
    /// The name that it makes, replaces or removes.
    pub(crate) fn path(&self) -> &Path {
        match self {
            Self::Create(path) | Self::Remove(path) => path,
            Self::Link { new, .. } | Self::Rename { new, .. } | Self::Exchange { new, .. } => new,
        }
    }
}

/// As a noun.
impl fmt::Display for NameChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = self.path().display();
        match self {
            Self::Create(_) => write!(f, "the creation of {path}"),
            Self::Remove(_) => write!(f, "the removal of {path}"),
            Self::Link { old, .. } => write!(f, "the link {path} to {}", old.display()),
            Self::Rename { old, .. } => write!(f, "the rename of {} to {path}", old.display()),
            Self::Exchange { old, .. } => write!(f, "the exchange of {} and {path}", old.display()),
        }
    }
}

/// What the disk has found before a call that removes, links or renames. An error counts only if the call succeeds, because a
/// wrong path of the program causes one, too.
#[must_use]
pub(crate) struct PreparedChange {
    change: NameChange,
    /// `None` if there is nothing to undo.
    operation: io::Result<Option<Operation>>,
}

impl Disk {
    /// Takes in a file that the program has just made, at this real path.
    pub(crate) fn note_creation(&mut self, real: &Path, seen: &Path) -> io::Result<()> {
        self.adopt(&real.symlink_metadata()?, seen.into());
        self.touch_parent(real);
        if self.loses_unsynced_names() {
            let operation = Operation::Create { slot: self.slot(real)?, inode: self.last_inode };
            self.record(operation, NameChange::Create(seen.into()));
        }
        Ok(())
    }

    /// Must come before each other change of a name, and [`finish_name_change`](Self::finish_name_change) after it.
    pub(crate) fn prepare_name_change(&mut self, change: NameChange) -> PreparedChange {
        let operation = if self.loses_unsynced_names() { self.operation_of(&change) } else { Ok(None) };
        PreparedChange { change, operation }
    }

    pub(crate) fn finish_name_change(
        &mut self,
        prepared: PreparedChange,
        has_succeeded: bool,
    ) -> io::Result<()> {
        let PreparedChange { change, operation } = prepared;
        if !has_succeeded {
            if let Ok(Some(operation)) = operation {
                self.release(self.journal.next_number(), &operation);
            }
            return Ok(());
        }
        self.name_changes += 1;
        let real = self.view.real(change.path());
        self.touch_parent(&real);
        if let NameChange::Link { old, .. }
        | NameChange::Rename { old, .. }
        | NameChange::Exchange { old, .. } = &change
        {
            self.touch_parent(&self.view.real(old));
            if let Some(entry) = real.symlink_metadata().ok().and_then(|metadata| self.entry(&metadata)) {
                entry.name = change.path().into();
            }
        }
        if let Some(operation) = operation? {
            self.record(operation, change);
        }
        Ok(())
    }

    fn touch_parent(&mut self, real: &Path) {
        if let Some(parent) = real.parent().and_then(|parent| parent.metadata().ok()) {
            self.touch(&parent);
        }
    }

    fn record(&mut self, operation: Operation, change: NameChange) {
        self.schedule_write_back();
        self.journal.push(self.clocks.steady, operation, change);
    }

    fn operation_of(&mut self, change: &NameChange) -> io::Result<Option<Operation>> {
        let real = self.view.real(change.path());
        // `keep` comes last in each case, so that no error leaves a link in the attic.
        Ok(Some(match change {
            NameChange::Create(_) => unreachable!("a file is taken in after its creation"),
            NameChange::Link { .. } => Operation::Link { slot: self.slot(&real)? },
            NameChange::Remove(_) => Operation::Remove {
                slot: self.slot(&real)?,
                removed: self.keep(&real, &real.symlink_metadata()?)?,
            },
            NameChange::Exchange { old, .. } => {
                let old = self.view.real(old);
                let moves = [self.move_of(&old, &real)?, self.move_of(&real, &old)?];
                // A file that swaps with itself stays as it is.
                if moves[0].inode == moves[1].inode {
                    return Ok(None);
                }
                Operation::Exchange(moves)
            }
            NameChange::Rename { old, .. } => {
                let moved = self.move_of(&self.view.real(old), &real)?;
                let replaced = match real.symlink_metadata() {
                    Err(error) if error.kind() == ErrorKind::NotFound => None,
                    metadata => Some(metadata?),
                };
                let replaced = match replaced {
                    // With two names of one file, the call does nothing.
                    Some(metadata) if self.known(&metadata)?.inode == moved.inode => return Ok(None),
                    Some(metadata) => Some(self.keep(&real, &metadata)?),
                    None => None,
                };
                Operation::Rename { moved, replaced }
            }
        }))
    }

    pub(super) fn known(&mut self, metadata: &Metadata) -> io::Result<&mut Entry> {
        self.entry(metadata)
            .ok_or_else(|| io::Error::other("something outside the run has made a file on its disk"))
    }

    pub(super) fn slot(&mut self, real: &Path) -> io::Result<Slot> {
        let (parent, name) = real.parent().zip(real.file_name()).ok_or(ErrorKind::InvalidFilename)?;
        Ok(Slot { directory: self.known(&parent.metadata()?)?.inode, name: name.into() })
    }

    fn move_of(&mut self, old: &Path, new: &Path) -> io::Result<Move> {
        let metadata = old.symlink_metadata()?;
        let from = self.slot(old)?;
        let to = self.slot(new)?;
        let mut new_ancestors = Vec::new();
        if from.directory != to.directory {
            for folder in new.with_file_name("").canonicalize()?.ancestors() {
                if self.view.has(folder) {
                    new_ancestors.push(self.known(&folder.metadata()?)?.inode);
                }
            }
        }
        Ok(Move {
            from,
            to,
            inode: self.known(&metadata)?.inode,
            is_directory: metadata.is_dir(),
            new_ancestors,
        })
    }

    /// The real path of the link that the record with this number has in the attic.
    pub(super) fn in_attic(&self, number: u64) -> PathBuf {
        self.view.real(ATTIC.as_ref()).join(number.to_string())
    }

    /// Keeps what the next record needs to bring this file back.
    fn keep(&mut self, real: &Path, metadata: &Metadata) -> io::Result<Removed> {
        let link = self.in_attic(self.journal.next_number());
        let entry = self.known(metadata)?;
        if metadata.is_dir() {
            return Ok(Removed::Directory {
                inode: entry.inode,
                modified: entry.modified,
                mode: metadata.permissions(),
            });
        }
        fs::hard_link(real, link)?;
        entry.links_in_attic += 1;
        Ok(Removed::File(FileId::of(metadata)))
    }

    /// Nothing will undo the operation with this number, so the file that it has removed can go.
    pub(super) fn release(&mut self, number: u64, operation: &Operation) {
        // A link that cannot be removed only takes room, and still counts.
        if let Some(Removed::File(file)) = operation.removed()
            && fs::remove_file(self.in_attic(number)).is_ok()
        {
            self.entries
                .get_mut(file)
                .expect("a link keeps a real inode from being reused")
                .links_in_attic -= 1;
        }
    }
}
