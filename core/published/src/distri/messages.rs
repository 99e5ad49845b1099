//! The datagrams, commands and notices of servers and clients.

use std::sync::Arc;

use seedbed_contract::{NodeId, Wire};
use serde::{Deserialize, Serialize};

use super::parameters::Service;

/// The address of a socket: a port of a node.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct Address {
    /// The node of the socket.
    pub node: NodeId,
    /// The port. [`PUBLIC`] receives requests; every other port belongs to one exchange.
    pub port: u32,
}

/// The port at which a server receives requests.
pub const PUBLIC: u32 = 0;

/// A datagram. The network may lose it without an error.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Message {
    /// The port of the sender.
    pub from: u32,
    /// The port of the receiver.
    pub to: u32,
    /// The content of the datagram.
    pub body: Body,
}

/// The content of a datagram.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Body {
    /// A client asks for a service. The first server to answer provides it.
    Request(Service),
    /// A server asks another one for its load, version and documents.
    UpdateInfo,
    /// A server is ready to serve the request.
    Ok,
    /// Another server already serves the request. The original has no such message: see
    /// [`losers_wait`](super::Parameters::losers_wait).
    Declined,
    /// A part of a transfer. The content itself travels with the last packet; the chunks only have its
    /// length.
    Chunk {
        /// The number of the chunk, from zero.
        sequence: u32,
        /// The length of the chunk in bytes.
        bytes: u32,
    },
    /// The end mark after the last chunk. Its sender does not wait for an acknowledgement.
    Final {
        /// The number of the last chunk plus one.
        sequence: u32,
        /// The content of the whole transfer.
        content: Content,
    },
    /// Acknowledges a packet.
    Ack {
        /// The number of the packet.
        sequence: u32,
    },
}

/// The content of a transfer.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Content {
    /// A client's document.
    Document {
        /// The id of the document, if the client sends one.
        id: Option<u64>,
        /// The client's revision of the document.
        revision: u32,
    },
    /// Answers `AddDoc` and `Update`: the document is saved.
    Saved {
        /// The id of the document.
        id: u64,
    },
    /// Answers an `Update` without an id: the server saved nothing.
    Nameless,
    /// Answers `Read`.
    Collection {
        /// The number of documents.
        documents: u32,
    },
    /// Answers `UpdateInfo`.
    Info {
        /// The number of completed requests minus the number of accepted requests.
        load: i64,
        /// The number of changes that the sender has counted: its own, and those of the states that it
        /// adopted.
        version: u64,
        /// The whole collection: ids and revisions, in ascending order.
        documents: Arc<[(u64, u32)]>,
    },
    /// An image with another one in it.
    Image,
}

/// The length of a packet is that of the original's text. Chunks add the length of the content.
impl Wire for Message {
    fn size(&self) -> u64 {
        match &self.body {
            Body::Request(Service::AddDoc) => "Request: AddDocument<catalog>".len() as u64,
            Body::Request(Service::Read) => "Request: ReadCollection<catalog>".len() as u64,
            Body::Request(Service::Update) => "Request: UpdateDocument<catalog>".len() as u64,
            Body::Request(Service::Encrypt) => "Request: Encrypt".len() as u64,
            Body::UpdateInfo => "Request: UpdateInfo".len() as u64,
            Body::Ok => "OK".len() as u64,
            Body::Declined => 0,
            Body::Chunk { bytes, .. } => 8 + u64::from(*bytes),
            Body::Final { .. } => 8 + "CHUNKS_END".len() as u64,
            Body::Ack { .. } => 8,
        }
    }
}

/// The timers of a node.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Timer {
    /// No node sets this timer: the work of the processor is a job.
    Processor,
    /// No packet has arrived at this port for too long.
    Port(u32),
}

/// A command for the node of the clients.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Command {
    /// The number of the client that sends the request.
    pub client: u32,
    /// The service that the client asks for.
    pub service: Service,
}

/// The result of a request.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Reply {
    /// A server has saved the document.
    Saved {
        /// The id of the document.
        id: u64,
    },
    /// The client has read the collection.
    Collection {
        /// The number of documents.
        documents: u32,
    },
    /// The server refused an update without an id. The original's client takes this for a success.
    Nameless,
    /// The request failed.
    Failed(RequestFailure),
    /// The image has arrived.
    Image,
}

/// The reason why a request failed.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub enum RequestFailure {
    /// No server answered with OK in time.
    NoAnswer,
    /// The server did not acknowledge the document after the maximum number of attempts.
    NotTaken,
    /// The result did not arrive, or only in part.
    NoResult,
    /// The last packet of the result came from another server than the one that answered first.
    WrongSender,
    /// The client's update has no document id, because its first request failed.
    Nameless,
    /// This node does not run clients, or has too many requests.
    NoClient,
}

/// An event that a node reports to observers.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Notice {
    /// A client received the confirmation that its document is saved.
    Acknowledged {
        /// The id of the document.
        id: u64,
        /// The saved revision.
        revision: u32,
    },
    /// A client's request failed.
    Failed(RequestFailure),
    /// A server adopted the state of another server.
    Synced {
        /// The number of documents, or later revisions of them, that the server lost with its old state.
        overwritten: u32,
    },
    /// A server lost a datagram, because the buffer of its public socket was full.
    Overflowed,
    /// A server dropped a request that was too old.
    Expired,
    /// A worker waited for data that never arrived.
    WaitedInVain,
}
