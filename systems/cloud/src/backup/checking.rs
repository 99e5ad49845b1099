//! Checks that each file of a backup can be read, while the pages of the catalogue and then the chunks stream by.
//!
//! A file whose content is in the catalogue takes no memory. Of the others, the check keeps the name, the key and the parts.

use std::collections::HashMap;

use bytes::Bytes;
use seedbed_contract::{Blob, BlobId};
use seedbed_core_files::cipher::{self, OVERHEAD, Purpose};
use seedbed_core_files::{Catalogue, File, PartFormat, Relocation};
use seedbed_core_log::Snapshot;
use seedbed_system_files::key_of_file;

use super::FIRST;

/// The files of a backup.
#[derive(Default)]
pub(crate) struct FileReport {
    pub(crate) count: u64,
    pub(crate) bytes: u64,
    /// The names of those that cannot be read.
    pub(crate) unreadable: Vec<Box<str>>,
    /// How many of them need a cluster key that the reader does not have.
    pub(crate) without_key: u64,
}

pub(super) struct FileCheck {
    relocation: Relocation,
    listing: Listing,
    /// The chunks of files that have not come yet, each with all parts that share it.
    awaited: HashMap<BlobId, Vec<Awaited>>,
}

/// The files on the pages so far.
struct Listing {
    cluster_keys: Option<Vec<[u8; 32]>>,
    chunked: Vec<ChunkedFile>,
    report: FileReport,
}

struct ChunkedFile {
    name: Box<str>,
    object: u64,
    /// Its size, less that of the chunks that have come.
    missing: u64,
    /// None if no cluster key is known.
    key: Option<[u8; 32]>,
}

struct Awaited {
    /// The place of its file in [`Listing::chunked`].
    file: usize,
    /// The number of the part, and what the catalogue keeps for its readers.
    index: u32,
    checksum: Bytes,
}

impl FileCheck {
    /// With cluster keys, it also decrypts all content.
    pub(super) fn new(cluster_keys: Option<&str>) -> Self {
        let cluster_keys = cluster_keys.map(cipher::cluster_keys);
        let listing = Listing { cluster_keys, chunked: Vec::new(), report: FileReport::default() };
        Self { relocation: Relocation::to(FIRST), listing, awaited: HashMap::new() }
    }

    /// Returns the page for the restored catalogue; none if it is damaged.
    pub(super) fn add_page(&mut self, page: &[u8]) -> Option<Bytes> {
        Snapshot::<Catalogue>::map_page(page, |page| {
            self.relocation.rewrite(page, &mut |name, file| self.listing.add(name, file))
        })
    }

    /// Returns the last pages of the restored catalogue. The chunks come next.
    pub(super) fn end_pages(&mut self) -> impl Iterator<Item = Option<Bytes>> {
        self.awaited.reserve(self.listing.chunked.len());
        for (file, listed) in self.listing.chunked.iter().enumerate() {
            let mut offset = 0;
            for (index, part) in self.relocation.parts_of(listed.object) {
                if index == 0 {
                    // A segment begins.
                    offset = 0;
                }
                // A part in a wrong place is not awaited, so its file lacks bytes.
                let format = |key| PartFormat::of(&key, index, &part.checksum);
                if listed
                    .key
                    .is_none_or(|key| format(key).is_some_and(|format| format.offset(index) == offset))
                {
                    let parts = self.awaited.entry(part.chunk.id).or_insert_with(|| Vec::with_capacity(1));
                    parts.push(Awaited { file, index, checksum: part.checksum });
                }
                offset += plain_length(part.chunk.length.into());
            }
        }
        self.relocation.last_pages().map(Snapshot::<Catalogue>::wrap_page)
    }

    pub(super) fn add_chunk(&mut self, chunk: &Blob) {
        // The chunks of unfinished uploads belong to no file.
        let parts = self.awaited.remove(&chunk.id()).unwrap_or_default();
        let sealed = chunk.clone().into_bytes().unwrap_or_default();
        for Awaited { file, index, checksum } in parts {
            let file = &mut self.listing.chunked[file];
            let open = |key| PartFormat::of(&key, index, &checksum)?.open(&key, index, sealed.clone());
            // Without a key, nothing speaks against it.
            if file.key.is_none_or(|key| open(key).is_some()) {
                // Too many bytes are as wrong as too few.
                file.missing = file.missing.wrapping_sub(plain_length(chunk.length()));
            }
        }
    }

    pub(super) fn finish(self) -> FileReport {
        let Listing { chunked, mut report, .. } = self.listing;
        report.unreadable.extend(chunked.into_iter().filter(|file| file.missing != 0).map(|file| file.name));
        report.unreadable.sort_unstable();
        report
    }
}

impl Listing {
    fn add(&mut self, name: &str, file: &File) {
        let size = file.metadata.size;
        self.report.count += 1;
        self.report.bytes = self.report.bytes.saturating_add(size);
        let key = self.cluster_keys.as_deref().and_then(|keys| key_of_file(keys, &file.metadata.envelope));
        if self.cluster_keys.is_some() && key.is_none() {
            self.report.without_key += 1;
            self.report.unreadable.push(name.into());
        } else if file.inline.is_empty() {
            self.chunked.push(ChunkedFile { name: name.into(), object: file.object, missing: size, key });
        } else if plain_length(file.inline.len() as u64) != size || !opens_inline(key, file.inline.clone()) {
            self.report.unreadable.push(name.into());
        }
    }
}

/// Whether the content of a file in the catalogue can be decrypted. Without a key, nothing speaks against it.
fn opens_inline(key: Option<[u8; 32]>, sealed: Bytes) -> bool {
    key.is_none_or(|key| cipher::open(&key, Purpose::Part(0), sealed).is_some())
}

const fn plain_length(encrypted: u64) -> u64 {
    encrypted.saturating_sub(OVERHEAD as u64)
}
