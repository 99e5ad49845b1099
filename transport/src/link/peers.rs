//! The peers of a link, and the state of their lanes.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::{AtomicU16, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use seedbed_contract::{Lane, NodeId};
use tokio::sync::{mpsc, watch};

use super::control::SUMMARY_MAX;
use super::events::DisconnectReason;
use super::hello::{Hello, ServiceVersions};
use super::outbox::Outbox;
use super::signals::{PeerSignals, SignalReceiver};
use super::window::WindowAccount;

/// The peers of a link, which may be added and removed while it runs. Clones share the same table.
#[derive(Clone)]
pub struct Peers(Arc<PeerTable>);

struct PeerTable {
    me: NodeId,
    peers: Mutex<BTreeMap<NodeId, Arc<Peer>>>,
    /// The channel that hands newly added peers to the task that dials.
    new_peers: mpsc::UnboundedSender<Arc<Peer>>,
    /// The summary of its own state that this node sends to all peers.
    summary: Mutex<Arc<[u8]>>,
    summary_version: AtomicU64,
    /// The oldest protocol version that peers may speak. The limit in the configuration applies as well.
    oldest_version: AtomicU16,
    /// The services of this node, if it is a node of a cloud.
    services: Mutex<Vec<ServiceVersions>>,
    signal_receiver: Mutex<Option<SignalReceiver>>,
}

impl Peers {
    pub(super) fn new(
        me: NodeId,
        services: Vec<ServiceVersions>,
        new_peers: mpsc::UnboundedSender<Arc<Peer>>,
    ) -> Self {
        Self(Arc::new(PeerTable {
            me,
            peers: Mutex::default(),
            new_peers,
            summary: Mutex::new([].into()),
            summary_version: AtomicU64::new(0),
            oldest_version: AtomicU16::new(0),
            services: Mutex::new(services),
            signal_receiver: Mutex::default(),
        }))
    }

    /// Adds a peer, or changes its address (host and port). Either of two nodes dials, so at least one of them needs the address of the
    /// other. Existing connections stay open.
    pub fn insert(&self, node: NodeId, address: Option<String>) {
        if node == self.0.me {
            return;
        }
        let mut peers = self.lock();
        if let Some(peer) = peers.get(&node) {
            if *peer.address.borrow() != address {
                peer.address.send_replace(address);
            }
            return;
        }
        let peer = Arc::new(Peer::new(node, address));
        peers.insert(node, Arc::clone(&peer));
        // Nobody listens once the link is closed.
        let _ = self.0.new_peers.send(peer);
    }

    /// Forgets a peer and ends its connections.
    pub fn remove(&self, node: NodeId) {
        if let Some(peer) = self.lock().remove(&node) {
            peer.disconnect_for_good(&DisconnectReason::Removed);
        }
    }

    /// Whether both lanes to a peer are connected.
    #[must_use]
    pub fn is_connected(&self, node: NodeId) -> bool {
        self.find(node).is_some_and(|peer| peer.lanes.iter().all(|lane| lane.outbox.is_open()))
    }

    /// Lists the reachable peers whose bulk lane is down or accepts no data of some service, each with the duration of that stall. Any busy
    /// peer may be listed for a moment.
    pub fn bulk_lane_stall_times(&self) -> Vec<(NodeId, Duration)> {
        let stalled = |peer: &Arc<Peer>| {
            let control = &peer.lane(Lane::Control).outbox;
            let bulk = &peer.lane(Lane::Bulk).outbox;
            let time = if bulk.is_open() { bulk.longest_stall()? } else { bulk.time_since_open_or_close() };
            control.is_open().then(|| (peer.node, time.min(control.time_since_open_or_close())))
        };
        self.lock().values().filter_map(stalled).collect()
    }

    /// All peers, in ascending order.
    #[must_use]
    pub fn nodes(&self) -> Vec<NodeId> {
        self.lock().keys().copied().collect()
    }

    /// Sends a summary of this node's state to all peers, at once and whenever they connect. A summary longer than
    /// [`SUMMARY_MAX`](super::SUMMARY_MAX) is ignored.
    pub fn tell_summary(&self, summary: &[u8]) {
        let mut current = self.0.summary.lock().unwrap_or_else(PoisonError::into_inner);
        if summary.len() > SUMMARY_MAX || **current == *summary {
            return;
        }
        *current = summary.into();
        drop(current);
        self.0.summary_version.fetch_add(1, Relaxed);
        self.lock().values().for_each(|peer| peer.lane(Lane::Control).outbox.wake_writer.notify_one());
    }

    pub(super) fn summary_version(&self) -> u64 {
        self.0.summary_version.load(Relaxed)
    }

    pub(super) fn summary(&self) -> Arc<[u8]> {
        self.0.summary.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The latest summary that each peer has sent.
    #[must_use]
    pub fn summaries(&self) -> BTreeMap<NodeId, Arc<[u8]>> {
        let known = |(node, peer): (&NodeId, &Arc<Peer>)| {
            let summary = peer.summary.lock().unwrap_or_else(PoisonError::into_inner).clone()?;
            Some((*node, summary))
        };
        self.lock().iter().filter_map(known).collect()
    }

    /// Refuses new connections of peers that support only versions older than `version` of this [protocol](super::Link::protocol).
    pub fn require(&self, protocol: u16, version: u16) {
        match self.services().iter_mut().find(|service| service.protocol == protocol) {
            Some(service) => service.oldest = service.oldest.max(version),
            None => drop(self.0.oldest_version.fetch_max(version, Relaxed)),
        }
    }

    pub(super) fn services(&self) -> MutexGuard<'_, Vec<ServiceVersions>> {
        self.0.services.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn me(&self) -> NodeId {
        self.0.me
    }

    pub(super) fn signal_receiver(&self) -> MutexGuard<'_, Option<SignalReceiver>> {
        self.0.signal_receiver.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn oldest_version(&self) -> u16 {
        self.0.oldest_version.load(Relaxed)
    }

    /// The version of a protocol that a peer runs, according to its latest hello.
    #[must_use]
    pub fn version_of(&self, node: NodeId, protocol: u16) -> Option<u16> {
        let hello = self.find(node)?.hello.lock().unwrap_or_else(PoisonError::into_inner).clone()?;
        let service = hello.services.iter().find(|service| service.protocol == protocol);
        if protocol == 0 { Some(hello.version) } else { service.map(|service| service.newest) }
    }

    /// The newest version of a protocol that all members can read, according to the hello of any peer.
    #[must_use]
    pub(crate) fn agreed_elsewhere(&self, protocol: u16) -> Option<u16> {
        let agreed = |peer: &Arc<Peer>| {
            let hello = peer.hello.lock().unwrap_or_else(PoisonError::into_inner).clone()?;
            let service = hello.services.iter().find(|service| service.protocol == protocol);
            if protocol == 0 { Some(hello.oldest) } else { service.map(|service| service.oldest) }
        };
        self.lock().values().filter_map(agreed).max()
    }

    pub(super) fn find(&self, node: NodeId) -> Option<Arc<Peer>> {
        self.lock().get(&node).cloned()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<NodeId, Arc<Peer>>> {
        self.0.peers.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for Peers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.nodes()).finish()
    }
}

#[derive(Debug)]
pub(super) struct Peer {
    pub(super) node: NodeId,
    pub(super) address: watch::Sender<Option<String>>,
    lanes: [LaneState; 2],
    state: Mutex<Reachability>,
    pub(super) hello: Mutex<Option<Hello>>,
    pub(super) summary: Mutex<Option<Arc<[u8]>>>,
    pub(super) signals: PeerSignals,
}

#[derive(Debug)]
pub(super) struct LaneState {
    pub(super) outbox: Outbox,
    /// The window accounts of the lane's connection, and of earlier connections whose frames the node still holds.
    pub(super) accounts: Mutex<Vec<Weak<WindowAccount>>>,
    pub(super) epochs: watch::Sender<Epoch>,
    /// The lock that the lane's connection holds, so that there is one at a time.
    pub(super) connection_lock: tokio::sync::Mutex<()>,
    /// A reference count of the preferred connections: each one that the node with the lower id has dialled holds a clone until it ends.
    pub(super) precedence: Arc<()>,
}

/// The generation of a lane's newest connection. All connections with lower numbers must end.
#[derive(Clone, Debug)]
pub(super) struct Epoch {
    pub(super) number: u64,
    /// Why the previous connection must end.
    pub(super) why: DisconnectReason,
}

/// Which lanes of a peer are up, and whether the peer has been reported as up to the user of the link.
#[derive(Debug, Default)]
struct Reachability {
    is_up: [bool; 2],
    is_reported_up: bool,
}

impl Peer {
    fn new(node: NodeId, address: Option<String>) -> Self {
        let lane = || LaneState {
            outbox: Outbox::default(),
            accounts: Mutex::default(),
            epochs: watch::Sender::new(Epoch { number: 0, why: DisconnectReason::Replaced }),
            connection_lock: tokio::sync::Mutex::default(),
            precedence: Arc::default(),
        };
        Self {
            node,
            address: watch::Sender::new(address),
            lanes: [lane(), lane()],
            state: Mutex::default(),
            hello: Mutex::default(),
            summary: Mutex::default(),
            signals: PeerSignals::default(),
        }
    }

    pub(super) fn lane(&self, lane: Lane) -> &LaneState {
        &self.lanes[lane as usize]
    }

    /// Forgets the peer's address, so that it is not dialled again, and ends its connections.
    pub(super) fn disconnect_for_good(&self, why: &DisconnectReason) {
        self.address.send_replace(None);
        self.hang_up(why);
    }

    pub(super) fn hang_up(&self, why: &DisconnectReason) {
        for lane in &self.lanes {
            lane.advance_epoch(why.clone());
        }
    }

    /// Records that a lane came up or went down, and calls `notify` if that changes the peer's reachability. A peer is up once both lanes
    /// are, and down once its control lane is. `notify` is called under the lock, so that the changes stay in order.
    pub(super) fn set_lane_up(&self, lane: Lane, is_up: bool, notify: impl FnOnce(bool)) {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        state.is_up[lane as usize] = is_up;
        let both = state.is_up == [true; 2];
        let has_changed = if state.is_reported_up { !state.is_up[Lane::Control as usize] } else { both };
        if has_changed {
            state.is_reported_up = both;
            notify(both);
        }
    }
}

impl LaneState {
    pub(super) fn has_connection(&self) -> bool {
        self.connection_lock.try_lock().is_err()
    }

    /// Whether a connection that the node with the lower id has dialled holds the lane, or is about to get it.
    pub(super) fn has_preferred_connection(&self) -> bool {
        Arc::strong_count(&self.precedence) > 1
    }

    /// Starts a new epoch, which ends the lane's current connection. Returns its number, or `None` if the peer has been removed.
    pub(super) fn advance_epoch(&self, why: DisconnectReason) -> Option<u64> {
        let mut next = None;
        self.epochs.send_if_modified(|epoch| {
            if epoch.why == DisconnectReason::Removed {
                return false;
            }
            let number = epoch.number + 1;
            *epoch = Epoch { number, why };
            next = Some(number);
            true
        });
        next
    }
}
