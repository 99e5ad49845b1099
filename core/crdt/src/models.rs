//! What a CRDT means: the value of a set of operations, given which of them had seen which.
//!
//! The three models are the specifications of Burckhardt, Gotsman, Yang and Zawirski, "Replicated Data Types: Specification,
//! Verification, Optimality", 2014.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::custom::UpdateIds;
use crate::custom::ids::Dot;
use crate::messages::Seen;
use crate::{Crdt, Origin};

/// Computes the value of a replica that has these operations. Each comes after all that it had seen.
pub type Model<C> = fn(&[Event<<C as Crdt>::Operation>]) -> <C as Crdt>::Value;

/// An operation that a replica has carried out.
#[derive(Clone, Debug)]
pub struct Event<Operation> {
    /// What the client asked for.
    pub operation: Operation,
    /// What `update` got with it.
    pub origin: Origin,
    /// Counts the updates of its writer, from 1.
    pub(crate) number: u64,
    /// What its replica had.
    pub(crate) past: Past,
}

/// A set of events.
#[derive(Clone, Debug)]
pub(crate) enum Past {
    /// A replica of states has all earlier updates of each writer, too.
    Counted(Arc<Seen>),
    Reported(UpdateIds),
}

/// What the replica of an event had.
#[derive(Debug)]
#[doc(hidden)]
pub enum SeenBy<'a> {
    /// The number of events of each writer, itself included.
    Counts(&'a BTreeMap<u64, u64>),
    /// These updates. The event itself has this number.
    Reported { ids: &'a UpdateIds, number: u64 },
}

impl<Operation> Event<Operation> {
    /// What its replica had.
    #[doc(hidden)]
    pub fn seen(&self) -> SeenBy<'_> {
        match &self.past {
            Past::Counted(seen) => SeenBy::Counts(&seen.0),
            Past::Reported(ids) => SeenBy::Reported { ids, number: self.number },
        }
    }

    /// Whether its replica already had the other operation. Two operations are concurrent if neither has seen the other.
    #[must_use]
    pub fn has_seen(&self, other: &Self) -> bool {
        let is_itself = self.origin.writer == other.origin.writer && self.number == other.number;
        !is_itself && other.is_in(&self.past)
    }

    pub(crate) fn is_in(&self, past: &Past) -> bool {
        match past {
            Past::Counted(seen) => self.number <= seen.of(self.origin.writer),
            Past::Reported(ids) => ids.contains(Dot { writer: self.origin.writer, number: self.number }),
        }
    }
}

/// The operation of a counter. These four enums will never grow, so that a type can match them in full.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum CounterOperation {
    /// Adds a number. In the built-in workloads, it is positive.
    Increment(i64),
}

/// The operations of a set.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum SetOperation {
    /// Adds an element, which may be there already.
    Add(String),
    /// Removes an element, which may be absent.
    Remove(String),
}

/// The operation of a register.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum RegisterOperation {
    /// Sets the value.
    Write(String),
}

/// The operations of a sequence. They fit the text that their replica reads. A workload inserts no character twice.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum SequenceOperation {
    /// Inserts a character.
    Insert {
        /// The index that it gets, from 0.
        at: usize,
        /// The new character.
        character: char,
        /// Its left neighbour, if it has one.
        after: Option<char>,
        /// Its right neighbour.
        before: Option<char>,
    },
    /// Deletes a character.
    Delete {
        /// Its index, from 0.
        at: usize,
        /// The character.
        character: char,
    },
}

/// The sum of all increments.
#[must_use]
pub fn counter(history: &[Event<CounterOperation>]) -> i64 {
    history.iter().map(|Event { operation: CounterOperation::Increment(amount), .. }| amount).sum()
}

/// The elements with an addition that no removal of them has seen.
#[must_use]
pub fn add_wins_set(history: &[Event<SetOperation>]) -> BTreeSet<String> {
    let mut additions: BTreeMap<&String, Vec<&Event<SetOperation>>> = BTreeMap::new();
    for event in history {
        match &event.operation {
            SetOperation::Add(element) => additions.entry(element).or_default().push(event),
            SetOperation::Remove(element) => {
                additions.entry(element).or_default().retain(|addition| !event.has_seen(addition))
            }
        }
    }
    additions.into_iter().filter(|(_, alive)| !alive.is_empty()).map(|(element, _)| element.clone()).collect()
}

/// The values of the writes that no other write has seen.
#[must_use]
pub fn multi_value_register(history: &[Event<RegisterOperation>]) -> BTreeSet<String> {
    let mut latest: Vec<&Event<RegisterOperation>> = Vec::new();
    for event in history {
        latest.retain(|earlier| !event.has_seen(earlier));
        latest.push(event);
    }
    latest.into_iter().map(|Event { operation: RegisterOperation::Write(value), .. }| value.clone()).collect()
}
