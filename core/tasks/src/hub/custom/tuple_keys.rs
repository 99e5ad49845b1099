//! Positions in the queue for keys that are tuples.
//!
//! The queue is ordered by integers, which are too short for a tuple. So each tuple in use gets an integer between those of its
//! neighbours. If none is left there, all tuples get new ones.

use seedbed_contract::ordered::OrderedMap;
use serde::{Deserialize, Serialize};

use crate::hub::TaskId;
use crate::policy::Tuple;

/// The exclusive limit on the absolute value of a finite tuple key's position.
pub(super) const POSITION_MAX: i128 = 1 << 105;
/// The distance between neighbouring tuples after a renumbering, and between a new first or last tuple and its neighbour.
const POSITION_SPACING: i128 = 1 << 72;
/// The maximum gap between an inserted tuple's position and its predecessor's. It is small, because keys mostly grow with time.
const INSERT_GAP_MAX: i128 = 1 << 48;

/// The tuple keys of unfinished tasks, and their integer positions in the queue.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(super) struct TupleKeys {
    labels: OrderedMap<Tuple, TuplePosition>,
    by_task: OrderedMap<TaskId, Tuple>,
}

#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
struct TuplePosition {
    position: i128,
    tasks: u32,
}

impl TupleKeys {
    pub(super) const fn is_empty(&self) -> bool {
        self.labels.is_empty()
    }

    /// The position that a tuple has or can get. Returns `None` if no integer is left between its neighbours.
    pub(super) fn position_for(&self, tuple: &Tuple) -> Option<i128> {
        let next = match self.labels.range::<Tuple>(tuple..).next() {
            Some((known, label)) if known == tuple => return Some(label.position),
            next => next.map(|(_, label)| label.position),
        };
        let previous = self.labels.range::<Tuple>(..tuple).next_back().map(|(_, label)| label.position);
        let position = match (previous, next) {
            (None, None) => 0,
            (None, Some(next)) => next - POSITION_SPACING,
            (Some(previous), None) => previous + POSITION_SPACING,
            (Some(previous), Some(next)) => previous + ((next - previous) / 2).min(INSERT_GAP_MAX),
        };
        (Some(position) != previous && position.abs() < POSITION_MAX).then_some(position)
    }

    /// Replaces the tuple of a task. The position is that of [`position_for`](Self::position_for).
    pub(super) fn insert(&mut self, id: TaskId, tuple: &Tuple, position: i128) {
        if self.by_task.get(&id) != Some(tuple) {
            self.remove(id);
            self.labels.entry(tuple.clone()).or_insert(TuplePosition { position, tasks: 0 }).tasks += 1;
            self.by_task.insert(id, tuple.clone());
        }
    }

    pub(super) fn remove(&mut self, id: TaskId) {
        let Some(tuple) = self.by_task.remove(&id) else { return };
        match self.labels.get_mut(&tuple) {
            Some(label) if label.tasks > 1 => label.tasks -= 1,
            _ => _ = self.labels.remove(&tuple),
        }
    }

    /// Spaces all tuples evenly again. Returns the new position of each task.
    pub(super) fn renumber(&mut self) -> Vec<(TaskId, i128)> {
        for (nth, label) in self.labels.values_mut().enumerate() {
            label.position = nth as i128 * POSITION_SPACING;
        }
        self.by_task.iter().map(|(id, tuple)| (*id, self.labels[tuple].position)).collect()
    }
}
