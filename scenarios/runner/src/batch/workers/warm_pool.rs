//! Worker processes that outlive their experiment, for a program that does many short ones.

use std::sync::Mutex;

use super::dependencies::Dependencies;
use super::lock;
use super::process::WorkerProcess;
use crate::experiment::result_folders;
use crate::registry::guests;

/// The idle worker processes of earlier experiments. `None` if each worker ends with its experiment.
static SPARE_WORKERS: Mutex<Option<Vec<WorkerProcess>>> = Mutex::new(None);

/// Begins a command in a long-lived process: forgets the files and warnings of earlier commands, but reuses their workers.
pub fn begin_warm_command() {
    lock(&SPARE_WORKERS).get_or_insert_default();
    reset_process_state();
}

pub(super) fn reset_process_state() {
    guests::forget_warnings();
    Dependencies::take_pending();
    result_folders::forget_all();
}

pub(super) fn is_enabled() -> bool {
    lock(&SPARE_WORKERS).is_some()
}

pub(super) fn take_spare_worker() -> Option<WorkerProcess> {
    lock(&SPARE_WORKERS).as_mut()?.pop()
}

/// Keeps the processes for later experiments if the pool is enabled, and otherwise ends them.
pub(super) fn release_workers(processes: Vec<WorkerProcess>) {
    if let Some(spare) = &mut *lock(&SPARE_WORKERS) {
        spare.extend(processes);
    }
}
