//! Measures the waiting times, response times and answers of tasks.

mod numbered;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Duration, Findings, NodeId, Stopwatch, Time};
use smallvec::SmallVec;

use super::jobs::{JobIndex, Jobs};
use super::machines::CpuTime;
use super::queues::Queues;
use crate::cluster::hub_node::node;
use crate::hub::{EndedTasks, Hub, TaskId, TaskStage, UserId};
use numbered::Numbered;

/// The events of a task.
#[derive(Clone, Copy, Debug)]
struct TaskRecord {
    /// When its response time has begun.
    submitted: Time,
    /// When the hub has accepted it.
    arrived: Time,
    /// When it could run for the first time.
    ready: Option<Time>,
    job: JobIndex,
    /// None if the hub had dropped the task before the probe saw it.
    demand: Option<Demand>,
    /// Whether its wait is over.
    has_begun: bool,
    /// Whether the hub knows of an end. It may forget that with its disk.
    has_ended: bool,
    /// Only the first end of a task is measured.
    fate: Fate,
    is_wrong: bool,
    /// Whether it was validated after the warm-up.
    is_measured: bool,
    copies: u32,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Fate {
    Open,
    Validated,
    /// Failed, cancelled or forgotten.
    Unanswered,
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
    all: Numbered<TaskRecord>,
    pub(super) submissions: Jobs,
    pub(super) queues: Queues,
    /// For `late_share` and its parts: the late tasks, and all whose deadlines are judged.
    deadlines: OrderedMap<&'static str, (u64, u64)>,
    wait: Stopwatch<TaskId>,
    response: Stopwatch<TaskId>,
    recovery: Stopwatch<TaskId>,
    slowdowns: OrderedMap<UserId, (f64, u64)>,
    first: Option<Time>,
    last: Option<Time>,
    /// The end of the warm-up.
    pub(super) measured_from: Time,
    has_censored_slowdown: bool,
    /// Whether a task has named its own validation.
    pub(super) has_own_validation: bool,
    /// The copies of open tasks that have answered, in that order. The end of a task tells which one was of use.
    answers: OrderedMap<TaskId, SmallVec<CpuTime, 1>>,
    useful_core_seconds: f64,
    wasted_core_seconds: f64,
    pub(super) jobs: u64,
    jobs_in_warm_up: u64,
    /// All copies of the tasks that were validated after the warm-up.
    jobs_of_validated: u64,
    /// The probe counts for itself: the hub may be down at the end, or may have forgotten tasks.
    pub(super) submitted: u64,
    pub(super) ended: EndedTasks,
    /// The further ends of tasks whose first one the hub has forgotten.
    ended_again: EndedTasks,
    wrong: u64,
    /// The accepted answers of real services, which the probe cannot compute.
    unverified: u64,
}

/// The minimum run time in the slowdown, so that very short tasks do not dominate it (Feitelson et al.,
/// "Theory and practice in parallel job scheduling", 1997).
const SHORT: Duration = Duration::from_secs(10);

impl TaskRecord {
    fn awaits_worker(&self) -> bool {
        !self.has_begun && self.fate == Fate::Open
    }
}

impl Tasks {
    pub(super) fn new() -> Self {
        Self {
            all: Numbered::new(),
            submissions: Jobs::default(),
            queues: Queues::default(),
            deadlines: OrderedMap::new(),
            wait: Stopwatch::new("wait_s"),
            response: Stopwatch::new("response_s"),
            recovery: Stopwatch::new("recovery_s"),
            slowdowns: OrderedMap::new(),
            first: None,
            last: None,
            measured_from: Time::ZERO,
            has_censored_slowdown: false,
            has_own_validation: false,
            answers: OrderedMap::new(),
            useful_core_seconds: 0.0,
            wasted_core_seconds: 0.0,
            jobs: 0,
            jobs_in_warm_up: 0,
            jobs_of_validated: 0,
            submitted: 0,
            ended: EndedTasks::default(),
            ended_again: EndedTasks::default(),
            wrong: 0,
            unverified: 0,
        }
    }

    /// Adds new tasks.
    pub(super) fn arrive(&mut self, hub: &Hub, now: Time, findings: &mut Findings) {
        while let first = hub.first_unskipped(self.all.end())
            && first < hub.next_task()
        {
            self.arrive_job(first, hub, now, findings);
        }
    }

    fn arrive_job(&mut self, first: TaskId, hub: &Hub, now: Time, findings: &mut Findings) {
        let end = hub.end_of_job(first);
        let job = self.submissions.arrive(first, end.0 - first.0, hub, now);
        let submitted = self.submissions.began(job);
        if let Some(part) = self.submissions.part("submitted", job) {
            findings.add(part, (end.0 - first.0) as f64);
        }
        for id in (first.0..end.0).map(TaskId) {
            let task = hub.task(id);
            self.submitted += 1;
            self.has_own_validation |= task.is_some_and(|it| it.spec.validation.is_some());
            let demand =
                task.map(|it| Demand { user: it.user, work: it.spec.work, deadline: it.spec.deadline });
            self.all.push(
                id,
                TaskRecord {
                    submitted,
                    arrived: now,
                    ready: None,
                    job,
                    demand,
                    has_begun: false,
                    has_ended: false,
                    fate: Fate::Open,
                    is_wrong: false,
                    is_measured: false,
                    copies: 0,
                },
            );
            self.first = Some(self.first.map_or(submitted, |first| first.min(submitted)));
            self.response.begin(id, submitted, findings);
        }
    }

    /// Returns to the tasks that the hub has restored from its disk. Gives the number from which it has lost them.
    pub(super) fn start_again(&mut self, hub: &Hub, now: Time, findings: &mut Findings) -> TaskId {
        let lost: Vec<TaskId> =
            self.all.iter().map(|(id, _)| id).skip_while(|id| hub.has_accepted(*id)).collect();
        let first_lost = lost.first().copied().unwrap_or_else(|| hub.next_task());
        for forgotten in lost {
            if self.settle(forgotten, Fate::Unanswered, hub) {
                self.give_up(forgotten, now, findings);
            }
        }
        self.all.truncate(first_lost);
        self.submissions.forget_tasks(first_lost);
        for (id, task) in self.all.iter_mut() {
            let Some(stage) = hub.stage(id) else { continue };
            task.has_ended &= stage.is_final();
            if stage.is_ready() && task.awaits_worker() {
                self.wait.begin(id, now, findings);
            }
        }
        first_lost
    }

    /// Whether there are several tasks, and all have the same user.
    pub(super) fn are_of_one_user(&self) -> bool {
        let mut users = self.all.iter().filter_map(|(_, task)| Some(task.demand?.user));
        self.all.iter().nth(1).is_some() && users.next().is_some_and(|first| users.all(|user| user == first))
    }

    /// Whether an answer was accepted that may be right or wrong.
    pub(super) fn has_unverified(&self) -> bool {
        self.unverified > 0
    }

    /// Whether the task is open, and no hub has reported a worker for it.
    pub(super) fn is_unassigned(&self, id: TaskId) -> bool {
        self.all.get(id).is_some_and(|task| task.copies == 0 && task.fate == Fate::Open)
    }

    /// A task that has ended, and that this hub takes for unfinished or has never seen.
    pub(super) fn reopened(&self, hub: &Hub) -> Option<TaskId> {
        let mut ended = self.all.iter().filter(|(_, task)| task.has_ended).map(|(id, _)| id);
        ended.find(|id| !hub.has_accepted(*id) || hub.stage(*id).is_some_and(|stage| !stage.is_final()))
    }

    /// The tasks that have ended, although no hub has reported it.
    pub(super) fn unreported(&self, hub: &Hub) -> Vec<(TaskId, TaskStage)> {
        let open = self.all.iter().filter(|(_, task)| !task.has_ended).map(|(id, _)| id);
        open.filter_map(|id| Some((id, hub.stage(id).filter(|stage| stage.is_final())?))).collect()
    }

    pub(super) fn has_ended(&self, id: TaskId) -> bool {
        self.all.get(id).is_some_and(|task| task.has_ended)
    }

    pub(super) fn is_wrong(&self, id: TaskId) -> bool {
        self.all.get(id).is_some_and(|task| task.is_wrong)
    }

    pub(super) fn ready_since(&self, id: TaskId) -> Option<Time> {
        self.all.get(id)?.ready
    }

    pub(super) fn assigned(
        &mut self,
        id: TaskId,
        worker: NodeId,
        hub: &Hub,
        now: Time,
        findings: &mut Findings,
    ) {
        self.jobs += 1;
        self.jobs_in_warm_up += u64::from(now < self.measured_from);
        let Some(task) = self.all.get_mut(id) else { return };
        task.copies += 1;
        self.jobs_of_validated += u64::from(task.is_measured);
        if task.copies == 1 {
            self.submissions.placed(id, worker, hub);
        }
        self.recovery.end(&id, now, findings);
    }

    /// A task was sent to a worker at the time `sent`, and has waited `in_line` there until now.
    pub(super) fn end_wait(
        &mut self,
        id: TaskId,
        sent: Time,
        in_line: Duration,
        now: Time,
        findings: &mut Findings,
    ) {
        let Some(task) = self.all.get_mut(id).filter(|task| task.awaits_worker()) else { return };
        task.has_begun = true;
        // Unless a hub has reported when the task could run, it has waited from the start.
        self.wait.begin(id, task.submitted, findings);
        self.queues.add_wait(self.wait.began(&id).unwrap_or(sent), sent);
        self.queues.add_wait(Time(now.0.saturating_sub(in_line.as_nanos())), now);
        if let Some(wait) = self.wait.end(&id, sent + in_line, findings)
            && let Some(part) = self.submissions.part("wait_s", task.job)
        {
            findings.sample(part, wait.as_secs_f64());
        }
    }

    /// Takes a time out of the wait of a task that has not begun.
    pub(super) fn shorten_wait(&mut self, id: TaskId, by: Duration, findings: &mut Findings) {
        if let Some(began) = self.wait.began(&id) {
            self.wait.cancel(&id, findings);
            self.wait.begin(id, began + by, findings);
        }
    }

    /// Returns when the task has ended for its client: for an offloaded one, when its output was back.
    pub(super) fn moved(
        &mut self,
        id: TaskId,
        stage: TaskStage,
        hub: &Hub,
        now: Time,
        findings: &mut Findings,
    ) -> Time {
        if id.is_recomputation() && matches!(stage, TaskStage::Validated(_)) {
            self.submissions.recomputed.insert(id);
        }
        let Some(task) = self.all.get_mut(id) else { return now };
        if stage == TaskStage::Queued && task.awaits_worker() {
            task.ready.get_or_insert(now);
            self.wait.begin(id, now, findings);
        }
        if !stage.is_final() || task.has_ended {
            return now;
        }
        task.has_ended = true;
        let is_validated = matches!(stage, TaskStage::Validated(_));
        let is_first = self.settle(id, if is_validated { Fate::Validated } else { Fate::Unanswered }, hub);
        let ended = if is_first { &mut self.ended } else { &mut self.ended_again };
        match stage {
            TaskStage::Validated(_) => ended.validated += 1,
            TaskStage::Cancelled => ended.cancelled += 1,
            _ => ended.failed += 1,
        }
        if !is_first {
            return now;
        }
        let TaskStage::Validated(accepted) = stage else {
            self.last = self.last.max(Some(now));
            self.give_up(id, now, findings);
            return now;
        };
        if now >= self.measured_from {
            self.all[id].is_measured = true;
            self.jobs_of_validated += u64::from(self.all[id].copies);
        }
        // The task needs no further worker, and a hub that has stopped may not have reported its first one.
        self.recovery.cancel(&id, findings);
        self.wait.cancel(&id, findings);
        if let Some(it) = hub.task(id) {
            let task = &mut self.all[id];
            let differs = !hub.has_stand_in_answer(id);
            // The simulator answers for every service as the stand-in does. Real workers and recordings do not.
            task.is_wrong = differs && it.spec.call.is_stand_in();
            self.wrong += u64::from(task.is_wrong);
            self.unverified += u64::from(differs && !task.is_wrong);
        } else {
            self.unverified += 1;
        }
        let job = self.all[id].job;
        let end = self.submissions.answered(job, id, accepted.answer, hub, now);
        self.last = self.last.max(Some(end));
        let Some(response) = self.response.end(&id, end, findings) else { return end };
        if let Some(part) = self.submissions.part("response_s", job) {
            findings.sample(part, response.as_secs_f64());
        }
        self.submissions.end_task(job, response, findings);
        if let Some(slowdown) = self.account(id, response, now, findings) {
            findings.sample("slowdown", slowdown);
        }
        end
    }

    /// When the response time of a task has begun.
    pub(super) fn began(&self, id: TaskId) -> Option<Time> {
        Some(self.all.get(id)?.submitted)
    }

    /// The probe will see no accepted answer of this task, so all its open durations are censored.
    fn give_up(&mut self, id: TaskId, now: Time, findings: &mut Findings) {
        let Some(submitted) = self.response.began(&id) else { return };
        let job = self.all[id].job;
        for (whole, stopwatch) in [("response_s", &self.response), ("wait_s", &self.wait)] {
            if let Some(part) = self.submissions.part(whole, job)
                && let Some(began) = stopwatch.began(&id)
            {
                findings.unfinished(part, now.since(began).as_secs_f64());
            }
        }
        self.queues.add_wait(self.wait.began(&id).unwrap_or(now), now);
        for stopwatch in [&mut self.response, &mut self.wait, &mut self.recovery] {
            stopwatch.give_up(&id, now, findings);
        }
        self.submissions.censor(job, now.since(submitted), findings);
        if let Some(slowdown) = self.account(id, now.since(submitted), now, findings) {
            findings.unfinished("slowdown", slowdown);
            self.has_censored_slowdown |= now >= self.measured_from;
        }
    }

    /// Counts a response time, or its lower bound, for the task's deadline and user. Returns the slowdown.
    fn account(&mut self, id: TaskId, response: Duration, now: Time, findings: &mut Findings) -> Option<f64> {
        let task = self.all[id];
        let Demand { user, work, deadline } = task.demand?;
        let is_late = deadline.is_some_and(|deadline| response > deadline || task.fate == Fate::Unanswered);
        if deadline.is_some() && (is_late || task.fate == Fate::Validated) && now >= self.measured_from {
            for metric in ["late_share"].into_iter().chain(self.submissions.part("late_share", task.job)) {
                let (late, judged) = self.deadlines.entry(metric).or_default();
                (*late, *judged) = (*late + u64::from(is_late), *judged + 1);
            }
        }
        // The runner takes away what an end at the warm-up would have counted. That must be nothing: a task that looks late then may
        // turn out to be in time, if its output has reached the client before the hub has heard of it.
        let late_since = (task.submitted + deadline.unwrap_or_default()).clamp(task.arrived.min(now), now);
        if is_late && late_since >= self.measured_from {
            findings.add("late", 1.0);
            if let Some(part) = self.submissions.part("late", task.job) {
                findings.add(part, 1.0);
            }
        }
        let slowdown = (response.as_secs_f64() / work.max(SHORT).as_secs_f64()).max(1.0);
        if now >= self.measured_from {
            let (sum, count) = self.slowdowns.entry(user).or_default();
            *sum += slowdown;
            *count += 1;
        }
        Some(slowdown)
    }

    /// Adds the cost of a copy that has ended.
    pub(super) fn spent(&mut self, copy: CpuTime) {
        let is_open = |id: TaskId| self.all.get(id).is_some_and(|task| task.fate == Fate::Open);
        match copy.task {
            Some(id) if copy.has_answered && is_open(id) => self.answers.entry(id).or_default().push(copy),
            _ => self.wasted_core_seconds += copy.core_seconds,
        }
    }

    /// Adds the cost of a copy that still runs at the end, if it can no longer be of use.
    pub(super) fn still_spending(&mut self, copy: CpuTime) {
        let is_open = |id: TaskId| self.all.get(id).is_some_and(|task| task.fate == Fate::Open);
        if !copy.task.is_some_and(is_open) {
            self.wasted_core_seconds += copy.core_seconds;
        }
    }

    /// Decides the fate of a task. Returns false if it has one already.
    fn settle(&mut self, id: TaskId, fate: Fate, hub: &Hub) -> bool {
        let task = &mut self.all[id];
        if task.fate != Fate::Open {
            return false;
        }
        task.fate = fate;
        let mut lacks_useful = fate == Fate::Validated;
        for copy in self.answers.remove(&id).unwrap_or_default() {
            // If the hub has dropped the task at once, the first answer stands for the accepted one.
            if lacks_useful && hub.supporters(id).is_none_or(|mut all| all.any(|who| node(who) == copy.node))
            {
                lacks_useful = false;
                self.useful_core_seconds += copy.core_seconds;
            } else {
                self.wasted_core_seconds += copy.core_seconds;
            }
        }
        true
    }

    /// Records that a copy was lost with its worker.
    pub(super) fn lost(&mut self, spent: CpuTime, now: Time, findings: &mut Findings) {
        self.spent(spent);
        if let Some(id) = spent.task
            && self.response.began(&id).is_some()
        {
            self.recovery.begin(id, now, findings);
        }
    }

    /// The run is over: censors all that depends on the open tasks.
    pub(super) fn cut_off(&mut self, now: Time, findings: &mut Findings) {
        for metric in ["late", "spot_checks"] {
            findings.add(metric, 0.0);
        }
        for part in self.submissions.parts.iter().filter(|part| matches!(part.whole, "submitted" | "late")) {
            findings.add(part.name, 0.0);
        }
        let open: Vec<TaskId> =
            self.all.iter().filter(|(_, task)| task.fate == Fate::Open).map(|(id, _)| id).collect();
        for id in &open {
            self.give_up(*id, now, findings);
        }
        self.queues.finish(self.measured_from, now, findings);
        for (metric, (late, judged)) in &self.deadlines {
            findings.number(metric, *late as f64 / *judged as f64);
        }
        let mut lower_bounds = OrderedSet::new();
        for task in open.iter().map(|id| &self.all[*id]) {
            if task.demand.is_some_and(|it| it.deadline.is_some()) {
                lower_bounds.insert("late");
                lower_bounds.extend(self.submissions.part("late", task.job));
            }
        }
        for metric in lower_bounds {
            findings.unfinished(metric, findings.numbers[metric]);
        }
    }

    pub(super) fn finish(&self, hub: Option<&Hub>, messages: u64, now: Time, findings: &mut Findings) {
        self.submissions.finish(findings);
        // The hub also knows of tasks that it dropped before the probe saw their ends, as in a recorded past.
        let mut known = hub.map(Hub::ended).unwrap_or_default();
        // The step that has validated a task may not be over. Its response time is then censored, so it counts as open.
        let is_unannounced = |(id, stage): &(TaskId, TaskStage)| {
            matches!(stage, TaskStage::Validated(_)) && self.all[*id].has_begun
        };
        known.validated -=
            hub.into_iter().flat_map(|hub| self.unreported(hub)).filter(is_unannounced).count() as u64;
        let validated =
            self.ended.validated.max(known.validated.saturating_sub(self.ended_again.validated)) as f64;
        let failed = self.ended.failed.max(known.failed.saturating_sub(self.ended_again.failed)) as f64;
        let cancelled =
            self.ended.cancelled.max(known.cancelled.saturating_sub(self.ended_again.cancelled)) as f64;
        let submitted = self.submitted.max(hub.map_or(0, Hub::submitted)) as f64;
        let open = (submitted - validated - failed - cancelled).max(0.0);
        findings.number("submitted", submitted);
        findings.number("validated", validated);
        findings.number("failed_tasks", failed);
        findings.number("cancelled", cancelled);
        findings.number("open", open);
        // While tasks are open, the makespan continues, and the throughput is that of all this time.
        let last = if open > 0.0 { Some(now) } else { self.last };
        if let (Some(first), Some(last)) = (self.first, last) {
            let makespan = last.since(first).as_secs_f64();
            findings.number("makespan_s", makespan);
            if open > 0.0 {
                findings.unfinished("makespan_s", makespan);
            }
            // The runner subtracts the tasks of the warm-up. Its time is left out here, because the makespan stands still
            // while no task is open.
            findings.ratio("throughput", validated, last.since(first.max(self.measured_from)).as_secs_f64());
        }
        findings.ratio("error_rate", self.wrong as f64, (self.ended.validated - self.unverified) as f64);
        // The runner subtracts the copies of the warm-up. Under a steady load, those of open tasks make up for them.
        let jobs = self.jobs.max(self.jobs_in_warm_up + self.jobs_of_validated) as f64;
        findings.ratio("jobs_per_task", jobs, validated);
        let checks = findings.numbers.get("spot_checks").copied().unwrap_or_default();
        findings.ratio("jobs_with_checks_per_task", jobs + checks, validated);
        findings.ratio("messages_per_task", messages as f64, validated);
        findings.ratio(
            "wasted",
            self.wasted_core_seconds,
            self.wasted_core_seconds + self.useful_core_seconds,
        );
        let means: Vec<f64> = self.slowdowns.values().map(|(sum, count)| sum / *count as f64).collect();
        let (sum, squares) = means.iter().fold((0.0, 0.0), |(sum, squares), x| (sum + x, squares + x * x));
        if means.len() > 1 && self.has_censored_slowdown {
            // The index has its least value if the slowdown of one user grows without limit.
            findings.unfinished("jain", 1.0 / means.len() as f64);
        } else if squares > 0.0 {
            findings.number("jain", (sum * sum / (means.len() as f64 * squares)).min(1.0));
        }
    }
}
