//! What the checks came to, for a reader. Those that need no attention share their lines.

mod page;
mod terminal;

pub(crate) use page::section;
pub(crate) use terminal::lines;

use crate::CheckVerdict;
use crate::broken::CheckResult;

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
