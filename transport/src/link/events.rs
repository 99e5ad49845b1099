//! The events that a link reports to its owner. They are meant for a log, and contain no secrets.

use std::fmt;

use seedbed_contract::{Lane, NodeId};

use super::counters::Count;
use super::hello::HelloError;

/// A listener for the events of a link. It is called in the link's own tasks, so it must be quick and never block.
pub trait Events: Send + Sync + 'static {
    /// Receives one event.
    fn tell(&self, event: Event);
}

/// Ignores all events.
impl Events for () {
    fn tell(&self, _: Event) {}
}

impl<F: Fn(Event) + Send + Sync + 'static> Events for F {
    fn tell(&self, event: Event) {
        self(event);
    }
}

/// Something that happened on a link. Its `Display` is a line for a log.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Event {
    /// A connection was made.
    Connected {
        /// The peer at the other end.
        peer: NodeId,
        /// The lane that the connection carries.
        lane: Lane,
    },
    /// A connection ended.
    Ended {
        /// The peer at the other end.
        peer: NodeId,
        /// The lane that the connection carried.
        lane: Lane,
        /// The reason why the connection ended.
        why: DisconnectReason,
    },
    /// The peer could not be reached.
    Unreachable {
        /// The peer that was dialled.
        peer: NodeId,
        /// The operating system's error message, or `timeout`.
        error: String,
    },
    /// A handshake failed or timed out, for example because the other end did not prove to be a peer.
    Failed {
        /// The caller's address, or the dialled peer and its address.
        other: String,
        /// The error message.
        error: String,
    },
    /// An incoming connection was dropped, because too many handshakes were in progress.
    TurnedAway {
        /// The caller's address.
        other: String,
    },
    /// This node refused the hello of the other end.
    Refused {
        /// The caller's address, or the dialled peer and its address.
        other: String,
        /// The reason for the refusal.
        why: HelloError,
    },
    /// The peer refused our hello.
    RefusedBy {
        /// The refusing end: the caller's address, or the dialled peer and its address.
        other: String,
        /// The reason that the refusing end sent.
        why: HelloError,
    },
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Connected { peer, lane } => write!(f, "connected to {peer} ({})", lane_name(*lane)),
            Self::Ended { peer, lane, why } => {
                write!(f, "connection to {peer} ({}) ended: {why}", lane_name(*lane))
            }
            Self::Unreachable { peer, error } => write!(f, "cannot reach {peer}: {error}"),
            Self::Failed { other, error } => write!(f, "handshake with {other} failed: {error}"),
            Self::TurnedAway { other } => write!(f, "refused {other}: too many concurrent handshakes"),
            Self::Refused { other, why } => write!(f, "refused {other}: {why}"),
            Self::RefusedBy { other, why } => write!(f, "{other} refused this node: {why}"),
        }
    }
}

fn lane_name(lane: Lane) -> &'static str {
    match lane {
        Lane::Control => "control",
        Lane::Bulk => "bulk",
    }
}

/// Why a connection ended.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum DisconnectReason {
    /// This node closed the connection.
    #[error("closed by this node")]
    Closed,
    /// The peer closed the connection.
    #[error("closed by the other node")]
    Left,
    /// The network failed.
    #[error("{0}")]
    Failed(std::io::ErrorKind),
    /// A frame's length is impossible, or beyond the limit of the lane.
    #[error("received a frame with the invalid length {0}")]
    BadLength(usize),
    /// A frame of the link protocol was damaged or invalid.
    #[error("received a damaged frame")]
    Damaged,
    /// A frame took too long to arrive.
    #[error("a frame took too long to arrive")]
    SlowFrame,
    /// No data arrived for too long.
    #[error("received nothing for too long")]
    Dead,
    /// The peer accepted no data for too long.
    #[error("the other node accepted no data for too long")]
    Stalled,
    /// The peer violated flow control, for example by exceeding its window, or by granting back more than was in use.
    #[error("the other node violated flow control")]
    Overdrawn,
    /// A newer connection with the peer replaced this one.
    #[error("replaced by a newer connection")]
    Replaced,
    /// The key with which the peer authenticated is not valid any more, for example because it was revoked.
    #[error("the key of the other node is no longer valid")]
    Revoked,
    /// The peer was removed.
    #[error("the other node is no longer a member")]
    Removed,
    /// The node could not decode a message from the peer.
    #[error("received an invalid message")]
    HungUp,
    /// The peer refused the connection.
    #[error("refused by the other node: {0}")]
    RefusedBy(HelloError),
}

impl DisconnectReason {
    /// The counter that this reason increments, besides [`Count::Disconnected`].
    pub(super) fn counter(&self) -> Option<Count> {
        match self {
            Self::BadLength(_) => Some(Count::BadLengths),
            Self::Damaged => Some(Count::Damaged),
            Self::SlowFrame => Some(Count::SlowFrames),
            Self::Dead => Some(Count::Dead),
            Self::Stalled => Some(Count::Stalled),
            Self::Overdrawn => Some(Count::Overdrawn),
            Self::Replaced => Some(Count::Replaced),
            Self::Revoked => Some(Count::Revoked),
            Self::HungUp => Some(Count::HungUp),
            _ => None,
        }
    }
}
