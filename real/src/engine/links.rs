//! The links of a run: TLS over sockets on this machine's loopback, with keys made for the run.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration as Span;

use rustix::io::Errno;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Life, NodeId};
use seedbed_transport::Limits;
use seedbed_transport::identity::{Member, Roster, SecretKey};
use seedbed_transport::link::tls::Tls;
use seedbed_transport::link::{Carrier, Config, Session, StreamLink};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::timeout;

use super::machine::OnFailure;
use super::timers::Timers;
use super::wire::{Shapes, Wire};

/// Where each node listens and what it proves itself with, in all of its lives.
pub(super) struct Links {
    nodes: Vec<Endpoint>,
    members: Vec<Member>,
    /// By sender and receiver.
    wires: OrderedMap<(NodeId, NodeId), Arc<Wire>>,
    on_failure: OnFailure,
    has_slow_handshake: AtomicBool,
}

struct Endpoint {
    /// It listens for the whole run, so nobody else gets the port while the node is down. Each life accepts from a duplicate:
    /// systems differ in whether a second socket may bind to the address, and in which of the two then gets the connections.
    listener: std::net::TcpListener,
    address: SocketAddr,
    key: SecretKey,
    /// How many lives accept connections. The last one may still be closing when the next one begins.
    acceptors: watch::Sender<u32>,
}

/// On the loopback, only an overloaded machine takes this long for a handshake.
const SLOW_HANDSHAKE: Span = Span::from_secs(1);

impl Endpoint {
    async fn new() -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?.into_std()?;
        let address = listener.local_addr()?;
        Ok(Self { listener, address, key: SecretKey::generate()?, acceptors: watch::Sender::new(0) })
    }
}

impl Links {
    /// Finds a free port for each of `count` nodes.
    pub(super) async fn new(count: u32, shapes: &Shapes, on_failure: OnFailure) -> io::Result<Arc<Self>> {
        let mut nodes = Vec::new();
        for _ in 0..count {
            nodes.push(Endpoint::new().await?);
        }
        let member = |(id, node): (u32, &Endpoint)| {
            Member::new(NodeId(id), node.address.to_string(), true, node.key.public())
        };
        let members = (0..).zip(&nodes).map(member).collect();
        let timers = Timers::start()?;
        let wires = shapes.iter().map(|(ends, shape)| (*ends, Arc::new(Wire::new(*shape, timers.clone()))));
        let has_slow_handshake = AtomicBool::new(false);
        Ok(Arc::new(Self { nodes, members, wires: wires.collect(), on_failure, has_slow_handshake }))
    }

    /// The sign of overload, if the machine was too slow to connect the nodes.
    pub(super) fn overload(&self) -> Option<String> {
        self.has_slow_handshake.load(Ordering::Relaxed).then(|| {
            format!("it took more than {SLOW_HANDSHAKE:?} to connect two nodes, whose messages were lost meanwhile")
        })
    }

    pub(super) fn forget_slow_handshakes(&self) {
        self.has_slow_handshake.store(false, Ordering::Relaxed);
    }

    /// The link of one life of a node.
    pub(super) fn join(self: &Arc<Self>, me: NodeId, life: Life, limits: &Limits) -> io::Result<StreamLink> {
        let config = Config {
            me,
            life,
            cluster: "run".into(),
            protocol: "run".into(),
            version: 1,
            oldest: 1,
            limits: limits.clone(),
            bulk_runtime: None,
        };
        let own = self.nodes.get(me.0 as usize).ok_or(io::ErrorKind::NotFound)?;
        let roster = Roster::new(self.members.iter().cloned()).map_err(io::Error::other)?;
        let listener = TcpListener::from_std(own.listener.try_clone()?)?;
        let tls = Tls::new(listener, own.key.clone(), roster).map_err(io::Error::other)?;
        let link = StreamLink::start(config, ShapedTls::new(tls, me, Arc::clone(self)), Arc::new(()));
        for (peer, endpoint) in (0..).map(NodeId).zip(&self.nodes) {
            if peer != me {
                // Only the lower node dials. Otherwise, a slow start would need twice the sockets and handshakes.
                link.peers().insert(peer, (me < peer).then(|| endpoint.address.to_string()));
            }
        }
        Ok(link)
    }
}

/// TLS, with a wire in front of each connection that needs one.
struct ShapedTls {
    tls: Tls,
    me: NodeId,
    links: Arc<Links>,
}

trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

impl ShapedTls {
    fn new(tls: Tls, me: NodeId, links: Arc<Links>) -> Self {
        links.nodes[me.0 as usize].acceptors.send_modify(|count| *count += 1);
        Self { tls, me, links }
    }

    async fn connect(&self, peer: NodeId, address: &str) -> io::Result<Session<<Tls as Carrier>::Stream>> {
        let mut handshake = pin!(self.tls.dial(peer, address));
        if let Ok(session) = timeout(SLOW_HANDSHAKE, &mut handshake).await {
            return session;
        }
        self.links.has_slow_handshake.store(true, Ordering::Relaxed);
        handshake.await
    }

    fn report(&self, action: &str, error: &io::Error) {
        if is_of_machine(error) {
            (self.links.on_failure)(self.me, format!("cannot {action}: {error}"));
        }
    }

    fn shaped(&self, session: Session<<Tls as Carrier>::Stream>) -> Session<Box<dyn Stream>> {
        let Session { stream, peer, lost } = session;
        let stream: Box<dyn Stream> = match peer.and_then(|peer| self.links.wires.get(&(peer, self.me))) {
            Some(wire) => Box::new(wire.clone().attach(stream)),
            None => Box::new(stream),
        };
        Session { stream, peer, lost }
    }
}

impl Carrier for ShapedTls {
    type Raw = <Tls as Carrier>::Raw;
    type Stream = Box<dyn Stream>;

    async fn accept(&self) -> io::Result<(Self::Raw, String)> {
        self.tls.accept().await.inspect_err(|error| self.report("accept a connection", error))
    }

    async fn greet(&self, raw: Self::Raw) -> io::Result<Option<Session<Self::Stream>>> {
        Ok(self.tls.greet(raw).await?.map(|session| self.shaped(session)))
    }

    async fn dial(&self, peer: NodeId, address: &str) -> io::Result<Session<Self::Stream>> {
        let mut acceptors = self.links.nodes[peer.0 as usize].acceptors.subscribe();
        let session = tokio::select! {
            biased;
            // The port of a node that is down still listens, so the system would not refuse the connection.
            _ = acceptors.wait_for(|count| *count == 0) => return Err(io::ErrorKind::ConnectionRefused.into()),
            session = self.connect(peer, address) => session,
        };
        Ok(self.shaped(session.inspect_err(|error| self.report("connect to another node", error))?))
    }
}

impl Drop for ShapedTls {
    fn drop(&mut self) {
        self.links.nodes[self.me.0 as usize].acceptors.send_modify(|count| *count -= 1);
    }
}

/// Whether the error of a socket has another cause than a crash of the node at its other end.
fn is_of_machine(error: &io::Error) -> bool {
    // macOS gives the last two for an option and a write on a connection that is being reset.
    const OF_PEER: [Errno; 6] =
        [Errno::CONNRESET, Errno::CONNABORTED, Errno::NOTCONN, Errno::PIPE, Errno::INVAL, Errno::PROTOTYPE];
    Errno::from_io_error(error).is_some_and(|code| !OF_PEER.contains(&code))
}
