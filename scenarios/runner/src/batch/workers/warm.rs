//! Worker processes that outlive their experiment, for a program that does many short ones.

use std::sync::Mutex;

use super::dependencies::Dependencies;
use super::lock;
use super::process::WorkerProcess;
use crate::experiment::result_folders;
use crate::registry::guests;

/// The processes that earlier experiments have left. `None` if each ends with its experiment.
static SPARE: Mutex<Option<Vec<WorkerProcess>>> = Mutex::new(None);

/// Prepares this process for one of many commands. It forgets what earlier ones have read and warned of, and reuses their workers.
pub fn begin_warm_command() {
    lock(&SPARE).get_or_insert_default();
    forget_experiments();
}

pub(super) fn forget_experiments() {
    guests::forget_warnings();
    Dependencies::take_noted();
    result_folders::forget_all();
}

pub(super) fn is_on() -> bool {
    lock(&SPARE).is_some()
}

pub(super) fn take() -> Option<WorkerProcess> {
    lock(&SPARE).as_mut()?.pop()
}

/// Keeps the processes for later experiments, or ends them.
pub(super) fn release(processes: Vec<WorkerProcess>) {
    if let Some(spare) = &mut *lock(&SPARE) {
        spare.extend(processes);
    }
}
