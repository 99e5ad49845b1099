//! The nodes that take the requests of a workload.

use std::sync::Arc;

use seedbed_contract::NodeId;
use seedbed_contract::settings::Problem;

use super::layout::fixed_without_map;
use crate::scenario::{MaelstromSpec, Scenario};

/// A set of nodes that is not empty. Only these get clients, set-up and final reads. Faults and services concern all nodes.
#[derive(Clone, Debug)]
pub(crate) struct RequestNodes(Arc<[NodeId]>);

impl RequestNodes {
    /// # Panics
    /// If there is no node.
    pub(crate) fn new(mut nodes: Vec<NodeId>) -> Self {
        assert!(!nodes.is_empty(), "some node takes requests");
        nodes.sort_unstable();
        nodes.dedup();
        Self(nodes.into())
    }

    /// Those of `maelstrom.to`.
    pub(crate) fn of(scenario: &Scenario) -> Result<Self, Problem> {
        let Some(to) = scenario.maelstrom.as_ref().and_then(|spec| spec.to.as_ref()) else {
            return Ok(Self::all(scenario.cluster.nodes));
        };
        match fixed_without_map(scenario, to) {
            Some(nodes) if !nodes.is_empty() => Ok(Self::new(nodes)),
            _ => Err(Problem::new(to.span, format!("`{}` is not a fixed choice of some nodes", to.value))
                .expected("the name of a class or a node, an index, or a range")),
        }
    }

    /// Each node of a cluster of this size.
    pub(crate) fn all(nodes: u32) -> Self {
        Self::new((0..nodes).map(NodeId).collect())
    }

    pub(crate) fn count(&self) -> u32 {
        self.0.len() as u32
    }

    pub(crate) fn contains(&self, node: NodeId) -> bool {
        self.0.binary_search(&node).is_ok()
    }

    /// In ascending order.
    pub(crate) fn as_slice(&self) -> &[NodeId] {
        &self.0
    }

    /// The number of the clients of all these nodes.
    pub(crate) fn clients(&self, spec: &MaelstromSpec) -> u64 {
        spec.clients.map_or(u64::from(self.count()) * u64::from(spec.clients_per_node), u64::from)
    }

    /// The number of the clients of one node.
    pub(crate) fn clients_of(&self, node: NodeId, spec: &MaelstromSpec) -> u64 {
        let Ok(place) = self.0.binary_search(&node) else { return 0 };
        self.clients(spec).saturating_sub(place as u64).div_ceil(self.count().into())
    }

    /// The node of the client with this index. Clients are assigned round-robin.
    pub(crate) fn of_client(&self, index: u32) -> NodeId {
        self.0[index as usize % self.0.len()]
    }
}
