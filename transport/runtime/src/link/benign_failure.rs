//! The failed handshakes that also happen in a healthy cluster.
//!
//! News of a join or of a new key takes a moment to reach each member, and members dial each other meanwhile. They must refuse a key
//! of which they have not heard. Only later can they tell whether it was that of a stranger.

use std::fmt;
use std::io;
use std::sync::Arc;

use rustls::{AlertDescription, CertificateError};
use seedbed_contract::NodeId;

use super::events::{Event, Events};
use super::hello::{ConnectError, HelloError};
use crate::identity::PublicKey;

/// Why a failed handshake may be harmless. A revoked key has no excuse.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum BenignFailure {
    /// The caller has hung up: it has stopped, or has found a faster way to this node.
    CallerLeft,
    /// The caller has shown a key that is unknown here, or has expired.
    UnknownCaller(PublicKey),
    /// The caller has refused the key of this node, before it has shown its own.
    UnknownToCaller,
    /// This member has hung up on a call of this node.
    PeerLeft(NodeId),
    /// This node does not know the member, or the key that is shown at its address.
    UnknownPeer(NodeId),
    /// This member does not know this node, or its key.
    UnknownToPeer(NodeId),
}

/// Like [`Events`], but is also told which failures may be harmless.
pub trait MemberEvents: Events {
    /// Is called instead of [`Events::tell`].
    fn on_benign_failure(&self, event: Event, benign: BenignFailure);
}

/// Passes events on without their excuses.
pub(super) struct PlainEvents(pub(super) Arc<dyn Events>);

impl Events for PlainEvents {
    fn tell(&self, event: Event) {
        self.0.tell(event);
    }
}

impl MemberEvents for PlainEvents {
    fn on_benign_failure(&self, event: Event, _: BenignFailure) {
        self.0.tell(event);
    }
}

/// The error of a handshake whose caller has shown a key that is neither valid nor revoked.
#[derive(Debug, thiserror::Error)]
#[error("{error}")]
pub(crate) struct UnknownKey {
    pub(crate) key: PublicKey,
    pub(crate) error: io::Error,
}

impl BenignFailure {
    /// For a connection that this node has accepted.
    pub(super) fn of_inbound(failure: &ConnectError) -> Option<Self> {
        match failure {
            // The roster knows the member a moment before the link does.
            ConnectError::Refused(HelloError::Stranger(peer)) => Some(Self::UnknownPeer(*peer)),
            ConnectError::Io(error) if is_hang_up(error) => Some(Self::CallerLeft),
            ConnectError::Io(error) if is_access_denied(error) => Some(Self::UnknownToCaller),
            ConnectError::Io(error) => {
                inner_error::<UnknownKey>(error).map(|cause| Self::UnknownCaller(cause.key))
            }
            _ => None,
        }
    }

    /// For a connection that this node has dialled.
    pub(super) fn of_outbound(failure: &ConnectError, peer: NodeId) -> Option<Self> {
        let unknown_key = rustls::Error::InvalidCertificate(CertificateError::ApplicationVerificationFailure);
        match failure {
            ConnectError::RefusedBy(HelloError::Stranger(_)) => Some(Self::UnknownToPeer(peer)),
            ConnectError::Io(error) if is_hang_up(error) => Some(Self::PeerLeft(peer)),
            ConnectError::Io(error) if is_access_denied(error) => Some(Self::UnknownToPeer(peer)),
            ConnectError::Io(error) if inner_error(error) == Some(&unknown_key) => {
                Some(Self::UnknownPeer(peer))
            }
            _ => None,
        }
    }
}

impl fmt::Display for BenignFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::CallerLeft => write!(f, "the caller has hung up"),
            Self::UnknownCaller(key) => write!(f, "{key} is not a valid key of any member"),
            Self::UnknownToCaller => write!(f, "the caller does not accept the key of this node"),
            Self::PeerLeft(peer) => write!(f, "{peer} has hung up"),
            Self::UnknownPeer(peer) => write!(f, "this node does not recognise the other end as {peer}"),
            Self::UnknownToPeer(peer) => write!(f, "{peer} does not accept the key of this node"),
        }
    }
}

pub(super) fn is_hang_up(error: &io::Error) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionReset, UnexpectedEof};
    matches!(error.kind(), UnexpectedEof | ConnectionReset | BrokenPipe)
}

/// Whether the other end does not know the key of this one. For a revoked key, it sends another alert.
fn is_access_denied(error: &io::Error) -> bool {
    inner_error(error) == Some(&rustls::Error::AlertReceived(AlertDescription::AccessDenied))
}

fn inner_error<E: std::error::Error + 'static>(error: &io::Error) -> Option<&E> {
    error.get_ref()?.downcast_ref()
}
