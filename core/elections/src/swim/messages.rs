//! The messages, timers, commands and notices of a member.

use seedbed_contract::{NodeId, Wire};
use serde::{Deserialize, Serialize};

/// The state of a member, in the opinion of another.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub enum Standing {
    /// The member is up.
    #[default]
    Alive,
    /// The member did not answer a probe. It counts as dead soon, unless it refutes that.
    Suspect,
    /// The member has failed.
    Dead,
}

/// A statement about a member, which nodes pass on to each other.
///
/// Of two statements about one member, the one with the higher incarnation is newer. Of two with the same
/// incarnation, the worse one wins.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct News {
    /// The member that this is about.
    pub about: NodeId,
    /// The incarnation of the member. Only the member itself raises it, to refute a suspicion.
    pub incarnation: u32,
    /// The state of the member.
    pub standing: Standing,
    /// The node that found this out.
    pub by: NodeId,
}

/// A message between two nodes, with the latest news.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Message {
    /// The request or answer.
    pub body: Body,
    /// The news that travel with it.
    pub news: Vec<News>,
}
impl Wire for Message {}

/// The request or answer in a [`Message`].
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Body {
    /// Asks the receiver for an [`Ack`](Self::Ack).
    Ping {
        /// The number of the request, unique for its sender.
        number: u32,
    },
    /// Answers a [`Ping`](Self::Ping), or a [`PingFor`](Self::PingFor) whose target has answered.
    Ack {
        /// The number of the request.
        number: u32,
    },
    /// Asks the receiver to ping a member that did not answer the sender.
    PingFor {
        /// The number of the request, unique for its sender.
        number: u32,
        /// The member to ping.
        target: NodeId,
    },
    /// Answers a [`PingFor`](Self::PingFor) whose target has not answered in time.
    Nack {
        /// The number of the request.
        number: u32,
    },
    /// Carries news only.
    Gossip,
}

/// The timers of a node.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Timer {
    /// The next period begins.
    Period,
    /// The probed member has not answered in time.
    Reply,
    /// A member has not answered the ping with this number, which another node asked for.
    Helped(u32),
    /// A suspected member has not refuted the suspicion in time.
    Suspicion(NodeId),
    /// The next news are due.
    Gossip,
}

/// A request of a client to a node.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Command {
    /// Asks which members are not alive, in the opinion of the node.
    Members,
}

/// The answer of a node to a [`Command`].
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Reply {
    /// Answers [`Command::Members`]. All other members are alive.
    Members {
        /// The suspected members, in ascending order.
        suspected: Vec<NodeId>,
        /// The dead members, in ascending order.
        dead: Vec<NodeId>,
    },
}

/// An event that a node reports to observers.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Notice {
    /// The node has changed its opinion of a member.
    Changed {
        /// The member.
        about: NodeId,
        /// The new opinion.
        standing: Standing,
    },
    /// The node has refuted that it is suspected or dead.
    Refuted {
        /// Its new incarnation.
        incarnation: u32,
    },
}
