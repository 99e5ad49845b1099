//! Keeps the first machine of a cloud from founding it a second time.
//!
//! The file of that node names itself as the only voter. With an empty disk, it would begin new logs, and serve an empty cloud
//! beside the real one. So a file outside its data remembers which services it has begun. If their stores are gone, the node
//! recovers them from the other members.

use std::io::ErrorKind;

use seedbed_real::deploy::NodePlan;
use seedbed_real::deploy::private_files::replace;

use crate::files::{AUTHORITY, FOUNDED, has_parameter};
use crate::logs::log_in;

/// The services that the node has begun, one on each line; none if it is not the first machine.
fn begun(plan: &NodePlan) -> Result<Option<String>, String> {
    let path = plan.path(FOUNDED);
    match std::fs::read_to_string(&path) {
        // `found` has written the file, so it is lost, and any service may have begun.
        Err(error) if error.kind() == ErrorKind::NotFound => {
            Ok(is_first_machine(plan).then(|| logs_beyond(plan, "")))
        }
        read => read.map(Some).map_err(|error| format!("{}: {error}", path.display())),
    }
}

/// Whether `seedbed cloud found` or `seedbed cloud restore` has set the node up.
fn is_first_machine(plan: &NodePlan) -> bool {
    let file = &plan.file;
    let can_grow = file.service.values().any(|service| has_parameter(service, "growing"));
    let is_equipped = ["env", AUTHORITY].iter().any(|name| plan.path(name).exists());
    file.member.len() == 1 && file.name.is_some() && (can_grow || is_equipped)
}

/// The services with a log that are not among the `begun` ones, one on each line.
fn logs_beyond(plan: &NodePlan, begun: &str) -> String {
    let logs = plan.file.service.iter().filter(|(_, service)| log_in(plan, &service.protocol).is_some());
    logs.filter(|(name, _)| !begun.lines().any(|old| old == *name))
        .map(|(name, _)| format!("{name}\n"))
        .collect()
}

/// The services that the node has begun, and whose stores are gone.
pub(super) fn lost_services(plan: &NodePlan) -> Result<Vec<String>, String> {
    let is_lost = |name: &&str| {
        plan.file.service.contains_key(*name) && !plan.service_folder(name).join("store").exists()
    };
    Ok(begun(plan)?.unwrap_or_default().lines().filter(is_lost).map(String::from).collect())
}

pub(super) fn note_services(plan: &NodePlan) -> Result<(), String> {
    let Some(begun) = begun(plan)? else { return Ok(()) };
    let new = logs_beyond(plan, &begun);
    if new.is_empty() && plan.path(FOUNDED).exists() {
        return Ok(());
    }
    replace(&plan.path(FOUNDED), (begun + &new).as_bytes()).map_err(|error| error.to_string())
}
