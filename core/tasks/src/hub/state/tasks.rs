//! The tasks that a hub remembers, by their numbers.
//!
//! The hub assigns numbers in sequence, and forgets tasks in about the same order. So tasks are stored in pages of consecutive numbers. The
//! time to find a task depends only on the number of pages. A page is removed with its last task.

use std::collections::VecDeque;
use std::ops::{Index, RangeFrom};
use std::sync::Arc;

use seedbed_contract::ordered::{OrderedMap, SharedMap};
use serde::{Deserialize, Serialize, Serializer};

use super::Task;
use super::packed_tasks::{MaybePacked, PackedTasks};
use crate::hub::entry::TaskId;

const PAGE_LEN: u64 = 128;
/// The number of finished pages that stay unpacked, because tasks that have just ended are still read.
const UNPACKED_PAGES: usize = 2;

/// A page of tasks with consecutive numbers. Clones of a hub share the pages that have not changed.
#[derive(Clone, Debug)]
enum Page {
    Plain(Arc<[Option<Box<Task>>]>),
    Packed(Arc<PackedTasks>),
}

impl Page {
    fn stored(&self, at: usize) -> Option<MaybePacked<'_, Task>> {
        match self {
            Self::Plain(tasks) => tasks[at].as_deref().map(MaybePacked::Value),
            Self::Packed(tasks) => Some(tasks.stored(at)),
        }
    }

    /// The page's task slots, for writing. A packed page is unpacked first.
    fn slots_mut(&mut self) -> &mut [Option<Box<Task>>] {
        if let Self::Packed(tasks) = self {
            *self = Self::Plain(tasks.decode().map(|task| Some(Box::new(task))).collect());
        }
        let Self::Plain(tasks) = self else { unreachable!("it was just decoded") };
        Arc::make_mut(tasks)
    }
}

/// A paged map from numbers to tasks, which is encoded as a plain map.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(from = "OrderedMap<TaskId, Task>")]
pub(in crate::hub) struct Tasks {
    pages: SharedMap<u64, Page>,
    len: usize,
    /// The number of [finished](Self::record_finished) tasks in each page that has open ones, too.
    finished_counts: OrderedMap<u64, u64>,
    /// The pages that wait to be packed, the oldest first.
    finished_pages: VecDeque<u64>,
}

const fn page_and_offset(id: TaskId) -> (u64, usize) {
    (id.0 / PAGE_LEN, (id.0 % PAGE_LEN) as usize)
}

impl Tasks {
    pub(in crate::hub) const fn len(&self) -> usize {
        self.len
    }

    pub(in crate::hub) fn get(&self, id: &TaskId) -> Option<&Task> {
        let (page, at) = page_and_offset(*id);
        match self.pages.get(&page)? {
            Page::Plain(tasks) => tasks[at].as_deref(),
            Page::Packed(tasks) => Some(tasks.get(at)),
        }
    }

    /// The task, unless it has finished. Unlike [`get`](Self::get), this never decodes a page, so it suits old timeouts.
    pub(in crate::hub) fn get_open(&self, id: &TaskId) -> Option<&Task> {
        let (page, at) = page_and_offset(*id);
        self.pages.get(&page)?.stored(at)?.as_open_task()
    }

    pub(in crate::hub) fn get_mut(&mut self, id: &TaskId) -> Option<&mut Task> {
        let (page, at) = page_and_offset(*id);
        self.pages.get_mut(&page)?.slots_mut()[at].as_deref_mut()
    }

    pub(in crate::hub) fn insert(&mut self, id: TaskId, task: Task) {
        let (page, at) = page_and_offset(id);
        if self.pages.get(&page).is_none() {
            self.pages.insert(page, Page::Plain((0..PAGE_LEN).map(|_| None).collect()));
        }
        let Some(page) = self.pages.get_mut(&page).map(Page::slots_mut) else { return };
        self.len += usize::from(page[at].is_none());
        page[at] = Some(Box::new(task));
    }

    pub(in crate::hub) fn remove(&mut self, id: TaskId) -> Option<Task> {
        let (number, at) = page_and_offset(id);
        let page = self.pages.get_mut(&number)?.slots_mut();
        let task = page[at].take()?;
        self.len -= 1;
        if page.iter().all(Option::is_none) {
            self.pages.remove(&number);
        }
        Some(*task)
    }

    /// Counts a task that has finished, and packs a page whose tasks have all finished a while ago.
    pub(in crate::hub) fn record_finished(&mut self, id: TaskId) {
        let (number, _) = page_and_offset(id);
        let count = self.finished_counts.entry(number).or_default();
        *count += 1;
        if *count < PAGE_LEN {
            return;
        }
        self.finished_counts.remove(&number);
        self.finished_pages.push_back(number);
        if self.finished_pages.len() > UNPACKED_PAGES
            && let Some(page) = self.finished_pages.pop_front().and_then(|oldest| self.pages.get_mut(&oldest))
            && let Page::Plain(tasks) = page
            // The hub may have forgotten some of them meanwhile.
            && tasks.iter().all(|task| task.as_ref().is_some_and(|task| task.stage.is_final()))
            && let Some(packed) = PackedTasks::pack(tasks.iter().filter_map(Option::as_deref))
        {
            *page = Page::Packed(Arc::new(packed));
        }
    }

    /// Removes the first thousand tasks or so. Returns whether none is left.
    pub(in crate::hub) fn drop_first_pages(&mut self) -> bool {
        for _ in 0..1024 / PAGE_LEN {
            let Some(first) = self.pages.first_key().copied() else { break };
            let count = |page: Page| (0..PAGE_LEN as usize).filter_map(|at| page.stored(at)).count();
            self.len -= self.pages.remove(&first).map_or(0, count);
        }
        self.pages.is_empty()
    }

    pub(in crate::hub) fn iter(&self) -> impl Iterator<Item = (TaskId, MaybePacked<'_, Task>)> {
        self.range(TaskId(0)..)
    }

    pub(in crate::hub) fn range(
        &self,
        from: RangeFrom<TaskId>,
    ) -> impl Iterator<Item = (TaskId, MaybePacked<'_, Task>)> {
        let (first, at) = page_and_offset(from.start);
        self.pages.range(&first).flat_map(move |(number, page)| {
            let skipped = if *number == first { at } else { 0 };
            (skipped..PAGE_LEN as usize)
                .filter_map(move |at| Some((TaskId(number * PAGE_LEN + at as u64), page.stored(at)?)))
        })
    }
}

/// Compares the tasks, whether or not they are packed.
impl PartialEq for Tasks {
    fn eq(&self, other: &Self) -> bool {
        self.iter().map(|(id, task)| (id, task.load())).eq(other.iter().map(|(id, task)| (id, task.load())))
    }
}

impl Eq for Tasks {}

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
        self.iter().try_for_each(|(id, task)| map.serialize_entry(&id, &task))?;
        map.end()
    }
}
