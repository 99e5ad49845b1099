//! What a terminal shows when a run is over.

use crate::broken::{self, only_at};
use crate::grid::{Grid, terminal_line};
use crate::{CheckRole, CheckVerdict, Experiment, Role, Run, Value, Verdicts, Violation};

const POINTS_MAX: usize = 40;
const VIOLATIONS_MAX: usize = 3;

pub(crate) fn print(
    experiment: &Experiment,
    verdicts: &Verdicts,
    results: &Grid,
    matrices: &[Grid],
    width: usize,
) -> String {
    let mut text = results.clone().limited(POINTS_MAX, "summary.csv").columns(width);
    for matrix in matrices {
        text += &format!("\n{}", matrix.clone().limited(POINTS_MAX, "runs.csv").columns(width));
    }
    text += &checks(experiment, verdicts);
    let inputs: String = experiment.inputs().map(|it| format!("input: {}\n", terminal_line(it))).collect();
    if !inputs.is_empty() {
        text += &format!("\n{inputs}");
    }
    let warnings: String =
        experiment.warnings().map(|it| format!("warning: {}\n", terminal_line(it))).collect();
    if !warnings.is_empty() {
        text += &format!("\n{warnings}");
    }
    text
}

/// The named checks, the other safety checks, and how many came to each result.
fn checks(experiment: &Experiment, verdicts: &Verdicts) -> String {
    let named: Vec<CheckVerdict> = experiment.checks.iter().map(|check| verdicts.of(check)).collect();
    let widths =
        named.iter().chain(verdicts.others()).map(|check| terminal_line(&check.check).chars().count());
    let Some(wide) = widths.max() else { return String::new() };
    let line = |check: &CheckVerdict, said: &str| {
        let sign = check.result().is_right().map_or('?', |is_right| if is_right { '✓' } else { '✗' });
        format!("{sign}  {:wide$}  {}\n", terminal_line(&check.check), terminal_line(said))
    };
    let mut text = String::new();
    if !named.is_empty() {
        text += "\nChecks\n\n";
    }
    for (check, verdict) in experiment.checks.iter().zip(&named) {
        let Some(flaw) = check.flaw() else {
            text += &line(verdict, &counts(experiment, verdict));
            text += &violations(&experiment.violations, &check.name, "violations.csv");
            continue;
        };
        text += &match verdict.not_judged {
            0 => line(verdict, flaw.seen),
            count => line(verdict, &format!("not judged in {}; {}", runs(count), flaw.seen)),
        };
        if let Some(command) = flaw.command {
            text += &format!("     {}\n", terminal_line(command));
        }
    }
    if verdicts.others().next().is_some() {
        text += "\nOther safety checks\n\n";
    }
    let unnamed = verdicts.violations();
    for verdict in verdicts.others() {
        text += &line(verdict, &counts(experiment, verdict));
        if verdict.violated > 0 {
            text += &violations(&unnamed, &verdict.check, "run_verdicts.csv");
        }
    }
    text + &format!("\n{}\n", broken::results(&experiment.checks, verdicts))
}

fn runs(count: u64) -> String {
    format!("{count} run{}", if count == 1 { "" } else { "s" })
}

/// How often a check came to each outcome, and where.
fn counts(experiment: &Experiment, check: &CheckVerdict) -> String {
    if check.role == CheckRole::Unchecked {
        let colon = if check.reason.is_empty() { "" } else { ": " };
        return format!("left out of {} by `[[unchecked]]`{colon}{}", runs(check.not_judged), check.reason);
    }
    let keys: Vec<&str> = experiment.columns_of(&[Role::Key]).map(|key| key.name.as_str()).collect();
    let only = |has: &dyn Fn(&Run) -> bool| {
        only_at(
            &keys,
            experiment.runs.iter().map(|run| (run.keys.iter().map(String::as_str).collect(), has(run))),
        )
    };
    let only_listed = |column: &str| {
        let place = experiment.columns_of(&[Role::Metric, Role::Text]).position(|it| it.name == column);
        only(
            &|run| matches!(place.map(|place| &run.values[place]), Some(Value::Text(list)) if list.split(';').any(|name| name == check.check)),
        )
    };
    let mut parts = Vec::new();
    if check.violated > 0 {
        let only = match check.role {
            CheckRole::Unnamed => only_listed("also_violated"),
            _ => only(&|run| run.violated.contains(&check.check)),
        };
        parts.push(format!("violated in {} of {}{only}", check.violated, runs(check.runs())));
    } else if check.held > 0 {
        let basis = check
            .operations
            .map_or_else(String::new, |count| format!(", with {count} successful operations"));
        parts.push(format!("held in {}{basis}", runs(check.held)));
    }
    if check.not_judged > 0 {
        parts.push(format!("not judged in {}{}", runs(check.not_judged), only_listed("not_judged")));
    }
    if parts.is_empty() { "not judged".into() } else { parts.join("; ") }
}

/// What was seen against a check: the first few runs, each in a line with the command that shows it.
fn violations(all: &[Violation], check: &str, file: &str) -> String {
    let mut runs: Vec<(&Violation, usize)> = Vec::new();
    for violation in all.iter().filter(|violation| violation.check == check) {
        match runs.last_mut() {
            Some((first, more)) if (first.point, first.seed) == (violation.point, violation.seed) => {
                *more += 1
            }
            _ => runs.push((violation, 0)),
        }
    }
    let mut text = String::new();
    for (violation, more) in runs.iter().take(VIOLATIONS_MAX) {
        let at = violation.at_s.map_or_else(String::new, |at| format!(" at {at} s"));
        let more = if *more > 0 { format!(" (and {more} more)") } else { String::new() };
        text += &format!("   seed {}{at}: {}{more}\n", violation.seed, terminal_line(&violation.message));
        text += &format!("     {}\n", terminal_line(&violation.command));
    }
    if runs.len() > VIOLATIONS_MAX {
        text += &format!("   {} more in {file}\n", runs.len() - VIOLATIONS_MAX);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Check, Column, Verdict};

    #[test]
    fn a_run_that_breaks_a_check_is_one_line_and_the_place_is_told() {
        let key = Column { name: "flaw".into(), role: Role::Key, unit: String::new(), about: String::new() };
        let run = |(point, flaw, seed): (u32, &str, u64)| Run {
            point,
            keys: vec![flaw.into()],
            seed,
            digest: String::new(),
            verdict: if point == 1 { Verdict::Violated } else { Verdict::Holds },
            violated: if point == 1 { vec!["one-value".into()] } else { Vec::new() },
            values: Vec::new(),
        };
        let violation = |seed, node| Violation {
            check: "one-value".into(),
            point: 1,
            seed,
            at_s: Some(1.5),
            message: format!("{node} chose another"),
            command: format!("seedbed replay --seed {seed}"),
        };
        let check = Check { name: "one-value".into(), about: String::new(), holds: 2, violated: 2 };
        let experiment = Experiment {
            columns: vec![key],
            runs: [(0, "none", 0), (0, "none", 1), (1, "own-value", 0), (1, "own-value", 1)].map(run).into(),
            violations: vec![violation(0, 1), violation(0, 2), violation(0, 3), violation(1, 1)],
            checks: vec![check],
            ..Experiment::default()
        };
        let text = print(&experiment, &Verdicts::default(), &Grid::default(), &[], 100);
        let (_, checks) = text.split_once("Checks\n\n").expect("the checks");
        assert_eq!(
            checks,
            "✗  one-value  violated in 2 of 4 runs, only at flaw = own-value\n   \
             seed 0 at 1.5 s: 1 chose another (and 2 more)\n     seedbed replay --seed 0\n   \
             seed 1 at 1.5 s: 1 chose another\n     seedbed replay --seed 1\n\n1 violated\n"
        );
    }
}
