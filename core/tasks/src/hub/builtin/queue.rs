//! Queue policies: the order of waiting tasks.
//!
//! A policy gives a key to each task that becomes ready, and the task with the smallest key is next. Keys do not change with time, so the
//! queue is a set of ordered *lanes*: sub-queues of tasks with equal requirements. If one of them fits nowhere, none does. Only the order
//! of `districloud` changes with time; it has a [`Window`](super::window::Window) before the lanes.
//!
//! Sources: linear ageing is Kleinrock's time-dependent priority with a single slope (1964), whose order is fixed on arrival. `edf` is by
//! Liu and Layland (1973). `fair` is start-time fair queueing (Goyal, Vin, Cheng 1996) with equal weights.

use seedbed_contract::Time;
use seedbed_contract::choice;
use seedbed_contract::ordered::{OrderedMap, OrderedSet, SharedSet};
use serde::{Deserialize, Serialize};

use super::window::Window;
use crate::hub::entry::{NEEDS_MAX, Needs, Spec, TaskId, UserId};
use crate::hub::rules::Parameters;
use crate::trust::Fixed;

choice! {
    /// The order of waiting tasks.
    pub enum QueuePolicy {
        /// First come, first served: no task overtakes one that waits for the same worker.
        Fifo,
        /// The first task for which there is room. A task that needs much may wait for long.
        FirstFit,
        /// EASY backfilling: first come, first served, but a later task may start if that does not delay the
        /// first one in line, by the run times that users expect.
        Easy,
        /// The task with the highest priority. Waiting for `aging` makes up for one step of priority.
        Priority,
        /// DistriCloud's rule: considers `active` tasks at a time, chosen by their age in relation to their
        /// needs. Each pass swaps at most one.
        Districloud,
        /// The task with the least work.
        Sjf,
        /// The task with the earliest deadline. Tasks without a deadline come last.
        Edf,
        /// A task of the user who has got the least so far.
        Fair,
    }
}

/// The position of a task in the queue: the smallest key is next. Tasks with equal keys follow in the order of their numbers.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(transparent)]
pub struct Key(pub i128);

/// The number of low bits of a key, which order the tasks of one workflow. A workflow has fewer than 2^20 tasks.
const RANK_BITS: u32 = 20;

impl Key {
    pub(in crate::hub) fn of(policy: i128) -> Self {
        Self(policy.clamp(i128::MIN >> RANK_BITS, i128::MAX >> RANK_BITS) << RANK_BITS)
    }

    /// Adds a rank, which orders the tasks to which the policy gives the same key.
    pub(in crate::hub) fn with_rank(self, rank: u32) -> Self {
        Self(self.0.saturating_add(rank.into()))
    }

    pub(in crate::hub) const fn rank(self) -> u32 {
        (self.0 & ((1 << RANK_BITS) - 1)) as u32
    }

    pub(in crate::hub) const fn policy_part(self) -> i128 {
        self.0 >> RANK_BITS
    }
}

impl QueuePolicy {
    /// The key of a task that was submitted at `submitted`. `tag` is the [start tag](Shares::start) of its user.
    #[must_use]
    pub fn key(self, parameters: &Parameters, spec: &Spec, submitted: Time, tag: u128) -> Key {
        let since = i128::from(submitted.0);
        Key::of(match self {
            Self::Fifo | Self::FirstFit | Self::Easy | Self::Districloud => since,
            Self::Priority => since - i128::from(spec.priority) * i128::from(parameters.aging.as_nanos()),
            Self::Sjf => spec.work.as_nanos().into(),
            Self::Edf => spec.deadline.map_or(i128::MAX, |within| since + i128::from(within.as_nanos())),
            Self::Fair => i128::try_from(tag).unwrap_or(i128::MAX),
        })
    }
}

/// The shares that users have got, by start-time fair queueing. In virtual time, a user's next task starts when the last one ended, or now.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Shares {
    now: u128,
    /// The virtual time at which the last task of each user ends.
    ends: OrderedMap<UserId, u128>,
}

impl Shares {
    /// The start tag of a user's next task, which costs `cost` core-nanoseconds.
    pub fn start(&mut self, user: UserId, cost: u128) -> u128 {
        let start = self.ends.get(&user).copied().unwrap_or_default().max(self.now);
        self.ends.insert(user, start.saturating_add(cost.max(1)));
        start
    }

    /// Records that a task with this start tag was assigned, and advances the virtual time to it.
    pub fn advance(&mut self, tag: u128) {
        self.now = self.now.max(tag);
    }

    /// Forgets a user without tasks, unless the user got more than a fair share.
    pub fn forget(&mut self, user: UserId) {
        if self.ends.get(&user).is_some_and(|end| *end <= self.now) {
            self.ends.remove(&user);
        }
    }
}

/// The tasks that need workers.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct Queue {
    lanes: OrderedMap<LaneId, Lane>,
    by_shape: OrderedMap<Requirements, LaneId>,
    next_lane: u32,
    /// A counter for the positions in the queues of workers: first come, first served.
    next_place: u64,
    pub(in crate::hub) shares: Shares,
    pub(in crate::hub) window: Window,
}

#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(transparent)]
pub(in crate::hub) struct LaneId(u32);

/// The properties of a task that decide which workers can take it.
#[derive(Clone, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(in crate::hub) struct Requirements {
    pub(in crate::hub) needs: Needs,
    pub(in crate::hub) trust: Fixed,
    #[serde(skip)]
    pub(in crate::hub) spans: bool,
}

/// A sub-queue of tasks with equal requirements.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct Lane {
    pub(in crate::hub) shape: Requirements,
    /// The number of unfinished tasks with these requirements, queued or not.
    open: u32,
    pub(in crate::hub) queue: SharedSet<(Key, TaskId)>,
    /// Whether no worker has free capacity for the tasks of this sub-queue, so that a new one need not search.
    pub(in crate::hub) is_blocked: bool,
}

impl Queue {
    /// Whether tasks with these requirements can be added without exceeding the maximum number of sub-queues.
    pub(in crate::hub) fn has_lanes_for(&self, shapes: &OrderedSet<Requirements>) -> bool {
        let new = shapes.iter().filter(|shape| !self.by_shape.contains_key(shape)).count();
        self.by_shape.len() + new <= NEEDS_MAX
    }

    /// Whether some unfinished task may span several workers or, if `by_room`, needs other cores or memory than another.
    pub(in crate::hub) fn has_mixed_needs(&self, by_room: bool) -> bool {
        let room = |shape: &Requirements| (shape.needs.cores, shape.needs.ram);
        let first = self.lanes.values().next().map(|lane| room(&lane.shape));
        let mut shapes = self.lanes.values().map(|lane| &lane.shape);
        shapes.any(|shape| shape.spans || by_room && Some(room(shape)) != first)
    }

    /// Marks the sub-queues whose tasks may span several workers. Snapshots do not store this flag.
    pub(in crate::hub) fn mark_spanning(&mut self, spanning: &[LaneId]) {
        for id in spanning {
            if let Some(lane) = self.lanes.get_mut(id) {
                lane.shape.spans = true;
            }
        }
        self.by_shape = self.lanes.iter().map(|(id, lane)| (lane.shape.clone(), *id)).collect();
    }

    /// Counts a new unfinished task in the sub-queue for its requirements, and creates that if necessary. Does not queue the task.
    pub(in crate::hub) fn add_open_task(&mut self, shape: Requirements) -> LaneId {
        let id = *self.by_shape.entry(shape.clone()).or_insert_with(|| {
            self.next_lane = self.next_lane.wrapping_add(1);
            LaneId(self.next_lane)
        });
        let empty = || Lane { shape, open: 0, queue: SharedSet::default(), is_blocked: false };
        self.lanes.entry(id).or_insert_with(empty).open += 1;
        id
    }

    /// Allocates the key for the next position in a worker's queue. Each key is higher than the previous one.
    pub(in crate::hub) fn next_arrival_key(&mut self) -> Key {
        self.next_place += 1;
        Key(self.next_place.into())
    }

    /// Decrements a sub-queue's count of unfinished tasks, and removes the sub-queue at zero.
    pub(in crate::hub) fn remove_open_task(&mut self, id: LaneId) {
        let Some(lane) = self.lanes.get_mut(&id) else { return };
        lane.open = lane.open.saturating_sub(1);
        if lane.open == 0
            && let Some(lane) = self.lanes.remove(&id)
        {
            self.by_shape.remove(&lane.shape);
        }
    }

    pub(in crate::hub) fn push(&mut self, id: LaneId, key: Key, task: TaskId) {
        if let Some(lane) = self.lanes.get_mut(&id) {
            lane.queue.insert((key, task));
        }
    }

    pub(in crate::hub) fn remove(&mut self, id: LaneId, key: Key, task: TaskId) {
        if let Some(lane) = self.lanes.get_mut(&id) {
            lane.queue.remove(&(key, task));
            lane.is_blocked &= !lane.queue.is_empty();
        }
    }

    pub(in crate::hub) fn lane(&self, id: LaneId) -> Option<&Lane> {
        self.lanes.get(&id)
    }

    pub(in crate::hub) fn set_blocked(&mut self, id: LaneId, is_blocked: bool) {
        if let Some(lane) = self.lanes.get_mut(&id) {
            lane.is_blocked = is_blocked && !lane.queue.is_empty();
        }
    }

    pub(in crate::hub) fn queued_lanes(&self) -> impl Iterator<Item = (LaneId, &Lane)> {
        self.lanes.iter().filter(|(_, lane)| !lane.queue.is_empty()).map(|(id, lane)| (*id, lane))
    }

    /// The queued tasks from a position on, one sub-queue after another.
    pub(in crate::hub) fn iter_from(
        &self,
        first: LaneId,
        key: Key,
        task: TaskId,
    ) -> impl Iterator<Item = (LaneId, Key, TaskId)> {
        self.lanes.range(first..).flat_map(move |(id, lane)| {
            let from = if *id == first { (key, task) } else { (Key(i128::MIN), TaskId(0)) };
            lane.queue.range(from..).map(|(key, task)| (*id, *key, *task))
        })
    }

    pub(in crate::hub) fn without_tasks(&self) -> Self {
        let empty = |lane: &Lane| Lane { queue: SharedSet::default(), shape: lane.shape.clone(), ..*lane };
        Self {
            lanes: self.lanes.iter().map(|(id, lane)| (*id, empty(lane))).collect(),
            by_shape: self.by_shape.clone(),
            next_lane: self.next_lane,
            next_place: self.next_place,
            shares: self.shares.clone(),
            window: self.window.clone(),
        }
    }

    pub(in crate::hub) fn tasks(&self) -> impl Iterator<Item = TaskId> {
        self.lanes.values().flat_map(|lane| lane.queue.iter().map(|(_, task)| *task))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use seedbed_contract::Duration;
    use seedbed_contract::settings::Bytes;

    fn spec(priority: u32, work: u64, deadline: Option<u64>) -> Spec {
        Spec {
            name: String::new(),
            needs: Needs { cores: 1, ram: Bytes(0), tags: Vec::new() },
            call: Arc::default(),
            work: Duration::from_secs(work),
            input: Bytes(0),
            output: Bytes(0),
            trust: Fixed::ZERO,
            validation: None,
            overlap: None,
            priority,
            deadline: deadline.map(Duration::from_secs),
            retries: 0,
        }
    }

    #[test]
    fn each_policy_has_its_order() {
        // When submitted, priority, work, deadline after the submission, all in seconds.
        let tasks = [
            (0, spec(0, 9, None)),
            (10, spec(1, 5, Some(100))),
            (20, spec(0, 7, Some(50))),
            (100, spec(1, 1, Some(1_000))),
            (130, spec(2, 8, Some(5))),
        ];
        let parameters = Parameters::default();
        let order = |policy: QueuePolicy| {
            let key = |at: usize| {
                let (submitted, spec) = &tasks[at];
                (policy.key(&parameters, spec, Time(submitted * 1_000_000_000), 0), at)
            };
            let mut order: Vec<usize> = (0..tasks.len()).collect();
            order.sort_by_key(|at| key(*at));
            order
        };
        for queue in [QueuePolicy::Fifo, QueuePolicy::FirstFit, QueuePolicy::Easy] {
            assert_eq!(order(queue), [0, 1, 2, 3, 4]);
        }
        // A step is worth 60 s: 0, -50, 20, 40, 10.
        assert_eq!(order(QueuePolicy::Priority), [1, 0, 4, 2, 3]);
        assert_eq!(order(QueuePolicy::Sjf), [3, 1, 2, 4, 0]);
        // 110, 70, 1100, 135, and never.
        assert_eq!(order(QueuePolicy::Edf), [2, 1, 4, 3, 0]);
    }

    #[test]
    fn users_share_alike_however_much_one_of_them_brings() {
        let mut shares = Shares::default();
        let mut tagged: Vec<(u128, u64)> = (0..6).map(|_| (shares.start(UserId(1), 10), 1)).collect();
        tagged.extend((0..3).map(|_| (shares.start(UserId(2), 10), 2)));
        tagged.sort();
        let users: Vec<u64> = tagged.iter().map(|(_, user)| *user).collect();
        assert_eq!(users, [1, 2, 1, 2, 1, 2, 1, 1, 1]);
        // Who comes later has no credit for the time before.
        shares.advance(40);
        assert_eq!(shares.start(UserId(3), 10), 40);
        assert_eq!(shares.start(UserId(1), 10), 60);
    }
}
