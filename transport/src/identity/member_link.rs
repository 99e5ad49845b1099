//! Ties the link of a deployed node to its roster service, for callbacks and against duplicates.

use std::sync::Arc;
use std::time::Duration;

use seedbed_contract::NodeId;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::RosterService;
use super::callback::call_back;
use crate::link::benign_failure::MemberEvents;
use crate::link::signals::SignalRequest;
use crate::link::tls::Tls;
use crate::link::{Config, ServiceVersions, StreamLink};

/// Starts a link like [`StreamLink::with_services`]. `on_duplicate` gets the node and the address of each refused second process.
pub fn start_member_link(
    config: Config,
    services: Vec<ServiceVersions>,
    tls: Tls,
    events: Arc<dyn MemberEvents>,
    roster_service: &RosterService,
    on_duplicate: impl Fn(NodeId, &str) + Send + 'static,
) -> StreamLink {
    let limits = config.limits.clone();
    let roster = roster_service.roster().clone();
    let server_handshake = tls.server_handshake();
    let tls = tls.with_callbacks(roster_service.callbacks().clone());
    let link = StreamLink::with_member_events(config, services, tls, events);
    let mut requests = link.peers().enable_signals(roster_service.instance());
    roster_service.callbacks().attach(link.peers());
    tokio::spawn(async move {
        let mut handshakes = JoinSet::new();
        while let Some(request) = requests.recv().await {
            match request {
                SignalRequest::ReportDuplicate { node, address } => on_duplicate(node, &address),
                SignalRequest::CallBack { peer, ticket } => {
                    let Some(member) = roster.member(peer) else { continue };
                    // The member that has asked notices a failure, and reports it.
                    if handshakes.len() >= limits.handshakes_max {
                        handshakes.join_next().await;
                    }
                    let server_handshake = server_handshake.clone();
                    handshakes.spawn(timeout(Duration::from(limits.handshake), async move {
                        server_handshake.admit(call_back(&member.address, ticket).await?).await.map(drop)
                    }));
                }
            }
        }
    });
    link
}

impl RosterService {
    /// The member that has refused this process, because another process of the same node is connected with it.
    #[must_use]
    pub fn refused_as_duplicate(&self) -> Option<NodeId> {
        *self.refused_by().borrow()
    }

    /// Waits until there is [such a member](Self::refused_as_duplicate).
    pub async fn until_refused_as_duplicate(&self) -> NodeId {
        let mut changes = self.refused_by().subscribe();
        loop {
            if let Some(member) = self.refused_as_duplicate() {
                return member;
            }
            // The service holds the sender.
            let _ = changes.changed().await;
        }
    }
}
