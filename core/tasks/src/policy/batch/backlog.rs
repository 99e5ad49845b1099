//! When a worker will have room, if its copies end as expected and its line starts in order.

use seedbed_contract::Duration;

use super::{Queued, Source};
use crate::dag::Resources;

/// The work of one worker.
#[derive(Clone, Debug)]
pub(super) struct Backlog {
    capacity: Resources,
    /// The worker as it is now.
    present: Moment,
    /// The tasks that wait for it, in order.
    line: Vec<Queued>,
    /// The worker when the last of them has started.
    future: Moment,
}

#[derive(Clone, Debug)]
struct Moment {
    time: Duration,
    free: Resources,
    /// The copies that occupy the worker, the one that ends first at the front.
    copies: Vec<Release>,
}

#[derive(Clone, Copy, Debug)]
struct Release {
    time: Duration,
    demand: Resources,
}

impl Backlog {
    pub(super) fn of(source: &dyn Source, worker: usize) -> Self {
        let capacity = source.capacity(worker);
        let mut present = Moment { time: Duration::ZERO, free: capacity, copies: Vec::new() };
        let mut future = present.clone();
        for copy in source.running(worker) {
            let copy = Queued { demand: Resources::new(copy.cores, copy.ram), run_time: copy.remaining };
            present.occupy(copy);
            // Copies that share cores keep the worker busy for as long as if they ran one after another.
            future.occupy_when_free(copy);
        }
        let mut backlog = Self { capacity, future, present, line: Vec::new() };
        source.line(worker).into_iter().for_each(|task| backlog.line_up(task));
        backlog
    }

    pub(super) const fn free(&self) -> Resources {
        self.present.free
    }

    pub(super) fn wait_time(&self, demand: Resources) -> Duration {
        if !self.capacity.covers(demand) {
            return Duration::MAX;
        }
        let mut free = self.future.free;
        let mut time = self.future.time;
        for copy in &self.future.copies {
            if free.covers(demand) {
                break;
            }
            free = free.plus(copy.demand);
            time = copy.time;
        }
        time
    }

    pub(super) fn line_up(&mut self, task: Queued) {
        if self.line.is_empty() && self.present.free.covers(task.demand) {
            self.present.occupy(task);
        } else {
            self.line.push(task);
        }
        self.future.occupy_when_free(task);
    }

    /// Starts a task for which there is room, before the line.
    pub(super) fn start(&mut self, task: Queued) {
        self.present.occupy(task);
        if self.line.is_empty() {
            return self.future.occupy(task);
        }
        self.future = self.present.clone();
        self.line.iter().for_each(|waiting| self.future.occupy_when_free(*waiting));
    }
}

impl Moment {
    fn occupy(&mut self, task: Queued) {
        let release = Release { time: self.time + task.run_time, demand: task.demand };
        self.free = self.free.minus(task.demand);
        self.copies.insert(self.copies.partition_point(|copy| copy.time <= release.time), release);
    }

    fn occupy_when_free(&mut self, task: Queued) {
        while !self.free.covers(task.demand) && !self.copies.is_empty() {
            let ended = self.copies.remove(0);
            self.time = ended.time;
            self.free = self.free.plus(ended.demand);
        }
        self.occupy(task);
    }
}
