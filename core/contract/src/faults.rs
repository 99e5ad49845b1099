//! Faults, as protocols and probes name them.

use super::NodeId;

crate::choice! {
    /// A fault kind that `seedbed hunt` can add to a run.
    #[non_exhaustive]
    pub enum FaultKind {
        /// Power failures, which lose all unsynced data.
        Crash,
        /// Pauses.
        Pause,
        /// Partitions.
        Partition,
        /// Cut links.
        Cut,
        /// Links that lose messages.
        Lossy,
        /// Slow links.
        Slow,
        /// Disks that hang.
        DiskStall,
        /// Full disks.
        DiskFull,
        /// Wall clocks that jump.
        ClockJump,
        /// Single messages that are lost, late or doubled.
        Message,
        /// Power failures after which the first part of the unsynced data is there.
        TornWrite,
        /// Crashes between the effects of one step.
        CrashInStep,
        /// Crashes of the process alone, which lose nothing on the disk and sync nothing.
        ProcessCrash,
        /// Crashes after which the disk is empty. In each run, they strike one node only.
        LostDisk,
        /// A minority of the nodes stays down when the run heals.
        MinorityDown,
        /// All kinds that the protocol tolerates.
        Claimed,
    }
}

impl FaultKind {
    /// The faults that a protocol tolerates, unless it names others: all but lost disks, and nodes that stay down.
    pub const USUAL: &'static [Self] = &[
        Self::Crash,
        Self::Pause,
        Self::Partition,
        Self::Cut,
        Self::Lossy,
        Self::Slow,
        Self::DiskStall,
        Self::DiskFull,
        Self::ClockJump,
        Self::Message,
        Self::TornWrite,
        Self::CrashInStep,
        Self::ProcessCrash,
    ];

    /// The usual faults, and these.
    #[must_use]
    pub fn usual_and(more: &[Self]) -> Vec<Self> {
        [Self::USUAL, more].concat()
    }
}

/// A fault that has begun and not ended: see [`View::faults`](super::View::faults).
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum ActiveFault {
    /// The node is down: it has crashed or halted, or it has not started yet.
    Down(NodeId),
    /// The node is paused.
    Paused(NodeId),
    /// The node's disk does not answer.
    DiskStalled(NodeId),
    /// The node's disk is full.
    DiskFull(NodeId),
    /// The node's clocks run at another rate than before.
    ClockDrifts(NodeId),
    /// The messages from some nodes to others are affected. A partition is one such fault for each direction.
    Links {
        /// What happens to the messages: [`FaultKind::Cut`], [`FaultKind::Lossy`] or [`FaultKind::Slow`].
        kind: FaultKind,
        /// The senders.
        from: Vec<NodeId>,
        /// The receivers.
        to: Vec<NodeId>,
    },
}
