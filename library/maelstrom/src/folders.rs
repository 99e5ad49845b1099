//! The folders in which programs run. Each node of each run has its own, which outlives a crash.
//!
//! A program can see the path of its folder. All paths have the same length, so that its memory is laid out alike in each run.

use std::cell::RefCell;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use seedbed_contract::NodeId;
use seedbed_runner::common::scratch::create_temporary_folder;

use crate::process::Guardian;

/// The folder of this process, once a node has needed it. Its guardian removes it when the process ends in any way.
static OF_PROCESS: Mutex<Option<(PathBuf, Guardian)>> = Mutex::new(None);

thread_local! {
    /// The folder of the run on this thread, once a node has needed it.
    static OF_RUN: RefCell<Option<PathBuf>> = const { RefCell::new(None) };
}

/// Does a run, and removes the folders of its nodes.
pub(crate) fn around_run(run: &mut dyn FnMut()) {
    run();
    // What cannot be removed now goes with the folder of the process.
    let _ = OF_RUN.take().as_deref().map(remove);
}

/// The folder of a node of the run on this thread. Unless it `is_kept` from an earlier life, it is empty.
pub(crate) fn of_node(node: NodeId, is_kept: bool) -> io::Result<PathBuf> {
    static RUNS: AtomicU64 = AtomicU64::new(0);
    let run = match OF_RUN.take() {
        Some(run) => run,
        None => of_process()?.join(format!("{:010}", RUNS.fetch_add(1, Ordering::Relaxed))),
    };
    let folder = run.join(node.to_string());
    OF_RUN.set(Some(run));
    if !is_kept && folder.exists() {
        remove(&folder)?;
    }
    std::fs::create_dir_all(&folder).map(|()| folder)
}

/// Removes a folder with all in it, also if a program has protected that.
fn remove(folder: &Path) -> io::Result<()> {
    std::fs::remove_dir_all(folder).or_else(|_| {
        unlock(folder)?;
        std::fs::remove_dir_all(folder)
    })
}

/// Lets the owner change a folder and all folders below it. It follows no link.
fn unlock(folder: &Path) -> io::Result<()> {
    let mut open = vec![folder.to_path_buf()];
    while let Some(folder) = open.pop() {
        #[cfg(unix)]
        std::fs::set_permissions(&folder, std::os::unix::fs::PermissionsExt::from_mode(0o700))?;
        for entry in folder.read_dir()? {
            let entry = entry?;
            if entry.file_type()?.is_dir() {
                open.push(entry.path());
            }
        }
    }
    Ok(())
}

fn of_process() -> io::Result<PathBuf> {
    let mut made = OF_PROCESS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some((folder, _)) = &*made {
        return Ok(folder.clone());
    }
    let folder = create_temporary_folder(&std::env::temp_dir(), "seedbed-nodes-")?;
    *made = Some((folder.clone(), Guardian::of_folder(&folder)?));
    Ok(folder)
}

/// The random name of the folder of this process, if it has one yet.
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub(crate) fn name_of_process() -> Option<String> {
    let made = OF_PROCESS.lock().unwrap_or_else(PoisonError::into_inner);
    Some(made.as_ref()?.0.file_name()?.to_str()?.to_owned())
}
