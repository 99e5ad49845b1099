//! The state of a group at one entry, for backups. A new group of one voter can begin with it.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::{Machine, NodeId, Tag};
use seedbed_core_elections::raft::{self, Position};

use super::disk::part;
use super::group::{Group, VOTES};
use super::members::Membership;
use super::messages::Record;
use super::state::State;

/// The machine and the remembered answers of a group, after one committed entry.
#[derive(Clone, Debug)]
pub struct Snapshot<M: Machine>(State<M>);

impl<M: Machine> Group<M> {
    /// The state of this replica, if it has applied the entries up to this index, and one of this term. A new leader does not
    /// know how far its predecessor has committed until it has committed an entry itself.
    #[must_use]
    pub fn snapshot_after(&self, term: u64, index: u64) -> Option<Snapshot<M>> {
        let State { at, unfinished, .. } = &self.state;
        let is_whole = unfinished.is_none() && self.halted.is_none();
        (is_whole && at.term >= term && at.index >= index).then(|| Snapshot(self.state.clone()))
    }
}

impl<M: Machine> Snapshot<M> {
    /// One without any page yet.
    #[must_use]
    pub fn new(rules: &Arc<M::Rules>) -> Self {
        Self(State::new(rules))
    }

    /// Adds the next of the [pages](Self::into_pages). Returns false if this program cannot read it.
    #[must_use]
    pub fn load(&mut self, page: &[u8]) -> bool {
        self.0.load(page)
    }

    /// The entry after which it was taken.
    #[must_use]
    pub const fn position(&self) -> Position {
        self.0.at
    }

    /// The machine.
    pub const fn machine(&mut self) -> &mut M {
        &mut self.0.machine
    }

    /// Encodes it, one page at a time.
    pub fn into_pages(mut self) -> impl Iterator<Item = Bytes> {
        let mut place = Some(Bytes::new());
        std::iter::from_fn(move || {
            let page = self.0.page(&place.take()?)?;
            place = page.next;
            Some(page.bytes)
        })
    }
}

/// The records on the disk of the only voter of a group that begins with the pages of a [`Snapshot`], each with its tag.
pub fn founding_records<E>(
    at: Position,
    pages: Vec<Bytes>,
    voter: NodeId,
) -> impl Iterator<Item = (Tag, Record<E>)> {
    let generation = 1;
    let vote = Record::Vote(raft::Record { term: at.term, voted_for: None });
    let members = Box::new(Membership::of([voter]));
    let end = Record::Checkpoint { generation, at, pages: pages.len() as u32, members };
    let checkpoint = pages.into_iter().map(move |bytes| Record::Page { generation, bytes }).chain([end]);
    [(VOTES, vote)].into_iter().chain(checkpoint.map(move |record| (part(generation), record)))
}
