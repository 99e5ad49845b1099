//! Checks a backup without a cluster: its hash, and that each of its files can be read.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io::Read;
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use seedbed_contract::{Blob, BlobId};
use seedbed_core_files::cipher::{self, OVERHEAD, Purpose};
use seedbed_core_files::{Catalogue, NAME, Parameters};
use seedbed_core_log::Snapshot;
use seedbed_system_files::key_of_file;

use super::archive::{self, Entry};
use super::{About, CHUNKS, CLUSTER_KEY, PAGES, SETTINGS};

/// What a whole backup holds.
pub(crate) struct Findings {
    pub(crate) about: About,
    pub(crate) files: u64,
    pub(crate) bytes: u64,
    /// The names of the files that cannot be read.
    pub(crate) unreadable: BTreeSet<String>,
    /// The cluster keys with which all content was decrypted, if there were any.
    pub(crate) cluster_key: Option<String>,
    /// The file of the node that has made it, unless it could not be decrypted.
    pub(crate) settings: Option<String>,
}

/// What is known of a backup while it is read.
#[derive(Default)]
pub(super) struct Checker {
    cluster_key: Option<String>,
    settings: Vec<u8>,
    /// For a restore: the pages of the other logs than the catalogue, by the names of their services.
    pub(super) pages: BTreeMap<String, Vec<Bytes>>,
    contents: Contents,
}

/// The files of a backup.
#[derive(Default)]
struct Contents {
    /// Otherwise, the catalogue forgets each file whose content it holds itself, as soon as that is checked.
    is_for_restore: bool,
    cluster_keys: Option<Vec<[u8; 32]>>,
    catalogue: Option<Snapshot<Catalogue>>,
    /// The last file of the pages so far.
    last_name: String,
    files: u64,
    bytes: u64,
    /// The chunks of files that have not come yet. They are known once all pages have come.
    awaited: Option<HashMap<BlobId, Awaited>>,
    unreadable: BTreeSet<String>,
}

struct Awaited {
    /// The number under which the chunk was encrypted.
    index: u32,
    /// The key of its file, if the cluster key is known.
    key: Option<[u8; 32]>,
}

/// Reads a backup to its end. With a cluster key, from the caller or from the backup, it also decrypts all content.
pub(crate) fn check(from: impl Read, cluster_key: Option<String>) -> Result<Findings> {
    let mut checker = Checker { cluster_key, ..Checker::default() };
    let about = archive::read(from, |about, mut entry| checker.take(about, &mut entry).map(drop))?;
    checker.finish(about).map(|(findings, _)| findings)
}

impl Checker {
    pub(super) fn for_restore(cluster_key: Option<String>) -> Self {
        Self {
            cluster_key,
            contents: Contents { is_for_restore: true, ..Contents::default() },
            ..Self::default()
        }
    }

    /// Reads an entry if the check needs it. Returns a chunk that was right.
    pub(super) fn take(&mut self, about: &About, entry: &mut Entry<'_>) -> Result<Option<Blob>> {
        match entry.kind {
            CLUSTER_KEY => _ = self.cluster_key.get_or_insert(String::from_utf8(entry.whole()?)?),
            SETTINGS => {
                self.settings = entry.whole()?;
                // A wrong key shows at once, and not after hours.
                self.open_settings(about)?;
                self.contents.cluster_keys = self.cluster_key.as_deref().map(cipher::cluster_keys);
            }
            PAGES => {
                let service = entry.name.split('/').next().unwrap_or_default();
                if catalogue_service(about) == Some(service) {
                    self.contents.add_page(&entry.whole()?)?;
                } else if self.contents.is_for_restore {
                    self.pages.entry(service.into()).or_default().push(entry.whole()?.into());
                }
            }
            CHUNKS => {
                let chunk = Blob::from_bytes(entry.whole()?.into());
                let awaited = self.contents.awaited();
                let opens = |it: &Awaited| {
                    let sealed = || chunk.clone().into_bytes().unwrap_or_default();
                    it.key.is_none_or(|key| cipher::open(&key, Purpose::Part(it.index), sealed()).is_some())
                };
                if awaited.get(&chunk.id()).is_some_and(opens) {
                    awaited.remove(&chunk.id());
                }
                return Ok(Some(chunk));
            }
            _ => {}
        }
        Ok(None)
    }

    pub(super) fn open_settings(&self, about: &About) -> Result<Option<String>> {
        let settings = match &self.cluster_key {
            _ if !about.needs_cluster_key => self.settings.clone(),
            None => return Ok(None),
            Some(keys) => {
                let open = |key| cipher::open(&key, Purpose::Envelope, self.settings.clone().into());
                cipher::cluster_keys(keys)
                    .into_iter()
                    .find_map(open)
                    .context("the cluster key is not the one of this backup")?
                    .into()
            }
        };
        Ok(Some(String::from_utf8(settings)?))
    }

    /// The findings, and the catalogue if there is one.
    pub(super) fn finish(&mut self, about: About) -> Result<(Findings, Option<Snapshot<Catalogue>>)> {
        let missing = std::mem::take(self.contents.awaited());
        let Contents { mut catalogue, files, bytes, mut unreadable, .. } = std::mem::take(&mut self.contents);
        ensure!(catalogue.is_some() == catalogue_service(&about).is_some(), "it lacks its catalogue");
        if let Some(catalogue) = catalogue.as_mut().map(Snapshot::machine) {
            let lacking = catalogue.needed_chunks().filter(|(_, chunk)| missing.contains_key(&chunk.id));
            unreadable.extend(lacking.map(|(name, _)| name.to_owned()));
        }
        let (settings, cluster_key) = (self.open_settings(&about)?, self.cluster_key.take());
        Ok((Findings { about, files, bytes, unreadable, cluster_key, settings }, catalogue))
    }
}

impl Contents {
    /// Counts the new files, and checks those whose content is in the page.
    fn add_page(&mut self, page: &[u8]) -> Result<()> {
        let snapshot = self.catalogue.get_or_insert_with(|| Snapshot::new(&Arc::new(Parameters::default())));
        ensure!(self.awaited.is_none() && snapshot.load(page), "its catalogue is damaged");
        let (catalogue, known, mut checked) = (snapshot.machine(), self.last_name.clone(), Vec::new());
        for (name, file) in catalogue.files_from(&known).filter(|(name, _)| *name != known) {
            (self.files, self.bytes) = (self.files + 1, self.bytes + file.metadata.size);
            name.clone_into(&mut self.last_name);
            if file.inline.is_empty() {
                continue;
            }
            let opens = |keys: &[[u8; 32]]| {
                let key = key_of_file(keys, &file.metadata.envelope);
                key.and_then(|key| cipher::open(&key, Purpose::Part(0), file.inline.clone())).is_some()
            };
            if plain_length(file.inline.len() as u64) != file.metadata.size
                || !self.cluster_keys.as_deref().is_none_or(opens)
            {
                self.unreadable.insert(name.into());
            }
            checked.push(name.to_owned());
        }
        if !self.is_for_restore {
            checked.iter().for_each(|name| catalogue.forget(name));
        }
        Ok(())
    }

    /// The first call ends the pages, and checks that each file has the length of its chunks.
    fn awaited(&mut self) -> &mut HashMap<BlobId, Awaited> {
        self.awaited.get_or_insert_with(|| {
            let mut awaited = HashMap::new();
            let Some(catalogue) = self.catalogue.as_mut().map(Snapshot::machine) else { return awaited };
            for (name, file) in catalogue.all_files().filter(|(_, file)| file.inline.is_empty()) {
                let key =
                    self.cluster_keys.as_deref().and_then(|keys| key_of_file(keys, &file.metadata.envelope));
                let mut size = 0;
                for (index, chunk) in catalogue.chunks_of(file.object) {
                    size += plain_length(chunk.length.into());
                    awaited.insert(chunk.id, Awaited { index, key });
                }
                if size != file.metadata.size || self.cluster_keys.is_some() && key.is_none() {
                    self.unreadable.insert(name.into());
                }
            }
            awaited
        })
    }
}

const fn plain_length(encrypted: u64) -> u64 {
    encrypted.saturating_sub(OVERHEAD as u64)
}

fn catalogue_service(about: &About) -> Option<&str> {
    about.services.iter().find(|part| part.protocol == NAME).map(|part| part.name.as_str())
}
