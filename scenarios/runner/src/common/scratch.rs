//! Temporary folders, such as the one in which the nodes of the real engine keep their stores.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::signals::Signals;

/// A temporary folder that only its owner can enter. It is removed with everything in it.
#[derive(Debug)]
pub struct Scratch(PathBuf);

/// A process that a signal ended exits with this and the number of the signal.
const SIGNALLED: i32 = 128;
/// How often it is tried to remove a folder that is in use.
const TRIES_MAX: u32 = 100;
/// A folder that a node does not create again within this time stays removed.
const AWAY: Duration = Duration::from_millis(50);
/// The letters and digits that end a folder's name. They are 64 random bits.
const RANDOM_LETTERS: usize = 11;

impl Scratch {
    /// Creates one where temporary files belong.
    ///
    /// # Errors
    /// If it cannot be created.
    pub fn new() -> io::Result<Self> {
        create_temporary_folder(&std::env::temp_dir(), "seedbed-").map(Self)
    }

    /// Removes it and ends this process when a signal asks the process to stop.
    ///
    /// # Errors
    /// If the system gives no thread or no signals.
    pub fn remove_on_interrupt(&self) -> io::Result<()> {
        let path = self.0.clone();
        let signals = Signals::listen()?;
        let wait = move || {
            if let Some(signal) = signals.next() {
                remove_while_in_use(&path);
                std::process::exit(SIGNALLED + signal);
            }
        };
        std::thread::Builder::new().name("interrupt".into()).spawn(wait).map(drop)
    }

    /// Leaves it in place, for the user to look at.
    pub fn keep(self) {
        std::mem::forget(self);
    }

    /// Where it is.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.0
    }
}

/// Creates a folder in `parent` that only its owner can enter, and returns its absolute path. The caller removes it.
///
/// Its name is `prefix` and a random part of fixed length. It is always a new folder, so never one that another user has prepared.
///
/// # Errors
/// If it cannot be created.
pub fn create_temporary_folder(parent: &Path, prefix: &str) -> io::Result<PathBuf> {
    let mut builder = tempfile::Builder::new();
    builder.prefix(prefix).rand_bytes(RANDOM_LETTERS);
    // By default, the umask decides, and usually lets everybody read. On Windows, each user has a temporary folder of their own.
    #[cfg(unix)]
    builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
    Ok(builder.tempdir_in(parent)?.keep())
}

/// Removes a folder in which nodes still run. They may create files meanwhile, or the folder anew, so it counts as removed
/// once it has stayed away for a while.
pub fn remove_while_in_use(path: &Path) {
    for _ in 0..TRIES_MAX {
        if std::fs::remove_dir_all(path).is_ok() {
            std::thread::sleep(AWAY);
        }
        if !path.exists() {
            return;
        }
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        // Whoever cannot remove it will find it among the temporary files.
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_scratch_folder_is_private_and_its_name_does_not_come_again() {
        let first = Scratch::new().unwrap();
        let path = first.path().to_owned();
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o700);
        drop(first);
        assert!(!path.exists());
        assert_ne!(Scratch::new().unwrap().path(), path);
    }
}
