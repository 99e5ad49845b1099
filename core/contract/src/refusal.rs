//! Why the replicas of a [`Machine`](super::Machine) do not do what they are asked.

use serde::{Deserialize, Serialize};

/// The largest entry, as encoded. Larger content does not belong into a log: it would delay the heartbeats behind it.
pub const ENTRY_MAX: usize = 64 << 10;

/// What the operator of a node with another history than its leader can do.
const WAY_BACK: &str = "To keep the writes of this node, stop all nodes, move the data of this service away on the other \
                        voters, and start all again, this node first. To keep those of the others, move it away on this node. See \"Two \
                        histories\" in docs/cloud/troubleshooting.md";

/// Why a request got no answer.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize, thiserror::Error)]
pub enum Refusal {
    /// The request was not carried out, and will not be.
    #[error("no majority of the voters can be reached: nothing was changed; try again later")]
    NoLeader,
    /// The request may have been carried out, or may still be.
    #[error(
        "no majority of the voters has answered in time: the request may have been carried out, or may still be"
    )]
    Unknown,
    /// The entry is too long.
    #[error("the request is too large: at most {ENTRY_MAX} bytes")]
    TooLarge,
    /// Too much is under way.
    #[error("too many requests are under way: try again in a moment")]
    Busy,
    /// The client has named an old request.
    #[error("the request was carried out before, and its answer is forgotten")]
    Repeated,
    /// The state of this replica differs from that of the others.
    #[error(
        "the state of this replica differs from that of the others, so it has stopped. To get theirs, stop this node, move the data \
         of this service away, and start it. See \"A replica has diverged\" in docs/cloud/troubleshooting.md"
    )]
    Diverged,
    /// The node cannot read its own log.
    #[error("the node cannot read its own log: it was written by another version, or is damaged")]
    Unreadable,
    /// The members cannot be changed as requested.
    #[error(transparent)]
    Members(#[from] MemberError),
    /// Some members could not read the request.
    #[error("some members run an earlier version, which lacks this request: upgrade them first")]
    TooNew,
    /// The leader lacks entries that this node knows as committed.
    #[error(
        "the leader lacks writes that this node knows as committed, so this service has stopped and keeps its data. {WAY_BACK}"
    )]
    Contradicted,
    /// The other nodes have founded another log.
    #[error(
        "the other voters have founded a log of another identity, so this service has stopped and keeps its data. {WAY_BACK}"
    )]
    OtherLog,
}

impl Refusal {
    /// Whether the request has had no effect for certain.
    #[must_use]
    pub const fn is_certain(self) -> bool {
        !matches!(self, Self::Unknown | Self::Repeated)
    }
}

/// Why a change of members is impossible.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize, thiserror::Error)]
pub enum MemberError {
    /// Nobody could vote any more.
    #[error("the last voter cannot be removed")]
    NoVoters,
    /// Nobody knows the node.
    #[error("the cluster has no such node: let the machine join first")]
    Unknown,
    /// Only voters can lead.
    #[error("the node has no vote, so it cannot lead")]
    NoVote,
    /// Another change is under way.
    #[error("another change of members is under way: try again in a moment")]
    Changing,
    /// There is no change to end.
    #[error("no change of members is under way")]
    NotChanging,
    /// The requested step needs a joint change.
    #[error("more than one voter cannot change at once without a joint change")]
    TooMany,
    /// The group would stop.
    #[error(
        "no majority of the remaining voters is up: start the others first, or remove those that are down"
    )]
    NoQuorum,
}
