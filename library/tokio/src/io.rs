//! The network and the disk, as tasks use them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use seedbed_library::library::{Io, NodeId, decode, encode};
use tokio::sync::oneshot;

/// The timers that fire when a sync has ended.
pub(crate) const SYNCED: &str = "synced";

/// A message between two nodes.
pub(crate) struct Packet {
    pub(crate) is_response: bool,
    /// The number of the call.
    pub(crate) number: u64,
    pub(crate) bytes: Vec<u8>,
}

impl Packet {
    pub(crate) fn encode(&self) -> Vec<u8> {
        encode(&(self.is_response, self.number, &self.bytes))
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        decode(bytes).map(|(is_response, number, bytes)| Self { is_response, number, bytes })
    }
}

type Act = Box<dyn FnOnce(&mut Io) + Send>;

/// Gives tasks the network and the disk of their node. Clones stand for the same node.
#[derive(Clone)]
pub struct AsyncIo {
    /// The number of this node, from 0.
    pub me: NodeId,
    /// The number of nodes.
    pub nodes: u32,
    shared: Arc<Mutex<Shared>>,
}

struct Shared {
    /// What tasks want to do with the [`Io`] of this step.
    acts: Vec<Act>,
    /// The tasks that wait for a response or a sync, by its number.
    waiting: BTreeMap<u64, oneshot::Sender<Vec<u8>>>,
    next_number: u64,
}

impl std::fmt::Debug for AsyncIo {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("AsyncIo").field("me", &self.me).finish_non_exhaustive()
    }
}

impl AsyncIo {
    pub(crate) fn new(io: &mut Io) -> Self {
        // Each life begins elsewhere, so that it takes no response for an earlier one.
        let shared =
            Shared { acts: Vec::new(), waiting: BTreeMap::new(), next_number: io.below(u64::MAX / 2) };
        Self { me: io.me, nodes: io.nodes, shared: Arc::new(Mutex::new(shared)) }
    }

    /// Does something with the [`Io`] at the end of this step, in the order of the calls: `with(|io| io.write(record))`.
    pub fn with(&self, act: impl FnOnce(&mut Io) + Send + 'static) {
        self.lock().acts.push(Box::new(act));
    }

    /// Sends a request to another node now, and waits for its response. The network may lose either, so set a timeout.
    pub fn call(&self, to: NodeId, request: Vec<u8>) -> impl Future<Output = Vec<u8>> + Send + Sync + use<> {
        let (number, response) = self.wait();
        self.with(move |io| io.send_now(to, Packet { is_response: false, number, bytes: request }.encode()));
        response
    }

    /// Begins a sync of all records so far now, and waits for its end.
    pub fn sync(&self) -> impl Future<Output = ()> + Send + Sync + use<> {
        let (number, end) = self.wait();
        self.with(move |io| io.set_after_sync((SYNCED, number)));
        async { drop(end.await) }
    }

    fn wait(&self) -> (u64, impl Future<Output = Vec<u8>> + Send + Sync + use<>) {
        let ((sender, receiver), mut shared) = (oneshot::channel(), self.lock());
        let number = shared.next_number;
        shared.next_number += 1;
        // Tasks give up on lost messages. Forgetting those now and then keeps the memory bounded.
        if number.is_multiple_of(shared.waiting.len().next_power_of_two() as u64) {
            shared.waiting.retain(|_, sender| !sender.is_closed());
        }
        shared.waiting.insert(number, sender);
        (number, async {
            match receiver.await {
                Ok(bytes) => bytes,
                // The life is over.
                Err(_) => std::future::pending().await,
            }
        })
    }

    /// Wakes the task that waits under this number, if it still does.
    pub(crate) fn wake(&self, number: u64, bytes: Vec<u8>) {
        let waiting = self.lock().waiting.remove(&number);
        let _ = waiting.map(|sender| sender.send(bytes));
    }

    pub(crate) fn carry_out(&self, io: &mut Io) {
        let acts = std::mem::take(&mut self.lock().acts);
        acts.into_iter().for_each(|act| act(io));
    }

    fn lock(&self) -> MutexGuard<'_, Shared> {
        self.shared.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
