//! What the stopped nodes of a cluster have on their disks. Nothing here changes it.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use seedbed_contract::{BlobId, NodeId, Protocol};
use seedbed_transport::store::{StoreError, log, pack};
use serde::de::DeserializeOwned;

use super::format::{DataFormat, FormatError};
use super::service::{self, Run};

/// The data of one protocol or service, on all nodes that have any.
#[derive(Debug)]
pub struct StoredService {
    folders: Vec<(NodeId, PathBuf)>,
}

/// The voters that a stored log names.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct StoredVoters {
    /// The voters, in ascending order.
    pub voters: Vec<NodeId>,
    /// During a change of members, the voters from before it.
    pub outgoing: Vec<NodeId>,
}

impl StoredVoters {
    pub(super) fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }
}

impl StoredService {
    /// Looks for it in the folders of these nodes.
    pub(super) fn find(run: Run<'_>, nodes: &[(NodeId, PathBuf)]) -> Self {
        let folder = |node: &Path| match run.service {
            Some(name) => service::folder(&node.join("data"), name),
            None => node.join("data"),
        };
        let folders = nodes.iter().map(|(node, path)| (*node, folder(path)));
        Self { folders: folders.filter(|(_, path)| path.join("store").exists()).collect() }
    }

    /// The service in one folder of one node.
    pub(super) fn in_folder(node: NodeId, folder: PathBuf) -> Self {
        Self { folders: vec![(node, folder)] }
    }

    pub(super) fn exists(&self) -> bool {
        !self.folders.is_empty()
    }

    pub(super) fn folders(&self) -> impl Iterator<Item = &Path> {
        self.folders.iter().map(|(_, folder)| folder.as_path())
    }

    /// The path of the store on each node.
    pub fn stores(&self) -> impl Iterator<Item = PathBuf> {
        self.folders.iter().map(|(_, folder)| folder.join("store"))
    }

    /// Checks that this program's version of `P`, which is registered as `protocol`, can read the folder of a service.
    ///
    /// # Errors
    /// If a later version or another protocol has written it.
    pub fn check_format<P: Protocol>(folder: &Path, protocol: &str) -> Result<(), FormatError> {
        DataFormat::check(folder, protocol, (P::OLDEST, P::VERSION)).map(drop)
    }

    /// The records in one of the [`stores`](Self::stores).
    ///
    /// # Errors
    /// If the store is damaged, or has records of another type.
    pub fn records<R: DeserializeOwned>(store: &Path) -> Result<Vec<R>, StoreError> {
        let decode =
            |bytes: &[u8]| postcard::from_bytes(bytes).map_err(|_| StoreError::Later { path: store.into() });
        log::Log::read(store)?.into_iter().map(|(_, bytes)| decode(&bytes)).collect()
    }

    /// The chunks on the disks of some nodes.
    ///
    /// # Errors
    /// If their list cannot be read.
    pub fn chunks(&self, is_wanted: impl Fn(NodeId) -> bool) -> Result<BTreeSet<BlobId>, StoreError> {
        let mut chunks = BTreeSet::new();
        for (_, folder) in self.folders.iter().filter(|(node, _)| is_wanted(*node)) {
            chunks.extend(pack::listed(&folder.join(pack::FOLDER))?);
        }
        Ok(chunks)
    }
}
