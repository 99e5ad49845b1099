//! Values by the numbers of their tasks, which are consecutive except where a restore has skipped some.

use std::ops::{Index, IndexMut};

use crate::hub::TaskId;

#[derive(Clone, Debug)]
pub(super) struct Numbered<T> {
    /// The runs of consecutive numbers, each with its first one. None is empty.
    runs: Vec<(u64, Vec<T>)>,
}

impl<T> Numbered<T> {
    pub(super) const fn new() -> Self {
        Self { runs: Vec::new() }
    }

    /// The number after the last one.
    pub(super) fn end(&self) -> TaskId {
        TaskId(self.runs.last().map_or(0, |(first, values)| first + values.len() as u64))
    }

    pub(super) fn push(&mut self, id: TaskId, value: T) {
        let end = self.end();
        debug_assert!(id >= end, "numbers ascend");
        match self.runs.last_mut() {
            Some((_, values)) if id == end => values.push(value),
            _ => self.runs.push((id.0, vec![value])),
        }
    }

    pub(super) fn get(&self, id: TaskId) -> Option<&T> {
        let (first, values) = self.runs.iter().rfind(|(first, _)| *first <= id.0)?;
        values.get((id.0 - first) as usize)
    }

    pub(super) fn get_mut(&mut self, id: TaskId) -> Option<&mut T> {
        let (first, values) = self.runs.iter_mut().rfind(|(first, _)| *first <= id.0)?;
        values.get_mut((id.0 - *first) as usize)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (TaskId, &T)> {
        self.runs.iter().flat_map(|(first, values)| (*first..).map(TaskId).zip(values))
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (TaskId, &mut T)> {
        self.runs.iter_mut().flat_map(|(first, values)| (*first..).map(TaskId).zip(values))
    }

    /// Removes the values from this number on.
    pub(super) fn truncate(&mut self, from: TaskId) {
        self.runs.retain(|(first, _)| *first < from.0);
        if let Some((first, values)) = self.runs.last_mut() {
            values.truncate((from.0 - *first) as usize);
        }
    }
}

impl<T> Index<TaskId> for Numbered<T> {
    type Output = T;

    fn index(&self, id: TaskId) -> &T {
        self.get(id).expect("the probe has seen the task")
    }
}

impl<T> IndexMut<TaskId> for Numbered<T> {
    fn index_mut(&mut self, id: TaskId) -> &mut T {
        self.get_mut(id).expect("the probe has seen the task")
    }
}
