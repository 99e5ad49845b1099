//! Calls a batch policy, which places the whole queue instead of a search for each task.

use std::mem;

use seedbed_contract::Duration;
use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::policy::Call;

use crate::dag::Resources;
use crate::hub::dispatch::overrides::Override;
use crate::hub::state::profile::WorkerCores;
use crate::hub::state::workers::Worker;
use crate::hub::state::{Alarm, Assignment, Task};
use crate::hub::{Key, Rules, State, TaskId, Transition};
use crate::policy::{self, Batch, Queued, Running, Source};
use crate::trust::{Fixed, Identity};

/// A [`Placement`](policy::Placement) with the ids of its task and workers instead of their positions.
struct BatchDecision {
    task: TaskId,
    parts: Vec<WorkerCores>,
    starts: bool,
}

#[derive(Debug)]
#[expect(dead_code, reason = "only messages read the fields")]
struct BatchInputSize {
    tasks: usize,
    workers: usize,
}

impl Transition<'_> {
    pub(in crate::hub) fn has_batch_policy(&self) -> bool {
        self.custom.as_ref().is_some_and(|custom| custom.batch.is_some())
    }

    /// Calls the batch policy and applies its decisions, if the event has changed the queue or the free capacity of workers.
    pub(in crate::hub) fn dispatch_batch(&mut self) {
        let mut has_changed =
            self.needs_queue_pass || !self.unassigned.is_empty() || !self.available_workers.is_empty();
        self.start_worker_queue_heads();
        while has_changed && self.state.queue.queued_lanes().next().is_some() {
            self.unassigned.clear();
            let decisions = self.call_batch_policy();
            for decided in &decisions {
                self.apply_batch_decision(decided);
            }
            self.start_worker_queue_heads();
            // Each round uses up capacity, or a pair of a task and a worker, so the loop ends.
            has_changed =
                !self.unassigned.is_empty() || decisions.iter().any(|it| self.awaits_worker(it.task));
        }
        self.unassigned.clear();
        self.needs_queue_pass = false;
    }

    fn start_worker_queue_heads(&mut self) {
        while !self.available_workers.is_empty() {
            for who in mem::take(&mut self.available_workers) {
                while let Some((_, id)) = self.startable_queue_head(who) {
                    self.start_bound_task(id, who);
                }
            }
        }
    }

    fn call_batch_policy(&mut self) -> Vec<BatchDecision> {
        let Some(instance) = self.custom.as_deref_mut().and_then(|custom| custom.batch.as_mut()) else {
            return Vec::new();
        };
        let mut batch = Batch::of(BatchView::new(self.state, self.rules, &self.refused_pairs));
        let input = BatchInputSize { tasks: batch.task_count(), workers: batch.worker_count() };
        let call = Call::new("schedule", self.state.now, &input);
        instance.call(call, &mut self.dice, |policy, cx| policy.schedule(&mut batch, cx));

        let decided = |placement: &policy::Placement| BatchDecision {
            task: batch.task_id(placement.task),
            parts: placement.parts.iter().map(|part| (batch.worker_id(part.worker), part.cores)).collect(),
            starts: placement.starts,
        };
        let decisions = batch.placements().iter().map(decided).collect();
        let wakes_after = batch.wakes_after();
        let is_cut_short = batch.is_cut_short();
        drop(batch);
        if let Some(after) = wakes_after {
            self.set_wake_alarm(after);
        }
        if is_cut_short {
            self.count_override(Override::CutShort, 1);
        }
        decisions
    }

    fn apply_batch_decision(&mut self, decided: &BatchDecision) {
        let id = decided.task;
        if !self.awaits_worker(id) {
            return;
        }
        let task = &self.state.tasks[&id];
        let (lead, _) = decided.parts[0];
        // An earlier decision may have led to a spot-check of another size, or to the end of a task.
        let has_room = |(who, cores): &WorkerCores| {
            let needs = &task.spec.needs;
            self.state.workers.worker(*who).is_some_and(|worker| {
                worker.could_provide_cores(needs, *cores)
                    && worker.free_cores >= *cores
                    && worker.free_ram >= needs.ram.0
            })
        };
        let is_taken = if !decided.starts {
            self.bind_to_worker(id, lead)
        } else if decided.parts.iter().all(has_room) {
            if decided.parts.len() > 1 {
                self.spanned_cores.clone_from(&decided.parts);
            }
            self.assign_or_spot_check(id, lead)
        } else {
            false
        };
        self.spanned_cores.clear();
        if !is_taken {
            self.refused_pairs.insert((id, lead));
            self.count_override(Override::Refused, 1);
        }
        // The policy's later decisions assume that queued tasks start as soon as they fit.
        self.start_worker_queue_heads();
    }

    /// Schedules a call of the policy within `time`. There is only one such alarm, at the earliest time that was requested.
    fn set_wake_alarm(&mut self, time: Duration) {
        let Some(custom) = &mut self.custom else { return };
        let at = self.state.now + time;
        if custom.wakes_at.is_some_and(|known| known <= at) {
            return;
        }
        if let Some(known) = custom.wakes_at.replace(at) {
            self.state.alarms.remove(&(known, Alarm::Wake));
        }
        self.state.alarms.insert((at, Alarm::Wake));
    }

    pub(in crate::hub) fn on_wake_alarm(&mut self) {
        if let Some(custom) = &mut self.custom {
            custom.wakes_at = None;
        }
        self.needs_queue_pass = true;
    }
}

/// The hub's queue and workers as a batch policy sees them, indexed by position.
struct BatchView<'a> {
    state: &'a State,
    rules: &'a Rules,
    refused_pairs: &'a OrderedSet<(TaskId, Identity)>,
    tasks: Vec<TaskId>,
    workers: Vec<(Identity, &'a Worker)>,
}

impl<'a> BatchView<'a> {
    fn new(state: &'a State, rules: &'a Rules, refused_pairs: &'a OrderedSet<(TaskId, Identity)>) -> Self {
        let lanes = state.queue.queued_lanes().flat_map(|(_, lane)| lane.queue.iter().copied());
        let mut queue: Vec<(Key, TaskId)> = lanes.collect();
        queue.sort_unstable();
        let tasks = queue.into_iter().map(|(_, id)| id).collect();
        Self { state, rules, refused_pairs, tasks, workers: state.workers.iter().collect() }
    }

    fn task_at(&self, task: usize) -> &Task {
        &self.state.tasks[&self.tasks[task]]
    }

    fn estimate(&self, id: TaskId) -> Option<Duration> {
        self.state.extras.profiles.get(&id)?.estimate
    }

    fn expected_time(&self, id: TaskId, who: Identity, worker: &Worker) -> Duration {
        let work = self.estimate(id).unwrap_or_else(|| self.state.work_at_unit_speed(id, who));
        worker.compute_time(work)
            + worker.transfer_time(self.state.missing_bytes(id, &self.state.tasks[&id], who, self.rules))
    }

    fn expected_length(&self, assignment: &Assignment) -> Duration {
        let is_spot_check = assignment.right.is_some();
        let estimate = if is_spot_check { None } else { self.estimate(assignment.task) };
        self.state.workers.worker(assignment.worker).map_or(Duration::ZERO, |worker| {
            worker.compute_time(estimate.unwrap_or(assignment.work)) + worker.transfer_time(assignment.data.0)
        })
    }
}

impl Source for BatchView<'_> {
    fn task_count(&self) -> usize {
        self.tasks.len()
    }

    fn task_id(&self, task: usize) -> TaskId {
        self.tasks[task]
    }

    fn task(&self, task: usize) -> policy::Task {
        self.state.task_record(self.tasks[task]).expect("a queued task is not forgotten")
    }

    fn demand(&self, task: usize) -> Resources {
        self.task_at(task).spec.needs.resources()
    }

    fn spans(&self, task: usize) -> bool {
        self.state.extras.spans(self.tasks[task])
    }

    fn is_indifferent(&self, task: usize) -> bool {
        let has_times =
            self.state.extras.profiles.get(&self.tasks[task]).is_some_and(|it| !it.times.is_empty());
        let has_failed = !self.state.failures_of(self.tasks[task]).is_empty();
        let has_home = self.state.jobs.holders_of(self.tasks[task]).next().is_some();
        let task = self.task_at(task);
        !has_times
            && !has_home
            && !has_failed
            && task.spec.trust == Fixed::ZERO
            && task.dependencies.is_empty()
            && task.votes.seats().next().is_none()
            && self.refused_pairs.is_empty()
    }

    fn worker_count(&self) -> usize {
        self.workers.len()
    }

    fn worker_id(&self, worker: usize) -> Identity {
        self.workers[worker].0
    }

    fn worker(&self, worker: usize) -> policy::Worker {
        self.state.worker_record(self.worker_id(worker), self.rules)
    }

    fn capacity(&self, worker: usize) -> Resources {
        let capacity = &self.workers[worker].1.capacity;
        Resources::new(capacity.cores, capacity.ram)
    }

    fn are_workers_equal(&self) -> bool {
        self.workers.iter().all(|(_, worker)| {
            let first = &self.workers[0].1.capacity;
            let own = &worker.capacity;
            !worker.is_barred
                && worker.rests.is_empty()
                && own.speed == first.speed
                && own.rate == first.rate
                && own.tags == first.tags
        })
    }

    fn running(&self, worker: usize) -> Vec<Running> {
        let (who, worker) = self.workers[worker];
        let running = worker.copies.iter().filter_map(|copy| {
            let assignment = self.state.copies.get(copy)?;
            Some(Running {
                task: assignment.task,
                cores: self.state.cores_on(*copy, who)?,
                ram: assignment.needs.ram,
                remaining: self.state.remaining_time(*copy, self.expected_length(assignment)),
            })
        });
        running.collect()
    }

    fn line(&self, worker: usize) -> Vec<Queued> {
        let (who, worker) = self.workers[worker];
        let queued = |(_, id): &(Key, TaskId)| Queued {
            demand: self.state.tasks[id].spec.needs.resources(),
            run_time: self.expected_time(*id, who, worker),
        };
        worker.line.iter().map(queued).collect()
    }

    fn is_suitable(&self, task: usize, worker: usize) -> bool {
        let (who, worker) = self.workers[worker];
        let spec = &self.task_at(task).spec;
        worker.could_provide_cores(&spec.needs, 1) && self.state.is_trusted(who, spec.trust)
    }

    fn is_excluded_from_worker(&self, task: usize, worker: usize) -> bool {
        let id = self.tasks[task];
        let who = self.worker_id(worker);
        self.state.is_excluded(who, id)
            || self.task_at(task).is_promised_to(who)
            || self.refused_pairs.contains(&(id, who))
    }

    fn run_time(&self, task: usize, worker: usize) -> Duration {
        let (who, worker) = self.workers[worker];
        self.expected_time(self.tasks[task], who, worker)
    }
}
