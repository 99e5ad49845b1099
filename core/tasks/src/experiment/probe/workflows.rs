//! Measures workflows: tasks that were submitted together and depend on each other.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, Findings, Stopwatch, Time};

use super::roster::Roster;
use super::tasks::Tasks;
use crate::dag::{self, Costs, Edge, Execution, Instance, Link, Network, Speed, TaskGraph};
use crate::hub::{Hub, Profile, TaskId, TaskStage};

/// An unfinished workflow.
#[derive(Clone, Debug)]
struct Workflow {
    /// When the hub has accepted it.
    accepted: Time,
    /// The same, or when its client has sent it if it is offloaded.
    began: Time,
    /// The latest end of one of its tasks.
    ended: Time,
    open: u64,
    has_failed: bool,
    tasks: Vec<dag::Task>,
    edges: Vec<Edge>,
    /// What is told of the tasks, if they are published.
    profiles: Vec<Profile>,
}

/// All workflows of a run, by their first tasks.
#[derive(Clone, Debug)]
pub(super) struct Workflows {
    seen: u64,
    /// The end of the warm-up.
    pub(super) measured_from: Time,
    makespan: Stopwatch<u64>,
    under_way: OrderedMap<u64, Workflow>,
}

impl Workflows {
    pub(super) fn new() -> Self {
        Self {
            seen: 0,
            measured_from: Time::ZERO,
            makespan: Stopwatch::new("workflow_makespan_s"),
            under_way: OrderedMap::new(),
        }
    }

    /// Adds a submission, which may be a workflow.
    pub(super) fn arrive(
        &mut self,
        first: TaskId,
        count: u32,
        hub: &Hub,
        records: &Tasks,
        now: Time,
        findings: &mut Findings,
    ) {
        let (first, end) = (first.0, first.0 + u64::from(count));
        if first < self.seen || count == 0 {
            return;
        }
        self.seen = end;
        if count == 1 && hub.profile(TaskId(first)).is_none() {
            return;
        }
        let ids = (first..end).map(TaskId);
        let mut edges = Vec::new();
        let mut tasks = Vec::new();
        let mut profiles = Vec::new();
        for id in ids {
            profiles.extend(hub.profile(id).cloned());
            let Some(it) = hub.task(id) else { return };
            tasks.push(dag::Task { name: it.spec.name.clone(), work: it.spec.work });
            edges.extend(hub.dependencies(id).filter(|(dependency, _)| dependency.0 >= first).map(
                |(dependency, data)| Edge {
                    from: (dependency.0 - first) as u32,
                    to: (id.0 - first) as u32,
                    data,
                },
            ));
        }
        if !edges.is_empty() || profiles.iter().any(|profile| profile.in_workflow) {
            let open = end - first;
            let began = records.began(TaskId(first)).unwrap_or(now);
            let workflow = Workflow {
                accepted: now,
                began,
                ended: began,
                open,
                has_failed: false,
                tasks,
                edges,
                profiles,
            };
            self.under_way.insert(first, workflow);
            self.makespan.begin(first, began, findings);
            findings.add("workflows_failed", 0.0);
        }
    }

    /// Adds the submissions that a hub has accepted just before it stopped.
    pub(super) fn arrive_unreported(
        &mut self,
        hub: &Hub,
        records: &Tasks,
        now: Time,
        findings: &mut Findings,
    ) {
        while let first = hub.first_unskipped(TaskId(self.seen))
            && first < hub.next_task()
        {
            let count = u32::try_from(hub.end_of_job(first).0 - first.0).unwrap_or(u32::MAX);
            self.arrive(first, count, hub, records, now, findings);
        }
    }

    /// Returns to the tasks that the hub has restored from its disk.
    pub(super) fn start_again(&mut self, hub: &Hub, roster: &Roster, now: Time, findings: &mut Findings) {
        self.seen = self.seen.min(hub.next_task().0);
        self.under_way.retain(|first, workflow| {
            let ids = (*first..*first + workflow.tasks.len() as u64).map(TaskId);
            let is_open = |id: &TaskId| hub.stage(*id).is_some_and(|stage| !stage.is_final());
            workflow.open = ids.filter(is_open).count() as u64;
            if workflow.open == 0 {
                self.makespan.give_up(first, now, findings);
                if now >= self.measured_from {
                    workflow.censor(roster, now, findings);
                }
            }
            workflow.open > 0
        });
    }

    /// A task has ended, for its client at the time `at`.
    pub(super) fn ended(
        &mut self,
        id: TaskId,
        stage: TaskStage,
        at: Time,
        roster: &Roster,
        now: Time,
        findings: &mut Findings,
    ) {
        let Some((first, workflow)) = self.under_way.floor_mut(&id.0) else { return };
        let (first, count) = (*first, workflow.tasks.len() as u64);
        if id.0 >= first + count {
            return;
        }
        workflow.open = workflow.open.saturating_sub(1);
        workflow.ended = workflow.ended.max(at);
        if !workflow.has_failed && !matches!(stage, TaskStage::Validated(_)) {
            workflow.has_failed = true;
            findings.add("workflows_failed", 1.0);
        }
        if workflow.open > 0 {
            return;
        }
        let Some(workflow) = self.under_way.remove(&first) else { return };
        if now < self.measured_from {
            // `finish` may turn values into bounds, among which the runner could not find those of the warm-up.
            self.makespan.cancel(&first, findings);
        } else if workflow.has_failed {
            self.makespan.give_up(&first, now, findings);
            workflow.censor(roster, now, findings);
        } else {
            self.makespan.end(&first, workflow.ended, findings);
            workflow.measure(roster, findings);
        }
    }

    pub(super) fn finish(&mut self, roster: &Roster, now: Time, findings: &mut Findings) {
        self.makespan.give_up_all(now, findings);
        for workflow in self.under_way.values() {
            workflow.censor(roster, now, findings);
        }
        // Quantiles assume that a censored value is like the larger finished ones, but the missing speedups are the smallest.
        // So all values become lower bounds, and no figure rests on the fast workflows alone.
        for metric in ["speedup", "efficiency"] {
            if let Some(bounds) = findings.unfinished.get_mut(metric) {
                bounds.extend(findings.samples.remove(metric).unwrap_or_default());
            }
        }
    }
}

/// What the makespan of a workflow is compared with.
struct Baseline {
    critical_path: Duration,
    sequential: Duration,
    cores: u64,
}

impl Workflow {
    /// Reports schedule length ratio, speedup and efficiency.
    fn measure(&self, roster: &Roster, findings: &mut Findings) {
        let makespan = self.ended.since(self.began).as_secs_f64();
        if let Some(baseline) = self.baseline(roster)
            && makespan > 0.0
        {
            findings.sample("slr", makespan / baseline.critical_path.as_secs_f64());
            let speedup = baseline.sequential.as_secs_f64() / makespan;
            findings.sample("speedup", speedup);
            findings.sample("efficiency", speedup / baseline.cores as f64);
        }
    }

    /// Reports their lower bounds, for a workflow whose last answer has not come.
    fn censor(&self, roster: &Roster, now: Time, findings: &mut Findings) {
        let so_far = now.since(self.began).as_secs_f64();
        let baseline = self.baseline(roster);
        findings.unfinished("slr", baseline.map_or(0.0, |it| so_far / it.critical_path.as_secs_f64()));
        // These fall as the makespan grows.
        findings.unfinished("speedup", 0.0);
        findings.unfinished("efficiency", 0.0);
    }

    /// The baseline on the workers that the workflow could have used, also those that have left since.
    fn baseline(&self, roster: &Roster) -> Option<Baseline> {
        let workers: Vec<_> = roster.since(self.accepted).collect();
        let best = workers.iter().map(|(_, cpu)| cpu.speed).reduce(f64::max)?;
        let row = |profile: &Profile| {
            workers.iter().take(dag::PROCESSORS_MAX).map(|(who, _)| profile.time_on(*who)).collect()
        };
        let matrix: Option<Vec<Vec<Duration>>> = self.profiles.iter().map(row).collect();
        let execution = match matrix.filter(|rows| !rows.is_empty()) {
            Some(rows) => Execution::Matrix(rows),
            None => Execution::Speeds(vec![Speed((best * Speed::ONE.0 as f64).round() as u64)]),
        };
        let costs = Costs { execution, network: Network::Uniform(Link::FREE) };
        let graph = TaskGraph::new(self.tasks.clone(), self.edges.clone()).ok()?;
        let instance = Instance::new(&graph, &costs).ok()?;
        let critical_path = instance.critical_path();
        (critical_path > Duration::ZERO).then(|| Baseline {
            critical_path,
            sequential: instance.sequential(),
            cores: workers.iter().map(|(_, cpu)| u64::from(cpu.cores)).sum(),
        })
    }
}
