//! What a failing run must pass before it becomes a finding: it must fail again, and the failure must be the protocol's.

use seedbed_contract::ready::LINEARIZABLE;

use super::case::{Ran, Variation};
use super::novelty::Coverage;
use super::{Case, Failure};
use crate::common::run_failure::RunGuarantee;

/// A kind of failure.
#[derive(Clone, Debug)]
pub struct Finding {
    /// The first run that showed it. A later run takes its place if only that one has the settings of the file.
    pub case: Case,
    /// What it showed.
    pub failure: Failure,
    /// The number of the first run that showed it, from 1.
    pub run: u64,
    /// How many runs showed it.
    pub count: u64,
}

impl Failure {
    /// Whether it shows only at the end of the run, by what the protocol has not done in time.
    pub(super) fn is_about_progress(&self) -> bool {
        self.is_late && self.check != LINEARIZABLE.name
    }
}

impl Case {
    /// Runs it for a search. The failures are those of unnamed checks at which it ends first, and those that it shows without them.
    pub(super) fn run_fully(&self, coverage_seed: Option<u64>) -> Ran<Coverage> {
        let first = self.vary(Variation::None, coverage_seed);
        let Some(case) = self.past_unnamed(&first.failures) else { return first };
        let mut second = case.vary(Variation::None, coverage_seed);
        second.failures.extend(first.failures.into_iter().filter(|it| it.is_unnamed));
        second.cost += first.cost;
        second
    }
}

/// Adds the failures of a run to the findings. `file` is any run with the settings and the length of the file.
pub(super) fn note(findings: &mut Vec<Finding>, file: &Case, case: &Case, failures: Vec<Failure>, run: u64) {
    for failure in failures {
        let known = findings.iter_mut().find(|known| known.failure.is_like(&failure));
        let is_better = |known: &Finding| case.invented.is_empty() && !known.case.invented.is_empty();
        if let Some(known) = known.filter(|known| !is_better(known)) {
            known.count += 1;
        } else if let Some((case, failure)) = vetted(file, &case.showing(&failure), failure) {
            add(findings, Finding { case, failure, run, count: 1 });
        }
    }
}

/// Adds a finding for the check `deterministic` if the run differs when it is repeated.
pub(super) fn repeat(findings: &mut Vec<Finding>, case: &Case, run: u64) {
    let failure = match case.repeated() {
        None => Some(unrepeatable("this run", case)),
        Some(failures) => failures.into_iter().find(Failure::ends_search),
    };
    if let Some(failure) = failure {
        add(findings, Finding { case: case.clone(), failure, run, count: 1 });
    }
}

pub(super) fn must_end(findings: &[Finding]) -> bool {
    findings.iter().any(|it| it.failure.ends_search())
}

/// Removes a failure of the machine, which is not a finding. Returns its message.
pub(super) fn take_machine_failure(findings: &mut Vec<Finding>) -> Option<String> {
    let place = findings.iter().position(|it| it.failure.ensure_verdict().is_err())?;
    findings.remove(place).failure.ensure_verdict().err()
}

fn add(findings: &mut Vec<Finding>, new: Finding) {
    match findings.iter_mut().find(|known| known.failure.is_like(&new.failure)) {
        None => findings.push(new),
        Some(known) if known.case.invented.is_empty() => known.count += 1,
        Some(known) => *known = Finding { run: known.run, count: known.count + 1, ..new },
    }
}

fn unrepeatable(what: &str, case: &Case) -> Failure {
    let message = format!("{what} differs when it is repeated. {}", case.why_unrepeatable());
    Failure::of_run(RunGuarantee::Deterministic, None, message)
}

/// The run and the failure to report, if there is something to report.
fn vetted(file: &Case, case: &Case, failure: Failure) -> Option<(Case, Failure)> {
    if failure.ends_search() {
        return Some((case.clone(), failure));
    }
    let like = |failures: Vec<Failure>| failures.into_iter().find(|other| other.is_like(&failure));
    let repeated = case.repeated();
    if let Some(last) = repeated.iter().flatten().find(|it| it.ends_search()) {
        return Some((case.clone(), last.clone()));
    }
    if repeated.and_then(like).is_none() {
        return Some((case.clone(), unrepeatable(&format!("a run that violates {}", failure.check), case)));
    }
    // What the protocol cannot do in time even without faults, it has never promised for settings of the hunt's choice.
    let is_unfair = |case: &Case| {
        (failure.is_about_progress() || failure.owed() == Some(RunGuarantee::BoundedRun))
            && (!case.invented.is_empty() || case.duration < file.duration)
            && like(case.run_without_faults().failures).is_some()
    };
    if is_unfair(case) {
        return None;
    }
    if case.invented.len() > file.invented.len() {
        let as_in_file = Case { duration: case.duration, ..file.with(case.lines.clone()) }.showing(&failure);
        if let Some(again) = like(as_in_file.run().failures).filter(|_| !is_unfair(&as_in_file)) {
            return Some((as_in_file, again));
        }
    }
    Some((case.clone(), failure))
}
