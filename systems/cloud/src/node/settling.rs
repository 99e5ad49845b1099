//! Fetches what no log holds from the other nodes: documents, modules of tasks, and the audit log.

use std::time::{Duration, Instant};

use data_encoding::HEXLOWER;
use seedbed_contract::{Blob, BlobId, NodeId};
use seedbed_runtime::http::{Node, Problem};
use seedbed_runtime::store::log::{blob_ids, import_blob, read_blob};

use super::peers::PATIENCE;
use super::routes::MODULES;
use super::{CloudNode, failed, unavailable};
use crate::files::{DOCUMENTS, SCHEDULER};

/// The metric with the time since the last sync of documents with each peer.
const SYNC_AGE: &str = "seedbed_documents_sync_age_seconds";
/// The time for which a request waits for such syncs, and the time between two looks.
const SYNC_PATIENCE: Duration = Duration::from_secs(8);
const LOOK: Duration = Duration::from_millis(100);

impl CloudNode {
    /// Waits until this node has synced its documents with each of these. Returns those for which it has waited in vain.
    pub(crate) async fn await_documents(&self, mut peers: Vec<NodeId>) -> Vec<NodeId> {
        let Some((_, documents)) = self.site.service_with(DOCUMENTS) else { return Vec::new() };
        let began = Instant::now();
        while !peers.is_empty() && began.elapsed() < SYNC_PATIENCE {
            tokio::time::sleep(LOOK).await;
            let waited = began.elapsed().as_secs_f64();
            for age in
                documents.figures().iter().filter(|figure| figure.name == SYNC_AGE && figure.value < waited)
            {
                peers.retain(|peer| !age.labels.contains(&("peer", peer.0.to_string())));
            }
        }
        peers
    }

    /// Takes over all that another node may be alone to have.
    pub(super) async fn take_over_from(&self, node: NodeId) -> Result<(), Problem> {
        if !self.await_documents(vec![node]).await.is_empty() {
            return Err(unavailable(format!(
                "{} has not handed over its documents yet",
                self.names.of(node)
            )));
        }
        self.gossip_with(node).await
    }

    /// The store of the tasks on this node.
    pub(crate) fn module_store(&self) -> Option<std::path::PathBuf> {
        Some(self.site.plan.service_folder(self.site.service_with(SCHEDULER)?.0).join("store"))
    }

    pub(super) fn module_ids(&self) -> Result<Vec<String>, Problem> {
        let ids = self.module_store().map_or(Ok(Vec::new()), |store| blob_ids(&store)).map_err(failed)?;
        Ok(ids.iter().map(|id| HEXLOWER.encode(&id.0)).collect())
    }

    pub(super) fn module(&self, id: &str) -> Option<Blob> {
        let id = BlobId(HEXLOWER.decode(id.as_bytes()).ok()?.try_into().ok()?);
        read_blob(&self.module_store()?, id).ok()?
    }

    /// Copies the modules that this node lacks from all nodes that it can reach.
    pub(crate) async fn gather_modules(&self) -> Result<(), Problem> {
        let Some(store) = self.module_store() else { return Ok(()) };
        for peer in self.connected() {
            let own = self.module_ids()?;
            for id in
                self.get::<Vec<String>>(peer, MODULES, PATIENCE).await?.iter().filter(|id| !own.contains(id))
            {
                // Another node may have a good copy of one that is damaged there.
                let bytes = match self.get_bytes(peer, &format!("{MODULES}/{id}")).await {
                    Err(problem) if problem.status == axum::http::StatusCode::NOT_FOUND => continue,
                    bytes => bytes?,
                };
                let store = store.clone();
                let imported =
                    tokio::task::spawn_blocking(move || import_blob(&store, &Blob::from_bytes(bytes)));
                imported.await.map_err(failed)?.map_err(failed)?;
            }
        }
        Ok(())
    }
}
