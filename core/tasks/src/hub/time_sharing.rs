//! Workers that hold more tasks than they have cores.
//!
//! [`Capacity`] is part of the stored log, so a tag marks such a worker. Policies still see its true cores.

use super::entry::Capacity;

/// The tag of a worker whose copies share its cores.
pub(crate) const TIME_SHARED: &str = "seedbed:time-shared";
/// So many more cores than it has can the copies of such a worker need. Each heartbeat lists them all.
pub(crate) const OVERCOMMITMENT_MAX: u32 = 10_000;

/// The cores that the copies of a worker with these cores and tags may need together.
pub(crate) fn slots(cores: u32, tags: &[String]) -> u32 {
    if tags.iter().any(|tag| tag == TIME_SHARED) { cores.saturating_add(OVERCOMMITMENT_MAX) } else { cores }
}

impl Capacity {
    /// See [`slots`].
    pub(crate) fn slots(&self) -> u32 {
        slots(self.cores, &self.tags)
    }

    pub(crate) fn is_time_shared(&self) -> bool {
        self.slots() > self.cores
    }

    /// How many times as long a copy may take, because later ones share its cores.
    pub(super) fn slowdown_max(&self) -> u64 {
        self.slots().div_ceil(self.cores.max(1)).into()
    }
}
