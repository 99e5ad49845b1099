//! The node that has offloaded tasks: it gets their outputs, and answers its client.
//!
//! The hub learns of a result only after its output has returned, and its answer takes further time. If the first answer decides each
//! task, the client need not wait for that. So the origin tells it that the submission is accepted as soon as the outputs are there.

use seedbed_contract::CommandId;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};

use super::cargo::Arrived;
use crate::cluster::Cx;
use crate::cluster::messages::Reply;
use crate::hub::TaskId;
use crate::hub::data::sources::DataId;

/// The number of answered commands that an origin remembers, so that it does not answer one twice.
const ANSWERED_MAX: usize = 65_536;

#[derive(Clone, Debug, Default)]
pub(in crate::cluster) struct Origin {
    outputs: Arrived,
    /// The submissions whose clients wait, by their first tasks.
    awaited: OrderedMap<TaskId, Submission>,
    answered: OrderedSet<CommandId>,
}

#[derive(Clone, Debug)]
pub(super) struct Submission {
    pub(super) command: CommandId,
    pub(super) first: TaskId,
    pub(super) count: u32,
    /// The tasks whose outputs have not returned.
    pub(super) missing: OrderedSet<TaskId>,
}

impl Origin {
    pub(super) fn has_output(&self, id: DataId) -> bool {
        self.outputs.contains(id)
    }

    /// Waits for the outputs of a submission. Returns it if they are all there.
    pub(super) fn expect(&mut self, mut submission: Submission) -> Option<Submission> {
        submission.missing.retain(|task| !self.outputs.has_output_of(*task));
        if submission.missing.is_empty() {
            return Some(submission);
        }
        self.awaited.insert(submission.first, submission);
        None
    }

    /// Notes an output of a task. Returns the submission that it completes.
    pub(super) fn receive(&mut self, id: DataId, task: TaskId) -> Option<Submission> {
        self.outputs.insert(id);
        let (first, submission) = self.awaited.floor_mut(&task)?;
        let (first, is_complete) =
            (*first, submission.missing.remove(&task) && submission.missing.is_empty());
        if is_complete { self.awaited.remove(&first) } else { None }
    }

    /// Answers a client, unless that is done.
    pub(super) fn reply_once(&mut self, id: CommandId, reply: Reply, cx: &mut Cx<'_>) {
        if self.answered.len() >= ANSWERED_MAX {
            self.answered.pop_first();
        }
        if self.answered.insert(id) {
            cx.reply_now(id, reply);
        }
    }
}
