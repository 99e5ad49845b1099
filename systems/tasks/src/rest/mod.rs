//! Tasks over HTTP, at a hub: tasks under `/api/v1/tasks`, modules that they run, workers that do them.
//!
//! What is answered to a submission is on the hub's disk. Who wants to hear of the end asks with `wait=true`, which takes
//! [`WAIT_MAX`] at most, and then again; or reads the hub's events, where each change of a task is a notice.

mod answers;
mod details;
mod errors;
mod handlers;
mod reruns;
mod routes;
mod submission;
#[cfg(test)]
mod tests;

use std::panic::{AssertUnwindSafe, catch_unwind};

use seedbed_core_log::{self as replication, GroupStatus};
use seedbed_core_tasks::call::Call;
use seedbed_core_tasks::cluster::{Cluster, Command, Job, JobOutcome, Reply};
use seedbed_system_log::voters::{self, Replicated};
use seedbed_transport::host::JobRunner;
use seedbed_transport::http::{Problem, Resources};

use crate::compute;

pub use handlers::WAIT_MAX;
pub use submission::SUBMITTED_MAX;

/// The REST resources of hubs and workers. A worker answers that the hub is to be asked.
#[must_use]
#[inline(never)] // Otherwise, each crate that calls this compiles all handlers.
pub fn resources() -> Resources<Cluster> {
    let schemas = || routes::schemas().into_iter().chain(voters::schemas()).collect();
    Resources { routes: routes::ROUTES, schemas }
}

impl Replicated<crate::Command> for Cluster {
    fn ask(change: Option<voters::Change>) -> Command {
        Command::Log(change.map_or(replication::Command::Status, voters::command))
    }

    fn members(reply: Reply) -> Result<Box<GroupStatus>, Problem> {
        match reply {
            Reply::Log(status) => Ok(status),
            other => Err(errors::unexpected(other)),
        }
    }
}

/// What workers compute with: see [`compute`].
#[must_use]
pub fn services() -> JobRunner<Cluster> {
    JobRunner::none().with("perform", |_, job: &Job, blobs| {
        // Without an outcome, nobody would learn that the task failed.
        let Call::Service(call) = &*job.call else {
            return Some(JobOutcome::Failed("this worker lists no programs".into()));
        };
        let done = catch_unwind(AssertUnwindSafe(|| compute::perform(call, job.work, blobs)));
        Some(match done {
            Ok(Ok(answer)) => JobOutcome::Answered(answer.into()),
            Ok(Err(failure)) => JobOutcome::Failed(failure.to_string()),
            Err(_) => JobOutcome::Failed("the service panicked: see the log of the worker".into()),
        })
    })
}
