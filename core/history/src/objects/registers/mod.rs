//! Transactions that read and write registers. Each value is written once to its key, so a read names its writer.
//!
//! A read does not tell which values came before its own. So the order of versions is known only in part, and a history without a
//! cycle may still have an anomaly. These rules give that part:
//!
//! | from this level on | a version comes before another if |
//! | :-- | :-- |
//! | read uncommitted | it is the initial one, or a transaction has read it and then written the other |
//! | snapshot isolation | a transaction has seen its writer through another key, and has read the other |
//! | strict serializability | its writer had ended before a transaction began that has read the other |

mod explain;

use seedbed_sort::ordered::OrderedMap;

use super::{Act, Operations, Row, Step};
use crate::Isolation;
use crate::dependencies::{Dependencies, Dependency, Span};
use crate::record::Fate;
use crate::value::Id;
use crate::verdict::Verdict;

/// The rule of snapshots compares all pairs of a transaction's reads, so it leaves out those after the first N.
const COMPARED_READS_MAX: usize = 32;

/// The value of a key. [`Id::ABSENT`] is the initial one.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Version {
    key: Id,
    value: Id,
}

/// A transaction's read of a key that it has not written before.
#[derive(Clone, Copy, Debug)]
struct Read {
    reader: u32,
    version: Version,
    /// `None` for the initial version.
    writer: Option<u32>,
}

/// A transaction that has written a later version.
#[derive(Clone, Copy, Debug)]
struct Successor {
    writer: u32,
    /// The transaction whose reads allow no other order, unless the two writers show it themselves.
    witness: Option<u32>,
}

struct Registers<'a> {
    all: &'a Operations,
    isolation: Isolation,
    writers: OrderedMap<Version, u32>,
    /// By key and transaction, the last value that it has written.
    last_writes: OrderedMap<(Id, u32), Id>,
    /// In the order of their transactions.
    reads: Vec<Read>,
    /// For some versions, transactions that have written a later one.
    successors: OrderedMap<Version, Vec<Successor>>,
}

pub(super) fn check(all: &Operations, isolation: Isolation) -> Result<(), Verdict> {
    let (writers, last_writes, successors) = (OrderedMap::new(), OrderedMap::new(), OrderedMap::new());
    let mut registers = Registers { all, isolation, writers, last_writes, reads: Vec::new(), successors };
    registers.find_writers()?;
    (0..all.rows.len() as u32).try_for_each(|number| registers.check_reads_of(number))?;
    registers.order_updates()?;
    if isolation >= Isolation::SnapshotIsolation {
        registers.order_by_snapshots();
    }
    if isolation == Isolation::StrictSerializable {
        registers.order_by_real_time();
    }
    let Some(cycle) = registers.dependencies().cycle(isolation) else { return Ok(()) };
    // A higher level assumes more of the order of versions, so the lowest one that is violated names the anomaly.
    if let Some(lower) = Isolation::ALL.iter().rev().find(|level| **level < isolation) {
        check(all, *lower)?;
    }
    Err(Verdict::Violation(registers.violation(&cycle)))
}

impl<'a> Registers<'a> {
    fn row(&self, number: u32) -> &'a Row {
        &self.all.rows[number as usize]
    }

    fn steps(&self, number: u32) -> &'a [Step] {
        if let Act::Transaction(steps) = &self.row(number).act { steps } else { &[] }
    }

    fn is_done(&self, number: u32) -> bool {
        self.row(number).fate == Fate::Done
    }

    fn wrong(&self, why: String, numbers: &[u32]) -> Verdict {
        self.all.wrong(why, &numbers.iter().map(|number| self.row(*number)).collect::<Vec<_>>())
    }

    /// The version of a key that a transaction has left.
    fn left_by(&self, number: u32, key: Id) -> Option<Version> {
        self.last_writes.get(&(key, number)).map(|value| Version { key, value: *value })
    }

    fn find_writers(&mut self) -> Result<(), Verdict> {
        for number in 0..self.all.rows.len() as u32 {
            for &Step { key, value, .. } in self.steps(number).iter().filter(|step| step.is_write) {
                self.last_writes.insert((key, number), value);
                if self.writers.insert(Version { key, value }, number).is_some() || value == Id::ABSENT {
                    let [key, value] = [key, value].map(|id| self.all.texts.show(id));
                    let why = format!(
                        "key {key} gets the value {value} more than once, so nobody can tell which one was read"
                    );
                    return Err(Verdict::Undecided { why });
                }
            }
        }
        Ok(())
    }

    /// Looks for the anomalies that need no cycle, and notes the reads of others' writes.
    fn check_reads_of(&mut self, reader: u32) -> Result<(), Verdict> {
        let mut last_steps: OrderedMap<Id, Step> = OrderedMap::new();
        for step in self.steps(reader).iter().filter(|_| self.all.rows[reader as usize].fate == Fate::Done) {
            let Step { key, value, is_write } = *step;
            let told =
                || format!("key {} was read as {}", self.all.texts.show(key), self.all.texts.show(value));
            let reads_repeat = self.isolation >= Isolation::SnapshotIsolation;
            match last_steps.get(&key).filter(|last| !is_write && (last.is_write || reads_repeat)) {
                Some(last) if last.value == value => continue,
                Some(_) => {
                    return Err(self.wrong(
                        format!("internal: {}, which contradicts an earlier step", told()),
                        &[reader],
                    ));
                }
                None => last_steps.insert(key, *step),
            };
            if is_write {
                continue;
            }
            let version = Version { key, value };
            let writer = self.writers.get(&version).copied();
            let anomaly = match writer {
                None if value == Id::ABSENT => None,
                None => Some(("unexpected", "which nobody has written")),
                Some(writer) if writer == reader => {
                    Some(("internal", "which the same transaction writes later"))
                }
                Some(_) if self.isolation == Isolation::ReadUncommitted => None,
                Some(writer) if self.row(writer).fate == Fate::Failed => {
                    Some(("G1a", "whose write has failed"))
                }
                Some(writer) if self.left_by(writer, key) != Some(version) => {
                    Some(("G1b", "which its own transaction has overwritten"))
                }
                Some(_) => None,
            };
            if let Some((name, what)) = anomaly {
                return Err(
                    self.wrong(format!("{name}: {}, {what}", told()), &[writer.unwrap_or(reader), reader])
                );
            }
            self.reads.push(Read { reader, version, writer });
        }
        Ok(())
    }

    /// A transaction that reads a key and writes it has written a later version. In a snapshot, only one can do that.
    fn order_updates(&mut self) -> Result<(), Verdict> {
        for read in
            self.reads.iter().filter(|read| self.last_writes.contains_key(&(read.version.key, read.reader)))
        {
            let updates = self.successors.entry(read.version).or_default();
            updates.push(Successor { writer: read.reader, witness: None });
            if let [one, other] = updates[..]
                && self.isolation >= Isolation::SnapshotIsolation
            {
                let key = self.all.texts.show(read.version.key);
                let why = format!(
                    "G-single: an update is lost, because both write key {key} without seeing the other"
                );
                return Err(self.wrong(why, &[one.writer, other.writer]));
            }
        }
        Ok(())
    }

    /// Whoever sees a transaction sees all its writes, or later ones.
    fn order_by_snapshots(&mut self) {
        for reads in self.reads.chunk_by(|one, other| one.reader == other.reader) {
            let reads = &reads[..reads.len().min(COMPARED_READS_MAX)];
            for seen in reads.iter().filter_map(|read| read.writer) {
                for read in reads.iter().filter(|read| read.writer != Some(seen)) {
                    if let Some((earlier, writer)) = self.left_by(seen, read.version.key).zip(read.writer) {
                        let successor = Successor { writer, witness: Some(read.reader) };
                        self.successors.entry(earlier).or_default().push(successor);
                    }
                }
            }
        }
    }

    /// Compares each read with the write to its key that began last among those that had ended before.
    fn order_by_real_time(&mut self) {
        // For each key, the ends of its writers in rising order, each with the writer that began last so far.
        let mut ends: OrderedMap<Id, Vec<(u64, u32)>> = OrderedMap::new();
        for &(key, number) in self.last_writes.keys().filter(|(_, number)| self.is_done(*number)) {
            ends.entry(key).or_default().push((self.row(number).end, number));
        }
        for ends in ends.values_mut() {
            ends.sort_unstable();
            for place in 1..ends.len() {
                if self.row(ends[place - 1].1).call > self.row(ends[place].1).call {
                    ends[place].1 = ends[place - 1].1;
                }
            }
        }
        for read in &self.reads {
            let (Some(writer), Some(ends)) = (read.writer, ends.get(&read.version.key)) else { continue };
            let ended = &ends[..ends.partition_point(|(end, _)| *end < self.row(read.reader).call)];
            let Some(&(_, other)) = ended.last().filter(|(_, other)| *other != writer) else { continue };
            if self.row(writer).end < self.row(other).call {
                self.successors
                    .entry(read.version)
                    .or_default()
                    .push(Successor { writer: other, witness: None });
            } else if let Some(earlier) = self.left_by(other, read.version.key) {
                let successor = Successor { writer, witness: Some(read.reader) };
                self.successors.entry(earlier).or_default().push(successor);
            }
        }
    }

    /// The transactions that are known to have written a later version.
    fn later_than(&self, version: Version) -> Vec<u32> {
        let mut later: Vec<u32> = match version.value {
            Id::ABSENT => {
                let writers = self.last_writes.range((version.key, 0)..=(version.key, u32::MAX));
                // One without an answer may not have happened. Then nothing depends on it, so it is in no cycle.
                writers
                    .map(|((_, number), _)| *number)
                    .filter(|it| self.row(*it).fate != Fate::Failed)
                    .collect()
            }
            _ => self.successors.get(&version).into_iter().flatten().map(|it| it.writer).collect(),
        };
        later.sort_unstable();
        later.dedup();
        later
    }

    fn dependencies(&self) -> Dependencies {
        let mut all = Dependencies::among(self.all.rows.len() as u32);
        for (version, later) in &self.successors {
            // Where reads may be dirty, they prove neither that a transaction has succeeded, nor that a version is its last.
            let counts = |writer: &&u32| {
                self.isolation > Isolation::ReadUncommitted
                    || self.is_done(**writer) && self.left_by(**writer, version.key) == Some(*version)
            };
            if let Some(writer) = self.writers.get(version).filter(counts) {
                later.iter().for_each(|later| all.add(*writer, Dependency::Write, later.writer));
            }
        }
        let mut overwritten: OrderedMap<Version, (u32, Vec<u32>)> = OrderedMap::new();
        for &Read { reader, version, writer } in &self.reads {
            if let Some(writer) = writer {
                all.add(writer, Dependency::Read, reader);
            }
            if self.isolation < Isolation::SnapshotIsolation {
                continue;
            }
            let (junction, later) = overwritten.entry(version).or_insert_with(|| {
                let later = self.later_than(version);
                (all.junction(later.iter().copied()), later)
            });
            match later.binary_search(&reader) {
                Ok(_) => later.iter().for_each(|later| all.add(reader, Dependency::Anti, *later)),
                Err(_) => all.add(reader, Dependency::Anti, *junction),
            }
        }
        if self.isolation == Isolation::StrictSerializable {
            all.add_real_time(self.all.rows.iter().map(|row| Span {
                call: row.call,
                end: row.end,
                fate: row.fate,
            }));
        }
        all
    }
}
