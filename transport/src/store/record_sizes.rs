//! Accounts for the size of live records, which are those that no checkpoint has replaced.

use std::collections::BTreeMap;

use seedbed_contract::Tag;

/// The size of the live records, in total and by tag.
#[derive(Clone, Debug, Default)]
pub(super) struct RecordSizes {
    pub(super) total: u64,
    by_tag: BTreeMap<Tag, u64>,
}

impl RecordSizes {
    pub(super) fn add(&mut self, tag: Tag, size: u64) {
        self.total += size;
        *self.by_tag.entry(tag).or_default() += size;
    }

    pub(super) fn tag_size(&self, tag: Tag) -> u64 {
        self.by_tag.get(&tag).copied().unwrap_or_default()
    }

    pub(super) fn clear(&mut self, tag: Tag) {
        self.total -= self.by_tag.remove(&tag).unwrap_or_default();
    }
}

/// Returns the bytes that a record counts against a limit: its length plus eight, as in the simulator.
pub(super) const fn record_size(record: &[u8]) -> u64 {
    record.len() as u64 + 8
}
