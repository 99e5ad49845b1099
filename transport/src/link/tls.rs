//! TCP with TLS 1.3 and raw public keys on both sides. The key identifies the node at the other end.

use std::fmt;
use std::io;
use std::sync::Arc;

use seedbed_contract::NodeId;
use tokio::io::BufReader;
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::{TlsConnector, TlsStream};

use super::stream::{Carrier, Session};
use super::tcp;
use crate::identity::callback::Callbacks;
use crate::identity::{
    AcceptedConnection, PeerAcceptor, PublicKey, Roster, SecretKey, client_config, nobody, peer_key,
};

/// A TCP stream with a read buffer, because TLS reads no more than 4 KiB at once.
pub type Socket = BufReader<TcpStream>;
const READ_BUFFER_SIZE: usize = 80 << 10;
/// The bytes that are encrypted for one write to the socket.
const WRITE_BUFFER_SIZE: usize = 128 << 10;

/// Carries byte streams over TLS.
pub struct Tls {
    listener: TcpListener,
    roster: Roster,
    server: ServerHandshake,
    callbacks: Option<Callbacks>,
}

/// The server's side of a handshake, on an accepted connection or on a callback.
#[derive(Clone)]
pub(crate) struct ServerHandshake {
    acceptor: PeerAcceptor,
    on_non_peer: Arc<NonPeerHandler>,
}

impl ServerHandshake {
    /// Runs the TLS handshake. Returns the connection if it is a peer's, and passes any other to `on_non_peer`.
    pub(crate) async fn admit(&self, raw: TcpStream) -> io::Result<Option<AcceptedConnection<Socket>>> {
        match self.acceptor.admit_or_name_key(buffered(raw)).await? {
            peer @ AcceptedConnection::Peer(..) => Ok(Some(peer)),
            other => {
                (self.on_non_peer)(other);
                Ok(None)
            }
        }
    }
}

/// A handler for incoming connections that are not those of a peer's link. It is called within a tokio runtime, and must not block.
type NonPeerHandler = dyn Fn(AcceptedConnection<Socket>) + Send + Sync;

impl Tls {
    /// Creates a carrier that authenticates with `key`, and accepts connections from the members of `roster` on `listener`.
    ///
    /// # Errors
    /// If the TLS library refuses the key, which is not expected.
    pub fn new(listener: TcpListener, key: SecretKey, roster: Roster) -> Result<Self, rustls::Error> {
        let acceptor = PeerAcceptor::new(&key, &roster)?;
        // By default, all other connections are dropped.
        Ok(Self {
            listener,
            roster,
            server: ServerHandshake { acceptor, on_non_peer: Arc::new(drop) },
            callbacks: None,
        })
    }

    /// Sets the handler for incoming connections that are not those of a peer's link, such as requests to join.
    #[must_use]
    pub fn with_others(
        mut self,
        others: impl Fn(AcceptedConnection<Socket>) + Send + Sync + 'static,
    ) -> Self {
        self.server.on_non_peer = Arc::new(others);
        self
    }

    /// The acceptor of incoming connections. Changing its key changes the key shown on both incoming and outgoing connections.
    #[must_use]
    pub fn acceptor(&self) -> PeerAcceptor {
        self.server.acceptor.clone()
    }

    pub(crate) fn server_handshake(&self) -> ServerHandshake {
        self.server.clone()
    }

    pub(crate) fn with_callbacks(self, callbacks: Callbacks) -> Self {
        Self { callbacks: Some(callbacks), ..self }
    }

    fn new_session(
        &self,
        peer: NodeId,
        key: PublicKey,
        mut stream: TlsStream<Socket>,
    ) -> Session<TlsStream<Socket>> {
        match &mut stream {
            TlsStream::Client(stream) => stream.get_mut().1.set_buffer_limit(Some(WRITE_BUFFER_SIZE)),
            TlsStream::Server(stream) => stream.get_mut().1.set_buffer_limit(Some(WRITE_BUFFER_SIZE)),
        }
        let roster = self.roster.clone();
        let lost = Box::pin(async move { roster.lost(peer, &key).await });
        Session { stream, peer: Some(peer), lost }
    }
}

impl Carrier for Tls {
    type Raw = TcpStream;
    type Stream = TlsStream<Socket>;

    async fn accept(&self) -> io::Result<(TcpStream, String)> {
        tcp::accept(&self.listener).await
    }

    async fn greet(&self, raw: TcpStream) -> io::Result<Option<Session<Self::Stream>>> {
        let mut raw = tcp::with_nodelay(raw)?;
        if let Some(callbacks) = &self.callbacks {
            let Some(other) = callbacks.intercept(raw).await? else { return Ok(None) };
            raw = other;
        }
        let Some(AcceptedConnection::Peer(peer, key, stream)) = self.server.admit(raw).await? else {
            return Ok(None);
        };
        Ok(Some(self.new_session(peer, key, stream.into())))
    }

    async fn dial(&self, peer: NodeId, address: &str) -> io::Result<Session<Self::Stream>> {
        let config =
            client_config(&self.server.acceptor.key(), &self.roster, peer).map_err(io::Error::other)?;
        let stream = buffered(tcp::dial(address).await?);
        let stream = TlsConnector::from(Arc::clone(&config)).connect(nobody(), stream).await?;
        let key = peer_key(stream.get_ref().1)
            .ok_or_else(|| io::Error::other("the other node presented no key"))?;
        Ok(self.new_session(peer, key, stream.into()))
    }
}

fn buffered(stream: TcpStream) -> Socket {
    BufReader::with_capacity(READ_BUFFER_SIZE, stream)
}

impl fmt::Debug for Tls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tls").field("listener", &self.listener).finish_non_exhaustive()
    }
}
