//! The default of `network.retransmit`. It is the same for all points, so that no side of a comparison has a better network.

use seedbed_contract::settings::Value;

use super::stored::set_default;
use crate::format::{Axis, Document, Report};
use crate::registry::Registry;
use crate::scenario::Scenario;

/// Whether any protocol that the document or these axes name relies on retransmissions.
pub(super) fn is_needed(document: &Document, axes: &[Axis], registry: &Registry) -> bool {
    let swept = axes.iter().flat_map(|axis| axis.values_of("protocol"));
    swept.chain(document.find("protocol").cloned()).any(|name| {
        name.text().and_then(|name| registry.find(name)).is_some_and(|entry| entry.needs_retransmissions())
    })
}

/// Turns retransmissions on at one point, if it has any loss. They would only slow down the simulation of other points.
pub(super) fn apply(scenario: &mut Scenario, document: &mut Document) -> Result<(), Report> {
    if !scenario.has_loss() {
        return Ok(());
    }
    scenario.network.retransmit = Some(true);
    // The document decides whether earlier runs can be reused.
    document.edit(|root| {
        if let Value::Table(root) = &mut root.value {
            set_default(root, "network", "retransmit", Value::Bool(true));
        }
        Ok(())
    })
}
