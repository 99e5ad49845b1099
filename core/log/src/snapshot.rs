//! The state of a group at one entry, for backups. A new group of one voter can begin with it.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::{Machine, NodeId, Tag};
use seedbed_core_elections::raft::{self, Position};

use super::disk::generation_tag;
use super::disk_trust::DiskTrust;
use super::entry::{Entry, Payload, SharedEntry};
use super::group::{Group, VOTE_TAG};
use super::members::Membership;
use super::messages::Record;
use super::state::{PageContent, State};

/// The machine and the client sessions of a group, after one committed entry.
#[derive(Clone, Debug)]
pub struct Snapshot<M: Machine>(pub(super) State<M>);

impl<M: Machine> Group<M> {
    /// A snapshot of this replica, once its last applied entry has reached both `index` and `term`. `None` before that, while
    /// halted, or in the middle of an entry. The term matters because a new leader does not know how far its predecessor has
    /// committed until it has committed an entry itself.
    #[must_use]
    pub fn snapshot_after(&self, term: u64, index: u64) -> Option<Snapshot<M>> {
        let State { at, unfinished, .. } = &self.state;
        let is_whole = unfinished.is_none() && self.halted.is_none();
        (is_whole && at.term >= term && at.index >= index).then(|| Snapshot(self.state.clone()))
    }

    /// The last entry of this replica, unless it may have lost entries. Among a majority of the voters, the one with the greatest
    /// position has all committed entries.
    #[must_use]
    pub fn last_position(&self) -> Option<Position> {
        (self.halted.is_none() && matches!(self.standing, DiskTrust::Sound)).then(|| self.log.last())
    }

    /// The state after the [last entry](Self::last_position), committed or not. It needs no leader: it is the state that this
    /// replica would reach if it were elected.
    #[must_use]
    pub fn snapshot_at_end(&self) -> Option<Snapshot<M>> {
        let last = self.last_position()?;
        let mut state = self.state.clone();
        let tail = (state.at.index + 1..=last.index).map(|index| self.log.get(index).cloned());
        state.apply_all(tail.collect::<Option<_>>()?)?;
        Some(Snapshot(state))
    }
}

impl<M: Machine> State<M> {
    /// Applies the entries that follow this state, and drops their outputs. Returns `None` if this program cannot decode one.
    pub(super) fn apply_all(&mut self, entries: Vec<SharedEntry<M::Entry>>) -> Option<()> {
        let mut parts = Vec::new();
        for (index, entry) in (self.at.index + 1..).zip(entries) {
            let whole = match &entry.payload {
                Payload::Part(part) => {
                    parts.extend_from_slice(part);
                    continue;
                }
                Payload::LastPart { request, draw, rest } => {
                    parts.extend_from_slice(rest);
                    let change = postcard::from_bytes(&parts).ok()?;
                    let payload = Payload::Change { request: *request, draw: *draw, entry: change };
                    Arc::new(Entry { term: entry.term, at: entry.at, payload })
                }
                _ => Arc::clone(&entry),
            };
            parts.clear();
            // A machine may apply a long entry in several steps.
            while self.at.index < index {
                self.apply(index, &whole, &mut Vec::new());
            }
        }
        Some(())
    }
}

impl<M: Machine> Snapshot<M> {
    /// An empty snapshot, into which pages can be [loaded](Self::load).
    #[must_use]
    pub fn new(rules: &Arc<M::Rules>) -> Self {
        Self(State::new(rules))
    }

    /// Adds the next of the [pages](Self::into_pages). Returns false if this program cannot read it.
    #[must_use]
    pub fn load(&mut self, page: &[u8]) -> bool {
        self.0.load_page(page)
    }

    /// The last entry that the snapshot includes.
    #[must_use]
    pub const fn position(&self) -> Position {
        self.0.at
    }

    /// The snapshot's state machine.
    pub const fn machine(&mut self) -> &mut M {
        &mut self.0.machine
    }

    /// Copies one of the [pages](Self::into_pages), and passes it through `change` if it is a page of the machine. Returns `None` if
    /// this program cannot read it.
    pub fn map_page(page: &[u8], change: impl FnOnce(&[u8]) -> Option<Bytes>) -> Option<Bytes> {
        match postcard::from_bytes::<PageContent<M::Answer>>(page).ok()? {
            PageContent::Machine(inner) => Self::wrap_page(change(&inner)?),
            _ => Some(Bytes::copy_from_slice(page)),
        }
    }

    /// Turns a page of the machine into a page of a snapshot.
    #[must_use]
    pub fn wrap_page(page: Bytes) -> Option<Bytes> {
        postcard::to_vec(&PageContent::<M::Answer>::Machine(page)).ok().map(Bytes::from)
    }

    /// Encodes the snapshot, one page at a time.
    pub fn into_pages(mut self) -> impl Iterator<Item = Bytes> {
        let mut place = Some(Bytes::new());
        std::iter::from_fn(move || {
            let page = self.0.encode_page(&place.take()?)?;
            place = page.next;
            Some(page.bytes)
        })
    }
}

const FOUNDING_GENERATION: u32 = 1;

impl<E> Record<E> {
    /// The first record, with its tag, on the disk of the only voter of a group that begins with the pages of a [`Snapshot`].
    #[must_use]
    pub const fn founding_vote(at: Position) -> (Tag, Self) {
        (VOTE_TAG, Self::Vote(raft::Record { term: at.term, voted_for: None }))
    }

    /// The record on that disk that holds this page.
    #[must_use]
    pub const fn founding_page(bytes: Bytes) -> (Tag, Self) {
        (generation_tag(FOUNDING_GENERATION), Self::Page { generation: FOUNDING_GENERATION, bytes })
    }

    /// The last record on that disk, after this number of pages.
    #[must_use]
    pub fn founding_end(at: Position, pages: u32, voter: NodeId) -> (Tag, Self) {
        let members = Box::new(Membership::of([voter]));
        (
            generation_tag(FOUNDING_GENERATION),
            Self::Checkpoint { generation: FOUNDING_GENERATION, at, pages, members },
        )
    }
}
