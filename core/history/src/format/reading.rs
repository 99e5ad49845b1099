//! How a file was read, so that its owner can see whether Seedbed has understood it.

use seedbed_settings::Duration;
use seedbed_sort::ordered::OrderedMap;

use super::Model;
use crate::{Object, Verdict};

/// The verdict on a file, and how the file was read.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Judged {
    /// The verdict.
    pub verdict: Verdict,
    /// If false, a history without a violation may still have an anomaly that its operations do not show.
    pub is_proven: bool,
    /// For each element that the last read of a set has: the time from its acknowledgement, or its first sighting, to the call of
    /// the last read without it. All are zero if the events have no times.
    pub stable_latencies: Vec<Duration>,
    /// The same for each known element that the last read lacks. These times have not ended, so they are lower bounds.
    pub censored_latencies: Vec<Duration>,
    /// What it is a verdict on.
    pub reading: Reading,
}

/// How a file was read.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Reading {
    /// The format, such as "events in EDN".
    pub format: String,
    /// What the operations are about, unless there is an `object`.
    pub model: Model,
    /// What they are about, if an [`ObjectReader`](super::ObjectReader) has read them.
    pub object: Option<Object>,
    /// The number of operations or transactions.
    pub operations: usize,
    /// How many of them have no known outcome.
    pub unanswered: usize,
    /// How many of them have failed.
    pub failed: usize,
    /// The number of clients.
    pub clients: usize,
    /// The number of keys or lists.
    pub keys: usize,
    /// Where the keys stand, such as "in the field `key`". `None` if the operations name none.
    pub keys_from: Option<&'static str>,
    /// What a key holds that nobody has written, as people read it.
    pub initial: String,
    /// The names of the fields that the verdict does not depend on.
    pub unused_fields: Vec<String>,
    /// All else that it does not depend on, such as "4 events of :nemesis".
    pub left_aside: Vec<String>,
}

impl Reading {
    /// A history without a successful operation breaks no rule, and shows nothing.
    pub(super) fn qualify(&self, verdict: Verdict) -> Verdict {
        if verdict == Verdict::Linearizable && self.unanswered + self.failed == self.operations {
            return Verdict::Undecided { why: "no operation has succeeded".into() };
        }
        verdict
    }
}

/// Counts what the reader leaves aside.
#[derive(Clone, Debug, Default)]
pub(super) struct Aside(OrderedMap<Phrase, u64>);

/// A noun, and the words after it.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Phrase {
    noun: &'static str,
    rest: String,
}

impl Aside {
    /// The maximum number of phrases. Only the names of processes that are not clients can reach it.
    const PHRASES_MAX: usize = 30;

    /// Counts `count` more of something: `add(2, "event", "of :nemesis")`.
    pub(super) fn add(&mut self, count: u64, noun: &'static str, rest: &str) {
        let mut phrase = Phrase { noun, rest: rest.into() };
        if self.0.len() >= Self::PHRASES_MAX && !self.0.contains_key(&phrase) {
            phrase.rest = "of other kinds".into();
        }
        if count > 0 {
            *self.0.entry(phrase).or_default() += count;
        }
    }

    pub(super) fn phrases(&self) -> Vec<String> {
        let told = |(Phrase { noun, rest }, count): (&Phrase, &u64)| {
            format!("{count} {noun}{} {rest}", if *count == 1 { "" } else { "s" })
        };
        self.0.iter().map(told).collect()
    }
}
