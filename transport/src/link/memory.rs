//! Links within one process, for tests: the ordinary stream link over in-memory pipes, which can be cut.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use seedbed_contract::NodeId;
use tokio::io::DuplexStream;
use tokio::sync::{mpsc, watch};

use super::events::Events;
use super::stream::{Carrier, Config, Session, StreamLink};

/// The bytes that a pipe buffers before its writer waits.
const PIPE_CAPACITY: usize = 64 << 10;
const ACCEPT_BACKLOG: usize = 64;

/// A network within this process. Clones are the same network.
#[derive(Clone, Debug, Default)]
pub struct Net(Arc<NetState>);

#[derive(Debug, Default)]
struct NetState {
    listeners: Mutex<BTreeMap<NodeId, mpsc::Sender<IncomingPipe>>>,
    cuts: watch::Sender<BTreeSet<(NodeId, NodeId)>>,
}

/// A pipe, and the node that has dialled it.
type IncomingPipe = (DuplexStream, NodeId);

impl Net {
    /// Starts the link of a node, with these peers. An earlier link with the same node id gets no further incoming connections.
    ///
    /// # Panics
    /// Outside of a tokio runtime.
    #[must_use]
    pub fn join(
        &self,
        config: Config,
        peers: impl IntoIterator<Item = NodeId>,
        events: Arc<dyn Events>,
    ) -> StreamLink {
        let link = StreamLink::start(config.clone(), self.carrier(config.me), events);
        for peer in peers {
            link.peers().insert(peer, Some(peer.to_string()));
        }
        link
    }

    /// Registers a node in this network, and returns its carrier.
    #[must_use]
    pub fn carrier(&self, me: NodeId) -> Memory {
        let (listener, backlog) = mpsc::channel(ACCEPT_BACKLOG);
        self.listeners().insert(me, listener);
        Memory { net: self.clone(), me, backlog: tokio::sync::Mutex::new(backlog) }
    }

    /// Ends all connections between two nodes, and makes none until they are [healed](Self::heal).
    pub fn cut(&self, a: NodeId, b: NodeId) {
        self.0.cuts.send_modify(|cuts| {
            cuts.insert((a.min(b), a.max(b)));
        });
    }

    /// Lets two nodes connect again.
    pub fn heal(&self, a: NodeId, b: NodeId) {
        self.0.cuts.send_modify(|cuts| {
            cuts.remove(&(a.min(b), a.max(b)));
        });
    }

    fn listeners(&self) -> MutexGuard<'_, BTreeMap<NodeId, mpsc::Sender<IncomingPipe>>> {
        self.0.listeners.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn new_session(&self, stream: DuplexStream, a: NodeId, b: NodeId) -> Session<DuplexStream> {
        let mut cuts = self.0.cuts.subscribe();
        let lost = async move {
            // An error means that the network was dropped, which is not a cut.
            if cuts.wait_for(|cuts| cuts.contains(&(a.min(b), a.max(b)))).await.is_err() {
                std::future::pending::<()>().await;
            }
        };
        Session { stream, peer: Some(b), lost: Box::pin(lost) }
    }
}

/// Carries byte streams within this process.
#[derive(Debug)]
pub struct Memory {
    net: Net,
    me: NodeId,
    backlog: tokio::sync::Mutex<mpsc::Receiver<IncomingPipe>>,
}

impl Carrier for Memory {
    type Raw = IncomingPipe;
    type Stream = DuplexStream;

    async fn accept(&self) -> io::Result<(IncomingPipe, String)> {
        match self.backlog.lock().await.recv().await {
            Some(pipe) => {
                let from = pipe.1.to_string();
                Ok((pipe, from))
            }
            // A newer carrier has taken over this node id.
            None => std::future::pending().await,
        }
    }

    async fn greet(&self, (stream, from): IncomingPipe) -> io::Result<Option<Session<DuplexStream>>> {
        Ok(Some(self.net.new_session(stream, self.me, from)))
    }

    async fn dial(&self, peer: NodeId, _: &str) -> io::Result<Session<DuplexStream>> {
        let is_cut = self.net.0.cuts.borrow().contains(&(self.me.min(peer), self.me.max(peer)));
        let listener = self.net.listeners().get(&peer).cloned();
        let (here, there) = tokio::io::duplex(PIPE_CAPACITY);
        match listener {
            Some(listener) if !is_cut && listener.try_send((there, self.me)).is_ok() => {
                Ok(self.net.new_session(here, self.me, peer))
            }
            _ => Err(io::ErrorKind::ConnectionRefused.into()),
        }
    }
}
