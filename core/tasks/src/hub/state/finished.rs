//! The finished tasks of a hub, in the order in which they ended.

use std::collections::VecDeque;
use std::sync::Arc;

use serde::ser::SerializeSeq;
use serde::{Deserialize, Serialize, Serializer};

use crate::hub::entry::TaskId;

const PAGE_LEN: usize = 1024;

/// The ids of finished tasks, oldest first, encoded as a list. Clones share its pages, because each checkpoint clones millions of ids.
#[derive(Clone, Debug, Default, Deserialize, Eq)]
#[serde(from = "Vec<TaskId>")]
pub(in crate::hub) struct FinishedTasks {
    /// The pages of ids. All but the last one are full.
    pages: VecDeque<Arc<Vec<TaskId>>>,
    /// The number of tasks of the first page that have left the queue.
    popped: usize,
}

impl FinishedTasks {
    pub(in crate::hub) fn len(&self) -> usize {
        self.pages.back().map_or(0, |last| (self.pages.len() - 1) * PAGE_LEN + last.len() - self.popped)
    }

    pub(in crate::hub) fn push_back(&mut self, task: TaskId) {
        match self.pages.back_mut().filter(|last| last.len() < PAGE_LEN) {
            Some(last) => Arc::make_mut(last).push(task),
            None => self.pages.push_back(Arc::new(vec![task])),
        }
    }

    pub(in crate::hub) fn pop_front(&mut self) -> Option<TaskId> {
        let task = *self.pages.front()?.get(self.popped)?;
        self.popped = (self.popped + 1) % PAGE_LEN;
        if self.popped == 0 {
            self.pages.pop_front();
        }
        Some(task)
    }

    pub(in crate::hub) fn iter_from(&self, count: usize) -> impl Iterator<Item = &TaskId> {
        let at = self.popped.saturating_add(count);
        self.pages.iter().skip(at / PAGE_LEN).flat_map(|page| page.iter()).skip(at % PAGE_LEN)
    }
}

impl PartialEq for FinishedTasks {
    fn eq(&self, other: &Self) -> bool {
        self.iter_from(0).eq(other.iter_from(0))
    }
}

impl From<Vec<TaskId>> for FinishedTasks {
    fn from(tasks: Vec<TaskId>) -> Self {
        Self { pages: tasks.chunks(PAGE_LEN).map(|page| Arc::new(page.to_vec())).collect(), popped: 0 }
    }
}

impl Serialize for FinishedTasks {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut list = serializer.serialize_seq(Some(self.len()))?;
        self.iter_from(0).try_for_each(|task| list.serialize_element(task))?;
        list.end()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_behaves_and_is_encoded_like_a_plain_queue() {
        let (mut queue, mut model, mut tasks) =
            (FinishedTasks::default(), VecDeque::new(), (0..).map(TaskId));
        for (pushes, pops) in [(3, 5), (PAGE_LEN - 3, PAGE_LEN), (3 * PAGE_LEN, 7), (9, PAGE_LEN)] {
            for task in tasks.by_ref().take(pushes) {
                queue.push_back(task);
                model.push_back(task);
            }
            (0..pops).for_each(|_| assert_eq!(queue.pop_front(), model.pop_front()));
            assert!(queue.iter_from(PAGE_LEN - 2).eq(model.iter().skip(PAGE_LEN - 2)));
            let bytes = postcard::to_vec(&model).unwrap();
            assert_eq!(postcard::to_vec(&queue).unwrap(), bytes);
            assert_eq!(postcard::from_bytes::<FinishedTasks>(&bytes).unwrap(), queue);
        }
    }
}
