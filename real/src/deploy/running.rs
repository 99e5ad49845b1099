//! Whether a node runs, whoever has started it.

use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};

use super::{NodePlan, service};

/// A store in the data of a node that a process has open.
pub(super) fn locked_store(data: &Path) -> Option<PathBuf> {
    let services = fs::read_dir(service::folder(data, "")).into_iter().flatten().flatten();
    let mut stores =
        services.map(|entry| entry.path()).chain([data.to_owned()]).map(|folder| folder.join("store"));
    stores.find(|store| {
        File::open(store.join("lock"))
            .is_ok_and(|lock| matches!(lock.try_lock_shared(), Err(TryLockError::WouldBlock)))
    })
}

impl NodePlan {
    /// Whether a process has one of the stores of this node open.
    #[must_use]
    pub fn is_running(&self) -> bool {
        locked_store(&self.path(&self.file.data)).is_some()
    }
}
