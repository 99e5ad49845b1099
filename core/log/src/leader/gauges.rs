//! The metrics of a leader, by which a deployed node sees that replication has stalled.

use seedbed_contract::{Gauge, Machine};

use crate::group::Group;

impl<M: Machine> Group<M> {
    /// The gauges of uncommitted entries, of each follower's lag, and of their progress. Empty unless this node leads.
    pub(crate) fn leader_gauges(&self) -> Vec<Gauge> {
        let Some(leading) = &self.leading else { return Vec::new() };
        let last = self.log.last().index;
        // A commit may have to wait for a follower that catches up, so that is progress, too.
        let advances: u64 = leading.followers.values().map(|progress| progress.advances).sum();
        let mut gauges = vec![
            Gauge::number(
                "seedbed_log_uncommitted",
                "Entries of this leader that are not committed yet.",
                last.saturating_sub(self.commit_index),
            ),
            Gauge::number(
                "seedbed_log_advances_total",
                "Rises when this leader commits entries, or a follower advances.",
                self.commit_index + advances,
            ),
        ];
        for (node, progress) in leading.followers.iter().filter(|(_, progress)| progress.removed_at.is_none())
        {
            let lag = Gauge::number(
                "seedbed_log_follower_lag",
                "Entries of this leader that a follower has not acknowledged.",
                last.saturating_sub(progress.match_index),
            );
            let advances = Gauge::number(
                "seedbed_log_follower_advances_total",
                "Acknowledgements of new entries or pages that this leader has had from a follower.",
                progress.advances,
            );
            gauges.extend([lag, advances].map(|gauge| gauge.with("peer", node.0.to_string())));
        }
        gauges
    }
}
