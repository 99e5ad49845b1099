//! Decides the outcome of each check in one run: held, violated, not judged or not exercised.

use std::fmt;

use seedbed_contract::Time;
use seedbed_contract::remarks::Remarks;
use seedbed_reports::chart::PACKETS;
use seedbed_reports::{self as reports, CheckRole};

use super::bounds::{self, BoundOutcome};
use crate::common::run_failure::{RunFailure, RunGuarantee};
use crate::common::run_outcome::{RuleViolation, RunOutcome};
use crate::experiment::{Experiment, Point};
use crate::registry::guests::DebuggerStop;
use crate::scenario::Rule;

/// The outcome of a check in one run.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum CheckOutcome {
    /// The run has judged the check, and found no violation.
    Held,
    /// The run has found these violations.
    Violated(Vec<RuleViolation>),
    /// The run could not judge the check, for this reason.
    NotJudged(String),
    /// Nothing in the run could have violated the check, and no `[[check]]` asks for it.
    NotExercised,
}

/// A check with its outcome in one run.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct JudgedCheck {
    /// The check's name in reports.
    pub label: String,
    /// The check's role in the scenario: named, unnamed, expected to fail, or unchecked.
    pub role: CheckRole,
    /// The check's outcome in this run.
    pub outcome: CheckOutcome,
}

/// The digest, figures and check outcomes of one run.
#[derive(Debug)]
pub struct Judgement {
    digest: Option<u64>,
    figures: Vec<(String, String)>,
    checks: Vec<JudgedCheck>,
    warnings: Vec<String>,
    /// The labels of the checks that pass without having counted a case.
    uncounted: Vec<String>,
    note: Option<String>,
    /// Whether the host machine lacked the time or the resources to finish the run, or the run is invalid.
    is_stalled: bool,
}

impl Experiment {
    /// The first violation of a run, as a debugger needs it.
    #[must_use]
    pub fn first_violation(&self, point: &Point, outcome: &RunOutcome) -> Option<DebuggerStop> {
        let rules = point.ready.rules();
        let of_rule = |RuleViolation { rule, at, message }| match &rules[rule] {
            Rule::Promise(name) | Rule::Always(name, _) => DebuggerStop { check: name.clone(), at, message },
            late => DebuggerStop { check: late.to_string(), at: None, message },
        };
        let of_failure =
            |RunFailure { owed, at, message }| DebuggerStop { check: owed.name().into(), at, message };
        let broken = check_outcomes(self, point, outcome).into_iter().flat_map(|outcome| match outcome {
            Some(CheckOutcome::Violated(seen)) => seen,
            _ => Vec::new(),
        });
        broken
            .map(of_rule)
            .chain(outcome.failure.clone().map(of_failure))
            .min_by_key(|stop| stop.at.unwrap_or(Time::MAX))
    }

    /// Judges one run of a point by the checks of that point.
    #[must_use]
    pub fn judge(&self, point: &Point, outcome: &RunOutcome) -> Judgement {
        let rows = self.columns.iter().flat_map(|column| column.rows());
        let rows = rows.filter(|row| row.role != reports::Role::Sample);
        let values =
            self.columns.iter().flat_map(|column| column.values(outcome)).map(|value| value.to_string());
        // Other units are a part of the name, but these names speak of messages.
        let figure = |(row, value): (reports::Column, String)| match row.unit == PACKETS && !value.is_empty()
        {
            true => (row.name, format!("{value} {PACKETS}")),
            false => (row.name, value),
        };
        let mut figures: Vec<(String, String)> = rows.zip(values).map(figure).collect();
        for (metric, values) in outcome.findings.unfinished.iter().filter(|(_, values)| !values.is_empty()) {
            let longest = values.iter().copied().fold(0.0, f64::max);
            figures.push((
                format!("{metric}, censored"),
                format!("{}, the longest at least {longest}", values.len()),
            ));
        }
        let remarks = &outcome.findings.remarks;
        let outcomes = check_outcomes(self, point, outcome);
        let rules = point.ready.rules();
        let violated =
            rules.iter().zip(&outcomes).filter(|(_, it)| matches!(it, Some(CheckOutcome::Violated(_))));
        let failed = outcome.failure.as_ref().map(|failure| failure.owed.name().to_owned());
        let note = self.note_on_finding(violated.map(|(rule, _)| rule.to_string()).chain(failed));
        let uncounted = rules.iter().zip(&point.checks).filter(|(rule, _)| rule.is_among(&remarks.uncounted));
        let checks = point.checks.iter().zip(outcomes).filter_map(|(check, outcome)| {
            Some(JudgedCheck { label: check.label.clone(), role: check.role?, outcome: outcome? })
        });
        let unchecked = point.scenario.unchecked.iter().map(|unchecked| JudgedCheck {
            label: unchecked.check.value.clone(),
            role: CheckRole::Unchecked,
            outcome: CheckOutcome::NotJudged("`[[unchecked]]` leaves it out".into()),
        });
        let failure = outcome.failure.as_ref().map(|failure| self.judge_failure(point, failure));
        Judgement {
            digest: outcome.digest,
            figures,
            checks: checks.chain(unchecked).chain(failure).collect(),
            uncounted: uncounted.map(|(_, check)| check.label.clone()).collect(),
            note,
            warnings: remarks.warnings.iter().cloned().collect(),
            is_stalled: outcome.failure.as_ref().is_some_and(|failure| failure.owed.voids_verdict()),
        }
    }

    pub(super) fn judge_failure(&self, point: &Point, failure: &RunFailure) -> JudgedCheck {
        let RunFailure { owed, at, message } = failure.clone();
        let outcome = match owed.voids_verdict() {
            true => CheckOutcome::NotJudged(message),
            false => CheckOutcome::Violated(vec![RuleViolation { rule: point.checks.len(), at, message }]),
        };
        JudgedCheck { label: owed.name().into(), role: CheckRole::Named, outcome }
    }
}

impl Judgement {
    /// Whether the run passes: it has ended, and violates no check that must hold.
    /// [`checks`](Self::checks) tells which ones were judged.
    #[must_use]
    pub fn holds(&self) -> bool {
        !self.is_stalled && !self.has_failed()
    }

    /// Whether the host machine could not finish the run, and no check had failed by then, or the run is invalid.
    #[must_use]
    pub fn lacks_verdict(&self) -> bool {
        self.is_stalled && !self.has_failed()
    }

    /// All checks with their outcomes.
    #[must_use]
    pub fn checks(&self) -> &[JudgedCheck] {
        &self.checks
    }

    /// Removes the digest and the figures from the judgement, so that it shows only the checks.
    #[must_use]
    pub fn only_checks(self) -> Self {
        Self { digest: None, figures: Vec::new(), ..self }
    }

    fn has_failed(&self) -> bool {
        let mut violated =
            self.checks.iter().filter(|check| matches!(check.outcome, CheckOutcome::Violated(_)));
        violated.any(|check| check.role.must_hold())
    }
}

impl fmt::Display for Judgement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(digest) = self.digest {
            writeln!(f, "digest {digest:016x}")?;
        }
        let width = self.figures.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
        for (name, value) in self.figures.iter().filter(|(_, value)| !value.is_empty()) {
            writeln!(f, "{name:<width$}  {value}")?;
        }
        let indented = |text: &str| text.replace('\n', "\n    ");
        let mut not_exercised = Vec::new();
        for JudgedCheck { label, role, outcome } in &self.checks {
            match outcome {
                CheckOutcome::NotExercised => not_exercised.push(label.as_str()),
                CheckOutcome::Held if self.uncounted.contains(label) => {
                    writeln!(f, "\u{2013} {label}: no case counted")?
                }
                CheckOutcome::Held => writeln!(f, "\u{2713} {label}")?,
                CheckOutcome::NotJudged(reason) => {
                    writeln!(f, "? {label}: not judged: {}", indented(reason))?
                }
                CheckOutcome::Violated(seen) => {
                    match role {
                        CheckRole::Expected => writeln!(f, "\u{2713} {label}: broken, as expected")?,
                        CheckRole::Unnamed => {
                            writeln!(f, "\u{2717} {label}, which the scenario does not name")?
                        }
                        _ => writeln!(f, "\u{2717} {label}")?,
                    }
                    for broken in seen {
                        let at = broken.at.map_or_else(String::new, |at| format!("{at}: "));
                        writeln!(f, "    {at}{}", indented(&broken.message))?;
                    }
                }
            }
        }
        if !not_exercised.is_empty() {
            writeln!(f, "\u{2013} not exercised: {}", not_exercised.join(", "))?;
        }
        if !self.is_stalled
            && let Some(note) = &self.note
        {
            writeln!(f, "note: {note}")?;
        }
        self.warnings.iter().try_for_each(|warning| writeln!(f, "warning: {}", indented(warning)))
    }
}

/// The outcome of each rule of a point in a run. `None` for rules that do not apply to the point.
pub(super) fn check_outcomes(
    experiment: &Experiment,
    point: &Point,
    run: &RunOutcome,
) -> Vec<Option<CheckOutcome>> {
    let Remarks { unjudged: reasons, unexercised, .. } = &run.findings.remarks;
    let is_stalled = run.failure.as_ref().is_some_and(|failure| failure.owed.voids_verdict());
    let outcome = |index: usize, rule: &Rule| {
        let mut seen: Vec<RuleViolation> = run.broken.iter().filter(|it| it.rule == index).cloned().collect();
        let reason = match rule {
            Rule::Promise(name) => {
                let violations = run.findings.violations.iter().filter(|violation| violation.check == name);
                seen.extend(violations.map(|it| RuleViolation {
                    rule: index,
                    at: Some(it.at),
                    message: it.message.clone(),
                }));
                reasons.get(name).cloned()
            }
            Rule::Always(_, from) if Time::ZERO + *from >= run.end => {
                Some(format!("the run has ended before `from` = {from}"))
            }
            Rule::Always(name, _) | Rule::Eventually(name, _) => reasons.get(name).cloned(),
            // The metrics of a stalled run depend on where the machine stopped it.
            Rule::Metric(_) if is_stalled => None,
            Rule::Metric(bound) => match bounds::judge_in_run(experiment, point, run, bound) {
                BoundOutcome::Violated(message) => {
                    seen.push(RuleViolation { rule: index, at: None, message });
                    None
                }
                // It is often the worst runs whose figures are withheld, so the other runs must not pass for them.
                BoundOutcome::Undefined
                    if point.checks[index].role == Some(CheckRole::Named)
                        && let Some(metric) = bounds::withheld_metric(run, bound) =>
                {
                    let message =
                        format!("{metric} has no value, for the reason that a warning of this run gives");
                    seen.push(RuleViolation { rule: index, at: None, message });
                    None
                }
                other => other.not_judged_reason(),
            },
        };
        if !seen.is_empty() {
            return CheckOutcome::Violated(seen);
        }
        let failure = run.failure.as_ref().map(|failure| failed_run_reason(failure.owed));
        if failure.is_none() && rule.is_among(unexercised) && !point.checks[index].is_written() {
            return CheckOutcome::NotExercised;
        }
        failure.or(reason).map_or(CheckOutcome::Held, CheckOutcome::NotJudged)
    };
    let rules = point.ready.rules().iter().zip(&point.checks).enumerate();
    rules.map(|(index, (rule, check))| check.role.is_some().then(|| outcome(index, rule))).collect()
}

pub(super) fn failed_run_reason(owed: RunGuarantee) -> String {
    match owed {
        RunGuarantee::Machine => "Seedbed could not finish the run".into(),
        RunGuarantee::ValidRun => "the run is invalid".into(),
        owed => format!("the run violates `{}`", owed.name()),
    }
}
