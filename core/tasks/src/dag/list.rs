//! A list scheduler that decides during the execution.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;

use seedbed_contract::Duration;
use seedbed_contract::ordered::OrderedSet;

use super::rank::upward_ranks;
use super::{Instance, Placement, Schedule};

/// The state of a graph whose tasks are assigned during the execution: the ready tasks, their priorities, and
/// the places of results.
///
/// [`next`](Self::next) decides, and changes nothing. [`start`](Self::start), [`finish`](Self::finish) and
/// [`give_back`](Self::give_back) report what happened. All times are real ones, not those of the costs.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct DynamicList {
    /// For each task, its upward rank, scaled.
    ranks: Vec<u128>,
    /// For each task, the number of unfinished tasks that it depends on.
    missing: Vec<u32>,
    /// The ready tasks, in descending order of urgency.
    ready: OrderedSet<(Reverse<u128>, usize)>,
    /// For each finished task, the processor that has its result, and since when.
    results: Vec<Option<(u32, Duration)>>,
}

/// A task and its place.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Choice {
    /// The index of the task.
    pub task: usize,
    /// The processor and the expected times, by the costs. The task starts when its data have arrived.
    pub place: Placement,
}

impl DynamicList {
    /// The state before any task has started.
    #[must_use]
    pub fn new(instance: &Instance<'_>) -> Self {
        let graph = instance.graph();
        let (ranks, missing) = (upward_ranks(instance), graph.needs());
        let ready = (0..graph.len()).filter(|task| missing[*task] == 0);
        let ready = ready.map(|task| (Reverse(ranks[task]), task)).collect();
        Self { ranks, missing, ready, results: vec![None; graph.len()] }
    }

    /// The next task to start at `now` on one of the `free` processors: the ready task with the highest
    /// upward rank, on the processor where it ends first. Of equal ranks, the lower index wins; of equal
    /// ends, the processor listed first. None if no task is ready or no processor free.
    ///
    /// # Panics
    /// If there is no such processor, or the instance is another one.
    #[must_use]
    pub fn next(&self, instance: &Instance<'_>, now: Duration, free: &[u32]) -> Option<Choice> {
        let (_, task) = *self.ready.first()?;
        let place = |processor: &u32| {
            let start = now.max(self.supplied(instance, task, *processor));
            let finish = start + instance.cost(task, *processor as usize);
            Placement { processor: *processor, start, finish }
        };
        let place = free.iter().map(place).min_by_key(|place| place.finish)?;
        Some(Choice { task, place })
    }

    /// When all data that a task needs have arrived at a processor.
    fn supplied(&self, instance: &Instance<'_>, task: usize, processor: u32) -> Duration {
        let arrivals = instance.graph().predecessors(task).filter_map(|(giver, data)| {
            let (from, since) = self.results[giver]?;
            Some(since + instance.communication(data, from as usize, processor as usize))
        });
        arrivals.max().unwrap_or_default()
    }

    /// Records that a ready task has started. Returns false, and changes nothing, if it was not ready.
    pub fn start(&mut self, task: usize) -> bool {
        self.ranks.get(task).is_some_and(|rank| self.ready.remove(&(Reverse(*rank), task)))
    }

    /// Records that a processor has finished a task, and has its result since `at`. Returns false, and
    /// changes nothing, if the task was finished before, or could not have started.
    pub fn finish(&mut self, instance: &Instance<'_>, task: usize, processor: u32, at: Duration) -> bool {
        if !self.is_open(task) {
            return false;
        }
        // The task may have been finished by a processor from which it was taken back.
        self.start(task);
        self.results[task] = Some((processor, at));
        for (next, _) in instance.graph().successors(task) {
            self.missing[next] -= 1;
            if self.missing[next] == 0 {
                self.ready.insert((Reverse(self.ranks[next]), next));
            }
        }
        true
    }

    /// Records that a started task will not be finished, so it is ready again. Returns false, and changes
    /// nothing, if it is finished, or could not have started.
    pub fn give_back(&mut self, task: usize) -> bool {
        self.is_open(task) && self.ready.insert((Reverse(self.ranks[task]), task))
    }

    /// Whether a task is ready or started.
    fn is_open(&self, task: usize) -> bool {
        self.missing.get(task) == Some(&0) && self.results[task].is_none()
    }

    /// The number of ready tasks.
    #[must_use]
    pub fn ready(&self) -> usize {
        self.ready.len()
    }
}

/// The schedule that results if everything takes exactly the time of the costs.
pub(super) fn schedule(instance: &Instance<'_>) -> Schedule {
    let mut list = DynamicList::new(instance);
    let mut free: Vec<u32> = (0..instance.processors() as u32).collect();
    let mut placed = vec![Placement::default(); instance.graph().len()];
    let mut running = BinaryHeap::new();
    let mut now = Duration::ZERO;
    loop {
        while let Some(Choice { task, place }) = list.next(instance, now, &free) {
            list.start(task);
            free.retain(|processor| *processor != place.processor);
            placed[task] = place;
            running.push(Reverse((place.finish, task)));
        }
        let Some(Reverse((at, _))) = running.peek() else { break };
        now = *at;
        while let Some(next) = running.peek_mut()
            && next.0.0 == now
        {
            let Reverse((_, task)) = PeekMut::pop(next);
            let processor = placed[task].processor;
            list.finish(instance, task, processor, now);
            free.insert(free.partition_point(|other| *other < processor), processor);
        }
    }
    Schedule::new(placed, instance.processors())
}
