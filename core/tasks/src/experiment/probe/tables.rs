//! The metrics and checks of hub and workers.

use seedbed_contract::split::{SplitBy, Splittable};
use seedbed_contract::{Check, Directions, Metric};

pub(crate) fn metrics() -> Vec<Metric> {
    let (number, total) = (Metric::number, Metric::total);
    let (samples, series) = (Metric::samples, Metric::series);
    let mut metrics = vec![
        total("submitted", "", "tasks that the hub accepted from clients"),
        total("validated", "", "tasks with an accepted answer"),
        total("failed_tasks", "", "tasks that failed"),
        total("cancelled", "", "tasks that users cancelled"),
        number(
            "open",
            "",
            "tasks that are unfinished at the end of the run, or that the hub forgot before their end",
        ),
        number(
            "makespan_s",
            "s",
            "from the first submission, also in a warm-up, to the end of the last task; censored while some are open",
        ),
        number("throughput", "1/s", "`validated` per second of the measured part of the makespan"),
        samples(
            "wait_s",
            "s",
            "from the moment when a task can run until it is sent to a worker, plus its time in that worker's line",
        ),
        samples(
            "response_s",
            "s",
            "from the submission of a task to its accepted answer; with `offload`, until its output is back at the client",
        ),
        samples(
            "slowdown",
            "",
            "bounded slowdown: response time over work, where work counts as at least 10 s and the result as \
             at least 1",
        ),
        total(
            "late",
            "",
            "tasks without an accepted answer at their deadline, also failed ones; censored while some are open",
        ),
        number(
            "jain",
            "",
            "Jain's fairness index of the users' mean slowdowns: 1 if all are equal; censored if a slowdown is",
        ),
        number(
            "utilisation",
            "ratio",
            "share of the core-seconds of live workers (up, not paused) that copies occupied",
        ),
        series("utilisation_now", "ratio", "share of the cores of live workers that copies occupy"),
        series("workers_now", "", "workers that are registered at the hub"),
        number(
            "wasted",
            "ratio",
            "share of the core-seconds of copies that did not go to a task's first copy with the accepted answer; one that still runs counts if its task has ended",
        ),
        number("jobs_per_task", "", "assigned copies per validated task, without spot-checks"),
        number("jobs_with_checks_per_task", "", "assigned copies and spot-checks per validated task"),
        number("jobs_formula", "", "copies per task that the policy's formula predicts"),
        total("spot_checks", "", "spot-checks that workers got"),
        number("error_rate", "ratio", "share of accepted answers that are wrong"),
        number(
            "error_formula",
            "ratio",
            "share of wrong answers that the policy's formula predicts, or its upper bound",
        ),
        total("blacklisted", "", "saboteurs that the hub blacklisted"),
        total("blacklisted_falsely", "", "honest workers that the hub blacklisted"),
        samples(
            "time_to_blacklist_s",
            "s",
            "from the first registration of a saboteur's identity until the hub blacklists it",
        ),
        total(
            "workers_lost",
            "",
            "how often the hub removed a worker that was silent, left or started again",
        ),
        samples("recovery_s", "s", "from the crash of a worker until the hub assigns its task again"),
        number("messages_per_task", "", "messages sent per validated task"),
        samples("workflow_makespan_s", "s", "from the submission of a workflow to its last accepted answer"),
        samples(
            "slr",
            "",
            "schedule length ratio: the makespan of a workflow over the work on its longest path at the best \
             speed",
        ),
        samples(
            "speedup",
            "",
            "the time of all work of a workflow on the best core, over the makespan of the workflow",
        ),
        samples(
            "efficiency",
            "",
            "`speedup` divided by the cores of the workers that were registered during the workflow",
        ),
        total("workflows_failed", "", "workflows with a task that failed or was cancelled"),
    ];
    metrics.extend(replaceable_metrics());
    metrics
}

/// Policies may be older than these metrics, and have their own of the same names.
pub(crate) fn replaceable_metrics() -> Vec<Metric> {
    let shares = [
        Metric::number(
            "memory_utilisation",
            "ratio",
            "share of the memory of live workers that copies occupied, over time",
        ),
        Metric::number(
            "late_share",
            "ratio",
            "of the tasks with a deadline that have ended or are late, the share that is `late`",
        ),
    ];
    let metrics =
        super::overrides::metrics().into_iter().chain(super::bills::METRICS).chain(super::jobs::METRICS);
    let cause = Metric::word("task_failure_cause", "the most common reason why a task failed");
    metrics.chain(super::queues::METRICS).chain(shares).chain([cause]).collect()
}

/// The metrics that a scenario can ask for as `NAME_METRIC`.
pub(crate) fn splittable() -> Vec<Splittable> {
    let split = |metric: Metric| {
        let by = match metric.name {
            "submitted" | "wait_s" | "response_s" | "job_response_s" | "late" | "late_share" => {
                SplitBy::Workload
            }
            "utilisation" => SplitBy::Class,
            _ => return None,
        };
        Some(Splittable { metric, by })
    };
    metrics().into_iter().filter_map(split).collect()
}

pub(crate) fn directions() -> Directions {
    // `jobs_per_task` leaves out spot-checks, so it would favour the policies that use them.
    Directions::new()
        .lower(&[
            "failed_tasks",
            "makespan_s",
            "wait_s",
            "response_s",
            "job_response_s",
            "recomputed_tasks",
            "slowdown",
            "late",
            "late_share",
            "queue_length",
            "longest_line",
            "wasted",
            "jobs_with_checks_per_task",
            "error_rate",
            "blacklisted_falsely",
            "time_to_blacklist_s",
            "recovery_s",
            "messages_per_task",
            "workflow_makespan_s",
            "slr",
            "workflows_failed",
            "imbalance",
            "energy_j",
            "cost_busy",
            "cost_live",
        ])
        .higher(&["throughput", "jain", "speedup", "efficiency"])
        .neither(&[
            "submitted",
            "validated",
            "cancelled",
            "open",
            "utilisation",
            "memory_utilisation",
            "local_share",
            "jobs_per_task",
            "jobs_formula",
            "spot_checks",
            "error_formula",
            "blacklisted",
            "workers_lost",
            "unplanned_tasks",
            "spanning_copies",
            "unordered_waits",
            "refused_assignments",
            "shortened_searches",
        ])
}

pub(crate) fn checks() -> Vec<Check> {
    let check = |name, about| Check { name, about };
    vec![
        check("accepted-once", "no task ends twice"),
        check(
            "nothing-acknowledged-is-lost",
            "the hub knows every task, and every end of a task, that clients were told of",
        ),
        check("no-double-assignment", "no worker gets a task twice in one attempt, or begins a copy again"),
        check(
            "dependencies-are-respected",
            "the hub assigns no task before all tasks that it depends on are validated",
        ),
        check("capacity-is-respected", "no worker uses more cores or memory than it has"),
        check("accepted-answers-are-right", "if no worker lies, every accepted answer is right"),
        check("the-hub-is-sound", "the hub's state of tasks, copies, workers and trust is consistent"),
        check("no-stuck-task", "at the end, every task that can run is assigned or waits for a worker"),
    ]
}
