//! Reads the log from the disk of a stopped replica, for programs that examine it.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::{Machine, Occasion};
use seedbed_core_elections::raft::Position;

use super::entry::{Entry, Payload, SharedEntry};
use super::lineage::Ancestry;
use super::members::Membership;
use super::messages::Record;
use super::notes::{DiskHistory, Notes, RecordedTrust};
use super::replay::Replay;
use super::snapshot::Snapshot;
use super::state::State;

/// The last complete checkpoint of a replica, and all entries after it. The last ones of these may not be committed.
#[derive(Clone, Debug)]
pub struct StoredLog<E> {
    replay: Replay<E>,
    ancestry: Ancestry,
    is_recovering: bool,
}

impl<E> StoredLog<E> {
    /// Reads the records of a replica, oldest first, as it does at its start. Returns `None` if entries or pages are missing,
    /// or if this program cannot read a note.
    #[must_use]
    pub fn of(mut records: Vec<Record<E>>) -> Option<Self> {
        let Notes { committed, mut lineage, history, .. } = Notes::extract_from(&mut records)?;
        let is_empty = records.is_empty();
        let replay = Replay::from_records(records, Entry::has_same_header);
        if replay.lacks_pages || replay.has_gap {
            return None;
        }
        let committed = committed.into_iter().rfind(|entry| replay.contains(*entry)).unwrap_or(replay.base);
        // The note of the lineage is older than the latest commits.
        for (index, entry) in (replay.base.index + 1..=committed.index).zip(&replay.entries) {
            lineage.record_commit(Position { term: entry.term, index });
        }
        let history = DiskHistory::at_start(history, is_empty, replay.last(), Occasion::default());
        let is_recovering = matches!(history.trust, RecordedTrust::Recovering { .. });
        Some(Self { replay, ancestry: Ancestry { lineage, committed }, is_recovering })
    }

    /// The last entry. Of the logs of all voters, the one with the greatest position has all committed entries.
    #[must_use]
    pub fn last(&self) -> Position {
        self.replay.last()
    }

    /// The last entry that the disk shows to be committed. Later ones may have been acknowledged, too.
    #[must_use]
    pub const fn committed(&self) -> Position {
        self.ancestry.committed
    }

    /// Whether the replica has halted because its state differs from that of the majority.
    #[must_use]
    pub const fn is_diverged(&self) -> bool {
        self.replay.is_diverged
    }

    /// Whether the replica began with an empty or restored disk, and has not caught up since.
    #[must_use]
    pub const fn is_recovering(&self) -> bool {
        self.is_recovering
    }

    /// The history to which the committed entries belong.
    #[must_use]
    pub fn ancestry(&self) -> Ancestry {
        self.ancestry.clone()
    }

    /// The latest members in the replica's log, or `None` if the log is empty.
    #[must_use]
    pub fn members(&self) -> Option<&Membership> {
        let latest = self.replay.entries.iter().rev().find_map(|entry| match &entry.payload {
            Payload::Members(members) => Some(&**members),
            _ => None,
        });
        latest.or(self.replay.members.as_ref())
    }

    /// The machine after the last entry, or `None` if the replica has diverged or this program cannot read its pages or entries.
    #[must_use]
    pub fn machine<M: Machine<Entry = E>>(&self, rules: &Arc<M::Rules>) -> Option<M>
    where
        E: serde::de::DeserializeOwned,
    {
        let pages = self.replay.pages.clone();
        let entries = self.replay.entries.clone();
        Some(self.state_after::<M>(pages, entries, rules)?.machine)
    }

    /// The [machine](Self::machine) with the remembered answers. Each page and entry is freed once it is applied.
    #[must_use]
    pub fn into_snapshot<M: Machine<Entry = E>>(mut self, rules: &Arc<M::Rules>) -> Option<Snapshot<M>>
    where
        E: serde::de::DeserializeOwned,
    {
        let pages = std::mem::take(&mut self.replay.pages);
        let entries = std::mem::take(&mut self.replay.entries);
        self.state_after(pages, entries, rules).map(Snapshot)
    }

    fn state_after<M: Machine<Entry = E>>(
        &self,
        pages: Vec<Bytes>,
        entries: Vec<SharedEntry<E>>,
        rules: &Arc<M::Rules>,
    ) -> Option<State<M>>
    where
        E: serde::de::DeserializeOwned,
    {
        let mut state = State::<M>::new(rules);
        if self.is_diverged() || !pages.into_iter().all(|page| state.load_page(&page)) {
            return None;
        }
        state.at = self.replay.base;
        state.apply_all(entries)?;
        Some(state)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_contract::{NodeId, Time};

    fn voters(count: u32) -> Box<Membership> {
        Box::new(Membership::of((0..count).map(NodeId)))
    }

    fn entry(generation: u32, (term, index): (u64, u64), payload: Payload<()>) -> Record<()> {
        let entries = vec![Arc::new(Entry { term, at: Time::ZERO, payload })];
        Record::Entries { generation, first: index, entries }
    }

    #[test]
    fn the_members_are_those_of_the_last_entry_that_was_not_replaced() {
        let members = |records: &[Record<()>]| StoredLog::of(records.to_vec()).unwrap().members().cloned();
        let mut records = Vec::new();
        assert_eq!(members(&records), None);
        records.push(entry(0, (1, 1), Payload::Members(voters(3))));
        records.push(entry(0, (1, 2), Payload::Members(voters(4))));
        assert_eq!(members(&records), Some(*voters(4)));
        records.push(entry(0, (2, 2), Payload::Begin));
        assert_eq!(members(&records), Some(*voters(3)));
        let at = Position { term: 2, index: 9 };
        records.push(Record::Checkpoint { generation: 1, at, pages: 0, members: voters(5) });
        records.push(entry(1, (3, 10), Payload::Begin));
        assert_eq!(members(&records), Some(*voters(5)));
        assert_eq!(StoredLog::of(records.clone()).unwrap().last(), Position { term: 3, index: 10 });
        records.push(entry(1, (3, 12), Payload::Begin));
        assert!(StoredLog::of(records).is_none(), "entry 11 is missing");
    }

    fn three_entries() -> Vec<Record<()>> {
        (1..=3).map(|index| entry(0, (1, index), Payload::Begin)).collect()
    }

    #[test]
    fn an_empty_batch_drops_the_entries_from_its_index_on() {
        let mut records = three_entries();
        records.push(Record::Entries { generation: 0, first: 2, entries: Vec::new() });
        assert_eq!(StoredLog::of(records).unwrap().last().index, 1);
    }

    #[test]
    fn a_copy_that_was_cut_short_drops_no_entry() {
        let mut records = three_entries();
        records.push(entry(1, (1, 2), Payload::Begin));
        assert_eq!(StoredLog::of(records).unwrap().last().index, 3);
    }

    #[test]
    fn another_entry_of_the_same_term_drops_the_later_ones() {
        let mut records = three_entries();
        records.push(entry(0, (1, 2), Payload::Tick));
        assert_eq!(StoredLog::of(records).unwrap().last().index, 2);
    }

    #[test]
    fn a_checkpoint_that_lacks_a_page_is_refused() {
        let at = Position { term: 1, index: 9 };
        let page = Record::<()>::Page { generation: 1, bytes: Bytes::new() };
        let end = Record::Checkpoint { generation: 1, at, pages: 2, members: voters(3) };
        assert!(StoredLog::of(vec![page.clone(), end.clone()]).is_none());
        assert!(StoredLog::of(vec![page.clone(), page, end]).is_some());
    }

    #[test]
    fn a_replica_that_has_diverged_is_recognised() {
        let mut records = three_entries();
        assert!(!StoredLog::of(records.clone()).unwrap().is_diverged());
        records.push(Record::Diverged { index: 2 });
        assert!(StoredLog::of(records).unwrap().is_diverged());
    }
}
