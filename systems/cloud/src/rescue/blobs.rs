//! Chunks, modules and the files of the audit log. Each is taken from any folder with an intact copy, one at a time.

use std::fs;
use std::io::{self, ErrorKind, Write};
use std::path::PathBuf;

use anyhow::{Context, Result};
use data_encoding::HEXLOWER;
use seedbed_contract::BlobId;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_core_files::Catalogue;
use seedbed_transport::store::StoreError;
use seedbed_transport::store::log::{blob_ids, read_blob};
use seedbed_transport::store::pack::{self, PackReader};

use super::folder::{Folder, Source};
use crate::backup::{About, Writer};
use crate::files::AUDIT;
use crate::node::audit::is_file_name;

#[derive(Default)]
pub(super) struct Chunks {
    /// In the order of the files, which is about their order on the disks.
    needed: Vec<BlobId>,
    packs: Vec<PackReader>,
}

impl Chunks {
    /// Looks in all folders, whatever the catalogue says about holders: a copy may have been made after its last entry.
    pub(super) fn find(catalogue: &Catalogue, sources: &[Source<'_>], about: &mut About) -> Self {
        let packs: Vec<_> =
            sources.iter().map(|source| PackReader::open(&source.path.join(pack::FOLDER))).collect();
        about.notes.extend(packs.iter().flat_map(PackReader::failures).map(ToString::to_string));
        let mut seen = OrderedSet::new();
        let needed =
            catalogue.needed_chunks().map(|(_, chunk)| chunk.id).filter(|id| seen.insert(*id)).collect();
        Self { needed, packs }
    }

    /// A chunk that no folder has is left out. The check of the backup names its file.
    pub(super) fn write(&self, archive: &mut Writer<impl Write>) -> io::Result<()> {
        let mut told = OrderedSet::new();
        for id in &self.needed {
            let chunk = self.packs.iter().find_map(|pack| {
                pack.try_load(*id).unwrap_or_else(|error| {
                    // The notes of the backup are written already, and a bad sector must not end a rescue.
                    if told.insert(error.to_string()) {
                        eprintln!("warning: a copy of a chunk cannot be read: {error}");
                    }
                    None
                })
            });
            if let Some(chunk) = chunk {
                archive.chunk(&chunk)?;
            }
        }
        Ok(())
    }
}

/// For each module, a store with an intact copy.
#[derive(Default)]
pub(super) struct Modules(OrderedMap<BlobId, PathBuf>);

impl Modules {
    pub(super) fn find(sources: &[Source<'_>], about: &mut About) -> Self {
        let mut intact = OrderedMap::new();
        let mut damaged = OrderedSet::new();
        for source in sources {
            let store = source.path.join("store");
            let ids = blob_ids(&store).inspect_err(|error| about.notes.push(error.to_string()));
            for id in ids.unwrap_or_default() {
                let module = read_blob(&store, id);
                if let Err(error @ StoreError::Failed { .. }) = &module {
                    about.notes.push(error.to_string());
                }
                if let Ok(Some(_)) = module {
                    intact.insert(id, store.clone());
                } else {
                    damaged.insert(id);
                }
            }
        }
        for id in damaged.iter().filter(|id| !intact.contains_key(*id)) {
            about.warnings.push(format!(
                "each copy of the module {} is damaged: upload it again",
                HEXLOWER.encode(&id.0)
            ));
        }
        Self(intact)
    }

    pub(super) fn write(&self, archive: &mut Writer<impl Write>) -> Result<()> {
        for (id, store) in &self.0 {
            let module = read_blob(store, *id)?
                .with_context(|| format!("a module has vanished from {}", store.display()))?;
            archive.module(&module)?;
        }
        Ok(())
    }
}

/// The longest readable copy of each file, by its name. Every copy is a prefix of the original.
pub(super) struct AuditFiles(OrderedMap<String, AuditCopy>);

struct AuditCopy {
    path: PathBuf,
    length: u64,
}

impl AuditFiles {
    pub(super) fn find(folders: &[Folder], about: &mut About) -> Self {
        let mut files = Self(OrderedMap::new());
        for folder in folders {
            let outcomes = match fs::read_dir(folder.data.join(AUDIT)) {
                Ok(entries) => entries.map(|entry| files.consider(&entry?)).collect(),
                // Release 231e01b has no audit log.
                Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
                Err(error) => vec![Err(error)],
            };
            if let Some(error) = outcomes.into_iter().find_map(Result::err) {
                about.notes.push(format!("a part of the audit log of {folder} cannot be read: {error}"));
            }
        }
        files
    }

    fn consider(&mut self, entry: &fs::DirEntry) -> io::Result<()> {
        let Some(name) = entry.file_name().into_string().ok().filter(|name| is_file_name(name)) else {
            return Ok(());
        };
        let path = entry.path();
        // A bad sector must show now, while another copy can still be chosen.
        let length = io::copy(&mut fs::File::open(&path)?, &mut io::sink())?;
        if self.0.get(&name).is_none_or(|known| known.length < length) {
            self.0.insert(name, AuditCopy { path, length });
        }
        Ok(())
    }

    pub(super) fn write(&self, archive: &mut Writer<impl Write>) -> Result<()> {
        for (name, AuditCopy { path, .. }) in &self.0 {
            archive
                .audit(name, &fs::read(path).with_context(|| format!("cannot read {}", path.display()))?)?;
        }
        Ok(())
    }
}
