//! Aggregates the outcomes of each check over all runs, and derives the warnings, and the failures of checks that no run has judged.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::ready::LINEARIZABLE;
use seedbed_reports::{
    self as reports, CheckRole, CheckVerdict, RunResult, RunVerdict, RunWarning, Verdicts,
};

use super::check_lists::CheckList;
use super::judgement::{CheckOutcome, JudgedCheck};
use super::runs::{FinishedRun, Runs, value_columns};
use super::seconds;
use super::tables::replay_command;
use crate::experiment::Experiment;
use crate::plan::metrics::{ALSO_VIOLATED, JUDGED_OPERATIONS, NOT_EXERCISED, NOT_JUDGED, UNCOUNTED};
use crate::scenario::Rule;

/// The maximum number of runs that `run_verdicts.csv` lists for each check and outcome. `runs.csv` has all.
const LISTED_RUNS_MAX: usize = 1_000;
const WARNINGS_MAX: usize = 50;
const STRICT_CHECK: &str = "strict";
const JUDGED_CHECK: &str = "judged";
const NOT_EXERCISED_REASON: &str =
    "nothing happened that could have violated it. Add a workload, or raise `run.duration`";

impl FinishedRun {
    pub(super) fn record_rule(&mut self, experiment: &Experiment, rule: usize, outcome: CheckOutcome) {
        let check = &experiment.points[self.run.point as usize].checks[rule];
        let Some(role) = check.role else { return };
        self.held[rule] = match outcome {
            CheckOutcome::Held => Some(true),
            CheckOutcome::Violated(_) => Some(false),
            CheckOutcome::NotJudged(_) | CheckOutcome::NotExercised => None,
        };
        self.record_check(experiment, JudgedCheck { label: check.label.clone(), role, outcome });
    }

    /// Adds the violation or verdict rows for the outcome of a check.
    pub(crate) fn record_check(
        &mut self,
        experiment: &Experiment,
        JudgedCheck { label, role, outcome }: JudgedCheck,
    ) {
        let reports::Run { point, seed, .. } = self.run;
        let row = |at_s, message| reports::Violation {
            check: label.clone(),
            point,
            seed,
            at_s,
            message,
            command: replay_command(experiment, &experiment.points[point as usize], seed),
        };
        match outcome {
            CheckOutcome::Held | CheckOutcome::NotExercised => {}
            CheckOutcome::NotJudged(reason) => {
                self.verdicts.push(RunVerdict::new(role, RunResult::NotJudged, row(None, reason)))
            }
            CheckOutcome::Violated(seen) => {
                let rows = seen.into_iter().map(|seen| row(seen.at.map(seconds), seen.message));
                if role.must_hold() {
                    self.violations.extend(rows);
                    self.run.verdict = reports::Verdict::Violated;
                    if !self.run.violated.contains(&label) {
                        self.run.violated.push(label);
                    }
                }
            }
        }
    }

    /// Removes the rows of a check that is judged again.
    pub(super) fn remove_check_rows(&mut self, label: &str, role: CheckRole) {
        self.verdicts.retain(|row| row.check != label || row.role != role);
        if role.must_hold() {
            self.run.violated.retain(|violated| violated != label);
            self.violations.retain(|violation| violation.check != label);
        }
        if self.run.violated.is_empty() {
            self.run.verdict = reports::Verdict::Holds;
        }
    }
}

pub(super) fn fill_check_columns(experiment: &Experiment, runs: &mut [FinishedRun]) {
    let no_case = CheckList::of(experiment, NOT_EXERCISED);
    let not_judged_column = CheckList::of(experiment, NOT_JUDGED);
    let also_violated_column = CheckList::of(experiment, ALSO_VIOLATED);
    for run in runs {
        let mut not_judged = Vec::new();
        let mut also_violated = Vec::new();
        for (check, held) in experiment.points[run.run.point as usize].checks.iter().zip(&run.held) {
            match (check.role, held) {
                (Some(_), None) if !check.is_written() && no_case.contains(run, &check.label) => {}
                (Some(_), None) => not_judged.push(check.label.as_str()),
                (Some(CheckRole::Unnamed), Some(false)) => also_violated.push(check.label.as_str()),
                _ => {}
            }
        }
        if let Some(owed) = run.failed.filter(|owed| owed.voids_verdict()) {
            not_judged.push(owed.name());
            if run.run.violated.is_empty() {
                run.run.verdict = reports::Verdict::NotJudged;
            }
        }
        not_judged_column.set_checks(run, &not_judged);
        also_violated_column.set_checks(run, &also_violated);
    }
}

/// Counts the outcomes of each check, in the order in which points first have them.
pub(crate) fn count_verdicts(experiment: &Experiment, runs: &[FinishedRun]) -> Verdicts {
    let mut verdicts = Verdicts::default();
    let operations = value_columns(experiment).iter().position(|name| name == JUDGED_OPERATIONS.name);
    let no_case = CheckList::of(experiment, NOT_EXERCISED);
    let uncounted = CheckList::of(experiment, UNCOUNTED);
    let mut listed: OrderedMap<(&str, CheckRole, RunResult), usize> = OrderedMap::new();
    for run in runs {
        let point = &experiment.points[run.run.point as usize];
        for ((check, held), rule) in point.checks.iter().zip(&run.held).zip(point.ready.rules()) {
            let Some(role) = check.role else { continue };
            let row = verdict_row(&mut verdicts, &check.label, role, &check.about);
            row.implied = !check.is_written() && (row.implied || row.runs() == 0);
            match held {
                Some(true) => {
                    row.held += 1;
                    row.uncounted += u64::from(uncounted.contains(run, &check.label));
                }
                Some(false) => row.violated += 1,
                None if !check.is_written() && no_case.contains(run, &check.label) => row.not_exercised += 1,
                None => row.not_judged += 1,
            }
            if matches!(rule, Rule::Promise(name) if name == LINEARIZABLE.name)
                && held.is_some()
                && let Some(reports::Value::Number(count)) = operations.map(|place| &run.run.values[place])
            {
                *row.operations.get_or_insert(0) += *count as u64;
            }
        }
        for unchecked in &point.scenario.unchecked {
            let row = verdict_row(&mut verdicts, &unchecked.check, CheckRole::Unchecked, "");
            row.not_judged += 1;
            row.reason.clone_from(&unchecked.reason);
        }
        if let Some(owed) = run.failed.filter(|owed| owed.voids_verdict()) {
            let row = verdict_row(&mut verdicts, owed.name(), CheckRole::Named, owed.about());
            row.not_judged += 1;
            row.held = runs.len() as u64 - row.not_judged;
        }
        for row in &run.verdicts {
            let count = listed.entry((&row.check, row.role, row.outcome)).or_default();
            *count += 1;
            if *count <= LISTED_RUNS_MAX {
                verdicts.runs.push(row.clone());
            }
        }
        for text in &run.warnings {
            if verdicts.warnings.len() < WARNINGS_MAX
                && verdicts.warnings.iter().all(|known| known.text != *text)
            {
                verdicts.warnings.push(RunWarning::new(run.run.point, run.run.seed, text.clone()));
            }
        }
    }
    for check in &mut verdicts.checks {
        let mut reasons =
            verdicts.runs.iter().filter(|row| row.is_of(check, RunResult::NotJudged)).map(|row| &row.message);
        let Some(first) = reasons.next() else { continue };
        let others = if reasons.all(|reason| reason == first) {
            ""
        } else {
            " (other reasons are in run_verdicts.csv)"
        };
        check.reason = format!("{first}{others}");
    }
    verdicts
}

fn verdict_row<'v>(
    verdicts: &'v mut Verdicts,
    label: &str,
    role: CheckRole,
    about: &str,
) -> &'v mut CheckVerdict {
    let checks = &mut verdicts.checks;
    let place = checks.iter().position(|row| row.check == label && row.role == role).unwrap_or_else(|| {
        checks.push(CheckVerdict::new(label.into(), role, about.into()));
        checks.len() - 1
    });
    &mut checks[place]
}

/// The checks that a run could not judge, and those that `[[check]]` requests at a point where no run exercises them. A check that only
/// some seeds exercise needs no warning, and neither does one with `expect = "not-violated"`.
fn checks_to_warn_of<'e>(experiment: &'e Experiment, runs: &[FinishedRun]) -> OrderedSet<&'e str> {
    let no_case = CheckList::of(experiment, NOT_EXERCISED);
    let mut labels = OrderedSet::new();
    for of_point in runs.chunk_by(|one, next| one.run.point == next.run.point) {
        let checks = &experiment.points[of_point[0].run.point as usize].checks;
        for (rule, check) in
            checks.iter().enumerate().filter(|(_, check)| check.role.is_some() && !check.expects_gaps)
        {
            let mut unjudged = of_point.iter().filter(|run| run.held[rule].is_none());
            let is_never_judged = unjudged.clone().count() == of_point.len();
            if (check.is_written() && is_never_judged)
                || unjudged.any(|run| !no_case.contains(run, &check.label))
            {
                labels.insert(check.label.as_str());
            }
        }
    }
    labels.extend(runs.iter().filter_map(|run| Some(run.failed?.name())));
    labels
}

/// A note for the user if the experiment is a saved finding, and none of its runs shows the bug.
#[must_use]
pub fn unreproduced_bug_note(experiment: &Experiment, runs: &Runs) -> Option<String> {
    if runs.iter().any(|run| run.is_stalled()) {
        return None;
    }
    experiment.note_on_finding(runs.iter().flat_map(|run| {
        let rules = experiment.points[run.run.point as usize].ready.rules().iter().zip(&run.held);
        let violated = rules.filter(|(_, held)| **held == Some(false)).map(|(rule, _)| rule.to_string());
        violated.chain(run.failed.map(|owed| owed.name().to_owned()))
    }))
}

/// The warnings of checks that were not judged, and of the runs themselves.
pub(crate) fn verdict_warnings(
    experiment: &Experiment,
    runs: &[FinishedRun],
    verdicts: &Verdicts,
) -> Vec<String> {
    let checks_to_warn_of = checks_to_warn_of(experiment, runs);
    let share = |count: u64, check: &CheckVerdict| {
        format!("{count} of {} run{}", check.runs(), if check.runs() == 1 { "" } else { "s" })
    };
    let mut warnings = Vec::new();
    // Checks that were not judged for one reason share a warning.
    let mut unjudged: OrderedMap<String, Vec<String>> = OrderedMap::new();
    for check in verdicts.checks.iter().filter(|check| check.role != CheckRole::Unchecked) {
        let is_broken_as_expected = check.role == CheckRole::Expected && check.violated > 0;
        if check.not_judged > 0 && checks_to_warn_of.contains(check.check.as_str()) && !is_broken_as_expected
        {
            let why = format!("{}: {}", share(check.not_judged, check), check.reason);
            unjudged.entry(why).or_default().push(format!("`{}`", check.check));
        }
    }
    warnings.extend(unjudged.iter().map(|(why, checks)| match checks.as_slice() {
        [check] => format!("the check {check} was not judged in {why}"),
        checks => format!("the checks {} were not judged in {why}", checks.join(", ")),
    }));
    warnings.extend(verdicts.warnings.iter().map(|warning| warning.text.clone()));
    warnings
}

/// A synthetic check whose violations are the checks that no run has judged.
pub(super) struct UnjudgedChecks {
    pub(crate) check: reports::Check,
    pub(super) violations: Vec<reports::Violation>,
}

/// The failure of an experiment in which no run has judged a check of `[[check]]`. In strict mode, that also covers the protocol's
/// checks of a scenario without `[[check]]`, and an experiment that has judged nothing at all.
pub(super) fn failure_of_unjudged_checks(
    experiment: &Experiment,
    runs: &[FinishedRun],
    verdicts: &Verdicts,
) -> Option<UnjudgedChecks> {
    let is_strict = experiment.is_strict();
    let name = if is_strict { STRICT_CHECK } else { JUDGED_CHECK };
    let is_judged = |check: &CheckVerdict| check.held + check.violated > 0;
    // A feature that the scenario does not use is no failure, unless it has tested nothing at all.
    let is_any_judged = verdicts.checks.iter().any(is_judged);
    let is_never_judged = |check: &&CheckVerdict| {
        let is_asked = check.role == CheckRole::Named && check.not_judged > 0;
        let has_tested_nothing = !is_any_judged && check.not_exercised > 0;
        !is_judged(check)
            && if is_strict { is_asked || has_tested_nothing } else { is_asked && !check.implied }
    };
    let never_judged: OrderedSet<&str> =
        verdicts.checks.iter().filter(is_never_judged).map(|it| it.check.as_str()).collect();
    let mut violations = Vec::new();
    let mut reported = OrderedSet::new();
    let mut violated = 0;
    // A run without a proper end has a failure of its own.
    for run in runs.iter().filter(|run| run.failed.is_none()) {
        let reports::Run { point, seed, .. } = run.run;
        let place = &experiment.points[point as usize];
        let mut fails = false;
        for (check, held) in place.checks.iter().zip(&run.held) {
            let label = check.label.as_str();
            let what = match check.role {
                _ if !never_judged.contains(label) => continue,
                Some(_) if !is_any_judged && !check.is_written() => {
                    "was judged in no run, nor was any other check"
                }
                Some(CheckRole::Named) => "was judged in no run",
                _ => continue,
            };
            fails = true;
            if reported.insert(label) {
                let row = run.verdicts.iter().find(|row| row.check == label);
                let is_unexercised = held.is_none() && !check.is_written();
                let why =
                    row.map(|row| row.message.as_str()).or(is_unexercised.then_some(NOT_EXERCISED_REASON));
                let why = why.map_or_else(String::new, |why| format!(": {why}"));
                violations.push(reports::Violation {
                    check: name.into(),
                    point,
                    seed,
                    at_s: None,
                    message: format!("`{label}` {what}{why}"),
                    command: replay_command(experiment, place, seed),
                });
            }
        }
        violated += u64::from(fails);
    }
    let about = "some run has judged each named check".into();
    let check = reports::Check { name: name.into(), about, holds: runs.len() as u64 - violated, violated };
    (violated > 0).then_some(UnjudgedChecks { check, violations })
}
