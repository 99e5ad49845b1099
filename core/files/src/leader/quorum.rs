//! The write quorum of a store that has a single node.
//!
//! The leader changes the quorum with an [`Entry::Rules`], which all versions apply alike. It decides by the members alone,
//! never by which of them are up. The wanted number of copies stays, so repair makes the others when nodes join.

use std::sync::Arc;

use seedbed_contract::NodeId;

use crate::{Cx, Entry, Files, Rules};

impl Files {
    /// Whether this node is the only voter, and the only node that is meant to store chunks. Retired nodes have the weight 0.
    fn is_only_node(&self, me: NodeId) -> bool {
        let members = self.log.members();
        let parameters = &self.config.parameters;
        let nodes = &self.log.machine().chunks.layout.nodes;
        if members.voters.len() > 1 || members.is_joint() || self.config.code.is_some() {
            return false;
        }
        // After a start, the catalogue may lack nodes until the log is applied up to this node's registration.
        let is_current =
            nodes.get(&me).is_some_and(|own| Some(own.incarnation) == self.reporting.incarnation);
        // A growing store counts a node from its first start on. Any other store expects all its configured nodes.
        let are_all_known = parameters.growing
            || nodes.len() >= usize::from(parameters.copies)
                && self.peers.iter().all(|peer| nodes.contains_key(peer));
        is_current
            && are_all_known
            && nodes.iter().all(|(node, known)| *node == me || known.assignment.weight == 0)
    }

    /// Proposes the write quorum that fits the members, if this node leads and the catalogue has another one.
    pub(crate) fn adjust_write_quorum(&mut self, cx: &mut Cx<'_>) {
        let is_only_node = self.is_only_node(cx.me);
        let Some(coordinator) = &mut self.coordinator else { return };
        let configured = self.config.parameters.rules();
        let wanted = if is_only_node { 1 } else { configured.write_quorum };
        let is_due = match coordinator.proposed_quorum {
            // Each term begins with the configured rules.
            None => wanted != configured.write_quorum,
            // A proposal may still be under way, or a full disk may have refused it.
            Some(proposed) => wanted != proposed || wanted != self.log.machine().chunks.layout.write_quorum,
        };
        if is_due {
            coordinator.proposed_quorum = Some(wanted);
            let entry = Arc::new(Entry::Rules(Rules { write_quorum: wanted, ..configured }));
            self.with_log(|log, cx| log.change(entry, cx), cx);
        }
    }
}
