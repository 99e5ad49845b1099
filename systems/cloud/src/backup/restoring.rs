//! Makes the data of a first machine from a backup. It is the only voter of each log, and has the one copy of each chunk.

use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use seedbed_contract::{Blob, NodeId};
use seedbed_core_files::NAME;
use seedbed_real::deploy::mark_store_restored;
use seedbed_real::deploy::private_files::make_folder;
use seedbed_runtime::store::Store;
use seedbed_runtime::store::log::{Log, Options};
use seedbed_runtime::store::pack::{self, Pack};

use super::archive::{self, Entry, is_plain};
use super::checking::Checker;
use super::{About, Findings, MODULES, SETTINGS, STORE};
use crate::files::{AUDIT, AUTHORITY, SCHEDULER};
use crate::logs::log_of;

/// The number of the first machine.
const FIRST: NodeId = NodeId(0);

pub(crate) struct Unpacked {
    pub(crate) findings: Findings,
    /// The content of the file with the key of the certificate authority.
    pub(crate) authority: Option<String>,
}

/// The folder of a node's data, while it is being filled.
struct Target<'a> {
    data: &'a Path,
    pack: Option<Pack>,
    /// The store of the tasks.
    hub: Option<Log>,
    authority: Option<String>,
}

/// Fills an empty folder. Versions go on above the time in microseconds, and above `version_floor`.
pub(crate) fn unpack(
    from: impl Read,
    data: &Path,
    cluster_key: Option<String>,
    version_floor: u64,
) -> Result<Unpacked> {
    let (mut checker, mut target) =
        (Checker::for_restore(cluster_key), Target { data, pack: None, hub: None, authority: None });
    let about = archive::read(from, |about, mut entry| match checker.take(about, &mut entry)? {
        Some(chunk) => target.add_chunk(about, &chunk),
        None if entry.kind == SETTINGS => checker
            .open_settings(about)?
            .map(drop)
            .context("it does not hold the cluster key: name its file with --cluster-key"),
        None => target.add(about, entry),
    })?;
    target.pack.take().map_or(Ok(()), Pack::close)?;
    drop(target.hub.take());
    let (findings, mut catalogue) = checker.finish(about)?;
    for part in &findings.about.services {
        let folder = target.service(&part.name)?;
        if let Some(at) = part.at {
            let pages = match catalogue.take_if(|_| part.protocol == NAME) {
                Some(mut catalogue) => {
                    catalogue.machine().move_to(FIRST);
                    catalogue.into_pages().collect()
                }
                None => checker.pages.remove(&part.name).context("it lacks the state of a service")?,
            };
            let log = log_of(&part.protocol).context("it has a service that this program lacks")?;
            let mut store = open_store(&folder)?;
            log.founding(at, pages, FIRST)?
                .iter()
                .try_for_each(|record| store.append(record.tag, &record.bytes))?;
            store.sync()?;
        }
        mark_store_restored(&folder, version_floor)?;
    }
    Ok(Unpacked { findings, authority: target.authority })
}

fn open_store(service: &Path) -> Result<Log> {
    Ok(Log::open(&service.join("store"), Options { create: true, ..Options::default() })?.store)
}

impl Target<'_> {
    fn service(&self, name: &str) -> Result<PathBuf> {
        let folder = self.data.join("services").join(name);
        make_folder(&folder)?;
        Ok(folder)
    }

    fn service_with(&self, about: &About, protocol: &str) -> Result<PathBuf> {
        let part = about.services.iter().find(|part| part.protocol == protocol);
        self.service(&part.context("it has content of a service that it does not list")?.name)
    }

    fn add_chunk(&mut self, about: &About, chunk: &Blob) -> Result<()> {
        let pack = match self.pack.take() {
            Some(pack) => pack,
            None => Pack::open(&self.service_with(about, NAME)?.join(pack::FOLDER))?,
        };
        Ok(self.pack.insert(pack).import(chunk)?)
    }

    fn add(&mut self, about: &About, mut entry: Entry<'_>) -> Result<()> {
        match entry.kind {
            AUTHORITY => self.authority = Some(String::from_utf8(entry.whole()?)?),
            AUDIT => write_below(&self.data.join(AUDIT), entry.name, entry.content)?,
            STORE => {
                let (service, path) =
                    entry.name.split_once('/').filter(|(service, _)| is_plain(service)).context(OUTSIDE)?;
                write_below(&self.service(service)?.join("store"), path, entry.content)?;
            }
            MODULES => {
                let hub = match self.hub.take() {
                    Some(hub) => hub,
                    None => open_store(&self.service_with(about, SCHEDULER)?)?,
                };
                self.hub.insert(hub).put(&Blob::new(entry.whole()?))?;
            }
            _ => {}
        }
        Ok(())
    }
}

const OUTSIDE: &str = "it names a file outside of its folder";

fn write_below(folder: &Path, name: &str, content: &mut dyn Read) -> Result<()> {
    ensure!(name.split('/').all(is_plain), OUTSIDE);
    let path = folder.join(name);
    make_folder(path.parent().unwrap_or(folder))?;
    let mut file = File::options().write(true).create_new(true).mode(0o600).open(&path)?;
    io::copy(content, &mut file)?;
    Ok(file.sync_all()?)
}
