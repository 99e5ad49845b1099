//! The files of a store in memory, for archives that are written and checked without a disk.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use seedbed_contract::Tag;

use super::entry::{self, Entry, EntryKind};
use super::manifest::{self, Manifest, StoreId};
use super::segment::{self, ENTRIES_OFFSET, SegmentHeader};
use super::{Options, group_into_batches, recover, segments_dir};
use crate::store::StoreError;
use crate::store::files::damaged;

/// The files of a store without blobs, by their paths in its folder.
#[derive(Debug, Default)]
pub struct Image(BTreeMap<PathBuf, Vec<u8>>);

impl Image {
    /// Creates the image of a new store with these records. The store's `id` must be random.
    #[must_use]
    pub fn of(id: [u8; 16], records: Vec<(Tag, Vec<u8>)>) -> Self {
        let root = Path::new("");
        let mut image = Self::default();
        let mut manifest = Manifest::new(StoreId(id));
        let mut batches = group_into_batches(records).into_iter().peekable();
        while batches.peek().is_some() {
            manifest.last += 1;
            let mut header = SegmentHeader {
                id: manifest.id,
                number: manifest.last,
                first: manifest.synced + 1,
                length: 0,
            };
            let mut bytes = vec![0; ENTRIES_OFFSET as usize];
            while (bytes.len() as u64) < Options::default().segment
                && let Some((tag, records)) = batches.next()
            {
                let synced = manifest.synced;
                let payload = entry::encode_records(&records);
                Entry { sequence: synced + 1, synced, tag, kind: EntryKind::Batch, payload: &payload }
                    .encode(header.salt(), &mut bytes);
                manifest.synced += 1;
            }
            // Leave room for the sync mark that is written after the last entry when the store is opened.
            header.length = (bytes.len() as u64 + entry::padded_size(0)).next_multiple_of(ENTRIES_OFFSET);
            bytes.resize(header.length as usize, 0);
            let encoded = header.encode();
            bytes[..encoded.len()].copy_from_slice(&encoded);
            image.insert(segment::path(&segments_dir(root), header.number), bytes);
        }
        image.insert(manifest::path(root), manifest.to_text().into_bytes());
        image
    }

    /// Adds a file to the image. Files may be added in any order.
    pub fn insert(&mut self, path: PathBuf, bytes: Vec<u8>) {
        self.0.insert(path, bytes);
    }

    /// Returns the path and the content of each file.
    pub fn into_files(self) -> impl Iterator<Item = (PathBuf, Vec<u8>)> {
        self.0.into_iter()
    }

    /// Recovers the records that a node would find in these files, oldest first.
    ///
    /// # Errors
    /// If a file is missing or damaged.
    pub fn into_records(mut self) -> Result<Vec<(Tag, Vec<u8>)>, StoreError> {
        let root = Path::new("");
        let folder = segments_dir(root);
        let manifest = Manifest::decode(&self.take_file(&manifest::path(root))?, manifest::path(root))?;
        let recovered = recover::recover_with_reader(&folder, &manifest, &mut |number| {
            let path = segment::path(&folder, number);
            let bytes = self.take_file(&path)?;
            Ok((segment::check_header(&path, &bytes, bytes.len() as u64, manifest.id, number)?, bytes))
        })?;
        Ok(recovered.replay.into_records())
    }

    fn take_file(&mut self, path: &Path) -> Result<Vec<u8>, StoreError> {
        self.0.remove(path).ok_or_else(|| damaged(path, "it is missing"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns records that fill two segments.
    fn records() -> Vec<(Tag, Vec<u8>)> {
        (0..100).map(|number: u8| (Tag(u32::from(number % 3)), vec![number; 50_000])).collect()
    }

    #[test]
    fn an_image_returns_its_records() {
        for records in [Vec::new(), records()] {
            assert_eq!(Image::of([7; 16], records.clone()).into_records().unwrap(), records);
        }
    }

    #[test]
    fn damage_to_any_file_is_found() {
        for nth in 0..3 {
            let mut image = Image::of([7; 16], records());
            let bytes = image.0.values_mut().nth(nth).unwrap();
            let middle = bytes.len() / 2;
            bytes[middle] ^= 1;
            assert!(image.into_records().is_err(), "file {nth}");
        }
    }
}
