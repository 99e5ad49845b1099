//! Takes back the changes of names that a power failure has lost, the latest one first.

use std::collections::HashMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use super::journal::{Move, Operation, Record, Removed, Slot};
use super::names::ATTIC;
use super::tree::Tree;
use super::{Disk, Entry};
use crate::calls::FileId;

pub(super) fn undo(disk: &mut Disk, tree: &mut Tree, lost: &[Record]) -> io::Result<()> {
    let mut places = HashMap::new();
    // The first one is the root.
    for found in tree.walk()?.iter().skip(1).filter(|found| found.metadata.is_dir()) {
        places.insert(disk.known(&found.metadata)?.inode, disk.slot(&found.path)?);
    }
    let attic = disk.known(&disk.view.real(ATTIC.as_ref()).metadata()?)?.inode;
    let mut undoing = Undoing { disk, tree, places, attic };
    lost.iter().rev().try_for_each(|record| undoing.take_back(record))
}

struct Undoing<'a> {
    disk: &'a mut Disk,
    tree: &'a mut Tree,
    /// Where each directory is at present, by its inode. The root has no place.
    places: HashMap<u64, Slot>,
    attic: u64,
}

impl Undoing<'_> {
    fn take_back(&mut self, record: &Record) -> io::Result<()> {
        let spare = Slot { directory: self.attic, name: format!("undone-{}", record.number).into() };
        match &record.operation {
            // A directory may still hold something that an earlier record moves out of it, so it goes only with the attic.
            Operation::Create { slot, .. } | Operation::Link { slot } => self.rename(slot, &spare),
            Operation::Remove { slot, removed } => self.bring_back(record.number, removed, slot),
            Operation::Rename { moved: Move { from, to, .. }, replaced } => {
                self.rename(to, from)?;
                replaced.as_ref().map_or(Ok(()), |removed| self.bring_back(record.number, removed, to))
            }
            Operation::Exchange([Move { from, to, .. }, _]) => {
                self.rename(to, &spare)?;
                self.rename(from, to)?;
                self.rename(&spare, from)
            }
        }
    }

    fn path(&self, slot: &Slot) -> PathBuf {
        let upwards = std::iter::successors(Some(slot), |slot| self.places.get(&slot.directory));
        let names: Vec<&Path> = upwards.map(|slot| slot.name.as_ref()).collect();
        std::iter::once(self.disk.view.root.as_path()).chain(names.into_iter().rev()).collect()
    }

    fn rename(&mut self, from: &Slot, to: &Slot) -> io::Result<()> {
        let path = self.path(to);
        assert!(path.symlink_metadata().is_err(), "all later changes of this name are undone");
        fs::rename(self.path(from), &path)?;
        let metadata = path.symlink_metadata()?;
        if metadata.is_dir() {
            self.places.insert(self.disk.known(&metadata)?.inode, to.clone());
        }
        Ok(())
    }

    fn bring_back(&mut self, number: u64, removed: &Removed, slot: &Slot) -> io::Result<()> {
        let path = self.path(slot);
        let Removed::Directory { inode, modified, mode } = removed else {
            return fs::rename(self.disk.in_attic(number), path);
        };
        fs::create_dir(&path)?;
        let metadata = path.metadata()?;
        self.tree.set_mode_afterwards(&metadata, mode.clone());
        self.places.insert(*inode, slot.clone());
        let entry = Entry::new(*inode, *modified, self.disk.view.seen(&path));
        self.disk.entries.insert(FileId::of(&metadata), entry);
        Ok(())
    }
}
