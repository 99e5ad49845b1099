//! The failed handshakes that also happen in a healthy cluster.
//!
//! News of a join or of a new key takes a moment to reach each member, and members dial each other meanwhile. They must refuse a key that
//! they do not know yet. Only later can they tell whether it belonged to a stranger.

use std::fmt;
use std::io;
use std::sync::Arc;

use rustls::{AlertDescription, CertificateError};
use seedbed_contract::NodeId;

use super::events::{Event, Events};
use super::hello::{ConnectError, HelloError};
use crate::identity::PublicKey;

/// Why a failed handshake may be harmless. A failure due to a revoked key is never benign.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum BenignFailure {
    /// The caller has hung up, because it has stopped or has found a faster route to this node.
    CallerLeft,
    /// The caller has shown a key that is unknown here, or has expired.
    UnknownCaller(PublicKey),
    /// The caller has refused the key of this node, before it has shown its own.
    UnknownToCaller,
    /// The dialled member has hung up.
    PeerLeft(NodeId),
    /// This node does not know the member, or the key that is shown at its address.
    UnknownPeer(NodeId),
    /// The dialled member does not know this node, or its key.
    UnknownToPeer(NodeId),
}

/// A listener like [`Events`] that also learns which failed handshakes may be harmless.
pub trait MemberEvents: Events {
    /// Receives a failed handshake that may be harmless. [`Events::tell`] is not called for it.
    fn on_benign_failure(&self, event: Event, benign: BenignFailure);
}

/// Adapts an [`Events`] listener to [`MemberEvents`], by passing benign failures on as ordinary events.
pub(super) struct EventsAdapter(pub(super) Arc<dyn Events>);

impl Events for EventsAdapter {
    fn tell(&self, event: Event) {
        self.0.tell(event);
    }
}

impl MemberEvents for EventsAdapter {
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
    /// Classifies the failure of a connection that this node has accepted. Returns `None` if it is not benign.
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

    /// Classifies the failure of a connection that this node has dialled. Returns `None` if it is not benign.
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

/// Whether the error is the TLS alert by which the other end rejects an unknown key. A revoked key causes a different alert.
fn is_access_denied(error: &io::Error) -> bool {
    inner_error(error) == Some(&rustls::Error::AlertReceived(AlertDescription::AccessDenied))
}

fn inner_error<E: std::error::Error + 'static>(error: &io::Error) -> Option<&E> {
    error.get_ref()?.downcast_ref()
}
