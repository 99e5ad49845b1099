//! Sets that only grow. An element is *known* from its acknowledgement, or from the first read that has it. It is *lost* if the
//! last read lacks it, and began after that.

use seedbed_settings::Duration;
use seedbed_sort::ColdSort;
use seedbed_sort::ordered::OrderedMap;

use super::{Act, Operations, Row};
use crate::record::{Clock, Fate};
use crate::value::Id;
use crate::verdict::{Assessment, Verdict};

/// A read with its sorted elements.
#[derive(Clone, Copy)]
struct Read<'a> {
    row: &'a Row,
    elements: &'a [Id],
}

impl Read<'_> {
    fn has(&self, element: Id) -> bool {
        self.elements.binary_search(&element).is_ok()
    }
}

/// The operations on one set.
struct Set<'a> {
    all: &'a Operations,
    /// In the order of their calls.
    reads: Vec<Read<'a>>,
    /// For each element, its first addition that has not failed.
    added: OrderedMap<Id, &'a Row>,
    /// For each known element, the operation whose answer has made it known.
    known: OrderedMap<Id, &'a Row>,
}

pub(super) fn assess(all: &Operations) -> Assessment {
    let by_key = all.by_key();
    let sets: Vec<Set<'_>> = by_key.values().map(|rows| Set::new(all, rows)).collect();
    let lost = || sets.iter().find_map(Set::lost);
    let other = || sets.iter().find_map(|set| set.unexpected().or_else(|| set.missing()));
    let unread = || {
        let (key, _) = by_key.keys().zip(&sets).find(|(_, set)| !set.was_read())?;
        let of = all.of_key(*key);
        let why = format!("no read{of} has shown an element, so nobody knows whether the set keeps one");
        Some(Verdict::Undecided { why })
    };
    Assessment {
        verdict: lost().or_else(other).or_else(unread).unwrap_or(Verdict::Linearizable),
        is_proven: false,
        stable_latencies: sets.iter().flat_map(Set::stable_latencies).collect(),
        censored_latencies: sets.iter().flat_map(Set::censored_latencies).collect(),
    }
}

impl<'a> Set<'a> {
    fn new(all: &'a Operations, rows: &[&'a Row]) -> Self {
        let mut set = Self { all, reads: Vec::new(), added: OrderedMap::new(), known: OrderedMap::new() };
        let mut rows = rows.to_vec();
        rows.cold_sort_by_key(|row| row.call);
        for row in rows {
            let shown = match &row.act {
                Act::Add(element) if row.fate != Fate::Failed => {
                    set.added.entry(*element).or_insert(row);
                    if row.fate == Fate::Done { std::slice::from_ref(element) } else { &[] }
                }
                Act::ReadSet(elements) => {
                    set.reads.push(Read { row, elements });
                    elements
                }
                _ => continue,
            };
            for element in shown {
                let first = set.known.entry(*element).or_insert(row);
                if row.end < first.end {
                    *first = row;
                }
            }
        }
        set
    }

    fn was_read(&self) -> bool {
        self.reads.iter().any(|read| !read.elements.is_empty())
    }

    /// The elements that were known before a read began, and that it lacks.
    fn lacking(&self, read: Read<'a>) -> impl Iterator<Item = (Id, &'a Row)> {
        let is_lacking = move |(element, known): &(Id, &Row)| {
            known.end < read.row.call && !read.has(*element) && self.added.contains_key(element)
        };
        self.known.iter().map(|(element, known)| (*element, *known)).filter(is_lacking)
    }

    fn lacks(&self, read: Read<'a>, anomaly: &str, which: &str) -> Option<Verdict> {
        let (element, known) = self.lacking(read).next()?;
        let others = match self.lacking(read).count() - 1 {
            0 => String::new(),
            others => format!(" (and {others} more)"),
        };
        let why =
            format!("{anomaly}: {which} read lacks the element {}{others}", self.all.texts.show(element));
        Some(self.all.wrong(why, &[self.added[&element], known, read.row]))
    }

    fn lost(&self) -> Option<Verdict> {
        self.lacks(*self.reads.last()?, "lost", "the last")
    }

    /// The other final reads must have all elements, too.
    fn missing(&self) -> Option<Verdict> {
        self.reads
            .iter()
            .filter(|read| read.row.is_final)
            .find_map(|read| self.lacks(*read, "missing", "a final"))
    }

    fn unexpected(&self) -> Option<Verdict> {
        let is_unexpected =
            |(element, known): &(&Id, &&Row)| self.added.get(element).is_none_or(|add| add.call > known.end);
        let (element, read) = self.known.iter().find(is_unexpected)?;
        let why = format!(
            "unexpected: a read has the element {}, which nobody had added",
            self.all.texts.show(*element)
        );
        Some(self.all.wrong(why, &[read]))
    }

    /// The time from the moment at which an element became known to the call of a read.
    fn age(&self, element: Id, read: &Read<'a>) -> Duration {
        let nanos = |event: u64| match &self.all.clock {
            Clock::Timed(times) => times.get(event as usize).copied().unwrap_or(0),
            _ => 0,
        };
        Duration::from_nanos(nanos(read.row.call).saturating_sub(nanos(self.known[&element].end)))
    }

    fn censored_latencies(&self) -> Vec<Duration> {
        let known = self.known.keys().copied().filter(|element| self.added.contains_key(element));
        match self.reads.last() {
            Some(last) => known.filter(|it| !last.has(*it)).map(|it| self.age(it, last)).collect(),
            None => known.map(|_| Duration::ZERO).collect(),
        }
    }

    /// Goes through the reads from the last to the first, with the elements that all later ones have.
    fn stable_latencies(&self) -> Vec<Duration> {
        let Some(last) = self.reads.last() else { return Vec::new() };
        let mut stable: Vec<Id> =
            last.elements.iter().copied().filter(|it| self.added.contains_key(it)).collect();
        let mut latencies = Vec::with_capacity(stable.len());
        for read in self.reads.iter().rev() {
            for element in stable.extract_if(.., |element| !read.has(*element)) {
                latencies.push(self.age(element, read));
            }
        }
        latencies.extend(stable.iter().map(|_| Duration::ZERO));
        latencies
    }
}
