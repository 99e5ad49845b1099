//! The other members of a replica, or its neighbours.
#![expect(
    clippy::disallowed_types,
    reason = "the lazy list follows from the other fields, so no step can notice it"
)]

use std::sync::OnceLock;

use seedbed_contract::NodeId;
use serde::{Serialize, Serializer};

/// Nodes in ascending order. It is encoded as their list.
#[derive(Clone, Debug)]
pub(crate) enum NodeSet {
    /// If each replica of a large simulation had a list of all others, searches in these would take much of the time.
    AllOthers {
        /// The number of nodes in the set.
        len: u32,
        /// The number that is left out.
        except: NodeId,
        /// The list, once somebody has asked for it.
        listed: OnceLock<Vec<NodeId>>,
    },
    Listed(Vec<NodeId>),
}

impl NodeSet {
    /// The nodes with numbers below `nodes`, except for one.
    pub(crate) fn all_others(nodes: u32, except: NodeId) -> Self {
        Self::AllOthers { len: nodes - u32::from(except.0 < nodes), except, listed: OnceLock::new() }
    }

    pub(crate) fn len(&self) -> usize {
        match self {
            Self::AllOthers { len, .. } => *len as usize,
            Self::Listed(nodes) => nodes.len(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The node with this rank, which must be less than the length.
    pub(crate) fn nth(&self, rank: usize) -> NodeId {
        debug_assert!(rank < self.len());
        match self {
            Self::AllOthers { except, .. } => NodeId(rank as u32 + u32::from(rank as u32 >= except.0)),
            Self::Listed(nodes) => nodes[rank],
        }
    }

    /// The number of nodes with a lower number than this one.
    pub(crate) fn rank_of(&self, node: NodeId) -> usize {
        match self {
            Self::AllOthers { len, except, .. } => (node.0 - u32::from(node > *except)).min(*len) as usize,
            Self::Listed(nodes) => nodes.partition_point(|other| *other < node),
        }
    }

    pub(crate) fn contains(&self, node: NodeId) -> bool {
        let rank = self.rank_of(node);
        rank < self.len() && self.nth(rank) == node
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = NodeId> + Clone {
        self.iter_from(0)
    }

    pub(crate) fn iter_from(&self, rank: usize) -> impl Iterator<Item = NodeId> + Clone {
        (rank..self.len()).map(|rank| self.nth(rank))
    }

    pub(crate) fn to_vec(&self) -> Vec<NodeId> {
        self.iter().collect()
    }

    pub(crate) fn as_slice(&self) -> &[NodeId] {
        match self {
            Self::AllOthers { listed, .. } => listed.get_or_init(|| self.to_vec()),
            Self::Listed(nodes) => nodes,
        }
    }
}

impl FromIterator<NodeId> for NodeSet {
    fn from_iter<I: IntoIterator<Item = NodeId>>(nodes: I) -> Self {
        let mut nodes: Vec<NodeId> = nodes.into_iter().collect();
        nodes.sort_unstable();
        nodes.dedup();
        Self::Listed(nodes)
    }
}

impl Serialize for NodeSet {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.iter())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms_act_and_are_encoded_like_the_list() {
        for (nodes, except) in (0..5).flat_map(|nodes| (0..7).map(move |except| (nodes, NodeId(except)))) {
            let list: Vec<NodeId> = (0..nodes).map(NodeId).filter(|node| *node != except).collect();
            for set in [NodeSet::all_others(nodes, except), list.iter().rev().copied().collect()] {
                assert_eq!(set.as_slice(), list);
                assert_eq!(postcard::to_vec(&set).unwrap(), postcard::to_vec(&list).unwrap());
                for node in (0..8).map(NodeId) {
                    assert_eq!(set.contains(node), list.contains(&node));
                    assert_eq!(set.rank_of(node), list.iter().filter(|other| **other < node).count());
                }
            }
        }
    }
}
