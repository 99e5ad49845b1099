//! Distri's database: each server keeps all documents, syncs by overwriting, and serves clients over
//! datagrams.
//!
//! This is a *faithful* model of "Distri" as its authors published it, including its flaws. The module
//! The protocol `documents` does the same job without them. All nodes but the last are servers. All clients run
//! on the last node.
//!
//! A client sends its request to every server, one after the other, and takes the first `OK`. Documents and
//! results travel in chunks, by stop and wait (`transfer`). A server queues requests for its workers. A
//! worker is busy until the document has arrived and the result has been sent. A read needs no worker, but
//! waits a second for a filter. Nor does `encrypt` keep a worker: it is a task of its own.
//!
//! On most requests, but at most once per second, a server syncs. It asks all others for their whole state,
//! one by one, and replaces its own state by one with a higher version. A version counts changes. So if two
//! servers were both written to since their last sync, one of them loses all these writes. If both have the
//! same version, each keeps its own state.
//!
//! [`Parameters`] has a switch for each flaw, on by default:
//!
//! - `election = "everyone"`: a server does not remember what others report about themselves, so every server
//!   answers every request.
//! - `overwrite` and `equal_versions`: see above.
//! - `sync_blocks`: a server serves no request during a sync, and a sync may have to wait for the other
//!   servers.
//! - `newest_first`: queues are last in, first out, so the oldest requests wait until the server drops them.
//! - `losers_wait`: a server whose OK came too late waits for data that never arrives, and blocks one of its
//!   workers.
//! - `wrong_packets_count`: any packet uses up one of the attempts to send a chunk, for example a late OK of
//!   another server. With six servers or more, the sender runs out of attempts before the acknowledgement
//!   arrives.
//! - `any_sender`: a receiver ignores who sent a packet. So the client receives the result of a read from all
//!   servers, mixed. The read fails if the last packet does not come from the server that answered first.
//!
//! Every node has one processor, which is busy for `service` with each datagram, at a CPU speed of 1. The
//! public socket of a server buffers `buffer` datagrams, and loses any more.
//!
//! Deviations from the original: a document is an id and the revision that its client wrote; the content
//! travels with the last packet of a transfer. The original runs four threads on several cores; this model
//! has one processor. The original retries after a second if its operating system refuses to send; here,
//! sending never fails. If the first request of a client fails, the client has no id to update, and its
//! update fails, too. The services that create and delete are left out: the published test uses neither.

mod clients;
mod database;
mod messages;
mod parameters;
mod probe;
mod processor;
mod published;
mod server;
mod subject;
#[cfg(test)]
mod tests;
mod transfer;

use std::sync::Arc;

use seedbed_contract::{Context, Duration, InputOf, Never, NodeId, Protocol};
use serde::Serialize;

pub use clients::{CLIENTS_MAX, Clients};
pub use database::Database;
pub use messages::{Address, Body, Command, Content, Message, Notice, PUBLIC, Reply, RequestFailure, Timer};
pub use parameters::{Config, Election, Load, Parameters, Service};
pub use probe::DistriProbe;
pub use published::PublishedRun;
pub use server::Server;

type Cx<'a> = Context<'a, Distri>;

/// A node of the database.
#[derive(Clone, Debug, Serialize)]
#[allow(clippy::large_enum_variant)] // There are a few servers and one machine of clients.
pub enum Distri {
    /// A server, which keeps documents.
    Server(Server),
    /// The node on which all clients run: the last one.
    Clients(Clients),
}

impl Distri {
    /// The state of the server, if this node is one.
    #[must_use]
    pub fn server(&self) -> Option<&Server> {
        match self {
            Self::Server(server) => Some(server),
            Self::Clients(_) => None,
        }
    }

    /// The state of the clients, if they run on this node.
    #[must_use]
    pub fn clients(&self) -> Option<&Clients> {
        match self {
            Self::Server(_) => None,
            Self::Clients(clients) => Some(clients),
        }
    }
}

impl Protocol for Distri {
    const VERSION: u16 = 1;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Command = Command;
    type Reply = Reply;
    type Record = Never;
    type Notice = Notice;
    /// The CPU time of a piece of work.
    type Job = Duration;
    type Outcome = ();

    fn boot(config: &Arc<Config>, me: NodeId) -> Self {
        if me == config.clients() {
            Self::Clients(Clients::new(config))
        } else {
            Self::Server(Server::new(config, me))
        }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        match self {
            Self::Server(server) => server.step(input, cx),
            Self::Clients(clients) => clients.step(input, cx),
        }
    }

    fn role(&self) -> &'static str {
        match self {
            Self::Server(_) => "server",
            Self::Clients(_) => "clients",
        }
    }
}
