//! Finds the recordings of all nodes of a cluster.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use seedbed_contract::NodeId;

use super::entry::About;
use super::reader::{RecordingError, about, nodes};

/// A cloud has its recordings in `n0/recording/SERVICE`.
const DEPTH: usize = 3;

/// The recordings of a cluster.
#[derive(Clone, Debug)]
pub struct Recordings {
    /// The folder of each node that has some.
    pub folders: BTreeMap<NodeId, PathBuf>,
    /// What those of the first node are of.
    pub about: About,
}

impl Recordings {
    /// Looks in and below a folder. In a cloud, it takes those of one service.
    ///
    /// # Errors
    /// If there are none, or two folders have some of the same node.
    pub fn find(dir: &Path, service: Option<&str>) -> Result<Self, RecordingError> {
        let mut folders = BTreeMap::new();
        search(dir, service, DEPTH, &mut folders)?;
        let Some((node, folder)) = folders.first_key_value() else {
            let of = service.map_or_else(String::new, |service| format!(" of the service {service}"));
            let what = format!("there are no recordings{of}: a cluster records with `record = true`");
            return Err(RecordingError::Unusable { path: dir.into(), what });
        };
        Ok(Self { about: about(folder, *node)?, folders })
    }

    /// The size of the cluster, with the nodes that have joined later.
    #[must_use]
    pub fn nodes(&self) -> u32 {
        self.folders.keys().fold(self.about.nodes, |nodes, node| nodes.max(node.0.saturating_add(1)))
    }
}

fn search(
    dir: &Path,
    service: Option<&str>,
    depth: usize,
    found: &mut BTreeMap<NodeId, PathBuf>,
) -> Result<(), RecordingError> {
    let is_meant = service.is_none_or(|service| dir.ends_with(service));
    for node in nodes(dir)?.into_iter().filter(|_| is_meant) {
        if let Some(other) = found.insert(node, dir.into()) {
            let what = format!(
                "{} has recordings of {node}, too: name the folder of one cluster, and for a cloud --service",
                other.display()
            );
            return Err(RecordingError::Unusable { path: dir.into(), what });
        }
    }
    let entries = dir.read_dir().into_iter().flatten().flatten();
    let mut folders = entries.filter(|entry| depth > 0 && entry.file_type().is_ok_and(|it| it.is_dir()));
    folders.try_for_each(|entry| search(&entry.path(), service, depth - 1, found))
}
