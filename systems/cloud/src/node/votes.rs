//! Refuses changes of votes that would put a log at risk.

use seedbed_system_log::guard::{Margin, Removal, spare_voters};
use seedbed_transport::http::Problem;

use super::members::refused;
use super::overview::{NodeState, Overview, ServiceState};
use super::unavailable;

const VOTERS_MAX: usize = 9;

/// Refuses a node that cannot take over any work.
pub(super) fn check_candidate(node: &NodeState) -> Result<(), Problem> {
    if node.revoked {
        return Err(refused(format!(
            "the key of {} is revoked: let its machine join as a new node",
            node.name
        )));
    }
    if !node.up {
        return Err(refused(format!("{} does not answer: start it first", node.name)));
    }
    Ok(())
}

/// Refuses a further vote if the voters that work now would no longer be a majority.
pub(super) fn check_addition(
    overview: &Overview,
    service: &ServiceState,
    node: &NodeState,
) -> Result<(), Problem> {
    if service.working.len() >= VOTERS_MAX {
        return Err(refused(format!("a cloud has at most {VOTERS_MAX} voters")));
    }
    if spare_voters(service.working.len(), service.voters.len() + 1) >= 0 {
        return Ok(());
    }
    match overview.failed_voters(service).into_iter().min_by_key(|voter| voter.up) {
        // The only way from one voter to three leads through two.
        None => Ok(()),
        Some(failed) if failed.up => {
            Err(unavailable(format!("{} does not run `{}`", failed.name, service.name)))
        }
        Some(failed) => Err(refused(format!(
            "{0} does not answer, so with one more voter, `{2}` would also depend on {1}: start or demote {0} first, or run \
             `seedbed cloud replace {0} {1}`",
            failed.name, node.name, service.name
        ))),
    }
}

/// Refuses to take the votes of a node if any service would suffer.
pub(super) fn check_removal(overview: &Overview, node: &NodeState, margin: Margin) -> Result<(), Problem> {
    for service in overview.services.iter().filter(|service| service.voters.contains(&node.node)) {
        let removal = Removal {
            node: &node.name,
            works: service.working.contains(&node.node),
            log: &format!("`{}`", service.name),
            voters: service.voters.len(),
            working: service.working.len(),
            remedy: "promote",
        };
        removal.check(margin)?;
    }
    Ok(())
}
