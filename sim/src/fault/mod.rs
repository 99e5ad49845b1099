//! Fault injection: crashes, partitions, faults of disks and clocks, nodes that come and go, and Byzantine nodes.
//!
//! A [`Schedule`] says which faults come when. When a fault begins, its random parts are drawn, and it
//! becomes a list of [`Action`]s with times and nodes. That list is plain data, which can be replayed, edited
//! and shrunk.

mod actions;
mod active_faults;
mod byzantine;
mod generator;
mod heal;
mod hosts;
mod lasting;
mod profile;
mod schedule;
mod selector;
pub(crate) mod targets;
mod trace;

use std::fmt;
use std::sync::Arc;

use seedbed_contract::{Duration, NodeId, Time};
use serde::{Deserialize, Serialize};

use crate::disk::Loss;
use crate::network::Disturbance;

pub use actions::{end_of, identities};
pub use byzantine::{Conduct, Misbehaviour};
pub use generator::{Generator, Kind, When};
pub use heal::{Heal, heal, heal_except};
pub use lasting::Lasting;
pub use profile::{Fit, Profile};
pub use schedule::{Impact, Schedule};
pub use selector::{Groups, Scene, Selector, SelectorError};
#[doc(hidden)]
pub use targets::Starts;
pub use trace::{OUTAGES_MAX, Outage, Trace, TraceError};

/// One effect of a fault on certain nodes, such as the crash of node 2.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Action {
    /// Stops a node. It loses its memory, and a part of its disk. The disk of a node that is down is struck, too.
    Crash {
        /// The node that stops.
        node: NodeId,
        /// The data that its disk loses.
        loss: Loss,
    },
    /// Starts a node that is down.
    Restart {
        /// The node that starts.
        node: NodeId,
    },
    /// Pauses a node, as a long garbage collection does. Its inputs and its jobs wait. A node that is down starts paused.
    Pause {
        /// The node that pauses.
        node: NodeId,
    },
    /// Ends the pause of a node.
    Resume {
        /// The node that continues.
        node: NodeId,
    },
    /// Begins a fault of links: a partition, loss, or delay.
    Disturb {
        /// The number of the fault, by which [`Calm`](Action::Calm) ends it.
        number: u64,
        /// The senders whose messages are affected.
        from: Vec<NodeId>,
        /// The receivers for which messages are affected.
        to: Vec<NodeId>,
        /// The effect on these messages.
        how: Disturbance,
    },
    /// Ends a fault of links.
    Calm {
        /// The number of the fault, as in [`Disturb`](Action::Disturb).
        number: u64,
    },
    /// Stops a disk from answering for some time.
    DiskStall {
        /// The node with the disk.
        node: NodeId,
        /// The time until the disk answers again.
        lasts: Duration,
    },
    /// Makes a disk full, or gives it free space again.
    DiskFull {
        /// The node with the disk.
        node: NodeId,
        /// True if the disk is full from now on.
        full: bool,
    },
    /// Makes the next sync of a disk fail. The node stops then.
    DiskError {
        /// The node with the disk.
        node: NodeId,
    },
    /// Damages a record in the middle of a node's log, and one random blob. The node does not start again
    /// with such a log.
    DiskRot {
        /// The node with the disk.
        node: NodeId,
    },
    /// Copies the durable data of a disk, for [`DiskRestore`](Action::DiskRestore), which tells the node of the restore.
    DiskCopy {
        /// The node with the disk.
        node: NodeId,
    },
    /// Stops a node, puts the copy of its disk back, and starts the node again.
    DiskRestore {
        /// The node with the disk.
        node: NodeId,
    },
    /// Makes a node's wall clock jump.
    ClockJump {
        /// The node with the clock.
        node: NodeId,
        /// The size of the jump in nanoseconds. Negative values set the clock back.
        by: i64,
    },
    /// Changes the rate of a node's clocks.
    ClockDrift {
        /// The node with the clocks.
        node: NodeId,
        /// The difference from the true rate, in parts per billion. Positive values make the clocks fast.
        ppb: i64,
    },
    /// Like [`DiskCopy`](Action::DiskCopy), but the node is not told when the copy is put back.
    DiskCopyByHand {
        /// The node with the disk.
        node: NodeId,
    },
    /// Starts one of the [newcomers](crate::World::expect_newcomers) for the first time.
    Join {
        /// The node that joins.
        node: NodeId,
    },
    /// Asks a node to leave gracefully. It never starts again.
    Leave {
        /// The node that leaves.
        node: NodeId,
        /// How long it still runs after it has been asked.
        grace: Duration,
    },
    /// Marks a node as Byzantine, for the rest of the run. The actions below have no effect on a node without this mark.
    Byzantine {
        /// The node that checks no longer judge.
        node: NodeId,
    },
    /// Gives a Byzantine node a twin with its identity and an empty disk. The twin of node k has the number `nodes + k` for
    /// faults and for watches.
    Twin {
        /// The node that gets a twin.
        node: NodeId,
    },
    /// Makes a Byzantine node lose its memory and its disk. If it was up, it starts again at once.
    Forget {
        /// The node that forgets.
        node: NodeId,
    },
    /// Makes a Byzantine node, and its twin, change what they send.
    Misbehave {
        /// The number of the fault, by which [`Behave`](Action::Behave) ends it.
        number: u64,
        /// The sender.
        node: NodeId,
        /// The receivers that are affected. `None` means all nodes and all clients.
        to: Option<Arc<[NodeId]>>,
        /// What happens to the messages.
        how: Misbehaviour,
    },
    /// Ends a misbehaviour. The node stays marked.
    Behave {
        /// The number of the fault, as in [`Misbehave`](Action::Misbehave).
        number: u64,
        /// The sender.
        node: NodeId,
    },
}

/// An [`Action`] with its time.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Timed {
    /// The time since the run began.
    pub at: Time,
    /// The effect of the fault.
    pub action: Action,
}

impl Action {
    /// The name of the action in scenarios and logs, such as `crash`.
    #[must_use]
    pub const fn kind(&self) -> &'static str {
        match self {
            Self::Crash { .. } => "crash",
            Self::Restart { .. } => "restart",
            Self::Pause { .. } => "pause",
            Self::Resume { .. } => "resume",
            Self::Disturb { how: Disturbance::Cut, .. } => "cut",
            Self::Disturb { how: Disturbance::Loss(_), .. } => "lossy",
            Self::Disturb { how: Disturbance::Delay(_), .. } => "slow",
            Self::Calm { .. } => "calm",
            Self::DiskStall { .. } => "disk-stall",
            Self::DiskFull { .. } => "disk-full",
            Self::DiskError { .. } => "disk-error",
            Self::DiskRot { .. } => "disk-rot",
            Self::DiskCopy { .. } => "restore",
            Self::DiskCopyByHand { .. } => "old-copy",
            Self::DiskRestore { .. } => "restored",
            Self::ClockJump { .. } => "clock-jump",
            Self::ClockDrift { .. } => "clock-drift",
            Self::Join { .. } => "join",
            Self::Leave { .. } => "leave",
            Self::Byzantine { .. } => "byzantine",
            Self::Twin { .. } => "twins",
            Self::Forget { .. } => "forget",
            Self::Misbehave { how: Misbehaviour::Silent, .. } => "silent",
            Self::Misbehave { how: Misbehaviour::Delay(_), .. } => "delay",
            Self::Misbehave { how: Misbehaviour::Replay(_), .. } => "replay",
            Self::Misbehave { how: Misbehaviour::Lie(_), .. } => "lie",
            Self::Behave { .. } => "behave",
        }
    }

    /// Returns true if it belongs to a Byzantine fault.
    #[must_use]
    pub const fn is_byzantine(&self) -> bool {
        matches!(
            self,
            Self::Byzantine { .. }
                | Self::Twin { .. }
                | Self::Forget { .. }
                | Self::Misbehave { .. }
                | Self::Behave { .. }
        )
    }

    /// Whether it affects a node, or a link between two different nodes.
    fn has_target(&self) -> bool {
        match self {
            Self::Disturb { from, to, .. } => from.iter().any(|from| to.iter().any(|to| from != to)),
            _ => true,
        }
    }

    /// The node that it affects, or `None` if it affects links.
    #[must_use]
    pub const fn node(&self) -> Option<NodeId> {
        match *self {
            Self::Crash { node, .. }
            | Self::Restart { node }
            | Self::Pause { node }
            | Self::Resume { node }
            | Self::DiskStall { node, .. }
            | Self::DiskFull { node, .. }
            | Self::DiskError { node }
            | Self::DiskRot { node }
            | Self::DiskCopy { node }
            | Self::DiskCopyByHand { node }
            | Self::DiskRestore { node }
            | Self::Join { node }
            | Self::Leave { node, .. }
            | Self::Byzantine { node }
            | Self::Twin { node }
            | Self::Forget { node }
            | Self::Misbehave { node, .. }
            | Self::Behave { node, .. }
            | Self::ClockJump { node, .. }
            | Self::ClockDrift { node, .. } => Some(node),
            Self::Disturb { .. } | Self::Calm { .. } => None,
        }
    }
}

/// Prints the name and the target of the action, as logs show them.
impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.kind())?;
        match self {
            Self::Disturb { number, from, to, .. } => {
                write!(f, " #{number} {} -> {}", Nodes(from), Nodes(to))
            }
            Self::Calm { number } => write!(f, " #{number}"),
            Self::ClockJump { node, by } => write!(f, " {node} {by}ns"),
            Self::ClockDrift { node, ppb } => write!(f, " {node} {ppb}ppb"),
            Self::DiskStall { node, lasts } => write!(f, " {node} {lasts}"),
            Self::Misbehave { node, to, how, .. } => {
                write!(f, " {node}")?;
                to.iter().try_for_each(|to| write!(f, " -> {}", Nodes(to)))?;
                match how {
                    Misbehaviour::Silent => Ok(()),
                    Misbehaviour::Delay(by) | Misbehaviour::Replay(by) => write!(f, " {by}"),
                    Misbehaviour::Lie(lie) => write!(f, " {}", lie.escape_debug()),
                }
            }
            _ => self.node().map_or(Ok(()), |node| write!(f, " {node}")),
        }
    }
}

struct Nodes<'a>(&'a [NodeId]);

impl fmt::Display for Nodes<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, node) in self.0.iter().take(8).enumerate() {
            write!(f, "{}{node}", if index > 0 { "," } else { "" })?;
        }
        if self.0.len() > 8 {
            write!(f, ",+{}", self.0.len() - 8)?;
        }
        Ok(())
    }
}
