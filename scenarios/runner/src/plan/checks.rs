//! Which checks a point has: those that its scenario names, and all other safety checks of its protocol.

use seedbed_contract::ready::LINEARIZABLE;
use seedbed_contract::settings::{Problem, Problems};
use seedbed_contract::{Check, Duration};
use seedbed_reports::CheckRole;

use super::prepare::Plan;
use crate::execution::prepared_run::Ready;
use crate::registry::Entry;
use crate::scenario::{self, Additions, Expect, Rule, Scenario, Unchecked};
use crate::workload::maelstrom::checks_with;

/// A rule as reports name it.
#[derive(Clone, Debug)]
pub(crate) struct NamedCheck {
    /// Its index in `[[check]]`, if the scenario names it for this point.
    pub(crate) index: Option<usize>,
    pub(crate) label: String,
    pub(crate) about: String,
    /// `None` if it is not meant for this point.
    pub(crate) role: Option<CheckRole>,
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

/// The checks of a scenario that are meant for its protocol, with their indices. Each is one rule.
fn written(scenario: &Scenario) -> impl Iterator<Item = (usize, &scenario::Check)> {
    scenario.check.iter().enumerate().filter(|(_, check)| check.is_for(&scenario.protocol))
}

impl Plan {
    /// Adds the safety checks that the scenario does not name.
    pub(crate) fn add_safety_checks(
        &mut self,
        scenario: &Scenario,
        entry: &dyn Entry,
        is_linearizable: bool,
    ) {
        self.origins = vec![Origin::Named; self.rules.len()];
        for (origin, (_, check)) in self.origins.iter_mut().zip(written(scenario)) {
            if check.stays() {
                *origin = Origin::Staying;
            }
        }
        let mut promises = checks_with(scenario.maelstrom.as_ref(), entry.checks());
        if scenario.maelstrom.is_none() {
            promises.retain(|check| *check != LINEARIZABLE);
            promises.extend(is_linearizable.then_some(LINEARIZABLE));
        }
        let invariant = |check: Check| Rule::Always(check.name.into(), Duration::ZERO);
        self.safety = promises.iter().map(|check| Rule::Promise(check.name.into())).collect();
        self.safety.extend(entry.invariants().into_iter().map(invariant));
        for rule in &self.safety {
            if !self.rules.contains(rule) {
                self.rules.push(rule.clone());
                self.origins.push(Origin::Unnamed);
            }
        }
    }

    /// Removes the rules that are left out.
    pub(crate) fn amend(&mut self, additions: &Additions) {
        assert_eq!(self.rules.len(), self.origins.len());
        let all = self.rules.drain(..).zip(self.origins.drain(..));
        let kept = all.filter(|(rule, _)| !additions.leaves_out(rule)).unzip();
        (self.rules, self.origins) = kept;
        self.additions = additions.clone();
    }

    /// The number of rules that the scenario names. They come first.
    pub(crate) fn named_rules(&self) -> usize {
        self.origins.partition_point(|origin| *origin != Origin::Unnamed)
    }
}

/// All that can be a safety check of a scenario's protocol.
fn safety_checks(scenario: &Scenario, entry: &dyn Entry) -> Vec<Check> {
    let mut checks = checks_with(scenario.maelstrom.as_ref(), entry.checks());
    checks.extend(entry.invariants());
    if checks.iter().all(|check| check.name != LINEARIZABLE.name) {
        checks.push(LINEARIZABLE);
    }
    checks
}

/// Refuses to leave out a check that the protocol does not have.
pub(crate) fn refuse_unknown(
    unchecked: &[Unchecked],
    scenario: &Scenario,
    entry: &dyn Entry,
) -> Result<(), Problems> {
    let known: Vec<&str> = safety_checks(scenario, entry).iter().map(|check| check.name).collect();
    match unchecked.iter().map(|it| &it.check).find(|name| !known.contains(&name.as_str())) {
        Some(name) => Err(Problem::unknown(name.span, "safety check of this protocol", name, known).into()),
        None => Ok(()),
    }
}

/// The names and roles of a point's rules, in their order.
pub(crate) fn named(
    scenario: &Scenario,
    entry: &dyn Entry,
    ready: &dyn Ready,
    labels: &[(String, String)],
) -> Vec<NamedCheck> {
    let known = [safety_checks(scenario, entry), entry.conditions()].concat();
    let about = |rule: &Rule| match rule {
        Rule::Metric(threshold) => format!("{threshold} in every run"),
        Rule::Promise(name) | Rule::Always(name, _) | Rule::Eventually(name, _) => {
            known.iter().find(|check| check.name == name).map_or_else(String::new, |check| check.about.into())
        }
    };
    let plain =
        |rule: &Rule, role| NamedCheck { index: None, label: rule.to_string(), about: about(rule), role };
    let additions = ready.additions();
    let rules = ready.rules();
    let mut written =
        written(scenario).filter(|(_, check)| check.rule().is_some_and(|rule| !additions.leaves_out(&rule)));
    let of_rule = |(place, rule): (usize, &Rule)| match written.next() {
        Some((index, check)) if check.is_at(labels) => {
            let role = match check.expect {
                Expect::Holds => CheckRole::Named,
                Expect::Violated => CheckRole::Expected,
            };
            NamedCheck { index: Some(index), label: check.label(), about: about(rule), role: Some(role) }
        }
        None if place < ready.named_rules() => plain(rule, Some(CheckRole::Named)),
        _ => plain(rule, None),
    };
    let mut checks: Vec<NamedCheck> = rules.iter().enumerate().map(of_rule).collect();
    // This includes a safety check that the scenario names only for other points.
    for (place, rule) in rules.iter().enumerate().filter(|(_, rule)| ready.is_safety_check(rule)) {
        if rules.iter().zip(&checks).all(|(other, check)| other != rule || check.role.is_none()) {
            checks[place].role = Some(CheckRole::Unnamed);
        }
    }
    checks
}
