//! The files of a workload with `versions` or `edits`, as their lists of chunks.
//!
//! Their bytes go through the chunker once, before a run. A run then knows only the length and a hash of each chunk, which is all
//! that deduplication depends on. The seed of a [`Command::Upload`](crate::Command::Upload) selects such a file.

mod edits;
mod manifest;
mod pieces;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;

pub use self::edits::Edits;
pub(crate) use self::manifest::Manifest;
pub(crate) use self::pieces::{Generated, Piece, Pieces};
use crate::chunking::Chunking;

/// Seeds are values of histories, which must fit into the numbers of JSON.
pub(crate) const SEED_BITS: u32 = 53;

/// All versions.
#[derive(Clone, Debug)]
pub(crate) struct Corpus {
    /// In the order of their uploads.
    pub(crate) files: Arc<[CorpusFile]>,
    /// By their seeds. With `edits`, it is empty until [`of_run`](Self::of_run).
    contents: OrderedMap<u64, Pieces>,
    edits: Option<Edits>,
}

/// One file of one version.
#[derive(Clone, Debug)]
pub(crate) struct CorpusFile {
    /// Its name in the store.
    pub(crate) name: String,
    /// From 1.
    pub(crate) version: u32,
    pub(crate) seed: u64,
    pub(crate) size: u64,
}

/// All versions are below one top folder, so they are in one scope of deduplication.
fn name_in(folder: &str, version: u32, name: &str) -> String {
    format!("{folder}/{version}/{name}")
}

fn seed_from(hash: blake3::Hash) -> u64 {
    u64::from_le_bytes(hash.as_bytes().as_chunks().0[0]) >> (u64::BITS - SEED_BITS)
}

impl Corpus {
    /// Each manifest is one version. Files with equal content get equal seeds.
    pub(crate) fn of_manifests(folder: &str, manifests: &[Arc<Manifest>]) -> Self {
        let mut files = Vec::new();
        let mut contents = OrderedMap::new();
        for (manifest, version) in manifests.iter().zip(1..) {
            for (name, pieces) in &manifest.files {
                let seed = seed_from(pieces.hash());
                files.push(CorpusFile {
                    name: name_in(folder, version, name),
                    version,
                    seed,
                    size: pieces.size(),
                });
                contents.insert(seed, pieces.clone());
            }
        }
        Self { files: files.into(), contents, edits: None }
    }

    pub(crate) fn of_edits(folder: &str, edits: &Edits) -> Self {
        let file = |version: u32| CorpusFile {
            name: name_in(folder, version, "file"),
            version,
            seed: seed_from(blake3::hash(&version.to_le_bytes())),
            size: edits.size_of(version),
        };
        Self {
            files: (1..=edits.versions).map(file).collect(),
            contents: OrderedMap::new(),
            edits: Some(edits.clone()),
        }
    }

    /// Generates and cuts the versions of the run with this seed. None if they are the same in all runs.
    pub(crate) fn of_run(&self, chunking: Option<&Chunking>, seed: u64) -> Option<Self> {
        let mut versions = self.edits.as_ref()?.generate(seed);
        let cut = |file: &CorpusFile| (file.seed, pieces::cut_in_run(chunking, versions.next_version()));
        Some(Self { contents: self.files.iter().map(cut).collect(), ..self.clone() })
    }

    /// The content that the seed of an upload selects.
    pub(crate) fn pieces(&self, seed: u64, size: u64) -> Option<Pieces> {
        self.contents.get(&seed).filter(|pieces| pieces.size() == size).cloned()
    }

    /// The key of `[workload.command]` that has made it.
    pub(crate) const fn key(&self) -> &'static str {
        if self.edits.is_some() { "edits" } else { "versions" }
    }
}
