//! What reads say by themselves: whose elements they are, and whether the steps of one transaction agree.

use hashbrown::HashTable;

use super::{Step, Transactions, What};
use crate::Time;
use crate::history::hash;
use crate::history::record::{Fate, NONE};
use crate::history::value::Id;
use crate::history::verdict::{Verdict, Violation};

/// Who appended what.
#[derive(Debug)]
pub(super) struct Writers {
    /// Of each element of each list, the transaction.
    pub(super) of: Vec<Vec<u32>>,
    /// Of each append that nobody has read: its list and its transaction.
    pub(super) unread: Vec<(u32, u32)>,
    /// Of each step, the place of the element that it appended, or [`UNREAD`].
    places: Vec<u32>,
}

pub(super) const UNREAD: u32 = u32::MAX;

impl Writers {
    /// The place of an element that a transaction appended in its `nth` step.
    pub(super) fn place(&self, transactions: &Transactions, number: u32, nth: usize) -> u32 {
        self.places[transactions.rows[number as usize].first as usize + nth]
    }
}

impl Transactions {
    /// Finds who appended what.
    ///
    /// # Errors
    /// What the reads contradict, or why nobody can tell.
    pub(super) fn writers(&self) -> Result<Writers, Verdict> {
        if let Some((number, list, _)) = self.odd {
            let reader = self.lists[list as usize].reader;
            let key = self.texts.show(self.lists[list as usize].key);
            return Err(
                self.wrong(format!("list {key} was read with its elements in two orders"), &[reader, number])
            );
        }
        let appends = self.appends()?;
        let mut writers =
            Writers { of: Vec::new(), unread: Vec::new(), places: vec![UNREAD; self.steps.len()] };
        for (list, index) in self.lists.iter().zip(0..) {
            let mut of = Vec::with_capacity(list.longest.len());
            for (value, place) in list.longest.iter().zip(0..) {
                let told = |what| {
                    format!(
                        "list {} was read with {}, {what}",
                        self.texts.show(list.key),
                        self.texts.show(*value)
                    )
                };
                let Some(&(step, number)) =
                    appends.find(hashed(index, *value), |(step, _)| self.is(*step, index, *value))
                else {
                    return Err(self.wrong(told("which nobody had appended"), &[list.reader]));
                };
                if self.rows[number as usize].fate == Fate::Failed {
                    return Err(self.wrong(told("whose append had failed"), &[number, list.reader]));
                }
                if std::mem::replace(&mut writers.places[step as usize], place) != UNREAD {
                    return Err(self.wrong(told("twice"), &[number, list.reader]));
                }
                of.push(number);
            }
            writers.of.push(of);
        }
        for (number, row) in (0..).zip(&self.rows).filter(|(_, row)| row.fate != Fate::Failed) {
            for (step, index) in self.steps(number).iter().zip(row.first..) {
                if matches!(step.what, What::Append(_)) && writers.places[index as usize] == UNREAD {
                    writers.unread.push((step.list, number));
                }
            }
        }
        writers.unread.sort_unstable();
        writers.unread.dedup();
        Ok(writers)
    }

    /// All appends: each with its step and its transaction.
    fn appends(&self) -> Result<HashTable<(u32, u32)>, Verdict> {
        let mut appends: HashTable<(u32, u32)> = HashTable::with_capacity(self.steps.len() / 2);
        for (number, row) in (0..).zip(&self.rows) {
            for (step, index) in self.steps(number).iter().zip(row.first..) {
                let What::Append(value) = step.what else { continue };
                let hash = hashed(step.list, value);
                if appends.find(hash, |(other, _)| self.is(*other, step.list, value)).is_some() {
                    let (key, value) =
                        (self.texts.show(self.lists[step.list as usize].key), self.texts.show(value));
                    let why = format!(
                        "{value} is appended to list {key} more than once, so nobody can tell which one was read"
                    );
                    return Err(Verdict::Undecided { why });
                }
                let rehash = |(step, _): &(u32, u32)| match self.steps[*step as usize] {
                    Step { list, what: What::Append(value) } => hashed(list, value),
                    Step { .. } => 0,
                };
                appends.insert_unique(hash, (index, number), rehash);
            }
        }
        Ok(appends)
    }

    fn is(&self, step: u32, list: u32, value: Id) -> bool {
        let step = &self.steps[step as usize];
        step.list == list && step.what == What::Append(value)
    }

    /// Compares what one transaction read with its own steps before.
    ///
    /// # Errors
    /// If they do not agree.
    pub(super) fn agree(&self, writers: &Writers) -> Result<(), Verdict> {
        let has_more =
            |(number, row): &(u32, &super::Row)| row.fate == Fate::Done && self.steps(*number).len() > 1;
        for (number, _) in (0..).zip(&self.rows).filter(has_more) {
            // Of each list: how many elements were there, as far as that is known, and what was appended since.
            let mut known: Vec<(u32, Option<u32>, Vec<u32>)> = Vec::new();
            for (nth, step) in self.steps(number).iter().enumerate() {
                let at = known.iter().position(|(list, ..)| *list == step.list).unwrap_or_else(|| {
                    known.push((step.list, None, Vec::new()));
                    known.len() - 1
                });
                let (_, before, appended) = &mut known[at];
                let agrees = match step.what {
                    What::Append(_) => {
                        let place = writers.place(self, number, nth);
                        appended.push(place);
                        before.is_none_or(|before| place >= before)
                    }
                    What::Read(count) => {
                        let first = count.checked_sub(appended.len() as u32);
                        let is_there = first.is_some_and(|first| (first..count).eq(appended.iter().copied()));
                        let is_same = before.is_none_or(|before| first == Some(before));
                        (*before, *appended) = (Some(count), Vec::new());
                        is_there && is_same
                    }
                    What::Lost => true,
                };
                if !agrees {
                    let key = self.texts.show(self.lists[step.list as usize].key);
                    return Err(
                        self.wrong(format!("this transaction contradicts itself on list {key}"), &[number])
                    );
                }
            }
        }
        Ok(())
    }

    pub(super) fn violation(&self, why: String, numbers: &[u32], reasons: Vec<String>) -> Violation {
        let end = |number: &u32| Some(self.rows[*number as usize].end).filter(|end| *end != NONE);
        let at = Time(numbers.iter().filter_map(end).max().unwrap_or(0));
        let operations = numbers.iter().map(|number| self.show(*number)).collect();
        Violation { why, operations, reasons, at }
    }

    pub(super) fn wrong(&self, why: String, numbers: &[u32]) -> Verdict {
        let mut numbers = numbers.to_vec();
        numbers.sort_unstable();
        numbers.dedup();
        Verdict::Violation(self.violation(why, &numbers, Vec::new()))
    }
}

const fn hashed(list: u32, value: Id) -> u64 {
    hash::mix(value.0 ^ hash::mix(list as u64))
}
