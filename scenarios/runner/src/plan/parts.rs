//! The parts of a scenario that may turn out to have no effect in a run.

use seedbed_contract::NodeId;
use seedbed_contract::ordered::OrderedSet;
use seedbed_sim::fault::Selector;
use seedbed_sim::network::Network;

use super::layout::Layout;
use crate::scenario::{CpuOf, CpuSpec, DiskSpec, Exception, NetworkSpec, Scenario};

/// What a plan must remember of its scenario to find the parts without effect.
#[derive(Debug)]
pub struct Parts {
    pub(crate) faults: usize,
    /// The index of the fault that each generator of the plan comes from.
    pub(crate) fault_of: Vec<usize>,
    /// The entries of `network.link` that set no link.
    pub(crate) unused_links: Vec<usize>,
    pub(crate) describes_network: bool,
    pub(crate) describes_disk: bool,
    pub(crate) describes_sync: bool,
    pub(crate) describes_cores: bool,
}

impl Parts {
    pub(crate) fn new(scenario: &Scenario, fault_of: Vec<usize>, network: &Network) -> Self {
        Self {
            faults: scenario.fault.len(),
            fault_of,
            unused_links: unused_links(scenario, network),
            describes_network: scenario.network != NetworkSpec::default(),
            describes_disk: scenario.disk != DiskSpec::default(),
            describes_sync: scenario.disk.sync.is_some(),
            describes_cores: CpuSpec { step: None, ..scenario.cpu.clone() } != CpuSpec::default()
                || scenario.class.iter().any(|class| class.cpu != CpuOf::default()),
        }
    }
}

/// The entries of `network.link` that select no link, or only links that later entries set again.
fn unused_links(scenario: &Scenario, network: &Network) -> Vec<usize> {
    let layout = Layout { cluster: &scenario.cluster, network, regions: &[] };
    let nodes = |selector: &Selector| selector.fixed_in(&layout).unwrap_or_default();
    let mut taken: OrderedSet<(NodeId, NodeId)> = OrderedSet::new();
    let mut takes_a_link = |entry: &Exception| {
        let before = taken.len();
        let receivers = nodes(&entry.to);
        for from in nodes(&entry.from) {
            for to in receivers.iter().copied().filter(|to| *to != from) {
                taken.insert((from, to));
                if entry.both {
                    taken.insert((to, from));
                }
            }
        }
        taken.len() > before
    };
    let entries = scenario.network.link.iter().enumerate().rev();
    entries.filter(|(_, entry)| !takes_a_link(entry)).map(|(index, _)| index).collect()
}
