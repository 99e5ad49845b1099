//! The plan of a Maelstrom workload: its clients, checks, metrics and faults.

pub(crate) mod checks;
pub(crate) mod kinds;
pub(crate) mod nemesis;

use seedbed_contract::settings::{Problem, Problems};
use seedbed_contract::{Duration, Keys, NodeId};
use seedbed_sim::distribution::{Distribution, Files};
use seedbed_sim::fault::Generator;

use super::RequestNodes;
use crate::scenario::{MaelstromSpec, Scenario};

/// Maximum number of clients in a run.
const CLIENTS_MAX: u64 = 100_000;

/// Maximum number of nodes in a run. A topology may name all pairs of them.
const NODES_MAX: u32 = 1000;

/// Maximum number of times that the faults of the nemesis may be expected to begin in a run.
const NEMESIS_ROUNDS_MAX: u64 = 10_000;

/// `[maelstrom]`, checked and ready.
#[derive(Clone, Debug)]
pub(crate) struct MaelstromPlan {
    pub(crate) spec: MaelstromSpec,
    /// The size of the cluster. The nemesis strikes any of its nodes.
    nodes: u32,
    pub(crate) request_nodes: RequestNodes,
    pub(crate) clients: u32,
    /// The time of a message from a node to a service, or back.
    pub(crate) service_latency: Distribution,
    /// Whether the scenario names `isolation` and not `written-values`. The first then includes the second, as released files expect.
    pub(crate) names_isolation_alone: bool,
}

impl MaelstromPlan {
    /// `None` if the scenario has no such table, or if its network is wrong, which is told elsewhere.
    pub(crate) fn of(
        scenario: &Scenario,
        request_nodes: RequestNodes,
        files: &dyn Files,
        problems: &mut Problems,
    ) -> Option<Self> {
        let spec = scenario.maelstrom.clone()?;
        let nodes = scenario.cluster.nodes;
        let mut refuse = |message: String, help: String| {
            problems.push(Problem::new(spec.workload.span, message).help(help))
        };
        let clients = request_nodes.clients(&spec);
        if !scenario.workload.is_empty() || scenario.past.is_some() || scenario.has_liars() {
            refuse(
                "`[maelstrom]` cannot be combined with `[workload]`, `[past]` or Byzantine nodes".into(),
                "remove one of them".into(),
            );
        }
        if nodes > NODES_MAX || clients > CLIENTS_MAX {
            let help = format!("`[maelstrom]` takes at most {NODES_MAX} nodes and {CLIENTS_MAX} clients");
            refuse(format!("there are {nodes} nodes and {clients} clients"), help);
        }
        if scenario.run.heal < spec.time_for_final_reads() {
            let help = format!(
                "set `run.heal` to at least \"{}\": `quiet` and `timeout` together",
                spec.time_for_final_reads()
            );
            refuse(
                format!("`{}` ends with final reads, for which the run has no time", spec.workload.value),
                help,
            );
        }
        if !spec.nemesis.is_empty()
            && scenario.duration().as_nanos() / spec.nemesis_interval.as_nanos() > NEMESIS_ROUNDS_MAX
        {
            let message =
                format!("the run is more than {NEMESIS_ROUNDS_MAX} times as long as `nemesis_interval`");
            refuse(message, "raise `nemesis_interval`".into());
        }
        // A service has no region, so it is near to each node.
        let near = if scenario.network.map.is_some() { scenario.network.local } else { Duration::ZERO };
        let service_latency = scenario.network.link(files).ok()?.latency.shifted(near);
        let is_named =
            |name: &str| scenario.check.iter().filter_map(|it| it.check.as_ref()).any(|it| it.value == name);
        let names_isolation_alone =
            is_named(checks::ISOLATION.name) && !is_named(checks::WRITTEN_VALUES.name);
        Some(Self {
            spec,
            nodes,
            request_nodes,
            clients: clients as u32,
            service_latency,
            names_isolation_alone,
        })
    }

    pub(crate) fn has_nodes_without_requests(&self) -> bool {
        self.request_nodes.count() < self.nodes
    }

    /// The faults of the nemesis in a run of this length.
    pub(crate) fn faults(&self, keys: &Keys, duration: Duration) -> Vec<Generator> {
        nemesis::faults(self, &keys.of_clients(), duration)
    }
}

/// Not a node: whose dice the workload throws.
pub(crate) const WORKLOAD: NodeId = NodeId(u32::MAX);
