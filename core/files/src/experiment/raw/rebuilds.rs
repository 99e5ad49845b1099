//! The tables `orders` and `reads`: what the leader wanted copied, and what nodes sent for that.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::raw::{RawTable, Rows};
use seedbed_contract::{BlobId, BlobState, NodeId};

use super::{World, name_of};
use crate::{Files, Location, Message, NodeState, wire};

const ORDERS: RawTable = RawTable::new("orders", &["at_ns", "node", "chunk", "bytes", "present"]);
const READS: RawTable = RawTable::new("reads", &["at_ns", "from", "node", "chunk", "bytes"]);
pub(super) const TABLES: [RawTable; 2] = [ORDERS, READS];

#[derive(Default)]
pub(super) struct Rebuilds {
    /// The shards that nodes are to get from the node that decodes their chunk, with that node and their length.
    passed_on: OrderedMap<(NodeId, BlobId), (NodeId, u32)>,
}

impl Rebuilds {
    pub(super) fn on_sent(
        &mut self,
        from: NodeId,
        to: NodeId,
        message: &Message,
        view: World<'_>,
        rows: &mut dyn Rows,
    ) {
        let Some(sender) = view.state(from) else { return };
        match message {
            Message::Copy(chunks) => self.on_orders(sender, to, chunks, view, rows),
            Message::Fetched(id) | Message::FetchedPiece(crate::Piece { id, offset: 0, .. }) => {
                if view.state(to).is_some_and(|receiver| receiver.inventory.is_copying(*id))
                    && view.blob(from, *id).is_none_or(|state| state == BlobState::Intact)
                    && let Some(held) = sender.inventory.chunks.get(id)
                {
                    write_read(from, to, *id, held.length, view, rows);
                }
            }
            _ => {}
        }
    }

    pub(super) fn on_stored(&mut self, id: BlobId, node: NodeId, view: World<'_>, rows: &mut dyn Rows) {
        if let Some((from, length)) = self.passed_on.remove(&(node, id)) {
            write_read(from, node, id, length, view, rows);
        }
    }

    fn on_orders(
        &mut self,
        leader: &Files,
        to: NodeId,
        chunks: &[Location],
        view: World<'_>,
        rows: &mut dyn Rows,
    ) {
        for (chunk, further) in wire::orders(chunks) {
            let present =
                leader.log.machine().layout().count(&chunk.holders, |it| it.state != NodeState::Out);
            let name = name_of(chunk.id);
            for &node in [to].iter().chain(further) {
                rows.write(
                    &ORDERS,
                    &[
                        view.now().into(),
                        node.into(),
                        name.as_str().into(),
                        chunk.length.into(),
                        present.into(),
                    ],
                );
            }
            self.passed_on.remove(&(to, chunk.id));
            self.passed_on.extend(further.iter().map(|node| ((*node, chunk.id), (to, chunk.length))));
        }
    }
}

fn write_read(from: NodeId, to: NodeId, id: BlobId, length: u32, view: World<'_>, rows: &mut dyn Rows) {
    rows.write(
        &READS,
        &[view.now().into(), from.into(), to.into(), name_of(id).as_str().into(), length.into()],
    );
}
