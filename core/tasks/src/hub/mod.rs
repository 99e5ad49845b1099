//! The hub: accepts tasks, assigns them to workers, and decides which of their answers to accept.
//!
//! | word in names | usual term |
//! |:--|:--|
//! | copy | one worker's execution of a task, under a lease; an attempt may need several |
//! | seat | a worker's role as a voter on a task's answer, in one attempt |
//! | line | a worker's own queue of the tasks that are bound to it |
//! | lane | a sub-queue of the hub's queue, for tasks with equal requirements |
//! | room | free capacity: cores and memory |
//! | rest | of a worker, its quarantine; of a task, the backoff before its next attempt |
//! | stray | an orphaned run: a native program that may still run without a lease |
//! | alarm | a timeout |
//! | barred | blacklisted |
//! | homes | input holders: the nodes that store a task's input from the start |
//! | trail, setback | a task's attempt history, and its failures at one worker |
//! | decisions | the hub's behaviour, whose version the log records |
//!
//! The hub is a state machine that applies a log of [`Entry`]s. Two hubs that apply the same log are equal and have the same outputs. An
//! entry holds the time at which it was written and one random number, so applying it needs nothing from the node. If the time goes
//! backwards, the hub's clock stands still. All random draws of an entry are derived from its random number, with keys that are not secret.
//! So the log stays small, no state of a random generator is stored, and nobody can predict a draw before the entry is written.
//!
//! # The life of a task
//!
//! The current state of a task is its [`TaskStage`], and every change of it is a notice. While the task can run, its validation policy says
//! how many more workers it needs. The task waits for them in the queue. After each entry, the queue holds no task that a worker with free
//! capacity could take. So the hub only considers the changes of an entry: newly freed capacity, and new tasks. There are two exceptions,
//! which last until the next check after `patience`: a worker whose daily quota is used up, and many tasks in a row that one worker has
//! had, which delay the tasks behind them.
//!
//! When a copy's lease expires or its worker falls silent, only the lease ends. The worker remains a voter, so it does not get the task
//! again in this attempt, and its late answer is still compared. A copy occupies its worker until it is known to have stopped: by its
//! result, by a heartbeat, or because the worker is lost. When an attempt fails, the task backs off and starts again with new votes.
//! Answers to the old attempt do not count in the new one.
//!
//! # The choice of a worker
//!
//! - *Late binding*: the hub binds a task when a worker has free capacity, never before.
//! - *Push*: the hub binds a task at once, and the task waits in its `worker_queue`. It has no vote and no lease there, so the loss
//!   of the worker does not use up an attempt. Node policies count the waiting tasks as load. If no worker has free capacity, the policies
//!   that compare fit choose the shortest wait. `send_ahead` sends the waiting tasks to their worker in advance.
//! - *In order*: under `fifo` and `easy`, a waiting task keeps workers from later ones: see `in_order`. So the queue may hold tasks that a
//!   worker with free capacity could take.
//! - *Planned*: `heft`, `cpop` and `peft` choose a worker for each task of a workflow: see `planning`.
//! - *Batch*: a batch policy sees the whole queue, and replaces all of the above.
//!
//! Tasks with equal needs wait in one ordered sub-queue, so the time of a decision grows with the number of different needs, not of tasks.
//! A worker with free capacity takes the first task of its own queue or of the sub-queues, whichever has the smaller key.
//!
//! # Map
//!
//! An event passes from `on_event` in `sliced` through its handler in `lifecycle` to `dispatch`, where `search` finds a task's worker.
//!
//! - `lifecycle`: `submit` accepts and cancels tasks, `task_lifecycle` handles their attempts and answers, `alarms` the timeouts, and
//!   `spot_checks` the answers that the hub knows. `absent_workers` handles workers that return, `failures` and `quarantine` those that
//!   fail, and `exhausted_tasks` the tasks that all workers have had. `orphaned_runs` keeps the runs of a native program apart.
//! - `builtin` has the node and queue policies, and `custom` calls those that users write. `data` tracks the data of simulated tasks.
//! - `state`: `audit` checks the invariants that must hold after each entry, and `invariants` asserts them in debug builds.
//! - `encoding` has the bytes of the log, and `earlier` the code that only the logs of earlier releases reach.

mod builtin;
mod custom;
pub(crate) mod data;
mod dispatch;
mod earlier;
pub(crate) mod encoding;
pub(crate) mod entry;
mod lifecycle;
mod planning;
mod rules;
mod sliced;
pub(crate) mod state;
#[cfg(test)]
mod tests;
pub(crate) mod time_sharing;

use std::sync::Arc;

use seedbed_contract::ordered::OrderedSet;

use custom::CustomPolicies;
use dispatch::in_order::HeldWorkers;
use dispatch::overrides::OverrideCounts;
use state::profile::WorkerCores;

pub use builtin::node::{Candidate, NodePolicy};
pub use builtin::queue::{Key, QueuePolicy, Shares};
pub(crate) use custom::PolicyUsage;
pub use data::files::Inputs;
pub use data::reports::DataReport;
pub(crate) use dispatch::overrides::Override;
pub(crate) use dispatch::send_ahead::{NO_LEASE, report_period};
pub use dispatch::worker_queue::Binding;
pub use entry::{
    CORES_MAX, Capacity, CopyId, CopyOutcome, EarlierLives, Entry, Event, Needs, Output, Reply, RequestError,
    Spec, TAGS_MAX, TaskId, UserId,
};
pub(crate) use entry::{RETRIES_MAX, TAG_BYTES_MAX, WORKER_TAGS_MAX};
pub use lifecycle::health::Health;
pub(crate) use lifecycle::liveness::Watch;
pub use lifecycle::rerun::{Rerun, RerunError};
pub use lifecycle::stage::{TaskFailure, TaskStage};
pub(crate) use lifecycle::stranded_tasks::LOSS_RETRIES_MAX;
pub use planning::plan::DagPolicy;
pub(crate) use rules::Tariff;
pub use rules::{Parameters, Rules, Ties};
pub(crate) use sliced::{STEP_BUDGET, SlicedEvent};
pub use state::State;
pub use state::audit::Breach;
pub use state::export::{TaskDetails, TaskRecord, WorkerDetails};
pub(crate) use state::history::REASON_BYTES_MAX;
pub use state::history::TaskHistory;
pub use state::pages::{HubLoader, UnreadablePage};
pub use state::profile::Profile;
pub use state::view::{EndedTasks, TaskView, WorkView, WorkerView};

use crate::trust::{Identity, TaskAnswer, TrustBook};
use seedbed_contract::{Dice, Life, NodeId, Time};

/// The initial capacity for the outputs of an entry, which is enough for most entries.
const OUTPUTS_CAPACITY: usize = 8;

/// A hub: its state, and the rules by which it changes.
#[derive(Clone, Debug)]
pub struct Hub {
    rules: Arc<Rules>,
    state: State,
    /// The instances of the custom policies in the rules, created at the first event.
    custom: Option<Box<CustomPolicies>>,
    /// The counts of overridden policy decisions before version 6 of the decisions. Snapshots omit them, so they are not in the state.
    early_overrides: OverrideCounts,
}

/// The context in which one entry is applied: the hub's state, the outputs so far, and the work that the entry has left to do.
struct Transition<'a> {
    rules: &'a Rules,
    state: &'a mut State,
    custom: Option<&'a mut CustomPolicies>,
    early_overrides: &'a mut OverrideCounts,
    /// The built-in node policy, or the one whose search a custom policy shares.
    node_policy: NodePolicy,
    /// The built-in queue policy, or the one whose rule for overtaking a custom policy shares.
    queue_policy: QueuePolicy,
    /// The binding of the task that is being placed, or else the binding in the rules.
    binding: Binding,
    dice: Dice<'a>,
    outputs: Vec<Output>,
    /// Workers that may have gained free capacity, or may be allowed more tasks, during this entry.
    available_workers: OrderedSet<Identity>,
    /// Tasks that have begun to need a worker during this entry.
    unassigned: OrderedSet<(Key, TaskId)>,
    /// The pairs of tasks and workers that were refused in this entry.
    refused_pairs: OrderedSet<(TaskId, Identity)>,
    /// Tasks that may have lost their last eligible worker during this entry.
    maybe_stranded: OrderedSet<TaskId>,
    /// Workers whose queues may have further tasks to send ahead after this entry.
    changed_worker_queues: OrderedSet<Identity>,
    /// Whether the hub goes through the queue in order in this entry.
    dispatches_in_order: bool,
    /// Whether the queue needs another pass, because a task has left it and later ones may start, or because a batch policy needs a call.
    needs_queue_pass: bool,
    /// The workers and the capacity that waiting tasks reserve against later tasks.
    holds: HeldWorkers,
    /// The workers and cores for the next copy of a task, if that copy spans several workers.
    spanned_cores: Vec<WorkerCores>,
    /// The number of workers that the node policy has compared in this step.
    compared_workers: usize,
}

impl Hub {
    /// A hub without workers and tasks.
    #[must_use]
    pub fn new(rules: Arc<Rules>) -> Self {
        let book = rules.trust_policy(None).book();
        Self::resume(rules, State::new(book))
    }

    /// A hub with a stored state. The rules must be the ones under which the state was made. Custom policies begin
    /// anew: only [pages](Self::page) hold their state.
    #[must_use]
    pub const fn resume(rules: Arc<Rules>, state: State) -> Self {
        Self { rules, state, custom: None, early_overrides: OverrideCounts::NONE }
    }

    /// The rules by which the hub decides now.
    #[must_use]
    pub const fn rules(&self) -> &Arc<Rules> {
        &self.rules
    }

    /// The whole state, which can be stored.
    #[must_use]
    pub const fn state(&self) -> &State {
        &self.state
    }

    /// The time at which the hub's node must log a [`Tick`](Event::Tick), if nothing else happens before.
    #[must_use]
    pub fn wake_at(&self) -> Option<Time> {
        self.state.alarms.first().map(|(at, _)| *at)
    }

    /// The stage of a task; `None` if there is no such task, or it is forgotten.
    #[must_use]
    pub fn stage(&self, task: TaskId) -> Option<TaskStage> {
        self.state.tasks.get(&task).map(|task| task.stage)
    }

    /// The accepted answer of a validated task.
    #[must_use]
    pub fn answer(&self, task: TaskId) -> Option<&TaskAnswer> {
        let votes = &self.state.tasks.get(&task)?.votes;
        votes.answer(votes.accepted()?.answer)
    }

    /// The number of unfinished tasks.
    #[must_use]
    pub const fn open(&self) -> u32 {
        self.state.open
    }

    /// The trust records of all workers.
    #[must_use]
    pub const fn book(&self) -> &TrustBook {
        &self.state.book
    }

    /// Applies one entry, and returns the actions to carry out. `at` is the time at which the entry was written, by the hub's clock.
    pub fn apply(&mut self, at: Time, entry: &Entry) -> Vec<Output> {
        let mut outputs = Vec::with_capacity(OUTPUTS_CAPACITY);
        self.decide(at, entry.draw, &entry.event, &mut outputs);
        outputs
    }

    /// Applies an event with its random number, like [`apply`](Self::apply), and appends the outputs to `outputs`.
    pub fn decide(&mut self, at: Time, draw: u64, event: &Event, outputs: &mut Vec<Output>) {
        let mut sliced = SlicedEvent::default();
        while !sliced.advance(self, (at, draw), event, outputs, &mut { usize::MAX }) {}
    }

    fn transition(&mut self, at: Time, draw: u64, outputs: &mut Vec<Output>) -> Transition<'_> {
        self.start_policies();
        let dice = Dice::new(&self.rules.keys, NodeId(0), Life(0), draw);
        self.state.now = self.state.now.max(at);
        Transition {
            rules: &self.rules,
            state: &mut self.state,
            node_policy: self.custom.as_ref().and_then(|it| it.builtin_search).unwrap_or(self.rules.hub.node),
            queue_policy: self
                .custom
                .as_ref()
                .and_then(|it| it.builtin_overtaking)
                .unwrap_or(self.rules.hub.queue),
            binding: self.rules.hub.binding,
            custom: self.custom.as_deref_mut(),
            early_overrides: &mut self.early_overrides,
            dice,
            outputs: std::mem::take(outputs),
            available_workers: OrderedSet::new(),
            unassigned: OrderedSet::new(),
            refused_pairs: OrderedSet::new(),
            maybe_stranded: OrderedSet::new(),
            changed_worker_queues: OrderedSet::new(),
            dispatches_in_order: false,
            needs_queue_pass: false,
            holds: HeldWorkers::default(),
            spanned_cores: Vec::new(),
            compared_workers: 0,
        }
    }
}
