//! Finds the client of each job. The hub's log does not name it, so a submission is known by its user and its first call.

use std::collections::VecDeque;

use bytes::Bytes;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::run_event::Sender;
use seedbed_contract::{Duration, Time};

use crate::cluster::Command;
use crate::hub::{Hub, Rerun, TaskId, UserId};

/// The submissions that have reached a node, and that no hub has accepted yet.
#[derive(Clone, Debug, Default)]
pub(super) struct Senders(OrderedMap<(UserId, Bytes), VecDeque<Client>>);

/// The client of one submission.
#[derive(Clone, Copy, Debug)]
pub(super) struct Client {
    /// The position of its `[[workload]]`.
    pub(super) workload: u32,
    /// When it has sent the submission.
    pub(super) sent: Time,
    /// The time that a reply takes to it.
    pub(super) way_back: Duration,
}

impl Senders {
    pub(super) fn note(&mut self, command: &Command, sender: Sender, now: Time) {
        let (Command::Submit { user, tasks, .. }
        | Command::SubmitOnce { user, tasks, .. }
        | Command::Rerun { user, rerun: Rerun { tasks, .. } }
        | Command::SubmitProfiled { user, tasks, .. }) = command
        else {
            return;
        };
        let Some(first) = tasks.first() else { return };
        let sent = Time(now.0.saturating_sub(sender.way_there.as_nanos()));
        let clients = self.0.entry((*user, first.call.argument())).or_default();
        clients.push_back(Client { workload: sender.workload, sent, way_back: sender.way_back });
    }

    /// The client of the job that begins with this task; none if it is of no workload.
    pub(super) fn take(&mut self, first: TaskId, hub: &Hub) -> Option<Client> {
        let task = hub.task(first)?;
        let key = (task.user, task.spec.call.argument());
        let mut clients = self.0.remove(&key)?;
        let client = clients.pop_front();
        if !clients.is_empty() {
            self.0.insert(key, clients);
        }
        client
    }
}
