//! The checks that a scenario gets for the invariants of its protocol. An invariant is a safety property like any other check, but the
//! engines judge it as a condition that must always hold.

use seedbed_contract::ready::LINEARIZABLE;

use crate::registry::entry::Entry;
use crate::scenario::{Check, Scenario};

/// Writes out the checks of a scenario whose protocol has invariants.
pub(crate) fn add_to(scenario: &mut Scenario, entry: &dyn Entry) {
    let invariants = entry.invariants();
    if invariants.is_empty() {
        return;
    }
    if scenario.check.is_empty() {
        // A scenario that asks for `linearizable` must have clients.
        let has_clients = !scenario.workload.is_empty() || !scenario.script.command.is_empty();
        let promises = entry.checks().into_iter().filter(|check| has_clients || *check != LINEARIZABLE);
        let promises = scenario.workload_spec().checks(promises.collect()).into_iter();
        scenario.check =
            promises.chain(invariants.iter().copied()).map(|check| Check::of_promise(check.name)).collect();
    }
    for check in &mut scenario.check {
        let invariant = check.check.take_if(|name| invariants.iter().any(|it| it.name == name.value));
        check.always = invariant.or(check.always.take());
    }
}
