//! The inputs of a node: everything that can happen to it.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Blob, BlobInput, Protocol};

/// The number of a node. A system with `n` nodes has the numbers 0 to `n - 1`.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd)]
#[serde(transparent)]
pub struct NodeId(pub u32);

/// Serialises the number. A derived implementation is not inlined, and the digest of a large cluster encodes a list of all nodes
/// for each node.
impl Serialize for NodeId {
    #[inline]
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u32(self.0)
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "n{}", self.0)
    }
}

/// The number of a life of a node, which is the time from a start to the next stop. The first life is 0.
/// Other systems say *incarnation*.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(transparent)]
pub struct Life(pub u32);

/// Identifies a command, so that its reply reaches the right client.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(transparent)]
pub struct CommandId(pub u64);

/// The members of the system, as configured from outside the protocol.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Members {
    /// The number of this membership. It rises with every change of the voters.
    pub epoch: u64,
    /// The nodes that may vote, in ascending order.
    pub voters: Arc<[NodeId]>,
    /// The members that may not vote, in ascending order.
    pub others: Arc<[NodeId]>,
}

/// Everything that can happen to a node. Inputs can be serialised, so the list of a node's inputs is a
/// complete recording.
///
/// In a protocol, write [`InputOf<Self>`](InputOf). The type parameters are the protocol's message, timer,
/// command, record, job and outcome.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Input<M, T, C, R, J, O> {
    /// The node starts. This is the first input of each life. Restore the state from the log here, and set
    /// the first timers.
    Start {
        /// The records that survived, oldest first: all that were synced, and perhaps some that were written
        /// after them. A node whose log is damaged in the middle does not start.
        log: Vec<R>,
    },
    /// A message arrived. Seedbed has verified the sender, but not the content: a faulty node can send
    /// anything.
    Message {
        /// The node that sent the message.
        from: NodeId,
        /// The message.
        message: M,
        /// The blob that was sent with the message, if there was one.
        blob: Option<Blob>,
    },
    /// A timer fired. A timer that was cancelled or replaced never causes this input.
    Timer {
        /// The name of the timer. It is not set any more: set it again if it should repeat.
        timer: T,
    },
    /// A client sent a command.
    Command {
        /// The number of the command, for [`Context::reply`](super::Context::reply).
        id: CommandId,
        /// The command.
        command: C,
    },
    /// The membership changed. The nodes of a real cluster also get this input right after
    /// [`Start`](Input::Start).
    Members(Members),
    /// A connection to another node came up or went down. This is only a hint: the node behind a lost
    /// connection may be up.
    Link {
        /// The node at the other end.
        peer: NodeId,
        /// True if the connection came up, false if it went down.
        up: bool,
    },
    /// The disk answered a request to store or load a blob.
    Blob(BlobInput),
    /// The disk is full. It refused this record and everything that the same step wrote after it. Messages
    /// and replies that waited for these records are dropped, so the node has promised nothing that it cannot
    /// keep.
    Full {
        /// The first record that the disk refused.
        record: R,
    },
    /// A job ended with an outcome. Jobs that fail cause no input.
    Ran {
        /// The job, as the node asked for it.
        job: J,
        /// The result of the job.
        outcome: O,
    },
}

/// The [`Input`] of a protocol: `InputOf<Self>` in the signature of [`Protocol::step`].
pub type InputOf<P> = Input<
    <P as Protocol>::Message,
    <P as Protocol>::Timer,
    <P as Protocol>::Command,
    <P as Protocol>::Record,
    <P as Protocol>::Job,
    <P as Protocol>::Outcome,
>;
