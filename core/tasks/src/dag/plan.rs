//! A partial schedule, for policies that insert tasks into idle times of processors.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use seedbed_contract::Duration;

use super::Instance;
use super::agenda::{Agenda, Booking, Request};

/// The schedule so far, and how it continues. A task is ready when those that it depends on are scheduled. The ready task
/// with the highest priority is next; of equals, the one with the lower index.
#[derive(Clone, Debug)]
pub(crate) struct Planner {
    priority: Vec<u128>,
    rule: Rule,
    /// For each task, the number of its predecessors that have no place yet.
    missing: Vec<u32>,
    ready: BinaryHeap<(u128, Reverse<usize>)>,
    agendas: Vec<Agenda>,
    placed: Vec<Booking>,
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
    /// The smallest sum of the start and the cell of this table, which has a row for each task.
    LeastRest(Vec<u128>),
}

impl Planner {
    pub(super) fn new(instance: &Instance<'_>, priority: Vec<u128>, rule: Rule) -> Self {
        let (processors, missing) = (instance.processors(), instance.graph().needs());
        let ready = (0..missing.len()).filter(|task| missing[*task] == 0);
        Self {
            ready: ready.map(|task| (priority[task], Reverse(task))).collect(),
            agendas: instance.agendas(),
            placed: vec![Booking::default(); missing.len()],
            supplied: vec![0; processors],
            priority,
            rule,
            missing,
        }
    }

    /// Schedules tasks until the number of tasks and their edges reaches `budget`. Returns all places after the last task.
    pub(crate) fn advance(&mut self, instance: &Instance<'_>, mut budget: usize) -> Option<Vec<Booking>> {
        while budget > 0
            && let Some((_, Reverse(task))) = self.ready.pop()
        {
            budget -= 1;
            self.supplied.fill(0);
            for (giver, data) in instance.graph().predecessors(task) {
                let Booking { worker, finish, .. } = self.placed[giver];
                instance.deliver(data, worker, finish.as_nanos(), &mut self.supplied);
                budget = budget.saturating_sub(1);
            }
            let place = Offers { planner: self, instance, task }.best();
            self.agendas[place.worker].occupy(place, instance.demand(task));
            self.placed[task] = place;
            for (next, _) in instance.graph().successors(task) {
                self.missing[next] -= 1;
                if self.missing[next] == 0 {
                    self.ready.push((self.priority[next], Reverse(next)));
                }
            }
        }
        self.ready.is_empty().then(|| std::mem::take(&mut self.placed))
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
    fn request(self, worker: usize) -> Request {
        Request {
            worker,
            supplied: Duration::from_nanos(self.planner.supplied[worker]),
            cost: self.instance.cost(self.task, worker),
            demand: self.instance.demand(self.task),
        }
    }

    /// The place that the rule chooses.
    fn best(self) -> Booking {
        let Self { planner, instance, task } = self;
        let processors = instance.processors();
        let suitable = (0..processors).filter(|worker| instance.fits(task, *worker));
        let all = suitable.map(|worker| planner.agendas[worker].earliest(self.request(worker)));
        let best = match &planner.rule {
            Rule::Critical(is_critical, fastest) if is_critical[task] && instance.fits(task, *fastest) => {
                Some(planner.agendas[*fastest].earliest_on(0, self.request(*fastest)))
            }
            Rule::EarliestFinish | Rule::Critical(..) => all.min_by_key(|place| place.finish),
            Rule::LeastRest(table) => all.min_by_key(|place| {
                u128::from(place.start.as_nanos()) * instance.scale()
                    + table[task * processors + place.worker]
            }),
        };
        best.expect("each task fits a worker")
    }
}
