//! The memory that the simulator needs for the tasks of a workload.

use seedbed_contract::settings::Bytes;

use super::{Load, Workflow};
use crate::cluster::Config;

/// What a run takes for each task that the hub holds, rounded down from the growth of its resident memory.
const BYTES_PER_TASK: u64 = 1_100;

impl Load {
    /// A low estimate for a run with the given number of `submissions`.
    pub(crate) fn memory_needed(&self, config: &Config, submissions: u64) -> Bytes {
        let each = match self.submissions.workflow {
            None => self.submissions.tasks,
            Some(Workflow::Chain { length, .. }) => length,
            Some(Workflow::ForkJoin { width, stages, .. }) => width * stages,
            Some(Workflow::Layers { layers, width, .. }) => layers * width,
            Some(Workflow::File { .. }) => {
                self.workflow.as_ref().map_or(0, |published| published.graph.len() as u32)
            }
        };
        let tasks = match self.submissions.jobs {
            Some(_) => (0..submissions).zip(&self.jobs.list).map(|(_, job)| u64::from(job.tasks)).sum(),
            None => submissions.saturating_mul(each.into()),
        };
        // Nobody knows yet whether the tasks will wait or finish, so the lower of the hub's two limits counts.
        let hub = &config.parameters.hub;
        Bytes(tasks.min(hub.tasks.min(hub.remembered).into()) * BYTES_PER_TASK)
    }
}
