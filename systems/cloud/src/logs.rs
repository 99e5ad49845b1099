//! The services with a replicated log, as their registrations describe them.

use seedbed_real::deploy::NodePlan;
use seedbed_runner::registry::Registry;
pub(crate) use seedbed_system_log::hook::{LogView, Pages, ReplicatedLog};

use crate::files::DOCUMENTS;

/// Follows the name of one of the [`unmanaged`] services in a sentence.
pub(crate) const NO_HOOK: &str =
    "whose protocol registers no log (see \"Replicate a state machine\" in docs/simulate/protocols.md)";

/// The log of a protocol, if it has registered one.
pub(crate) fn log_of(registry: &Registry, protocol: &str) -> Option<&'static ReplicatedLog> {
    ReplicatedLog::of(registry, protocol)
}

/// The same for one of the protocols of a node.
pub(crate) fn log_in(plan: &NodePlan, protocol: &str) -> Option<&'static ReplicatedLog> {
    ReplicatedLog::in_node(plan, protocol)
}

/// The names of the services that backups and changes of members cannot include.
pub(crate) fn unmanaged(plan: &NodePlan) -> Vec<&str> {
    let is_managed = |protocol: &str| protocol == DOCUMENTS || log_in(plan, protocol).is_some();
    let services = plan.file.service.iter().filter(|(_, service)| !is_managed(&service.protocol));
    services.map(|(name, _)| name.as_str()).collect()
}
