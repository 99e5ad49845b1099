//! What to tell a user whose programs and scenario disagree on whether the nodes are one computer.

use seedbed_contract::NodeId;
use seedbed_tracer::Network;
use seedbed_tracer::net::Detour;

use super::cluster::Cluster;

/// The sentences that follow the failure of this node's program.
pub(super) fn hints(network: &Network, cluster: &Cluster, node: NodeId) -> Vec<String> {
    network.detours(node.0).into_iter().map(|detour| format!("It {}", describe(detour, cluster))).collect()
}

/// The warnings at the end of a run. Only then is it certain that a node has no server of its own for a port.
///
/// Loopback that reaches another node gives none, because programs for one computer rely on that.
pub(super) fn warnings(network: &Network, cluster: &Cluster) -> Vec<String> {
    let of_node = |node: NodeId| {
        let mistakes =
            network.detours(node.0).into_iter().filter(|it| matches!(it, Detour::OwnAddress { .. }));
        mistakes
            .map(move |detour| format!("{} {}", cluster.server(node).subject(), describe(detour, cluster)))
    };
    cluster.nodes().flat_map(of_node).collect()
}

fn describe(detour: Detour, cluster: &Cluster) -> String {
    let name = |machine| &cluster.server(NodeId(machine)).name;
    match detour {
        Detour::Loopback { to, machine } => format!(
            "has reached {} through {to}. If it means its own machine by that, set `params.private_loopback = true`",
            name(machine)
        ),
        Detour::OwnAddress { port, machine } => format!(
            "has sought port {port} at its own host name or address, but {} has that port. For programs that were written for one \
             computer, set `params.one_computer = true`",
            name(machine)
        ),
    }
}
