//! The interface between the HTTP server and the keys of a cluster.

use std::collections::BTreeMap;
use std::fmt::Debug;

use futures_util::future::BoxFuture;
use seedbed_contract::NodeId;
use serde::{Deserialize, Serialize};

use super::error::NodeError;
use crate::identity::{PublicKey, Roster};

/// Whoever knows the keys of a cluster, and may change them.
pub trait Keys: Debug + Send + Sync + 'static {
    /// Who belongs.
    fn members(&self) -> MemberList;

    /// Why no other member takes anything of this node; none if they do.
    fn refusal(&self) -> Option<&'static str> {
        None
    }

    /// Takes keys out of the cluster, permanently.
    fn revoke(&self, revoke: RevokeRequest) -> BoxFuture<'_, Result<RevokeResponse, NodeError>>;

    /// Gives the node a new key.
    fn rotate(&self, rotate: RotateRequest) -> BoxFuture<'_, Result<RotateResponse, NodeError>>;
}

/// Who belongs to a cluster, and whose keys do not.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct MemberList {
    /// Who belongs, by number.
    pub members: BTreeMap<NodeId, MemberStatus>,
    /// Keys that are nobody's any more.
    pub revoked: Vec<PublicKey>,
    /// Members that have not been told yet what this node knows of members.
    pub behind: Vec<NodeId>,
}

/// A member.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct MemberStatus {
    /// Where it listens for its peers.
    pub address: String,
    /// Whether its vote counts.
    pub votes: bool,
    /// Its keys that are good, and when each ends: seconds since 1970, or none.
    pub keys: BTreeMap<String, Option<u64>>,
}

impl MemberList {
    /// As a roster has them.
    #[must_use]
    pub fn of(roster: &Roster, behind: impl IntoIterator<Item = NodeId>) -> Self {
        let members = roster.members().into_iter().map(|member| {
            let good =
                member.keys.iter().filter(|validity| roster.node_of(&validity.key) == Some(member.node));
            let keys = good.map(|validity| (validity.key.to_string(), validity.until)).collect();
            let (address, votes) = (member.address, member.votes);
            (member.node, MemberStatus { address, votes, keys })
        });
        let members = members.collect();
        Self { members, revoked: roster.revoked(), behind: behind.into_iter().collect() }
    }
}

/// What is to be revoked: one of both.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(deny_unknown_fields)]
pub struct RevokeRequest {
    /// All keys of this member.
    #[serde(default)]
    pub node: Option<NodeId>,
    /// This key.
    #[serde(default)]
    pub key: Option<String>,
}

/// What has been revoked.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct RevokeResponse {
    /// The keys.
    pub revoked: Vec<PublicKey>,
    /// Members that have not been told yet: they will be when they can be reached.
    pub behind: Vec<NodeId>,
}

/// How the key of a node is replaced.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(deny_unknown_fields)]
pub struct RotateRequest {
    /// How long the old key stays valid alongside the new one, in seconds.
    pub overlap_s: u64,
}

/// The shortest and the longest overlap, in seconds.
pub const OVERLAP: std::ops::RangeInclusive<u64> = 1..=30 * 86_400;

/// A key that is being replaced.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct RotateResponse {
    /// Of this node.
    pub node: NodeId,
    /// The old key.
    pub old: PublicKey,
    /// The new key.
    pub new: PublicKey,
    /// When the old one ends, in seconds since 1970.
    pub until: u64,
    /// Members that have not been told yet: until they are, or the old key ends, the node continues with it.
    pub behind: Vec<NodeId>,
}
