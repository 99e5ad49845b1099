//! Clocks in order, so that a new one needs no sort of all.

/// The fastest comes first.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(super) struct SortedClocks(Vec<u64>);

impl SortedClocks {
    pub(super) fn new(mut clocks: Vec<u64>) -> Self {
        clocks.sort_unstable_by(|a, b| b.cmp(a));
        Self(clocks)
    }

    pub(super) const fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn get(&self, rank: usize) -> Option<u64> {
        self.0.get(rank).copied()
    }

    /// Removes one clock, which must be there, and adds another.
    pub(super) fn replace(&mut self, old: Option<u64>, new: Option<u64>) {
        if let Some(old) = old {
            let removed = self.0.remove(self.faster_than(old));
            debug_assert_eq!(removed, old);
        }
        if let Some(new) = new {
            self.0.insert(self.faster_than(new), new);
        }
    }

    pub(super) fn faster_than(&self, clock: u64) -> usize {
        self.0.partition_point(|other| *other > clock)
    }

    /// How many differ from this clock by at most `allowed`.
    pub(super) fn near(&self, clock: u64, allowed: u64) -> usize {
        let not_behind = self.0.partition_point(|other| *other >= clock.saturating_sub(allowed));
        not_behind - self.faster_than(clock.saturating_add(allowed))
    }
}
