//! Schedules, and the measures of their quality.

use seedbed_contract::Duration;
use seedbed_sort::ColdSort;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::Instance;

/// The place of a task: its processor and its times.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Placement {
    /// The index of the processor.
    pub processor: u32,
    /// When the task starts, from the start of all work.
    pub start: Duration,
    /// When the task ends.
    pub finish: Duration,
}

/// A schedule: the places of all tasks in a graph.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Schedule {
    /// The places, by the index of the task.
    pub places: Vec<Placement>,
    /// The number of available processors.
    pub processors: usize,
}

/// The reason why a schedule is invalid.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
pub enum Flaw {
    /// The schedule does not have one place per task.
    #[error("{places} places for {tasks} tasks")]
    Count {
        /// The number of places.
        places: usize,
        /// The number of tasks.
        tasks: usize,
    },
    /// A task is on a processor that does not exist.
    #[error("task {task} runs on processor {processor}, which is not there")]
    Processor {
        /// The index of the task.
        task: usize,
        /// The processor that its place names.
        processor: u32,
    },
    /// A task ends too early for its cost.
    #[error("task {task} starts at {start} and ends at {finish}, but takes {cost}")]
    Length {
        /// The index of the task.
        task: usize,
        /// When it starts.
        start: Duration,
        /// When it ends.
        finish: Duration,
        /// The time that it takes on this processor.
        cost: Duration,
    },
    /// A task starts before the data that it needs have arrived.
    #[error("task {task} starts at {start}, but task {giver} ends at {finish} and its data takes {takes}")]
    Precedence {
        /// The index of the task.
        task: usize,
        /// When it starts.
        start: Duration,
        /// The index of the task that produces the data.
        giver: usize,
        /// When that task ends.
        finish: Duration,
        /// The transfer time of the data.
        takes: Duration,
    },
    /// Two tasks run on the same processor at the same time.
    #[error("tasks {first} and {second} run on one processor at the same time")]
    Overlap {
        /// The index of the task that starts first.
        first: usize,
        /// The index of the other task.
        second: usize,
    },
}

impl Schedule {
    /// A schedule with these places.
    #[must_use]
    pub const fn new(places: Vec<Placement>, processors: usize) -> Self {
        Self { places, processors }
    }

    /// When the last task ends.
    #[must_use]
    pub fn makespan(&self) -> Duration {
        self.places.iter().map(|place| place.finish).max().unwrap_or_default()
    }

    /// The schedule length ratio: the makespan divided by [`Instance::critical_path`]. At least 1; infinite
    /// if only the latter is zero.
    #[must_use]
    pub fn slr(&self, instance: &Instance<'_>) -> f64 {
        ratio(self.makespan(), instance.critical_path())
    }

    /// The speedup over the best single processor: [`Instance::sequential`] divided by the makespan.
    #[must_use]
    pub fn speedup(&self, instance: &Instance<'_>) -> f64 {
        ratio(instance.sequential(), self.makespan())
    }

    /// The speedup divided by the number of processors.
    #[must_use]
    pub fn efficiency(&self, instance: &Instance<'_>) -> f64 {
        self.speedup(instance) / self.processors as f64
    }

    /// Checks that the schedule is valid: every task has a place, takes the time that it must, and starts
    /// with all data that it needs, and no processor runs two tasks at the same time. Tasks that take no time
    /// may overlap others.
    ///
    /// # Errors
    /// The first mistake found.
    pub fn verify(&self, instance: &Instance<'_>) -> Result<(), Flaw> {
        let (places, tasks) = (self.places.len(), instance.graph().len());
        if places != tasks {
            return Err(Flaw::Count { places, tasks });
        }
        for (task, place) in self.places.iter().enumerate() {
            if place.processor as usize >= instance.processors() {
                return Err(Flaw::Processor { task, processor: place.processor });
            }
            let cost = instance.cost(task, place.processor as usize);
            let Placement { start, finish, .. } = *place;
            if finish < start || finish - start < cost {
                return Err(Flaw::Length { task, start, finish, cost });
            }
        }
        self.verify_precedence(instance)?;
        self.verify_capacity()
    }

    fn verify_precedence(&self, instance: &Instance<'_>) -> Result<(), Flaw> {
        for edge in instance.graph().edges() {
            let (giver, task) = (edge.from as usize, edge.to as usize);
            let (from, to) = (&self.places[giver], &self.places[task]);
            let takes = instance.communication(edge.data, from.processor as usize, to.processor as usize);
            let (start, finish) = (to.start, from.finish);
            if start < finish || start - finish < takes {
                return Err(Flaw::Precedence { task, start, giver, finish, takes });
            }
        }
        Ok(())
    }

    fn verify_capacity(&self) -> Result<(), Flaw> {
        let lasts = |task: &usize| self.places[*task].start < self.places[*task].finish;
        let mut tasks: Vec<usize> = (0..self.places.len()).filter(lasts).collect();
        tasks.cold_sort_by_key(|task| (self.places[*task].processor, self.places[*task].start));
        let overlap = |pair: &&[usize]| {
            let (first, second) = (&self.places[pair[0]], &self.places[pair[1]]);
            first.processor == second.processor && second.start < first.finish
        };
        match tasks.windows(2).find(overlap) {
            None => Ok(()),
            Some(pair) => Err(Flaw::Overlap { first: pair[0], second: pair[1] }),
        }
    }
}

/// A ratio for tables. No decision depends on it.
fn ratio(part: Duration, whole: Duration) -> f64 {
    match (part.is_zero(), whole.is_zero()) {
        (true, true) => 1.0,
        _ => part.as_nanos() as f64 / whole.as_nanos() as f64,
    }
}
