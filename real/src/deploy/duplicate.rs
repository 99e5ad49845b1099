//! What operators read when a node runs from two copies of its folder.
//!
//! Both copies would vote and acknowledge writes under one name. So the members keep the process with which they are connected,
//! and the other one stops.

use seedbed_contract::NodeId;
use seedbed_transport::identity::RosterService;

use super::ServeError;
use super::log::Log;

/// Why the second process ends.
pub(super) fn refused_by(member: NodeId) -> ServeError {
    ServeError::System(format!(
        "it runs already, from another copy of its folder, and {member} is connected with that one. To use this copy instead, stop \
         the other one first. To add a machine, let it join with an empty folder"
    ))
}

/// For the logs and the status of the nodes that keep running.
#[must_use]
pub fn duplicate_warning(name: &str, address: &str) -> String {
    format!(
        "{name} was started a second time, from another copy of its folder with the address {address}. The members have refused \
         that copy: keep it off"
    )
}

pub(super) fn logger(log: Log) -> impl Fn(NodeId, &str) + Send {
    move |node, address| log.warn(duplicate_warning(&node.to_string(), address))
}

/// Warns once if another copy has run in this node's place.
pub(super) async fn log_earlier_copy(roster_service: RosterService, log: Log) {
    let mut changes = roster_service.roster().changes();
    loop {
        if let Some(address) = roster_service.address_of_copy() {
            log.warn(format_args!(
                "another copy of this node's folder has run at {}. This one takes its place back, and lacks any writes that only \
                 that copy holds: keep that copy off",
                address.escape_debug()
            ));
            return;
        }
        changes.next().await;
    }
}
