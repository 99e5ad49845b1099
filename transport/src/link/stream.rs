//! The link over byte streams, which TCP, TLS and in-memory pipes share.
//!
//! ```no_run
//! # use std::sync::Arc;
//! # use seedbed_contract::{Life, NodeId};
//! # use seedbed_transport::Limits;
//! # use seedbed_transport::link::{Config, StreamLink, tcp::Tcp};
//! # async fn example() -> std::io::Result<()> {
//! let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
//! let config = Config {
//!     me: NodeId(0),
//!     life: Life(0),
//!     cluster: "demo".into(),
//!     protocol: "raft".into(),
//!     version: 1,
//!     oldest: 1,
//!     limits: Limits::default(),
//!     bulk_runtime: None,
//! };
//! let link = StreamLink::start(config, Tcp::new(listener), Arc::new(()));
//! link.peers().insert(NodeId(1), Some("127.0.0.1:7001".into()));
//! # Ok(()) }
//! ```
//!
//! Each peer has two connections, one for each lane, so that no blob is ever ahead of a heartbeat. Either node dials. Outgoing frames are
//! queued in an [outbox](super::outbox) per lane, and one task per connection reads and writes.

use std::collections::BTreeMap;
use std::fmt;
use std::future::{self, Future};
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use seedbed_contract::{Lane, Life, NodeId};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};

use super::benign_failure::{EventsAdapter, MemberEvents};
use super::counters::{Count, Counters};
use super::events::{DisconnectReason, Events};
use super::peers::{Peer, Peers};
use super::{Incoming, Link, SendError, ServiceVersions, connect, frame_head};
use crate::Limits;
use crate::task::BoxFuture;

/// A source of byte streams, such as TCP or TLS. It also determines how their ends authenticate.
pub trait Carrier: Send + Sync + 'static {
    /// An accepted connection that is not authenticated yet.
    type Raw: Send + 'static;
    /// A connection whose other end is authenticated, as far as this carrier can do that.
    type Stream: AsyncRead + AsyncWrite + Send + Unpin + 'static;

    /// Waits for an incoming connection, and returns it with the caller's address.
    fn accept(&self) -> impl Future<Output = io::Result<(Self::Raw, String)>> + Send;

    /// Authenticates an accepted connection. Returns `None` if the connection has another purpose, and was handled elsewhere.
    fn greet(&self, raw: Self::Raw)
    -> impl Future<Output = io::Result<Option<Session<Self::Stream>>>> + Send;

    /// Connects with a peer.
    fn dial(
        &self,
        peer: NodeId,
        address: &str,
    ) -> impl Future<Output = io::Result<Session<Self::Stream>>> + Send;
}

/// A byte stream, and the identity of its other end.
pub struct Session<S> {
    /// The byte stream of the connection.
    pub stream: S,
    /// The node at the other end, if it is authenticated.
    pub peer: Option<NodeId>,
    /// A future that completes when the peer's authentication becomes invalid. The connection then ends.
    pub lost: Pin<Box<dyn Future<Output = ()> + Send>>,
}

impl<S> Session<S> {
    /// Creates an unauthenticated session, in which the identity in the peer's hello is trusted.
    pub(crate) fn unproved(stream: S) -> Self {
        Self { stream, peer: None, lost: Box::pin(future::pending()) }
    }
}

impl<S> fmt::Debug for Session<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Session").field("peer", &self.peer).finish_non_exhaustive()
    }
}

/// The configuration of a link: this node's identity, protocol and limits.
#[derive(Clone, Debug)]
pub struct Config {
    /// The id of this node.
    pub me: NodeId,
    /// The current life (incarnation) of this node.
    pub life: Life,
    /// The name of this node's cluster. Nodes of other clusters are refused. It must be short, to fit into a hello of 1 KiB.
    pub cluster: String,
    /// The name of the protocol that this node runs. Nodes with other protocols are refused. It must also fit into the hello.
    pub protocol: String,
    /// The version of the protocol that this node runs.
    pub version: u16,
    /// The oldest protocol version with which this node works. Nodes of earlier versions are refused.
    pub oldest: u16,
    /// The size limits and timeouts of the link.
    pub limits: Limits,
    /// The runtime for connections of the bulk lane: see [`BulkRuntime`](super::BulkRuntime). With `None`, they use the link's runtime.
    pub bulk_runtime: Option<tokio::runtime::Handle>,
}

/// Maximum number of queued reachability changes, which have no flow control. Beyond it, the connections wait.
const INBOX_PERMITS: usize = 64;
const UNSHARED_LINK_SERVICE_NUMBER: u16 = 0;
const CONSECUTIVE_CONTROL_INPUTS_MAX: u32 = 16;

/// A link over byte streams.
pub struct StreamLink {
    shared: Arc<LinkState>,
    /// The unflushed frames for each peer. It also caches the peers, so that sending takes no lock.
    outgoing: BTreeMap<NodeId, SendBuffers>,
    unflushed: Vec<(NodeId, Lane)>,
    control: mpsc::UnboundedReceiver<QueuedIncoming>,
    bulk: mpsc::UnboundedReceiver<Incoming>,
    control_streak: u32,
    stage: watch::Sender<ShutdownStage>,
    /// A channel that closes once every task of the link has ended.
    tasks: mpsc::Receiver<()>,
}

struct SendBuffers {
    peer: Arc<Peer>,
    lanes: [Vec<u8>; 2],
}

pub(super) struct LinkState {
    pub(super) config: Config,
    pub(super) peers: Peers,
    pub(super) counters: Arc<Counters>,
    pub(super) events: Arc<dyn MemberEvents>,
    /// The queue of control frames and reachability changes. Each entry holds a part of a window or a permit, which bounds the queue.
    pub(super) control_inbox: mpsc::UnboundedSender<QueuedIncoming>,
    permits: Arc<Semaphore>,
    /// The queue of received bulk frames. Only windows bound it.
    pub(super) bulk_inbox: mpsc::UnboundedSender<Incoming>,
    pub(super) stage: watch::Receiver<ShutdownStage>,
}

/// An input that is queued for the user of a link, with the permit that it holds until it is received.
pub(super) type QueuedIncoming = (Incoming, Option<OwnedSemaphorePermit>);

impl LinkState {
    /// Waits for one of the [`INBOX_PERMITS`]. Returns `None` once the link is closed.
    pub(super) async fn acquire_permit(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.permits).acquire_owned().await.ok()
    }
}

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum ShutdownStage {
    Open,
    /// Outboxes may still drain, but no new connection begins.
    Closing,
    /// All connections end at once.
    Closed,
}

impl StreamLink {
    /// Starts to accept connections, and to dial peers as they are added; see [`Self::peers`].
    ///
    /// # Panics
    /// Outside of a tokio runtime.
    #[must_use]
    pub fn start<C: Carrier>(config: Config, carrier: C, events: Arc<dyn Events>) -> Self {
        Self::with_services(config, Vec::new(), carrier, events)
    }

    /// Starts a link like [`Self::start`], for a node whose services share it: see [`Multiplexer`](super::Multiplexer).
    #[must_use]
    pub fn with_services<C: Carrier>(
        config: Config,
        services: Vec<ServiceVersions>,
        carrier: C,
        events: Arc<dyn Events>,
    ) -> Self {
        Self::with_member_events(config, services, carrier, Arc::new(EventsAdapter(events)))
    }

    pub(crate) fn with_member_events<C: Carrier>(
        config: Config,
        services: Vec<ServiceVersions>,
        carrier: C,
        events: Arc<dyn MemberEvents>,
    ) -> Self {
        let (peer_sender, new_peers) = mpsc::unbounded_channel();
        let (control_in, control) = mpsc::unbounded_channel();
        let (bulk_in, bulk) = mpsc::unbounded_channel();
        let (stage, stages) = watch::channel(ShutdownStage::Open);
        let (running, tasks) = mpsc::channel(1);
        let shared = Arc::new(LinkState {
            peers: Peers::new(config.me, services, peer_sender),
            counters: Arc::default(),
            config,
            events,
            control_inbox: control_in,
            permits: Arc::new(Semaphore::new(INBOX_PERMITS)),
            bulk_inbox: bulk_in,
            stage: stages,
        });
        connect::spawn_tasks(Arc::clone(&shared), Arc::new(carrier), new_peers, running);
        Self {
            shared,
            outgoing: BTreeMap::new(),
            unflushed: Vec::new(),
            control,
            bulk,
            control_streak: 0,
            stage,
            tasks,
        }
    }

    /// A handle to the link's peers, by which they are added and removed.
    #[must_use]
    pub fn peers(&self) -> Peers {
        self.shared.peers.clone()
    }

    /// The link's counters of traffic and failures.
    #[must_use]
    pub fn counters(&self) -> Arc<Counters> {
        Arc::clone(&self.shared.counters)
    }

    /// The send buffers for a peer, or `None` if this lane is not connected.
    fn send_buffers(&mut self, to: NodeId, lane: Lane) -> Option<&mut SendBuffers> {
        let is_open = |outgoing: &SendBuffers| outgoing.peer.lane(lane).outbox.is_open();
        if !self.outgoing.get(&to).is_some_and(is_open) {
            self.refresh_peer(to);
        }
        self.outgoing.get_mut(&to).filter(|outgoing| is_open(outgoing))
    }

    /// Updates the cached peer from the peer table. A peer that was removed and added again is a different [`Peer`].
    #[cold]
    fn refresh_peer(&mut self, to: NodeId) {
        match (self.shared.peers.find(to), self.outgoing.get(&to)) {
            (Some(peer), Some(known)) if Arc::ptr_eq(&peer, &known.peer) => {}
            (Some(peer), _) => {
                self.outgoing.insert(to, SendBuffers { peer, lanes: Default::default() });
            }
            (None, _) => {
                self.outgoing.remove(&to);
            }
        }
    }

    fn refuse_send(&self, count: Count, refused: SendError) -> Result<(), SendError> {
        self.shared.counters.increment(count);
        Err(refused)
    }
}

impl Link for StreamLink {
    fn send(&mut self, to: NodeId, lane: Lane, write: &mut dyn FnMut(&mut Vec<u8>)) -> Result<(), SendError> {
        let limits = &self.shared.config.limits;
        let frame_max = frame_max(limits, lane);
        let limit = frame_max.max(limits.outbox_max.0 as usize);
        let Some(outgoing) = self.send_buffers(to, lane) else {
            return self.refuse_send(Count::DroppedUnconnected, SendError::Unconnected);
        };
        let outbox = &outgoing.peer.lane(lane).outbox;
        let buffer = &mut outgoing.lanes[lane as usize];
        // The limit applies to each service. While the total stays below it, there is no need to lock the outbox and count by service.
        let is_over_limit = buffer.len() + outbox.queued_bytes() >= limit;
        if is_over_limit && !buffer.is_empty() {
            self.flush();
            return self.send(to, lane, write);
        }
        let is_full = |service| is_over_limit && outbox.queued_bytes_of(service) >= limit;
        if is_full(UNSHARED_LINK_SERVICE_NUMBER) {
            return self.refuse_send(Count::DroppedFull, SendError::Full);
        }
        let start = buffer.len();
        write(buffer);
        let fits = are_whole_frames(&buffer[start..], frame_max);
        if !fits {
            buffer.truncate(start);
            return self.refuse_send(Count::DroppedTooLong, SendError::TooLong);
        }
        if is_over_limit && frame_head::parse_all(&buffer[start..]).any(|head| is_full(head.service)) {
            buffer.truncate(start);
            return self.refuse_send(Count::DroppedFull, SendError::Full);
        }
        if start == 0 && !buffer.is_empty() {
            self.unflushed.push((to, lane));
        }
        Ok(())
    }

    fn flush(&mut self) {
        while let Some((to, lane)) = self.unflushed.pop() {
            let Some(outgoing) = self.outgoing.get_mut(&to) else { continue };
            let buffer = &mut outgoing.lanes[lane as usize];
            let length = buffer.len();
            if !outgoing.peer.lane(lane).outbox.push(buffer) {
                self.shared.counters.add(Count::BytesLost, length as u64);
            }
        }
    }

    fn poll_receive(&mut self, cx: &mut Context<'_>) -> Poll<Option<Incoming>> {
        if self.control_streak >= CONSECUTIVE_CONTROL_INPUTS_MAX {
            self.control_streak = 0;
            if let Ok(frames) = self.bulk.try_recv() {
                return Poll::Ready(Some(frames));
            }
        }
        if let Poll::Ready(incoming) = self.control.poll_recv(cx) {
            self.control_streak += 1;
            return Poll::Ready(incoming.map(|(incoming, _permit)| incoming));
        }
        self.bulk.poll_recv(cx)
    }

    fn hang_up(&mut self, peer: NodeId) {
        if let Some(peer) = self.shared.peers.find(peer) {
            peer.hang_up(&DisconnectReason::HungUp);
        }
    }

    fn close(mut self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            self.flush();
            self.stage.send_replace(ShutdownStage::Closing);
            // Received frames are of no use any more, and must not keep readers waiting.
            self.shared.permits.close();
            self.control.close();
            self.bulk.close();
            let stop = self.shared.config.limits.stop.into();
            if tokio::time::timeout(stop, self.tasks.recv()).await.is_err() {
                self.stage.send_replace(ShutdownStage::Closed);
                self.tasks.recv().await;
            }
        })
    }
}

impl fmt::Debug for StreamLink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StreamLink")
            .field("config", &self.shared.config)
            .field("peers", &self.shared.peers)
            .field("counters", &self.shared.counters)
            .finish_non_exhaustive()
    }
}

pub(super) fn frame_max(limits: &Limits, lane: Lane) -> usize {
    match lane {
        Lane::Control => limits.control_frame_max.0 as usize,
        Lane::Bulk => limits.bulk_frame_max.0 as usize,
    }
}

/// Whether `bytes` consists of whole frames of at most `frame_max` bytes each. Only their lengths are checked.
fn are_whole_frames(bytes: &[u8], frame_max: usize) -> bool {
    frame_head::parse_all(bytes).map(|head| head.size).take_while(|&size| size <= frame_max).sum::<usize>()
        == bytes.len()
}
