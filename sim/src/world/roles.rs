//! An index of the nodes that have a role, so that a client of a large cluster need not look at all nodes for each command.

use seedbed_contract::{NodeId, Protocol};

use super::World;
use crate::fault::Scene;

/// Up to this many nodes, a look at all of them costs less than the index.
const SCANNED_MAX: u32 = 32;

/// The nodes of some roles. Only a node's steps, its start, its stop and its leave change its role.
#[derive(Clone, Debug)]
pub(super) struct RoleIndex {
    roles: Vec<Holders>,
    /// The nodes whose roles may have changed since the last update.
    stale: Vec<NodeId>,
    /// For each node, whether it is in `stale`.
    is_stale: Vec<bool>,
}

#[derive(Clone, Debug)]
struct Holders {
    role: String,
    /// The nodes that have the role, in ascending order, without second twins.
    nodes: Vec<NodeId>,
}

impl RoleIndex {
    #[inline(never)]
    fn mark(&mut self, node: NodeId) {
        if let Some(is_stale) = self.is_stale.get_mut(node.0 as usize)
            && !std::mem::replace(is_stale, true)
        {
            self.stale.push(node);
        }
    }
}

impl<P: Protocol> World<P> {
    /// Notes that the role of a node may change.
    #[inline(always)]
    pub(super) fn touch_role(&mut self, node: NodeId) {
        if let Some(index) = &mut self.role_index {
            index.mark(node);
        }
    }

    /// Brings the index up to date, and adds this role to it.
    #[doc(hidden)]
    pub fn index_role(&mut self, role: &str) {
        let nodes = self.setup.nodes;
        if nodes <= SCANNED_MAX {
            return;
        }
        let mut index = self.role_index.take().unwrap_or_else(|| {
            Box::new(RoleIndex {
                roles: Vec::new(),
                stale: Vec::new(),
                is_stale: vec![false; nodes as usize],
            })
        });
        for node in index.stale.drain(..) {
            index.is_stale[node.0 as usize] = false;
            let present = self.role(node);
            for Holders { role, nodes } in &mut index.roles {
                match nodes.binary_search(&node) {
                    Ok(position) if role != present => drop(nodes.remove(position)),
                    Err(position) if role == present => nodes.insert(position, node),
                    _ => {}
                }
            }
        }
        if index.roles.iter().all(|holders| holders.role != role) {
            index.roles.push(Holders { role: role.into(), nodes: self.scan_for_role(role) });
        }
        self.role_index = Some(index);
    }

    /// The nodes that have this role, without second twins.
    pub(super) fn holders_of_role(&self, role: &str) -> Vec<NodeId> {
        let current = self.role_index.as_ref().filter(|index| index.stale.is_empty());
        match current.and_then(|index| index.roles.iter().find(|holders| holders.role == role)) {
            Some(holders) => holders.nodes.clone(),
            None => self.scan_for_role(role),
        }
    }

    fn scan_for_role(&self, role: &str) -> Vec<NodeId> {
        (0..self.setup.nodes).map(NodeId).filter(|node| self.role(*node) == role).collect()
    }
}
