//! Named semaphores. A program that is killed cannot remove its own, and its next run would draw the same names.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;
use std::path::{Path, PathBuf};

use super::{Answer, CallError, FileId, ProgramMemory};
use crate::scheduler::Tracer;
use crate::threads::Call;

/// `sem_open` fills a temporary file, and links it to a name with this beginning.
const PREFIX: &str = "/dev/shm/sem.";

/// One that the program has made. Its name is removed when this is dropped.
pub(crate) struct Semaphore {
    path: PathBuf,
    file: FileId,
}

impl Drop for Semaphore {
    fn drop(&mut self) {
        // The name may be somebody else's.
        if file_at(&self.path) == Some(self.file) {
            let _ = std::fs::remove_file(&self.path);
        }
    }
}

fn file_at(path: &Path) -> Option<FileId> {
    path.symlink_metadata().ok().as_ref().map(FileId::of)
}

fn read_path(memory: ProgramMemory, address: u64) -> Result<PathBuf, CallError> {
    Ok(OsString::from_vec(memory.text(address)?).into())
}

impl Tracer {
    pub(super) fn link(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [old, new, ..] = call.arguments();
        let path = read_path(call.memory(), new)?;
        if path.to_string_lossy().starts_with(PREFIX)
            && file_at(&path).is_none()
            && let Some(file) = file_at(&read_path(call.memory(), old)?)
        {
            self.semaphores.push(Semaphore { path, file });
        }
        Ok(Answer::PROCEED)
    }
}
