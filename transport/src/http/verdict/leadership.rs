//! Whether a node without a vote reaches the leader of its service.
//!
//! A voter notices by itself that it has no leader. A node without a vote gets no heartbeats from the log, and only forwards its
//! requests. So it learns from the summaries of its peers whether anybody could answer them.

use serde_json::Value;

const NO_LEADER: &str = "there is no leader: no voter that this node reaches has a majority";
const NO_HUB: &str = "no working hub can be reached";

/// The roles of the node that leads a replicated log, and of the nodes that have no vote in it.
const LEADING_ROLES: [&str; 2] = ["leader", "hub"];
const ROLES_WITHOUT_VOTE: [&str; 2] = ["observer", "worker"];

/// Says of a service that it has a replicated log, and so needs a leader.
#[derive(Clone, Debug)]
pub struct Leadership {
    /// The name of the service, if the node is one of a cloud.
    pub service: Option<String>,
    /// Whether its voters are called hubs.
    pub has_hubs: bool,
}

impl Leadership {
    /// Why a node with this role is not ready. `peers` gives the summaries of its peers.
    pub(in crate::http) fn unready(&self, role: &str, peers: impl FnOnce() -> Vec<Value>) -> Option<String> {
        if !ROLES_WITHOUT_VOTE.contains(&role) || peers().iter().any(|peer| self.may_lead(peer)) {
            return None;
        }
        Some(if self.has_hubs { NO_HUB } else { NO_LEADER }.into())
    }

    fn may_lead(&self, peer: &Value) -> bool {
        let role = match &self.service {
            None => &peer["role"],
            // A summary that is too long loses its facts. A load balancer must not drop this node for that.
            Some(_) if peer["facts"].is_null() => return peer["up"] == true,
            Some(service) => &peer["facts"][service],
        };
        peer["up"] == true && role.as_str().is_some_and(is_leading)
    }
}

pub(super) fn is_leading(role: &str) -> bool {
    LEADING_ROLES.contains(&role)
}

/// Whether this reason for not being ready is that of a node without a vote which reaches no leader.
pub(super) fn lacks_leader(reason: &str) -> bool {
    [NO_LEADER, NO_HUB].contains(&reason)
}
