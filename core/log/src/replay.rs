//! The one reader of checkpoints and entries on a replica's [disk](super::disk). A replica that starts uses it, and so does
//! [`StoredLog`](super::StoredLog).

use bytes::Bytes;
use seedbed_core_elections::raft::Position;
use seedbed_sort::ColdSort;

use super::entry::{Entry, SharedEntry};
use super::members::Membership;
use super::messages::Record;

pub(super) type EntryEq<E> = fn(&Entry<E>, &Entry<E>) -> bool;

/// The last complete checkpoint on a disk, and the entries after it.
#[derive(Clone, Debug)]
pub(super) struct Replay<E> {
    /// The last entry in the checkpoint.
    pub(super) base: Position,
    /// The members at `base`, or `None` without a checkpoint.
    pub(super) members: Option<Membership>,
    pub(super) pages: Vec<Bytes>,
    pub(super) entries: Vec<SharedEntry<E>>,
    pub(super) oldest_generation: u32,
    pub(super) newest_generation: u32,
    /// Whether the number of pages differs from that in the checkpoint's last record.
    pub(super) lacks_pages: bool,
    /// Whether the disk has lost entries. Then `entries` ends before the gap.
    pub(super) has_gap: bool,
    pub(super) is_diverged: bool,
}

impl<E> Replay<E> {
    /// Reads records, oldest first, from which the [notes](super::notes) have been taken.
    pub(super) fn from_records(mut records: Vec<Record<E>>, is_same: EntryEq<E>) -> Self {
        // The sort is stable, so the records of a generation keep their order.
        records.cold_sort_by_key(generation_of);
        let mut replay = Self {
            base: Position::default(),
            members: None,
            pages: Vec::new(),
            entries: Vec::new(),
            oldest_generation: records.iter().find_map(generation_of).unwrap_or_default(),
            newest_generation: records.last().and_then(generation_of).unwrap_or_default(),
            lacks_pages: false,
            has_gap: false,
            is_diverged: false,
        };
        let mut checkpoint_generation = 0;
        let mut expected_pages = 0;
        let checkpoint = records.iter().rfind(|record| matches!(record, Record::Checkpoint { .. }));
        if let Some(Record::Checkpoint { generation, at, pages, members }) = checkpoint {
            checkpoint_generation = *generation;
            expected_pages = *pages as usize;
            replay.base = *at;
            replay.members = Some((**members).clone());
        }
        for record in records {
            match record {
                // Later pages belong to a checkpoint that was never completed.
                Record::Page { generation, bytes } if generation == checkpoint_generation => {
                    replay.pages.push(bytes)
                }
                Record::Entries { generation, first, entries }
                    if generation >= checkpoint_generation && !replay.has_gap =>
                {
                    replay.add_batch(first, entries, is_same);
                }
                Record::Diverged { .. } => replay.is_diverged = true,
                _ => {}
            }
        }
        replay.lacks_pages = replay.pages.len() != expected_pages;
        replay
    }

    pub(super) fn last(&self) -> Position {
        let term = self.entries.last().map_or(self.base.term, |entry| entry.term);
        Position { term, index: self.base.index + self.entries.len() as u64 }
    }

    pub(super) fn contains(&self, position: Position) -> bool {
        let entry = self.offset_of(position.index).and_then(|offset| self.entries.get(offset));
        entry.is_some_and(|entry| entry.term == position.term)
    }

    /// The offset at which an index belongs in `entries`, or `None` if the checkpoint covers it.
    fn offset_of(&self, index: u64) -> Option<usize> {
        let offset = index.checked_sub(self.base.index)?.checked_sub(1)?;
        Some(usize::try_from(offset).unwrap_or(usize::MAX))
    }

    fn add_batch(&mut self, first: u64, entries: Vec<SharedEntry<E>>, is_same: EntryEq<E>) {
        // An empty batch records a truncation.
        if entries.is_empty()
            && let Some(offset) = self.offset_of(first)
        {
            self.entries.truncate(offset);
        }
        for (index, entry) in (first..=u64::MAX).zip(entries) {
            let Some(offset) = self.offset_of(index) else { continue };
            if offset > self.entries.len() {
                self.has_gap = true;
                return;
            }
            // A checkpoint copies entries, and a crash may have cut the copy short. So a copy leaves the later entries alone.
            if self.entries.get(offset).is_none_or(|held| !is_same(held, &entry)) {
                self.entries.truncate(offset);
                self.entries.push(entry);
            }
        }
    }
}

const fn generation_of<E>(record: &Record<E>) -> Option<u32> {
    match record {
        Record::Entries { generation, .. }
        | Record::Page { generation, .. }
        | Record::Checkpoint { generation, .. }
        | Record::Superfluous { generation } => Some(*generation),
        Record::Vote(_) | Record::Diverged { .. } => None,
    }
}
