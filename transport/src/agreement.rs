//! The version of a protocol that all members read, while a cluster is upgraded node by node.

use std::future::Future;
use std::time::Duration;

use seedbed_contract::NodeId;

use crate::host::LifeHandle;
use crate::link::{Peers, ServiceVersions};

/// Between two looks at the versions of the members. It is short, because a node that has joined follows the oldest rules until then.
const LOOK: Duration = Duration::from_millis(20);
/// The pause after a version could not be stored.
const RETRY: Duration = Duration::from_millis(500);

/// Raises the version that the node uses as soon as all members read a later one, up to `newest`. `keep` stores the version
/// before that, because a node that has gone ahead cannot go back. Returns when the node uses the newest version.
pub async fn agree<F: Future<Output = bool>>(
    peers: &Peers,
    life: &LifeHandle,
    others: impl Fn() -> Vec<NodeId>,
    ServiceVersions { protocol, oldest: mut agreed, newest }: ServiceVersions,
    mut keep: impl FnMut(u16) -> F,
) {
    while agreed < newest {
        tokio::time::sleep(LOOK).await;
        let versions: Option<Vec<u16>> =
            others().into_iter().map(|node| peers.version_of(node, protocol)).collect();
        // A member that has not been seen yet may be of the oldest version. But a node that joins while a member is dead
        // can take the word of the others.
        let seen = versions.map(|versions| versions.into_iter().min().unwrap_or(newest));
        let common = seen.max(peers.agreed_elsewhere(protocol)).unwrap_or(agreed).min(newest);
        if common > agreed && keep(common).await {
            agreed = common;
            peers.require(protocol, agreed);
            life.speak(agreed);
        } else if common > agreed {
            tokio::time::sleep(RETRY).await;
        }
    }
}
