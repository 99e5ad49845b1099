//! Gives each node its entry of `params.node`: that of its class, or else that of the scenario.

use std::any::Any;

use seedbed_contract::NodeId;
use seedbed_contract::hardware::{Fitting, Hardware, ModelRemarks, NodeClass, Reconfigure};
use seedbed_contract::settings::Setting;

use crate::catalogue::NODES_MAX;
use crate::gateway::writing::LENGTH_MAX;
use crate::{Assignment, Config};

const REGIONS: &str = "Placement does not know the regions of the map. To spread copies across them, give their nodes a `zone` in `params.node`.";

/// See `Declarations::fit_to_hardware`.
pub(crate) fn fit(hardware: &Hardware<'_>, configs: &[&Config], _: &dyn Any) -> Fitting<Config> {
    let has_zones = |entries: &[Assignment]| entries.iter().any(|entry| !entry.zone.is_empty());
    let mut remarks = ModelRemarks::default();
    let mut by_node = Vec::new();
    let mut has_class_entries = false;
    for (node, machine) in (0..).map(NodeId).zip(&hardware.machines) {
        let parameters = &configs[node.0 as usize].parameters;
        let entries = &parameters.node;
        if let Some(class) = machine.class.filter(|class| class.written("node").is_some()) {
            has_class_entries = true;
            by_node.push(in_class(node, class, entries, &mut remarks));
            continue;
        }
        if node.0 as usize >= entries.len() && has_zones(entries) {
            remarks.warn(&format!(
                "`params.node` ends before node {}, and does not repeat, so each further node is a zone of its own: \
                 write an entry for each node, or a class for each zone",
                entries.len()
            ));
        }
        by_node.push(parameters.assignment(node));
    }
    if hardware.has_regions && !has_zones(&by_node) {
        remarks.notes.push(REGIONS);
    }
    if configs.len() == 1 || configs[0].parameters.voters == 1 {
        remarks.inapplicable_checks.extend(seedbed_core_log::PROMISES.iter().map(|check| check.name));
    }
    // A deployed node asks its disk for that.
    by_node.iter_mut().for_each(|entry| entry.capacity = entry.capacity.or(hardware.disk_capacity));
    let slow_disk =
        hardware.disk_throughput.filter(|rate| configs[0].parameters.per_timeout(*rate) < LENGTH_MAX.into());
    let is_changed =
        !hardware.has_past && (has_class_entries || hardware.disk_capacity.is_some() || slow_disk.is_some());
    let value = if by_node.len() <= NODES_MAX { by_node.write() } else { None };
    // The probe has the configuration of no class, so all get the whole list.
    let change: Reconfigure<Config> = Box::new(move |config| {
        config.parameters.node.clone_from(&by_node);
        config.slow_disk = slow_disk;
        Ok(())
    });
    let parameters = value.map(|value| vec![("node", value)]);
    Fitting { change: is_changed.then_some(change), parameters, remarks }
}

fn in_class(
    node: NodeId,
    class: NodeClass<'_>,
    entries: &[Assignment],
    remarks: &mut ModelRemarks,
) -> Assignment {
    // A list that reaches the last node of the class is one by the numbers of all nodes.
    if class.members.last().is_some_and(|last| (last.0 as usize) < entries.len()) {
        return entries[node.0 as usize].clone();
    }
    if entries.len() > class.members.len() {
        remarks.warn(&format!("`params.node` of the class `{}` has more entries than the class has nodes, so the last ones have no effect", class.name));
    }
    let rank = class.members.partition_point(|member| *member < node);
    entries.get(rank % entries.len().max(1)).cloned().unwrap_or_default()
}
