//! The check that a node gives one vote in a term.

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};

use crate::{Check, Findings, NodeId, Time};

/// Judges the votes of [`Declarations::with_votes`](crate::Declarations::with_votes).
pub const ONE_VOTE_PER_TERM: Check = Check {
    name: "one-vote-per-term",
    about: "no node votes for two candidates in one term, even across restarts",
};

/// The vote that a message gives.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum Vote {
    /// The sender votes for the receiver.
    ForReceiver {
        /// The term of the election.
        term: u64,
    },
    /// The sender votes for itself, as with a request for votes.
    ForSender {
        /// The term of the election.
        term: u64,
    },
}

/// The votes of a run. Only those count that leave their node: a crash may rightly take back one that still waits for the disk.
#[derive(Clone, Debug, Default)]
pub struct Votes {
    /// The first candidate, by term and voter.
    given: BTreeMap<(u64, NodeId), NodeId>,
}

impl Votes {
    /// Notes that a message with a vote leaves its node.
    pub fn note(&mut self, from: NodeId, to: NodeId, vote: Vote, now: Time, findings: &mut Findings) {
        let (term, candidate) = match vote {
            Vote::ForReceiver { term } => (term, to),
            Vote::ForSender { term } => (term, from),
        };
        let first = *self.given.entry((term, from)).or_insert(candidate);
        if first != candidate {
            findings.violation(ONE_VOTE_PER_TERM.name, now, || {
                format!("{from} votes for {candidate} in term {term}, in which it has voted for {first}")
            });
        }
    }

    /// See [`Probe::cases`](crate::Probe::cases).
    #[must_use]
    pub fn cases(&self) -> u64 {
        self.given.len() as u64
    }

    /// See [`Probe::memory`](crate::Probe::memory).
    pub fn memory(&self, mut hasher: &mut dyn Hasher) {
        self.given.iter().for_each(|vote| vote.hash(&mut hasher));
    }
}
