//! The changes of names that are not durable yet, and which of them a sync covers. Nothing here touches a file.
//!
//! POSIX promises only that a sync of a directory makes its entries durable. A sync of a file says nothing of its name, and a sync of
//! a directory nothing of the directory's own name. Beyond that, a sync covers only the earlier changes without which the tree would
//! be one that no file system leaves behind.

use std::collections::{HashSet, VecDeque};
use std::ffi::OsString;
use std::fs::Permissions;

use super::names::NameChange;
use crate::calls::FileId;

/// A name in a directory. All numbers of inodes are the virtual ones, which are never reused, and which a rename does not change.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub(super) struct Slot {
    pub(super) directory: u64,
    pub(super) name: OsString,
}

/// What has lost a name.
#[derive(Debug)]
pub(super) enum Removed {
    /// Anything but a directory. It has a link in the attic.
    File(FileId),
    /// It was empty, so it can be made anew.
    Directory { inode: u64, modified: u64, mode: Permissions },
}

#[derive(Debug)]
pub(super) enum Operation {
    Create {
        slot: Slot,
        inode: u64,
    },
    Link {
        slot: Slot,
    },
    Remove {
        slot: Slot,
        removed: Removed,
    },
    Rename {
        moved: Move,
        replaced: Option<Removed>,
    },
    /// Two files have swapped their names.
    Exchange([Move; 2]),
}

#[derive(Debug)]
pub(super) struct Move {
    pub(super) from: Slot,
    pub(super) to: Slot,
    pub(super) inode: u64,
    pub(super) is_directory: bool,
    /// The new directory and all above it. Empty if that is also the old one.
    pub(super) new_ancestors: Vec<u64>,
}

impl Operation {
    fn moves(&self) -> &[Move] {
        match self {
            Self::Rename { moved, .. } => std::slice::from_ref(moved),
            Self::Exchange(moves) => moves,
            _ => &[],
        }
    }

    fn slots(&self) -> impl Iterator<Item = &Slot> {
        let only = match self {
            Self::Create { slot, .. } | Self::Link { slot } | Self::Remove { slot, .. } => Some(slot),
            _ => None,
        };
        self.moves().iter().flat_map(|moved| [&moved.from, &moved.to]).chain(only)
    }

    const fn created(&self) -> Option<u64> {
        if let Self::Create { inode, .. } = self { Some(*inode) } else { None }
    }

    pub(super) const fn removed(&self) -> Option<&Removed> {
        match self {
            Self::Remove { removed, .. } => Some(removed),
            Self::Rename { replaced, .. } => replaced.as_ref(),
            _ => None,
        }
    }

    fn changes_parent_of_directory(&self) -> bool {
        self.moves().iter().any(|moved| moved.is_directory && moved.from.directory != moved.to.directory)
    }
}

#[derive(Debug)]
pub(super) struct Record {
    /// Later ones have higher numbers.
    pub(super) number: u64,
    /// By the steady clock.
    pub(super) at: u64,
    pub(super) operation: Operation,
    pub(super) change: NameChange,
}

/// A sync that has begun.
#[derive(Debug)]
struct Syncing {
    number: u64,
    /// `None` for all.
    directory: Option<u64>,
    last_record: u64,
}

/// Each method that makes records durable removes them, and returns them.
#[derive(Debug, Default)]
pub(super) struct Journal {
    /// The oldest comes first.
    records: Vec<Record>,
    last_record: u64,
    syncing: VecDeque<Syncing>,
}

impl Journal {
    pub(super) const fn next_number(&self) -> u64 {
        self.last_record + 1
    }

    pub(super) fn push(&mut self, at: u64, operation: Operation, change: NameChange) {
        self.last_record += 1;
        self.records.push(Record { number: self.last_record, at, operation, change });
    }

    pub(super) fn unsynced_since(&self) -> Option<u64> {
        self.records.first().map(|record| record.at)
    }

    /// Without a directory, the sync covers all of them.
    pub(super) fn begin_sync(&mut self, number: u64, directory: Option<u64>) {
        self.syncing.push_back(Syncing { number, directory, last_record: self.last_record });
    }

    pub(super) fn end_syncs(&mut self, last: u64) -> Vec<Record> {
        let mut durable = Vec::new();
        while let Some(sync) = self.syncing.pop_front_if(|sync| sync.number <= last) {
            let count = self.records.partition_point(|record| record.number <= sync.last_record);
            let Some(directory) = sync.directory else {
                durable.extend(self.records.drain(..count));
                continue;
            };
            let covered = covered_by_sync(&self.records[..count], directory);
            durable.extend(self.records.extract_if(..count, |record| covered.contains(&record.number)));
        }
        durable
    }

    /// Makes all records up to this time durable.
    pub(super) fn write_back(&mut self, until: u64) -> Vec<Record> {
        let count = self.records.partition_point(|record| record.at <= until);
        self.records.drain(..count).collect()
    }

    /// Empties the journal, and returns the records that are lost. With random bits for that, some first ones survive.
    pub(super) fn lose_power(&mut self, torn: Option<u64>) -> Vec<Record> {
        self.syncing.clear();
        let kept = torn.map_or(0, |draw| draw % (self.records.len() as u64 + 1));
        std::mem::take(&mut self.records).split_off(kept as usize)
    }
}

/// The numbers of the records that a sync of this directory makes durable.
fn covered_by_sync(records: &[Record], directory: u64) -> HashSet<u64> {
    let new_files: HashSet<u64> = records.iter().filter_map(|record| record.operation.created()).collect();
    let mut needs = Needs { directories: [directory].into(), ..Needs::default() };
    let mut covered = HashSet::new();
    // A record depends only on earlier ones, so one pass from the end finds all.
    for Record { number, operation, .. } in records.iter().rev() {
        if needs.include(operation) {
            needs.add_those_of(operation, &new_files);
            covered.insert(*number);
        }
    }
    covered
}

/// Which earlier changes must become durable together with those found so far.
#[derive(Default)]
struct Needs<'a> {
    /// All changes in these directories.
    directories: HashSet<u64>,
    /// All changes of these names.
    slots: HashSet<&'a Slot>,
    /// All that have given these directories a name.
    ancestors: HashSet<u64>,
    /// All that have given any directory another parent.
    moves_of_directories: bool,
}

impl<'a> Needs<'a> {
    fn include(&self, operation: &Operation) -> bool {
        let mut named = operation.moves().iter().map(|moved| moved.inode).chain(operation.created());
        operation.slots().any(|slot| self.directories.contains(&slot.directory) || self.slots.contains(slot))
            || named.any(|inode| self.ancestors.contains(&inode))
            || self.moves_of_directories && operation.changes_parent_of_directory()
    }

    fn add_those_of(&mut self, operation: &'a Operation, new_files: &HashSet<u64>) {
        // A rename is atomic, so a sync of either directory covers both of its names. Each name changes in order.
        self.slots.extend(operation.slots());
        // A directory goes only after its content, of which some may have moved elsewhere.
        if let Some(Removed::Directory { inode, .. }) = operation.removed() {
            self.directories.insert(*inode);
        }
        // A file that has had a durable name must not vanish in a directory whose own name is lost.
        for moved in operation.moves().iter().filter(|moved| !new_files.contains(&moved.inode)) {
            self.ancestors.extend(&moved.new_ancestors);
        }
        // Out of order, two such moves could put each directory into the other.
        self.moves_of_directories |= operation.changes_parent_of_directory();
    }
}
