//! When the servers of a run had faults, and how long they may take to recover from them.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{Duration, NodeId, Time};
use seedbed_sim::Loss;
use seedbed_sim::fault::Action;

/// Sound servers may need this long after a fault: they restart, hold elections, and replace stale connections.
pub(crate) const RECOVERY: Duration = Duration::from_secs(10);
/// The longest time between two retransmissions of TCP.
const BACKOFF_MAX: Duration = Duration::from_secs(120);

#[derive(Clone, Debug, Default)]
pub(super) struct Outages {
    active: OrderedSet<Fault>,
    disks_stall_until: Time,
    /// When a fault has last ended.
    last_end: Time,
    /// In the order of time. A fault that strikes during a recovery prolongs the outage.
    all: Vec<Outage>,
    pub(super) has_lost_disk: bool,
}

/// Something that happens to the servers.
#[derive(Clone, Copy, Debug)]
pub(super) enum Change {
    Begins(Fault),
    Ends(Fault),
    /// A fault that is over at once, such as the jump of a clock.
    Strikes,
    StallsDisk(Duration),
    LosesDisk,
    /// Only the nodes that are left down keep their faults.
    Heals,
}

/// A fault that lasts.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum Fault {
    Down(NodeId),
    Paused(NodeId),
    Links { number: u64 },
}

/// A stretch of time with faults.
#[derive(Clone, Copy, Debug)]
pub(super) struct Outage {
    from: Time,
    /// [`Time::MAX`] as long as its end is not known.
    pub(super) until: Time,
}

impl Change {
    /// The starts and stops of nodes are not among these, because a node can also stop without an action.
    pub(super) fn of(action: &Action) -> Option<Self> {
        Some(match *action {
            Action::Pause { node } => Self::Begins(Fault::Paused(node)),
            Action::Resume { node } => Self::Ends(Fault::Paused(node)),
            Action::Disturb { number, .. } => Self::Begins(Fault::Links { number }),
            Action::Calm { number } => Self::Ends(Fault::Links { number }),
            Action::DiskStall { lasts, .. } => Self::StallsDisk(lasts),
            Action::Crash { loss: Loss::Everything, .. } => Self::LosesDisk,
            Action::ClockJump { .. } | Action::Join { .. } => Self::Strikes,
            _ => return None,
        })
    }
}

impl Outages {
    /// Returns whether the change has had an effect. The first start of a node ends no fault, for example.
    pub(super) fn apply(&mut self, change: Change, now: Time) -> bool {
        let faults_before = self.active.len();
        let has_effect = match change {
            Change::Begins(fault) => self.active.insert(fault),
            Change::Ends(fault) => self.active.remove(&fault),
            Change::Strikes => true,
            Change::StallsDisk(lasts) => {
                self.disks_stall_until = self.disks_stall_until.max(later(now, lasts));
                true
            }
            Change::LosesDisk => !std::mem::replace(&mut self.has_lost_disk, true),
            Change::Heals => {
                self.active.retain(|fault| matches!(fault, Fault::Down(_)));
                self.disks_stall_until = self.disks_stall_until.min(now);
                self.last().is_some_and(|outage| outage.until > now)
            }
        };
        if self.active.len() < faults_before {
            self.last_end = now;
        }
        if has_effect {
            let until = if self.active.is_empty() { now.max(self.disks_stall_until) } else { Time::MAX };
            match self.all.last_mut() {
                Some(last) if now <= last.recovered_by() => last.until = until,
                _ => self.all.push(Outage { from: now, until }),
            }
        }
        has_effect
    }

    pub(super) fn last(&self) -> Option<Outage> {
        self.all.last().copied()
    }

    /// The first node that is down.
    pub(super) fn down(&self) -> Option<NodeId> {
        self.active.iter().find_map(|fault| if let Fault::Down(node) = fault { Some(*node) } else { None })
    }

    /// The last outage that has begun by this time.
    pub(super) fn last_before(&self, time: Time) -> Option<Outage> {
        self.all[..self.all.partition_point(|outage| outage.from <= time)].last().copied()
    }

    /// Whether some part of this time has had a fault, or the recovery from one.
    pub(super) fn overlap(&self, from: Time, until: Time) -> bool {
        self.last_before(until).is_some_and(|outage| from <= outage.recovered_by())
    }

    /// Until when the faults that have an end may keep connections silent. Nobody can wait for the others.
    pub(super) fn silent_until(&self) -> Time {
        match self.last() {
            None => Time::ZERO,
            Some(Outage { from, until: Time::MAX }) => {
                Outage { from, until: self.last_end.max(from) }.silent_until()
            }
            Some(outage) => outage.silent_until(),
        }
    }
}

impl Outage {
    /// TCP doubles its pauses, so a connection may stay silent after an outage for as long again.
    pub(super) fn silent_until(self) -> Time {
        later(self.until, self.until.since(self.from).min(BACKOFF_MAX))
    }

    fn recovered_by(self) -> Time {
        later(self.silent_until(), RECOVERY)
    }
}

const fn later(time: Time, by: Duration) -> Time {
    Time(time.0.saturating_add(by.as_nanos()))
}
