//! The checks on a terminal.

use super::{names, safety_checks_held};
use crate::broken::{self, CheckResult, only_at};
use crate::grid::terminal_line;
use crate::{CheckRole, CheckVerdict, Experiment, Role, Run, RunResult, Value, Verdicts, Violation};

const VIOLATIONS_MAX: usize = 3;
/// Up to N named checks that came out as they should have a line each.
const OWN_LINES_MAX: usize = 4;
/// Up to N checks that were not exercised are listed. The page lists all.
const NAMES_MAX: usize = 5;

/// The named checks, the other safety checks, and how many came to each result.
pub(crate) fn lines(experiment: &Experiment, verdicts: &Verdicts) -> String {
    let named: Vec<CheckVerdict> =
        verdicts.shown(&experiment.checks).map(|check| verdicts.of(check)).collect();
    let all: Vec<&CheckVerdict> = named.iter().chain(verdicts.others()).collect();
    if all.is_empty() {
        return String::new();
    }
    let is_alone = |check: &CheckVerdict| named.len() == 1 && check.role == CheckRole::Named;
    let (routine, asked): (Vec<&CheckVerdict>, Vec<_>) =
        all.iter().partition(|check| check.is_routine() && !is_alone(check));
    let are_many = asked.iter().filter(|check| is_uniform(check)).count() > OWN_LINES_MAX;
    let (shared, single): (Vec<&CheckVerdict>, Vec<_>) =
        asked.iter().partition(|check| are_many && is_uniform(check));

    let mut text = String::from("\n");
    text += &shared_line("✓  held", &names(&shared, CheckResult::Held));
    text += &shared_line("✓  broken as expected", &names(&shared, CheckResult::BrokenAsExpected));
    let width = single.iter().map(|check| terminal_line(&check.check).chars().count()).max().unwrap_or(0);
    for check in single {
        text += &own_lines(experiment, verdicts, check, width);
    }
    let held = names(&routine, CheckResult::Held);
    let not_exercised = names(&routine, CheckResult::NotExercised);
    // No check is counted twice: with a total at the end, the lines above it only give names.
    let has_total = !asked.is_empty();
    if has_total {
        text += &shared_line("✓  other checks held", &held);
    } else if !held.is_empty() {
        text += &format!("✓  {}\n", safety_checks_held(held.len(), false));
    }
    if not_exercised.len() <= NAMES_MAX {
        text += &shared_line("–  not exercised", &not_exercised);
    } else if !has_total {
        text += &format!("–  {} not exercised\n", not_exercised.len());
    }
    for clause in crate::fairness::not_judged(experiment) {
        text += &format!("–  {}\n", terminal_line(clause));
    }
    if has_total {
        text += &format!("\n{}\n", broken::results(&experiment.checks, verdicts));
    }
    text
}

/// Whether each run came out as it should, so that neither counts nor a seed would tell more.
fn is_uniform(check: &CheckVerdict) -> bool {
    match check.result() {
        CheckResult::Held => check.uncounted == 0,
        CheckResult::BrokenAsExpected => check.violated == check.runs(),
        _ => false,
    }
}

fn shared_line(what: &str, names: &[&str]) -> String {
    let names: Vec<_> = names.iter().map(|name| terminal_line(name)).collect();
    if names.is_empty() { String::new() } else { format!("{what}: {}\n", names.join(", ")) }
}

/// The line of a check, and below it the runs that show a violation.
fn own_lines(experiment: &Experiment, verdicts: &Verdicts, check: &CheckVerdict, width: usize) -> String {
    let sign = match check.result() {
        CheckResult::NotExercised | CheckResult::Uncounted => '–',
        result => result.is_right().map_or('?', |is_right| if is_right { '✓' } else { '✗' }),
    };
    let line =
        |said: &str| format!("{sign}  {:width$}  {}\n", terminal_line(&check.check), terminal_line(said));
    let mut flaws = experiment.checks.iter().filter_map(crate::Check::flaw);
    if check.role == CheckRole::Expected
        && let Some(flaw) = flaws.find(|flaw| flaw.name == check.check)
    {
        let command =
            flaw.command.map_or_else(String::new, |command| format!("     {}\n", terminal_line(command)));
        return match check.not_judged {
            0 => line(flaw.seen) + &command,
            count => line(&format!("not judged in {}; {}", runs(count), flaw.seen)) + &command,
        };
    }
    let seen = match check.role {
        _ if check.violated == 0 => String::new(),
        _ if verdicts.runs.iter().any(|row| row.is_of(check, RunResult::Violated)) => {
            violations(&verdicts.violations(), &check.check, "run_verdicts.csv")
        }
        _ => violations(&experiment.violations, &check.check, "violations.csv"),
    };
    line(&counts(experiment, check)) + &seen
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
    if check.is_of_gaps() && check.violated > 0 {
        return "failed, because what was not judged has not held".into();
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
    } else if check.held > check.uncounted {
        let basis = check
            .operations
            .map_or_else(String::new, |count| format!(", with {count} successful operations"));
        parts.push(format!("held in {}{basis}", runs(check.held - check.uncounted)));
    }
    if check.uncounted > 0 && check.violated == 0 {
        parts.push(format!("no case counted in {}", runs(check.uncounted)));
    }
    if check.not_exercised > 0 {
        parts.push(format!("not exercised in {}", runs(check.not_exercised)));
    }
    if check.not_judged > 0 {
        let why = check.reason.lines().next().map_or_else(String::new, |reason| format!(": {reason}"));
        parts.push(format!("not judged in {}{}{why}", runs(check.not_judged), only_listed("not_judged")));
    }
    if parts.is_empty() { "not judged".into() } else { parts.join("; ") }
}

/// A message of more lines, such as a traceback, is not joined into one.
const JOINED_LINES_MAX: usize = 4;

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
    for (nth, (violation, more)) in runs.iter().take(VIOLATIONS_MAX).enumerate() {
        let at = violation.at_s.map_or_else(String::new, |at| format!(" at {at} s"));
        let more = if *more > 0 { format!(" (and {more} more)") } else { String::new() };
        let lines: Vec<&str> = violation.message.lines().collect();
        let (head, rest) = match lines.split_first() {
            Some((head, rest)) if lines.len() > JOINED_LINES_MAX => (*head, rest),
            _ => (violation.message.as_str(), &[][..]),
        };
        text += &format!("   seed {}{at}: {}{more}\n", violation.seed, terminal_line(head));
        // One traceback is enough to read. The file has those of the other runs.
        for line in rest.iter().filter(|_| nth == 0) {
            text += &format!("     | {}\n", terminal_line(line));
        }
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
        let checks = lines(&experiment, &Verdicts::default());
        assert_eq!(
            checks,
            "\n✗  one-value  violated in 2 of 4 runs, only at flaw = own-value\n   \
             seed 0 at 1.5 s: 1 chose another (and 2 more)\n     seedbed replay --seed 0\n   \
             seed 1 at 1.5 s: 1 chose another\n     seedbed replay --seed 1\n\n1 violated\n"
        );
    }
}
