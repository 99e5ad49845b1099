//! What the nodes of the cache exchange with each other, with clients and with their edges.

use std::sync::Arc;

use seedbed_contract::{Blob, Duration, Lane, NodeId, Wire, variant};
use seedbed_core_log::mesh::Packet;
use seedbed_core_log::{self as replication, Outcome};
use serde::{Deserialize, Serialize};

use super::{Answer, Entry, History, Purge, Query};

/// Between nodes.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Message {
    /// Of the log.
    Log(Box<replication::Message<Entry, Query, Answer>>),
    /// Heartbeats, and requests with their responses.
    Mesh(Box<Packet<Status, Header>>),
    /// A purge is committed: renew your lease.
    Renew,
}

impl From<Packet<Status, Header>> for Message {
    fn from(packet: Packet<Status, Header>) -> Self {
        Self::Mesh(Box::new(packet))
    }
}

impl Wire for Message {
    fn lane(&self) -> Lane {
        match self {
            Self::Log(message) => message.lane(),
            Self::Mesh(packet) => packet.lane(),
            Self::Renew => Lane::Control,
        }
    }

    fn kinds() -> Vec<&'static str> {
        [variant::names::<Self>(), &[seedbed_core_log::SIGNAL_KIND]].concat()
    }

    fn kind(&self, _: NodeId, blob: Option<&Blob>) -> Option<&'static str> {
        let of_signal = if let Self::Log(_) = self { seedbed_core_log::signal_kind(blob) } else { None };
        of_signal.or_else(|| variant::name_of(self))
    }
}

/// What a blob between two edges is.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Header {
    /// A request.
    Request(
        /// The sender's number for it.
        u64,
    ),
    /// A response.
    Response(
        /// The number of its request.
        u64,
    ),
}

/// Names the request of another edge: the node that has sent it, then that node's number for it.
pub type Ticket = (NodeId, u64);

/// The state of an edge, with counts since its start.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Status {
    /// Where it listens.
    pub address: String,
    /// The purges that it has applied.
    pub purges: u64,
    /// Whether it may serve from its store.
    pub leased: bool,
    /// The keys in its store.
    pub keys: u64,
    /// Their bytes.
    pub bytes: u64,
    /// Requests of clients.
    pub requests: u64,
    /// Those that it answered from its store.
    pub hits: u64,
    /// Its requests to the origin.
    pub fetches: u64,
}

/// Timers.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Timer {
    /// Of the log.
    Log(replication::Timer),
    /// Heartbeats and leases are due.
    Heartbeat,
    /// The simulated origin answers the request with this number.
    Origin(u64),
}

/// From clients, and from the edge of a real node.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Command {
    /// About the voters.
    Log(replication::Command<Entry, Query>),
    /// Answered when no node can serve what it covers.
    Purge(Purge),
    /// Asks for the state of all edges.
    Status,
    /// The edge reports its state, and waits for news.
    Poll(Status),
    /// The edge sends a request to another one.
    Forward(
        /// The node of the other edge.
        NodeId,
        /// The request, which the protocol does not read.
        Blob,
    ),
    /// The edge answers another one.
    Respond(
        /// The ticket that came with the request in [`News::requests`].
        Ticket,
        /// The response, which the protocol does not read.
        Blob,
    ),
    /// In scenarios: a client asks for a path.
    Get(String),
}

/// Answers to commands.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Reply {
    /// Of the log, also if it has refused a purge.
    Log(Outcome<Answer>),
    /// It is done.
    Done,
    /// The answer to [`Command::Status`].
    Status(
        /// This node and each node that it hears, with the state of its edge.
        Vec<(NodeId, Status)>,
    ),
    /// For the edge.
    News(News),
    /// The response of another edge, unless that is lost.
    Response(Option<Blob>),
    /// In scenarios: the number of the request to the origin that has brought the content.
    Content(u64),
}

/// What an edge must know.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct News {
    /// It must apply these purges before it uses the lease.
    pub history: Arc<History>,
    /// The lease, counted from when it began to poll.
    pub lease: Duration,
    /// The nodes that own keys.
    pub owners: Vec<NodeId>,
    /// Requests of other edges.
    pub requests: Vec<(Ticket, Blob)>,
}

/// Events.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Notice {
    /// Of the log.
    Log(replication::Notice),
    /// In scenarios: a request with this number has reached the origin.
    Fetched(u64),
}
