//! How a record reaches every member: at the start of a node, after a pause of its process, and over each new link.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use axum::http::Method;
use futures_util::future::join_all;
use seedbed_contract::NodeId;
use seedbed_transport::http::Problem;
use seedbed_transport::identity::{PublicKey, SignedStatement};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::current::Credentials;
use super::edits::spread_edited_token;
use super::record::{Generation, Record};
use super::routes::PEER_ROUTE;
use crate::node::{CloudNode, failed};

const TIMEOUT: Duration = Duration::from_secs(5);
/// A node whose process was paused for longer compares its credentials before it serves a client.
const LEASE: Duration = Duration::from_secs(3);
// So a node that a replacement has skipped for its silence has lost its lease.
const _: () = assert!(LEASE.as_millis() < TIMEOUT.as_millis());
const TICK: Duration = Duration::from_millis(500);

#[derive(Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum PeerRequest {
    /// Adopt this record if it is later.
    Sync(Box<Update>),
    /// Acknowledge no replacement before this generation.
    Promise(Generation),
    /// Change nothing.
    Read,
}

/// A record, with the revocations that its receiver must know before it holds the record.
#[derive(Deserialize, Serialize)]
pub(super) struct Update {
    pub(super) record: Record,
    statements: Vec<SignedStatement>,
    revoked: Vec<PublicKey>,
}

/// The state of a node after a request.
#[derive(Deserialize, Serialize)]
pub(super) struct PeerResponse {
    pub(super) update: Update,
    pub(super) promised: Generation,
    pub(super) current: Credentials,
    /// Why that state is not durable.
    pub(super) save_error: Option<String>,
}

pub(super) type Responses = BTreeMap<NodeId, Result<PeerResponse, Problem>>;

impl CloudNode {
    fn update_with(&self, record: Record) -> Update {
        let roster_service = &self.site.roster_service;
        Update { record, statements: roster_service.statements(), revoked: roster_service.roster().revoked() }
    }

    async fn take_update(&self, update: &Update) {
        if update.record.generation <= self.credentials.generation() {
            return;
        }
        // A node that has missed a retirement would otherwise hand the new token to the retired machine.
        let roster_service = self.site.roster_service.clone();
        if update.revoked.iter().any(|key| !roster_service.roster().is_revoked(key)) {
            let statements = update.statements.clone();
            let revoked = update.revoked.clone();
            // On a full disk, both hold in memory, like the record.
            let learn = move || {
                let _ = roster_service.learn(statements);
                let _ = roster_service.revoke(&revoked);
            };
            let _ = tokio::task::spawn_blocking(learn).await;
        }
        self.credentials.adopt(update.record.clone());
        // The keeper logs a failure, and each round of gossip tries again.
        let _ = self.credentials.save().await;
    }

    pub(super) async fn answer_about_credentials(
        &self,
        request: &PeerRequest,
    ) -> Result<PeerResponse, Problem> {
        match request {
            PeerRequest::Sync(update) => self.take_update(update).await,
            PeerRequest::Promise(generation) => self.credentials.promise(*generation),
            PeerRequest::Read => {}
        }
        // Before the save, so that the response claims nothing that is not durable.
        let stored = self.credentials.stored();
        let save_error = self.credentials.save().await.err();
        Ok(PeerResponse {
            update: self.update_with(stored.record),
            promised: stored.promised,
            current: self.credentials.current().map_err(failed)?,
            save_error,
        })
    }

    /// Sends a request to these nodes at once, and adopts the latest record among their responses.
    pub(super) async fn request_credentials(&self, nodes: Vec<NodeId>, request: &PeerRequest) -> Responses {
        let responses = join_all(nodes.iter().map(|node| self.request_credentials_of(*node, request))).await;
        nodes.into_iter().zip(responses).collect()
    }

    async fn request_credentials_of(
        &self,
        node: NodeId,
        request: &PeerRequest,
    ) -> Result<PeerResponse, Problem> {
        if node == self.me() {
            return self.answer_about_credentials(request).await;
        }
        let body = json!(request);
        let bytes = self.ask(node, Method::POST, PEER_ROUTE, Some(&body), TIMEOUT).await?;
        let response: PeerResponse = serde_json::from_slice(&bytes).map_err(failed)?;
        self.take_update(&response.update).await;
        Ok(response)
    }

    pub(super) async fn sync_credentials_with_all(&self, nodes: Vec<NodeId>) -> Responses {
        let request = PeerRequest::Sync(Box::new(self.update_with(self.credentials.record())));
        self.request_credentials(nodes, &request).await
    }

    /// Gives this node and another one the later of their records, if the other one responds.
    pub(crate) async fn sync_credentials_with(&self, peer: NodeId) {
        self.sync_credentials_with_all(vec![peer]).await;
    }
}

/// Keeps the credentials of a node current for as long as it runs.
pub(crate) async fn run(node: Arc<CloudNode>) {
    tokio::spawn(spread_edited_token(Arc::clone(&node)));
    let mut linked = BTreeSet::new();
    loop {
        if !node.inside.has_credentials_lease() {
            // Without any response, the node uses what it has: an operator needs the token most when the others are gone.
            node.sync_credentials_with_all(node.site.roster_service.others().into_iter().collect()).await;
        }
        node.inside.lease_credentials(LEASE);
        let connected: BTreeSet<NodeId> = node.connected().into_iter().collect();
        for &peer in connected.difference(&linked) {
            let node = Arc::clone(&node);
            tokio::spawn(async move { node.sync_credentials_with(peer).await });
        }
        linked = connected;
        tokio::time::sleep(TICK).await;
    }
}
