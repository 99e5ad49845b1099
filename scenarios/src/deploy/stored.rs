//! What the stopped nodes of a cluster have on their disks. Nothing here changes it.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use seedbed_core::contract::{BlobId, NodeId, Protocol};
use seedbed_core::objects::{self, Catalogue};
use seedbed_core::replication::{Membership, Record, StoredLog};
use seedbed_core::scheduler::cluster as scheduler;
use seedbed_core::{access, cache, kv, services};
use seedbed_transport::store::{StoreError, log, pack};
use serde::de::DeserializeOwned;

use super::service::{self, Run, SCHEDULER};

/// The data of one protocol or service, on all nodes that have any.
pub(super) struct StoredService<'a> {
    protocol: &'a str,
    folders: Vec<(NodeId, PathBuf)>,
}

impl<'a> StoredService<'a> {
    /// Looks for it in the folders of these nodes.
    pub(super) fn find(run: Run<'a>, nodes: &[(NodeId, PathBuf)]) -> Self {
        let folder = |node: &Path| match run.service {
            Some(name) => service::folder(&node.join("data"), name),
            None => node.join("data"),
        };
        let folders = nodes.iter().map(|(node, path)| (*node, folder(path)));
        Self {
            protocol: run.protocol,
            folders: folders.filter(|(_, path)| path.join("store").exists()).collect(),
        }
    }

    pub(super) fn exists(&self) -> bool {
        !self.folders.is_empty()
    }

    /// The members of its replicated log; none if it has no such log, or an empty one.
    pub(super) fn members(&self) -> Result<Option<Membership>, StoreError> {
        fn of<E>(log: Option<StoredLog<E>>) -> Option<Membership> {
            log?.members().cloned()
        }
        Ok(match self.protocol {
            "kv" => of(self.newest_log::<<kv::Kv as Protocol>::Record, _>(Some)?),
            access::NAME => of(self.newest_log::<<access::Access as Protocol>::Record, _>(Some)?),
            cache::NAME => of(self.newest_log::<<cache::Cache as Protocol>::Record, _>(Some)?),
            services::NAME => of(self.newest_log::<<services::Services as Protocol>::Record, _>(Some)?),
            objects::NAME => of(self.catalogue_log()?),
            SCHEDULER => of(self.newest_log(|record: scheduler::Record| match record {
                scheduler::Record::Log(record) => Some(record),
                _ => None,
            })?),
            _ => None,
        })
    }

    /// The catalogue, if it is the service `files` and has one.
    pub(super) fn catalogue(&self) -> Result<Option<Catalogue>, StoreError> {
        let Some(log) = self.catalogue_log()? else { return Ok(None) };
        match log.machine(&Arc::new(objects::Parameters::default())) {
            Some(catalogue) => Ok(Some(catalogue)),
            None => Err(StoreError::Later { path: self.folders[0].1.clone() }),
        }
    }

    /// The chunks on the disks of some nodes.
    pub(super) fn chunks(&self, is_wanted: impl Fn(NodeId) -> bool) -> Result<BTreeSet<BlobId>, StoreError> {
        let mut chunks = BTreeSet::new();
        for (_, folder) in self.folders.iter().filter(|(node, _)| is_wanted(*node)) {
            chunks.extend(pack::listed(&folder.join(pack::FOLDER))?);
        }
        Ok(chunks)
    }

    fn catalogue_log(&self) -> Result<Option<StoredLog<Arc<objects::Entry>>>, StoreError> {
        self.newest_log(|record: objects::Record| match record {
            objects::Record::Log(record) => Some(record),
            _ => None,
        })
    }

    /// The log that has all committed entries. `of_log` picks its records from those of the protocol.
    ///
    /// A store that cannot be read counts as a lost disk, unless no other one has entries.
    fn newest_log<R: DeserializeOwned, E>(
        &self,
        of_log: fn(R) -> Option<Record<E>>,
    ) -> Result<Option<StoredLog<E>>, StoreError> {
        let mut newest: Option<StoredLog<E>> = None;
        let mut failure = None;
        for (_, folder) in &self.folders {
            match read_log(&folder.join("store"), of_log) {
                Ok(log) if log.last() > newest.as_ref().map(StoredLog::last).unwrap_or_default() => {
                    newest = Some(log)
                }
                Ok(_) => {}
                Err(error) => failure = Some(error),
            }
        }
        match failure {
            Some(error) if newest.is_none() => Err(error),
            _ => Ok(newest),
        }
    }
}

fn read_log<R: DeserializeOwned, E>(
    store: &Path,
    of_log: fn(R) -> Option<Record<E>>,
) -> Result<StoredLog<E>, StoreError> {
    let mut records = Vec::new();
    for (_, bytes) in log::Log::read(store)? {
        let record = postcard::from_bytes(&bytes).map_err(|_| StoreError::Later { path: store.into() })?;
        records.extend(of_log(record));
    }
    let gap = || StoreError::Damaged { path: store.into(), what: "its log lacks entries".into() };
    StoredLog::of(records).ok_or_else(gap)
}
