//! The orderly stop of a worker.
//!
//! ```text
//! node: drain --> worker ends its runs, and delivers its results
//!                 worker: Shutdown --> hub: Refused --> the node gets its reply, and stops
//! ```
//!
//! If no hub hears that, the next life registers with the tag [`AFTER_SHUTDOWN`].

use seedbed_contract::{CommandId, NodeId};
use seedbed_core_log as replication;

use super::hub_node::{HubNode, node};
use super::messages::{Command, Message, Query, Reply, Timer};
use super::{Cluster, Cx};
use crate::hub::{CopyId, Event};
use crate::trust::Identity;

/// The tag of a worker whose last life has stopped in order. The hub removes it.
pub const AFTER_SHUTDOWN: &str = "seedbed:after-shutdown";

/// The timer with which a simulated node leaves in order. [`Timer`] is frozen, so this one has the number of no copy.
pub(super) const LEAVE: Timer = Timer::Fetched(CopyId(u64::MAX - 2));

/// Makes a node end its runs, and take no more in this life. [`Command`] is frozen, so this is one that all releases refuse.
#[must_use]
pub const fn drain_command() -> Command {
    Command::Log(replication::Command::ReadLocal(Query::Workers))
}

pub(super) const fn is_drain(command: &Command) -> bool {
    matches!(command, Command::Log(replication::Command::ReadLocal(Query::Workers)))
}

impl Cluster {
    /// `client` is the command that waits for the end.
    pub(super) fn drain(&mut self, client: Option<CommandId>, cx: &mut Cx<'_>) {
        if let Self::Hub(hub_node) = self {
            hub_node.is_draining = true;
        }
        match self.worker_mut() {
            Some(worker) => worker.drain(client, cx),
            None => client.into_iter().for_each(|id| cx.reply_now(id, Reply::Cancelled)),
        }
    }
}

impl HubNode {
    pub(super) fn on_shutdown(&mut self, from: NodeId, worker: Identity, begun: u64, cx: &mut Cx<'_>) {
        if node(worker) != from || !self.hears_workers(cx) || !self.hub().rules().counts_shutdowns() {
            return;
        }
        if self.log.machine().life(worker) == Some(begun) {
            self.change(vec![Event::shutdown(worker, begun)], cx);
        } else {
            cx.send_now(from, Message::Refused { worker, is_barred: false });
        }
    }
}
