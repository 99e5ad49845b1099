//! The interface between a session and its method.

use serde::{Deserialize, Serialize};

use super::entry::{Aggregate, Entry, SessionKey};
use super::knowledge::Knowledge;
use super::session::{Method, Options, SessionError, SessionOutcome};
use super::set::EntrySet;
use super::wire::Reader;
use crate::DocumentId;

/// An entry that the peer will send.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub enum WantedEntry {
    /// The entry with this [`Entry::short`].
    Short(u64),
    /// The peer's entry of this document.
    Document(DocumentId),
}

/// The result of handling a message.
#[derive(Clone, Debug, Default, Eq, PartialEq, Serialize)]
pub struct SessionStep {
    /// The messages to send to the peer, in order.
    pub messages: Vec<Vec<u8>>,
    /// The documents of this replica that the peer lacks in this version. They must be sent without a
    /// request.
    pub give: Vec<DocumentId>,
    /// The [shorts](Entry::short) of further entries that the peer lacks. Their documents have changed during the session.
    #[serde(skip)]
    pub give_replaced: Vec<u64>,
    /// The entries that the peer will send. Empty for the methods that do not determine them (`delta`,
    /// `full-merge`, `overwrite`), and on the side that sends cells in `riblt`.
    pub want: Vec<WantedEntry>,
    /// Whether the whole collection must be sent.
    pub give_all: bool,
    /// The version of the peer's database, if its whole collection replaces the local one.
    pub replace: Option<u64>,
    /// Whether the method was changed. Then the session finds the results of earlier steps again.
    pub restarted: bool,
    /// The version vector of the peer. It holds here, too, once everything that the peer sends has been merged.
    pub peer: Option<Knowledge>,
    /// The result of the session, if it has ended.
    pub ended: Option<SessionOutcome>,
}

/// The cost of a session so far: both directions together, with frames but without documents.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Counters {
    /// The number of bytes, including the headers of frames.
    pub bytes: u64,
    /// The number of messages.
    pub messages: u64,
    /// The number of answers that the opener has received.
    pub round_trips: u64,
    /// The number of entries, ranges and cells that this side has examined.
    pub items: u64,
    /// The number of coded cells sent.
    pub cells: u64,
}

/// The next action of a session, as its method requests.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Next {
    /// Send the message. The peer must answer.
    Ask,
    /// Send the message. After it, both sides know all differences, and the result must be checked.
    Last,
    /// The last message of the peer completed the result.
    Done,
    /// The method has finished, and its result cannot be checked now.
    Close(SessionOutcome),
    /// The method has failed. Continue with this one.
    Restart(Method),
}

/// The handling of one message.
#[derive(Debug)]
pub(super) struct SessionTurn<'a> {
    pub(super) set: &'a EntrySet,
    pub(super) key: SessionKey,
    pub(super) options: Options,
    /// The body of the answer.
    pub(super) out: Vec<u8>,
    pub(super) step: SessionStep,
    /// The aggregate of all entries that must be sent.
    pub(super) given: Aggregate,
    pub(super) counters: Counters,
}

impl SessionTurn<'_> {
    pub(super) fn give(&mut self, entry: &Entry) {
        self.step.give.push(entry.id);
        self.given.add(&self.set.part(&entry.hash));
    }

    /// Gives an entry that the set had earlier in the session.
    pub(super) fn give_short(&mut self, short: u64) {
        match self.set.by_short(short) {
            Some(entry) => self.give(&entry),
            None => self.step.give_replaced.push(short),
        }
    }
}

/// One side of a reconciliation method.
///
/// The opener sends [`hello`](Self::hello). If the roots differ, the other side [`lead`](Self::lead)s, and
/// messages alternate.
pub(super) trait Reconciler {
    /// Writes the part of the opener's message after the root.
    fn hello(&mut self, _turn: &mut SessionTurn<'_>) {}
    /// Writes the first message after the sets were found to differ.
    fn lead(&mut self, turn: &mut SessionTurn<'_>, hello: &mut Reader<'_>) -> Result<Next, SessionError>;
    /// Handles a message, and writes the answer.
    fn receive(&mut self, turn: &mut SessionTurn<'_>, body: &mut Reader<'_>) -> Result<Next, SessionError>;
}
