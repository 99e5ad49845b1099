//! Custom batch policies, which see all waiting tasks and all workers at once.

mod backlog;
mod conservative;
mod heuristics;
mod source;

use std::fmt;

use seedbed_contract::policy::{Context, Decision, Definition, Policy};
use seedbed_contract::settings::Bytes;
use seedbed_contract::{Duration, policy_kind};

use backlog::Backlog;
pub(crate) use source::{Queued, Source};

use super::{Task, TaskId, Worker, WorkerId};
use crate::dag::Resources;

/// Decides when and where the waiting tasks run.
pub trait BatchPolicy {
    /// Assigns or starts any of the waiting tasks. The others stay in the queue.
    ///
    /// The hub calls this while tasks wait: after each event that changes the queue or the room of workers, and when the policy
    /// has asked to be [woken](Batch::wake).
    fn schedule(&mut self, batch: &mut Batch<'_>, cx: &mut Context<'_>);

    outcome_hooks!();
}

policy_kind!(BatchPolicy, "batch");

/// The names of the built-in policies that keep each task on one worker.
pub(crate) const NEVER_SPAN: [&str; 3] =
    [heuristics::MinMin::NAME, heuristics::MaxMin::NAME, heuristics::Sufferage::NAME];

/// Adds the batch policies that come with the hub to a decision.
pub(crate) fn with_built_in(decision: Decision) -> Decision {
    decision
        .with_ready_made(Definition::of::<dyn BatchPolicy, heuristics::MinMin>())
        .with_ready_made(Definition::of::<dyn BatchPolicy, heuristics::MaxMin>())
        .with_ready_made(Definition::of::<dyn BatchPolicy, heuristics::Sufferage>())
        .with_ready_made(Definition::of::<dyn BatchPolicy, conservative::Conservative>())
}

/// The waiting tasks and the workers, and what a policy has decided for them in this call.
///
/// Methods name tasks and workers by their positions, which hold for one call, and panic if there is no such position. Tasks are
/// in the order of their submission, and workers in that of their identities. Times count from now.
pub struct Batch<'a> {
    source: Box<dyn Source + 'a>,
    /// By the position of the worker.
    backlogs: Vec<Lazy<Backlog>>,
    /// By the position of the task.
    is_placed: Vec<bool>,
    placements: Vec<Placement>,
    wakes_after: Option<Duration>,
    is_cut_short: bool,
}

/// Most calls look at little, so a batch computes what a policy asks for.
#[expect(clippy::disallowed_types, reason = "a batch lives for one call, and is no part of a world")]
type Lazy<T> = std::cell::OnceCell<T>;

/// The cores that a task gets on one worker.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Part {
    /// The position of the worker.
    pub worker: usize,
    /// The number of cores.
    pub cores: u32,
}

impl Part {
    /// A part with `cores` cores of this worker.
    #[must_use]
    pub const fn new(worker: usize, cores: u32) -> Self {
        Self { worker, cores }
    }
}

/// What a policy has decided for a task.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Placement {
    /// The position of the task.
    pub task: usize,
    /// Its cores. The first worker computes it.
    pub parts: Vec<Part>,
    /// Whether it [starts](Batch::start) now. Otherwise, it [joins the line](Batch::assign) of its worker.
    pub starts: bool,
}

/// A copy that occupies a worker.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Running {
    /// Its task.
    pub task: TaskId,
    /// Its cores on this worker.
    pub cores: u32,
    /// Its memory.
    pub ram: Bytes,
    /// The time until its expected end. Zero if it has overrun its estimate.
    pub remaining: Duration,
}

/// Why a task cannot be assigned or started.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
#[non_exhaustive]
pub enum BatchError {
    /// There is no task at this position.
    #[error("the batch has no task {0}")]
    NoTask(usize),
    /// There is no worker at this position.
    #[error("the batch has no worker {0}")]
    NoWorker(usize),
    /// The task was assigned or started in this call.
    #[error("task {0} is already assigned or started")]
    Placed(usize),
    /// See [`Batch::fits`] and [`Batch::may_share`].
    #[error("task {task} does not fit worker {worker}: ask `fits` first")]
    Unfit {
        /// The position of the task.
        task: usize,
        /// The position of the worker.
        worker: usize,
    },
    /// The worker has too few free cores, or too little free memory.
    #[error("worker {worker} has no room for task {task} now: ask `has_room` first, or `assign` the task")]
    NoRoom {
        /// The position of the task.
        task: usize,
        /// The position of the worker.
        worker: usize,
    },
    /// The parts are not the cores of the task.
    #[error("the parts of task {0} must be on different workers, each with a core, and add up to its cores")]
    Parts(usize),
    /// The task has several parts, but needs its cores on one worker.
    #[error("task {0} cannot span several workers")]
    Indivisible(usize),
}

impl Batch<'static> {
    /// A batch for tests, with idle workers. A task takes its estimate divided by the worker's speed, and spans no workers.
    #[must_use]
    pub fn new(tasks: Vec<Task>, workers: Vec<Worker>) -> Self {
        Self::of(source::Records { tasks, workers })
    }
}

impl<'a> Batch<'a> {
    pub(crate) fn of(source: impl Source + 'a) -> Self {
        Self {
            backlogs: vec![Lazy::new(); source.worker_count()],
            is_placed: vec![false; source.task_count()],
            source: Box::new(source),
            placements: Vec::new(),
            wakes_after: None,
            is_cut_short: false,
        }
    }

    /// The number of tasks that waited when the call began.
    #[must_use]
    pub const fn task_count(&self) -> usize {
        self.is_placed.len()
    }

    /// The number of workers.
    #[must_use]
    pub const fn worker_count(&self) -> usize {
        self.backlogs.len()
    }

    /// Makes the record of a task.
    #[must_use]
    pub fn task(&self, task: usize) -> Task {
        self.source.task(task)
    }

    /// Makes the record of a worker, as it was when the call began.
    #[must_use]
    pub fn worker(&self, worker: usize) -> Worker {
        self.source.worker(worker)
    }

    /// Whether a worker may compute the whole task once it has room: it is large and trusted enough, has the tags, and has not had
    /// the task in this attempt.
    #[must_use]
    pub fn fits(&self, task: usize, worker: usize) -> bool {
        self.source.capacity(worker).covers(self.source.demand(task)) && self.may_lead(task, worker)
    }

    /// Whether a task may take its cores on several workers, as a job of a log or table may.
    #[must_use]
    pub fn spans(&self, task: usize) -> bool {
        self.source.spans(task)
    }

    /// Whether a task that [spans](Self::spans) workers may have a part on this one.
    #[must_use]
    pub fn may_share(&self, task: usize, worker: usize) -> bool {
        self.spans(task) && self.source.is_suitable(task, worker)
    }

    fn may_lead(&self, task: usize, worker: usize) -> bool {
        self.source.is_suitable(task, worker) && !self.source.is_excluded_from_worker(task, worker)
    }

    /// The time that a task is expected to take on a worker, with the transfer of its data. It rests on the estimate of the user
    /// if there is one.
    #[must_use]
    pub fn run_time(&self, task: usize, worker: usize) -> Duration {
        self.source.run_time(task, worker)
    }

    /// The time that a task would wait if it were assigned to this worker next. [`Duration::MAX`] if it is too large for it.
    #[must_use]
    pub fn wait_time(&self, task: usize, worker: usize) -> Duration {
        self.backlog(worker).wait_time(self.source.demand(task))
    }

    /// When a task would end if it were assigned to this worker next: its wait plus its run time.
    #[must_use]
    pub fn completion_time(&self, task: usize, worker: usize) -> Duration {
        self.wait_time(task, worker) + self.run_time(task, worker)
    }

    /// The cores of a worker that are free after the decisions so far.
    #[must_use]
    pub fn free_cores(&self, worker: usize) -> u32 {
        self.backlog(worker).free().cores as u32
    }

    /// The memory of a worker that is free after the decisions so far.
    #[must_use]
    pub fn free_ram(&self, worker: usize) -> Bytes {
        Bytes(self.backlog(worker).free().ram as u64)
    }

    /// Whether the whole task can start on this worker now.
    #[must_use]
    pub fn has_room(&self, task: usize, worker: usize) -> bool {
        self.fits(task, worker) && self.backlog(worker).free().covers(self.source.demand(task))
    }

    /// The copies that occupied a worker when the call began.
    #[must_use]
    pub fn running(&self, worker: usize) -> Vec<Running> {
        self.source.running(worker)
    }

    /// Adds a task to the line of a worker. The tasks of a line start in order, each as soon as there is room.
    ///
    /// # Panics
    /// If [`check_assign`](Self::check_assign) fails.
    #[track_caller]
    pub fn assign(&mut self, task: usize, worker: usize) {
        if let Err(error) = self.check_assign(task, worker) {
            panic!("{error}");
        }
        let queued = Queued { demand: self.source.demand(task), run_time: self.run_time(task, worker) };
        self.backlog_mut(worker).line_up(queued);
        self.note(Placement {
            task,
            parts: vec![Part::new(worker, queued.demand.cores as u32)],
            starts: false,
        });
    }

    /// Starts a task now, even before the lines of its workers. The worker of the first part computes it, and each part occupies
    /// the task's memory.
    ///
    /// # Panics
    /// If [`check_start`](Self::check_start) fails.
    #[track_caller]
    pub fn start(&mut self, task: usize, parts: &[Part]) {
        if let Err(error) = self.check_start(task, parts) {
            panic!("{error}");
        }
        let run_time = self.run_time(task, parts[0].worker);
        for part in parts {
            let demand = self.demand_of(task, *part);
            self.backlog_mut(part.worker).start(Queued { demand, run_time });
        }
        self.note(Placement { task, parts: parts.to_vec(), starts: true });
    }

    /// Asks for another call after this time at the latest, if tasks wait then. The hub keeps only the earliest such request.
    ///
    /// # Panics
    /// If the time is zero.
    #[track_caller]
    pub fn wake(&mut self, after: Duration) {
        assert!(!after.is_zero(), "the time until the next call must be positive");
        self.wakes_after = Some(self.wakes_after.map_or(after, |known| known.min(after)));
    }

    /// Checks that a task can be assigned to a worker.
    ///
    /// # Errors
    /// One of them does not exist, the task is placed, or it does not [fit](Self::fits).
    pub fn check_assign(&self, task: usize, worker: usize) -> Result<(), BatchError> {
        self.check_waiting(task)?;
        self.check_worker(worker)?;
        if self.fits(task, worker) { Ok(()) } else { Err(BatchError::Unfit { task, worker }) }
    }

    /// Checks that a task can start on these parts.
    ///
    /// # Errors
    /// See [`BatchError`].
    pub fn check_start(&self, task: usize, parts: &[Part]) -> Result<(), BatchError> {
        self.check_waiting(task)?;
        if parts.len() > 1 && !self.spans(task) {
            return Err(BatchError::Indivisible(task));
        }
        let mut workers: Vec<usize> =
            parts.iter().filter(|part| part.cores > 0).map(|it| it.worker).collect();
        workers.sort_unstable();
        workers.dedup();
        let cores: u64 = parts.iter().map(|part| u64::from(part.cores)).sum();
        if parts.is_empty() || workers.len() != parts.len() || cores != self.source.demand(task).cores {
            return Err(BatchError::Parts(task));
        }
        for (nth, part) in parts.iter().enumerate() {
            let worker = part.worker;
            self.check_worker(worker)?;
            if !(if nth == 0 { self.may_lead(task, worker) } else { self.may_share(task, worker) }) {
                return Err(BatchError::Unfit { task, worker });
            }
            if !self.backlog(worker).free().covers(self.demand_of(task, *part)) {
                return Err(BatchError::NoRoom { task, worker });
            }
        }
        Ok(())
    }

    /// The decisions so far, in their order.
    #[must_use]
    pub fn placements(&self) -> &[Placement] {
        &self.placements
    }

    /// The earliest time that [`wake`](Self::wake) was given.
    #[must_use]
    pub const fn wakes_after(&self) -> Option<Duration> {
        self.wakes_after
    }

    pub(crate) fn task_id(&self, task: usize) -> TaskId {
        self.source.task_id(task)
    }

    pub(crate) fn worker_id(&self, worker: usize) -> WorkerId {
        self.source.worker_id(worker)
    }

    /// Whether a built-in policy has not compared all tasks with each other, because there were too many.
    pub(crate) const fn is_cut_short(&self) -> bool {
        self.is_cut_short
    }

    fn check_waiting(&self, task: usize) -> Result<(), BatchError> {
        match self.is_placed.get(task) {
            None => Err(BatchError::NoTask(task)),
            Some(true) => Err(BatchError::Placed(task)),
            Some(false) => Ok(()),
        }
    }

    const fn check_worker(&self, worker: usize) -> Result<(), BatchError> {
        if worker < self.worker_count() { Ok(()) } else { Err(BatchError::NoWorker(worker)) }
    }

    fn demand_of(&self, task: usize, part: Part) -> Resources {
        Resources { cores: part.cores.into(), ..self.source.demand(task) }
    }

    fn note(&mut self, placement: Placement) {
        self.is_placed[placement.task] = true;
        self.placements.push(placement);
    }

    fn backlog(&self, worker: usize) -> &Backlog {
        self.backlogs[worker].get_or_init(|| Backlog::of(&*self.source, worker))
    }

    fn backlog_mut(&mut self, worker: usize) -> &mut Backlog {
        self.backlog(worker);
        self.backlogs[worker].get_mut().expect("it was just computed")
    }
}

impl fmt::Debug for Batch<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Batch")
            .field("tasks", &self.task_count())
            .field("workers", &self.worker_count())
            .field("placements", &self.placements)
            .finish_non_exhaustive()
    }
}
