//! Short messages between the processes of two members, on the control lane. No protocol sees them.
//!
//! A process that takes signals names its *instance* in its hello: a random number, which tells two processes of one node apart.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use seedbed_contract::{Lane, NodeId};
use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, watch};

use super::control::{self, SIGNAL};
use super::peers::{Peer, Peers};
use crate::identity::ADDRESS_MAX;

/// Signals that may wait for one peer, and requests that may wait for this node. Further ones are dropped.
const QUEUE_MAX: usize = 256;
/// A process that does not answer a probe in this time loses its place to another process of its node.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);
/// How long the status reports a duplicate.
const DUPLICATE_REPORT_TTL: Duration = Duration::from_secs(60);

/// Matches a callback with its request.
pub(crate) type CallbackTicket = [u8; 16];

#[derive(Debug, Deserialize, Serialize)]
enum Signal {
    /// Asks the receiver to open a connection to the sender.
    CallBack(CallbackTicket),
    /// Asks for [`Signal::Alive`].
    Probe,
    Alive,
    /// The sender has refused a second process of this node.
    Duplicate {
        node: NodeId,
        address: String,
    },
}

/// What signals leave for the user of the link to do.
#[derive(Debug)]
pub(crate) enum SignalRequest {
    CallBack { peer: NodeId, ticket: CallbackTicket },
    ReportDuplicate { node: NodeId, address: String },
}

/// The signals of one peer.
#[derive(Debug, Default)]
pub(super) struct PeerSignals {
    queue: Mutex<Vec<Signal>>,
    /// The instance at the other end of the control lane, while that is connected and takes signals.
    instance: watch::Sender<Option<u64>>,
    /// Changes with each answer to a probe.
    probe_answers: watch::Sender<()>,
}

/// This process as a receiver of signals.
pub(super) struct SignalReceiver {
    instance: u64,
    requests: mpsc::Sender<SignalRequest>,
    duplicates: BTreeMap<NodeId, Duplicate>,
}

struct Duplicate {
    address: String,
    seen_at: Instant,
}

impl PeerSignals {
    /// A connection of the control lane has begun or ended. What waits was meant for the one before.
    pub(super) fn reset(&self, instance: Option<u64>) {
        self.queue().clear();
        self.instance.send_replace(instance);
    }

    /// Appends the frames of all waiting signals.
    pub(super) fn drain_into(&self, out: &mut Vec<u8>) {
        for signal in self.queue().drain(..) {
            control::encode(SIGNAL, &signal, out);
        }
    }

    fn queue(&self) -> MutexGuard<'_, Vec<Signal>> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Peer {
    fn send_signal(&self, signal: Signal) {
        let mut queue = self.signals.queue();
        if self.signals.instance.borrow().is_some() && queue.len() < QUEUE_MAX {
            queue.push(signal);
            self.lane(Lane::Control).outbox.wake_writer.notify_one();
        }
    }

    /// Whether another process of this peer is connected, and still runs. The connection alone does not prove that, because
    /// it outlasts a power failure by some seconds.
    pub(super) async fn has_other_process(&self, newcomer: Option<u64>) -> bool {
        let mut instances = self.signals.instance.subscribe();
        let connected = *instances.borrow_and_update();
        if connected.is_none() || connected == newcomer {
            return false;
        }
        let mut probe_answers = self.signals.probe_answers.subscribe();
        self.send_signal(Signal::Probe);
        tokio::select! {
            biased;
            _ = instances.changed() => false,
            _ = probe_answers.changed() => true,
            () = tokio::time::sleep(PROBE_TIMEOUT) => false,
        }
    }
}

impl Peers {
    /// Lets the connections that begin from now on carry signals.
    pub(crate) fn enable_signals(&self, instance: u64) -> mpsc::Receiver<SignalRequest> {
        let (requests, received) = mpsc::channel(QUEUE_MAX);
        *self.signal_receiver() = Some(SignalReceiver { instance, requests, duplicates: BTreeMap::new() });
        received
    }

    pub(super) fn instance(&self) -> Option<u64> {
        self.signal_receiver().as_ref().map(|receiver| receiver.instance)
    }

    pub(super) fn on_signal(&self, from: &Peer, body: &[u8]) {
        match postcard::from_bytes(body) {
            Ok(Signal::CallBack(ticket)) => {
                if let Some(receiver) = &*self.signal_receiver() {
                    // If too many wait, the peer's request times out.
                    let _ = receiver.requests.try_send(SignalRequest::CallBack { peer: from.node, ticket });
                }
            }
            Ok(Signal::Probe) => from.send_signal(Signal::Alive),
            Ok(Signal::Alive) => from.signals.probe_answers.send_replace(()),
            Ok(Signal::Duplicate { node, address }) => self.record_duplicate(node, address),
            // A later version may have more signals.
            Err(_) => {}
        }
    }

    /// Whether the peer is connected, and takes signals.
    pub(crate) fn can_signal(&self, node: NodeId) -> bool {
        self.find(node).is_some_and(|peer| peer.signals.instance.borrow().is_some())
    }

    /// Returns once [`can_signal`](Self::can_signal) holds; never for a node that is not a peer.
    pub(crate) async fn until_can_signal(&self, node: NodeId) {
        let Some(peer) = self.find(node) else { return std::future::pending().await };
        // The peer holds the sender.
        let _ = peer.signals.instance.subscribe().wait_for(Option::is_some).await;
    }

    /// Asks the peer for a callback. Returns when the control lane is lost, and the request perhaps with it.
    pub(crate) async fn request_callback(&self, node: NodeId, ticket: CallbackTicket) {
        let Some(peer) = self.find(node) else { return };
        let mut instances = peer.signals.instance.subscribe();
        if instances.borrow_and_update().is_some() {
            peer.send_signal(Signal::CallBack(ticket));
            let _ = instances.changed().await;
        }
    }

    /// Whether this instance is a second running process of its node. If so, all peers hear of it, including the first process.
    pub(crate) async fn detect_duplicate(&self, node: NodeId, instance: u64, address: &str) -> bool {
        let Some(peer) = self.find(node) else { return false };
        let is_duplicate = peer.has_other_process(Some(instance)).await;
        if is_duplicate && address.len() <= ADDRESS_MAX {
            self.record_duplicate(node, address.into());
            for peer in self.nodes().into_iter().filter_map(|node| self.find(node)) {
                peer.send_signal(Signal::Duplicate { node, address: address.into() });
            }
        }
        is_duplicate
    }

    fn record_duplicate(&self, node: NodeId, address: String) {
        if node != self.me() && self.find(node).is_none() {
            return;
        }
        // It goes into logs and onto terminals.
        let address = address.escape_debug().to_string();
        let is_new = self.recent_duplicate(node).is_none();
        let Some(receiver) = &mut *self.signal_receiver() else { return };
        receiver.duplicates.insert(node, Duplicate { address: address.clone(), seen_at: Instant::now() });
        if is_new {
            let _ = receiver.requests.try_send(SignalRequest::ReportDuplicate { node, address });
        }
    }

    /// The address of a second process of this node that was refused in the last minute.
    pub(crate) fn recent_duplicate(&self, node: NodeId) -> Option<String> {
        let receiver = self.signal_receiver();
        let duplicate = receiver.as_ref()?.duplicates.get(&node)?;
        (duplicate.seen_at.elapsed() < DUPLICATE_REPORT_TTL).then(|| duplicate.address.clone())
    }
}
