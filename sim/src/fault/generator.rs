//! The sources of faults: what they do, to whom, and when.

use std::sync::Arc;

use seedbed_contract::{Duration, NodeId, Time};

use super::{Conduct, Groups, Outage, Selector};
use crate::disk::Loss;
use crate::distribution::Distribution;
use crate::network::Disturbance;

/// A source of faults: their kind, their times, and their duration.
#[derive(Clone, Debug, PartialEq)]
pub struct Generator {
    /// The kind of the faults, and the nodes that they affect.
    pub kind: Kind,
    /// The times at which faults begin.
    pub when: When,
    /// The duration of each fault. `None` means that faults last until healing.
    pub lasts: Option<Distribution>,
}

impl Generator {
    /// Makes the same generator for a single node. Faults of links do not change.
    #[must_use]
    pub fn at_node(&self, node: NodeId) -> Self {
        Self { kind: self.kind.at_node(node), ..self.clone() }
    }
}

/// The kind of a fault, and the nodes that it affects.
#[derive(Clone, Debug, PartialEq)]
pub enum Kind {
    /// Nodes crash, and start again when the fault ends. The second value is the data that their disks lose.
    Crash(Selector, Loss),
    /// Nodes pause, and continue when the fault ends.
    Pause(Selector),
    /// No message passes between the sides.
    Partition(Groups),
    /// Messages from the first nodes to the second ones are affected. If the flag is true, so are messages in
    /// the other direction.
    Links(Selector, Selector, bool, Disturbance),
    /// Disks do not answer.
    DiskStall(Selector),
    /// Disks are full.
    DiskFull(Selector),
    /// The next sync of each disk fails, which stops its node.
    DiskError(Selector),
    /// A record and a blob on each disk are damaged.
    DiskRot(Selector),
    /// When the fault ends, each disk is as it was when the fault began, and its node is told of the restore.
    Restore(Selector),
    /// Wall clocks jump by this number of nanoseconds.
    ClockJump(Selector, i64),
    /// Clocks run faster than true by this number of parts per billion.
    ClockDrift(Selector, i64),
    /// Like [`Restore`](Self::Restore), but the node is not told.
    OldCopy(Selector),
    /// [Newcomers](crate::World::expect_newcomers) join, and leave gracefully when the fault ends.
    Join {
        /// The newcomers, in the order of their joining.
        nodes: Arc<[NodeId]>,
        /// The number of faults among which they are divided equally.
        groups: usize,
    },
    /// Nodes leave gracefully. The second value says how long they still run after they have been asked.
    Leave(Selector, Duration),
    /// Nodes are Byzantine from now on.
    Byzantine(Selector, Conduct),
}

impl Kind {
    pub(super) fn at_node(&self, node: NodeId) -> Self {
        let who = Selector::Index(node.0);
        match self {
            Self::Crash(_, loss) => Self::Crash(who, *loss),
            Self::Pause(_) => Self::Pause(who),
            Self::DiskStall(_) => Self::DiskStall(who),
            Self::DiskFull(_) => Self::DiskFull(who),
            Self::DiskError(_) => Self::DiskError(who),
            Self::DiskRot(_) => Self::DiskRot(who),
            Self::Restore(_) => Self::Restore(who),
            Self::OldCopy(_) => Self::OldCopy(who),
            Self::ClockJump(_, by) => Self::ClockJump(who, *by),
            Self::ClockDrift(_, ppb) => Self::ClockDrift(who, *ppb),
            Self::Join { .. } => Self::Join { nodes: Arc::new([node]), groups: 1 },
            Self::Leave(_, grace) => Self::Leave(who, *grace),
            Self::Byzantine(_, conduct) => Self::Byzantine(who, conduct.clone()),
            links @ (Self::Partition(_) | Self::Links(..)) => links.clone(),
        }
    }

    /// The number of the kind in the addresses of random draws. Another number would change every draw.
    pub(super) const fn number(&self) -> u64 {
        match self {
            Self::Crash(..) => 0,
            Self::Pause(_) => 1,
            Self::Partition(_) => 2,
            Self::Links(..) => 3,
            Self::DiskStall(_) => 4,
            Self::DiskFull(_) => 5,
            Self::DiskError(_) => 6,
            Self::DiskRot(_) => 7,
            Self::ClockJump(..) => 8,
            Self::ClockDrift(..) => 9,
            Self::Restore(_) => 10,
            Self::OldCopy(_) => 11,
            Self::Join { .. } => 12,
            Self::Leave(..) => 13,
            Self::Byzantine(..) => 14,
        }
    }

    /// Returns false if the `nth` fault cannot happen, because all newcomers have joined.
    pub(super) const fn has(&self, nth: u64) -> bool {
        !matches!(self, Self::Join { groups, .. } if nth >= *groups as u64)
    }
}

/// The times at which the faults of a generator begin.
#[derive(Clone, Debug, PartialEq)]
pub enum When {
    /// Faults at fixed times.
    At(Vec<Time>),
    /// Repeated faults. With a constant gap they are periodic, with an exponential one they are a Poisson
    /// process.
    Repeatedly {
        /// The time of the first fault. `None` means that it comes after a first gap.
        first: Option<Time>,
        /// The time from the beginning of one fault to the next.
        gap: Distribution,
        /// The time from which on no fault begins.
        until: Time,
        /// The largest number of faults.
        count: u64,
    },
    /// Repeated faults of single nodes, independent of each other (an alternating renewal process): each node
    /// is up for a random time, then has a fault, is up again, and so on. Only for fault kinds that
    /// affect nodes.
    Alternating {
        /// The nodes that have such faults.
        nodes: Vec<NodeId>,
        /// The time from the start of the run, or from the end of the last fault, to the next fault.
        up: Distribution,
    },
    /// Faults from a recording, in the order in which they begin. Each affects one node, and lasts as long as
    /// recorded. Only for fault kinds that affect nodes.
    Recorded(Arc<[Outage]>),
    /// The same faults, as if the run began at this time.
    From(Time, Box<When>),
}

impl When {
    /// Takes off what delays the faults, and returns the time at which they begin to occur.
    pub(super) fn take_start(&mut self) -> Time {
        let Self::From(start, when) = self else { return Time::ZERO };
        let (start, mut when) = (*start, std::mem::replace(&mut **when, Self::At(Vec::new())));
        let delay = start.since(Time::ZERO);
        match &mut when {
            Self::At(times) => times.iter_mut().for_each(|time| *time += delay),
            Self::Recorded(outages) => {
                let later = |outage: &Outage| Outage {
                    from: outage.from + delay,
                    until: if outage.until == Time::MAX { Time::MAX } else { outage.until + delay },
                    ..*outage
                };
                *outages = outages.iter().map(later).collect();
            }
            Self::Repeatedly { .. } | Self::Alternating { .. } | Self::From(..) => {}
        }
        let inner = when.take_start();
        *self = when;
        start + inner.since(Time::ZERO)
    }
}
