//! Locks, links and syncs of result folders on Windows.

use std::fs::{self, File, TryLockError};
use std::io;
use std::os::windows::fs::OpenOptionsExt;
use std::path::Path;

/// Windows cannot lock a folder, so this file stands for it.
const LOCK: &str = ".seedbed-lock";
const FILE_SHARE_NONE: u32 = 0;
const FILE_FLAG_DELETE_ON_CLOSE: u32 = 0x0400_0000;
const ERROR_SHARING_VIOLATION: i32 = 32;

/// Keeps other processes out of a folder, until the file is closed. Windows then removes it, even if the process is killed.
pub(super) fn lock(folder: &Path) -> Result<File, TryLockError> {
    let mut options = File::options();
    options.write(true).create(true).share_mode(FILE_SHARE_NONE).custom_flags(FILE_FLAG_DELETE_ON_CLOSE);
    options.open(folder.join(LOCK)).map_err(|error| match error.raw_os_error() {
        Some(ERROR_SHARING_VIOLATION) => TryLockError::WouldBlock,
        _ => TryLockError::Error(error),
    })
}

/// Makes a junction, because a symbolic link needs a privilege.
pub(super) fn link(folder: &Path, latest: &Path) -> io::Result<()> {
    // A junction counts as a symbolic link here. Removing either leaves its target alone.
    if latest.is_symlink() {
        fs::remove_dir(latest)?;
    }
    junction::create(folder, latest).inspect_err(|error| {
        // A junction begins as an empty folder, which stays on a file system that has no junctions.
        if error.kind() != io::ErrorKind::AlreadyExists {
            let _ = fs::remove_dir(latest);
        }
    })
}

/// Windows syncs only a file that is open for writing.
pub(crate) fn sync_file(path: &Path) -> io::Result<()> {
    File::options().write(true).open(path)?.sync_all()
}

/// NTFS makes the name of a file durable together with the file.
pub(crate) fn sync_names(_folder: &Path) -> io::Result<()> {
    Ok(())
}
