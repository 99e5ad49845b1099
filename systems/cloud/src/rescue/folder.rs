//! The folder of a stopped node, with its locked stores.

use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::{Context, Result, bail, ensure};
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{NodeId, Tag};
use seedbed_real::deploy::{FormatError, NodePlan};
use seedbed_runner::registry::Registry;
use seedbed_transport::store::StoreError;
use seedbed_transport::store::log::{Salvaged, StoppedStore};

use super::age::{has_shut_down, last_event_of_copy};
use crate::backup::without_source;
use crate::files::NODE_FILE;

const NODE_FILE_REMEDY: &str = "If that file is lost, copy NODE.toml from another machine of the same cloud into the folder, \
                                for the rescue only. Or name only the other folders, and lose what this one alone holds";

pub(super) struct Folder {
    pub(super) plan: NodePlan,
    pub(super) data: PathBuf,
    /// The names of the nodes that it has heard of.
    pub(super) names: OrderedMap<NodeId, String>,
    /// Takes the place of file times that a copy has not preserved.
    last_event: Option<SystemTime>,
    /// By the names of the services.
    stores: OrderedMap<String, Result<StoppedStore, StoreError>>,
}

/// One service in one folder.
pub(super) struct Source<'a> {
    pub(super) folder: &'a Folder,
    /// The folder of the service.
    pub(super) path: PathBuf,
    has_shut_down: bool,
    store: &'a Result<StoppedStore, StoreError>,
}

/// What can be read of a store.
pub(super) struct Contents {
    pub(super) records: Vec<(Tag, Vec<u8>)>,
    /// Why these are not all of its records.
    pub(super) damage: Option<String>,
    /// Says that its end is doubtful, although no damage is proven.
    pub(super) note: Option<String>,
}

impl Folder {
    /// Opens each folder once, however often the paths name it. The result is not empty.
    pub(super) fn open_all(paths: &[PathBuf], registry: &Registry) -> Result<Vec<Self>> {
        let mut folders = Vec::new();
        let mut seen = OrderedSet::new();
        for path in paths {
            for file in node_files(path)? {
                if seen.insert(file.canonicalize()?) {
                    folders.push(Self::open(&file, registry)?);
                }
            }
        }
        ensure!(!folders.is_empty(), "name the folder of at least one node");
        Ok(folders)
    }

    fn open(file: &Path, registry: &Registry) -> Result<Self> {
        let mut plan = NodePlan::load(file, registry).map_err(|report| {
            anyhow::anyhow!("cannot use {}: {}. {NODE_FILE_REMEDY}", file.display(), without_source(&report))
        })?;
        ensure!(
            !plan.file.service.is_empty(),
            "{} is not the file of a cloud's node: for a cluster of one protocol, use `seedbed backup`. {NODE_FILE_REMEDY}",
            file.display()
        );
        // In a copy, an absolute path still leads to the original, or to nothing.
        if Path::new(&plan.file.data).is_absolute()
            && let Some(name) = Path::new(&plan.file.data).file_name().and_then(|name| name.to_str())
            && plan.path(name).join("services").is_dir()
        {
            plan.file.data = name.to_owned();
        }
        let mut stores = OrderedMap::new();
        for name in plan.file.service.keys() {
            let store = StoppedStore::lock(&plan.service_folder(name).join("store"));
            if matches!(store, Err(StoreError::InUse { .. })) {
                bail!(
                    "the node of {} is in use: stop it first, or use `seedbed cloud backup` if its cloud works",
                    file.display()
                );
            }
            stores.insert(name.clone(), store);
        }
        let data = plan.path(&plan.file.data);
        // Another policy would make other decisions when the log is replayed.
        plan.file.check_policies(&data, registry).map_err(anyhow::Error::msg)?;
        // Without this file, messages call other nodes by their numbers.
        let names =
            fs::read(data.join("names.json")).ok().and_then(|text| serde_json::from_slice(&text).ok());
        let last_event = last_event_of_copy(&data);
        Ok(Self { plan, data, last_event, names: names.unwrap_or_default(), stores })
    }

    pub(super) fn node(&self) -> NodeId {
        NodeId(*self.plan.file.node)
    }

    pub(super) fn source(&self, service: &str, protocol: &str) -> Option<Source<'_>> {
        self.plan.file.service.get(service).filter(|known| known.protocol.value == protocol)?;
        Some(Source {
            folder: self,
            has_shut_down: has_shut_down(&self.data, service),
            path: self.plan.service_folder(service),
            store: self.stores.get(service)?,
        })
    }

    pub(super) fn places(&self) -> impl Iterator<Item = &Path> {
        let services = self.stores.values().flatten().filter_map(|store| store.path().parent());
        [self.plan.home.as_path(), self.data.as_path()].into_iter().chain(services)
    }

    pub(super) fn modified(&self) -> Option<SystemTime> {
        self.last_event.or_else(|| self.stores.values().flatten().filter_map(StoppedStore::modified).max())
    }

    pub(super) fn check_unused(&self) -> Result<()> {
        Ok(self.stores.values().flatten().try_for_each(StoppedStore::check_unused)?)
    }
}

impl fmt::Display for Folder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.plan.home.display())
    }
}

/// The names of some nodes, as the folders know them.
pub(super) fn names_of(nodes: &[NodeId], folders: &[Folder]) -> String {
    let name_of = |node: &NodeId| {
        folders.iter().find_map(|folder| folder.names.get(node).cloned()).unwrap_or_else(|| node.to_string())
    };
    let mut names: Vec<String> = nodes.iter().map(name_of).collect();
    names.sort();
    names.join(", ")
}

/// The files of the nodes at a path, which is the folder of a node, its file, or a folder of `seedbed up`.
fn node_files(path: &Path) -> Result<Vec<PathBuf>> {
    let unreadable = || format!("cannot read the folder {}", path.display());
    if path.is_file() && path.extension().is_some_and(|extension| extension == "toml") {
        return Ok(vec![Path::new(".").join(path)]);
    }
    if path.join(NODE_FILE).try_exists().with_context(unreadable)? {
        return Ok(vec![path.join(NODE_FILE)]);
    }
    let mut files = Vec::new();
    for entry in fs::read_dir(path).with_context(unreadable)? {
        let entry = entry.with_context(unreadable)?;
        let name = entry.file_name();
        let number = name.to_str().and_then(|name| name.strip_prefix('n'));
        if number.is_some_and(|number| number.parse::<u32>().is_ok()) {
            let file = entry.path().join(NODE_FILE);
            ensure!(file.exists(), "{} is missing. {NODE_FILE_REMEDY}", file.display());
            files.push(file);
        }
    }
    ensure!(
        !files.is_empty(),
        "{} is not the folder of a node: it has no {NODE_FILE}. {NODE_FILE_REMEDY}",
        path.display()
    );
    files.sort();
    Ok(files)
}

impl Source<'_> {
    /// Fails only if a later version has written the store: skipping that would lose writes that are intact.
    pub(super) fn read(&self) -> Result<Contents> {
        let store = match self.store {
            Ok(store) => store,
            Err(error) => {
                return Ok(Contents { records: Vec::new(), damage: Some(error.to_string()), note: None });
            }
        };
        let Salvaged { records, damage, has_end_mark, .. } = store.read();
        if matches!(damage, Some(StoreError::Later { .. })) {
            return Err(self.of_later_version());
        }
        if damage.is_none() && !has_end_mark && self.has_shut_down {
            let damage = format!(
                "{} is damaged: it has no end mark, although its node has shut down",
                store.path().display()
            );
            return Ok(Contents { records, damage: Some(damage), note: None });
        }
        let note = (damage.is_none() && !has_end_mark).then(|| {
            format!(
                "{} has no end mark. That is harmless after a crash or in a copy of a running node; otherwise its last \
                 writes were erased",
                store.path().display()
            )
        });
        Ok(Contents { records, damage: damage.map(|error| error.to_string()), note })
    }

    /// Takes the result of a check of its file `format`. A damaged file is not an obstacle: the records have their own checksums.
    pub(super) fn accept_format(&self, checked: Result<(), FormatError>) -> Result<()> {
        match checked {
            Err(FormatError::Later(_)) => Err(self.of_later_version()),
            Err(FormatError::Protocol { path, protocol }) => {
                bail!(
                    "{} holds data of the protocol {protocol:?}, which its {NODE_FILE} does not run there",
                    path.display()
                )
            }
            Ok(()) | Err(FormatError::Damaged(_) | FormatError::Failed { .. }) => Ok(()),
        }
    }

    fn of_later_version(&self) -> anyhow::Error {
        anyhow::anyhow!(
            "a later version of Seedbed wrote {}: rescue it with that version",
            self.path.display()
        )
    }

    /// When its store was last written, in words.
    pub(super) fn age(&self) -> String {
        if let Some(time) = self.folder.last_event {
            return format!("the last event of that node was at {}", humantime::format_rfc3339_seconds(time));
        }
        let time = self.store.as_ref().ok().and_then(StoppedStore::modified);
        time.map_or_else(
            || "of unknown age".into(),
            |time| format!("last written at {}", humantime::format_rfc3339_seconds(time)),
        )
    }
}
