//! Signals: the keepalives and loss probes that nodes exchange about requests that take long.
//!
//! Peers and recordings know a signal as a small blob beside a [`Message`] without effect. Only this file knows that form.
//!
//! A node repeats a short request after a second, but the answer may be long, and take much longer. A second copy would only
//! queue behind the first. So the node that has answered sends a *marker* behind the answer instead, and answers again only
//! after the marker has arrived.

use bytes::Bytes;
use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{Blob, Machine, NodeId};
use seedbed_core_elections::raft::Position;
use serde::{Deserialize, Serialize};

use super::entry::Asker;
use super::group::{Cx, Group};
use super::messages::Message;

/// The [kind](seedbed_contract::Wire::kind) of a message that carries a signal.
pub const SIGNAL_KIND: &str = "LogSignal";

/// [`SIGNAL_KIND`], if a message of the log with this blob is a signal.
#[must_use]
pub fn signal_kind(blob: Option<&Blob>) -> Option<&'static str> {
    blob.and_then(RequestSignal::decode).map(|_| SIGNAL_KIND)
}

/// The first byte of a signal. No [stamp](super::stamp) begins with it.
const SIGNAL_PREFIX: u8 = u8::MAX;
/// The number of recent long answers that a node is sure to remember. It remembers at most twice as many.
const REMEMBERED_LONG_ANSWERS_MIN: usize = 4096;

#[derive(Debug, Deserialize, Serialize)]
pub(super) enum RequestSignal {
    /// A keepalive: the receiver's requests with these numbers have arrived, and wait only for a busy link.
    UnderWay(Vec<u64>),
    /// A loss probe, which follows the long answer to this request on the bulk lane.
    Marker(u64),
    /// The reply to a marker: the answer before it has arrived too, or is lost.
    MarkerArrived(u64),
}

impl RequestSignal {
    pub(super) fn decode(blob: &Blob) -> Option<Self> {
        postcard::from_bytes(blob.bytes()?.strip_prefix(&[SIGNAL_PREFIX])?).ok()
    }

    pub(super) fn send<M: Machine>(&self, to: NodeId, cx: &mut Cx<'_, M>) {
        // The message only chooses the lane. No state is offered at that position, and `Apply` counts only from the node itself.
        let carrier = match self {
            Self::Marker(_) => Message::Fetch { at: Position::default(), place: Bytes::new() },
            Self::UnderWay(_) | Self::MarkerArrived(_) => Message::Apply,
        };
        if let Ok(bytes) = postcard::to_vec(&(SIGNAL_PREFIX, self)) {
            cx.send_blob_now(to, carrier, Blob::new(bytes));
        }
    }
}

/// The requests whose long answers may still be in flight.
#[derive(Clone, Debug, Default)]
pub(super) struct LongAnswers {
    recent: OrderedSet<Asker>,
    older: OrderedSet<Asker>,
}

impl LongAnswers {
    pub(super) fn contains(&self, asker: Asker) -> bool {
        self.recent.contains(&asker) || self.older.contains(&asker)
    }

    /// Records a long answer. Returns false if one to this request is in flight already.
    pub(super) fn insert(&mut self, asker: Asker) -> bool {
        if self.recent.len() >= REMEMBERED_LONG_ANSWERS_MIN {
            self.older = std::mem::take(&mut self.recent);
        }
        !self.older.contains(&asker) && self.recent.insert(asker)
    }

    fn remove(&mut self, asker: Asker) {
        self.recent.remove(&asker);
        self.older.remove(&asker);
    }
}

impl<M: Machine> Group<M> {
    pub(super) fn on_signal(&mut self, from: NodeId, signal: RequestSignal, cx: &mut Cx<'_, M>) {
        match signal {
            RequestSignal::UnderWay(numbers) => self.requests.extend_timeouts(&numbers, cx.now),
            RequestSignal::Marker(number) => {
                self.requests.mark_answer_lost_if_pending(number);
                RequestSignal::MarkerArrived(number).send(from, cx);
            }
            RequestSignal::MarkerArrived(number) => self.long_answers.remove(Asker { node: from, number }),
        }
    }

    /// Extends the timeouts of the requests with these `numbers` at `node`, which holds them for its clients.
    pub(super) fn extend_request_timeouts(&mut self, node: NodeId, numbers: Vec<u64>, cx: &mut Cx<'_, M>) {
        if node == self.me {
            self.requests.extend_timeouts(&numbers, cx.now);
        } else {
            RequestSignal::UnderWay(numbers).send(node, cx);
        }
    }
}
