//! Positions and versions must agree with real time: positions over all keys, and versions on each key.
//!
//! The search looks at one key at a time. But positions tell one order of the operations on all keys, so they are compared
//! here. The operations are visited in the order of their calls. The *floor* of an operation is the highest mark among
//! those that had ended before it began. A read must have at least this mark, and a write a higher one.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};

use crate::History;
use crate::record::{Fate, Kind, NONE, Row};
use crate::value::Id;

/// Operations whose marks contradict each other.
#[derive(Debug)]
pub(super) struct Disorder {
    pub(super) why: &'static str,
    pub(super) rows: Vec<u32>,
}

/// A mark that has been reached, and the operations that show it.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Reached {
    mark: u64,
    row: u32,
    /// The write that the operation has read, if the mark is that of the write. Else the operation itself.
    source: u32,
}

/// The highest mark of the operations that have ended.
#[derive(Default)]
struct Floor {
    /// The operations that have not ended yet, the earliest end first.
    running: BinaryHeap<Reverse<(u64, Reached)>>,
    highest: Option<Reached>,
}

impl Floor {
    /// The floor of an operation that begins at this time. The times must not fall.
    fn at(&mut self, call: u64) -> Option<Reached> {
        while let Some(&Reverse((_, reached))) = self.running.peek().filter(|first| first.0.0 < call) {
            self.highest = self.highest.max(Some(reached));
            self.running.pop();
        }
        self.highest
    }

    /// Adds an operation with its own mark. Returns the operations that it contradicts, and itself, if the mark is too low.
    fn add(&mut self, span: [u64; 2], reached: Reached, is_write: bool) -> Result<(), Vec<u32>> {
        let [call, end] = span;
        let is_too_high =
            |floor: &Reached| floor.mark > reached.mark || (floor.mark == reached.mark && is_write);
        if let Some(floor) = self.at(call).filter(is_too_high) {
            return Err(vec![floor.source, floor.row, reached.row]);
        }
        self.running.push(Reverse((end, reached)));
        Ok(())
    }
}

/// The positions between which a key holds a value.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Tenure {
    key: u32,
    value: Id,
    /// The position of the next write to the key, or [`NONE`]; and its row.
    until: u64,
    successor: Option<u32>,
    /// The position of the write, and its row. The initial value has neither.
    since: Option<(u64, u32)>,
}

impl History {
    /// Compares all positions with real time.
    ///
    /// A read without a position lies between the write that it has read and the next one. It gets the lowest position
    /// there that its floor allows, which asks the least of later operations.
    pub(super) fn check_positions(&self, initial: Id) -> Result<(), Disorder> {
        if self.rows.iter().all(|row| row.position == NONE) {
            return Ok(());
        }
        let disorder =
            |rows| Disorder { why: "the positions of these operations contradict real time", rows };
        let tenures = self.tenures(initial);
        let mut floor = Floor::default();
        for (number, row) in self.answered_by_call() {
            if row.position != NONE {
                let reached = Reached { mark: row.position, row: number, source: number };
                floor.add([row.call, row.end], reached, row.has_written()).map_err(disorder)?;
                continue;
            }
            let first = tenures.partition_point(|tenure| (tenure.key, tenure.value) < (row.key, row.value));
            let count =
                tenures[first..].partition_point(|tenure| (tenure.key, tenure.value) == (row.key, row.value));
            let own = &tenures[first..first + count];
            let Some(last) = own.last().filter(|_| row.has_read()) else { continue };
            let lowest = floor.at(row.call);
            let is_over = |tenure: &Tenure| lowest.is_some_and(|lowest| tenure.until <= lowest.mark);
            match own.get(own.partition_point(is_over)) {
                Some(Tenure { since: Some((mark, source)), .. }) => {
                    let reached = Reached { mark: *mark, row: number, source: *source };
                    floor.running.push(Reverse((row.end, reached)));
                }
                Some(_) => {}
                None => {
                    let earlier = lowest.into_iter().flat_map(|lowest| [lowest.source, lowest.row]);
                    let writes = last.since.map(|(_, write)| write).into_iter().chain(last.successor);
                    return Err(disorder(earlier.chain(writes).chain([number]).collect()));
                }
            }
        }
        Ok(())
    }

    /// When each key holds each value, in rising order. Values that can come about without a position are left out.
    fn tenures(&self, initial: Id) -> Vec<Tenure> {
        let mut writes: Vec<(u32, u64, u32)> = Vec::new();
        let (mut unplaced, mut has_appends) = (BTreeSet::new(), vec![false; self.keys()]);
        for (number, row) in (0..).zip(&self.rows).filter(|(_, row)| row.may_have_written()) {
            has_appends[row.key as usize] |= row.kind == Kind::Append;
            if row.position == NONE {
                unplaced.insert((row.key, row.value));
            } else {
                writes.push((row.key, row.position, number));
            }
        }
        writes.sort_unstable();
        let mut tenures = Vec::new();
        for of_key in writes.chunk_by(|a, b| a.0 == b.0) {
            let key = of_key[0].0;
            let mut tenure = Tenure { key, value: initial, until: NONE, successor: None, since: None };
            for &(_, position, write) in of_key {
                tenures.push(Tenure { until: position, successor: Some(write), ..tenure });
                (tenure.value, tenure.since) = (self.rows[write as usize].value, Some((position, write)));
            }
            tenures.push(tenure);
        }
        tenures.retain(|tenure| {
            !has_appends[tenure.key as usize] && !unplaced.contains(&(tenure.key, tenure.value))
        });
        tenures.sort_unstable();
        tenures
    }

    /// Compares the versions of each key with real time, with the positions, and with each other. The search does this
    /// only in part if some write has no version, or if there are positions.
    pub(super) fn check_versions(&self) -> Result<(), Disorder> {
        // Stores differ in the version that they tell for a missing key.
        let has_version = |row: &Row| {
            row.version != NONE && (row.has_written() || (row.has_read() && !self.is_initial(row.value)))
        };
        if !self.rows.iter().any(has_version) {
            return Ok(());
        }
        let mut all = self.answered_by_call();
        all.retain(|(_, row)| has_version(row));
        all.sort_by_key(|(_, row)| row.key);
        for of_key in all.chunk_by_mut(|a, b| a.1.key == b.1.key) {
            rise(
                of_key,
                |row| Some([row.call, row.end]),
                "the versions of these operations contradict real time",
            )?;
            of_key.sort_by_key(|(_, row)| row.position);
            let position = |row: &Row| (row.position != NONE).then_some([row.position; 2]);
            rise(of_key, position, "the versions of these operations contradict their positions")?;
            of_key.sort_by_key(|(_, row)| (row.version, row.has_read()));
            for pair in of_key.windows(2) {
                let [(first, a), (second, b)] = [pair[0], pair[1]];
                // No version lies between the one that a condition names and the one that its write makes.
                let is_skipped = b.kind == Kind::WriteIf && b.expected > 0 && a.version > b.expected;
                if is_skipped {
                    let why = "a write has succeeded over a version that was replaced";
                    return Err(Disorder { why, rows: vec![first, second] });
                }
                let differ = b.has_written() || (a.kind != Kind::Append && a.value != b.value);
                if a.version == b.version && differ {
                    return Err(Disorder {
                        why: "one version stands for two writes",
                        rows: vec![first, second],
                    });
                }
            }
        }
        Ok(())
    }

    /// The operations that a server has carried out or refused, with their numbers.
    fn answered_by_call(&self) -> Vec<(u32, &Row)> {
        let is_answered = |(_, row): &(u32, &Row)| matches!(row.fate, Fate::Done | Fate::Refused);
        let mut rows: Vec<_> = (0..).zip(&self.rows).filter(is_answered).collect();
        rows.sort_by_key(|(_, row)| row.call);
        rows
    }
}

/// Checks that versions rise from each span to those after it. The operations come in the order of their spans.
fn rise(
    rows: &[(u32, &Row)],
    span: impl Fn(&Row) -> Option<[u64; 2]>,
    why: &'static str,
) -> Result<(), Disorder> {
    let mut floor = Floor::default();
    for &(number, row) in rows {
        let Some(span) = span(row) else { continue };
        let reached = Reached { mark: row.version, row: number, source: number };
        floor.add(span, reached, row.has_written()).map_err(|rows| Disorder { why, rows })?;
    }
    Ok(())
}
