//! Files that can be read in two ways. Such a file has a verdict only if both ways come to the same one.

use seedbed_sort::ColdSort;

use super::build::Built;
use super::time::OtherOrder;
use super::{Problem, Recorded};
use crate::Verdict;
use crate::record::NONE;
use crate::value::Id;

/// Another way to read a file.
#[derive(Debug)]
pub(super) struct Doubt {
    other: Recorded,
    /// What is said if its verdict differs.
    problem: Problem,
}

impl Doubt {
    /// The other ways to read a history. `keyed` is the history with its pairs as keys, and the line of its first pair.
    pub(super) fn all(built: &Built, keyed: Option<(Recorded, u64)>) -> Vec<Self> {
        let pairs = keyed.map(|(other, line)| {
            let message = "this list of two may be a value or [key value], and the verdict depends on it. Give each \
                           operation a `key`, or pass `--pairs values` or `--pairs keys`";
            Self { other, problem: Problem::at(line, message) }
        });
        let order = built.other_order.as_ref().and_then(|order| Self::of_order(&built.recorded, order));
        let initial =
            built.other_initial.and_then(|(value, line)| Self::of_initial(&built.recorded, value, line));
        [pairs, order, initial].into_iter().flatten().collect()
    }

    /// The events in another order. There is no doubt if an answer would come before its call.
    fn of_order(recorded: &Recorded, order: &OtherOrder) -> Option<Self> {
        let place = |event: u64| order.places.get(event as usize).copied().unwrap_or(NONE);
        let moved = |call: u64, end: u64| Some((place(call), place(end))).filter(|(call, end)| call < end);
        let other = match recorded {
            Recorded::Cells(history) => {
                let mut history = history.clone();
                for row in &mut history.rows {
                    (row.call, row.end) = moved(row.call, row.end)?;
                }
                history.rows.cold_sort_by_key(|row| row.call);
                Recorded::Cells(history)
            }
            Recorded::Lists(lists) => {
                let mut lists = lists.clone();
                for row in &mut lists.rows {
                    (row.call, row.end) = moved(row.call, row.end)?;
                }
                Recorded::Lists(lists)
            }
        };
        let field = order.field;
        let message = format!(
            "`{field}` decreases here, and the verdict depends on the order of the events. Sort them by `{field}`, or \
             pass `--ignore {field}` if the order of the file is right"
        );
        Some(Self { other, problem: Problem::at(order.line, message) })
    }

    fn of_initial(recorded: &Recorded, value: Id, line: u64) -> Option<Self> {
        let Recorded::Cells(history) = recorded else { return None };
        let shown = history.texts.show(value);
        let message = format!(
            "{shown} may be a written value or what a deleted key reads as, and the verdict depends on it. Pass \
             `--initial nil` or `--initial '{shown}'`"
        );
        let mut other = history.clone();
        other.initial = Some(value);
        Some(Self { other: Recorded::Cells(other), problem: Problem::at(line, message) })
    }

    /// The verdict that holds for this way, too.
    pub(super) fn confirm(self, verdict: Verdict) -> Result<Verdict, Problem> {
        if matches!(verdict, Verdict::Undecided { .. }) {
            return Ok(verdict);
        }
        match (&verdict, self.other.judge().verdict) {
            (_, undecided @ Verdict::Undecided { .. }) => Ok(undecided),
            (Verdict::Linearizable, Verdict::Linearizable)
            | (Verdict::Violation(_), Verdict::Violation(_)) => Ok(verdict),
            _ => Err(self.problem),
        }
    }
}
