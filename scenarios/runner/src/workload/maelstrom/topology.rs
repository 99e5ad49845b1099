//! The neighbours of the workload `broadcast`.

use serde_json::{Map, Value, json};

use crate::scenario::Topology;

/// The request that tells a node the neighbours of all nodes.
pub(super) fn request(topology: Topology, nodes: u32) -> Value {
    let name = |node| format!("n{node}");
    let neighbours_of = |node: u32| {
        let neighbours =
            (0..nodes).filter(|other| are_neighbours(topology, nodes, node.min(*other), node.max(*other)));
        (name(node), neighbours.map(name).collect())
    };
    json!({ "type": "topology", "topology": (0..nodes).map(neighbours_of).collect::<Map<String, Value>>() })
}

fn are_neighbours(topology: Topology, nodes: u32, lower: u32, higher: u32) -> bool {
    let is_child = |children| (higher - 1) / children == lower;
    lower != higher
        && match topology {
            Topology::Total => true,
            Topology::Line => higher == lower + 1,
            Topology::Grid => {
                let side = (nodes - 1).isqrt() + 1;
                higher == lower + side || higher == lower + 1 && !higher.is_multiple_of(side)
            }
            Topology::Tree | Topology::Tree2 => is_child(2),
            Topology::Tree3 => is_child(3),
            Topology::Tree4 => is_child(4),
        }
}
