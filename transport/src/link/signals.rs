//! Short messages between the processes of two members, on the control lane. No protocol sees them.
//!
//! A process that accepts signals names its *instance* in its hello: a random number, which tells two processes of one node apart.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use seedbed_contract::{Lane, NodeId};
use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, watch};

use super::control::{self, SIGNAL};
use super::peers::{Peer, Peers};
use crate::identity::ADDRESS_MAX;

/// Maximum number of queued signals for one peer, and of queued requests for this node. Further ones are dropped.
const QUEUE_MAX: usize = 256;
/// Timeout of a liveness probe. A process that does not answer in time is replaced by another process of its node.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);
const DUPLICATE_REPORT_TTL: Duration = Duration::from_secs(60);

/// A token that matches a callback with its request.
pub(crate) type CallbackTicket = [u8; 16];

#[derive(Debug, Deserialize, Serialize)]
enum Signal {
    /// Asks the receiver to open a connection to the sender.
    CallBack(CallbackTicket),
    /// Asks for [`Signal::Alive`].
    Probe,
    Alive,
    /// Reports that the sender has refused a second process of `node`.
    Duplicate {
        node: NodeId,
        address: String,
    },
}

/// A request to the user of the link that results from a received signal.
#[derive(Debug)]
pub(crate) enum SignalRequest {
    CallBack { peer: NodeId, ticket: CallbackTicket },
    ReportDuplicate { node: NodeId, address: String },
}

/// The outgoing signals for one peer, and the state needed to probe its process.
#[derive(Debug, Default)]
pub(super) struct PeerSignals {
    queue: Mutex<Vec<Signal>>,
    /// The instance id of the peer's process, while its control lane is connected and it accepts signals.
    instance: watch::Sender<Option<u64>>,
    /// A channel that changes with each answer to a probe.
    probe_answers: watch::Sender<()>,
}

/// The state with which this process receives signals.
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
    /// Sets the peer's instance id when a control connection begins or ends, and drops the signals queued for the old connection.
    pub(super) fn reset(&self, instance: Option<u64>) {
        self.queue().clear();
        self.instance.send_replace(instance);
    }

    pub(super) fn drain_into(&self, out: &mut Vec<u8>) {
        for signal in self.queue().drain(..) {
            control::push_frame(SIGNAL, &postcard::to_vec(&signal).expect("a signal serialises"), out);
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

    /// Probes whether a process of this peer other than `newcomer` is connected and still runs. The connection alone does not prove that,
    /// because it outlasts a power failure by some seconds.
    pub(super) async fn probe_for_duplicate_process(&self, newcomer: Option<u64>) -> bool {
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
    /// Enables signals on all later connections. Returns the channel on which their requests arrive.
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
                    // If the queue is full, the peer's request times out.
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

    /// Whether the peer is connected, and accepts signals.
    pub(crate) fn can_signal(&self, node: NodeId) -> bool {
        self.find(node).is_some_and(|peer| peer.signals.instance.borrow().is_some())
    }

    /// Returns once [`can_signal`](Self::can_signal) holds; never for a node that is not a peer.
    pub(crate) async fn until_can_signal(&self, node: NodeId) {
        let Some(peer) = self.find(node) else { return std::future::pending().await };
        // The peer holds the sender.
        let _ = peer.signals.instance.subscribe().wait_for(Option::is_some).await;
    }

    /// Asks the peer for a callback. Returns when the control connection is lost, since the request may be lost with it.
    pub(crate) async fn request_callback(&self, node: NodeId, ticket: CallbackTicket) {
        let Some(peer) = self.find(node) else { return };
        let mut instances = peer.signals.instance.subscribe();
        if instances.borrow_and_update().is_some() {
            peer.send_signal(Signal::CallBack(ticket));
            let _ = instances.changed().await;
        }
    }

    /// Probes whether `instance` is a second running process of `node`, and if so notifies all peers, including the first process.
    pub(crate) async fn detect_duplicate(&self, node: NodeId, instance: u64, address: &str) -> bool {
        let Some(peer) = self.find(node) else { return false };
        let is_duplicate = peer.probe_for_duplicate_process(Some(instance)).await;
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
        // The address is escaped because it goes into logs and onto terminals.
        let address = address.escape_debug().to_string();
        let is_new = self.recent_duplicate(node).is_none();
        let Some(receiver) = &mut *self.signal_receiver() else { return };
        receiver.duplicates.insert(node, Duplicate { address: address.clone(), seen_at: Instant::now() });
        if is_new {
            let _ = receiver.requests.try_send(SignalRequest::ReportDuplicate { node, address });
        }
    }

    /// The address of a second process of `node` that was refused in the last minute.
    pub(crate) fn recent_duplicate(&self, node: NodeId) -> Option<String> {
        let receiver = self.signal_receiver();
        let duplicate = receiver.as_ref()?.duplicates.get(&node)?;
        (duplicate.seen_at.elapsed() < DUPLICATE_REPORT_TTL).then(|| duplicate.address.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A full IPv6 address once exceeded the encoder's buffer, and the connection's writer panicked.
    #[test]
    fn a_duplicate_is_reported_with_the_longest_address() {
        let (signals, long) = (PeerSignals::default(), "a".repeat(ADDRESS_MAX));
        signals.queue().push(Signal::Duplicate { node: NodeId(u32::MAX), address: long.clone() });
        let mut bytes = Vec::new();
        signals.drain_into(&mut bytes);
        let signal = control::decode(control::parse_frame(&bytes).unwrap().body);
        assert!(matches!(signal, Some(Signal::Duplicate { address, .. }) if address == long));
    }
}
