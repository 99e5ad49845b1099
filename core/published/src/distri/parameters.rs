//! The parameters of servers and clients, and the commands of clients.

use seedbed_contract::choice;
use seedbed_contract::settings;
use seedbed_contract::settings::Bytes;
use seedbed_contract::{Duration, NodeId};
use serde::{Deserialize, Serialize};

settings! {
    /// Parameters of servers and clients. The defaults are those of the original system, or calibrated where
    /// its authors did not publish a value.
    pub struct Parameters {
        /// Number of requests that a server works on at the same time, not counting reads.
        pub workers: u32 = 4, in 1..=1000;
        /// Time that a node waits for a packet. Servers drop requests that are older than this.
        pub timeout: Duration = Duration::from_secs(15), in SHORTEST..=LONGEST;
        /// Number of times that a node sends a chunk before it gives up.
        pub attempts: u32 = 5, in 1..=1000;
        /// Bytes per chunk, not counting its number.
        pub chunk: Bytes = Bytes(1024), in Bytes(1)..=Bytes(65_000);
        /// Time that a server waits for the filter of a read. Clients in this simulation never send one.
        pub filter_wait: Duration = Duration::from_secs(1), in SHORTEST..=LONGEST;
        /// Minimum time between the end of a sync and the start of the next one on the same server.
        pub hold_off: Duration = Duration::from_secs(1), in SHORTEST..=LONGEST;
        /// Length of a document as JSON. Not published: the length of the original's example, with its UUID.
        pub document: Bytes = Bytes(235), in Bytes(1)..=Bytes(1 << 20);
        /// CPU time that the receiver needs for a datagram, and the client for a request to each server. Not
        /// published: calibrated.
        pub service: Duration = Duration::from_micros(5), in Duration::from_nanos(1)..=Duration::from_secs(1);
        /// CPU time that a server needs to write or read one document as JSON. Applies to each document of a
        /// read, and of a state that it sends or receives. Not published: calibrated.
        pub per_document: Duration = Duration::from_nanos(1_250), in Duration::ZERO..=Duration::from_secs(1);
        /// Number of datagrams that the public socket of a server buffers. Any more are lost. Not published:
        /// calibrated.
        pub buffer: u32 = 700, in 1..=1_000_000;
        /// Length of the image that a client sends to `encrypt`.
        pub image: Bytes = Bytes(79_922), in Bytes(1)..=Bytes(1 << 30);
        /// Length of the image that it gets back.
        pub encrypted: Bytes = Bytes(733_226), in Bytes(1)..=Bytes(1 << 30);
        /// With this many open requests, the machine of the clients needs twice the time for a datagram. The extra time grows
        /// with the square of their number. Default: no extra time. Not published.
        pub thrashing: Option<u32> = None, in 10..=1_000_000;
        /// The rule that decides which servers answer a request.
        pub election: Election = Election::Everyone;
        /// Flaw: if true, a server replaces its whole state by one with a higher version, and loses the
        /// documents that only it had. If false, it merges both states document by document.
        pub overwrite: bool = true;
        /// Flaw: if true, states with the same version count as equal, although versions only count changes.
        /// If false, the one with the greater digest counts as newer.
        pub equal_versions: bool = true;
        /// Flaw: if true, a server accepts no request during a sync. If false, a sync blocks nothing.
        pub sync_blocks: bool = true;
        /// Flaw: if true, a server takes the newest request first. If false, the oldest.
        pub newest_first: bool = true;
        /// Flaw: if true, a server whose OK came too late waits for data that never arrives, and blocks one
        /// of its workers. If false, the client declines its offer.
        pub losers_wait: bool = true;
        /// Flaw: if true, each packet other than the expected acknowledgement uses up one attempt at once. If
        /// false, the sender ignores such packets.
        pub wrong_packets_count: bool = true;
        /// Flaw: if true, clients send updates without the document's id. The server refuses them, but the
        /// client takes that for a success.
        pub nameless_updates: bool = true;
        /// Flaw: if true, a receiver accepts chunks from any sender. If false, only from its peer.
        pub any_sender: bool = true;
    }
}

const SHORTEST: Duration = Duration::from_nanos(1);
const LONGEST: Duration = Duration::from_secs(86_400);

choice! {
    /// A service that a client can ask for.
    #[derive(Deserialize, Serialize)]
    pub enum Service {
        /// Add a document to the collection.
        AddDoc,
        /// Read the whole collection.
        Read,
        /// Replace a document, or add it if it does not exist.
        Update,
        /// Hide an image in another one.
        Encrypt,
    }
}

settings! {
    /// The commands of clients.
    pub struct Load {
        /// Requests that each client sends, one after the other. Then it stops.
        pub script: Vec<Service> = vec![Service::AddDoc, Service::Read, Service::Update, Service::Read], in 1..=1000;
    }
}

choice! {
    /// The rule that decides which servers answer a request.
    pub enum Election {
        /// Flaw: every server answers, because servers do not remember what others report about themselves.
        Everyone,
        /// A server answers if it knows of no higher version than its own. The authors meant this rule for
        /// the database.
        Version,
        /// The server with the lowest load answers (completed minus accepted requests); of equals, the one
        /// with the lowest id. The authors meant this rule for other services.
        Load,
    }
}

/// The configuration that all nodes of a system share.
#[derive(Clone, Debug)]
pub struct Config {
    /// The parameters from the scenario.
    pub parameters: Parameters,
    /// The number of nodes: the servers, and one node for the clients.
    pub nodes: u32,
}

impl Config {
    /// The servers.
    pub fn servers(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.nodes.saturating_sub(1)).map(NodeId)
    }

    /// The node on which all clients run: the last one.
    #[must_use]
    pub fn clients(&self) -> NodeId {
        NodeId(self.nodes.saturating_sub(1))
    }
}
