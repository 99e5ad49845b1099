//! The counters of a node's steps, messages, writes and jobs.

use crate::durations::Durations;

/// The counters of a node's steps, messages, writes and jobs in one life.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Counters {
    /// The number of inputs that the node has handled.
    pub steps: u64,
    /// The CPU time of the longest step.
    pub longest_step: std::time::Duration,
    /// Messages given to the link, or to the node itself.
    pub sent: u64,
    /// Messages received from peers or from the node itself.
    pub received: u64,
    /// Messages dropped because there was no connection.
    pub unconnected: u64,
    /// Messages dropped because the outgoing queue was full.
    pub overflowed: u64,
    /// Messages dropped because their frame would have been too long.
    pub too_long: u64,
    /// Frames that failed to decode. Each made the node close its connection to the sender.
    pub bad_frames: u64,
    /// Frames skipped because their kind or protocol is unknown.
    pub unknown_frames: u64,
    /// Commands received from clients.
    pub commands: u64,
    /// Commands that were answered.
    pub replies: u64,
    /// Records and checkpoints given to the disk.
    pub written: u64,
    /// Records and checkpoints that the disk had no room for.
    pub refused: u64,
    /// Completed syncs of the log. Each made all writes durable that were applied before it began.
    pub syncs: u64,
    /// The durations of the completed syncs.
    pub sync_durations: Durations,
    /// Jobs that were accepted to run, at once or after a wait in the queue.
    pub jobs: u64,
    /// Jobs that ended without an outcome, or for which there is no service.
    pub jobs_failed: u64,
    /// Jobs abandoned because they timed out.
    pub jobs_timed_out: u64,
    /// Jobs that never started because the job queue was full.
    pub jobs_overflowed: u64,
}

impl Counters {
    /// Returns the name and value of each counter except the durations, for status pages and metrics.
    #[must_use]
    pub fn each(&self) -> [(&'static str, u64); 17] {
        [
            ("steps", self.steps),
            ("sent", self.sent),
            ("received", self.received),
            ("unconnected", self.unconnected),
            ("overflowed", self.overflowed),
            ("too_long", self.too_long),
            ("bad_frames", self.bad_frames),
            ("unknown_frames", self.unknown_frames),
            ("commands", self.commands),
            ("replies", self.replies),
            ("written", self.written),
            ("refused", self.refused),
            ("syncs", self.syncs),
            ("jobs", self.jobs),
            ("jobs_failed", self.jobs_failed),
            ("jobs_timed_out", self.jobs_timed_out),
            ("jobs_overflowed", self.jobs_overflowed),
        ]
    }
}
