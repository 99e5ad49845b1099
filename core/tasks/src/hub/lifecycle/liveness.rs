//! The leading hub's failure detector for workers.
//!
//! Heartbeats are not in the log: they would fill it, and only the leader receives them. The log only says that a worker is lost.

use seedbed_contract::Time;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use serde::Serialize;

use super::health::{Health, HeartbeatStats, failure_deadline, next_check_at};
use crate::hub::rules::Rules;
use crate::trust::Identity;

/// The failure detector with which a leading hub watches its workers. All times are by the steady clock of its node.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Watch {
    workers: OrderedMap<Identity, WatchedWorker>,
    /// The time of the next check for each worker's silence.
    looks: OrderedSet<(Time, Identity)>,
}

#[derive(Clone, Debug, Serialize)]
struct WatchedWorker {
    heard: Time,
    rhythm: HeartbeatStats,
    look_at: Time,
}

impl Watch {
    /// Begins to watch a worker, as if a message from it had arrived at `now`.
    pub(crate) fn begin(&mut self, who: Identity, now: Time, rules: &Rules) {
        self.end(who);
        let rhythm = HeartbeatStats::new(now);
        let look_at = next_check_at(now, &rhythm, &rules.hub);
        self.workers.insert(who, WatchedWorker { heard: now, rhythm, look_at });
        self.looks.insert((look_at, who));
    }

    /// Stops watching a worker.
    pub(crate) fn end(&mut self, who: Identity) {
        if let Some(watched) = self.workers.remove(&who) {
            self.looks.remove(&(watched.look_at, who));
        }
    }

    /// Records a message from a worker as a sign of life. Under `phi-accrual`, a heartbeat also updates the worker's statistics.
    pub(crate) fn hear(&mut self, who: Identity, now: Time, is_heartbeat: bool, rules: &Rules) {
        let Some(watched) = self.workers.get_mut(&who) else { return };
        watched.heard = now;
        if is_heartbeat && rules.hub.health == Health::PhiAccrual {
            watched.rhythm.record_heartbeat(now, rules.hub.window);
            // If a worker sends heartbeats faster than before, its silence is detected earlier, too.
            let at = next_check_at(now, &watched.rhythm, &rules.hub);
            if at < watched.look_at {
                self.looks.remove(&(watched.look_at, who));
                self.looks.insert((at, who));
                watched.look_at = at;
            }
        }
    }

    /// The time of the next check for silent workers.
    #[must_use]
    pub(crate) fn next(&self) -> Option<Time> {
        self.looks.first().map(|(at, _)| *at)
    }

    /// Stops watching the workers that were silent for too long, and returns them.
    pub(crate) fn take_silent(&mut self, now: Time, rules: &Rules) -> Vec<Identity> {
        let mut silent = Vec::new();
        while let Some((at, who)) = self.looks.first().copied().filter(|(at, _)| *at <= now) {
            self.looks.remove(&(at, who));
            let Some(watched) = self.workers.get_mut(&who) else { continue };
            if failure_deadline(watched.heard, &watched.rhythm, &rules.hub) > now {
                watched.look_at = next_check_at(watched.heard, &watched.rhythm, &rules.hub);
                self.looks.insert((watched.look_at, who));
            } else {
                self.workers.remove(&who);
                silent.push(who);
            }
        }
        debug_assert_eq!(self.looks.len(), self.workers.len(), "each watched worker has one timeout");
        silent
    }
}
