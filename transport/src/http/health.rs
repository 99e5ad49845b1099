//! What a node finds out by watching its disk and its replication over time.

use seedbed_contract::NodeId;
use serde::{Deserialize, Serialize};

use super::verdict::{Examiner, Leadership, Verdict};

/// The troubles of a node that no single step shows. Its status and its summary have these keys only if they are set.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Health {
    /// Whether an operation on its disk does not return. The node is not ready then.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub disk_hangs: bool,
    /// Where replication makes no progress. The node stays ready, because the cause may be anywhere.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub stalls: Vec<Stall>,
    /// Whether its bulk data waits for the bandwidth of a link. All members then allow replication more time.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub link_busy: bool,
    /// The worst trouble that only the services of this node can know, such as that a hub has no worker.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub concern: Option<Verdict>,
}

impl Health {
    /// The name of the fact in which a protocol tells of a trouble, as a clause.
    pub const TROUBLE: &str = "trouble";

    /// The [`concern`](Self::concern) for such a fact.
    #[must_use]
    pub fn concern_of(trouble: &str) -> Verdict {
        Verdict::warning(format!("Attention: {trouble}."))
    }
}

/// Replication that makes no progress, although the nodes are connected.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Stall {
    /// The member that does not get the data, if it is a certain one.
    pub peer: Option<NodeId>,
    /// The service of a cloud, if it is a certain one.
    pub service: Option<String>,
    /// A clause such as "its log does not advance".
    pub cause: String,
}

impl Stall {
    /// A stall with this cause.
    #[must_use]
    pub fn new(peer: Option<NodeId>, service: Option<&str>, cause: &str) -> Self {
        Self { peer, service: service.map(Into::into), cause: cause.into() }
    }

    /// A sentence without its full stop, for a stall that the node `observer` reports.
    #[must_use]
    pub fn describe(&self, observer: NodeId, name_of: impl Fn(NodeId) -> String) -> String {
        let service = self.service.as_ref().map(|service| format!(" of {service}")).unwrap_or_default();
        let way = match self.peer {
            Some(peer) if peer == observer => format!("to {}", name_of(peer)),
            Some(peer) => format!("from {} to {}", name_of(observer), name_of(peer)),
            None => format!("from {}", name_of(observer)),
        };
        format!("replication{service} {way} has stalled: {}", self.cause)
    }

    /// The same as a verdict, with what to do.
    #[must_use]
    pub fn verdict(&self, observer: NodeId, name_of: impl Fn(NodeId) -> String) -> Verdict {
        let stall = self.describe(observer, name_of);
        Verdict::bad(format!("The {stall}. Check the network between the nodes, and read their logs."))
    }
}

/// What the monitor of a deployed node has last found, as one of its services shows it.
#[derive(Clone, Debug, Default)]
pub struct Findings {
    /// The same for all services.
    pub health: Health,
    /// The reason for not being ready, if the disk hangs.
    pub hung_disk: Option<String>,
    /// Takes the place of the protocol's own reason, which knows nothing of the disks of other nodes.
    pub better_reason: Option<String>,
    /// With it, a status needs no call that a hung disk could block.
    pub room: Option<Room>,
    /// Set if the service has a replicated log.
    pub leadership: Option<Leadership>,
    /// What a verdict asks of the service.
    pub examiner: Option<Examiner>,
}

/// The size of a disk and its free room, in bytes.
#[derive(Clone, Copy, Debug, Default)]
pub struct Room {
    pub(super) size: u64,
    pub(super) available: u64,
}
