//! State machines that can be replicated through a log.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::policy::Policies;
use super::{Data, Time};

/// A deterministic state machine that changes only by log entries: machines that apply the same log are equal.
///
/// `replication::Group` runs a machine on one, three or more nodes. An entry must hold everything that its
/// effect depends on. The time and a random draw come with it: see [`Moment`].
///
/// A machine is cloned at each checkpoint. Keep large states in a [`SharedMap`](crate::ordered::SharedMap), so that a clone
/// shares what has not changed.
pub trait Machine: Clone + Serialize + Send + 'static {
    /// The version of entries and pages: start with 1.
    const VERSION: u16;
    /// The oldest version whose replicas can be in the same group, so that it can be upgraded node by node. By default, only
    /// replicas of the same version connect.
    ///
    /// Set it to the previous version if entries and queries have only gained variants at their ends, and name these in
    /// [`entry_version`](Self::entry_version) and [`query_version`](Self::query_version). Old entries must keep their effect
    /// and lead to the same pages, because replicas of both versions compare them.
    const OLDEST: u16 = Self::VERSION;
    /// What all replicas must know before they begin, such as limits.
    type Rules: Clone + std::fmt::Debug + Send + Sync + 'static;
    /// A change, as a client or the protocol around the machine proposes it.
    type Entry: Data;
    /// What the proposer of an entry learns, and the result of a query.
    type Answer: Data;
    /// A question that changes nothing.
    type Query: Data;
    /// Something that the protocol around the machine must do, such as sending a message.
    type Output: Clone + std::fmt::Debug + Send + 'static;
    /// The longest change, as encoded. Longer ones are refused. Changes of more than 64 KiB take several entries of the log.
    const CHANGE_MAX: usize = 64 << 10;

    /// The state before the first entry.
    fn new(rules: &Arc<Self::Rules>) -> Self;

    /// Gives a new machine the policies of its group, if its [`Rules`](Self::Rules) cannot hold them. Tools that read the log
    /// of a stopped node do not call this. By default, nothing happens.
    fn equip(&mut self, policies: &Policies) {
        let _ = policies;
    }

    /// Applies one entry. Whatever is due by then, such as the end of a lease, happens first: see
    /// [`advance`](Self::advance).
    fn apply(&mut self, moment: Moment, entry: &Self::Entry, outputs: &mut Vec<Self::Output>)
    -> Self::Answer;

    /// Does a part of [`apply`](Self::apply), for entries that would take more than a few milliseconds. Until it returns the
    /// answer, the group calls it again in its next steps, and holds back entries, queries and pages. By default, it does all
    /// at once.
    fn apply_part(
        &mut self,
        moment: Moment,
        entry: &Self::Entry,
        outputs: &mut Vec<Self::Output>,
    ) -> Option<Self::Answer> {
        Some(self.apply(moment, entry, outputs))
    }

    /// The version that has added this kind of entry. The group refuses it until all members read that version.
    fn entry_version(entry: &Self::Entry) -> u16 {
        let _ = entry;
        Self::OLDEST
    }

    /// The version that has added this kind of query.
    fn query_version(query: &Self::Query) -> u16 {
        let _ = query;
        Self::OLDEST
    }

    /// The first change by a new leader, such as the rules that it has. Nothing else changes the machine before. By default,
    /// there is none.
    fn opening(rules: &Self::Rules, opening: Opening) -> Option<Self::Entry> {
        let _ = (rules, opening);
        None
    }

    /// Refuses an entry before it gets into the log, with this answer. Only the leader asks, so limits belong here that may
    /// differ between nodes, or between versions of a program. By default, every entry is welcome.
    fn refuse(&self, entry: &Self::Entry) -> Option<Self::Answer> {
        let _ = entry;
        None
    }

    /// Lets time pass until an entry, which may have no other effect. By default, nothing happens.
    fn advance(&mut self, moment: Moment, outputs: &mut Vec<Self::Output>) {
        let _ = (moment, outputs);
    }

    /// Does a part of [`advance`](Self::advance), as [`apply_part`](Self::apply_part) does for an entry. Returns whether all is
    /// done. By default, it does all at once.
    fn advance_part(&mut self, moment: Moment, outputs: &mut Vec<Self::Output>) -> bool {
        self.advance(moment, outputs);
        true
    }

    /// When something is due, such as the end of a lease, if no entry comes before. By default, never.
    fn wake_at(&self) -> Option<Time> {
        None
    }

    /// Answers a question. `None` means that there is no answer yet: the node asks again after the next entries, and for
    /// the last time with `is_last`, when it needs an answer.
    fn query(&self, query: &Self::Query, is_last: bool) -> Option<Self::Answer>;

    /// Encodes a part of the state, of some 64 KiB at most. The first part has an empty `place`, and each page names the
    /// place of the next one. Equal machines have equal pages. Only a clone that changes no more is asked, so it can keep what
    /// it needs for the next page.
    fn page(&mut self, place: &[u8]) -> Page;

    /// Frees a part of a machine that nobody needs any more, such as that clone. The group calls it in each step until it returns
    /// true, and drops the rest at once. So a large state takes no long step: see
    /// [`SharedMap::shed`](crate::ordered::SharedMap::shed). By default, nothing happens.
    fn shed(&mut self) -> bool {
        true
    }

    /// Adds a page to this machine, which has loaded all pages before it and nothing else. Returns false if it cannot read
    /// the page.
    fn load(&mut self, page: &[u8]) -> bool;
}

/// What comes with each entry of a log besides its content.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Moment {
    /// The position of the entry in the log. It rises with each entry, and jumps ahead after the restore of a cluster.
    pub index: u64,
    /// The log's clock. It runs as fast as a real one while nodes are up, never goes back, and stands still while all are
    /// down. Its origin means nothing.
    pub now: Time,
    /// A random draw.
    pub draw: u64,
}

/// When a leader begins.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Opening {
    /// The log's clock.
    pub now: Time,
    /// The wall clock of the leader.
    pub wall: Time,
    /// Whether the log was empty before.
    pub is_first: bool,
}

/// A part of a machine's state.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Page {
    /// The encoded part.
    pub bytes: bytes::Bytes,
    /// The place of the next page, if there is one.
    pub next: Option<bytes::Bytes>,
}
