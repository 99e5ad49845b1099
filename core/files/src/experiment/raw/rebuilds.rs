//! The tables `orders` and `reads`: what the leader wanted copied, and what nodes sent for that.

use seedbed_contract::raw::{RawTable, Rows};
use seedbed_contract::{BlobState, NodeId};

use super::{World, name_of};
use crate::{Message, NodeState};

const ORDERS: RawTable = RawTable::new("orders", &["at_ns", "node", "chunk", "bytes", "present"]);
const READS: RawTable = RawTable::new("reads", &["at_ns", "from", "node", "chunk", "bytes"]);
pub(super) const TABLES: [RawTable; 2] = [ORDERS, READS];

pub(super) fn on_sent(from: NodeId, to: NodeId, message: &Message, view: World<'_>, rows: &mut dyn Rows) {
    let Some(sender) = view.state(from) else { return };
    let now = view.now();
    match message {
        Message::Copy(chunks) => {
            let nodes = &sender.log.machine().layout().nodes;
            let is_present =
                |holder: &&NodeId| nodes.get(*holder).is_some_and(|it| it.state != NodeState::Out);
            for chunk in chunks {
                let (name, present) = (name_of(chunk.id), chunk.holders.iter().filter(is_present).count());
                rows.write(
                    &ORDERS,
                    &[now.into(), to.into(), name.as_str().into(), chunk.length.into(), present.into()],
                );
            }
        }
        Message::Fetched(id) => {
            if view.state(to).is_some_and(|receiver| receiver.inventory.is_copying(*id))
                && view.blob(from, *id).is_none_or(|state| state == BlobState::Intact)
                && let Some(held) = sender.inventory.chunks.get(id)
            {
                let name = name_of(*id);
                rows.write(
                    &READS,
                    &[now.into(), from.into(), to.into(), name.as_str().into(), held.length.into()],
                );
            }
        }
        _ => {}
    }
}
