//! Counts how often each check of a log could have failed.

/// For each safety check, the number of events at which it could have failed: see [`Probe::cases`](seedbed_contract::Probe::cases).
#[derive(Clone, Debug, Default)]
pub(super) struct CaseCounts {
    pub(super) leaders: u64,
    /// Votes for another node, and starts of a node that had stored a term.
    pub(super) votes: u64,
    /// Changes of the log of a node while it leads.
    pub(super) appends: u64,
    /// Entries whose index and term were seen before.
    pub(super) matched_entries: u64,
    /// Leaders that were elected after a commit.
    pub(super) later_leaders: u64,
    /// Commits of an index that was committed before.
    pub(super) matched_commits: u64,
    /// Commits, counted at each node.
    pub(super) commits: u64,
    pub(super) handovers: u64,
}

impl CaseCounts {
    /// The number of cases of a check or a condition, or `None` if the log has none of this name.
    pub(super) fn count_of(&self, check: &str) -> Option<u64> {
        match check {
            // Both fail without a leader, so each run is a case.
            "has-leader" | "caught-up" => Some(1),
            _ => self.count_and_reason(check).map(|(count, _)| count),
        }
    }

    /// The reason why a check had no case in this run, or `None` if it had one.
    pub(super) fn why_no_cases(&self, check: &str) -> Option<&'static str> {
        self.count_and_reason(check).and_then(|(count, reason)| (count == 0).then_some(reason))
    }

    fn count_and_reason(&self, check: &str) -> Option<(u64, &'static str)> {
        const NO_LEADER_REASON: &str = "no node became leader";
        const NO_COMMIT_REASON: &str = "no entry was committed";
        let with_leader = |reason| if self.leaders == 0 { NO_LEADER_REASON } else { reason };
        let with_commit = |reason| if self.commits == 0 { NO_COMMIT_REASON } else { reason };
        Some(match check {
            "election-safety" => (self.leaders, NO_LEADER_REASON),
            "one-vote" => (self.votes, "no node has voted"),
            "append-only" => (self.appends, with_leader("the log of no leader has changed")),
            "log-matching" => (self.matched_entries, with_leader("no entry has reached a second log")),
            "leader-completeness" => {
                (self.later_leaders, with_commit("no node became leader after a commit"))
            }
            "state-machine-safety" => {
                (self.matched_commits, with_commit("no second node has committed an entry"))
            }
            "nothing-lost" => (self.commits, NO_COMMIT_REASON),
            "successor-caught-up" => (self.handovers, with_leader("no leader has handed over the lead")),
            _ => return None,
        })
    }
}
