//! Blobs as files: `blobs/ab/abcd...`, named by their BLAKE3 hash, so that a file either holds what its name
//! says or is damaged.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use seedbed_contract::{Blob, BlobId};

use super::Options;
use crate::store::StoreError;
use crate::store::files::{self, damaged, io_failure};

/// The folder in which a store keeps each blob as a file.
#[derive(Debug)]
pub(super) struct Blobs {
    folder: PathBuf,
    blob_max: u64,
    /// The maximum total length of all blobs.
    total_max: u64,
    /// The total length of all blobs. Existing files are counted only if the total is limited.
    used: u64,
}

impl Blobs {
    /// Opens the blob folder, and removes the temporary files that a crash has left.
    pub(super) fn open(dir: &Path, options: &Options) -> Result<Self, StoreError> {
        let folder = blobs_dir(dir);
        files::ensure_folder(&folder)?;
        let subfolders = files::list_folder(&folder)?;
        for leftover in
            subfolders.iter().filter(|path| path.extension().is_some_and(|ext| ext == files::TEMP_EXTENSION))
        {
            files::remove_if_exists(leftover)?;
        }
        let mut used = 0;
        if options.blobs_max < u64::MAX {
            for path in list_files(dir)? {
                used += fs::metadata(&path).map_err(io_failure(&path))?.len();
            }
        }
        Ok(Self { folder, blob_max: options.blob_max, total_max: options.blobs_max, used })
    }

    pub(super) fn put(&mut self, blob: &Blob) -> Result<(), StoreError> {
        let path = self.path(blob.id());
        let Some(bytes) = blob.bytes() else {
            let error =
                std::io::Error::new(ErrorKind::InvalidInput, "a synthetic blob has no bytes to store");
            return Err(io_failure(&path)(error));
        };
        // An existing file is written again only if it is damaged.
        let old = match fs::metadata(&path) {
            Ok(_) if matches!(self.load(blob.id()), Ok(Some(_))) => return Ok(()),
            Ok(found) => found.len(),
            Err(_) => 0,
        };
        let used = self.used.saturating_sub(old).saturating_add(blob.length());
        if blob.length() > self.blob_max || used > self.total_max {
            return Err(StoreError::Full);
        }
        if let Some(subfolder) = path.parent() {
            files::ensure_folder(subfolder)?;
        }
        let temporary = self.folder.join(id_to_hex(blob.id())).with_extension(files::TEMP_EXTENSION);
        files::write_atomically(&temporary, &path, bytes)?;
        self.used = used;
        Ok(())
    }

    pub(super) fn load(&self, id: BlobId) -> Result<Option<Blob>, StoreError> {
        read_verified(&self.path(id), id, self.blob_max)
    }

    pub(super) fn remove(&mut self, id: BlobId) -> Result<(), StoreError> {
        let path = self.path(id);
        let length = fs::metadata(&path).map_or(0, |found| found.len());
        if files::remove_if_exists(&path)? {
            self.used = self.used.saturating_sub(length);
            path.parent().map_or(Ok(()), files::sync_folder)?;
        }
        Ok(())
    }

    fn path(&self, id: BlobId) -> PathBuf {
        blob_path(&self.folder, id)
    }
}

fn blob_path(folder: &Path, id: BlobId) -> PathBuf {
    let name = id_to_hex(id);
    folder.join(&name[..2]).join(name)
}

/// Lists the ids of the blobs of the store in `dir`, which may be in use.
///
/// # Errors
/// If the folder cannot be read.
pub fn blob_ids(dir: &Path) -> Result<Vec<BlobId>, StoreError> {
    Ok(list_files(dir)?.iter().filter_map(|path| id_from_hex(path.file_name()?.to_str()?)).collect())
}

/// Adds a blob to the store in this folder, which may be in use. It is durable when this returns.
///
/// # Errors
/// If the disk fails or is full.
pub fn import_blob(dir: &Path, blob: &Blob) -> Result<(), StoreError> {
    let (folder, id) = (blobs_dir(dir), blob.id());
    let path = blob_path(&folder, id);
    files::ensure_folder(files::parent(&path))?;
    // The owner of the store may be writing the same blob, so this temporary file needs a different name.
    let temporary = folder.join(format!("import-{}", id_to_hex(id))).with_extension(files::TEMP_EXTENSION);
    files::write_atomically(&temporary, &path, blob.bytes().unwrap_or_default())
}

/// Reads and verifies a blob of the store in `dir`, such as one of the [`blob_ids`]. Returns `None` if it is absent.
///
/// # Errors
/// If the blob is damaged, or cannot be read.
pub fn read_blob(dir: &Path, id: BlobId) -> Result<Option<Blob>, StoreError> {
    read_verified(&blob_path(&blobs_dir(dir), id), id, Options::default().blob_max)
}

pub(super) fn blobs_dir(dir: &Path) -> PathBuf {
    dir.join("blobs")
}

pub(super) fn list_files(dir: &Path) -> Result<Vec<PathBuf>, StoreError> {
    let subfolders = files::list_folder(&blobs_dir(dir))?;
    let subfolders = subfolders.iter().filter(|path| path.is_dir()).map(|path| files::list_folder(path));
    Ok(subfolders.collect::<Result<Vec<_>, _>>()?.concat())
}

/// Checks that the file at `path` is a blob whose content matches its name.
pub(super) fn verify_file(path: &Path) -> Result<(), StoreError> {
    let name = path.file_name().and_then(|name| name.to_str()).and_then(id_from_hex);
    let id = name.ok_or_else(|| damaged(path, "it is not a blob: remove it"))?;
    read_verified(path, id, u64::MAX).map(drop)
}

fn read_verified(path: &Path, id: BlobId, length_max: u64) -> Result<Option<Blob>, StoreError> {
    let length = match fs::metadata(path) {
        Ok(found) => found.len(),
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(io_failure(path)(error)),
    };
    let what = "its content does not match its name: remove it, so that the node can fetch it again";
    if length > length_max {
        return Err(damaged(path, what));
    }
    let blob = Blob::new(fs::read(path).map_err(io_failure(path))?);
    if blob.id() == id { Ok(Some(blob)) } else { Err(damaged(path, what)) }
}

fn id_to_hex(id: BlobId) -> String {
    id.0.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn id_from_hex(name: &str) -> Option<BlobId> {
    let mut id = [0; 32];
    for (nth, byte) in id.iter_mut().enumerate() {
        *byte = u8::from_str_radix(name.get(2 * nth..2 * nth + 2)?, 16).ok()?;
    }
    (id_to_hex(BlobId(id)) == name).then_some(BlobId(id))
}
