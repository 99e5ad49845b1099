//! Writes the data of a first machine. It is the only voter of each log, and has the one copy of each chunk.
//!
//! The data grow in `data.partial`, and hold the file `unfinished-restore` until all files of the node are written. No node starts
//! with such data, so the next restore may remove them.

use seedbed_contract::ordered::Entry;
use seedbed_contract::ordered::OrderedMap;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use seedbed_contract::{Blob, Protocol, Tag};
use seedbed_core_files::Files;
use seedbed_real::deploy::private_files::{create_secrets_folder, make_folder, replace};
use seedbed_real::deploy::{NodePlan, ServiceTable, mark_store_restored};
use seedbed_transport::store::Store;
use seedbed_transport::store::log::{Log, Options};
use seedbed_transport::store::pack::{self, Pack};

use super::Part;
use super::reading::Sink;
use crate::files::{AUDIT, NODE_FILE};

const DATA: &str = "data";
const PARTIAL: &str = "data.partial";
const UNFINISHED: &str = "unfinished-restore";

/// The fault is with this machine, and not with the backup.
#[derive(Debug)]
pub(crate) struct CannotWrite(PathBuf);

impl std::fmt::Display for CannotWrite {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "cannot write to the disk of {}", self.0.display())
    }
}

/// The folder of a node, while a restore fills it. If it is dropped before its [`commit`](Self::commit), the data are removed.
pub(crate) struct Target {
    home: PathBuf,
    stores: OrderedMap<String, Log>,
    pack: Option<Pack>,
    /// The folder itself, locked against another restore.
    lock: File,
}

/// Refuses the start of a node whose restore was interrupted.
pub(crate) fn check_finished(plan: &NodePlan) -> Result<(), String> {
    if plan.path(&plan.file.data).join(UNFINISHED).exists() {
        return Err("the restore of this node has not finished: repeat `seedbed cloud restore`".into());
    }
    Ok(())
}

impl Target {
    /// Takes the folder, and removes what an interrupted restore has left there.
    pub(crate) fn open(home: &Path) -> Result<Self> {
        create_secrets_folder(home)?;
        let lock = File::open(home).with_context(|| format!("cannot open {}", home.display()))?;
        lock.try_lock().with_context(|| format!("another command writes to {}", home.display()))?;
        let target = Self { home: home.into(), stores: OrderedMap::new(), pack: None, lock };
        target.remove_unfinished().with_context(|| CannotWrite(home.into()))?;
        Ok(target)
    }

    /// Makes the data durable, and gives them their name. Versions continue above the time in microseconds, and above `version_floor`.
    pub(crate) fn place_data(&mut self, services: &ServiceTable, version_floor: u64) -> Result<()> {
        self.write(|target| {
            target.pack.take().map_or(Ok(()), Pack::close)?;
            for mut store in std::mem::take(&mut target.stores).into_values() {
                store.sync()?;
            }
            // A service that the backup lacks begins empty, and must not repeat its versions either.
            for service in services.keys() {
                mark_store_restored(&service_folder(&target.home, service)?, version_floor)?;
            }
            let partial = target.home.join(PARTIAL);
            make_folder(&partial)?;
            replace(&partial.join(UNFINISHED), b"")?;
            sync_folders(&partial)?;
            Ok(fs::rename(&partial, target.home.join(DATA))?)
        })
    }

    /// Lets the node start. All its files are written.
    pub(crate) fn commit(mut self) -> Result<()> {
        self.write(|target| {
            target.lock.sync_all()?;
            let data = target.home.join(DATA);
            fs::remove_file(data.join(UNFINISHED))?;
            Ok(File::open(data)?.sync_all()?)
        })
    }

    fn remove_unfinished(&self) -> io::Result<()> {
        let partial = self.home.join(PARTIAL);
        let data = self.home.join(DATA);
        unless_missing(fs::remove_dir_all(&partial))?;
        if data.join(UNFINISHED).exists() {
            // In this order, a kill leaves neither a node without its data nor data without their marker.
            unless_missing(fs::remove_file(self.home.join(NODE_FILE)))?;
            fs::rename(data, &partial)?;
            fs::remove_dir_all(&partial)?;
        }
        Ok(())
    }

    fn write(&mut self, write: impl FnOnce(&mut Self) -> Result<()>) -> Result<()> {
        write(self).with_context(|| CannotWrite(self.home.clone()))
    }

    fn store(&mut self, service: &str) -> Result<&mut Log> {
        Ok(match self.stores.entry(service.into()) {
            Entry::Occupied(store) => store.into_mut(),
            Entry::Vacant(place) => {
                let folder = service_folder(&self.home, service)?.join("store");
                place.insert(Log::open(&folder, Options { create: true, ..Options::default() })?.store)
            }
        })
    }
}

impl Drop for Target {
    fn drop(&mut self) {
        self.stores.clear();
        self.pack = None;
        // The next restore tries again, and reports a failure.
        let _ = self.remove_unfinished();
    }
}

impl Sink for Target {
    fn record(&mut self, service: &str, tag: Tag, record: &[u8]) -> Result<()> {
        self.write(|target| Ok(target.store(service)?.append(tag, record)?))
    }

    fn module(&mut self, service: &str, module: &Blob) -> Result<()> {
        self.write(|target| Ok(target.store(service)?.put(module)?))
    }

    fn chunk(&mut self, service: &str, chunk: &Blob) -> Result<()> {
        self.write(|target| {
            let pack = match target.pack.take() {
                Some(pack) => pack,
                None => Pack::open(&service_folder(&target.home, service)?.join(pack::FOLDER))?,
            };
            Ok(target.pack.insert(pack).import(chunk)?)
        })
    }

    /// A node writes this file itself, but names this version only once it has run for a moment. See `real/src/deploy/format.rs`.
    fn require_chunkers(&mut self, files: &Part) -> Result<()> {
        let folder_version = if files.policies.is_empty() { 1 } else { 2 };
        let mut text = format!("seedbed data {folder_version}\n{} {}\n", files.protocol, Files::VERSION);
        text.extend(files.policies.iter().map(|line| format!("{line}\n")));
        self.write(|target| {
            Ok(replace(&service_folder(&target.home, &files.name)?.join("format"), text.as_bytes())?)
        })
    }

    fn audit(&mut self, file: &str, bytes: &[u8]) -> Result<()> {
        self.write(|target| {
            let folder = target.home.join(PARTIAL).join(AUDIT);
            make_folder(&folder)?;
            Ok(replace(&folder.join(file), bytes)?)
        })
    }
}

fn service_folder(home: &Path, service: &str) -> Result<PathBuf> {
    let folder = home.join(PARTIAL).join("services").join(service);
    make_folder(&folder)?;
    Ok(folder)
}

/// The outcome of a removal, for which a missing file is a success.
pub(crate) fn unless_missing(removal: io::Result<()>) -> io::Result<()> {
    match removal {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        outcome => outcome,
    }
}

/// Makes the names in a folder durable, and those in all folders below it.
fn sync_folders(folder: &Path) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            sync_folders(&entry.path())?;
        }
    }
    File::open(folder)?.sync_all()
}
