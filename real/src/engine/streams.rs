//! The numbers of commands in a real run.
//!
//! A host numbers its commands by itself, and hands only the first reply to whoever has asked. A stateful client takes any
//! number of replies, so it gets those that the run observes. This file tells whose they are. Probes, too, know a
//! command by its client's number, as they do in the simulator.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};

use seedbed_contract::{CommandId, NodeId};

/// The commands of all clients.
#[derive(Default)]
pub(crate) struct Streams {
    /// Those that their nodes have not taken yet, by the node and the fingerprint of the command.
    on_their_way: BTreeMap<(NodeId, u64), VecDeque<CommandId>>,
    /// The client's number for the host's number.
    taken: BTreeMap<(NodeId, CommandId), CommandId>,
}

impl Streams {
    pub(crate) fn sent(&mut self, node: NodeId, fingerprint: u64, id: CommandId) {
        self.on_their_way.entry((node, fingerprint)).or_default().push_back(id);
    }

    /// Whether a client has sent such a command, and its node has not taken it yet.
    pub(crate) fn is_on_its_way(&self, node: NodeId, fingerprint: u64) -> bool {
        self.on_their_way.contains_key(&(node, fingerprint))
    }

    /// A command has found no node.
    pub(crate) fn refused(&mut self, id: CommandId) {
        self.on_their_way.retain(|_, equal| {
            equal.retain(|other| *other != id);
            !equal.is_empty()
        });
    }

    /// A node takes a command, under its own number. Equal commands can take each other's place.
    pub(crate) fn arrived(&mut self, node: NodeId, fingerprint: u64, own: CommandId) -> CommandId {
        if let Entry::Occupied(mut equal) = self.on_their_way.entry((node, fingerprint)) {
            self.taken.extend(equal.get_mut().pop_front().map(|id| ((node, own), id)));
            if equal.get().is_empty() {
                equal.remove();
            }
        }
        self.id_of(node, own)
    }

    /// The number under which the run knows a command. No two commands have the same one, although two hosts may use it.
    pub(crate) fn id_of(&self, node: NodeId, own: CommandId) -> CommandId {
        const OF_HOST: u64 = 1 << 63;
        const NODE_SHIFT: u32 = 53;
        self.taken
            .get(&(node, own))
            .copied()
            .unwrap_or(CommandId(OF_HOST | u64::from(node.0) << NODE_SHIFT ^ own.0))
    }

    /// The commands that were on their way to an earlier life never arrive.
    pub(crate) fn restart(&mut self, node: NodeId) {
        self.on_their_way.retain(|(other, _), _| *other != node);
    }
}
