//! The result folders from which this process has read a scenario. Guests find copies of their data files there.

use std::path::{Component, Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use seedbed_contract::ordered::OrderedSet;

/// The result folders whose copy of a scenario this process has opened.
static RESULT_FOLDERS: Mutex<OrderedSet<PathBuf>> = Mutex::new(OrderedSet::new());

/// Notes that the scenario in this folder is the copy that its results keep.
pub(crate) fn note_result_folder(folder: &Path) {
    RESULT_FOLDERS.lock().unwrap_or_else(PoisonError::into_inner).insert(without_dots(folder));
}

pub(crate) fn forget_all() {
    RESULT_FOLDERS.lock().unwrap_or_else(PoisonError::into_inner).clear();
}

/// Whether the scenario in this folder is the copy that its results keep.
#[must_use]
pub fn is_result_folder(folder: &Path) -> bool {
    RESULT_FOLDERS.lock().unwrap_or_else(PoisonError::into_inner).contains(&without_dots(folder))
}

/// A guest's language may spell a path with or without `./`.
fn without_dots(path: &Path) -> PathBuf {
    path.components().filter(|part| *part != Component::CurDir).collect()
}
