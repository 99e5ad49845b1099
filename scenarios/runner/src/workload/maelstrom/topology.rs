//! The neighbours of the workload `broadcast`.

use serde_json::{Map, Value, json};

use crate::plan::RequestNodes;
use crate::scenario::Topology;

/// The request that tells a node the neighbours of all `nodes`. They are laid out by their indices in that set.
pub(super) fn request(topology: Topology, nodes: &RequestNodes) -> Value {
    let count = nodes.count();
    let name = |index: u32| format!("n{}", nodes.as_slice()[index as usize].0);
    let neighbours_of = |index: u32| {
        let neighbours =
            (0..count).filter(|other| are_neighbours(topology, count, index.min(*other), index.max(*other)));
        (name(index), neighbours.map(name).collect())
    };
    json!({ "type": "topology", "topology": (0..count).map(neighbours_of).collect::<Map<String, Value>>() })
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
