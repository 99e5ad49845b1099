//! The orderly stop of a worker.
//!
//! ```text
//! node: drain --> worker ends its runs, and delivers its results
//!                 worker: Shutdown --> hub: Refused --> the node gets its reply, and stops
//! ```
//!
//! If no hub hears that, the next life tells it when it registers.

use seedbed_contract::{CommandId, NodeId};
use seedbed_sort::ColdSort;

use super::hub_node::{HubNode, node};
use super::messages::{Message, Reply};
use super::{Cluster, Cx, Parameters};
use crate::hub::encoding::tags::WorkerProperty;
use crate::hub::{Event, WORKER_TAGS_MAX};
use crate::trust::Identity;

impl Parameters {
    /// Lets the node's worker tell the hub that its last life has stopped in order.
    #[doc(hidden)]
    pub fn note_orderly_stop(&mut self) {
        for worker in self.worker.iter_mut().filter(|worker| worker.tags.len() < WORKER_TAGS_MAX) {
            worker.tags.cold_sort();
            worker.tags.dedup();
            WorkerProperty::AfterShutdown.add_to(&mut worker.tags);
        }
    }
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
            self.change(vec![Event::Shutdown { worker, begun }], cx);
        } else {
            cx.send_now(from, Message::Refused { worker, is_barred: false });
        }
    }
}
