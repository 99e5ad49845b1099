//! What carries frames between nodes: the seam that makes the transport pluggable.
//!
//! A link moves whole frames (see `seedbed_contract::frame`) and knows nothing of what they say. What
//! every link keeps: frames of one lane and service to one peer arrive in the order in which they were sent, or not at
//! all; nothing is said about the order between lanes or services; what was under way or waiting when a connection ends
//! is lost; a slow reader slows its senders down, until their outboxes are full and they drop; a frame that
//! is too long ends the connection that brings it.

pub(crate) mod benign_failure;
mod bulk_runtime;
mod congestion;
mod connect;
mod connection;
mod control;
pub mod counters;
pub mod events;
pub mod fault_injection;
mod frame_head;
mod hello;
pub mod memory;
mod multiplexer;
mod outbox;
mod peers;
pub(crate) mod signals;
mod stream;
pub mod tcp;
pub mod tls;
mod window;

use std::future::{Future, poll_fn};
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use seedbed_contract::{Lane, NodeId};

use crate::task::BoxFuture;
pub use bulk_runtime::BulkRuntime;
pub use control::SUMMARY_MAX;

pub use counters::{Count, Counters};
pub use events::{DisconnectReason, Event, Events};
pub use hello::{HelloError, ServiceVersions};
pub use multiplexer::Multiplexer;
pub use peers::Peers;
pub use stream::{Carrier, Config, Session, StreamLink};

/// Connects one node with its peers.
pub trait Link: Send + 'static {
    /// Lets `write` append whole frames, and nothing else, to the outbox of a lane. They leave after the next
    /// [`flush`](Self::flush), together with all that waits there.
    ///
    /// # Errors
    /// If there is no connection, or no room: `write` is not called, and what it would have said is lost. If services
    /// share the link, it may be called to see whose frames these are.
    fn send(&mut self, to: NodeId, lane: Lane, write: &mut dyn FnMut(&mut Vec<u8>)) -> Result<(), SendError>;

    /// The number in the header of this link's frames: 0, unless it is one of a [`Multiplexer`].
    fn protocol(&self) -> u16 {
        0
    }

    /// Lets everything that waits in outboxes leave.
    fn flush(&mut self);

    /// What comes in next; none once the link is closed. Whoever calls it late slows the peers down. It may
    /// be dropped and called again without losing anything.
    fn receive(&mut self) -> impl Future<Output = Option<Incoming>> + Send
    where
        Self: Sized,
    {
        poll_fn(|cx| self.poll_receive(cx))
    }

    /// See [`receive`](Self::receive).
    fn poll_receive(&mut self, cx: &mut Context<'_>) -> Poll<Option<Incoming>>;

    /// Ends the connections with a peer that sent what no node sends: its frames were whole, but what they
    /// say does not decode. It may connect again.
    fn hang_up(&mut self, peer: NodeId);

    /// Gives outboxes a moment to empty, then ends all connections.
    fn close(self: Box<Self>) -> BoxFuture<'static, ()>;
}

/// A link that is chosen at run time.
impl Link for Box<dyn Link> {
    fn send(&mut self, to: NodeId, lane: Lane, write: &mut dyn FnMut(&mut Vec<u8>)) -> Result<(), SendError> {
        (**self).send(to, lane, write)
    }
    fn protocol(&self) -> u16 {
        (**self).protocol()
    }

    fn flush(&mut self) {
        (**self).flush();
    }
    fn poll_receive(&mut self, cx: &mut Context<'_>) -> Poll<Option<Incoming>> {
        (**self).poll_receive(cx)
    }
    fn hang_up(&mut self, peer: NodeId) {
        (**self).hang_up(peer);
    }
    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        (*self).close()
    }
}

/// What comes in over a link.
#[derive(Debug)]
pub enum Incoming {
    /// Frames from a peer.
    Frames(Frames),
    /// A peer can be reached now.
    Up(NodeId),
    /// A peer cannot be reached any more.
    Down(NodeId),
}

/// One or more whole frames, as they came. Dropping them tells the peer that there is room for more.
#[derive(Debug)]
pub struct Frames {
    /// Who sent them; a link vouches for that.
    pub from: NodeId,
    /// On which lane.
    pub lane: Lane,
    /// The bytes.
    pub bytes: Bytes,
    /// Tells the peer in the end; shared by the parts.
    guard: Option<Arc<window::WindowGuard>>,
}

impl Frames {
    /// Frames that no peer waits for, as in tests.
    #[must_use]
    pub fn new(from: NodeId, lane: Lane, bytes: Bytes) -> Self {
        Self { from, lane, bytes, guard: None }
    }

    /// Some of these frames. There is room for more when the last part is dropped.
    ///
    /// # Panics
    /// If the range is outside of the bytes.
    #[must_use]
    pub fn part(&self, range: std::ops::Range<usize>) -> Self {
        Self { bytes: self.bytes.slice(range), guard: self.guard.clone(), ..*self }
    }
}

/// Why frames could not be sent.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
pub enum SendError {
    /// There is no connection to the peer.
    #[error("not connected")]
    Unconnected,
    /// More waits for the peer already than the limit.
    #[error("the send queue is full")]
    Full,
    /// A frame is longer than the lane takes; the peer would end the connection.
    #[error("the frame is too long for its lane")]
    TooLong,
}
