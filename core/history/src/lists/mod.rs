//! Transactions that read lists and append to them, after Kingsbury and Alvaro, *Elle* (2020).
//!
//! If every element is appended once, a read tells in which order the elements before it came. So most of what happened
//! before what is known, and a contradiction is a cycle. Of all reads of a list, only the longest one is kept: every
//! other is a beginning of it, or a contradiction itself.

mod check;
mod explain;
mod graph;
#[cfg(test)]
mod tests;

use hashbrown::HashTable;
use seedbed_sort::ordered::OrderedMap;

use super::record::{Clock, Fate, NONE};
use super::value::{Id, Texts};
use super::verdict::Shown;
use super::{Isolation, hash};

/// Transactions of reads and appends on lists. Make it with a [`Reader`](super::Reader).
#[derive(Clone, Debug, Default)]
pub struct Transactions {
    pub(super) rows: Vec<Row>,
    steps: Vec<Step>,
    lists: Vec<List>,
    places: HashTable<u32>,
    pub(super) texts: Texts,
    pub(super) clock: Clock,
    /// The level at which they are judged, if it is not the highest.
    pub(super) isolation: Option<Isolation>,
    /// For each list, the first read that contradicts an earlier one.
    odd: OrderedMap<u32, OddRead>,
}

#[derive(Clone, Debug)]
struct OddRead {
    reader: u32,
    values: Vec<Id>,
}

/// One transaction.
#[derive(Clone, Copy, Debug)]
pub(super) struct Row {
    pub(super) client: Id,
    pub(super) call: u64,
    pub(super) end: u64,
    /// Its first step, and their number.
    first: u32,
    count: u32,
    pub(super) fate: Fate,
}

/// One step of a transaction.
#[derive(Clone, Copy, Debug)]
struct Step {
    list: u32,
    what: What,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum What {
    Append(Id),
    /// A read that has returned this many elements of the list.
    Read(u32),
    /// A read whose result is not known.
    Lost,
}

/// What is known of a list.
#[derive(Clone, Debug)]
struct List {
    key: Id,
    longest: Vec<Id>,
    /// Who read it.
    reader: u32,
}

/// A step as it is told.
#[derive(Clone, Copy, Debug)]
pub(super) enum Told<'a> {
    Append(Id),
    Read(Option<&'a [Id]>),
}

impl Transactions {
    pub(super) fn begin(&mut self, client: Id, call: u64) -> u32 {
        let first = self.steps.len() as u32;
        self.rows.push(Row { client, call, end: NONE, first, count: 0, fate: Fate::Open });
        (self.rows.len() - 1) as u32
    }

    /// Adds a step to a transaction. Its steps are told one after the other, without those of others between them.
    pub(super) fn step(&mut self, number: u32, key: Id, told: Told<'_>) {
        let list = self.list(key);
        let what = match told {
            Told::Append(value) => What::Append(value),
            Told::Read(None) => What::Lost,
            Told::Read(Some(values)) => self.read(number, list, values),
        };
        self.steps.push(Step { list, what });
        self.rows[number as usize].count += 1;
    }

    /// The steps of a transaction are told again, with their results.
    pub(super) fn retell(&mut self, number: u32) {
        let row = &mut self.rows[number as usize];
        if row.first + row.count == self.steps.len() as u32 {
            self.steps.truncate(row.first as usize);
        }
        (row.first, row.count) = (self.steps.len() as u32, 0);
    }

    pub(super) fn end(&mut self, number: u32, at: u64, fate: Fate) {
        let row = &mut self.rows[number as usize];
        (row.end, row.fate) = (at, fate);
    }

    fn read(&mut self, number: u32, index: u32, values: &[Id]) -> What {
        let list = &mut self.lists[index as usize];
        let common = list.longest.len().min(values.len());
        if list.longest[..common] != values[..common] {
            self.odd.entry(index).or_insert_with(|| OddRead { reader: number, values: values.to_vec() });
            return What::Lost;
        }
        if common < values.len() {
            list.longest.extend(&values[common..]);
            list.reader = number;
        }
        What::Read(values.len() as u32)
    }

    fn list(&mut self, key: Id) -> u32 {
        let Self { lists, places, .. } = self;
        let hash = hash::mix(key.0);
        if let Some(place) = places.find(hash, |&place| lists[place as usize].key == key) {
            return *place;
        }
        lists.push(List { key, longest: Vec::new(), reader: 0 });
        let place = (lists.len() - 1) as u32;
        *places.insert_unique(hash, place, |&place| hash::mix(lists[place as usize].key.0)).get()
    }

    /// The number of transactions.
    #[must_use]
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Whether there is not a transaction.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// The number of lists.
    #[must_use]
    pub fn keys(&self) -> usize {
        self.lists.len()
    }

    fn isolation(&self) -> Isolation {
        self.isolation.unwrap_or(Isolation::StrictSerializable)
    }

    fn steps(&self, number: u32) -> &[Step] {
        let row = &self.rows[number as usize];
        &self.steps[row.first as usize..][..row.count as usize]
    }

    fn show(&self, number: u32) -> Shown {
        let row = &self.rows[number as usize];
        let step = |step: &Step| {
            let list = &self.lists[step.list as usize];
            let key = self.texts.show(list.key);
            match step.what {
                What::Append(value) => format!("append {} to {key}", self.texts.show(value)),
                What::Read(count) => {
                    format!("read {key} \u{2192} {}", self.elements(&list.longest[..count as usize]))
                }
                What::Lost => match self.odd.get(&step.list) {
                    Some(OddRead { reader, values }) if *reader == number => {
                        format!("read {key} \u{2192} {}", self.elements(values))
                    }
                    _ => format!("read {key}"),
                },
            }
        };
        let fate = row.fate.ending();
        Shown {
            client: self.texts.content(row.client).into_owned(),
            call: self.clock.show(row.call),
            end: if row.end == NONE { String::new() } else { self.clock.show(row.end) },
            text: self.steps(number).iter().map(step).collect::<Vec<_>>().join(", ") + fate,
        }
    }

    /// A list as people read it: of a long one its end.
    fn elements(&self, values: &[Id]) -> String {
        const SHOWN_MAX: usize = 12;
        let left_out = values.len().saturating_sub(SHOWN_MAX);
        let shown: Vec<String> = values[left_out..].iter().map(|value| self.texts.show(*value)).collect();
        format!("[{}{}]", if left_out > 0 { "... " } else { "" }, shown.join(" "))
    }
}
