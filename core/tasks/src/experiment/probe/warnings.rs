//! Settings that do not have the effect that they suggest.

use seedbed_contract::{Findings, NodeCpu};

use super::tasks::Tasks;
use crate::cluster::{Config, WorkerSpec};
use crate::hub::{Hub, QueuePolicy, TaskId};

/// Leaves all that follows from the times of tasks without a value. That is for a run that the model cannot follow.
pub(super) fn withhold_times(findings: &mut Findings) {
    let times = [
        "makespan_s",
        "wait_s",
        "response_s",
        "job_response_s",
        "workflow_makespan_s",
        "slowdown",
        "late",
        "late_share",
        "slr",
        "speedup",
        "efficiency",
    ];
    let of_busy_time = ["utilisation", "energy_j", "cost_busy", "cost_live"];
    times.into_iter().chain(of_busy_time).for_each(|metric| findings.withhold(metric));
}

/// A copy was stopped on this worker. Its job goes on, which matters only if the worker's jobs compete for the CPU.
pub(super) fn of_revoked_copy(worker: &WorkerSpec, cpu: NodeCpu) -> Option<&'static str> {
    (cpu.cores < worker.cores_to.unwrap_or(worker.cores)).then_some(
        "a revoked copy has kept computing, because `[cpu]` or a class has fewer `cores` than `params.worker` offers. So \
         the times of tasks have no value: set only `params.worker`",
    )
}

/// A submission has come while the nodes spoke an earlier version.
pub(super) fn of_job(hub: &Hub, first: TaskId, count: u32) -> Option<&'static str> {
    let is_split = hub.stage(first).is_some() && hub.end_of_job(first).0 < first.0 + u64::from(count);
    is_split.then_some("before `run.upgrade`, the hub keeps no jobs, so `job_response_s` has no value")
}

/// Fair sharing among one user.
pub(super) fn of_users(config: &Config, tasks: &Tasks) -> Option<&'static str> {
    let has_own_queue = config.rules.custom_policies().any(|policy| policy.kind == "queue");
    (config.parameters.hub.queue == QueuePolicy::Fair && !has_own_queue && tasks.are_of_one_user()).then_some(
        "the queue policy `fair` met only one user, so it had nothing to share: set `user` or `users` in `workload.command`",
    )
}

/// The shares of saboteurs that select no worker.
pub(super) fn of_saboteurs(config: &Config) -> impl Iterator<Item = String> {
    let groups = config.parameters.saboteur.iter().zip(config.saboteurs.drawn()).enumerate();
    groups.filter(|(_, (group, drawn))| group.share.value() > 0.0 && **drawn == 0).map(
        |(index, (group, _))| {
            format!(
                "`params.saboteur.{index}.share` = {} selects no worker: raise it or `cluster.nodes`",
                group.share.value()
            )
        },
    )
}
