//! A partial schedule, for policies that insert tasks into idle times of processors.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use seedbed_contract::Duration;

use super::{Instance, Placement, Schedule};

/// The schedule so far, and how it continues. A task is ready when those that it depends on are scheduled. The ready task
/// with the highest priority is next; of equals, the one with the lower index.
#[derive(Clone, Debug)]
pub(crate) struct Planner {
    priority: Vec<u128>,
    rule: Rule,
    /// For each task, the number of its predecessors that have no place yet.
    missing: Vec<u32>,
    ready: BinaryHeap<(u128, Reverse<usize>)>,
    busy: Vec<Timeline>,
    placed: Vec<Placement>,
    /// For each processor, when all data of the current task have arrived there. Reused for each task.
    supplied: Vec<u64>,
}

/// How a task chooses among the offers of the processors.
#[derive(Clone, Debug)]
pub(super) enum Rule {
    /// The earliest end.
    EarliestFinish,
    /// The marked tasks go to this processor, all others where they end first.
    Critical(Vec<bool>, usize),
    /// The least sum of the start and the cell of this table, which has a row for each task.
    LeastRest(Vec<u128>),
}

impl Planner {
    pub(super) fn new(instance: &Instance<'_>, priority: Vec<u128>, rule: Rule) -> Self {
        let (processors, missing) = (instance.processors(), instance.graph().needs());
        let ready = (0..missing.len()).filter(|task| missing[*task] == 0);
        Self {
            ready: ready.map(|task| (priority[task], Reverse(task))).collect(),
            busy: vec![Timeline::default(); processors],
            placed: vec![Placement::default(); missing.len()],
            supplied: vec![0; processors],
            priority,
            rule,
            missing,
        }
    }

    /// Schedules tasks until they and their edges are so many. Returns the schedule after the last task.
    pub(crate) fn advance(&mut self, instance: &Instance<'_>, mut budget: usize) -> Option<Schedule> {
        while budget > 0
            && let Some((_, Reverse(task))) = self.ready.pop()
        {
            budget -= 1;
            self.supplied.fill(0);
            for (giver, data) in instance.graph().predecessors(task) {
                let Placement { processor, finish, .. } = self.placed[giver];
                instance.deliver(data, processor as usize, finish.as_nanos(), &mut self.supplied);
                budget = budget.saturating_sub(1);
            }
            let place = Offers { planner: self, instance, task }.best();
            self.busy[place.processor as usize].occupy(place);
            self.placed[task] = place;
            for (next, _) in instance.graph().successors(task) {
                self.missing[next] -= 1;
                if self.missing[next] == 0 {
                    self.ready.push((self.priority[next], Reverse(next)));
                }
            }
        }
        self.ready.is_empty().then(|| Schedule::new(std::mem::take(&mut self.placed), instance.processors()))
    }
}

/// The possible places for one task.
#[derive(Clone, Copy, Debug)]
struct Offers<'a> {
    planner: &'a Planner,
    instance: &'a Instance<'a>,
    task: usize,
}

impl Offers<'_> {
    /// The earliest place on a processor: the data have arrived, and the processor is free for the whole
    /// time.
    fn on(self, processor: usize) -> Placement {
        let cost = self.instance.cost(self.task, processor);
        let start = self.planner.busy[processor].earliest(self.planner.supplied[processor], cost.as_nanos());
        let start = Duration::from_nanos(start);
        Placement { processor: processor as u32, start, finish: start + cost }
    }

    /// The place that the rule chooses.
    fn best(self) -> Placement {
        let processors = self.instance.processors();
        let all = (0..processors).map(|processor| self.on(processor));
        let best = match &self.planner.rule {
            Rule::Critical(is_critical, fastest) if is_critical[self.task] => Some(self.on(*fastest)),
            Rule::EarliestFinish | Rule::Critical(..) => all.min_by_key(|place| place.finish),
            Rule::LeastRest(table) => all.min_by_key(|place| {
                let rest = table[self.task * processors + place.processor as usize];
                u128::from(place.start.as_nanos()) * self.instance.scale() + rest
            }),
        };
        best.unwrap_or_default()
    }
}

/// The idle times of a processor.
#[derive(Clone, Debug, Default)]
pub(crate) struct Timeline {
    /// The idle times between tasks, in order: start and end. None is empty.
    gaps: Vec<(u64, u64)>,
    /// The time after which the processor has no tasks.
    end: u64,
}

impl Timeline {
    /// The earliest start, not before `since`, of a task that takes `cost`. A task that takes no time fits
    /// anywhere.
    pub(crate) fn earliest(&self, since: u64, cost: u64) -> u64 {
        if cost == 0 {
            return since;
        }
        let first = self.gaps.partition_point(|(_, until)| *until <= since);
        let start = |(from, until): &(u64, u64)| {
            let start = since.max(*from);
            (until.saturating_sub(start) >= cost).then_some(start)
        };
        self.gaps[first..].iter().find_map(start).unwrap_or(since.max(self.end))
    }

    /// Reserves a place that [`earliest`](Self::earliest) has found.
    pub(crate) fn occupy(&mut self, place: Placement) {
        let (start, finish) = (place.start.as_nanos(), place.finish.as_nanos());
        if start == finish {
            return;
        }
        let rest = |from, until| (from < until).then_some((from, until));
        if start >= self.end {
            self.gaps.extend(rest(self.end, start));
            self.end = finish;
            return;
        }
        let at = self.gaps.partition_point(|(_, until)| *until <= start);
        let (from, until) = self.gaps[at];
        self.gaps.splice(at..=at, rest(from, start).into_iter().chain(rest(finish, until)));
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// The earliest place, found by trying every moment.
        #[test]
        fn what_is_inserted_comes_as_early_as_can_be(asked in vec((0..40_u64, 0..9_u64), 1..25)) {
            let mut timeline = Timeline::default();
            let mut taken: Vec<(u64, u64)> = Vec::new();
            for (since, cost) in asked {
                let start = timeline.earliest(since, cost);
                let is_free = |at: &u64| {
                    cost == 0 || taken.iter().all(|(from, until)| at + cost <= *from || until <= at)
                };
                prop_assert_eq!(Some(start), (since..).find(is_free));
                let [start, finish] = [start, start + cost].map(Duration::from_nanos);
                timeline.occupy(Placement { processor: 0, start, finish });
                taken.extend((cost > 0).then_some((start.as_nanos(), finish.as_nanos())));
            }
        }
    }
}
