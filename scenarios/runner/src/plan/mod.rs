//! One point of a sweep, checked: the setup of its world, and its faults, clients, checks and metrics.

pub(crate) mod byzantine;
pub(crate) mod checks;
pub(crate) mod client_plan;
pub(crate) mod declarations;
pub(crate) mod faults;
pub(crate) mod latencies;
pub(crate) mod layout;
pub(crate) mod maelstrom;
pub(crate) mod metrics;
pub(crate) mod network_metrics;
pub(crate) mod parts;
pub(crate) mod prepare;
mod request_nodes;
pub(crate) mod splits;
mod workload_kind;
mod workload_plan;
mod workload_spec;

use std::sync::Arc;

use seedbed_contract::{Duration, Keys, NodeId, Purpose};
use seedbed_sim::Setup;
use seedbed_sim::fault::{Generator, Scene, Selector};

use self::checks::Origin;
use self::client_plan::ClientPlan;
use self::parts::Parts;
pub(crate) use self::request_nodes::RequestNodes;
pub(crate) use self::workload_kind::WorkloadKind;
pub(crate) use self::workload_plan::WorkloadPlan;
pub(crate) use self::workload_spec::WorkloadSpec;
use crate::scenario::{Additions, NodeDice, OverlayPlan, Rule, Script};

/// A scenario at one point of its sweep, checked and ready.
#[derive(Debug)]
pub struct Plan {
    /// The name of the protocol.
    pub protocol: String,
    /// The world of each run, but for its seed.
    pub setup: Setup,
    /// What the neighbours of nodes are drawn from.
    pub(crate) overlay: Option<OverlayPlan>,
    /// The kinds of messages, if runs count their traffic.
    pub(crate) counted_kinds: Option<&'static [&'static str]>,
    /// The nodes that are absent until they join.
    pub(crate) newcomers: Vec<NodeId>,
    /// Whether runs count the nodes that join and leave.
    pub(crate) counts_turnover: bool,
    /// What the faults are drawn from.
    pub generators: Vec<Generator>,
    /// The time with faults.
    pub duration: Duration,
    /// The time without faults that follows.
    pub heal: Duration,
    /// The nodes that stay down then.
    pub leave_down: Option<Selector>,
    /// The time at the start that is not measured.
    pub warmup: Duration,
    /// The number of events after which a run ends.
    pub events_max: u64,
    /// What must hold.
    pub rules: Vec<Rule>,
    /// Where each rule comes from.
    pub(crate) origins: Vec<Origin>,
    /// The safety checks of the protocol with these settings.
    pub(crate) safety: Vec<Rule>,
    pub(crate) additions: Additions,
    /// One for each workload.
    pub clients: Vec<ClientPlan>,
    /// What generates the requests of a run.
    pub(crate) workload: WorkloadPlan,
    /// The scenario's charts of requests over time.
    pub(crate) request_charts: Arc<[seedbed_reports::Chart]>,
    /// The commands, crashes, messages and draws that the scenario names one by one.
    pub script: Script,
    /// The seed from which nodes draw.
    pub dice: NodeDice,
    /// The parts of the scenario that may turn out to have no effect.
    pub parts: Parts,
}

impl Plan {
    /// What the faults of a run with these keys and this length are drawn from: the `generators`, and then the workload's.
    #[must_use]
    pub fn generators_of(&self, keys: &Keys, duration: Duration) -> Vec<Generator> {
        self.generators.iter().cloned().chain(self.workload.faults(keys, duration)).collect()
    }
}

/// The nodes that `run.leave_down` selects when a run heals, in ascending order.
pub fn left_down(nodes: Option<&Selector>, scene: &dyn Scene, keys: &Keys) -> Vec<NodeId> {
    /// No generator of faults draws at this address.
    const ADDRESS: u64 = 0xD0 << 56;
    nodes.map_or_else(Vec::new, |nodes| nodes.resolve(scene, keys.roll(Purpose::Layout), ADDRESS))
}
