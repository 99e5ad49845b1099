//! Keeps the first machine of a cloud from founding it a second time.
//!
//! The file of that node names itself as the only voter. With an empty disk, it would begin new logs, and serve an empty cloud
//! beside the real one. So a file outside its data remembers which services it has begun.

use std::io::ErrorKind;

use seedbed_real::deploy::NodePlan;
use seedbed_real::deploy::private_files::replace;

use crate::files::FOUNDED;
use crate::logs::log_of;

/// The services that the node has begun; none if it is not the first machine.
fn begun(plan: &NodePlan) -> Result<Option<String>, String> {
    let path = plan.path(FOUNDED);
    match std::fs::read_to_string(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        read => read.map(Some).map_err(|error| format!("{}: {error}", path.display())),
    }
}

pub(super) fn check(plan: &NodePlan) -> Result<(), String> {
    let begun = begun(plan)?.unwrap_or_default();
    let is_lost = |name: &&str| {
        plan.file.service.contains_key(*name) && !plan.service_folder(name).join("store").exists()
    };
    match begun.lines().find(is_lost) {
        None => Ok(()),
        Some(name) => Err(format!(
            "this node has founded the cloud, and has lost the data of `{name}`, so it would begin another cloud. Join this \
             machine with a new folder, and run `seedbed cloud replace`; or restore a backup if no other machine is left"
        )),
    }
}

pub(super) fn note_services(plan: &NodePlan) -> Result<(), String> {
    let Some(begun) = begun(plan)? else { return Ok(()) };
    let logs = plan.file.service.iter().filter(|(_, service)| log_of(&service.protocol).is_some());
    let new: String = logs
        .filter(|(name, _)| !begun.lines().any(|old| old == *name))
        .map(|(name, _)| format!("{name}\n"))
        .collect();
    if new.is_empty() {
        return Ok(());
    }
    replace(&plan.path(FOUNDED), (begun + &new).as_bytes()).map_err(|error| error.to_string())
}
