//! Min-min, Max-min and Sufferage, which map a batch by the completion times of its tasks.
//!
//! Each finds for every task the worker where it would end first, assigns one task, and repeats that with the rest. Of equal
//! tasks or workers, the earlier one wins.
//!
//! Sources: Maheswaran, Ali, Siegel, Hensgen and Freund, "Dynamic mapping of a class of independent tasks onto heterogeneous
//! computing systems" (JPDC 59(2), 1999). Unlike there, an assigned task is not mapped again. Sufferage assigns one task in each
//! round, as in Casanova, Legrand, Zagorodnov and Berman (HCW 2000).

use std::cmp::Reverse;
use std::ops::Range;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::policy::{Context, Policy};
use seedbed_contract::{Duration, Time, settings};
use serde::{Deserialize, Serialize};

use super::{Batch, BatchPolicy};
use crate::dag::Resources;

/// The maximum number of tasks that are compared with each other, because the time grows with their square. Later ones form further
/// batches.
const COMPARED_MAX: usize = 10_000;

settings! {
    /// Parameters of a heuristic for batches.
    pub(super) struct Parameters {
        /// Time for which arriving tasks are collected. A bag that arrives after a pause of this length is mapped at once.
        pub interval: Duration = Duration::from_secs(1), in Duration::ZERO..=Duration::from_secs(31_536_000);
    }
}

macro_rules! heuristic {
    ($policy:ident, $name:literal, $about:literal, $urgency:expr) => {
        #[derive(Clone, Deserialize, Serialize)]
        pub(super) struct $policy(Collector);

        impl Policy for $policy {
            const NAME: &'static str = $name;
            const ABOUT: &'static str = $about;
            type Params = Parameters;

            fn new(parameters: &Parameters) -> Self {
                Self(Collector { interval: parameters.interval, ..Collector::default() })
            }
        }

        impl BatchPolicy for $policy {
            fn schedule(&mut self, batch: &mut Batch<'_>, cx: &mut Context<'_>) {
                self.0.schedule(batch, cx.now, $urgency);
            }
        }
    };
}

heuristic!(
    MinMin,
    "min-min",
    "The task that can end first is next, on the worker where it does.",
    |offers| { Duration::MAX - offers.best.time }
);
heuristic!(
    MaxMin,
    "max-min",
    "The task whose earliest end is latest is next, on its best worker.",
    |offers| { offers.best.time }
);
heuristic!(
    Sufferage,
    "sufferage",
    "The task that would lose most without its best worker is next.",
    |offers| { offers.second.map_or(Duration::MAX, |second| second.time - offers.best.time) }
);

/// The task with the greatest urgency is next.
type Urgency = fn(&Offers) -> Duration;

/// Decides when the waiting tasks are mapped.
#[derive(Clone, Default, Deserialize, Serialize)]
struct Collector {
    interval: Duration,
    /// When the interval of the waiting tasks ends.
    due: Option<Time>,
    mapped_at: Option<Time>,
    /// Whether the last mapping has found no worker for some task. The next one waits, so that it sees all workers that register.
    has_leftovers: bool,
}

impl Collector {
    fn schedule(&mut self, batch: &mut Batch<'_>, now: Time, urgency: Urgency) {
        let has_paused = self.mapped_at.is_none_or(|at| now >= at + self.interval);
        let is_bag = self.due.is_none() && batch.task_count() > 1 && has_paused;
        // Tasks that need several copies come back right after their mapping.
        let is_continued = self.mapped_at == Some(now);
        let due = *self.due.get_or_insert(now + self.interval);
        if now < due && (self.has_leftovers || !(is_bag || is_continued)) {
            return batch.wake(due.since(now));
        }
        let count = batch.task_count();
        batch.is_cut_short = count > COMPARED_MAX;
        for first in (0..count).step_by(COMPARED_MAX) {
            map(batch, first..count.min(first + COMPARED_MAX), urgency);
        }
        self.due = None;
        self.mapped_at = Some(now);
        self.has_leftovers = batch.placements().len() < count;
    }
}

/// A time on a worker.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Offer {
    time: Duration,
    worker: usize,
}

/// The two earliest ends of a task.
#[derive(Clone, Copy, Debug)]
struct Offers {
    best: Offer,
    second: Option<Offer>,
}

/// A task that is not assigned yet.
struct Open {
    task: usize,
    /// The position of its [`Size`].
    size: usize,
    /// Its run time in each class; `None` where it does not fit.
    run_times: Vec<Option<Duration>>,
    offers: Option<Offers>,
}

/// Tasks that need the same cores and memory, and therefore wait equally long for a worker.
struct Size {
    /// Any of them.
    task: usize,
    /// By the position of the worker.
    waits: Vec<Duration>,
    /// The same for each class, the shortest first.
    by_class: Vec<OrderedSet<Offer>>,
}

/// Assigns those of the tasks that fit a worker.
fn map(batch: &mut Batch<'_>, tasks: Range<usize>, urgency: Urgency) {
    // Workers on which all tasks take the same times form a class, in which only the two with the shortest wait matter.
    let mut columns: OrderedMap<Vec<Option<Duration>>, usize> = OrderedMap::new();
    let mut class_of = Vec::new();
    for worker in 0..batch.worker_count() {
        let column = tasks.clone().map(|task| batch.fits(task, worker).then(|| batch.run_time(task, worker)));
        let next = columns.len();
        class_of.push(*columns.entry(column.collect()).or_insert(next));
    }
    let mut sizes: Vec<Size> = Vec::new();
    let mut size_of: OrderedMap<Resources, usize> = OrderedMap::new();
    let mut open = Vec::new();
    for task in tasks.clone() {
        let size = *size_of.entry(batch.source.demand(task)).or_insert_with(|| {
            sizes.push(Size::of(batch, task, &class_of, columns.len()));
            sizes.len() - 1
        });
        let mut run_times = vec![None; columns.len()];
        columns.iter().for_each(|(column, class)| run_times[*class] = column[task - tasks.start]);
        let offers = sizes[size].offers(&run_times);
        open.extend(offers.map(|_| Open { task, size, run_times, offers }));
    }

    loop {
        let offered = open.iter().enumerate().filter_map(|(at, it)| Some((at, it.offers?)));
        let Some((at, offers)) = offered.max_by_key(|(at, offers)| (urgency(offers), Reverse(*at))) else {
            return;
        };
        let worker = offers.best.worker;
        batch.assign(open.remove(at).task, worker);
        sizes.iter_mut().for_each(|size| size.renew(batch, worker, class_of[worker]));
        // Only this worker's wait has changed, and it has grown.
        let is_outdated =
            |it: Offers| it.best.worker == worker || it.second.is_some_and(|it| it.worker == worker);
        for task in open.iter_mut().filter(|task| task.offers.is_some_and(is_outdated)) {
            task.offers = sizes[task.size].offers(&task.run_times);
        }
    }
}

impl Size {
    fn of(batch: &Batch<'_>, task: usize, class_of: &[usize], classes: usize) -> Self {
        let waits: Vec<Duration> = (0..class_of.len()).map(|worker| batch.wait_time(task, worker)).collect();
        let mut by_class = vec![OrderedSet::new(); classes];
        for (worker, time) in waits.iter().copied().enumerate() {
            by_class[class_of[worker]].insert(Offer { time, worker });
        }
        Self { task, waits, by_class }
    }

    fn renew(&mut self, batch: &Batch<'_>, worker: usize, class: usize) {
        self.by_class[class].remove(&Offer { time: self.waits[worker], worker });
        self.waits[worker] = batch.wait_time(self.task, worker);
        self.by_class[class].insert(Offer { time: self.waits[worker], worker });
    }

    /// The offers for a task of this size. `None` if it fits no worker.
    fn offers(&self, run_times: &[Option<Duration>]) -> Option<Offers> {
        let mut offers: Option<Offers> = None;
        for (waits, run_time) in self.by_class.iter().zip(run_times) {
            let Some(run_time) = *run_time else { continue };
            for wait in waits.iter().take(2) {
                let offer = Offer { time: wait.time + run_time, worker: wait.worker };
                offers = Some(match offers {
                    None => Offers { best: offer, second: None },
                    Some(Offers { best, .. }) if offer < best => Offers { best: offer, second: Some(best) },
                    Some(Offers { best, second }) => {
                        Offers { best, second: Some(second.map_or(offer, |second| second.min(offer))) }
                    }
                });
            }
        }
        offers
    }
}
