//! What each check comes to over all runs, with the warnings and the strict mode that follow from it.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_contract::ready::LINEARIZABLE;
use seedbed_reports::{
    self as reports, CheckRole, CheckVerdict, RunResult, RunVerdict, RunWarning, Verdicts,
};

use super::judgement::{CheckOutcome, JudgedCheck};
use super::runs::{FinishedRun, value_columns};
use super::seconds;
use super::tables::replay_command;
use crate::experiment::Experiment;
use crate::plan::metrics::{ALSO_VIOLATED, JUDGED_OPERATIONS, NOT_JUDGED, free_name};
use crate::scenario::Rule;

/// The most runs that `run_verdicts.csv` lists for each check and outcome. `runs.csv` has all.
const LISTED_MAX: usize = 1_000;
/// The most different warnings of runs that are kept.
const WARNINGS_MAX: usize = 50;
/// The check that fails in strict mode.
const STRICT: &str = "strict";

impl FinishedRun {
    /// Notes what a rule of its point came to.
    pub(super) fn note_rule(&mut self, experiment: &Experiment, rule: usize, outcome: CheckOutcome) {
        let check = &experiment.points[self.run.point as usize].checks[rule];
        let Some(role) = check.role else { return };
        self.held[rule] = match outcome {
            CheckOutcome::Held => Some(true),
            CheckOutcome::Violated(_) => Some(false),
            CheckOutcome::NotJudged(_) => None,
        };
        self.note(experiment, JudgedCheck { label: check.label.clone(), role, outcome });
    }

    /// Adds the rows for the outcome of a check.
    pub(crate) fn note(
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
            CheckOutcome::Held => {}
            CheckOutcome::NotJudged(reason) => {
                self.verdicts.push(RunVerdict::new(role, RunResult::NotJudged, row(None, reason)))
            }
            CheckOutcome::Violated(seen) => {
                let rows = seen.into_iter().map(|seen| row(seen.at.map(seconds), seen.message));
                if role == CheckRole::Unnamed {
                    self.verdicts
                        .extend(rows.take(1).map(|row| RunVerdict::new(role, RunResult::Violated, row)));
                } else if role == CheckRole::Named {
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
    pub(super) fn forget(&mut self, label: &str, role: CheckRole) {
        self.verdicts.retain(|row| row.check != label || row.role != role);
        if role == CheckRole::Named {
            self.run.violated.retain(|violated| violated != label);
            self.violations.retain(|violation| violation.check != label);
        }
        if self.run.violated.is_empty() {
            self.run.verdict = reports::Verdict::Holds;
        }
    }
}

/// Fills in the columns `not_judged` and `also_violated`.
pub(super) fn fill_columns(experiment: &Experiment, runs: &mut [FinishedRun]) {
    let columns = value_columns(experiment);
    for run in runs {
        let mut not_judged = Vec::new();
        let mut also_violated = Vec::new();
        for (check, held) in experiment.points[run.run.point as usize].checks.iter().zip(&run.held) {
            match (check.role, held) {
                (Some(_), None) => not_judged.push(check.label.as_str()),
                (Some(CheckRole::Unnamed), Some(false)) => also_violated.push(check.label.as_str()),
                _ => {}
            }
        }
        not_judged.extend(run.failed.filter(|owed| experiment.is_stall(*owed)).map(|owed| owed.name()));
        for (column, labels) in [(NOT_JUDGED, not_judged), (ALSO_VIOLATED, also_violated)] {
            let column = free_name(column, &experiment.columns);
            let Some(place) = columns.iter().position(|name| name == column) else { continue };
            run.run.values[place] = match labels.is_empty() {
                true => reports::Value::Empty,
                false => reports::Value::Text(labels.join(";")),
            };
        }
    }
}

/// Counts the outcomes of each check, in the order in which points first have them.
pub(crate) fn count(experiment: &Experiment, runs: &[FinishedRun]) -> Verdicts {
    let mut verdicts = Verdicts::default();
    let operations = value_columns(experiment).iter().position(|name| name == JUDGED_OPERATIONS.name);
    let mut listed: BTreeMap<(&str, CheckRole, RunResult), usize> = BTreeMap::new();
    for run in runs {
        let point = &experiment.points[run.run.point as usize];
        for ((check, held), rule) in point.checks.iter().zip(&run.held).zip(point.ready.rules()) {
            let Some(role) = check.role else { continue };
            let row = row_of(&mut verdicts, &check.label, role, &check.about);
            match held {
                Some(true) => row.held += 1,
                Some(false) => row.violated += 1,
                None => row.not_judged += 1,
            }
            if matches!(rule, Rule::Promise(name) if name == LINEARIZABLE.name)
                && held.is_some()
                && let Some(reports::Value::Number(count)) = operations.map(|place| &run.run.values[place])
            {
                *row.operations.get_or_insert(0) += *count as u64;
            }
        }
        for unchecked in &point.unchecked {
            let row = row_of(&mut verdicts, &unchecked.check, CheckRole::Unchecked, "");
            row.not_judged += 1;
            row.reason.clone_from(&unchecked.reason);
        }
        if let Some(owed) = run.failed.filter(|owed| experiment.is_stall(*owed)) {
            let row = row_of(
                &mut verdicts,
                owed.name(),
                CheckRole::Named,
                "the run ends within the last limit in real time",
            );
            row.not_judged += 1;
            row.held = runs.len() as u64 - row.not_judged;
        }
        for row in &run.verdicts {
            let count = listed.entry((&row.check, row.role, row.outcome)).or_default();
            *count += 1;
            if *count <= LISTED_MAX {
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

fn row_of<'v>(verdicts: &'v mut Verdicts, label: &str, role: CheckRole, about: &str) -> &'v mut CheckVerdict {
    let checks = &mut verdicts.checks;
    let place = checks.iter().position(|row| row.check == label && row.role == role).unwrap_or_else(|| {
        checks.push(CheckVerdict::new(label.into(), role, about.into()));
        checks.len() - 1
    });
    &mut checks[place]
}

/// The warnings of unnamed checks that are violated, of checks that were not judged, and of the runs themselves.
pub(crate) fn warnings(experiment: &Experiment, verdicts: &Verdicts) -> Vec<String> {
    let share = |count: u64, check: &CheckVerdict| {
        format!("{count} of {} run{}", check.runs(), if check.runs() == 1 { "" } else { "s" })
    };
    let mut warnings = Vec::new();
    // Checks that were not judged for one reason share a warning.
    let mut unjudged: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for check in verdicts.checks.iter().filter(|check| check.role != CheckRole::Unchecked) {
        if check.role == CheckRole::Unnamed && check.violated > 0 && !experiment.is_strict() {
            warnings.push(format!(
                "the safety check `{}` is violated in {}. The scenario does not name it, so only `strict = true` fails on that",
                check.check,
                share(check.violated, check)
            ));
        }
        if check.not_judged > 0 {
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

/// What fails an experiment only in strict mode, as one more check with its violations.
pub(super) struct StrictFailure {
    pub(crate) check: reports::Check,
    pub(super) violations: Vec<reports::Violation>,
}

pub(super) fn strict_failure(
    experiment: &Experiment,
    runs: &[FinishedRun],
    verdicts: &Verdicts,
) -> Option<StrictFailure> {
    if !experiment.is_strict() {
        return None;
    }
    let is_never_judged =
        |check: &&CheckVerdict| check.role == CheckRole::Named && check.not_judged == check.runs();
    let never_judged: BTreeSet<&str> =
        verdicts.checks.iter().filter(is_never_judged).map(|it| it.check.as_str()).collect();
    let mut violations = Vec::new();
    let mut told = BTreeSet::new();
    let mut violated = 0;
    for run in runs {
        let reports::Run { point, seed, .. } = run.run;
        let place = &experiment.points[point as usize];
        let mut fails = false;
        for (check, held) in place.checks.iter().zip(&run.held) {
            let label = check.label.as_str();
            let what = match check.role {
                Some(CheckRole::Unnamed) if *held == Some(false) => "is violated",
                // A run without a proper end has a failure of its own.
                Some(CheckRole::Named) if run.failed.is_none() && never_judged.contains(label) => {
                    "was judged in no run"
                }
                _ => continue,
            };
            fails = true;
            if told.insert(label) {
                let row = run.verdicts.iter().find(|row| row.check == label);
                let why = row.map_or_else(String::new, |row| format!(": {}", row.message));
                violations.push(reports::Violation {
                    check: STRICT.into(),
                    point,
                    seed,
                    at_s: row.and_then(|row| row.at_s),
                    message: format!("`{label}` {what}{why}"),
                    command: replay_command(experiment, place, seed),
                });
            }
        }
        violated += u64::from(fails);
    }
    let about = "no unnamed safety check is violated, and some run has judged each named check".into();
    let check = reports::Check { name: STRICT.into(), about, holds: runs.len() as u64 - violated, violated };
    (violated > 0).then_some(StrictFailure { check, violations })
}
