//! Default policies that change the results more than users expect.

use seedbed_contract::policy::{Decision, Key};
use seedbed_contract::settings::Node;

use super::server_figures::note_on_computing;
use super::{Experiment, Point};
use crate::registry::Registry;
use crate::registry::guests::table_name;

impl Experiment {
    /// One note for each default policy, or limit of the model, that the reader of the results should know of. They are not warnings.
    #[must_use]
    pub fn default_notes(&self) -> &[&'static str] {
        &self.default_notes
    }
}

/// The [notes](Decision::default_note) of the decisions that every point with clients leaves to the default.
pub(super) fn of(points: &[Point], registry: &Registry) -> Vec<&'static str> {
    let mut notes = Vec::from_iter(note_on_computing(points));
    let mut protocols = Vec::new();
    for point in points.iter().filter(|point| point.scenario.workload.iter().next().is_some()) {
        let protocol = point.scenario.protocol.as_str();
        if protocols.contains(&protocol) {
            continue;
        }
        protocols.push(protocol);
        for decision in
            registry.find(&point.scenario.protocol).into_iter().flat_map(|entry| entry.decisions())
        {
            if !points.iter().any(|point| chooses(point, &decision)) {
                notes.extend(decision.default_note);
            }
        }
    }
    notes
}

/// The built-in policies of `[policy]` have become parameters by now. Commands may have a key of the same name.
fn chooses(point: &Point, decision: &Decision) -> bool {
    let scenario = &point.scenario;
    if point.scenario.policy.choice(decision.kind).is_some() {
        return true;
    }
    let Some(Key::Param(key) | Key::Command(key)) = decision.key else { return false };
    let shared = scenario.params.as_ref();
    let own = shared.and_then(|params| params.table()?.find(table_name(&scenario.protocol)));
    let commands = scenario.workload.iter().filter_map(|workload| workload.command.as_ref());
    shared
        .into_iter()
        .chain(own)
        .chain(commands)
        .filter_map(Node::table)
        .any(|table| table.find(key).is_some())
}
