//! What a replica is meant to keep, for the check `bounded-state`.
//!
//! Besides its live data and the deletions of the feed, a replica keeps these for good:
//!
//! - For each document: the markers of fields that were removed shortly before its last patch, and up to 17 timestamps for each
//!   replica that has ever written it.
//! - For each counter: a sum for each replica that has ever changed it. A replica that changed it after a start, before it had
//!   met all members, adds another sum until its next change.
//! - For each collection: its name, even after its deletion, and up to 274 timestamps for each replica that has ever written to
//!   it.
//! - For each replica: the numbers of its last 1,000 starts.

use seedbed_contract::footprint::Footprint;

use super::{Replica, Tombstones};

impl Replica {
    /// It needs the bytes that clients can read, and the tombstones and removed fields that its parameters keep.
    pub(crate) fn adjust_footprint(&self, whole: Footprint) -> Footprint {
        let keeps_tombstones =
            self.config.parameters.tombstones != Tombstones::Acknowledged || self.has_overlay();
        let mut needed = 0;
        for (name, _) in self.store.collections() {
            needed += name.as_str().len();
            for (id, state) in self.store.entries(name.as_str()) {
                needed += match keeps_tombstones {
                    true => state.as_bytes().len(),
                    false => state.body(id).map_or(0, |body| body.as_str().len()),
                };
            }
        }
        Footprint { needed: needed as u64, ..whole.without_short_log(self.records_max()) }
    }
}
