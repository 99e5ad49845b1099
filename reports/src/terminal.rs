//! What a terminal shows when a run is over.

use crate::broken::{self, only_at};
use crate::grid::{Grid, terminal_line};
use crate::{Check, Experiment, Role, Violation};

const POINTS_MAX: usize = 40;
const VIOLATIONS_MAX: usize = 3;

pub(crate) fn print(experiment: &Experiment, results: &Grid, matrices: &[Grid], width: usize) -> String {
    let mut text = results.clone().limited(POINTS_MAX, "summary.csv").columns(width);
    for matrix in matrices {
        text += &format!("\n{}", matrix.clone().limited(POINTS_MAX, "runs.csv").columns(width));
    }
    if !experiment.checks.is_empty() {
        text += "\nChecks\n\n";
    }
    let name = |check: &Check| terminal_line(check.flaw().map_or(&check.name, |flaw| flaw.name));
    let wide = experiment.checks.iter().map(|check| name(check).chars().count()).max().unwrap_or(0);
    for check in &experiment.checks {
        let (sign, said) = judged(experiment, check);
        text += &format!("{sign}  {:wide$}  {}\n", name(check), terminal_line(&said));
        if let Some(command) = check.flaw().and_then(|flaw| flaw.command) {
            text += &format!("     {}\n", terminal_line(command));
        }
        text += &violations(experiment, check);
    }
    if !experiment.checks.is_empty() {
        text += &format!("\n{}\n", broken::results(&experiment.checks));
    }
    let warnings: String =
        experiment.warnings().map(|it| format!("warning: {}\n", terminal_line(it))).collect();
    if !warnings.is_empty() {
        text += &format!("\n{warnings}");
    }
    text
}

/// Whether a check came out as it should, and how often.
fn judged(experiment: &Experiment, check: &Check) -> (char, String) {
    let count = check.holds + check.violated;
    let runs = if count == 1 { "run" } else { "runs" };
    match (check.flaw(), check.violated, count) {
        (Some(flaw), ..) => (if check.is_unexpected() { '✗' } else { '✓' }, flaw.seen.into()),
        (None, 0, 0) => ('–', "never checked".into()),
        (None, 0, _) => ('✓', format!("held in {count} {runs}")),
        (None, violated, _) => {
            let names: Vec<&str> = experiment.columns_of(&[Role::Key]).map(|key| key.name.as_str()).collect();
            let runs_of = experiment.runs.iter();
            let only = only_at(
                &names,
                runs_of.map(|run| {
                    (run.keys.iter().map(String::as_str).collect(), run.violated.contains(&check.name))
                }),
            );
            ('✗', format!("violated in {violated} of {count} {runs}{only}"))
        }
    }
}

/// What was seen against a check: the first few runs, each in a line with the command that shows it.
fn violations(experiment: &Experiment, check: &Check) -> String {
    let mut runs: Vec<(&Violation, usize)> = Vec::new();
    for violation in experiment.violations.iter().filter(|violation| violation.check == check.name) {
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
        text += &format!("   {} more in violations.csv\n", runs.len() - VIOLATIONS_MAX);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Column, Run, Verdict};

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
        let text = print(&experiment, &Grid::default(), &[], 100);
        let (_, checks) = text.split_once("Checks\n\n").expect("the checks");
        assert_eq!(
            checks,
            "✗  one-value  violated in 2 of 4 runs, only at flaw = own-value\n   \
             seed 0 at 1.5 s: 1 chose another (and 2 more)\n     seedbed replay --seed 0\n   \
             seed 1 at 1.5 s: 1 chose another\n     seedbed replay --seed 1\n\n1 violated\n"
        );
    }
}
