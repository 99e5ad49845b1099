//! From a history that has no order to the few operations that contradict each other.
//!
//! A write is left out by letting it not have happened: so what it explains stays explained. An operation stays if the
//! others have an order without it.

use super::key::{Key, Part, is_versioned};
use super::search::{Budget, Found, search};
use crate::History;
use crate::record::{Fate, Kind, NONE, Row};
use crate::value::Id;

/// The points that all searches may try, and a single one.
const STEPS_ALL: u64 = 4_000_000;
const STEPS: u64 = 200_000;
/// What both get more for each operation. So the time grows in proportion to the history, and never faster.
const STEPS_EACH: u64 = 10;
/// The sizes of the windows around the place of a contradiction.
const WINDOWS: [usize; 6] = [16, 64, 256, 1024, 4096, 16_384];

/// Tells whether operations contradict each other, as long as its steps suffice.
struct Judge<'a> {
    history: &'a History,
    /// What the key holds at first; `None` stands for anything.
    first: Option<Id>,
    steps: u64,
}

impl<'a> Judge<'a> {
    /// A judge with the steps for the given number of `operations`.
    const fn new(history: &'a History, first: Option<Id>, operations: usize) -> Self {
        Self { history, first, steps: STEPS_ALL + STEPS_EACH * operations as u64 }
    }

    /// What is left of the operations if they contradict each other: not those that make no difference.
    fn contradiction(&mut self, parts: &[Part]) -> Option<Vec<Part>> {
        // To prepare an operation for the search takes about as long as a point.
        self.steps = self.steps.saturating_sub(parts.len() as u64);
        if self.steps == 0 {
            return None;
        }
        let key = Key::new(self.history, self.first, parts);
        let given = self.steps.min(STEPS + STEPS_EACH * parts.len() as u64);
        let mut budget = Budget::of(given);
        let found = search(&key, &mut budget);
        self.steps -= given - budget.steps;
        if !matches!(found, Found::Nothing(_)) {
            return None;
        }
        let mut rows: Vec<u32> = key.items.iter().chain(&key.open).map(|item| item.row).collect();
        rows.sort_unstable();
        let is_left = |part: &&Part| rows.binary_search(&part.row).is_ok();
        Some(parts.iter().filter(is_left).copied().collect())
    }

    /// Some operations around the row `focus`, if they contradict each other whatever the key held before them.
    fn around(&mut self, parts: &[Part], focus: u32) -> Option<Vec<Part>> {
        let middle = parts.partition_point(|part| part.row <= focus);
        WINDOWS.into_iter().take_while(|size| *size < middle).find_map(|size| {
            let (before, rest) = parts.split_at(middle - size);
            let (own, later) = rest.split_at(rest.len().min(2 * size));
            let end = later.first().map_or(NONE, |next| self.history.rows[next.row as usize].call);
            self.contradiction(&window(self.history, before, own, end))
        })
    }

    /// Leaves out one operation after the other, as long as the rest contradicts itself: first many at once.
    fn shrink(&mut self, mut parts: Vec<Part>) -> Vec<u32> {
        let mut size = parts.len().div_ceil(2);
        while size > 0 {
            let mut from = 0;
            while self.steps > 0 {
                let mut trial = parts.clone();
                let some = trial.iter_mut().filter(|part| is_known(part) && part.row >= from).take(size);
                let Some(last) = some.map(|part| (part.is_loose = true, part.row).1).last() else { break };
                parts = self.contradiction(&trial).unwrap_or(parts);
                from = last + 1;
            }
            size /= 2;
        }
        parts.iter().filter(|part| is_known(part)).map(|part| part.row).collect()
    }
}

/// Some operations, and those before that overlap them. What had no answer at the end counts as not answered.
fn window(history: &History, before: &[Part], parts: &[Part], end: u64) -> Vec<Part> {
    let row = |part: &Part| &history.rows[part.row as usize];
    let begin = parts.first().map_or(0, |first| row(first).call);
    let overlapping = before.iter().filter(|part| row(part).end >= begin);
    let overlapping = overlapping.map(|part| Part { is_open: true, ..*part });
    let own = parts.iter().map(|part| Part { is_open: part.is_open || row(part).end >= end, ..*part });
    overlapping.chain(own).collect()
}

const fn is_known(part: &Part) -> bool {
    !part.is_loose && !part.is_open
}

/// Whether the states of a key can be listed, so that a window can begin with any of them. They are the values that were
/// read, with or without versions. The texts that appends make cannot be listed.
fn can_begin_anywhere(history: &History, parts: &[Part]) -> bool {
    let rows = parts.iter().map(|part| &history.rows[part.row as usize]);
    let is_plain = |row: &Row| row.version == NONE && row.kind != Kind::WriteIf;
    rows.clone().all(|row| row.kind != Kind::Append) && (rows.clone().all(is_plain) || is_versioned(rows))
}

/// Looks for a contradiction among the operations around the row `focus`, whatever the key held before them.
pub(super) fn around(history: &History, parts: &[Part], focus: u32) -> Option<Vec<u32>> {
    if !can_begin_anywhere(history, parts) {
        return behind_write(history, parts, focus);
    }
    let window = Judge::new(history, None, 0).around(parts, focus)?;
    Some(Judge::new(history, None, 0).shrink(window))
}

/// The same for a key to which texts are appended. A window begins at a write, because that replaces any text.
fn behind_write(history: &History, parts: &[Part], focus: u32) -> Option<Vec<u32>> {
    let row = |part: &Part| &history.rows[part.row as usize];
    let middle = parts.partition_point(|part| part.row <= focus);
    let is_write = |part: &&Part| is_known(part) && row(part).kind == Kind::Write && row(part).has_written();
    WINDOWS.into_iter().take_while(|size| *size < middle).find_map(|size| {
        let write = parts[..middle - size].iter().rfind(is_write)?;
        let (called, later) = parts.split_at(parts.len().min(middle + size));
        let end = later.first().map_or(NONE, |next| row(next).call);
        let (before, own) = called.split_at(called.partition_point(|part| row(part).call <= row(write).end));
        // What overlaps the write may have come before it.
        let overlapping =
            before.iter().filter(|part| part.row != write.row && row(part).end >= row(write).call);
        let overlapping = overlapping.map(|part| Part { is_open: true, ..*part });
        let window: Vec<Part> = overlapping.chain(window(history, &[], own, end)).collect();
        // Without an append, the search would tell a missing key from an empty text, and would compare versions.
        window.iter().find(|part| row(part).kind == Kind::Append && row(part).may_have_written())?;
        let mut judge = Judge::new(history, Some(row(write).value), 0);
        let rest = judge.contradiction(&window)?;
        Some([vec![write.row], judge.shrink(rest)].concat())
    })
}

/// Looks for a contradiction among operations that are close to each other, whatever the key held before them.
pub(super) fn nearby(history: &History, parts: &[Part]) -> Option<Vec<u32>> {
    const SIZE: usize = 64;
    const STEP: usize = SIZE / 2;
    if !can_begin_anywhere(history, parts) {
        return None;
    }
    let mut judge = Judge::new(history, None, parts.len());
    let mut before: Vec<Part> = Vec::new();
    for from in (0..parts.len()).step_by(STEP) {
        let (own, rest) = parts[from..].split_at(SIZE.min(parts.len() - from));
        let end = rest.first().map_or(NONE, |next| history.rows[next.row as usize].call);
        let window = window(history, &before, own, end);
        if let Some(rest) = judge.contradiction(&window) {
            return Some(Judge::new(history, None, 0).shrink(rest));
        }
        if judge.steps == 0 {
            break;
        }
        let begin = history.rows[own[0].row as usize].call;
        before.retain(|part| history.rows[part.row as usize].end >= begin);
        before.extend(&own[..STEP.min(own.len())]);
    }
    None
}

/// The operations that contradict each other, out of all on one key up to the answer that has no order. `focus` is the row
/// that was called last before this answer.
pub(super) fn shrink(history: &History, initial: Id, parts: &[Part], focus: u32) -> Vec<u32> {
    if let Some(last) = last_alone(history, initial, parts) {
        return vec![last];
    }
    around(history, parts, focus).unwrap_or_else(|| {
        let mut judge = Judge::new(history, Some(initial), parts.len());
        let rest = judge.contradiction(parts).unwrap_or_else(|| parts.to_vec());
        judge.shrink(rest)
    })
}

/// The last answer, if it has no order even alone: nobody had written what was read.
fn last_alone(history: &History, initial: Id, parts: &[Part]) -> Option<u32> {
    let row = |part: &Part| &history.rows[part.row as usize];
    let last = parts.iter().filter(|part| is_known(part)).max_by_key(|part| row(part).end)?;
    // A plain write of the value spares the search through a long history.
    let is_source = |part: &Part| row(part).kind == Kind::Write && Some(row(part).value) == row(last).found();
    if row(last).version == NONE && parts.iter().any(is_source) {
        return None;
    }
    let alone: Vec<Part> =
        parts.iter().map(|part| Part { is_loose: part.row != last.row, ..*part }).collect();
    Judge::new(history, Some(initial), parts.len()).contradiction(&alone).map(|_| last.row)
}

/// The writes of the values that were read, unless they are among the operations: the latest that each read can have
/// seen.
pub(super) fn sources(history: &History, rows: &[u32], shown: &[u32]) -> Vec<u32> {
    let row = |index: &u32| &history.rows[*index as usize];
    let seen = |row: &Row| match row.kind {
        Kind::Read => Some(row.value),
        Kind::Swap => Some(Id(row.expected)),
        _ => None,
    };
    let writes = |index: &&u32, value| {
        let row = row(index);
        matches!(row.kind, Kind::Write | Kind::Swap | Kind::WriteIf) && row.value == value
    };
    let mut sources = Vec::new();
    for reader in shown.iter().map(row) {
        let Some(value) = seen(reader) else { continue };
        if !shown.iter().any(|index| writes(&index, value)) {
            let before = || rows.iter().filter(|index| row(index).call <= reader.end && writes(index, value));
            let may_count = |index: &&u32| matches!(row(index).fate, Fate::Done | Fate::Open);
            sources.extend(before().rfind(may_count).or_else(|| before().next_back()));
        }
    }
    sources
}
