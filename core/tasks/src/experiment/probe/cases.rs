//! How often each check of the scheduler could have failed.

use seedbed_contract::Time;

use super::{ClusterProbe, NO_NEEDLESS_FAILURE, ONE_RUN_AT_A_TIME};

/// The cases of a check.
pub(super) struct Cases {
    pub(super) count: u64,
    /// What was missing, if there are none.
    pub(super) if_none: &'static str,
}

impl ClusterProbe {
    /// None for the checks of the log.
    pub(super) fn own_cases(&self, check: &str) -> Option<Cases> {
        let submitted = self.tasks.submitted;
        let ended = self.tasks.ended;
        let (count, if_none) = match check {
            "accepted-once" | NO_NEEDLESS_FAILURE => {
                (ended.validated + ended.failed + ended.cancelled, "no task has ended")
            }
            "nothing-acknowledged-is-lost" => {
                (self.acknowledged_count + self.told.len() as u64, "no task was acknowledged")
            }
            ONE_RUN_AT_A_TIME => {
                (self.overlaps.begun, "no worker has begun a program that may run only once")
            }
            "no-double-assignment" => (self.tasks.jobs, "no task was assigned"),
            "dependencies-are-respected" => {
                (self.dependent_assignments, "no task with a dependency was assigned")
            }
            "capacity-is-respected" => (self.machines.started, "no worker has begun a task"),
            "accepted-answers-are-right" if !self.roster.saboteurs.is_empty() => {
                (0, "some workers are saboteurs")
            }
            "accepted-answers-are-right" => (ended.validated, "no answer was accepted"),
            "the-hub-is-sound" => (
                submitted + self.roster.since(Time::ZERO).count() as u64,
                "the hub has had no task and no worker",
            ),
            "no-stuck-task" | "all-done" | "all-validated" => (submitted, "the hub has accepted no task"),
            _ => return None,
        };
        Some(Cases { count, if_none })
    }
}
