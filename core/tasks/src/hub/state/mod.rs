//! The state of a hub.

pub(crate) mod attempt_history;
pub(super) mod audit;
pub(crate) mod export;
pub(super) mod finished;
pub(super) mod history;
pub(super) mod incidents;
pub(super) mod invariants;
pub(crate) mod jobs;
pub(super) mod orphaned_runs;
mod packed_tasks;
pub(super) mod pages;
pub(super) mod profile;
pub(super) mod restores;
pub(super) mod tasks;
pub(super) mod timing;
pub(super) mod view;
pub(crate) mod wait_reasons;
pub(super) mod workers;

use std::collections::VecDeque;
use std::sync::Arc;

use seedbed_contract::ordered::{OrderedMap, OrderedSet, SharedMap, SharedSet};
use seedbed_contract::settings::Bytes;
use seedbed_contract::{Duration, Time};
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use super::builtin::queue::{Key, LaneId, Queue};
use super::data::catalogue::DataCatalogue;
use super::dispatch::send_ahead::SentAhead;
use super::entry::{CopyId, Needs, Output, Spec, TaskId, UserId};
use super::lifecycle::stage::TaskStage;
use super::planning::plan_execution::Placement;
use crate::call::Call;
use crate::trust::{Fixed, Identity, TaskAnswer, TrustBook, Votes};
use attempt_history::AttemptHistory;
use finished::FinishedTasks;
use history::{Submissions, TaskHistory};
use incidents::WorkerIncidents;
use jobs::Jobs;
use orphaned_runs::OrphanedRuns;
use profile::ProfileState;
use restores::Restores;
use tasks::Tasks;
use timing::Timing;
use workers::Workers;

/// The whole state of a hub: a value that can be stored, and restored with [`Hub::resume`](super::Hub::resume).
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct State {
    pub(super) now: Time,
    pub(super) book: TrustBook,
    pub(super) tasks: Tasks,
    /// The started copies and spot-checks, boxed for the same reason as the [workers](workers::WorkerMap).
    pub(super) copies: OrderedMap<CopyId, Box<Assignment>>,
    pub(super) workers: Workers,
    pub(super) queue: Queue,
    pub(super) alarms: SharedSet<(Time, Alarm)>,
    /// For each worker, the undecided tasks for which it is a voter in the current attempt.
    pub(super) seats: OrderedMap<Identity, OrderedSet<TaskId>>,
    /// For each worker, the tasks that are planned for it and that it has not got yet.
    pub(super) planned: OrderedMap<Identity, OrderedSet<TaskId>>,
    /// Tasks with their right answers, for spot-checks.
    pub(super) known_answers: VecDeque<KnownAnswer>,
    pub(super) reference_run: Option<ReferenceRun>,
    /// The number of spot-checks since the last reference run.
    pub(super) checks_since: u32,
    pub(super) done: FinishedTasks,
    /// The number of unfinished tasks.
    pub(super) open: u32,
    /// The numbers of validated, failed and cancelled tasks, including forgotten ones.
    pub(super) ended: [u64; 3],
    /// For each user, the number of unfinished tasks.
    pub(super) users: OrderedMap<UserId, u32>,
    pub(super) next_task: u64,
    pub(super) next_copy: u64,
    /// The wall clock when the hub's clock showed zero; zero if it is unknown.
    #[serde(skip)]
    pub(super) epoch: Time,
    #[serde(skip)]
    pub(super) submissions: Submissions,
    #[serde(skip)]
    pub(super) extras: ProfileState,
    #[serde(skip)]
    pub(super) timing: Timing,
    #[serde(skip)]
    pub(super) incidents: WorkerIncidents,
    /// The failures, free attempts and reruns of those tasks that have any.
    #[serde(skip)]
    pub(super) trails: SharedMap<TaskId, AttemptHistory>,
    #[serde(skip)]
    pub(super) strays: OrphanedRuns,
    #[serde(skip)]
    pub(super) jobs: Jobs,
    #[serde(skip)]
    pub(super) ahead: SentAhead,
    /// For each open task, the number of its copies that the graceful shutdown of a worker has ended.
    #[serde(skip)]
    pub(super) shutdowns: OrderedMap<TaskId, u32>,
    #[serde(skip)]
    pub(super) catalogue: DataCatalogue,
    #[serde(skip)]
    pub(super) restores: Restores,
}

#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Task {
    pub(super) spec: Spec,
    pub(super) user: UserId,
    pub(super) submitted: Time,
    pub(super) stage: TaskStage,
    pub(super) lane: LaneId,
    /// The task's position in the queue, set when it becomes ready or when its workflow is planned.
    pub(super) key: Key,
    /// Whether a policy for workflows set the key.
    pub(super) is_ranked: bool,
    /// The place in the plan, until the worker gets the task or the plan no longer applies.
    pub(super) place: Option<Box<Placement>>,
    pub(super) pending_dependencies: u32,
    /// The tasks that this one depends on, with the amount of data that each passes on.
    pub(super) dependencies: Vec<(TaskId, Bytes)>,
    pub(super) dependents: Vec<TaskId>,
    /// The number of failed attempts.
    pub(super) attempt: u32,
    pub(super) votes: Votes,
    /// The number of further workers that the task needs.
    pub(super) wanted: u32,
    /// The workers in whose queues the task waits, each with the task's position there.
    pub(super) bound: Vec<(Identity, Key)>,
    /// Whether the task still needs a further worker. It is then in the hub's queue, unless it waits outside DistriCloud's window.
    pub(super) needs_workers: bool,
    /// The number of workers beyond those that the policy asks for, because of stragglers.
    pub(super) extra: u32,
    /// The number of copies under a lease.
    pub(super) live: u32,
    /// All known copies, of any attempt.
    pub(super) copies: SmallVec<CopyId, 2>,
    /// Whether a copy of this attempt was lost with its worker.
    pub(super) has_lost: bool,
    /// The number of spot-checks for the voters of this attempt.
    pub(super) checks: u32,
    #[serde(skip)]
    pub(super) history: TaskHistory,
}

impl Task {
    pub(super) fn new(spec: Spec, user: UserId, submitted: Time, lane: LaneId) -> Self {
        Self {
            votes: Votes::new(spec.overlap),
            spec,
            user,
            submitted,
            stage: TaskStage::Waiting,
            lane,
            key: Key::default(),
            is_ranked: false,
            place: None,
            pending_dependencies: 0,
            dependencies: Vec::new(),
            dependents: Vec::new(),
            attempt: 0,
            wanted: 0,
            bound: Vec::new(),
            needs_workers: false,
            extra: 0,
            live: 0,
            copies: SmallVec::new(),
            has_lost: false,
            checks: 0,
            history: TaskHistory::default(),
        }
    }
}

/// The state of a copy at its worker. In all states but `Gone`, the copy occupies the worker.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) enum CopyState {
    /// The copy is under a lease.
    Live,
    /// The lease has expired. The answer still counts.
    Lapsed,
    Revoked,
    /// The copy was lost with its worker. The answer still counts.
    Gone,
}

/// A copy of a task, or a spot-check, at one worker.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Assignment {
    pub(super) task: TaskId,
    pub(super) attempt: u32,
    pub(super) worker: Identity,
    pub(super) needs: Needs,
    pub(super) work: Duration,
    pub(super) call: Arc<Call>,
    /// The data that the worker must receive first.
    pub(super) data: Bytes,
    pub(super) slot: CopyState,
    /// For a spot-check, the right answer.
    pub(super) right: Option<TaskAnswer>,
}

impl Assignment {
    pub(super) fn assign_output(&self, copy: CopyId, lease: Time) -> Output {
        let Self { worker, task, work, data, .. } = *self;
        let attempt = self.right.is_none().then_some(self.attempt);
        Output::Assign { worker, task, attempt, copy, call: Arc::clone(&self.call), work, data, lease }
    }
}

#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct KnownAnswer {
    pub(super) task: TaskId,
    pub(super) needs: Needs,
    pub(super) work: Duration,
    pub(super) call: Arc<Call>,
    pub(super) data: Bytes,
    pub(super) answer: TaskAnswer,
}

/// A task that the hub's own node computes to know its answer.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct ReferenceRun {
    pub(super) copy: CopyId,
    pub(super) task: TaskId,
    pub(super) attempt: u32,
    pub(super) needs: Needs,
    pub(super) work: Duration,
    pub(super) call: Arc<Call>,
    pub(super) data: Bytes,
}

/// A timeout of the hub.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(super) enum Alarm {
    Lease(CopyId),
    Straggler(CopyId),
    /// A worker was silent for too long, unless a message arrived in the meantime.
    Silence(Identity),
    /// The pause after a failed attempt is over.
    Rest(TaskId),
    /// The plan for a task no longer applies.
    Plan(TaskId),
    /// Check whether any worker could take the task, if it is still in this attempt.
    Patience(TaskId, u32),
    ReferenceRun(CopyId),
    /// The delay that a custom node policy chose for a task is over.
    Reconsider(TaskId),
    /// The time has come at which the batch policy asked to be called.
    Wake,
    /// Re-examine a task that is unlikely to get a worker, long before `patience` is over.
    Review(TaskId),
    /// A worker's quarantine ends, and its trial may begin.
    Trial(Identity),
    /// The grace period of a lost worker ends.
    Grace,
    /// Check whether the wait for an orphaned run is over.
    Strays,
}

impl Alarm {
    /// The smallest value of `Alarm`, which sorts before all other alarms with the same time.
    pub(super) const FIRST: Self = Self::Lease(CopyId(0));
}

impl State {
    pub(super) fn new(book: TrustBook) -> Self {
        Self {
            now: Time::ZERO,
            book,
            tasks: Tasks::default(),
            copies: OrderedMap::new(),
            workers: Workers::default(),
            queue: Queue::default(),
            alarms: SharedSet::default(),
            seats: OrderedMap::new(),
            planned: OrderedMap::new(),
            known_answers: VecDeque::new(),
            reference_run: None,
            checks_since: 0,
            done: FinishedTasks::default(),
            open: 0,
            ended: [0; 3],
            users: OrderedMap::new(),
            next_task: 0,
            next_copy: 0,
            epoch: Time::ZERO,
            submissions: Submissions::default(),
            extras: ProfileState::default(),
            timing: Timing::default(),
            incidents: WorkerIncidents::default(),
            trails: SharedMap::default(),
            strays: OrphanedRuns::default(),
            jobs: Jobs::default(),
            ahead: SentAhead::default(),
            shutdowns: OrderedMap::new(),
            catalogue: DataCatalogue::default(),
            restores: Restores::default(),
        }
    }

    pub(super) const fn allocate_copy_id(&mut self) -> CopyId {
        self.next_copy += 1;
        CopyId(self.next_copy - 1)
    }

    pub(super) fn is_trusted(&self, who: Identity, least: Fixed) -> bool {
        least == Fixed::ZERO || self.book.standing(who).trust >= least
    }

    /// Whether a worker has or had an undecided task in its current attempt.
    pub(super) fn is_voter(&self, who: Identity, id: TaskId) -> bool {
        self.seats.get(&who).is_some_and(|tasks| tasks.contains(&id))
    }

    /// The work of a task on this worker, at speed 1. If a profile gives the run time there, the work is derived from that time.
    pub(super) fn work_at_unit_speed(&self, id: TaskId, who: Identity) -> Duration {
        let work = self.tasks.get(&id).map_or(Duration::ZERO, |task| task.spec.work);
        let time = self.extras.profiles.get(&id).and_then(|profile| profile.time_on(who));
        match (time, self.workers.worker(who)) {
            (Some(time), Some(worker)) => worker.capacity.does(time),
            _ => work,
        }
    }

    /// The maximum factor by which time sharing slows a copy at this worker. A lease must allow for it.
    pub(super) fn slowdown_max(&self, who: Identity) -> u64 {
        self.workers.worker(who).map_or(1, |worker| worker.capacity.slowdown_max())
    }

    /// The time that a copy should take at its worker, with the transfer of `bytes` bytes.
    pub(super) fn expected_time(&self, assignment: &Assignment, bytes: u64) -> Duration {
        let worker = self.workers.worker(assignment.worker);
        worker.map_or(Duration::ZERO, |it| it.compute_time(assignment.work) + it.transfer_time(bytes))
    }
}
