//! What reads say by themselves: whose elements they are, and whether the steps of one transaction agree.

use hashbrown::HashTable;
use seedbed_settings::Time;
use seedbed_sort::ordered::{OrderedMap, OrderedSet};

use super::{Row, Step, Transactions, What};
use crate::record::{Fate, NONE};
use crate::value::Id;
use crate::verdict::{Verdict, Violation};
use crate::{Isolation, hash};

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

    /// The transactions with appends to a list that nobody has read.
    pub(super) fn unread_of(&self, list: u32) -> impl Iterator<Item = u32> {
        let first = self.unread.partition_point(|(other, _)| *other < list);
        self.unread[first..].iter().take_while(move |(other, _)| *other == list).map(|(_, writer)| *writer)
    }
}

/// What a transaction has done to one list so far.
#[derive(Debug, Default)]
struct Own {
    /// The length that its last read has returned.
    length: Option<u32>,
    /// The places of its appends since that read.
    appended: Vec<u32>,
    /// The place of its last append.
    last: Option<u32>,
}

impl Transactions {
    /// Looks for the anomalies that need no cycle. Returns who appended what.
    ///
    /// # Errors
    /// What the reads contradict, or why nobody can tell.
    pub(super) fn check_reads(&self) -> Result<Writers, Verdict> {
        let writers = self.writers()?;
        self.agree(&writers)?;
        if self.isolation() >= Isolation::ReadCommitted {
            self.refuse_intermediate_reads(&writers)?;
        }
        if self.isolation() >= Isolation::SnapshotIsolation {
            self.refuse_lost_updates(&writers)?;
        }
        Ok(writers)
    }

    /// The lists whose reads may have seen appends that were taken back.
    fn dirty_lists(&self) -> OrderedSet<u32> {
        let may_be_read =
            |row: &Row| row.fate != Fate::Done && self.isolation() == Isolation::ReadUncommitted;
        let unsure = (0..).zip(&self.rows).filter(|(_, row)| may_be_read(row));
        let steps = unsure.flat_map(|(number, _)| self.steps(number));
        steps.filter(|step| matches!(step.what, What::Append(_))).map(|step| step.list).collect()
    }

    fn refuse_incompatible_orders(&self) -> Result<(), Verdict> {
        let dirty = self.dirty_lists();
        let odd = self.odd.iter().filter(|(list, _)| !dirty.contains(list));
        let Some((list, odd)) = odd.min_by_key(|(_, odd)| self.rows[odd.reader as usize].end) else {
            return Ok(());
        };
        let list = &self.lists[*list as usize];
        let key = self.texts.show(list.key);
        let why = format!("incompatible-order: list {key} was read with its elements in two orders");
        Err(self.wrong(why, &[list.reader, odd.reader]))
    }

    /// Tells an anomaly that one element of a read shows.
    fn odd_element(&self, anomaly: &str, list: u32, value: Id, what: &str) -> String {
        let [key, value] = [self.lists[list as usize].key, value].map(|id| self.texts.show(id));
        format!("{anomaly}: list {key} was read with {value}, {what}")
    }

    /// A dirty read may have another order than the longest read, but no other elements than those that were appended.
    fn check_odd_reads(&self, appends: &HashTable<(u32, u32)>) -> Result<(), Verdict> {
        for (&list, odd) in &self.odd {
            let mut seen = OrderedSet::new();
            for &value in &odd.values {
                let why = match appends.find(hashed(list, value), |(step, _)| self.is(*step, list, value)) {
                    None => self.odd_element("unexpected", list, value, "which nobody had appended"),
                    Some(_) if !seen.insert(value) => self.odd_element("duplicate", list, value, "twice"),
                    Some(_) => continue,
                };
                return Err(self.wrong(why, &[odd.reader]));
            }
        }
        Ok(())
    }

    fn writers(&self) -> Result<Writers, Verdict> {
        self.refuse_incompatible_orders()?;
        let appends = self.appends()?;
        self.check_odd_reads(&appends)?;
        let mut writers =
            Writers { of: Vec::new(), unread: Vec::new(), places: vec![UNREAD; self.steps.len()] };
        for (list, index) in self.lists.iter().zip(0..) {
            let mut of = Vec::with_capacity(list.longest.len());
            for (value, place) in list.longest.iter().zip(0..) {
                let told = |anomaly, what| self.odd_element(anomaly, index, *value, what);
                let Some(&(step, number)) =
                    appends.find(hashed(index, *value), |(step, _)| self.is(*step, index, *value))
                else {
                    return Err(self.wrong(told("unexpected", "which nobody had appended"), &[list.reader]));
                };
                if self.rows[number as usize].fate == Fate::Failed
                    && self.isolation() >= Isolation::ReadCommitted
                {
                    return Err(self.wrong(told("G1a", "whose append had failed"), &[number, list.reader]));
                }
                if std::mem::replace(&mut writers.places[step as usize], place) != UNREAD {
                    return Err(self.wrong(told("duplicate", "twice"), &[number, list.reader]));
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

    /// Compares what each transaction read with its own steps before.
    fn agree(&self, writers: &Writers) -> Result<(), Verdict> {
        let reads_repeat = self.isolation() >= Isolation::SnapshotIsolation;
        let mut known: OrderedMap<u32, Own> = OrderedMap::new();
        for (number, _) in (0..).zip(&self.rows).filter(|(_, row)| row.fate != Fate::Failed && row.count > 1)
        {
            known.clear();
            for (nth, step) in self.steps(number).iter().enumerate() {
                let own = known.entry(step.list).or_default();
                let agrees = match step.what {
                    What::Append(_) => {
                        let place = writers.place(self, number, nth);
                        own.appended.push(place);
                        let is_in_order = own.last.replace(place).is_none_or(|last| last <= place);
                        is_in_order && own.length.is_none_or(|length| place >= length)
                    }
                    What::Read(length) => {
                        let first = length.checked_sub(own.appended.len() as u32);
                        let is_there = first.is_some_and(|first| (first..length).eq(own.appended.drain(..)));
                        let ends_with_own = own.last.is_none_or(|last| Some(last) == length.checked_sub(1));
                        let is_same = own.length.replace(length).is_none_or(|before| first == Some(before));
                        is_there && ends_with_own && (is_same || !reads_repeat)
                    }
                    What::Lost => true,
                };
                if !agrees {
                    let key = self.texts.show(self.lists[step.list as usize].key);
                    let why = format!(
                        "internal: the steps of this transaction contradict what was read of list {key}"
                    );
                    return Err(self.wrong(why, &[number]));
                }
            }
        }
        Ok(())
    }

    /// No read may end between two appends of another transaction.
    fn refuse_intermediate_reads(&self, writers: &Writers) -> Result<(), Verdict> {
        // For each element that was read, whether its transaction has appended to the list again.
        let mut has_successor: Vec<Vec<bool>> = writers.of.iter().map(|of| vec![false; of.len()]).collect();
        let mut last: OrderedMap<u32, u32> = OrderedMap::new();
        for number in 0..self.rows.len() as u32 {
            last.clear();
            let appends = self
                .steps(number)
                .iter()
                .enumerate()
                .filter(|(_, step)| matches!(step.what, What::Append(_)));
            for (nth, step) in appends {
                let before = last.insert(step.list, writers.place(self, number, nth));
                if let Some(place) = before.filter(|place| *place != UNREAD) {
                    has_successor[step.list as usize][place as usize] = true;
                }
            }
        }
        for number in 0..self.rows.len() as u32 {
            for step in self.steps(number) {
                let What::Read(length @ 1..) = step.what else { continue };
                let (list, place) = (step.list as usize, length as usize - 1);
                let writer = writers.of[list][place];
                if writer != number && has_successor[list][place] {
                    let [key, value] =
                        [self.lists[list].key, self.lists[list].longest[place]].map(|it| self.texts.show(it));
                    let why = format!(
                        "G1b: list {key} was read up to {value}, whose transaction later appended more"
                    );
                    return Err(self.wrong(why, &[writer, number]));
                }
            }
        }
        Ok(())
    }

    /// Of two transactions that append to a list, one must see the other. A cycle shows this only if somebody has read an append.
    fn refuse_lost_updates(&self, writers: &Writers) -> Result<(), Verdict> {
        for (list, of) in (0..).zip(&writers.of) {
            let has_read_all = |number: &u32| {
                self.steps(*number)
                    .iter()
                    .any(|step| step.list == list && step.what == What::Read(of.len() as u32))
            };
            let mut updates =
                writers.unread_of(list).filter(|number| Some(number) != of.last() && has_read_all(number));
            if let (Some(one), Some(other)) = (updates.next(), updates.next()) {
                let key = self.texts.show(self.lists[list as usize].key);
                let why = format!(
                    "G-single: an update is lost, because both append to list {key} without seeing the other"
                );
                return Err(self.wrong(why, &[one, other]));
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
