//! Hands what a scenario says of its machines to the protocol, and what the protocol knows of its CPUs to the simulator.

use seedbed_contract::hardware::{Bandwidths, Hardware, Latencies, NodeClass, NodeHardware};
use seedbed_contract::settings::{Node, Problem, Rate};
use seedbed_contract::{NodeId, NodeTariff, Subject};
use seedbed_sim::network::Network;
use seedbed_sim::{Classes, CpuModel, Discipline};

use crate::scenario::{Scenario, members, speed_of};

/// `members` has the nodes of each class.
pub(super) fn describe<'a>(
    scenario: &'a Scenario,
    params: &'a Node,
    members: &'a [Vec<NodeId>],
    network: &Network,
) -> Hardware<'a> {
    let machine = |node| {
        let usual = scenario.cpu.of(node);
        let position = network.classes().position(node);
        let own = position.map(|at| scenario.class[at].cpu.clone()).unwrap_or_default();
        NodeHardware {
            cores: own.cores.or(usual.cores),
            speed: own.speed.or(usual.speed),
            class: position.map(|at| NodeClass {
                name: &scenario.class[at].name,
                members: &members[at],
                params: scenario.class[at].params.as_ref(),
            }),
            shared_params: params,
        }
    };
    Hardware {
        machines: (0..scenario.cluster.nodes).map(NodeId).map(machine).collect(),
        has_cpu_table: !scenario.cpu.is_unsaid(),
        is_time_shared: scenario.cpu.discipline == Discipline::ProcessorSharing,
        bandwidths: (scenario.limits_links() || scenario.limits_bandwidth())
            .then(|| bandwidths(network.clone())),
        latencies: latencies(network.clone()),
        have_senders_unequal_rates: scenario.class.iter().any(|class| class.uplink.is_some())
            || scenario.network.link.iter().any(|link| link.bandwidth.is_some()),
        disk_capacity: scenario.disk.capacity,
        disk_throughput: scenario.disk.throughput,
        has_regions: scenario.network.map.is_some(),
        has_faults: !scenario.fault.is_empty(),
        has_past: scenario.past.is_some(),
        has_other_commands: !scenario.script.command.is_empty(),
    }
}

fn latencies(network: Network) -> Latencies {
    Latencies::new(move |from, to| network.mean_latency(from, to))
}

fn bandwidths(network: Network) -> Bandwidths {
    Bandwidths::new(move |from, to| {
        let limits = [
            network.access_of(from).uplink,
            network.link(from, to).bandwidth,
            network.access_of(to).downlink,
        ];
        limits.into_iter().flatten().min().map(Rate)
    })
}

/// The CPUs of nodes that the protocol knows, where the scenario says nothing of them.
pub(super) fn cpus(
    cores_of: &dyn Fn(NodeId) -> Option<(u32, f64)>,
    scenario: &Scenario,
) -> Option<Vec<CpuModel>> {
    let discipline = scenario.cpu.discipline;
    let nodes = scenario.cluster.nodes;
    let known = |node| {
        cores_of(NodeId(node)).map(|(cores, speed)| CpuModel { cores, speed: speed_of(speed), discipline })
    };
    // Who knows of any knows of the last.
    known(nodes.checked_sub(1)?).filter(|_| scenario.cpu.is_unsaid())?;
    Some(
        (0..nodes)
            .map(|node| known(node).unwrap_or(CpuModel { discipline, ..CpuModel::default() }))
            .collect(),
    )
}

/// Hands the watts and prices of the classes to the protocol, if there are any.
pub(super) fn set_tariffs<P: Subject>(config: &mut P::Config, scenario: &Scenario) -> Result<(), Problem> {
    let Some(first) = scenario.class.iter().find(|class| class.tariff().is_some()) else { return Ok(()) };
    let mut tariffs = vec![NodeTariff::default(); scenario.cluster.nodes as usize];
    for (class, nodes) in scenario.class.iter().zip(members(&scenario.class, scenario.cluster.nodes)?) {
        let tariff = class.tariff().unwrap_or_default();
        nodes.into_iter().for_each(|node| tariffs[node.0 as usize] = tariff);
    }
    P::set_tariffs(config, &tariffs).map_err(|message| {
        Problem::new(first.name.span, message)
            .help("remove `idle_watts`, `busy_watts` and `price` from this class")
    })
}

/// Gives each node a CPU of its own, if classes have cores or speeds.
pub(super) fn apply_cpus_of_classes(cpus: &mut Vec<CpuModel>, classes: &Classes, scenario: &Scenario) {
    if scenario.class.iter().all(|class| class.cpu.cores.is_none() && class.cpu.speed.is_none()) {
        return;
    }
    let of_node = |(node, usual): (u32, &CpuModel)| {
        let Some(class) = classes.position(NodeId(node)) else { return *usual };
        let own = &scenario.class[class].cpu;
        CpuModel {
            cores: own.cores.unwrap_or(usual.cores),
            speed: own.speed.map_or(usual.speed, speed_of),
            ..*usual
        }
    };
    *cpus = (0..scenario.cluster.nodes).zip(cpus.iter().cycle()).map(of_node).collect();
}
