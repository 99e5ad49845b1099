//! One point of a sweep, checked: the setup of its world, and its faults, clients, checks and metrics.

pub(crate) mod byzantine;
pub(crate) mod checks;
pub(crate) mod client_plan;
pub(crate) mod declarations;
pub mod faults;
pub(crate) mod latencies;
pub(crate) mod layout;
pub(crate) mod maelstrom;
pub(crate) mod metrics;
pub(crate) mod network_metrics;
pub(crate) mod parts;
pub(crate) mod preload_plan;
pub(crate) mod prepare;
mod request_nodes;
pub(crate) mod splits;
mod workload_kind;
mod workload_plan;
mod workload_spec;

use std::sync::Arc;

use seedbed_contract::{Duration, Keys, NodeId, Purpose, Time};
use seedbed_sim::Setup;
use seedbed_sim::fault::{Generator, Scene, Selector};
use serde::{Deserialize, Serialize};

use self::checks::{FinalConditions, Origin};
use self::client_plan::ClientPlan;
use self::latencies::LatencyPart;
use self::parts::Parts;
pub(crate) use self::request_nodes::RequestNodes;
use self::splits::Split;
pub(crate) use self::workload_kind::WorkloadKind;
pub(crate) use self::workload_plan::WorkloadPlan;
pub(crate) use self::workload_spec::WorkloadSpec;
use crate::scenario::{NodeDice, OverlayPlan, Rule, Script, Upgrade};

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
    pub(crate) counted_kinds: Option<Vec<&'static str>>,
    /// The nodes that are absent until they join.
    pub(crate) newcomers: Vec<NodeId>,
    /// Whether runs count the nodes that join and leave.
    pub(crate) counts_turnover: bool,
    /// What the faults are drawn from.
    pub generators: Vec<Generator>,
    /// The time with faults.
    pub duration: Duration,
    /// Whether that time is [extended](crate::execution::extension) until the finite workloads are done.
    pub is_open_ended: bool,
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
    pub(crate) measurements: Measurements,
    /// The condition that ends the time before healing.
    pub(crate) end_when: Option<String>,
    /// How long a step may compute or be blocked, if the scenario says it.
    pub(crate) step_limit: Option<Duration>,
    pub(crate) upgrade: Option<Upgrade>,
    /// The maximum number of nodes that a hunt crashes, if the scenario names the fault model crash-stop.
    pub(crate) crash_stop: Option<u32>,
    /// Whether one of its policies is a guest.
    pub has_guest_policy: bool,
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

/// What the runs of a point measure besides the usual. This follows from its labels and from the columns of other points, so a
/// [`Scenario`](crate::scenario::Scenario) alone does not tell it.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Measurements {
    pub(crate) final_conditions: FinalConditions,
    /// The metrics that have the latencies of some requests only.
    pub(crate) latencies: Vec<LatencyPart>,
    /// The parts of the protocol's metrics that the scenario names.
    pub(crate) splits: Vec<Split>,
}

impl Plan {
    /// What slows a real disk down. Its syncs take their own time, so the simulator's default does not apply.
    #[must_use]
    pub fn real_disk(&self) -> seedbed_sim::DiskModel {
        let mut disk = self.setup.disk.clone();
        disk.sync = disk.sync.filter(|_| self.parts.describes_sync);
        disk
    }

    /// The time by which the faults are sure to be healed.
    #[must_use]
    pub fn latest_healing(&self) -> Time {
        if self.is_open_ended { Time::MAX } else { Time::ZERO + self.duration }
    }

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
