//! What a link has to tell whoever runs it: lines for a log, without secrets.

use std::fmt;

use seedbed_contract::{Lane, NodeId};

use super::counters::Count;
use super::hello::HelloError;

/// Is told what happens on a link. Called in the link's own tasks, so it must be quick and never block.
pub trait Events: Send + Sync + 'static {
    /// Something happened.
    fn tell(&self, event: Event);
}

/// Tells nobody.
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
        /// With whom.
        peer: NodeId,
        /// For which lane.
        lane: Lane,
    },
    /// A connection ended.
    Ended {
        /// With whom.
        peer: NodeId,
        /// For which lane.
        lane: Lane,
        /// Why.
        why: DisconnectReason,
    },
    /// The peer could not be reached.
    Unreachable {
        /// Whom.
        peer: NodeId,
        /// What the system says.
        error: String,
    },
    /// Who wanted to connect did not prove to be a peer, or took too long.
    Failed {
        /// From where, or to whom.
        other: String,
        /// What went wrong.
        error: String,
    },
    /// Someone was turned away, as too many handshakes were under way.
    TurnedAway {
        /// From where.
        other: String,
    },
    /// A hello was refused.
    Refused {
        /// Whose.
        other: String,
        /// Why.
        why: HelloError,
    },
    /// The peer refused our hello.
    RefusedBy {
        /// Who did.
        other: String,
        /// Why, in its words.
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
    /// This end closed.
    #[error("closed by this node")]
    Closed,
    /// The other end closed.
    #[error("closed by the other node")]
    Left,
    /// The network failed.
    #[error("{0}")]
    Failed(std::io::ErrorKind),
    /// A frame's length is impossible, or beyond the limit of the lane.
    #[error("received a frame with the invalid length {0}")]
    BadLength(usize),
    /// A frame of the link's own was damaged, or made no sense.
    #[error("received a damaged frame")]
    Damaged,
    /// A frame took too long to arrive.
    #[error("a frame took too long to arrive")]
    SlowFrame,
    /// Nothing came for too long.
    #[error("received nothing for too long")]
    Dead,
    /// The peer took nothing for too long.
    #[error("the other node accepted no data for too long")]
    Stalled,
    /// The peer sent more than it had credits for, or gave more than it had.
    #[error("the other node violated flow control")]
    Overdrawn,
    /// The peer came with a newer connection.
    #[error("replaced by a newer connection")]
    Replaced,
    /// The peer's key is none of its keys any more.
    #[error("the key of the other node is no longer valid")]
    Revoked,
    /// The peer was removed.
    #[error("the other node is no longer a member")]
    Removed,
    /// What the peer said made no sense to the node.
    #[error("received an invalid message")]
    HungUp,
    /// The peer does not want it.
    #[error("refused by the other node: {0}")]
    RefusedBy(HelloError),
}

impl DisconnectReason {
    /// What it counts as, besides [`Count::Disconnected`].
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
