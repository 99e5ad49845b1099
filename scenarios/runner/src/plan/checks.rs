//! Which checks a point has: those that its scenario names, and all other safety checks of its protocol.

use seedbed_contract::ready::LINEARIZABLE;
use seedbed_contract::settings::{Probability, Problem, Problems, Spanned};
use seedbed_contract::{Check, Duration};
use serde::{Deserialize, Serialize};

use super::Plan;
use super::declarations::Declarations;
use crate::scenario::{self, Expect, Rule, Scenario};

/// Any protocol has this check, but only in a scenario that names it.
pub(crate) const BOUNDED_STATE: Check = Check {
    name: "bounded-state",
    about: "with constant live data and all nodes up, the state of each node stops growing",
};

/// Whether this name means [`BOUNDED_STATE`]. A protocol's own check keeps its name.
pub(crate) fn is_bounded_state(name: &str, own: &[Check]) -> bool {
    name == BOUNDED_STATE.name && own.iter().all(|check| check.name != name)
}

/// Where a rule of a plan comes from.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Origin {
    /// The scenario names it, or names no checks at all.
    Named,
    /// The scenario names it with `stays`.
    Staying,
    /// It is a safety check of the protocol that the scenario does not name.
    Unnamed,
}

/// The conditions of `eventually` that must also be true at the end of a run.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct FinalConditions {
    pub(crate) names: Vec<String>,
    /// Whether a sound protocol may make them false for a moment after the healing. `converged` is false while a command is under
    /// way, and lost heartbeats can cause an election.
    pub(crate) may_flicker: bool,
}

/// The checks of a scenario that are meant for its protocol, with their indices. Each is one rule.
pub(crate) fn written(scenario: &Scenario) -> impl Iterator<Item = (usize, &scenario::Check)> {
    scenario.check.iter().enumerate().filter(|(_, check)| check.is_for(&scenario.protocol))
}

/// The conditions that must become true at the point with these labels, and of which no check says that they must stay so, or are
/// expected to fail.
pub(crate) fn final_conditions(scenario: &Scenario, labels: &[(String, String)]) -> FinalConditions {
    let checks = || written(scenario).map(|(_, check)| check).filter(|check| check.is_at(labels));
    let is_settled = |name: &&Spanned<String>| {
        let mut own =
            checks().filter(|check| check.eventually.as_ref().is_some_and(|it| it.value == name.value));
        own.any(|check| check.stays || check.expect == Expect::Violated)
    };
    let named = checks().filter_map(|check| check.eventually.as_ref());
    let network = &scenario.network;
    let loses_messages = [network.loss, network.corrupt].iter().any(|share| *share != Probability::NEVER)
        || network.burst.is_some()
        || network.link.iter().any(|link| link.loss.is_some() || link.burst.is_some());
    FinalConditions {
        names: named.filter(|name| !is_settled(name)).map(|name| name.value.clone()).collect(),
        may_flicker: loses_messages || !scenario.workload.is_empty(),
    }
}

impl Plan {
    /// Adds the safety checks that the scenario does not name, and removes those that it leaves out.
    pub(crate) fn add_safety_checks(
        &mut self,
        scenario: &Scenario,
        declared: &Declarations,
        is_linearizable: bool,
    ) {
        self.origins = vec![Origin::Named; self.rules.len()];
        for (origin, (_, check)) in self.origins.iter_mut().zip(written(scenario)) {
            if check.stays {
                *origin = Origin::Staying;
            }
        }
        let mut promises = scenario.workload_spec().checks(declared.checks.clone());
        if !scenario.workload_spec().kind().has_own_history() {
            promises.retain(|check| *check != LINEARIZABLE);
            promises.extend(is_linearizable.then_some(LINEARIZABLE));
        }
        let invariant = |check: Check| Rule::Always(check.name.into(), Duration::ZERO);
        self.safety = promises.iter().map(|check| Rule::Promise(check.name.into())).collect();
        self.safety.extend(declared.invariants.iter().copied().map(invariant));
        for rule in &self.safety {
            if !self.rules.contains(rule) {
                self.rules.push(rule.clone());
                self.origins.push(Origin::Unnamed);
            }
        }
        let all = self.rules.drain(..).zip(self.origins.drain(..));
        (self.rules, self.origins) = all.filter(|(rule, _)| !scenario.leaves_out(rule)).unzip();
    }

    /// Whether it asks for [`BOUNDED_STATE`] beside these checks of its protocol.
    pub(crate) fn measures_growth(&self, own: &[Check]) -> bool {
        self.rules.iter().any(|rule| matches!(rule, Rule::Promise(name) if is_bounded_state(name, own)))
    }

    /// The number of rules that the scenario names. They come first.
    pub(crate) fn named_rules(&self) -> usize {
        self.origins.partition_point(|origin| *origin != Origin::Unnamed)
    }
}

/// All that can be a safety check of a scenario's protocol.
pub(crate) fn safety_checks(scenario: &Scenario, declared: &Declarations) -> Vec<Check> {
    let mut checks = scenario.workload_spec().checks(declared.checks.clone());
    checks.extend(&declared.invariants);
    if checks.iter().all(|check| check.name != LINEARIZABLE.name) {
        checks.push(LINEARIZABLE);
    }
    checks
}

/// Refuses to leave out a check that the protocol does not have.
pub(crate) fn refuse_unknown(scenario: &Scenario, declared: &Declarations) -> Result<(), Problems> {
    let known: Vec<&str> = safety_checks(scenario, declared).iter().map(|check| check.name).collect();
    match scenario.unchecked.iter().map(|it| &it.check).find(|name| !known.contains(&name.as_str())) {
        Some(name) => Err(Problem::unknown(name.span, "safety check of this protocol", name, known).into()),
        None => Ok(()),
    }
}

/// Checks that runs can end by this condition.
pub(crate) fn refuse_end_when(
    condition: &Spanned<String>,
    scenario: &Scenario,
    declared: &Declarations,
) -> Result<(), Problem> {
    let refusal = |why: String| Err(Problem::new(condition.span, why).help("remove `run.end_when`"));
    if let Some(table) = scenario.workload_spec().kind().simulation_only_table() {
        return refusal(format!("a run with `[{table}]` already ends with its last reply"));
    }
    let names = declared.conditions.iter().map(|known| known.name);
    if declared.conditions.is_empty() {
        return refusal(format!("`{}` has no condition by which a run could end", scenario.protocol.value));
    }
    if names.clone().all(|name| name != condition.value) {
        return Err(Problem::unknown(condition.span, "condition", condition, names));
    }
    Ok(())
}
