//! What the checks came to, for a reader. Those that need no attention share their lines.

mod page;
mod terminal;

pub(crate) use page::section;
pub(crate) use terminal::lines;

use crate::broken::CheckResult;
use crate::rows::{About, Section};
use crate::{CheckVerdict, Experiment, Verdicts};

pub(crate) const INAPPLICABLE: &str = "checks that cannot apply";
const SEPARATOR: &str = ", ";

/// The row of `about.csv` that names the checks of features which the scenario lacks.
#[must_use]
pub fn inapplicable_row(checks: &[&str]) -> Option<About> {
    (!checks.is_empty()).then(|| About {
        section: Section::Setup,
        key: INAPPLICABLE.into(),
        value: checks.join(SEPARATOR),
    })
}

/// The checks that a summary leaves out: they cannot apply, nobody has asked for them, and none is violated.
pub(crate) fn omitted(experiment: &Experiment, verdicts: &Verdicts) -> Vec<String> {
    let row = experiment.about.iter().find(|row| row.section == Section::Setup && row.key == INAPPLICABLE);
    let names = row.into_iter().flat_map(|row| row.value.split(SEPARATOR));
    let is_routine =
        |name: &&str| verdicts.checks.iter().filter(|it| it.check == *name).all(CheckVerdict::is_routine);
    names.filter(is_routine).map(String::from).collect()
}

/// The names of the checks with this result.
fn names<'c>(checks: &[&'c CheckVerdict], result: CheckResult) -> Vec<&'c str> {
    checks.iter().filter(|check| check.result() == result).map(|check| check.check.as_str()).collect()
}

fn safety_checks_held(count: usize, are_others: bool) -> String {
    format!(
        "{count} {} check{} held",
        if are_others { "other" } else { "safety" },
        if count == 1 { "" } else { "s" }
    )
}
