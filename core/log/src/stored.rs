//! What the records on the disk of a stopped replica say, for programs that examine it.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::Machine;
use seedbed_core_elections::raft::Position;
use seedbed_sort::ColdSort;

use super::entry::{Entry, Payload, Shared};
use super::members::Membership;
use super::messages::Record;
use super::state::State;

/// The last whole checkpoint of a replica, and all entries after it. The last ones of these may not be committed.
#[derive(Clone, Debug)]
pub struct StoredLog<E> {
    /// The last entry in the checkpoint.
    base: Position,
    pages: Vec<Bytes>,
    /// The members at the checkpoint.
    members: Option<Membership>,
    entries: Vec<Shared<E>>,
}

impl<E> StoredLog<E> {
    /// Reads the records of a replica, oldest first, as it does at its start. Returns `None` if entries are missing.
    #[must_use]
    pub fn of(records: Vec<Record<E>>) -> Option<Self> {
        let mut log =
            Self { base: Position::default(), pages: Vec::new(), members: None, entries: Vec::new() };
        let mut newest = 0;
        for record in &records {
            if let Record::Checkpoint { generation, at, members, .. } = record
                && *generation >= newest
            {
                newest = *generation;
                log.base = *at;
                log.members = Some((**members).clone());
            }
        }
        let mut batches = Vec::new();
        for record in records {
            match record {
                _ if record.is_note() => {}
                Record::Page { generation, bytes, .. } if generation == newest => log.pages.push(bytes),
                Record::Entries { generation, first, entries, .. } if generation >= newest => {
                    batches.push((generation, first, entries));
                }
                _ => {}
            }
        }
        batches.cold_sort_by_key(|(generation, ..)| *generation);
        for (_, first, entries) in batches {
            for (index, entry) in (first..).zip(entries) {
                log.take(index, entry)?;
            }
        }
        Some(log)
    }

    /// The last entry. Of the logs of all voters, the one with the greatest position has all committed entries.
    #[must_use]
    pub fn last(&self) -> Position {
        match self.entries.last() {
            Some(entry) => Position { term: entry.term, index: self.base.index + self.entries.len() as u64 },
            None => self.base,
        }
    }

    /// The members that count for the replica; none if its log is empty.
    #[must_use]
    pub fn members(&self) -> Option<&Membership> {
        let latest = self.entries.iter().rev().find_map(|entry| match &entry.payload {
            Payload::Members(members) => Some(&**members),
            _ => None,
        });
        latest.or(self.members.as_ref())
    }

    /// The machine after the last entry; none if this program cannot read its pages or entries.
    #[must_use]
    pub fn machine<M: Machine<Entry = E>>(&self, rules: &Arc<M::Rules>) -> Option<M>
    where
        E: serde::de::DeserializeOwned,
    {
        let mut state = State::<M>::new(rules);
        for page in &self.pages {
            if !state.load(page) {
                return None;
            }
        }
        state.at = self.base;
        let mut parts = Vec::new();
        for (index, entry) in (self.base.index + 1..).zip(&self.entries) {
            let whole = match &entry.payload {
                Payload::Part(part) => {
                    parts.extend_from_slice(part);
                    continue;
                }
                Payload::LastPart { request, draw, rest } => {
                    parts.extend_from_slice(rest);
                    let change = postcard::from_bytes(&parts).ok()?;
                    let payload = Payload::Change { request: *request, draw: *draw, entry: change };
                    Arc::new(Entry { term: entry.term, at: entry.at, payload })
                }
                _ => Arc::clone(entry),
            };
            parts.clear();
            // A machine may apply a long entry in several steps.
            while state.at.index < index {
                state.apply(index, &whole, &mut Vec::new());
            }
        }
        Some(state.machine)
    }

    /// Puts an entry at its index. One of another term replaces all entries from there on.
    fn take(&mut self, index: u64, entry: Shared<E>) -> Option<()> {
        let Some(place) = index.checked_sub(self.base.index + 1) else { return Some(()) };
        let place = usize::try_from(place).ok().filter(|place| *place <= self.entries.len())?;
        // A checkpoint copies entries, and a crash may have cut the copy short.
        if self.entries.get(place).is_none_or(|known| known.term != entry.term) {
            self.entries.truncate(place);
            self.entries.push(entry);
        }
        Some(())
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
}
