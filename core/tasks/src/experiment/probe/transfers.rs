//! Finds transfers of task data that would compete for a limited link. In the model, each has the whole rate.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, NodeId, Time};

use crate::cluster::{AssignedCopy, Config, HUB};
use crate::experiment::offers::SharedLinks;
use crate::hub::{CopyId, Hub};

const OVERLAP: &str = "the data of several tasks were under way at once. They do not share the limited links, so times may be too short";

/// A wait for the link of up to 1 / this of a copy's time gives no warning.
const NEGLIGIBLE_PART: u64 = 100;

/// The latest transfer on each link, if they took turns.
#[derive(Clone, Debug, Default)]
pub(super) struct Transfers(OrderedMap<NodeId, Transfer>);

#[derive(Clone, Copy, Debug)]
struct Transfer {
    copy: CopyId,
    end: Time,
}

impl Transfers {
    /// A hub sends a copy to its worker. Returns a warning if its data meet others.
    pub(super) fn begin(
        &mut self,
        to: NodeId,
        assigned: &AssignedCopy,
        config: &Config,
        hub: &Hub,
        now: Time,
    ) -> Option<&'static str> {
        let link = match config.offers.shared_links {
            SharedLinks::None => return None,
            SharedLinks::OfReceivers => to,
            // An assignment does not name its senders, so they count as one.
            SharedLinks::OfSenders => HUB,
        };
        let earlier = self.0.get(&link).copied();
        // The hub repeats assignments that may be lost.
        if earlier.is_some_and(|earlier| earlier.copy >= assigned.copy) {
            return None;
        }
        let capacity = hub.capacity(to.into())?;
        let own_time = capacity.receives(assigned.data.0);
        let mut delay =
            rest_of_prefetches(hub, assigned.copy, to).unwrap_or_default().saturating_sub(own_time);
        if !own_time.is_zero() {
            let start = earlier.map_or(now, |earlier| earlier.end.max(now));
            self.0.insert(link, Transfer { copy: assigned.copy, end: start + own_time });
            delay = delay.max(start.since(now));
        }
        (delay * NEGLIGIBLE_PART > own_time + capacity.takes(assigned.work)).then_some(OVERLAP)
    }
}

/// The dependencies of a planned task send their data when they end. This is the time that would be left if they took turns.
fn rest_of_prefetches(hub: &Hub, copy: CopyId, to: NodeId) -> Option<Duration> {
    let (task, _) = hub.task_of(copy)?;
    let mut by_start = Vec::new();
    for (dependency, data) in hub.dependencies(task) {
        if hub.supporters(dependency)?.all(|source| source != to.into()) {
            by_start.push((hub.task(dependency)?.history.ended, hub.capacity(to.into())?.receives(data.0)));
        }
    }
    by_start.sort_unstable();
    let end = by_start.iter().fold(Time::ZERO, |free, (start, length)| free.max(*start) + *length);
    // Histories have the time of the wall clock.
    let now = hub.epoch() + hub.now().since(Time::ZERO);
    (by_start.len() > 1).then(|| end.since(now))
}
