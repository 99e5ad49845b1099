//! What nodes that run functions exchange with each other, with clients and with their job runners.

use bytes::Bytes;
use seedbed_contract::{Blob, BlobId, Lane, NodeId, Wire, variant};
use seedbed_core_log::mesh::Packet;
use seedbed_core_log::{self as replication, Outcome, Refusal};
use serde::{Deserialize, Serialize};

use super::directory::{FUNCTIONS_MAX, MODULES_MAX};
use super::{Answer, Entry, Function, Query, TIME_MAX};

/// Between nodes.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Message {
    /// Of the directory's log.
    Log(Box<replication::Message<Entry, Query, Answer>>),
    /// Heartbeats, calls and results.
    Mesh(Box<Packet<Status, Header>>),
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

/// What a blob between two nodes is.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Header {
    /// The blob is the input of a call, from a gateway to a worker.
    Input(
        /// The gateway's number for the call.
        u64,
        /// The name and the parameters.
        Call,
        /// The function, as the gateway has found it.
        Function,
    ),
    /// The blob is the output of a call, from a worker to the gateway.
    Output(
        /// The gateway's number for the call.
        u64,
        /// Why the call has failed, if it has. Then the blob is empty.
        Option<CallError>,
        /// The worker's status after the call.
        Status,
    ),
}

/// A call, without its input.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Call {
    /// The function.
    pub name: String,
    /// Its parameters, as the query of a URL.
    pub parameters: String,
}

/// The load of a node, and counts since its start.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Status {
    /// Calls that run or wait here.
    pub load: u64,
    /// Calls that it has received.
    pub accepted: u64,
    /// Those with an output.
    pub completed: u64,
    /// Those without one.
    pub failed: u64,
    /// The time from arrival to output, for all completed calls together.
    pub total_us: u64,
}

/// Timers.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Timer {
    /// Of the directory's log.
    Log(replication::Timer),
    /// Heartbeats are due, and late calls end.
    Heartbeat,
}

/// From clients.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Command {
    /// For the directory.
    Log(replication::Command<Entry, Query>),
    /// Calls a function.
    Call(
        /// The name and the parameters.
        Call,
        /// The input.
        Blob,
    ),
    /// Asks for the load of all nodes.
    Status,
}

/// Answers to commands.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Reply {
    /// Of the directory. A list has the functions of the program, too.
    Log(Outcome<Answer>),
    /// A call has succeeded.
    Output(
        /// The node that has run it.
        NodeId,
        /// The output.
        Blob,
    ),
    /// The answer to [`Command::Status`].
    Status(
        /// This node and each node that it hears, with its load.
        Vec<(NodeId, Status)>,
    ),
    /// Why not.
    Refused(CallError),
}

/// Why a call or a change has failed.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum CallError {
    #[error("there is no such function: see `seedbed function list`")]
    Unknown,
    #[error(
        "a name begins with a letter or digit, and has at most 64 ASCII letters, digits, `-`, `_` and `.`"
    )]
    Name,
    #[error("a function of the program has this name")]
    BuiltIn,
    #[error("a function may take at most {TIME_MAX} and 1 GiB, and no limit may be 0")]
    Limits,
    #[error("there can be {FUNCTIONS_MAX} functions with {} MiB of modules: remove some first", MODULES_MAX >> 20)]
    Full,
    #[error("the nodes are too busy: try again later")]
    Busy,
    #[error("the node that had the call did not answer: the function may have run")]
    Lost,
    #[error("{0}")]
    Failed(String),
    #[error(transparent)]
    Log(Refusal),
}

/// Work beside the steps.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Job {
    /// Lists the functions of the program.
    List,
    /// Runs a function.
    Run {
        /// The node's number for this run.
        number: u64,
        /// The name and the parameters.
        call: Call,
        /// The limits.
        function: Box<Function>,
        /// The pieces of the module.
        module: Vec<Bytes>,
        /// The input.
        input: Blob,
    },
}

/// The result of a job.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum JobOutcome {
    /// Each name, and whether its function is repeatable.
    Listed(Vec<(String, bool)>),
    /// The output, or why there is none.
    Ran(Result<Blob, String>),
}

/// Events.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Notice {
    /// Of the directory's log.
    Log(replication::Notice),
    /// A function begins to run.
    Began(
        /// The hash of its input.
        BlobId,
        /// Whether the function is repeatable.
        bool,
    ),
}
