//! Which workers are alive, as the leading hub sees it.
//!
//! Heartbeats are not in the log: they would fill it, and only the leader hears them. The log only says that a worker is lost.

use seedbed_contract::Time;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use serde::Serialize;

use super::health::{Health, Rhythm, failed_at, look_at};
use crate::hub::rules::Rules;
use crate::trust::Identity;

/// The workers that a leading hub watches. All times are by the steady clock of its node.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Watch {
    workers: OrderedMap<Identity, Signs>,
    /// When to look at each worker next.
    looks: OrderedSet<(Time, Identity)>,
}

/// The signs of life of a worker.
#[derive(Clone, Debug, Serialize)]
struct Signs {
    heard: Time,
    rhythm: Rhythm,
    look_at: Time,
}

impl Watch {
    /// Begins to watch a worker, which counts as heard now.
    pub fn begin(&mut self, who: Identity, now: Time, rules: &Rules) {
        self.end(who);
        let rhythm = Rhythm::new(now);
        let look_at = look_at(now, &rhythm, &rules.hub);
        self.workers.insert(who, Signs { heard: now, rhythm, look_at });
        self.looks.insert((look_at, who));
    }

    /// Stops watching a worker.
    pub fn end(&mut self, who: Identity) {
        if let Some(signs) = self.workers.remove(&who) {
            self.looks.remove(&(signs.look_at, who));
        }
    }

    /// Any message is a sign of life, and heartbeats also show how regularly they come.
    pub fn hear(&mut self, who: Identity, now: Time, is_heartbeat: bool, rules: &Rules) {
        let Some(signs) = self.workers.get_mut(&who) else { return };
        signs.heard = now;
        if is_heartbeat && rules.hub.health == Health::PhiAccrual {
            signs.rhythm.beat(now, rules.hub.window);
            // If a worker sends heartbeats faster than before, its silence is detected earlier, too.
            let at = look_at(now, &signs.rhythm, &rules.hub);
            if at < signs.look_at {
                self.looks.remove(&(signs.look_at, who));
                self.looks.insert((at, who));
                signs.look_at = at;
            }
        }
    }

    /// When to look for silent workers next.
    #[must_use]
    pub fn next(&self) -> Option<Time> {
        self.looks.first().map(|(at, _)| *at)
    }

    /// Stops watching the workers that were silent for too long, and returns them.
    pub fn take_silent(&mut self, now: Time, rules: &Rules) -> Vec<Identity> {
        let mut silent = Vec::new();
        while let Some((at, who)) = self.looks.first().copied().filter(|(at, _)| *at <= now) {
            self.looks.remove(&(at, who));
            let Some(signs) = self.workers.get_mut(&who) else { continue };
            if failed_at(signs.heard, &signs.rhythm, &rules.hub) > now {
                signs.look_at = look_at(signs.heard, &signs.rhythm, &rules.hub);
                self.looks.insert((signs.look_at, who));
            } else {
                self.workers.remove(&who);
                silent.push(who);
            }
        }
        debug_assert_eq!(self.looks.len(), self.workers.len(), "each watched worker has one timeout");
        silent
    }
}
