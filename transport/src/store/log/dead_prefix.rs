//! Finds the oldest segments of a log that hold no live record. The log removes them without rewriting anything.

use std::collections::{BTreeMap, VecDeque};

use seedbed_contract::Tag;

/// The maximum number of trim points by which the log's start advances after one sync, so that no sync waits for many file removals.
const TRIM_POINTS_PER_SYNC_MAX: usize = 4;

/// Tracks which of a log's oldest segments hold no live record, and can be removed.
#[derive(Debug)]
pub(super) struct DeadPrefix {
    /// For each tag with records, a segment before which it has no live record.
    live: BTreeMap<Tag, u64>,
    /// The value of `live` at the last sync.
    durable: BTreeMap<Tag, u64>,
    /// The segments with which the log could begin, each with the bytes of all entries before it. A segment that continues a checkpoint is
    /// never among them.
    trim_points: VecDeque<(u64, u64)>,
}

impl DeadPrefix {
    /// Creates the tracker for a log whose segment `first` may have records of all these tags.
    pub(super) fn new(tags: impl Iterator<Item = Tag>, first: u64) -> Self {
        let mut live = BTreeMap::new();
        live.extend(tags.map(|tag| (tag, first)));
        Self { durable: live.clone(), live, trim_points: VecDeque::new() }
    }

    pub(super) fn add_record(&mut self, tag: Tag, segment: u64) {
        self.live.entry(tag).or_insert(segment);
    }

    pub(super) fn clear_tag(&mut self, tag: Tag) {
        self.live.remove(&tag);
    }

    pub(super) fn add_trim_point(&mut self, segment: u64, bytes_before: u64) {
        self.trim_points.push_back((segment, bytes_before));
    }

    pub(super) fn commit(&mut self) {
        if self.durable != self.live {
            self.durable.clone_from(&self.live);
        }
    }

    /// Restores each tag's entry in `live` from the last sync. Later entries may be lost, so the records that they replaced are live again.
    pub(super) fn roll_back(&mut self) {
        self.live.extend(&self.durable);
    }

    /// Returns a later segment with which the log can begin once it is synced, and the bytes of the entries before it.
    pub(super) fn next_trim(&self) -> Option<(u64, u64)> {
        let is_free = |(cut, _): &(u64, u64)| self.live.values().all(|first| first >= cut);
        self.trim_points.iter().copied().take(TRIM_POINTS_PER_SYNC_MAX).take_while(is_free).last()
    }

    /// Notes that the log begins at `segment`, after entries of `bytes` bytes were removed.
    pub(super) fn on_trimmed(&mut self, segment: u64, bytes: u64) {
        self.trim_points.retain(|(cut, _)| *cut > segment);
        self.trim_points.iter_mut().for_each(|(_, before)| *before -= bytes);
    }
}
