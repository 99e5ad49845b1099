//! Measures jobs, which are the tasks of one submission, and the ways of their data.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::split::{Group, MetricPart};
use seedbed_contract::{Duration, Findings, Metric, NodeId, Time};

use crate::cluster::hub_node::node;
use crate::experiment::senders::Senders;
use crate::hub::{Hub, TaskId};
use crate::trust::Identity;

const RESPONSE: &str = "job_response_s";
const LOCAL_SHARE: &str = "local_share";
const RECOMPUTED: &str = "recomputed_tasks";

pub(super) const METRICS: [Metric; 3] = [
    Metric::samples(RESPONSE, "s", "the longest response time among the tasks of one submission"),
    Metric::number(
        LOCAL_SHARE,
        "ratio",
        "of the tasks with `holders` or `offload`, the share whose first worker had their input",
    ),
    Metric::total(
        RECOMPUTED,
        "",
        "tasks that were computed again, because their data were lost with their workers",
    ),
];

/// All jobs of a run, in the order of their arrival.
#[derive(Clone, Debug, Default)]
pub(super) struct Jobs {
    all: Vec<Job>,
    pub(super) senders: Senders,
    /// The parts of metrics that the scenario names.
    pub(super) parts: Vec<MetricPart>,
    /// When the outputs of open tasks have returned from these workers.
    returns: OrderedMap<(TaskId, NodeId), Time>,
    tasks_with_home: u64,
    local_tasks: u64,
    /// The validated recomputations. Several hubs may report one.
    pub(super) recomputed: OrderedSet<TaskId>,
    /// Whether the hub has computed a task whose output should have returned.
    has_unsent_output: bool,
    has_offloaded: bool,
    pub(super) is_simulated: bool,
}

/// The position of a job among all of its run.
#[derive(Clone, Copy, Debug)]
pub(super) struct JobIndex(usize);

#[derive(Clone, Copy, Debug)]
struct Job {
    began: Time,
    workload: Option<u32>,
    /// The longest response time so far.
    response: Duration,
    /// The tasks that its response time waits for: none once that is censored.
    open: u64,
    /// If it is offloaded, the time from its node to its client.
    way_back: Option<Duration>,
}

impl Jobs {
    /// Adds a job with these tasks.
    pub(super) fn arrive(&mut self, first: TaskId, count: u64, hub: &Hub, now: Time) -> JobIndex {
        let client = self.senders.take(first, hub);
        let workload = client.map(|client| client.workload);
        let mut job = Job { began: now, workload, response: Duration::ZERO, open: count, way_back: None };
        if hub.origin_of(first).is_some() {
            self.has_offloaded = true;
            job.began = client.map_or(now, |client| client.sent);
            job.way_back = Some(client.map_or(Duration::ZERO, |client| client.way_back));
        }
        self.all.push(job);
        JobIndex(self.all.len() - 1)
    }

    /// When the response times of its tasks begin.
    pub(super) fn began(&self, job: JobIndex) -> Time {
        self.all[job.0].began
    }

    /// The part of a metric that belongs to the workload of a job, if the scenario names it.
    #[inline]
    pub(super) fn part(&self, whole: &str, job: JobIndex) -> Option<&'static str> {
        let is_own = |group: &Group| self.all[job.0].workload.is_some_and(|it| *group == Group::Workload(it));
        self.parts.iter().find(|part| is_own(&part.group) && part.whole == whole).map(|part| part.name)
    }

    /// The hub has forgotten the tasks from this one on, and will give their numbers to new ones.
    pub(super) fn forget_tasks(&mut self, first: TaskId) {
        self.returns.retain(|(task, _), _| *task < first);
    }

    /// A task has got its first worker.
    pub(super) fn placed(&mut self, id: TaskId, worker: NodeId, hub: &Hub) {
        self.tasks_with_home += u64::from(hub.holders_of(id).next().is_some());
        self.local_tasks += u64::from(hub.holders_of(id).any(|holder| holder == worker));
    }

    pub(super) fn returned(&mut self, id: TaskId, worker: NodeId, now: Time) {
        self.returns.entry((id, worker)).or_insert_with(|| now);
    }

    /// When the response time ends of a task that is validated now, with the answer of `producer`.
    pub(super) fn answered(
        &mut self,
        job: JobIndex,
        id: TaskId,
        producer: Identity,
        hub: &Hub,
        now: Time,
    ) -> Time {
        let Some(way_back) = self.all[job.0].way_back else { return now };
        let returned = self.returns.remove(&(id, node(producer)));
        // The hub may have forgotten the task already.
        if hub.destination_of(id).is_none() && returned.is_none() {
            return now;
        }
        self.has_unsent_output |= producer == Identity::HUB;
        // If several answers must agree, an output is of use only once the hub has compared them.
        let is_only_answer = hub.supporters(id).is_none_or(|all| all.count() == 1);
        (if is_only_answer { returned.unwrap_or(now) } else { now }) + way_back
    }

    pub(super) fn end_task(&mut self, job: JobIndex, response: Duration, findings: &mut Findings) {
        let part = self.part(RESPONSE, job);
        let job = &mut self.all[job.0];
        job.response = job.response.max(response);
        if job.open == 1 {
            findings.sample(RESPONSE, job.response.as_secs_f64());
            if let Some(part) = part {
                findings.sample(part, job.response.as_secs_f64());
            }
        }
        job.open = job.open.saturating_sub(1);
    }

    /// One of its tasks has no answer after this time.
    pub(super) fn censor(&mut self, job: JobIndex, so_far: Duration, findings: &mut Findings) {
        let part = self.part(RESPONSE, job);
        let job = &mut self.all[job.0];
        if std::mem::take(&mut job.open) > 0 {
            for metric in [RESPONSE].into_iter().chain(part) {
                findings.unfinished(metric, job.response.max(so_far).as_secs_f64());
            }
        }
    }

    /// Where the data of offloaded tasks have not taken their true time.
    pub(super) fn warnings(&self) -> impl Iterator<Item = &'static str> {
        let of_checks = self.has_unsent_output.then_some(
            "the hub has computed offloaded tasks itself to know answers for spot-checks, without moving their data, so the times of \
             tasks have no value: set `policy.trust = \"none\"`",
        );
        let of_engine = (self.has_offloaded && !self.is_simulated).then_some(
            "the real engine sends no data of tasks, so with `offload` a task occupies its cores for their estimated time",
        );
        of_checks.into_iter().chain(of_engine)
    }

    pub(super) fn finish(&self, findings: &mut Findings) {
        findings.ratio(LOCAL_SHARE, self.local_tasks as f64, self.tasks_with_home as f64);
        findings.number(RECOMPUTED, self.recomputed.len() as f64);
        if self.has_unsent_output {
            super::warnings::withhold_times(findings);
        }
    }
}
