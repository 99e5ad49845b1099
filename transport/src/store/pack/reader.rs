//! Reads the pack of a stopped node. It opens no file for writing, and repairs nothing.

use std::fs::File;
use std::path::{Path, PathBuf};

use seedbed_contract::{Blob, BlobId};
use seedbed_sort::ColdSort;

use super::UNREADABLE_EXT;
use super::segment::{self, EXTENSION, Extent};
use crate::store::StoreError;
use crate::store::files::{self, io_failure};

/// A read-only view of the blobs in a pack that no node has open.
#[derive(Debug, Default)]
pub struct PackReader {
    /// The paths of the segments. The `segment` of an extent is an index into this list.
    paths: Vec<PathBuf>,
    /// The extents of all blobs, sorted by id. A blob that was stored again after damage has several.
    extents: Vec<(BlobId, Extent)>,
    failures: Vec<StoreError>,
}

impl PackReader {
    /// Reads the tables of all segments in a folder, also of those that the node has set aside as unreadable.
    #[must_use]
    pub fn open(dir: &Path) -> Self {
        let mut reader = Self::default();
        match files::list_folder(dir) {
            Ok(paths) => reader.paths = paths,
            Err(error) => reader.failures.push(error),
        }
        reader.paths.retain(|path| {
            [EXTENSION, UNREADABLE_EXT].iter().any(|end| segment::parse_number(path, end).is_some())
        });
        for (index, path) in (0..).zip(&reader.paths) {
            match File::open(path).and_then(|file| segment::read_table(&file, index)) {
                Ok(table) => reader.extents.extend(table),
                Err(error) => reader.failures.push(io_failure(path)(error)),
            }
        }
        reader.extents.cold_sort_by_key(|(id, _)| *id);
        reader
    }

    /// Returns the errors that occurred while the folder and the segment tables were read.
    #[must_use]
    pub fn failures(&self) -> &[StoreError] {
        &self.failures
    }

    /// Loads a blob, if the pack has an intact copy that the disk can read.
    #[must_use]
    pub fn load(&self, id: BlobId) -> Option<Blob> {
        self.try_load(id).ok().flatten()
    }

    /// Loads a blob, if the pack has an intact copy. Unlike [`PackReader::load`], this reports read errors.
    ///
    /// # Errors
    /// If no copy was intact, and one could not be read.
    pub fn try_load(&self, id: BlobId) -> Result<Option<Blob>, StoreError> {
        let first = self.extents.partition_point(|(other, _)| *other < id);
        let mut failure = None;
        for (_, extent) in self.extents[first..].iter().take_while(|(other, _)| *other == id) {
            let path = &self.paths[extent.segment as usize];
            match File::open(path).and_then(|file| extent.read(&file, id)) {
                Ok(Some(blob)) => return Ok(Some(blob)),
                Ok(None) => {}
                Err(error) => failure = Some(io_failure(path)(error)),
            }
        }
        failure.map_or(Ok(None), Err)
    }
}
