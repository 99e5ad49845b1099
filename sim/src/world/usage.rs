//! Which parts of a world's setup have come into play, so that a scenario can warn of the others.

use seedbed_contract::Protocol;

use super::{CrashPoint, World};
use crate::fault::Schedule;
use crate::network::Network;

/// What the nodes of a world have used so far.
#[derive(Clone, Debug, Default)]
pub struct Usage {
    has_used_disk: bool,
    has_used_cpu: bool,
    has_used_hints: bool,
    crash_points: Vec<CrashPoint>,
    /// The latest time for which the end of a job was planned.
    pub(super) last_job_end: u64,
}

impl Usage {
    /// Whether a node has asked its disk to write or read something.
    #[must_use]
    pub const fn has_used_disk(&self) -> bool {
        self.has_used_disk
    }

    /// Whether a node has run a job that needs CPU time.
    #[must_use]
    pub const fn has_used_cpu(&self) -> bool {
        self.has_used_cpu
    }

    /// Whether nodes were told that another one has started or stopped.
    #[doc(hidden)]
    #[must_use]
    pub const fn has_used_hints(&self) -> bool {
        self.has_used_hints
    }

    /// Whether a node has crashed at this point.
    #[must_use]
    pub fn has_crashed_at(&self, point: &CrashPoint) -> bool {
        self.crash_points.contains(point)
    }

    pub(super) const fn note_disk(&mut self) {
        self.has_used_disk = true;
    }

    pub(super) const fn note_hint(&mut self) {
        self.has_used_hints = true;
    }

    pub(super) const fn note_cpu(&mut self) {
        self.has_used_cpu = true;
    }

    pub(super) fn note_crash(&mut self, point: CrashPoint) {
        self.crash_points.push(point);
    }
}

impl<P: Protocol> World<P> {
    /// The time up to which nodes are known to work: they run jobs, or send streams. It may be past, or still to come.
    #[doc(hidden)]
    #[must_use]
    pub fn busy_until(&self) -> seedbed_contract::Time {
        let of_streams = if self.outgoing.as_ref().is_none_or(|outgoing| outgoing.streams.is_empty()) {
            0
        } else {
            self.now
        };
        seedbed_contract::Time(self.usage.last_job_end.max(of_streams))
    }

    /// What the nodes have used so far.
    #[must_use]
    pub const fn usage(&self) -> &Usage {
        &self.usage
    }

    /// The schedule of faults, which knows what its generators have done.
    #[must_use]
    pub const fn faults(&self) -> &Schedule {
        &self.faults
    }

    /// The network, which knows which of its rules have met a message.
    #[must_use]
    pub const fn network(&self) -> &Network {
        &self.network
    }
}
