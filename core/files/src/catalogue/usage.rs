//! The bytes in folders, and their quotas.

use seedbed_contract::ordered::SharedMap;
use seedbed_contract::settings::Bytes;
use serde::{Deserialize, Serialize};

use super::{FileError, check_name};

/// The catalogue counts the bytes of all folders down to this level, so that a new quota needs no search.
pub(super) const DEPTH_MAX: usize = 3;
const QUOTAS_MAX: usize = 4096;

/// The quota of a folder.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Quota {
    /// The folder, with a slash at its end; empty for the whole store.
    pub folder: String,
    /// The maximum number of bytes of files in it.
    pub limit: u64,
    /// The bytes of its files and unfinished uploads.
    pub used: u64,
}

#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Usage {
    pub(super) used: SharedMap<String, u64>,
    pub(super) limits: SharedMap<String, u64>,
}

/// The counted folders that contain a name.
pub(super) fn folders(name: &str) -> impl Iterator<Item = &str> {
    [""].into_iter().chain(name.match_indices('/').take(DEPTH_MAX).map(|(at, _)| &name[..=at]))
}

impl Usage {
    pub(super) fn of(&self, folder: &str) -> u64 {
        self.used.get(folder).copied().unwrap_or_default()
    }

    pub(super) fn add(&mut self, name: &str, bytes: u64) {
        if bytes == 0 {
            return;
        }
        for folder in folders(name) {
            match self.used.get_mut(folder) {
                Some(used) => *used += bytes,
                None => _ = self.used.insert(folder.into(), bytes),
            }
        }
    }

    pub(super) fn remove(&mut self, name: &str, bytes: u64) {
        for folder in folders(name) {
            match self.used.get_mut(folder) {
                Some(used) if *used > bytes => *used -= bytes,
                _ => _ = self.used.remove(folder),
            }
        }
    }

    /// Whether these folders have room for `more` bytes, once `freed` bytes are gone.
    pub(super) fn check<'a>(
        &self,
        folders: impl Iterator<Item = &'a str>,
        more: u64,
        freed: u64,
    ) -> Result<(), FileError> {
        for folder in folders {
            if let Some(&limit) = self.limits.get(folder)
                && self.of(folder).saturating_add(more).saturating_sub(freed) > limit
            {
                return Err(FileError::Quota(folder.into(), Bytes(limit)));
            }
        }
        Ok(())
    }

    pub(super) fn set_quota(&mut self, folder: &str, limit: Option<u64>) -> Result<(), FileError> {
        if folders(folder).last() != Some(folder) {
            return Err(FileError::Folder);
        }
        if let Some(name) = folder.strip_suffix('/') {
            check_name(name)?;
        }
        self.limits.remove(folder);
        match limit {
            Some(_) if self.limits.len() >= QUOTAS_MAX => return Err(FileError::Invalid),
            Some(limit) => _ = self.limits.insert(folder.into(), limit),
            None => {}
        }
        Ok(())
    }

    pub(super) fn quotas(&self) -> impl Iterator<Item = Quota> {
        self.limits.iter().map(|(folder, limit)| Quota {
            folder: folder.clone(),
            limit: *limit,
            used: self.of(folder),
        })
    }
}
