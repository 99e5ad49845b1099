//! Built-in checks, which need no probe.
//!
//! A protocol lists the checks that it wants in [`Subject::checks`](crate::Subject::checks), and the conditions in
//! [`Subject::conditions`](crate::Subject::conditions). [`Subject::claim`](crate::Subject::claim) says which [`Claim`] each of
//! its notices makes, and Seedbed compares the claims of all nodes.

pub(crate) mod judge;
#[cfg(test)]
mod tests;
mod text;
#[doc(hidden)]
pub mod votes;

use std::fmt::Debug;
use std::hash::{Hash, Hasher};

pub use judge::Judge;
pub use text::ValueText;
pub use votes::Vote;

use crate::Check;
use crate::splitmix::scatter;

/// Judges [`Claim::Entry`].
pub const SAME_ENTRIES: Check =
    Check { name: "same-entries", about: "all nodes decide the same entry at each position of the log" };
/// Judges [`Claim::Leader`].
pub const ONE_LEADER_PER_TERM: Check =
    Check { name: "one-leader-per-term", about: "no two nodes lead in the same term" };
/// Judges [`Claim::Stored`] and [`Claim::Committed`], in the simulator.
pub const STORED_BY_MAJORITY: Check =
    Check { name: "stored-by-majority", about: "each committed entry is on the disks of a majority" };
/// Judges [`Claim::Agree`].
pub const AGREEMENT: Check =
    Check { name: "agreement", about: "all nodes name the same value for each key of each topic" };
/// Judges [`Claim::Feed`].
pub const NO_GAPS: Check = Check { name: "no-gaps", about: "no reader of a feed skips a position" };
/// Judges the operations that [`Subject::operation`](crate::Subject::operation) names. A scenario can ask for it even if the
/// protocol does not list it.
pub const LINEARIZABLE: Check = Check {
    name: "linearizable",
    about: "every operation of a client seems to happen at one moment between its call and its answer",
};

/// A condition on [`Claim::View`].
pub const CONVERGED: Check =
    Check { name: "converged", about: "all nodes that are not left down are up, and have the same view" };
/// The condition that commands from before the healing have replies. It needs no claims. A command counts until its node stops.
pub const ANSWERED: Check =
    Check { name: "answered", about: "every command that has reached a node before the healing has a reply" };
/// The condition that a command succeeds after the healing. It needs no claims. The clients must continue after the healing.
pub const PROGRESS: Check =
    Check { name: "progress", about: "a command that has reached a node after the healing has succeeded" };

/// What a node or a client states. The variants hold values as numbers. [`entry`](Self::entry), [`agree`](Self::agree) and
/// [`view`](Self::view) take any data, and a violation then shows that data.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
#[non_exhaustive]
pub enum Claim {
    /// The entry at a position of the log is decided permanently. See [`SAME_ENTRIES`].
    Entry {
        /// The position.
        position: u64,
        /// The entry.
        value: u64,
    },
    /// This node leads. See [`ONE_LEADER_PER_TERM`].
    Leader {
        /// The term in which the node leads.
        term: u64,
    },
    /// A key has a value, at all nodes and permanently. See [`AGREEMENT`].
    Agree {
        /// What the keys are, such as `state after entry`.
        topic: &'static str,
        /// The key.
        key: u64,
        /// The key's value.
        value: u64,
    },
    /// A reader has got an item of a feed. Its first item may have any position, and items may come again. See [`NO_GAPS`].
    Feed {
        /// A number for the reader, which no other reader of the run has.
        reader: u64,
        /// The position of the item. Positions are consecutive numbers.
        position: u64,
    },
    /// This is the node's view from now on, such as its set of members or its documents. See [`CONVERGED`].
    View(u64),
    /// An assertion has failed.
    Violated {
        /// The name of a check that the protocol declares.
        check: &'static str,
        /// What is wrong.
        why: String,
    },
    /// The node sends this request in JSON to a service of `[maelstrom]`, which its field `service` names. The answer comes as a
    /// command with the same field.
    #[doc(hidden)]
    AsksService(String),
    /// A program has answered `init`. The clients of `[maelstrom]` wait for that.
    #[doc(hidden)]
    Initialised,
    /// Another claim, whose value is a [`fingerprint`].
    WithText {
        /// The claim that the text belongs to.
        claim: Box<Claim>,
        /// What a violation shows instead of the fingerprint.
        text: ValueText,
    },
    /// The node has just asked to persist this entry, in the place of any other at its position. It counts once that record is synced.
    Stored {
        /// The position in the log.
        position: u64,
        /// The entry, or its [`fingerprint`].
        value: u64,
    },
    /// The node regards this entry as committed. See [`STORED_BY_MAJORITY`].
    Committed {
        /// The position in the log.
        position: u64,
        /// The entry, as in [`Claim::Stored`].
        value: u64,
        /// The number of nodes of which a majority must have the entry.
        voters: u32,
    },
}

impl Claim {
    /// A [`Claim::Entry`] of any data.
    pub fn entry(position: u64, value: &(impl Debug + Hash + ?Sized)) -> Self {
        Self::Entry { position, value: fingerprint(value) }.with_text(ValueText::of(&value))
    }

    /// A [`Claim::Agree`] of any data.
    pub fn agree(topic: &'static str, key: u64, value: &(impl Debug + Hash + ?Sized)) -> Self {
        Self::Agree { topic, key, value: fingerprint(value) }.with_text(ValueText::of(&value))
    }

    /// A [`Claim::View`] of any data.
    pub fn view(view: &(impl Debug + Hash + ?Sized)) -> Self {
        Self::View(fingerprint(view)).with_text(ValueText::of(&view))
    }

    /// Adds a text for the claim's value.
    #[must_use]
    pub fn with_text(self, text: ValueText) -> Self {
        Self::WithText { claim: self.into(), text }
    }
}

/// A number that stands for a value in a [`Claim`]. Equal values have equal numbers in every run.
pub fn fingerprint(value: &(impl Hash + ?Sized)) -> u64 {
    let mut hasher = Fingerprint(0);
    value.hash(&mut hasher);
    hasher.0
}

/// The hasher for fingerprints. The hashers of the standard library may change with its version, and fingerprints are part of a
/// run's digest.
struct Fingerprint(u64);

impl Fingerprint {
    #[inline]
    fn absorb(&mut self, word: u64, bytes: usize) {
        self.0 = scatter(self.0 ^ word).wrapping_add(bytes as u64);
    }
}

impl Hasher for Fingerprint {
    // Most calls are for one integer, and take a few instructions once the length is known.
    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        let (words, rest) = bytes.as_chunks::<8>();
        for word in words {
            self.absorb(u64::from_le_bytes(*word), word.len());
        }
        if !rest.is_empty() {
            let word = rest.iter().rfold(0_u64, |word, byte| (word << u8::BITS) | u64::from(*byte));
            self.absorb(word, rest.len());
        }
    }

    fn finish(&self) -> u64 {
        self.0
    }
}
