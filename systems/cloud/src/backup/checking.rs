//! Checks a backup without a cluster: its hash, and that each of its files can be read.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io::Read;
use std::sync::Arc;

use anyhow::{Context, Result};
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
    /// The pages of the logs that are kept, by the names of their services.
    pub(super) pages: BTreeMap<String, Vec<Bytes>>,
    /// Otherwise, only those of the catalogue are.
    keeps_all_pages: bool,
    /// Known once all pages have come.
    contents: Option<Contents>,
}

/// The files of a backup.
#[derive(Default)]
struct Contents {
    catalogue: Option<Snapshot<Catalogue>>,
    /// The chunks of files that have not come yet.
    awaited: HashMap<BlobId, Awaited>,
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
        Self { cluster_key, keeps_all_pages: true, ..Self::default() }
    }

    /// Reads an entry if the check needs it. Returns a chunk that was right.
    pub(super) fn take(&mut self, about: &About, entry: &mut Entry<'_>) -> Result<Option<Blob>> {
        match entry.kind {
            CLUSTER_KEY => _ = self.cluster_key.get_or_insert(String::from_utf8(entry.whole()?)?),
            SETTINGS => {
                self.settings = entry.whole()?;
                // A wrong key shows at once, and not after hours.
                self.open_settings(about)?;
            }
            PAGES => {
                let service = entry.name.split('/').next().unwrap_or_default();
                if self.keeps_all_pages || catalogue_service(about) == Some(service) {
                    self.pages.entry(service.into()).or_default().push(entry.whole()?.into());
                }
            }
            CHUNKS => {
                let chunk = Blob::from_bytes(entry.whole()?.into());
                let awaited = &mut self.contents(about)?.awaited;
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

    fn contents(&mut self, about: &About) -> Result<&mut Contents> {
        let contents = match (self.contents.take(), catalogue_service(about)) {
            (Some(contents), _) => contents,
            (None, None) => Contents::default(),
            (None, Some(service)) => {
                let keys = self.cluster_key.as_deref().map(cipher::cluster_keys);
                Contents::of(&self.pages.remove(service).unwrap_or_default(), keys.as_deref())?
            }
        };
        Ok(self.contents.insert(contents))
    }

    /// The findings, and the catalogue if there is one.
    pub(super) fn finish(&mut self, about: About) -> Result<(Findings, Option<Snapshot<Catalogue>>)> {
        let Contents { mut catalogue, awaited, mut unreadable } = std::mem::take(self.contents(&about)?);
        let (mut files, mut bytes) = (0, 0);
        if let Some(catalogue) = catalogue.as_mut().map(Snapshot::machine) {
            for (name, file) in catalogue.all_files() {
                files += 1;
                bytes += file.metadata.size;
                if catalogue.chunks_of(file.object).any(|(_, chunk)| awaited.contains_key(&chunk.id)) {
                    unreadable.insert(name.into());
                }
            }
        }
        let (settings, cluster_key) = (self.open_settings(&about)?, self.cluster_key.take());
        Ok((Findings { about, files, bytes, unreadable, cluster_key, settings }, catalogue))
    }
}

impl Contents {
    fn of(pages: &[Bytes], cluster_keys: Option<&[[u8; 32]]>) -> Result<Self> {
        let mut snapshot = Snapshot::<Catalogue>::load(&Arc::new(Parameters::default()), pages)
            .context("its catalogue is damaged")?;
        let (mut contents, catalogue) = (Self::default(), snapshot.machine());
        for (name, file) in catalogue.all_files() {
            let key = cluster_keys.and_then(|keys| key_of_file(keys, &file.metadata.envelope));
            let mut size = file.inline.len().saturating_sub(OVERHEAD) as u64;
            for (index, chunk) in catalogue.chunks_of(file.object) {
                size += u64::from(chunk.length).saturating_sub(OVERHEAD as u64);
                contents.awaited.insert(chunk.id, Awaited { index, key });
            }
            let opens = |key| {
                file.inline.is_empty() || cipher::open(&key, Purpose::Part(0), file.inline.clone()).is_some()
            };
            if size != file.metadata.size || cluster_keys.is_some() && !key.is_some_and(opens) {
                contents.unreadable.insert(name.into());
            }
        }
        Ok(Self { catalogue: Some(snapshot), ..contents })
    }
}

fn catalogue_service(about: &About) -> Option<&str> {
    about.services.iter().find(|part| part.protocol == NAME).map(|part| part.name.as_str())
}
