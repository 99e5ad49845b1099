//! What the records that count take.

use std::collections::BTreeMap;

use seedbed_contract::Tag;

/// Their weight, together and by tag.
#[derive(Clone, Debug, Default)]
pub(super) struct RecordSizes {
    pub(super) total: u64,
    of: BTreeMap<Tag, u64>,
}

impl RecordSizes {
    pub(super) fn add(&mut self, tag: Tag, size: u64) {
        self.total += size;
        *self.of.entry(tag).or_default() += size;
    }

    pub(super) fn of_tag(&self, tag: Tag) -> u64 {
        self.of.get(&tag).copied().unwrap_or_default()
    }

    pub(super) fn clear(&mut self, tag: Tag) {
        self.total -= self.of.remove(&tag).unwrap_or_default();
    }
}

/// What a record counts against a bound: as in the simulator.
pub(super) const fn record_size(record: &[u8]) -> u64 {
    record.len() as u64 + 8
}
