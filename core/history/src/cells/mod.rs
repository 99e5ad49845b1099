//! Registers and stores: every key by itself.

mod epochs;
mod initial;
mod key;
mod marks;
mod search;
mod shrink;
#[cfg(test)]
mod tests;
mod text;
mod zones;

use seedbed_settings::Time;
use seedbed_sort::ColdSort;

use self::key::{ANY_TURN, Key, Part};
use self::marks::Disorder;
use self::search::{Budget, Found, TEXT_STEPS, search};
use super::History;
use super::record::{Fate, Kind, NONE};
use super::value::Id;
use super::verdict::{Verdict, Violation};

/// The points that the search may try for one key: they take some 100 MB.
const STEPS_KEY: u64 = 3_600_000;
/// The same for all keys.
const STEPS_ALL: u64 = 6_000_000;
/// What every key gets at first, for each operation and in all. So a violation that is easy to find is not behind a
/// key that takes long.
const STEPS_FIRST: u64 = 20;
const STEPS_LEAST: u64 = 10_000;
/// What the first search of a key may try without getting further. Then a contradiction is likely to be close.
const PATIENCE: u64 = 50_000;
/// The maximum number of operations that a violation shows.
const SHOWN_MAX: usize = 20;

impl History {
    /// Whether the history is linearizable.
    #[must_use]
    pub fn judge(&self) -> Verdict {
        self.judge_and_tell_initial().0
    }

    /// The verdict, and the initial value that it assumes. One initial value that explains all answers is enough.
    pub(super) fn judge_and_tell_initial(&self) -> (Verdict, Id) {
        let mut best = None;
        for initial in self.initial_values() {
            let verdict = self.with_deletes_to(initial).as_ref().unwrap_or(self).judge_from(initial);
            match verdict {
                Verdict::Linearizable => return (verdict, initial),
                Verdict::Violation(_) if best.is_some() => {}
                _ => best = Some((verdict, initial)),
            }
        }
        best.unwrap_or((Verdict::Linearizable, Id::ABSENT))
    }

    fn judge_from(&self, initial: Id) -> Verdict {
        let verdict = self.judge_keys(initial);
        if matches!(verdict, Verdict::Violation(_)) {
            return verdict;
        }
        match self.check_positions(initial).and_then(|()| self.check_versions()) {
            Ok(()) => verdict,
            Err(Disorder { why, rows }) => Verdict::Violation(self.shown(why.into(), rows)),
        }
    }

    /// Judges every key by itself.
    fn judge_keys(&self, initial: Id) -> Verdict {
        let (rows, starts) = self.by_key();
        let of_key = |key: usize| &rows[starts[key]..starts[key + 1]];
        let has_appends = self.rows.iter().any(|row| row.kind == Kind::Append);
        let steps_each = if has_appends { STEPS_FIRST * TEXT_STEPS } else { STEPS_FIRST };
        let usual_steps = |key: usize| STEPS_LEAST + steps_each * of_key(key).len() as u64;
        let mut hard = Vec::new();
        for key in 0..self.keys() {
            let mut budget = Budget { steps: usual_steps(key), patience: PATIENCE };
            match self.contradiction(initial, of_key(key), &mut budget) {
                None => hard.push(key),
                Some(Ok(())) => {}
                Some(Err(shown)) => return Verdict::Violation(self.violation(of_key(key), shown)),
            }
        }
        let mut left = STEPS_ALL;
        let mut undecided = Vec::new();
        for key in hard {
            if let Some(shown) = shrink::nearby(self, &whole(of_key(key))) {
                return Verdict::Violation(self.violation(of_key(key), shown));
            }
            let given = left.min(STEPS_KEY).max(usual_steps(key));
            let mut budget = Budget::of(given);
            match self.contradiction(initial, of_key(key), &mut budget) {
                None => undecided.push(key),
                Some(Ok(())) => {}
                Some(Err(shown)) => return Verdict::Violation(self.violation(of_key(key), shown)),
            }
            left = left.saturating_sub(given - budget.steps);
        }
        match undecided.first() {
            None => Verdict::Linearizable,
            Some(&key) => {
                let (count, key) = (undecided.len(), self.texts.show(self.keys[key]));
                let keys =
                    if count == 1 { format!("key {key}") } else { format!("{count} keys, such as {key},") };
                let why = format!("the operations on {keys} have too many possible orders");
                Verdict::Undecided { why }
            }
        }
    }

    /// The operations on one key that contradict each other, if there are any. `None` if the budget did not suffice.
    fn contradiction(&self, initial: Id, rows: &[u32], budget: &mut Budget) -> Option<Result<(), Vec<u32>>> {
        // Refusals change nothing, and without them the search is much shorter. Most violations do not depend on them.
        let is_refused = |row: &u32| self.rows[*row as usize].fate == Fate::Refused;
        if rows.iter().any(is_refused) {
            let others: Vec<u32> = rows.iter().copied().filter(|row| !is_refused(row)).collect();
            let mut own = Budget { steps: budget.steps / 2, ..*budget };
            if let found @ Some(Err(_)) = self.contradiction(initial, &others, &mut own) {
                return found;
            }
        }
        let key = Key::new(self, Some(initial), &whole(rows));
        let event = match zones::check(&key) {
            Some(Ok(())) => return Some(Ok(())),
            Some(Err(event)) => event,
            None => match search(&key, budget) {
                Found::Order => return Some(Ok(())),
                Found::Nothing(event) => event,
                Found::Undecided(event) => {
                    return shrink::around(self, &whole(rows), last_called(&key, event)).map(Err);
                }
            },
        };
        let (parts, focus) = (before(&key, event), last_called(&key, event));
        drop(key);
        Some(Err(shrink::shrink(self, initial, &parts, focus)))
    }

    fn violation(&self, rows: &[u32], mut shown: Vec<u32>) -> Violation {
        let row = |index: &u32| &self.rows[*index as usize];
        let sources = shrink::sources(self, rows, &shown);
        let why = match shown.as_slice() {
            [read] if row(read).kind == Kind::Read && sources.is_empty() => {
                "nobody had written this value".into()
            }
            _ if shown.len() > SHOWN_MAX => {
                format!("no order of {} operations explains the answers; the last {SHOWN_MAX}", shown.len())
            }
            _ => "no order of these operations explains the answers".into(),
        };
        shown.drain(..shown.len().saturating_sub(SHOWN_MAX));
        shown.extend(sources);
        self.shown(why, shown)
    }

    /// A violation that shows these operations.
    fn shown(&self, why: String, mut shown: Vec<u32>) -> Violation {
        let row = |index: &u32| &self.rows[*index as usize];
        shown.cold_sort_by_key(|index| (row(index).call, *index));
        shown.dedup();
        let operations = shown.iter().map(|index| self.show(row(index))).collect();
        let end = |index| Some(row(index).end).filter(|end| *end != NONE);
        let at = Time(shown.iter().filter_map(end).max().unwrap_or(0));
        Violation { why, operations, reasons: Vec::new(), at }
    }

    /// The numbers of the operations, those on the same key side by side; and where each key begins.
    fn by_key(&self) -> (Vec<u32>, Vec<usize>) {
        let mut starts = vec![0; self.keys() + 1];
        self.rows.iter().for_each(|row| starts[row.key as usize + 1] += 1);
        for key in 0..self.keys() {
            starts[key + 1] += starts[key];
        }
        let (mut rows, mut free) = (vec![0; self.rows.len()], starts.clone());
        for (row, index) in self.rows.iter().zip(0..) {
            let place = &mut free[row.key as usize];
            rows[*place] = index;
            *place += 1;
        }
        (rows, starts)
    }
}

/// Operations of which everything counts.
fn whole(rows: &[u32]) -> Vec<Part> {
    rows.iter().map(|row| Part { row: *row, is_open: false, is_loose: false }).collect()
}

/// The row of the last answered operation that was called before an event.
fn last_called(key: &Key<'_>, event: u32) -> u32 {
    key.items.iter().filter(|item| item.call < event).map(|item| item.row).max().unwrap_or(0)
}

/// The operations up to an event. What was answered later is open. Where the order of operations is known, later ones can
/// matter, too.
fn before(key: &Key<'_>, event: u32) -> Vec<Part> {
    let event = if key.items.iter().all(|item| item.turn == ANY_TURN) { event } else { u32::MAX };
    let early = key.items.iter().chain(&key.open).filter(|item| item.call < event);
    let part = |item: &key::Item| Part { row: item.row, is_open: item.end > event, is_loose: false };
    let mut parts: Vec<Part> = early.map(part).collect();
    parts.sort_unstable_by_key(|part| part.row);
    parts.dedup_by_key(|part| part.row);
    parts
}
