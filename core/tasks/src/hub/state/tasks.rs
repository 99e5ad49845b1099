//! The tasks that a hub remembers, by their numbers.
//!
//! The hub assigns numbers in sequence, and forgets tasks in about the same order. So tasks are stored in
//! pages of consecutive numbers. The time to find a task depends only on the number of pages. A page is
//! removed with its last task.

use std::ops::{Index, RangeFrom};
use std::sync::Arc;

use seedbed_contract::ordered::{OrderedMap, SharedMap};
use serde::{Deserialize, Serialize, Serializer};

use super::Task;
use crate::hub::entry::TaskId;

/// The number of tasks per page.
const PAGE: u64 = 128;

/// Clones of a hub share the pages that have not changed.
type Page = Arc<[Option<Box<Task>>]>;

/// A map from numbers to tasks. It is encoded as a map, too.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq)]
#[serde(from = "OrderedMap<TaskId, Task>")]
pub(in crate::hub) struct Tasks {
    pages: SharedMap<u64, Page>,
    len: usize,
}

const fn place(id: TaskId) -> (u64, usize) {
    (id.0 / PAGE, (id.0 % PAGE) as usize)
}

impl Tasks {
    pub(in crate::hub) const fn len(&self) -> usize {
        self.len
    }

    pub(in crate::hub) fn get(&self, id: &TaskId) -> Option<&Task> {
        let (page, at) = place(*id);
        self.pages.get(&page)?[at].as_deref()
    }

    pub(in crate::hub) fn get_mut(&mut self, id: &TaskId) -> Option<&mut Task> {
        let (page, at) = place(*id);
        Arc::make_mut(self.pages.get_mut(&page)?)[at].as_deref_mut()
    }

    /// Adds or replaces a task.
    pub(in crate::hub) fn insert(&mut self, id: TaskId, task: Task) {
        let (page, at) = place(id);
        if self.pages.get(&page).is_none() {
            self.pages.insert(page, (0..PAGE).map(|_| None).collect());
        }
        let Some(page) = self.pages.get_mut(&page).map(Arc::make_mut) else { return };
        self.len += usize::from(page[at].is_none());
        page[at] = Some(Box::new(task));
    }

    pub(in crate::hub) fn remove(&mut self, id: TaskId) -> Option<Task> {
        let (number, at) = place(id);
        let page = Arc::make_mut(self.pages.get_mut(&number)?);
        let task = page[at].take()?;
        self.len -= 1;
        if page.iter().all(Option::is_none) {
            self.pages.remove(&number);
        }
        Some(*task)
    }

    /// Removes the first thousand tasks or so. Returns whether none is left.
    pub(in crate::hub) fn shed(&mut self) -> bool {
        for _ in 0..1024 / PAGE {
            let Some(first) = self.pages.first_key().copied() else { break };
            self.len -= self.pages.remove(&first).map_or(0, |page| page.iter().flatten().count());
        }
        self.pages.is_empty()
    }

    /// All tasks, in ascending order.
    pub(in crate::hub) fn iter(&self) -> impl Iterator<Item = (TaskId, &Task)> {
        self.range(TaskId(0)..)
    }

    pub(in crate::hub) fn values(&self) -> impl Iterator<Item = &Task> {
        self.iter().map(|(_, task)| task)
    }

    /// The tasks from a number on, in ascending order.
    pub(in crate::hub) fn range(&self, from: RangeFrom<TaskId>) -> impl Iterator<Item = (TaskId, &Task)> {
        let (first, at) = place(from.start);
        self.pages.range(&first).flat_map(move |(number, page)| {
            let skipped = if *number == first { at } else { 0 };
            let tasks = page.iter().enumerate().skip(skipped);
            tasks.filter_map(move |(at, task)| Some((TaskId(number * PAGE + at as u64), task.as_deref()?)))
        })
    }
}

impl Index<&TaskId> for Tasks {
    type Output = Task;

    fn index(&self, id: &TaskId) -> &Task {
        self.get(id).expect("there is such a task")
    }
}

impl From<OrderedMap<TaskId, Task>> for Tasks {
    fn from(tasks: OrderedMap<TaskId, Task>) -> Self {
        let mut all = Self::default();
        tasks.into_iter().for_each(|(id, task)| all.insert(id, task));
        all
    }
}

impl Serialize for Tasks {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        use serde::ser::SerializeMap;

        // Postcard needs to know the length in advance.
        let mut map = serializer.serialize_map(Some(self.len))?;
        self.iter().try_for_each(|(id, task)| map.serialize_entry(&id, task))?;
        map.end()
    }
}
