//! Measures the waiting times, response times and answers of tasks.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, Findings, Stopwatch, Time};

use super::machines::CpuTime;
use crate::call::{Service, stand_in};
use crate::hub::{Hub, TaskId, TaskStage, UserId};

/// The events of a task.
#[derive(Clone, Copy, Debug)]
struct TaskRecord {
    submitted: Time,
    /// None if the hub had dropped the task before the probe saw it.
    demand: Option<Demand>,
    /// Whether a worker has got the task.
    has_begun: bool,
    has_ended: bool,
    is_wrong: bool,
}

/// What the response time of a task is compared with. No hub may be up to tell it at the end.
#[derive(Clone, Copy, Debug)]
struct Demand {
    user: UserId,
    work: Duration,
    deadline: Option<Duration>,
}

/// All tasks of a run, by their numbers.
#[derive(Clone, Debug)]
pub(super) struct Tasks {
    all: Vec<TaskRecord>,
    wait: Stopwatch<TaskId>,
    response: Stopwatch<TaskId>,
    recovery: Stopwatch<TaskId>,
    slowdowns: OrderedMap<UserId, (f64, u64)>,
    first: Option<Time>,
    last: Option<Time>,
    useful: Duration,
    spent: Duration,
    jobs: u64,
    ends: u64,
    accepted: u64,
    wrong: u64,
    /// The accepted answers of real services, which the probe cannot compute.
    unverified: u64,
}

/// The minimum run time in the slowdown, so that very short tasks do not dominate it (Feitelson et al.,
/// "Theory and practice in parallel job scheduling", 1997).
const SHORT: Duration = Duration::from_secs(10);

impl Tasks {
    pub(super) fn new() -> Self {
        Self {
            all: Vec::new(),
            wait: Stopwatch::new("wait_s"),
            response: Stopwatch::new("response_s"),
            recovery: Stopwatch::new("recovery_s"),
            slowdowns: OrderedMap::new(),
            first: None,
            last: None,
            useful: Duration::ZERO,
            spent: Duration::ZERO,
            jobs: 0,
            ends: 0,
            accepted: 0,
            wrong: 0,
            unverified: 0,
        }
    }

    /// Adds new tasks.
    pub(super) fn arrive(&mut self, hub: &Hub, now: Time, findings: &mut Findings) {
        for id in (self.all.len() as u64..hub.submitted()).map(TaskId) {
            let demand = hub.task(id).map(|it| Demand {
                user: it.user,
                work: it.spec.work,
                deadline: it.spec.deadline,
            });
            self.all.push(TaskRecord {
                submitted: now,
                demand,
                has_begun: false,
                has_ended: false,
                is_wrong: false,
            });
            self.first.get_or_insert(now);
            self.response.begin(id, now, findings);
        }
    }

    /// Returns to the tasks that the hub has restored from its disk.
    pub(super) fn start_again(&mut self, hub: &Hub, now: Time, findings: &mut Findings) {
        for forgotten in (hub.submitted()..self.all.len() as u64).map(TaskId) {
            self.give_up(forgotten, now, findings);
        }
        self.all.truncate(hub.submitted() as usize);
        for (id, task) in (0..).map(TaskId).zip(&mut self.all) {
            if task.has_ended && hub.stage(id).is_some_and(|stage| !stage.is_final()) {
                task.has_ended = false;
                self.response.begin(id, task.submitted, findings);
            }
        }
    }

    /// Whether an answer was accepted that may be right or wrong.
    pub(super) fn has_unverified(&self) -> bool {
        self.unverified > 0
    }

    /// Why a check of the scheduler has had nothing to look at.
    pub(super) fn lacking_for(&self, check: &str) -> Option<&'static str> {
        match check {
            "nothing-acknowledged-is-lost" | "no-stuck-task" => {
                self.first.is_none().then_some("no task was submitted")
            }
            "no-double-assignment" | "dependencies-are-respected" | "capacity-is-respected" => {
                (self.jobs == 0).then_some("no task was assigned")
            }
            "accepted-once" => (self.ends == 0).then_some("no task has ended"),
            "accepted-answers-are-right" => (self.accepted == 0).then_some("no answer was accepted"),
            _ => None,
        }
    }

    /// A task that has ended, and that this hub takes for unfinished or has never seen.
    pub(super) fn reopened(&self, hub: &Hub) -> Option<TaskId> {
        let mut ended = (0..).zip(&self.all).filter(|(_, task)| task.has_ended).map(|(nth, _)| TaskId(nth));
        ended.find(|id| id.0 >= hub.submitted() || hub.stage(*id).is_some_and(|stage| !stage.is_final()))
    }

    /// The tasks that have ended, although no hub has reported it.
    pub(super) fn unreported(&self, hub: &Hub) -> Vec<(TaskId, TaskStage)> {
        let open = (0..).zip(&self.all).filter(|(_, task)| !task.has_ended).map(|(nth, _)| TaskId(nth));
        open.filter_map(|id| Some((id, hub.stage(id).filter(|stage| stage.is_final())?))).collect()
    }

    pub(super) fn has_ended(&self, id: TaskId) -> bool {
        self.all.get(id.0 as usize).is_some_and(|task| task.has_ended)
    }

    pub(super) fn is_wrong(&self, id: TaskId) -> bool {
        self.all.get(id.0 as usize).is_some_and(|task| task.is_wrong)
    }

    pub(super) fn assigned(&mut self, id: TaskId, now: Time, findings: &mut Findings) {
        self.jobs += 1;
        let Some(task) = self.all.get_mut(id.0 as usize) else { return };
        if !task.has_begun {
            task.has_begun = true;
            // Unless a hub has reported when the task could run, it has waited from the start.
            self.wait.begin(id, task.submitted, findings);
            self.wait.end(&id, now, findings);
        }
        self.recovery.end(&id, now, findings);
    }

    pub(super) fn moved(
        &mut self,
        id: TaskId,
        stage: TaskStage,
        hub: &Hub,
        now: Time,
        findings: &mut Findings,
    ) {
        let Some(task) = self.all.get_mut(id.0 as usize) else { return };
        if stage == TaskStage::Queued && !task.has_begun && !task.has_ended {
            self.wait.begin(id, now, findings);
        }
        if !stage.is_final() || task.has_ended {
            return;
        }
        task.has_ended = true;
        self.ends += 1;
        self.last = Some(now);
        if !matches!(stage, TaskStage::Validated(_)) {
            return self.give_up(id, now, findings);
        }
        self.accepted += 1;
        // The task needs no further worker, and a hub that has stopped may not have reported its first one.
        self.recovery.cancel(&id, findings);
        self.wait.cancel(&id, findings);
        if let Some(it) = hub.task(id) {
            self.useful += it.spec.work;
            let expected = stand_in(&it.spec.call.argument);
            let differs = hub.answer(id).map(Hub::text).is_none_or(|answer| answer[..] != expected[..]);
            // The simulator answers for every service as the stand-in does. Real workers and recordings do not.
            task.is_wrong = differs && it.spec.call.service == Service::StandIn;
            self.wrong += u64::from(task.is_wrong);
            self.unverified += u64::from(differs && !task.is_wrong);
        } else {
            self.unverified += 1;
        }
        if let Some(response) = self.response.end(&id, now, findings)
            && let Some(slowdown) = self.account(id, response, findings)
        {
            findings.sample("slowdown", slowdown);
        }
    }

    /// The probe will see no accepted answer of this task, so all its open durations are censored.
    fn give_up(&mut self, id: TaskId, now: Time, findings: &mut Findings) {
        let Some(submitted) = self.response.began(&id) else { return };
        for stopwatch in [&mut self.response, &mut self.wait, &mut self.recovery] {
            stopwatch.give_up(&id, now, findings);
        }
        if let Some(slowdown) = self.account(id, now.since(submitted), findings) {
            findings.unfinished("slowdown", slowdown);
        }
    }

    /// Counts a response time, or its lower bound, for the task's deadline and user. Returns the slowdown.
    fn account(&mut self, id: TaskId, response: Duration, findings: &mut Findings) -> Option<f64> {
        let Demand { user, work, deadline } = self.all[id.0 as usize].demand?;
        if deadline.is_some_and(|deadline| response > deadline) {
            findings.add("late", 1.0);
        }
        let slowdown = (response.as_secs_f64() / work.max(SHORT).as_secs_f64()).max(1.0);
        let (sum, count) = self.slowdowns.entry(user).or_default();
        *sum += slowdown;
        *count += 1;
        Some(slowdown)
    }

    /// Adds the CPU time that a copy took.
    pub(super) fn spent(&mut self, spent: Option<CpuTime>) {
        self.spent += spent.map_or(Duration::ZERO, |spent| spent.time);
    }

    /// Records that a copy was lost with its worker.
    pub(super) fn lost(&mut self, spent: CpuTime, now: Time, findings: &mut Findings) {
        self.spent += spent.time;
        if let Some(id) = spent.task
            && self.response.began(&id).is_some()
        {
            self.recovery.begin(id, now, findings);
        }
    }

    /// The run is over: censors all that depends on the open tasks.
    pub(super) fn cut_off(&mut self, now: Time, findings: &mut Findings) {
        for metric in ["late", "spot_checks", "blacklisted", "blacklisted_falsely", "workers_lost"] {
            findings.add(metric, 0.0);
        }
        let open: Vec<TaskId> =
            (0..self.all.len() as u64).map(TaskId).filter(|id| !self.has_ended(*id)).collect();
        for id in &open {
            self.give_up(*id, now, findings);
        }
        if open.iter().any(|id| self.all[id.0 as usize].demand.is_some_and(|it| it.deadline.is_some())) {
            findings.unfinished("late", findings.numbers["late"]);
        }
        if let Some(first) = self.first
            && !open.is_empty()
        {
            // The makespan continues, and the throughput is that of all this time.
            self.last = Some(now);
            findings.unfinished("makespan_s", now.since(first).as_secs_f64());
        }
    }

    pub(super) fn finish(&self, hub: &Hub, messages: u64, findings: &mut Findings) {
        let ended = hub.ended();
        let validated = ended.validated as f64;
        findings.number("submitted", hub.submitted() as f64);
        findings.number("validated", validated);
        findings.number("failed_tasks", ended.failed as f64);
        findings.number("cancelled", ended.cancelled as f64);
        findings.number("open", f64::from(hub.open()));
        if let (Some(first), Some(last)) = (self.first, self.last) {
            let makespan = last.since(first).as_secs_f64();
            findings.number("makespan_s", makespan);
            if makespan > 0.0 {
                findings.number("throughput", validated / makespan);
            }
        }
        findings.ratio("error_rate", self.wrong as f64, validated - self.unverified as f64);
        findings.ratio("jobs_per_task", self.jobs as f64, validated);
        let checks = findings.numbers.get("spot_checks").copied().unwrap_or_default();
        findings.ratio("jobs_with_checks_per_task", self.jobs as f64 + checks, validated);
        findings.ratio("messages_per_task", messages as f64, validated);
        let wasted = self.spent.saturating_sub(self.useful);
        findings.ratio("wasted", wasted.as_secs_f64(), self.spent.as_secs_f64());
        let means: Vec<f64> = self.slowdowns.values().map(|(sum, count)| sum / *count as f64).collect();
        let (sum, squares) = means.iter().fold((0.0, 0.0), |(sum, squares), x| (sum + x, squares + x * x));
        if means.len() > 1 && findings.unfinished.contains_key("slowdown") {
            // The index has its least value if the slowdown of one user grows without limit.
            findings.unfinished("jain", 1.0 / means.len() as f64);
        } else if squares > 0.0 {
            findings.number("jain", sum * sum / (means.len() as f64 * squares));
        }
    }
}
