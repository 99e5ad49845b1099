//! The data that tell one history from another: the identity of the log, and a random mark (a nonce) for each term.
//!
//! Raft takes two entries of the same index and term for the same entry. That holds only while no voter forgets a vote. After an
//! old copy of a disk was put back, or a second log was founded, two leaders may have had the same term. Their marks differ.

use seedbed_core_elections::raft::Position;
use serde::{Deserialize, Serialize};

const LINEAGE_TERMS_MAX: usize = 256;

/// A log's identity, term marks, and terms of committed entries. A part is unknown if a program without lineages wrote or sent it.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Lineage {
    /// The identity of the log: a random number that its first leader has drawn.
    pub(super) identity: Option<u64>,
    /// The marks of the known terms, in ascending order.
    marks: Vec<TermMark>,
    /// The terms of the committed entries, in order. They outlast the checkpoints that replace the entries.
    spans: Vec<TermSpan>,
}

/// A random number that the leader of a term draws, by which two leaders of the same term differ.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct TermMark {
    pub(super) term: u64,
    pub(super) number: u64,
}

/// A range of consecutive committed entries of one term.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
struct TermSpan {
    term: u64,
    first: u64,
    last: u64,
}

impl Lineage {
    pub(super) fn mark_of_term(&self, term: u64) -> Option<TermMark> {
        self.marks.iter().rfind(|mark| mark.term == term).copied()
    }

    /// Whether this lineage has a different mark for the same term, and so knows of another leader in it.
    pub(super) fn has_rival_leader(&self, mark: TermMark) -> bool {
        self.mark_of_term(mark.term).is_some_and(|own| own != mark)
    }

    /// Stores a mark, replacing another one of its term. Returns whether the mark is new.
    pub(super) fn set_mark(&mut self, mark: TermMark) -> bool {
        match self.marks.binary_search_by_key(&mark.term, |known| known.term) {
            Ok(place) => std::mem::replace(&mut self.marks[place], mark) != mark,
            Err(place) => {
                self.marks.insert(place, mark);
                self.marks.drain(..self.marks.len().saturating_sub(LINEAGE_TERMS_MAX));
                true
            }
        }
    }

    /// Remembers that an entry is committed. Entries come in order, and come again after a restart.
    pub(super) fn record_commit(&mut self, entry: Position) {
        match self.spans.last_mut() {
            Some(span) if entry.index <= span.last => {}
            Some(span) if entry.term == span.term => span.last = entry.index,
            _ => {
                self.spans.push(TermSpan { term: entry.term, first: entry.index, last: entry.index });
                self.spans.drain(..self.spans.len().saturating_sub(LINEAGE_TERMS_MAX));
            }
        }
    }

    /// Adopts the marks and committed terms of a leader whose snapshot replaces the entries of this node.
    pub(super) fn adopt_from_leader(&mut self, leader: Self) {
        for mark in leader.marks {
            self.set_mark(mark);
        }
        self.spans = leader.spans;
    }

    /// The term of the committed entry at an index, if it is known.
    pub(super) fn term_at(&self, index: u64) -> Option<u64> {
        self.spans.iter().rfind(|span| (span.first..=span.last).contains(&index)).map(|span| span.term)
    }

    /// Whether this history is known to have another committed entry at this index. `mark` is that of the entry's term.
    pub(super) fn has_conflicting_entry(&self, entry: Position, mark: Option<TermMark>) -> bool {
        self.term_at(entry.index)
            .is_some_and(|term| term != entry.term || mark.is_some_and(|mark| self.has_rival_leader(mark)))
    }
}

/// The history of a [stored log](super::StoredLog), without its entries.
#[derive(Clone, Debug)]
pub struct Ancestry {
    pub(super) lineage: Lineage,
    /// The last entry that is known to be committed.
    pub(super) committed: Position,
}

impl Ancestry {
    /// Whether the two logs are known to have committed different entries, so that neither continues the other.
    #[must_use]
    pub fn contradicts(&self, other: &Self) -> bool {
        // Until its first commit, a replica adopts the identity of any leader.
        if self.committed.index == 0 || other.committed.index == 0 {
            return false;
        }
        let identities = self.lineage.identity.zip(other.lineage.identity);
        identities.is_some_and(|(own, other)| own != other)
            || self.lacks_commit_of(other)
            || other.lacks_commit_of(self)
    }

    /// Whether this history conflicts with the last commit of `other`. Histories that share an entry share all earlier ones.
    fn lacks_commit_of(&self, other: &Self) -> bool {
        self.lineage.has_conflicting_entry(other.committed, other.lineage.mark_of_term(other.committed.term))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A log whose committed entries have these terms.
    fn ancestry(identity: u64, mark: u64, terms: &[u64]) -> Ancestry {
        let mut lineage = Lineage { identity: Some(identity), ..Lineage::default() };
        let mut committed = Position::default();
        for (index, &term) in (1..).zip(terms) {
            committed = Position { term, index };
            lineage.set_mark(TermMark { term, number: mark });
            lineage.record_commit(committed);
        }
        Ancestry { lineage, committed }
    }

    #[test]
    fn only_different_commits_contradict_each_other() {
        let log = ancestry(1, 1, &[1, 1, 3]);
        for (case, other, expected) in [
            ("a prefix", ancestry(1, 1, &[1, 1]), false),
            ("no commit", ancestry(2, 2, &[]), false),
            ("another identity", ancestry(2, 1, &[1, 1]), true),
            ("another leader of a term", ancestry(1, 2, &[1, 1]), true),
            ("another term", ancestry(1, 1, &[1, 2]), true),
        ] {
            assert_eq!(log.contradicts(&other), expected, "{case}");
            assert_eq!(other.contradicts(&log), expected, "{case}");
        }
    }
}
