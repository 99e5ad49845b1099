//! The replicated state, which all replicas share at an entry: the machine, the client sessions, and the log's clock.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::refusal::Refusal;
use seedbed_contract::{Machine, Moment, Page, Time};
use seedbed_core_elections::raft::Position;
use serde::{Deserialize, Serialize};

use super::Config;
use super::entry::{Payload, Request, SharedEntry};
use super::messages::Outcome;
use super::sessions::{RequestStatus, Session, Sessions};

/// The replicated state of a group after an entry of its log.
#[derive(Clone, Debug, Serialize)]
#[serde(bound = "")]
pub(super) struct State<M: Machine> {
    /// The last applied entry: the paper's `lastApplied`, with its term.
    pub(super) at: Position,
    /// The log's clock at the last applied entry.
    pub(super) now: Time,
    /// The difference between an entry's version and its index: see [`Payload::Raise`].
    offset: u64,
    pub(super) machine: M,
    pub(super) sessions: Sessions<M::Answer>,
    /// The next entry with its index, if the machine has applied a part of it.
    #[serde(skip)]
    pub(super) unfinished: Option<(u64, SharedEntry<M::Entry>)>,
    /// Whether the machine has handled all deadlines that were due before the `unfinished` entry.
    #[serde(skip)]
    is_advanced: bool,
}

const SESSIONS_PER_SNAPSHOT_PAGE: usize = 256;

/// The content of one page of a snapshot. The first page is a head.
#[derive(Deserialize, Serialize)]
pub(super) enum PageContent<A> {
    Head {
        now: Time,
        full_until: Time,
    },
    Sessions(Vec<(u64, Session<A>)>),
    Machine(Bytes),
    /// The head of a state whose versions were raised.
    RaisedHead {
        now: Time,
        full_until: Time,
        offset: u64,
    },
}

/// The cursor that says where the next page of a snapshot begins.
#[derive(Deserialize, Serialize)]
enum PageCursor {
    Sessions(u64),
    Machine(Bytes),
}

impl<M: Machine> State<M> {
    pub(super) fn new(rules: &Arc<M::Rules>) -> Self {
        Self::from_machine(M::new(rules), Position::default(), Time::ZERO)
    }

    /// The initial state of a running replica, whose machine has the configured policies.
    pub(super) fn of_replica(config: &Config<M::Rules>) -> Self {
        let mut state = Self::new(&config.rules);
        state.machine.equip(config.policies());
        state
    }

    /// Wraps an existing machine into a state whose last applied entry is `at`.
    pub(super) fn from_machine(machine: M, at: Position, now: Time) -> Self {
        Self {
            at,
            now,
            offset: 0,
            machine,
            sessions: Sessions::default(),
            unfinished: None,
            is_advanced: false,
        }
    }

    /// The version of an entry: the number by which the machine and the clients know its index.
    pub(super) const fn version_of(&self, index: u64) -> u64 {
        index.saturating_add(self.offset)
    }

    /// The outcome of a request that was carried out before or has no room for a session, or `None` if it can be carried out.
    pub(super) fn cached_outcome(&self, request: Request) -> Option<Outcome<M::Answer>> {
        match self.sessions.status_of(request, self.now) {
            RequestStatus::New => None,
            RequestStatus::Answered(index, answer) => Some(Outcome::Done { index, answer: answer.clone() }),
            // A client repeats no request whose answer it has confirmed, so this one has made a mistake.
            RequestStatus::Over => Some(Outcome::Refused(Refusal::Repeated)),
            RequestStatus::Full => Some(Outcome::Refused(Refusal::Busy)),
        }
    }

    /// Applies the next entry, which ends at this index, or a part of it. Returns the answer to its request, if there is one.
    pub(super) fn apply(
        &mut self,
        index: u64,
        entry: &SharedEntry<M::Entry>,
        outputs: &mut Vec<M::Output>,
    ) -> Option<Outcome<M::Answer>> {
        debug_assert!(index > self.at.index, "a state applies its entries in order, and none twice");
        let before = std::mem::replace(&mut self.at, Position { term: entry.term, index });
        self.now = self.now.max(entry.at);
        if let Payload::Raise { floor } = entry.payload {
            self.offset = self.offset.max(floor.saturating_sub(index));
        }
        let version = self.version_of(index);
        let moment = Moment { index: version, now: self.now, draw: 0 };
        let is_continued = self.unfinished.take().is_some();
        if !(is_continued && self.is_advanced) {
            self.is_advanced = self.machine.advance_part(moment, outputs);
        }
        if !self.is_advanced {
            (self.at, self.unfinished) = (before, Some((index, Arc::clone(entry))));
            return None;
        }
        let Payload::Change { request, draw, entry: change } = &entry.payload else { return None };
        let request = Some(*request).filter(|request| *request != Request::default());
        if let Some(known) = request.and_then(|request| self.cached_outcome(request)) {
            return Some(known);
        }
        if request.is_some_and(|request| !self.sessions.make_room(request.client, self.now)) {
            return Some(Outcome::Refused(Refusal::Busy));
        }
        let Some(answer) = self.machine.apply_part(Moment { draw: *draw, ..moment }, change, outputs) else {
            (self.at, self.unfinished) = (before, Some((index, Arc::clone(entry))));
            return None;
        };
        self.sessions.record_answer(request?, self.now, version, answer.clone());
        Some(Outcome::Done { index: version, answer })
    }

    /// Forgets all client sessions. This is the deliberate bug [`Flaw::Repeats`](super::Flaw::Repeats).
    pub(super) fn clear_sessions(&mut self) {
        self.sessions = Sessions::default();
    }

    /// Encodes the page at the cursor `place`: see [`Machine::page`].
    pub(super) fn encode_page(&mut self, place: &[u8]) -> Option<Page> {
        let encode = |part: &PageContent<M::Answer>| postcard::to_vec(part).ok().map(Bytes::from);
        let next = |place: &PageCursor| postcard::to_vec(place).ok().map(Bytes::from);
        if place.is_empty() {
            let (now, full_until) = (self.now, self.sessions.full_until);
            let head = match self.offset {
                0 => PageContent::Head { now, full_until },
                offset => PageContent::RaisedHead { now, full_until, offset },
            };
            return Some(Page { bytes: encode(&head)?, next: next(&PageCursor::Sessions(0)) });
        }
        match postcard::from_bytes(place).ok()? {
            PageCursor::Sessions(from) => {
                let mut clients = self.sessions.iter_from(from);
                let some = clients
                    .by_ref()
                    .take(SESSIONS_PER_SNAPSHOT_PAGE)
                    .map(|(client, session)| (*client, session.clone()));
                let some = PageContent::Sessions(some.collect());
                let after = clients
                    .next()
                    .map_or(PageCursor::Machine(Bytes::new()), |(client, _)| PageCursor::Sessions(*client));
                Some(Page { bytes: encode(&some)?, next: next(&after) })
            }
            PageCursor::Machine(place) => {
                let page = self.machine.page(&place);
                let next = page.next.and_then(|place| next(&PageCursor::Machine(place)));
                Some(Page { bytes: encode(&PageContent::Machine(page.bytes))?, next })
            }
        }
    }

    /// Frees a part of the state, and returns whether it is done: see [`Machine::shed`].
    pub(super) fn free_some(&mut self) -> bool {
        self.sessions.free_some() && self.machine.shed()
    }

    /// Adds a page to a new state. Returns false if this program cannot read it.
    pub(super) fn load_page(&mut self, page: &[u8]) -> bool {
        match postcard::from_bytes::<PageContent<M::Answer>>(page) {
            Ok(PageContent::Head { now, full_until }) => {
                (self.now, self.sessions.full_until) = (now, full_until);
            }
            Ok(PageContent::RaisedHead { now, full_until, offset }) => {
                (self.now, self.sessions.full_until, self.offset) = (now, full_until, offset);
            }
            Ok(PageContent::Sessions(clients)) => {
                for (client, session) in clients {
                    self.sessions.insert_loaded(client, session);
                }
            }
            Ok(PageContent::Machine(page)) => return self.machine.load(&page),
            Err(_) => return false,
        }
        true
    }
}
