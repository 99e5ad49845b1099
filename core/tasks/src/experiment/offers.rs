//! What each worker offers to the hub: its entry of `params.worker`, and its machine for the keys that this leaves out.

use std::any::Any;
use std::sync::Arc;

use seedbed_contract::hardware::{
    Bandwidths, Fitting, Hardware, Latencies, ModelRemarks, NodeHardware, Reconfigure,
};
use seedbed_contract::settings::{Setting, Value};
use seedbed_contract::{Duration, NodeId};

use super::links::Links;
use crate::cluster::{Config, KINDS_MAX, Load, WorkerSpec, Workflow};
use crate::hub::encoding::tags::WorkerProperty;
use crate::hub::time_sharing::core_slots;
use crate::hub::{Binding, DagPolicy};
use crate::trust::Saboteur;

const SPARE_CORES: &str = "`cpu.cores` gives a worker no more tasks than the `cores` of `params.worker`, nor do those of a class: \
    remove one of the two";
const ONE_CORE: &str =
    "`[cpu]` replaces the cores of `params.worker`, so a worker's tasks share one core: set `cpu.cores`";
const OTHER_SPEED: &str = "`[cpu]` or a class replaces the speed of `params.worker`, with which the hub still plans: \
    set the speed only there";
const NOTHING_TO_SHARE: &str = "`cpu.discipline` has no effect on a worker that offers no more `cores` than its machine has: \
    remove them from `params.worker`";
const FASTER_THAN_LINK: &str = "the `rate` of `params.worker` replaces the network's bandwidth, so the data of tasks are faster than \
    their link: remove it";
const RECORDED_OFFER: &str = "workers keep the `cores`, `speed` and `rate` that they offered in the recording, although this scenario has \
    other machines or links: run it without a past";
const UNUSED_SPEED: &str =
    "The table `times` gives the time of each task on each worker, so `speed` does not change it.";
const MEAN_RATES: &str = "Each transfer has the rate of its own path, but workflow policies plan with one mean rate for each worker.";
const LOST_DATA: &str = "If data that are still needed are lost with their workers, their task runs again: see `recomputed_tasks`.";
const UNUSED_ORIGIN: &str = "with both `offload` and `holders`, inputs come from their holders, and only outputs travel to the origin: \
    remove `holders` if the origin should upload them";
const RANDOM_PRIORITIES: &str = "the workloads differ in `priority`, which is only the upper end of a draw from 0: \
    for one class in each workload, write `fixed_priority`";
const FEW_HOLDERS: &str = "`holders` is more than the number of workers, so each worker has every input";
const NOTHING_TO_HOLD: &str = "`holders` has no effect on any time, because the tasks have no `input`";
const LIMITED_SHARING: &str = "Only as many tasks share a CPU as fit into the `cores` of `params.worker`. Without that key, no task waits.";
const UNSENT_OUTPUT: &str =
    "Without `offload`, the `output` of a task stays on its worker, so it takes no time.";
const LATE_BINDING: &str = "Late binding hides differences of node policies, which choose only among workers with room. \
    With `params.binding = \"push\"`, tasks queue at the chosen worker.";

const UNCHOSEN_TRUST: &str = "saboteurs give wrong answers, so the scenario must name a trust policy: write \
    `policy.trust = \"credibility\"`, or `\"none\"` to accept each first answer";

/// The workers on the machines of a scenario.
#[derive(Debug, Default)]
pub(crate) struct Offers {
    /// Empty if the parameters say all.
    pub(crate) by_node: Vec<WorkerSpec>,
    /// The rates between nodes, if one rate for each worker cannot describe them.
    pub(crate) paths: Option<Bandwidths>,
    pub(crate) latencies: Option<Latencies>,
    pub(crate) is_time_shared: bool,
    /// The value of `params.round_trip`, if plans need it and the scenario leaves it out.
    pub(crate) round_trip: Option<Duration>,
}

/// The keys that a node's entry of `params.worker` has.
#[derive(Clone, Copy)]
struct Written {
    cores: bool,
    speed: bool,
    rate: bool,
}

impl Written {
    fn of(machine: &NodeHardware<'_>, kind: usize) -> Self {
        let entry = machine.written("worker").and_then(|kinds| match &kinds.value {
            Value::List(entries) => entries.get(kind)?.table(),
            _ => kinds.table(),
        });
        let has = |key| entry.is_some_and(|entry| entry.find(key).is_some());
        Self { cores: has("cores") || has("cores_to"), speed: has("speed"), rate: has("rate") }
    }
}

/// See `Declarations::fit_to_hardware`.
pub(crate) fn fit(hardware: &Hardware<'_>, configs: &[&Config], loads: &dyn Any) -> Fitting<Config> {
    let loads: &Vec<Load> = loads.downcast_ref().expect("the loads of this protocol");
    let hub = configs[0];
    if lacks_trust_policy(hardware, configs, loads) {
        let refusal: Reconfigure<Config> = Box::new(|_| Err(UNCHOSEN_TRUST.into()));
        return Fitting { change: Some(refusal), parameters: None, remarks: ModelRemarks::default() };
    }
    let has_plans = hub.parameters.hub.dag != DagPolicy::None
        || hub.rules.custom_policies().any(|policy| policy.kind == "workflow");
    let is_passed_on = loads.iter().any(|load| passes_data_on(load) || load.has_homes());
    let has_input = loads.iter().any(may_have_input);
    let has_data = is_passed_on || has_input;
    let links = hardware.bandwidths.clone().map(|bandwidths| Links {
        bandwidths,
        hubs: hub.hubs().collect(),
        workers: hub.worker_nodes().collect(),
        has_input,
        is_passed_on,
    });

    let mut remarks = ModelRemarks::default();
    let mut offers = Offers { is_time_shared: hardware.is_time_shared, ..Offers::default() };
    offers.latencies = loads.iter().any(Load::offloads).then(|| hardware.latencies.clone());
    if has_plans && hub.parameters.hub.round_trip.is_none() && !hardware.has_past {
        offers.round_trip = longest_round_trip(&hardware.latencies, hub);
    }
    let mut has_own_rate = Vec::new();
    for (node, machine) in (0..).map(NodeId).zip(&hardware.machines) {
        let config = configs[node.0 as usize];
        if let Some(class) =
            machine.class.filter(|class| class.members[0] == node && class.written("saboteur").is_some())
        {
            let mut named = config.parameters.saboteur.iter().flat_map(|group| &group.nodes);
            if let Some(honest) =
                named.find(|other| configs[**other as usize].saboteur(NodeId(**other)).is_none())
            {
                remarks.warn(&format!(
"`params.saboteur` of the class `{}` has no effect on node {honest}, which is not in it: set it in `[params]`", class.name));
            }
        }
        let written = Written::of(machine, config.kind_of(node));
        let mut offer = config.worker(node).clone();
        if !hub.is_hub(node) || hub.has_pairs() {
            let link_rate = links.as_ref().and_then(|links| links.mean_rate(node));
            if hardware.has_past {
                let has_other_rate = has_data && link_rate.is_some_and(|rate| rate != offer.rate);
                if has_other_rate || has_other_cpu(&offer, machine, hardware) {
                    remarks.warn(RECORDED_OFFER);
                }
            } else {
                take_cpu(&mut offer, written, machine, hardware, &mut remarks);
                match link_rate {
                    Some(rate) if !written.rate => offer.rate = rate,
                    Some(rate) if has_data && offer.rate > rate => remarks.warn(FASTER_THAN_LINK),
                    _ => {}
                }
            }
        }
        if (has_data || hardware.has_other_commands) && !hardware.has_past {
            let network = if written.rate { WorkerProperty::OwnRate } else { WorkerProperty::SharedLinks };
            network.add_to(&mut offer.tags);
        }
        has_own_rate.push(written.rate || hardware.has_past);
        offers.by_node.push(offer);
    }

    let may_be_unequal = hardware.have_senders_unequal_rates || hub.has_pairs() && has_input;
    if let Some(links) = links
        && has_data
        && may_be_unequal
        && has_own_rate.contains(&false)
        && links.are_unequal()
    {
        offers.paths = Some(links.into_paths(has_own_rate));
        remarks.notes.extend(has_plans.then_some(MEAN_RATES));
    }
    remark_on_loads(loads, hub, &mut remarks);
    if hardware.has_faults && loads.iter().any(passes_data_on) {
        remarks.notes.push(LOST_DATA);
    }
    if loads.iter().any(has_times) && offers.by_node.iter().any(|offer| offer.speed != 1.0) {
        remarks.notes.push(UNUSED_SPEED);
    }
    // A custom policy may let tasks wait for the holders of their inputs, which needs late binding.
    let has_node_policy = hardware.machines[0].written("node").is_some()
        || hub.rules.custom_policies().any(|policy| policy.kind == "node")
            && !loads.iter().any(Load::has_homes);
    // Under time sharing, all workers have room.
    if has_node_policy && hub.parameters.hub.binding == Binding::Late && !hardware.is_time_shared {
        remarks.notes.push(LATE_BINDING);
    }

    let is_unchanged = |node: usize| offers.by_node[node] == *configs[node].worker(NodeId(node as u32));
    if (0..configs.len()).all(is_unchanged) {
        offers.by_node.clear();
    }
    let parameters = offers.as_kinds(hub).and_then(|kinds| kinds.write()).map(|kinds| {
        let round_trip = offers.round_trip.write().map(|time| ("round_trip", time));
        [("worker", kinds)].into_iter().chain(round_trip).collect()
    });
    let offers = Arc::new(offers);
    let change: Reconfigure<Config> = Box::new(move |config| config.set_offers(&offers));
    Fitting { change: Some(change), parameters, remarks }
}

/// Whether some worker lies, and nothing says how the hub treats answers. Any default would decide the experiment in silence.
fn lacks_trust_policy(hardware: &Hardware<'_>, configs: &[&Config], loads: &[Load]) -> bool {
    let lies = |(node, config): (u32, &&Config)| {
        config.saboteur(NodeId(node)).is_some_and(|conduct| !matches!(conduct, Saboteur::Slow { .. }))
    };
    let is_chosen = hardware.machines[0].written("validation").is_some()
        || configs[0].rules.custom_policies().any(|policy| policy.kind == "trust")
        || !loads.is_empty() && loads.iter().all(|load| load.submissions.validation.is_some());
    !is_chosen && (0..).zip(configs).any(lies)
}

/// The longest mean time from a hub to another node and back.
fn longest_round_trip(latencies: &Latencies, config: &Config) -> Option<Duration> {
    let pairs = config.hubs().flat_map(|hub| (0..config.nodes).map(move |node| (hub, NodeId(node))));
    pairs.map(|(hub, node)| latencies.between(hub, node) + latencies.between(node, hub)).max()
}

fn remark_on_loads(loads: &[Load], hub: &Config, remarks: &mut ModelRemarks) {
    if hub.hubs().count() == 1 {
        remarks.inapplicable_checks.extend(seedbed_core_log::PROMISES.iter().map(|check| check.name));
    }
    if loads.iter().all(|load| load.submissions.workflow.is_none()) {
        remarks.inapplicable_checks.push("dependencies-are-respected");
    }
    if loads.iter().any(|load| load.has_outputs_of_jobs() && !load.offloads()) {
        remarks.notes.push(UNSENT_OUTPUT);
    }
    if loads.iter().any(|load| load.submissions.priority != loads[0].submissions.priority) {
        remarks.warn(RANDOM_PRIORITIES);
    }
    if loads.iter().any(|load| load.holders() as usize > hub.worker_nodes().count()) {
        remarks.warn(FEW_HOLDERS);
    }
    if loads.iter().any(|load| load.holders() > 0 && !may_have_input(load)) {
        remarks.warn(NOTHING_TO_HOLD);
    }
    if loads.iter().any(|load| load.holders() > 0 && load.offloads() && may_have_input(load)) {
        remarks.warn(UNUSED_ORIGIN);
    }
}

fn may_have_input(load: &Load) -> bool {
    load.has_inputs()
        || matches!(&load.submissions.workflow, Some(Workflow::File { file, .. }) if !file.is_empty())
}

fn has_times(load: &Load) -> bool {
    matches!(&load.submissions.workflow, Some(Workflow::File { times, .. }) if times.is_some())
}

/// Whether a worker would offer something else on this machine. More cores than it has are deliberate.
fn has_other_cpu(offer: &WorkerSpec, machine: &NodeHardware<'_>, hardware: &Hardware<'_>) -> bool {
    let cores = machine.cores.unwrap_or(offer.cores);
    let can_share = core_slots(offer.cores, &offer.tags) > cores;
    cores > offer.cores
        || machine.speed.is_some_and(|speed| speed != offer.speed)
        || hardware.is_time_shared && !can_share
}

fn passes_data_on(load: &Load) -> bool {
    match &load.submissions.workflow {
        None => false,
        Some(
            Workflow::Chain { data, .. } | Workflow::ForkJoin { data, .. } | Workflow::Layers { data, .. },
        ) => data.0 > 0,
        Some(Workflow::File { file, .. }) => !file.is_empty(),
    }
}

/// Where both are written, the hub plans with the offer, and the machine runs the jobs.
fn take_cpu(
    offer: &mut WorkerSpec,
    written: Written,
    machine: &NodeHardware<'_>,
    hardware: &Hardware<'_>,
    remarks: &mut ModelRemarks,
) {
    let speed = machine.speed.or(hardware.has_cpu_table.then_some(1.0));
    match speed {
        Some(speed) if !written.speed => offer.speed = speed,
        Some(speed) if speed != offer.speed => remarks.warn(OTHER_SPEED),
        _ => {}
    }
    let cores = machine.cores.or(hardware.has_cpu_table.then_some(1));
    if written.cores
        && let Some(cores) = cores
    {
        let offered = offer.cores_to.unwrap_or(offer.cores);
        // An offer of more cores than the scenario gives the machine is deliberate oversubscription.
        if cores > offered {
            remarks.warn(SPARE_CORES);
        } else if cores < offered && machine.cores.is_none() {
            remarks.warn(ONE_CORE);
        } else if offered == 1 && hardware.is_time_shared {
            remarks.warn(NOTHING_TO_SHARE);
        } else if hardware.is_time_shared && !remarks.notes.contains(&LIMITED_SHARING) {
            remarks.notes.push(LIMITED_SHARING);
        }
        return;
    }
    offer.cores = cores.unwrap_or(offer.cores);
    if hardware.is_time_shared {
        WorkerProperty::TimeShared.add_to(&mut offer.tags);
    }
}

impl Offers {
    /// The shortest `params.worker` that says the same.
    fn as_kinds(&self, hub: &Config) -> Option<Vec<WorkerSpec>> {
        if self.paths.is_some() {
            return None;
        }
        if self.by_node.is_empty() {
            return Some(hub.parameters.worker.clone());
        }
        // Hubs that compute are of the first kind.
        let (hubs, workers) = self.by_node.split_at(hub.hubs().count().min(self.by_node.len() - 1));
        if hub.has_pairs() && hubs.iter().any(|offer| *offer != workers[0]) {
            return None;
        }
        let period =
            (1..=workers.len().min(KINDS_MAX)).find(|period| workers.starts_with(&workers[*period..]))?;
        Some(workers[..period].into())
    }
}
