//! Finished tasks in encoded form, which takes a quarter of their memory. They are decoded when they are read.

#![expect(
    clippy::disallowed_types,
    reason = "the cell is no global, and only caches what the bytes of its page say"
)]

use std::borrow::Cow;
use std::sync::OnceLock;

use seedbed_contract::encoded::Encoded;
use serde::{Serialize, Serializer};

use super::Task;
use crate::hub::TaskHistory;

/// A full page of [`Tasks`](super::tasks::Tasks), all of them finished.
#[derive(Debug)]
pub(super) struct PackedTasks {
    /// The encoding of each task, followed by that of its history.
    bytes: Box<[u8]>,
    ends: Box<[EndOffsets]>,
    /// The decoded tasks, cached by the first request for a reference to one of them.
    decoded: OnceLock<Box<[Task]>>,
}

/// The offsets at which the encodings of a task and of its history end.
#[derive(Clone, Copy, Debug)]
struct EndOffsets {
    task: u32,
    history: u32,
}

/// A task or its history, as a value or in encoded form. Both have the same encoding.
#[derive(Debug)]
pub(in crate::hub) enum MaybePacked<'a, T> {
    Value(&'a T),
    Packed { value: &'a [u8], history: &'a [u8] },
}

impl<T> Clone for MaybePacked<'_, T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for MaybePacked<'_, T> {}

impl PackedTasks {
    /// Encodes the tasks. Returns `None` if the encoding has 4 GiB or more.
    pub(super) fn pack<'a>(tasks: impl Iterator<Item = &'a Task>) -> Option<Self> {
        let mut bytes = Vec::new();
        let mut ends = Vec::new();
        for task in tasks {
            bytes = postcard::serialize_with_flavor(task, bytes).ok()?;
            let end_of_task = u32::try_from(bytes.len()).ok()?;
            bytes = postcard::serialize_with_flavor(&task.history, bytes).ok()?;
            ends.push(EndOffsets { task: end_of_task, history: u32::try_from(bytes.len()).ok()? });
        }
        Some(Self { bytes: bytes.as_slice().into(), ends: ends.into(), decoded: OnceLock::new() })
    }

    pub(super) fn stored(&self, at: usize) -> MaybePacked<'_, Task> {
        let start = at.checked_sub(1).map_or(0, |before| self.ends[before].history) as usize;
        let task_end = self.ends[at].task as usize;
        let history_end = self.ends[at].history as usize;
        MaybePacked::Packed {
            value: &self.bytes[start..task_end],
            history: &self.bytes[task_end..history_end],
        }
    }

    pub(super) fn decode(&self) -> impl Iterator<Item = Task> {
        (0..self.ends.len()).map(|at| self.stored(at).load().into_owned())
    }

    /// The task at this offset. The first call decodes the whole page, which then stays in memory.
    pub(super) fn get(&self, at: usize) -> &Task {
        &self.decoded.get_or_init(|| self.decode().collect())[at]
    }
}

impl<'a> MaybePacked<'a, Task> {
    /// The task as a value. A packed one is decoded for the caller, and not cached.
    pub(in crate::hub) fn load(self) -> Cow<'a, Task> {
        const DECODE_EXPECT_MESSAGE: &str = "a hub can read what it has encoded";
        match self {
            Self::Value(task) => Cow::Borrowed(task),
            Self::Packed { value, history } => {
                let history = postcard::from_bytes(history).expect(DECODE_EXPECT_MESSAGE);
                Cow::Owned(Task { history, ..postcard::from_bytes(value).expect(DECODE_EXPECT_MESSAGE) })
            }
        }
    }

    pub(in crate::hub) fn as_open_task(self) -> Option<&'a Task> {
        match self {
            Self::Value(task) if !task.stage.is_final() => Some(task),
            _ => None,
        }
    }

    pub(in crate::hub) const fn history(self) -> MaybePacked<'a, TaskHistory> {
        match self {
            Self::Value(task) => MaybePacked::Value(&task.history),
            Self::Packed { history, .. } => MaybePacked::Packed { value: history, history },
        }
    }
}

impl<T: Serialize> Serialize for MaybePacked<'_, T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Value(value) => value.serialize(serializer),
            Self::Packed { value, .. } => Encoded(value).serialize(serializer),
        }
    }
}
