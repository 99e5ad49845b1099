//! Fetches what no log holds from the other nodes: documents, modules of tasks, and the audit log.

use std::sync::Arc;
use std::time::Duration;

use data_encoding::HEXLOWER;
use seedbed_contract::{Blob, BlobId, NodeId};
use seedbed_core_documents::replica::{Coverage, Replica};
use seedbed_transport::host::Handle;
use seedbed_transport::http::Problem;
use seedbed_transport::store::log::{blob_ids, import_blob, read_blob};

use super::peers::PATIENCE;
use super::routes::{COVERAGE, MODULES};
use super::{CloudNode, failed, unavailable};
use crate::files::{DOCUMENTS, SCHEDULER};

/// The time for which a request waits for the documents of other nodes, and the time between two looks.
const SYNC_PATIENCE: Duration = Duration::from_secs(8);
const LOOK: Duration = Duration::from_millis(100);

impl CloudNode {
    fn documents(&self) -> Option<Handle<Replica>> {
        self.site.service_with(DOCUMENTS)?.1.handle()
    }

    /// The documents that this node has, encoded.
    pub(super) async fn coverage(&self) -> Result<Vec<u8>, Problem> {
        let documents = self.documents().ok_or_else(|| unavailable("this node has no documents"))?;
        let coverage = documents
            .inspect(Replica::coverage)
            .await
            .ok_or_else(|| unavailable("the documents are down"))?;
        postcard::to_vec(&coverage).map_err(failed)
    }

    /// Waits until this node has all documents that another one has now. Returns whether it has.
    pub(crate) async fn await_documents(&self, peer: NodeId) -> bool {
        let Some(documents) = self.documents() else { return true };
        let wait = async {
            let theirs: Arc<Coverage> =
                postcard::from_bytes(&self.get_bytes(peer, COVERAGE).await.ok()?).ok()?;
            loop {
                let theirs = Arc::clone(&theirs);
                if documents.inspect(move |own| own.covers(&theirs)).await? {
                    return Some(());
                }
                tokio::time::sleep(LOOK).await;
            }
        };
        matches!(tokio::time::timeout(SYNC_PATIENCE, wait).await, Ok(Some(())))
    }

    /// Takes over all that another node may be alone to have.
    pub(super) async fn take_over_from(&self, node: NodeId) -> Result<(), Problem> {
        if !self.await_documents(node).await {
            return Err(unavailable(format!("{} has not handed over its documents yet", self.name_of(node))));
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

    /// Copies the modules that this node lacks from all nodes that it can reach. That continues if the caller gives up.
    /// Otherwise, each attempt would begin a large module anew, and none would end on a narrow link.
    pub(crate) async fn gather_modules(self: &Arc<Self>) -> Result<(), Problem> {
        let turn = Arc::clone(&self.gathering_turn).lock_owned().await;
        let node = Arc::clone(self);
        let gathering = tokio::spawn(async move {
            let _turn = turn;
            node.copy_missing_modules().await
        });
        gathering.await.map_err(failed)?
    }

    async fn copy_missing_modules(&self) -> Result<(), Problem> {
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
