//! The checks of a point, as its report names them.

use seedbed_reports::CheckRole;

use crate::execution::ready::Ready;
use crate::plan::checks::{BOUNDED_STATE, safety_checks, written};
use crate::plan::declarations::Declarations;
use crate::scenario::{Expect, Rule, Scenario};

/// A rule as reports name it.
#[derive(Clone, Debug)]
pub(crate) struct NamedCheck {
    /// Its index in `[[check]]`, if the scenario names it for this point.
    pub(crate) index: Option<usize>,
    pub(crate) label: String,
    pub(crate) about: String,
    /// `None` if it is not meant for this point.
    pub(crate) role: Option<CheckRole>,
    /// Whether the scenario expects that some runs cannot judge it.
    pub(crate) expects_gaps: bool,
}

impl NamedCheck {
    /// Whether `[[check]]` asks for it. Without a case, such a check is not judged; any other is only not exercised.
    pub(crate) const fn is_written(&self) -> bool {
        self.index.is_some()
    }
}

/// The names and roles of a point's rules, in their order.
pub(crate) fn named(
    scenario: &Scenario,
    declared: &Declarations,
    ready: &dyn Ready,
    labels: &[(String, String)],
) -> Vec<NamedCheck> {
    let known =
        [safety_checks(scenario, declared), declared.conditions.clone(), vec![BOUNDED_STATE]].concat();
    let about = |rule: &Rule| match rule {
        Rule::Metric(threshold) => format!("{threshold} in every run"),
        Rule::Promise(name) | Rule::Always(name, _) | Rule::Eventually(name, _) => {
            known.iter().find(|check| check.name == name).map_or_else(String::new, |check| check.about.into())
        }
    };
    let plain = |rule: &Rule, role| NamedCheck {
        index: None,
        label: rule.to_string(),
        about: about(rule),
        role,
        expects_gaps: false,
    };
    let rules = ready.rules();
    let mut written =
        written(scenario).filter(|(_, check)| check.rule().is_some_and(|rule| !scenario.leaves_out(&rule)));
    let of_rule = |(place, rule): (usize, &Rule)| match written.next() {
        Some((index, check)) if check.is_at(labels) => {
            let role = match check.expect {
                Expect::Holds | Expect::NotViolated => CheckRole::Named,
                Expect::Violated => CheckRole::Expected,
            };
            NamedCheck {
                index: Some(index),
                label: check.label(),
                about: about(rule),
                role: Some(role),
                expects_gaps: check.expect == Expect::NotViolated,
            }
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
