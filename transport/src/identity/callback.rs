//! Short connections to another member, even if it cannot be dialled.
//!
//! A member behind NAT or a firewall holds a link with this node. This node sends a random ticket over that link, and the member
//! *calls back*: it opens a TCP connection, and writes [`MARK`] and the ticket. From there on, both act as if this node had
//! dialled: it is the TLS client, and both check keys as usual. So the ticket grants nothing.

use std::collections::BTreeSet;
use std::io;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::select_ok;
use seedbed_contract::NodeId;
use seedbed_contract::ordered::OrderedMap;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::key::random;
use super::{RosterService, SecretKey, Trust, dialling, nobody};
use crate::link::signals::CallbackTicket;
use crate::link::{Peers, tcp};

/// The first byte of a callback. No TLS record begins with it.
const MARK: u8 = 0xCB;
/// The time for a connection, including its handshake.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The head start of the direction that worked last. A firewall may drop packets without any answer.
const HEAD_START: Duration = Duration::from_secs(1);
/// The head start of each address of a member over the next one.
const NEXT_ADDRESS: Duration = Duration::from_millis(250);

/// The callbacks that a node asks for. Clones are the same.
#[derive(Clone, Default)]
pub(crate) struct Callbacks(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// Those of the node's link, once that runs.
    peers: Option<Peers>,
    awaited: OrderedMap<CallbackTicket, oneshot::Sender<TcpStream>>,
    /// The members whose last connection was a callback.
    callers: BTreeSet<NodeId>,
}

impl Callbacks {
    pub(super) fn attach(&self, peers: Peers) {
        self.state().peers = Some(peers);
    }

    pub(super) fn peers(&self) -> Option<Peers> {
        self.state().peers.clone()
    }

    /// Hands a callback to the task that waits for it, and returns any other connection. The caller limits the time.
    pub(crate) async fn intercept(&self, mut stream: TcpStream) -> io::Result<Option<TcpStream>> {
        let mut first = [0];
        stream.peek(&mut first).await?;
        if first != [MARK] {
            return Ok(Some(stream));
        }
        let mut preamble = [0; 1 + size_of::<CallbackTicket>()];
        stream.read_exact(&mut preamble).await?;
        let [_, ticket @ ..] = preamble;
        // A callback that comes too late is just closed.
        if let Some(waiter) = self.state().awaited.remove(&ticket) {
            let _ = waiter.send(stream);
        }
        Ok(None)
    }

    async fn request(&self, peers: &Peers, node: NodeId) -> io::Result<TcpStream> {
        let ticket = random()?;
        let (waiter, callback) = oneshot::channel();
        self.state().awaited.retain(|_, waiter| !waiter.is_closed());
        self.state().awaited.insert(ticket, waiter);
        tokio::select! {
            Ok(stream) = callback => Ok(stream),
            () = peers.request_callback(node, ticket) => Err(io::ErrorKind::NotConnected.into()),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Opens the connection that the member at this address has asked for.
pub(super) async fn call_back(address: &str, ticket: CallbackTicket) -> io::Result<TcpStream> {
    let mut stream = tcp::dial(address).await?;
    stream.write_all(&[&[MARK][..], &ticket].concat()).await?;
    Ok(stream)
}

impl RosterService {
    /// Connects with a member, in whichever direction works.
    pub(super) async fn connect(
        &self,
        key: &SecretKey,
        node: NodeId,
        alpn: &[u8],
        addresses: Vec<String>,
    ) -> io::Result<Connected> {
        let config = dialling(key, Trust::Member(self.roster().clone(), node), alpn);
        let connector = TlsConnector::from(config.map_err(io::Error::other)?);
        let direct = dial_any(&connector, addresses);
        let callbacks = self.callbacks();
        let Some(peers) = callbacks.peers() else { return timeout(CONNECT_TIMEOUT, direct).await? };
        let callback = async {
            let stream = handshake(&connector, callbacks.request(&peers, node).await?).await?;
            Ok(Connected { stream, dialled: None })
        };
        let is_caller = callbacks.state().callers.contains(&node);
        let either = async {
            if is_caller && peers.can_signal(node) {
                return staggered(callback, sleep(HEAD_START), direct).await;
            }
            // The link may come up while the dial hangs.
            let head_start = async {
                peers.until_can_signal(node).await;
                sleep(HEAD_START).await;
            };
            staggered(direct, head_start, callback).await
        };
        let connected = timeout(CONNECT_TIMEOUT, Box::pin(either)).await??;
        match connected.dialled {
            Some(_) => callbacks.state().callers.remove(&node),
            None => callbacks.state().callers.insert(node),
        };
        Ok(connected)
    }
}

/// A connection on which a member has shown its key.
pub(super) struct Connected {
    pub(super) stream: TlsStream<TcpStream>,
    /// Where it was dialled; none if it has called back.
    pub(super) dialled: Option<String>,
}

async fn dial_any(connector: &TlsConnector, addresses: Vec<String>) -> io::Result<Connected> {
    debug_assert!(!addresses.is_empty(), "each member has an address");
    let mut attempts = Vec::new();
    for (rank, address) in (0u32..).zip(addresses) {
        attempts.push(Box::pin(async move {
            if rank > 0 {
                sleep(NEXT_ADDRESS * rank).await;
            }
            let stream = handshake(connector, tcp::dial(&address).await?).await?;
            io::Result::Ok(Connected { stream, dialled: Some(address) })
        }));
    }
    Ok(select_ok(attempts).await?.0)
}

async fn handshake(connector: &TlsConnector, stream: TcpStream) -> io::Result<TlsStream<TcpStream>> {
    // Until the other node has shown its key, anybody could have sent an alert. So only the text of an error remains.
    connector.connect(nobody(), stream).await.map_err(|error| io::Error::new(error.kind(), error.to_string()))
}

/// The earlier success of two attempts, or the error of the first. The second begins when the first fails, or has used up its head
/// start, as in Happy Eyeballs (RFC 8305).
async fn staggered<T>(
    first: impl Future<Output = io::Result<T>>,
    head_start: impl Future<Output = ()>,
    second: impl Future<Output = io::Result<T>>,
) -> io::Result<T> {
    let mut first = pin!(first);
    let mut second = pin!(second);
    let delayed = async {
        head_start.await;
        second.as_mut().await
    };
    let error = tokio::select! {
        outcome = &mut first => match outcome {
            Ok(value) => return Ok(value),
            Err(error) => error,
        },
        outcome = delayed => return if outcome.is_ok() { outcome } else { first.await },
    };
    second.await.map_err(|_| error)
}
