//! Links, which carry frames between nodes. The [`Link`] trait makes the transport pluggable.
//!
//! A link moves whole frames (see `seedbed_contract::frame`) and does not interpret them. Every link guarantees that frames of one lane and
//! service to one peer arrive in the order in which they were sent, or not at all. There is no order between lanes or services. Frames that
//! are in flight or queued when a connection ends are lost. A slow reader slows its senders down, until their outboxes are full and they
//! drop frames. A frame that is too long ends the connection on which it arrives.

pub mod benign_failure;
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
    /// Lets `write` append whole frames, and nothing else, to the outbox of a lane. They are sent after the next [`flush`](Self::flush),
    /// together with the other queued frames.
    ///
    /// # Errors
    /// If there is no connection or the outbox is full, `write` is not called and its frames are lost. If services share the link, `write`
    /// may still be called, to find out which service the frames belong to.
    fn send(&mut self, to: NodeId, lane: Lane, write: &mut dyn FnMut(&mut Vec<u8>)) -> Result<(), SendError>;

    /// The protocol number in the header of this link's frames: 0, unless the link belongs to a [`Multiplexer`].
    fn protocol(&self) -> u16 {
        0
    }

    /// Starts to send all frames that are queued in outboxes.
    fn flush(&mut self);

    /// Waits for the next frames or change of a peer's reachability. Returns `None` once the link is closed. Calling it late applies
    /// backpressure to the peers. It is cancel-safe: dropping the future loses nothing.
    fn receive(&mut self) -> impl Future<Output = Option<Incoming>> + Send
    where
        Self: Sized,
    {
        poll_fn(|cx| self.poll_receive(cx))
    }

    /// The polling form of [`receive`](Self::receive).
    fn poll_receive(&mut self, cx: &mut Context<'_>) -> Poll<Option<Incoming>>;

    /// Ends the connections with a peer whose frames were whole but did not decode. The peer may connect again.
    fn hang_up(&mut self, peer: NodeId);

    /// Gives the outboxes a short time to drain, then ends all connections.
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

/// An input from a link: frames, or a change of a peer's reachability.
#[derive(Debug)]
pub enum Incoming {
    /// Frames from a peer.
    Frames(Frames),
    /// A peer has become reachable.
    Up(NodeId),
    /// A peer has become unreachable.
    Down(NodeId),
}

/// One or more whole frames, as received. Dropping them releases their part of the receive window, so the peer can send more.
#[derive(Debug)]
pub struct Frames {
    /// The sender, as identified by the link.
    pub from: NodeId,
    /// The lane on which the frames arrived.
    pub lane: Lane,
    /// The encoded frames.
    pub bytes: Bytes,
    /// Releases the receive window when the last [`part`](Self::part) is dropped.
    guard: Option<Arc<window::WindowGuard>>,
}

impl Frames {
    /// Creates frames that occupy no receive window, as in tests.
    #[must_use]
    pub fn new(from: NodeId, lane: Lane, bytes: Bytes) -> Self {
        Self { from, lane, bytes, guard: None }
    }

    /// Returns a byte range of these frames. The receive window is released when the last part is dropped.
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
    /// The bytes queued for the peer have reached the limit.
    #[error("the send queue is full")]
    Full,
    /// A frame exceeds the size limit of its lane, so the peer would end the connection.
    #[error("the frame is too long for its lane")]
    TooLong,
}
