//! The hub, driven by a bench that plays its node and its workers.

mod batches;
mod bindings;
mod cases;
mod crowded;
mod custom;
mod health;
mod order;
mod plans;
mod properties;
mod restarts;
mod scale;
mod searches;
mod sliced;
mod tasks;
mod timed;

use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::settings::{Bytes, Rate};
use seedbed_contract::{CommandId, Duration};

use super::*;
use crate::dag::Edge;
use crate::trust::{self, Comparator, Fixed, Identity, Validation};

const SECOND: Duration = Duration::from_secs(1);

fn rules(hub: &Parameters, validation: Validation) -> Arc<Rules> {
    let trust = trust::Parameters { validation, ..trust::Parameters::default() };
    Arc::new(Rules::new(hub, &trust, Comparator::Exact))
}

/// For tests that name the worker of a task: by default, the hub draws among equally good ones.
fn without_draws(parameters: Parameters) -> Parameters {
    Parameters { ties: Some(Ties::Lowest), ..parameters }
}

fn spec(name: usize) -> Spec {
    Spec {
        name: format!("t{name}"),
        needs: Needs { cores: 1, ram: Bytes(1 << 20), tags: Vec::new() },
        call: Arc::default(),
        work: SECOND,
        input: Bytes(0),
        output: Bytes(0),
        trust: Fixed::ZERO,
        validation: None,
        overlap: None,
        priority: 0,
        deadline: None,
        retries: 0,
    }
}

fn capacity(cores: u32) -> Capacity {
    Capacity { cores, ram: Bytes(1 << 30), tags: Vec::new(), speed: Fixed::ONE, rate: Rate(1_000_000_000) }
}

fn edge(from: u32, to: u32) -> Edge {
    Edge { from, to, data: Bytes(10) }
}

/// What a worker was given and has not answered.
#[derive(Clone, Debug, PartialEq)]
struct Job {
    worker: Identity,
    task: TaskId,
    lease: Time,
}

/// Writes the log and does what the hub wants, with workers that do nothing of their own accord.
#[derive(Clone, Debug)]
struct Bench {
    hub: Hub,
    at: Time,
    log: Vec<(Time, Entry)>,
    outputs: Vec<Output>,
    jobs: OrderedMap<CopyId, Job>,
    /// The copies that were sent ahead, and wait at their workers.
    ahead: OrderedMap<CopyId, Job>,
    stages: OrderedMap<TaskId, TaskStage>,
    /// What the hub wants to have computed, of which task.
    reference_run: Option<(CopyId, TaskId)>,
}

impl Bench {
    fn new(hub: &Parameters, validation: Validation) -> Self {
        Self::with(rules(hub, validation))
    }

    fn with(rules: Arc<Rules>) -> Self {
        Self {
            hub: Hub::new(rules),
            at: Time::ZERO,
            log: Vec::new(),
            outputs: Vec::new(),
            jobs: OrderedMap::new(),
            ahead: OrderedMap::new(),
            stages: OrderedMap::new(),
            reference_run: None,
        }
    }

    /// Applies an event and looks at all that must hold. Returns what the hub wants.
    fn apply(&mut self, event: Event) -> Vec<Output> {
        let outputs = self.apply_unseen(event);
        assert_eq!(self.hub.audit(), Ok(()), "after {:?}", self.log.last());
        assert_eq!(self.overlooked(), None, "after {:?}", self.log.last());
        outputs
    }

    /// A queued task that a worker with room could take, and for which no earlier task waits.
    fn overlooked(&self) -> Option<(TaskId, Identity)> {
        let state = self.hub.state();
        let could_take = |id: &TaskId, who: Identity| {
            let task = &state.tasks[id];
            state.book.standing(who).trust >= task.spec.trust
                && task.votes.seats().all(|(seated, _)| seated != who)
                && !task.is_promised_to(who)
                && !state.task_avoids(who, *id)
                && state.workers.worker(who).is_some_and(|worker| match self.hub.rules.hub.binding {
                    Binding::Late => worker.has_capacity_for(&task.spec.needs),
                    Binding::Push => worker.could_take(&task.spec.needs),
                })
        };
        let first = |(who, worker): (Identity, &state::workers::Worker)| {
            let (_, id) = worker.line.first()?;
            worker.has_capacity_for(&state.tasks[id].spec.needs).then_some((*id, who))
        };
        if let Some(found) = state.workers.iter().find_map(first) {
            return Some(found);
        }
        // A batch policy may leave tasks in the queue.
        if self.hub.rules.custom_policies().any(|policy| policy.kind == "batch") {
            return None;
        }
        let parameters = &self.hub.rules.hub;
        let is_strict = parameters.binding == Binding::Late
            && matches!(
                parameters.queue,
                QueuePolicy::Fifo
                    | QueuePolicy::Easy
                    | QueuePolicy::Fair
                    | QueuePolicy::Priority
                    | QueuePolicy::Edf
            );
        let is_kept = |id: &TaskId, worker: &state::workers::Worker| {
            let key = (state.tasks[id].key, *id);
            let waits = |other: &TaskId| {
                let task = &state.tasks[other];
                let cores = if state.extras.spans(*other) { 1 } else { task.spec.needs.cores };
                (task.key, *other) < key && worker.could_provide_cores(&task.spec.needs, cores)
            };
            is_strict && (!worker.line.is_empty() || state.queue.tasks().any(|other| waits(&other)))
        };
        let pairs = state.queue.tasks().flat_map(|id| state.workers.iter().map(move |it| (id, it)));
        let mut found = pairs.filter(|(id, (who, worker))| could_take(id, *who) && !is_kept(id, worker));
        found.next().map(|(id, (who, _))| (id, who))
    }

    fn apply_unseen(&mut self, event: Event) -> Vec<Output> {
        let draw = (self.log.len() as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        let answered = if let Event::Result { copy, .. } = event { Some(copy) } else { None };
        let entry = Entry { draw, event };
        let outputs = self.hub.apply(self.at, &entry);
        self.log.push((self.at, entry));
        for output in &outputs {
            match output {
                &Output::Assign { worker, task, copy, lease: NO_LEASE, .. } => {
                    assert_eq!(self.ahead.insert(copy, Job { worker, task, lease: NO_LEASE }), None);
                }
                Output::Revoke { copy, .. } => _ = self.ahead.remove(copy),
                Output::Lost { worker } => self.ahead.retain(|_, job| job.worker != *worker),
                Output::Assign { worker, task, copy, lease, .. } => {
                    let waiting = self.ahead.remove(copy);
                    assert!(
                        waiting.is_none_or(|it| (it.worker, it.task) == (*worker, *task)),
                        "{copy:?} has changed"
                    );
                    // The hub starts a copy whose result has come early, and ends it at once.
                    if answered == Some(*copy) {
                        continue;
                    }
                    let job = Job { worker: *worker, task: *task, lease: *lease };
                    assert_eq!(self.jobs.insert(*copy, job), None);
                }
                Output::Notice { task, stage } => {
                    let before = self.stages.insert(*task, *stage).unwrap_or(TaskStage::Waiting);
                    assert!(before.may_become(*stage), "{task:?} went from {before:?} to {stage:?}");
                }
                Output::Compute { copy, .. } => {
                    self.reference_run = self
                        .hub
                        .state()
                        .reference_run
                        .as_ref()
                        .map(|reference_run| (*copy, reference_run.task));
                }
                _ => {}
            }
        }
        assert!(
            self.ahead.keys().all(|copy| self.hub.is_sent_ahead(*copy)),
            "a waiting copy was dropped without a word"
        );
        self.outputs.extend(outputs.iter().cloned());
        outputs
    }

    fn submit(&mut self, tasks: Vec<Spec>, edges: Vec<Edge>) -> Vec<Output> {
        self.submit_of(0, tasks, edges)
    }

    fn submit_of(&mut self, user: u64, tasks: Vec<Spec>, edges: Vec<Edge>) -> Vec<Output> {
        self.apply(Event::Submit {
            command: CommandId(1),
            keeps_job: false,
            user: UserId(user),
            tasks,
            edges,
        })
    }

    fn join(&mut self, worker: u64, cores: u32) -> Vec<Output> {
        self.apply(Event::Registered { worker: Identity(worker), capacity: capacity(cores) })
    }

    /// Registers a worker as the logs of the first release did, which also hold its heartbeats. The hub then detects its silence.
    fn join_with_logged_heartbeats(&mut self, worker: u64, cores: u32) -> Vec<Output> {
        self.apply(Event::WorkerJoined { worker: Identity(worker), capacity: capacity(cores) })
    }

    fn leave(&mut self, worker: u64) -> Vec<Output> {
        self.jobs.retain(|_, job| job.worker != Identity(worker));
        self.apply(Event::WorkerLeft { worker: Identity(worker) })
    }

    /// Time passes, and every alarm rings when it is due.
    fn pass(&mut self, time: Duration) {
        let end = self.at + time;
        while let Some(at) = self.hub.wake_at().filter(|at| *at <= end) {
            self.at = self.at.max(at);
            self.apply(Event::Tick);
        }
        self.at = end;
    }

    fn outcome(&mut self, copy: CopyId, outcome: CopyOutcome) -> Vec<Output> {
        let worker = self.jobs.remove(&copy).expect("somebody has it").worker;
        self.apply(Event::Result { worker, copy, outcome })
    }

    /// Computes what the hub wants to know, if it does.
    fn compute_reference(&mut self, text: impl Fn(TaskId) -> String) {
        if let Some((copy, task)) = self.reference_run.take() {
            self.apply(Event::ReferenceComputed { copy, outcome: answered(&text(task)) });
        }
    }

    /// The copy of a task that a worker has.
    fn copy(&self, worker: u64, task: u64) -> Option<CopyId> {
        let is_it = |job: &Job| (job.worker, job.task) == (Identity(worker), TaskId(task));
        self.jobs.iter().find(|(_, job)| is_it(job)).map(|(copy, _)| *copy)
    }

    fn answer(&mut self, worker: u64, task: u64, text: &str) -> Vec<Output> {
        let copy = self.copy(worker, task).expect("it has the task");
        self.outcome(copy, answered(text))
    }

    /// All tasks that workers have, by their worker.
    fn running(&self) -> Vec<(u64, u64)> {
        let mut all: Vec<_> = self.jobs.values().map(|job| (job.worker.0, job.task.0)).collect();
        all.sort_unstable();
        all
    }

    fn stage(&self, task: u64) -> TaskStage {
        self.hub.stage(TaskId(task)).expect("there is such a task")
    }

    fn is_valid(&self, task: u64) -> bool {
        matches!(self.stage(task), TaskStage::Validated(_))
    }
}

fn answered(text: &str) -> CopyOutcome {
    CopyOutcome::Answered(Comparator::Exact.read(text.as_bytes()))
}
