//! Custom anti-entropy: with which peer a replica syncs next.

use seedbed_contract::policy::Context;
use seedbed_contract::{Duration, NodeId};

/// Chooses the partners of one replica. Its state is lost when the replica stops.
pub trait PeerPolicy {
    /// Returns one of the `peers`, which are all other members in the order of their ids. There is at least one.
    fn choose(&mut self, round: &Round, peers: &[Peer], cx: &mut Context<'_>) -> NodeId;

    /// A session that this replica has opened is over. A round has one for each collection. By default, nothing happens.
    fn synced(&mut self, session: &Session, cx: &mut Context<'_>) {
        let _ = (session, cx);
    }
}

seedbed_contract::policy_kind!(PeerPolicy, "peer");

/// A round of anti-entropy.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Round {
    /// The replica that chooses.
    pub me: NodeId,
    /// Counts the rounds since the replica has started, from 1.
    pub number: u64,
}

impl Round {
    /// This round of a replica.
    #[must_use]
    pub const fn new(me: NodeId, number: u64) -> Self {
        Self { me, number }
    }
}

/// What a replica has learnt of another member since it has started.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Peer {
    /// The member.
    pub id: NodeId,
    /// The time since a session with it left no difference, whoever opened it. `None` if none has.
    pub since_synced: Option<Duration>,
    /// The time since the policy chose it. `None` if it has not.
    pub since_chosen: Option<Duration>,
    /// The sessions with it that are under way.
    pub sessions: u32,
}

impl Peer {
    /// A member of which nothing is known.
    #[must_use]
    pub const fn new(id: NodeId) -> Self {
        Self { id, since_synced: None, since_chosen: None, sessions: 0 }
    }
}

/// How a session has ended.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Session {
    /// The other side.
    pub peer: NodeId,
    /// False if the peer was silent or has declined, or the connection has broken.
    pub is_complete: bool,
    /// The time since it was opened.
    pub took: Duration,
    /// The documents that it has transferred.
    pub documents: u64,
    /// Their bytes.
    pub bytes: u64,
}

impl Session {
    /// A complete session that took no time, and found no difference.
    #[must_use]
    pub const fn new(peer: NodeId) -> Self {
        Self { peer, is_complete: true, took: Duration::ZERO, documents: 0, bytes: 0 }
    }
}
