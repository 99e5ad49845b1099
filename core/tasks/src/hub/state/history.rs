//! Times of day, reasons of failures, and the idempotency keys of submissions. No choice of a worker depends on them.
//!
//! Checkpoints store them after the main state, because checkpoints of earlier versions end there.

use std::sync::Arc;

use seedbed_contract::Time;
use seedbed_contract::ordered::SharedMap;
use serde::{Deserialize, Serialize};

use super::State;
use crate::dag::Edge;
use crate::hub::entry::{RequestError, Spec, TaskId, UserId};
use crate::hub::lifecycle::stage::TaskStage;

/// The maximum number of submissions whose keys the hub remembers.
pub(crate) const KEYS_MAX: usize = 100_000;
/// The maximum length of a failure's reason, in bytes.
pub(crate) const REASON_BYTES_MAX: usize = 300;

/// The history of a task. Times are those of the wall clock, and zero if they are unknown.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct TaskHistory {
    /// The time at which the hub accepted the task.
    pub submitted: Time,
    /// The time at which a worker first got the task.
    pub started: Time,
    /// The time at which the task ended.
    pub ended: Time,
    /// Why the last computation failed, in the words of the service.
    pub error: Option<Box<str>>,
}

impl TaskHistory {
    /// Records the time of the task's first start or of its end, if the new stage is one of these.
    pub(in crate::hub) fn record_stage(&mut self, stage: TaskStage, now: Time) {
        match stage {
            TaskStage::Running if self.started == Time::ZERO => self.started = now,
            _ if stage.is_final() => self.ended = now,
            _ => {}
        }
    }

    pub(in crate::hub) fn set_error(&mut self, reason: &str) {
        self.error = Some(reason[..reason.floor_char_boundary(REASON_BYTES_MAX)].into());
    }
}

/// The recent submissions by their idempotency keys, so that a repeated one gets its earlier reply.
#[derive(Clone, Debug, Default, Eq)]
pub(in crate::hub) struct Submissions {
    known: SharedMap<SubmissionKey, Submission>,
    /// The keys under consecutive numbers, oldest first.
    order: SharedMap<usize, SubmissionKey>,
}

impl PartialEq for Submissions {
    fn eq(&self, other: &Self) -> bool {
        self.iter_from(0).eq(other.iter_from(0))
    }
}

pub(in crate::hub) type SubmissionKey = (UserId, Arc<str>);

#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct Submission {
    first: TaskId,
    count: u32,
    /// A hash of the tasks and their dependencies.
    content: [u8; 32],
}

fn content_hash(tasks: &[Spec], edges: &[Edge]) -> [u8; 32] {
    // Writing to memory fails only if there is none left.
    *blake3::hash(&postcard::to_vec(&(tasks, edges)).unwrap_or_default()).as_bytes()
}

impl Submissions {
    /// The first task and the task count of the user's earlier submission under this key. Fails if that submission had other content.
    pub(in crate::hub) fn find(
        &self,
        user: UserId,
        key: &str,
        (tasks, edges): (&[Spec], &[Edge]),
    ) -> Result<Option<(TaskId, u32)>, RequestError> {
        match self.known.get(&(user, key.into())) {
            None => Ok(None),
            Some(known) if known.content == content_hash(tasks, edges) => {
                Ok(Some((known.first, known.count)))
            }
            Some(_) => Err(RequestError::KeyReused),
        }
    }

    /// Remembers a submission, and forgets the oldest one if there are too many.
    pub(in crate::hub) fn remember(
        &mut self,
        user: UserId,
        key: &str,
        first: TaskId,
        (tasks, edges): (&[Spec], &[Edge]),
    ) {
        let submission = Submission { first, count: tasks.len() as u32, content: content_hash(tasks, edges) };
        self.insert((user, key.into()), submission);
    }

    /// Iterates over the submissions, oldest first, skipping `place` of them.
    pub(in crate::hub) fn iter_from(
        &self,
        place: usize,
    ) -> impl Iterator<Item = (&SubmissionKey, &Submission)> {
        let rest = self.order.range(&self.oldest_index().saturating_add(place));
        rest.filter_map(|(_, key)| Some((key, self.known.get(key)?)))
    }

    fn oldest_index(&self) -> usize {
        self.order.first_key().copied().unwrap_or_default()
    }

    pub(in crate::hub) fn insert(&mut self, key: SubmissionKey, submission: Submission) {
        if self.order.len() == KEYS_MAX
            && let Some(oldest) = self.order.remove(&self.oldest_index())
        {
            self.known.remove(&oldest);
        }
        self.order.insert(self.oldest_index() + self.order.len(), key.clone());
        self.known.insert(key, submission);
    }
}

impl State {
    /// The current time by the wall clock; zero if it is unknown.
    pub(in crate::hub) fn wall_clock(&self) -> Time {
        if self.epoch == Time::ZERO { Time::ZERO } else { Time(self.epoch.0.saturating_add(self.now.0)) }
    }
}
