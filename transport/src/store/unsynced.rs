//! Writes that are not synced yet, and the effect of a crash on them.

use seedbed_contract::Tag;

use super::{Store, StoreError};

/// The effect of a crash on unsynced writes. All synced writes survive.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub enum Loss {
    /// All unsynced writes are lost, as in a power failure.
    #[default]
    Unsynced,
    /// A prefix of the unsynced writes survives, in proportion to this random draw: none for 0, and all for `u64::MAX`.
    Torn(u64),
    /// All unsynced writes survive, as when the process is killed but the machine keeps running.
    Nothing,
}

#[derive(Clone, Debug, Default)]
pub(super) struct UnsyncedWrites(Vec<UnsyncedWrite>);

#[derive(Clone, Debug)]
enum UnsyncedWrite {
    Append(Tag, Vec<u8>),
    Checkpoint(Tag, Vec<Vec<u8>>),
}

impl UnsyncedWrites {
    pub(super) fn append(&mut self, tag: Tag, record: &[u8]) {
        self.0.push(UnsyncedWrite::Append(tag, record.to_vec()));
    }

    pub(super) fn checkpoint(&mut self, tag: Tag, records: &[Vec<u8>]) {
        self.0.push(UnsyncedWrite::Checkpoint(tag, records.to_vec()));
    }

    pub(super) fn apply_crash(&mut self, loss: Loss) {
        let count = self.0.len();
        let survive = match loss {
            Loss::Unsynced => 0,
            Loss::Torn(draw) => ((u128::from(draw) * (count as u128 + 1)) >> 64) as usize,
            Loss::Nothing => count,
        };
        self.0.truncate(survive);
    }

    pub(super) fn write_to(&mut self, store: &mut impl Store) -> Result<(), StoreError> {
        self.0.drain(..).try_for_each(|write| match write {
            UnsyncedWrite::Append(tag, record) => store.append(tag, &record),
            UnsyncedWrite::Checkpoint(tag, records) => store.checkpoint(tag, &records),
        })
    }

    pub(super) fn apply_to(&mut self, log: &mut Vec<(Tag, Vec<u8>)>) {
        for write in self.0.drain(..) {
            match write {
                UnsyncedWrite::Append(tag, record) => log.push((tag, record)),
                UnsyncedWrite::Checkpoint(tag, records) => {
                    log.retain(|(other, _)| *other != tag);
                    log.extend(records.into_iter().map(|record| (tag, record)));
                }
            }
        }
    }
}
