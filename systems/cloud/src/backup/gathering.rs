//! What no log holds: documents, the modules of tasks, and the audit log.
//!
//! What this node lacks goes from the other nodes straight into the backup, because its own disk may be full.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use futures_util::future::{join, join_all};
use seedbed_contract::{Blob, NodeId};
use seedbed_core_documents::replica::{Config, Record, Replica};
use seedbed_transport::store::log::Image;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tokio::runtime::Handle;
use tokio::time::timeout;

use super::streaming::{Archive, RemotePart};
use super::{About, Part};
use crate::files::DOCUMENTS;
use crate::node::CloudNode;
use crate::node::audit::{Lengths, is_file_name};
use crate::node::routes::{GOSSIP, MODULES};
use crate::rescue::documents::{Merger, decode};

/// The time in which the documents of another node may arrive by themselves.
const SYNC_TIMEOUT: Duration = Duration::from_secs(4);
/// The timeout for a list of modules or files.
const LIST_TIMEOUT: Duration = Duration::from_secs(4);

/// The stores that together have all documents.
pub(super) struct Documents {
    service: String,
    /// The connected nodes with documents that this one may lack.
    remote: Vec<NodeId>,
    down: Vec<String>,
}

/// The documents of this node. They come from its memory, because its store lags behind while the disk is full.
pub(super) struct OwnDocuments {
    config: Arc<Config>,
    records: Vec<Record>,
}

impl OwnDocuments {
    pub(super) fn take(node: &CloudNode, runtime: &Handle) -> Result<Self> {
        let replica = node.site.service_with(DOCUMENTS).and_then(|(_, service)| service.handle::<Replica>());
        let copy = |replica: &Replica| Self {
            config: Arc::clone(replica.configuration()),
            records: replica.records().collect(),
        };
        replica.and_then(|replica| runtime.block_on(replica.inspect(copy))).context("the documents are down")
    }

    pub(super) fn write(self, service: &str, archive: &mut Archive) -> Result<()> {
        let encoded: Result<_, _> =
            self.records.into_iter().map(|record| postcard::to_vec(&record)).collect();
        Ok(archive.documents(service, encoded?)?)
    }
}

impl Documents {
    /// None if the cloud has no such service.
    pub(super) async fn locate(node: &CloudNode) -> Option<Self> {
        let (service, _) = node.site.service_with(DOCUMENTS)?;
        let peers = node.connected();
        let syncs = join_all(
            peers
                .iter()
                .copied()
                .map(|peer| timeout(SYNC_TIMEOUT, node.await_documents(peer)))
                .collect::<Vec<_>>(),
        );
        let (syncs, overview) = join(syncs, node.overview()).await;
        let remote = peers
            .into_iter()
            .zip(syncs)
            .filter(|(_, sync)| *sync != Ok(true))
            .map(|(peer, _)| peer)
            .collect();
        let down = overview.nodes.iter().filter(|it| !it.up).map(|it| it.name.clone()).collect();
        Some(Self { service: service.into(), remote, down })
    }

    pub(super) fn describe(&self, about: &mut About) {
        about.services.push(Part {
            name: self.service.clone(),
            protocol: DOCUMENTS.into(),
            at: None,
            policies: Vec::new(),
        });
        for name in &self.down {
            about.notes.push(format!("{name} is down, so documents that it had not passed on are missing"));
        }
    }

    pub(super) fn write(self, archive: &mut Archive, node: &CloudNode, runtime: &Handle) -> Result<()> {
        let own = OwnDocuments::take(node, runtime)?;
        if self.remote.is_empty() {
            return own.write(&self.service, archive);
        }
        let mut merger = Merger::new(own.config);
        merger.add(node.me(), own.records);
        for peer in self.remote {
            // Only now, because a response that waits behind a long one would time out.
            let Ok(part) = runtime.block_on(RemotePart::request(node, peer, &self.service)) else {
                archive.warn(&format!("the latest documents of {} may be missing", node.name_of(peer)))?;
                continue;
            };
            let mut image = Image::default();
            part.for_each_entry(&mut |mut entry| {
                let (_, path) = entry.name.split_once('/').unwrap_or_default();
                image.insert(path.into(), entry.whole()?);
                Ok(())
            })?;
            merger.add(peer, decode(image.into_records()?.into_iter().map(|(_, record)| record))?);
        }
        for warning in &merger.warnings {
            archive.warn(warning)?;
        }
        Ok(archive.documents(&self.service, merger.records()?)?)
    }
}

/// The responses of this node, and then of all connected ones. It is none for a node that fails.
async fn lists<T: DeserializeOwned>(node: &CloudNode, path: &str) -> Vec<(NodeId, Option<T>)> {
    let list_of = |peer| async move { (peer, node.get(peer, path, LIST_TIMEOUT).await.ok()) };
    join_all([node.me()].into_iter().chain(node.connected()).map(list_of)).await
}

#[derive(Default)]
pub(super) struct Modules {
    /// The nodes that have each module, by its hash.
    holders: BTreeMap<String, Vec<NodeId>>,
    /// The names of the nodes that are connected, but have not listed their modules.
    failed: Vec<String>,
}

impl Modules {
    pub(super) async fn locate(node: &CloudNode) -> Self {
        let mut modules = Self::default();
        for (peer, ids) in lists::<Vec<String>>(node, MODULES).await {
            match ids {
                Some(ids) => ids.into_iter().for_each(|id| modules.holders.entry(id).or_default().push(peer)),
                None => modules.failed.push(node.name_of(peer)),
            }
        }
        modules
    }

    pub(super) fn describe(&self, about: &mut About) {
        for name in &self.failed {
            about
                .warnings
                .push(format!("{name} has not listed its modules, so those that only it has are missing"));
        }
    }

    pub(super) fn write(&self, archive: &mut Archive, node: &CloudNode, runtime: &Handle) -> Result<()> {
        for (id, holders) in &self.holders {
            let path = format!("{MODULES}/{id}");
            match holders.iter().find_map(|holder| runtime.block_on(node.get_bytes(*holder, &path)).ok()) {
                Some(bytes) => archive.module(&Blob::from_bytes(bytes))?,
                None => archive.warn(&format!("no node had a sound copy of the module {id}"))?,
            }
        }
        Ok(())
    }
}

/// The copies of each file of the audit log. Each is a prefix of the longest one.
pub(super) struct AuditFiles(BTreeMap<String, Vec<AuditCopy>>);

struct AuditCopy {
    holder: NodeId,
    length: u64,
}

#[derive(Deserialize)]
struct Offer {
    audit: Lengths,
}

impl AuditFiles {
    pub(super) async fn locate(node: &CloudNode) -> Self {
        let mut files = BTreeMap::<_, Vec<_>>::new();
        for (holder, offer) in lists::<Offer>(node, GOSSIP).await {
            for (name, length) in
                offer.into_iter().flat_map(|offer| offer.audit).filter(|(name, _)| is_file_name(name))
            {
                files.entry(name).or_default().push(AuditCopy { holder, length });
            }
        }
        Self(files)
    }

    pub(super) fn write(&self, archive: &mut Archive, node: &CloudNode, runtime: &Handle) -> Result<()> {
        for (name, copies) in &self.0 {
            let mut bytes = Vec::new();
            for copy in copies {
                // If a node fails, the next one continues.
                while (bytes.len() as u64) < copy.length
                    && let Ok(piece) = runtime.block_on(
                        node.get_bytes(copy.holder, &format!("{GOSSIP}/{name}?from={}", bytes.len())),
                    )
                    && !piece.is_empty()
                {
                    bytes.extend_from_slice(&piece);
                }
            }
            if copies.iter().any(|copy| copy.length > bytes.len() as u64) {
                archive.warn(&format!("it lacks the end of {name}, a file of the audit log"))?;
            }
            archive.audit(name, &bytes)?;
        }
        Ok(())
    }
}
