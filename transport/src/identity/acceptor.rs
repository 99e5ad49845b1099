//! Accepts connections, sorted by their ALPN protocol before any key is checked.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, PoisonError, RwLock};

use rustls::server::Acceptor;
use rustls::{CertificateError, ServerConfig};
use seedbed_contract::NodeId;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::LazyConfigAcceptor;
use tokio_rustls::server::TlsStream;

use super::membership_exchange::{Caller, MembershipExchange};
use super::tls::{serving_except, serving_members};
use super::{
    ALPN_API, ALPN_JOIN, ALPN_PEER, ALPN_ROSTER, PublicKey, Roster, SecretKey, Trust, peer_key, serving,
};
use crate::link::benign_failure::UnknownKey;

/// Accepts connections of members, and, with another TLS configuration, of machines that want to join. Clones
/// share it.
#[derive(Clone, Debug)]
pub struct PeerAcceptor {
    roster: Roster,
    shown: Arc<RwLock<ServerTls>>,
    /// See [`PeerAcceptor::accept_introductions`].
    accepts_introductions: Arc<AtomicBool>,
}

/// The server's key, and the TLS configurations made from it.
#[derive(Clone, Debug)]
struct ServerTls {
    key: SecretKey,
    joiners: Arc<ServerConfig>,
    introductions: Arc<ServerConfig>,
}

/// A connection after its handshake.
#[derive(Debug)]
pub enum AcceptedConnection<IO> {
    /// A member.
    Peer(NodeId, PublicKey, TlsStream<IO>),
    /// A membership exchange.
    MembershipExchange(MembershipExchange<IO>),
}

impl PeerAcceptor {
    /// Of the node with this key.
    ///
    /// # Errors
    /// If the TLS library refuses the key; it has no reason to.
    pub fn new(key: &SecretKey, roster: &Roster) -> Result<Self, rustls::Error> {
        let shown = Arc::new(RwLock::new(ServerTls::new(key, roster)?));
        Ok(Self { roster: roster.clone(), shown, accepts_introductions: Arc::default() })
    }

    /// Lets callers with an unknown key begin a membership exchange, as the nodes of a cloud do. They get no response unless they
    /// prove that a member has admitted them.
    pub fn accept_introductions(&self) {
        self.accepts_introductions.store(true, Ordering::Relaxed);
    }

    /// The key that is shown.
    #[must_use]
    pub fn key(&self) -> SecretKey {
        self.shown().key
    }

    /// Shows another key from now on. Connections that there are stay.
    ///
    /// # Errors
    /// As [`new`](Self::new).
    pub fn show(&self, key: &SecretKey) -> Result<(), rustls::Error> {
        let shown = ServerTls::new(key, &self.roster)?;
        *self.shown.write().unwrap_or_else(PoisonError::into_inner) = shown;
        Ok(())
    }

    fn shown(&self) -> ServerTls {
        self.shown.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Shakes hands. Whoever calls this limits the time it may take.
    ///
    /// # Errors
    /// If the other end is a stranger, or anything fails.
    pub async fn admit<IO: AsyncRead + AsyncWrite + Unpin>(
        &self,
        io: IO,
    ) -> io::Result<AcceptedConnection<IO>> {
        self.shake_hands(io, Arc::default()).await
    }

    /// The same, but the error is an [`UnknownKey`] if the key of the caller is neither valid nor revoked.
    pub(crate) async fn admit_or_name_key<IO: AsyncRead + AsyncWrite + Unpin>(
        &self,
        io: IO,
    ) -> io::Result<AcceptedConnection<IO>> {
        let callers_key = Arc::default();
        let was_valid = |error: &io::Error| {
            let cause = error.get_ref().and_then(|cause| cause.downcast_ref());
            cause
                != Some(&rustls::Error::InvalidCertificate(CertificateError::ApplicationVerificationFailure))
        };
        let error = match self.shake_hands(io, Arc::clone(&callers_key)).await {
            Ok(accepted) => return Ok(accepted),
            Err(error) => error,
        };
        let Some(&key) = callers_key.get() else { return Err(error) };
        // The news may have come since the key was refused, and a valid key may have expired since it was accepted.
        if self.roster.is_revoked(&key) || was_valid(&error) && self.roster.node_of(&key).is_some() {
            return Err(error);
        }
        Err(io::Error::new(error.kind(), UnknownKey { key, error }))
    }

    async fn shake_hands<IO: AsyncRead + AsyncWrite + Unpin>(
        &self,
        io: IO,
        callers_key: Arc<OnceLock<PublicKey>>,
    ) -> io::Result<AcceptedConnection<IO>> {
        let start = LazyConfigAcceptor::new(Acceptor::default(), io).await?;
        let offers_only = |protocol: &[u8]| {
            start
                .client_hello()
                .alpn()
                .is_some_and(|mut offers| offers.next() == Some(protocol) && offers.next().is_none())
        };
        let wants_to_join = offers_only(ALPN_JOIN);
        let may_be_unknown = offers_only(ALPN_ROSTER) && self.accepts_introductions.load(Ordering::Relaxed);
        let ServerTls { key: own_key, joiners, introductions } = self.shown();
        let config = if wants_to_join {
            joiners
        } else if may_be_unknown {
            introductions
        } else {
            serving_members(&own_key, &self.roster, callers_key).map_err(io::Error::other)?
        };
        let stream = start.into_stream(config).await?;
        let (key, spoken) = (peer_key(stream.get_ref().1), stream.get_ref().1.alpn_protocol());
        let Some(key) = key else { return Err(io::Error::other("the other node presented no key")) };
        let is_unknown = may_be_unknown && self.roster.node_of(&key).is_none();
        if is_unknown || wants_to_join && spoken == Some(ALPN_JOIN) {
            return Ok(AcceptedConnection::MembershipExchange(MembershipExchange {
                who: Caller::Joiner(key),
                stream,
            }));
        }
        let lost = || io::Error::other("the key of the other node became invalid during the handshake");
        let node = self.roster.node_of(&key).ok_or_else(lost)?;
        match spoken {
            Some(ALPN_PEER) => Ok(AcceptedConnection::Peer(node, key, stream)),
            Some(ALPN_ROSTER | ALPN_API) => Ok(AcceptedConnection::MembershipExchange(MembershipExchange {
                who: Caller::Member(node, key),
                stream,
            })),
            _ => Err(io::Error::other("the two ends have no application protocol in common")),
        }
    }
}

impl ServerTls {
    fn new(key: &SecretKey, roster: &Roster) -> Result<Self, rustls::Error> {
        let joiners = serving(key, Trust::Anyone, &[ALPN_JOIN])?;
        let introductions = serving_except(key, Trust::Anyone, Some(roster.clone()), &[ALPN_ROSTER])?;
        Ok(Self { key: key.clone(), joiners, introductions })
    }
}
