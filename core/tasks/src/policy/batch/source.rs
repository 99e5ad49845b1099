//! Where a batch gets its facts: from the hub, or from the records of a test.

use seedbed_contract::Duration;

use super::Running;
use crate::dag::Resources;
use crate::policy::{Task, TaskId, Worker, WorkerId};

/// A task in the line of a worker.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Queued {
    pub(crate) demand: Resources,
    pub(crate) run_time: Duration,
}

/// The tasks and workers of a [`Batch`](super::Batch), by their positions.
pub(crate) trait Source {
    fn task_count(&self) -> usize;
    fn task_id(&self, task: usize) -> TaskId;
    fn task(&self, task: usize) -> Task;
    fn demand(&self, task: usize) -> Resources;
    fn spans(&self, task: usize) -> bool;
    /// Whether equal workers are all the same to a task.
    fn is_indifferent(&self, task: usize) -> bool;

    fn worker_count(&self) -> usize;
    fn worker_id(&self, worker: usize) -> WorkerId;
    fn worker(&self, worker: usize) -> Worker;
    fn capacity(&self, worker: usize) -> Resources;
    /// Whether all workers may get work, and have the same speed, rate and tags.
    fn are_workers_equal(&self) -> bool;
    fn running(&self, worker: usize) -> Vec<Running>;
    fn line(&self, worker: usize) -> Vec<Queued>;

    /// Whether a worker could give a core to a task.
    fn is_suitable(&self, task: usize, worker: usize) -> bool;
    /// Whether a worker has or had a copy of the task in this attempt, or will get one.
    fn is_excluded_from_worker(&self, task: usize, worker: usize) -> bool;
    fn run_time(&self, task: usize, worker: usize) -> Duration;
}

/// New tasks and idle workers.
pub(super) struct Records {
    pub(super) tasks: Vec<Task>,
    pub(super) workers: Vec<Worker>,
}

impl Source for Records {
    fn task_count(&self) -> usize {
        self.tasks.len()
    }

    fn task_id(&self, task: usize) -> TaskId {
        self.tasks[task].id
    }

    fn task(&self, task: usize) -> Task {
        self.tasks[task].clone()
    }

    fn demand(&self, task: usize) -> Resources {
        Resources::new(self.tasks[task].cores, self.tasks[task].ram)
    }

    fn spans(&self, _: usize) -> bool {
        false
    }

    fn is_indifferent(&self, _: usize) -> bool {
        false
    }

    fn worker_count(&self) -> usize {
        self.workers.len()
    }

    fn worker_id(&self, worker: usize) -> WorkerId {
        self.workers[worker].id
    }

    fn worker(&self, worker: usize) -> Worker {
        self.workers[worker].clone()
    }

    fn capacity(&self, worker: usize) -> Resources {
        Resources::new(self.workers[worker].cores, self.workers[worker].ram)
    }

    fn are_workers_equal(&self) -> bool {
        false
    }

    fn running(&self, _: usize) -> Vec<Running> {
        Vec::new()
    }

    fn line(&self, _: usize) -> Vec<Queued> {
        Vec::new()
    }

    fn is_suitable(&self, task: usize, worker: usize) -> bool {
        let task = &self.tasks[task];
        let worker = &self.workers[worker];
        worker.ram >= task.ram
            && worker.trust >= task.min_trust
            && task.tags.iter().all(|tag| worker.tags.contains(tag))
    }

    fn is_excluded_from_worker(&self, _: usize, _: usize) -> bool {
        false
    }

    fn run_time(&self, task: usize, worker: usize) -> Duration {
        Duration::from_nanos(
            (self.tasks[task].estimate.as_nanos() as f64 / self.workers[worker].speed) as u64,
        )
    }
}
