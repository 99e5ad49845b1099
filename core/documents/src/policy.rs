//! Custom anti-entropy: with which peer a replica syncs next, and how the two find their differences.

use std::sync::Arc;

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

/// A method of set reconciliation, for the simulator. Each replica has one instance for all its sessions.
///
/// A session first compares fingerprints. If the sets differ, the two sides take turns until one makes its last offer.
pub trait ReconcilePolicy {
    /// Answers the peer's message, and names entries that the peer lacks.
    fn reconcile(&mut self, turn: &Turn, cx: &mut Context<'_>) -> Offer;
}

seedbed_contract::policy_kind!(ReconcilePolicy, "reconcile");

/// What one side of a session knows.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
#[non_exhaustive]
pub struct Turn {
    /// Counts the turns of both sides, from 0. Turn 0 has no message.
    pub number: u32,
    /// Whether the peer's offer was its last one. The answer then has no message.
    pub is_last: bool,
    /// A random number that both sides know, and that is new in each session.
    pub salt: u64,
    /// The peer's message.
    pub message: Vec<u8>,
    /// The `memory` of this side's previous offer in this session.
    pub memory: Vec<u8>,
    /// A hash of each version of a document that this side has, in ascending order. They stay the same during the session.
    pub entries: Arc<[u64]>,
}

/// What one side does in its turn.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
#[non_exhaustive]
pub struct Offer {
    /// The message for the peer, of less than 2 MB.
    pub message: Vec<u8>,
    /// Those of this side's entries whose documents the replica should send.
    pub give: Vec<u64>,
    /// Whether the session ends with the peer's next turn.
    pub is_last: bool,
    /// Anything that this side needs in its next turn. It is not sent.
    pub memory: Vec<u8>,
}
