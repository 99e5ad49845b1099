//! Carries the system calls of traced programs to the event log, for `seedbed replay --syscalls`.

use seedbed_runner::common::run_context::{log_syscall, logs_syscalls};
use seedbed_tracer::calls::CallLog;

/// `None` unless the run on this thread logs system calls.
pub(crate) fn log() -> Option<CallLog> {
    logs_syscalls().then_some(|line| log_syscall(without_random_name(line)))
}

/// The paths of the nodes' [folders](crate::folders) include a random name, which differs from run to run.
fn without_random_name(line: &str) -> String {
    crate::folders::name_of_process().map_or_else(|| line.into(), |name| line.replace(&name, "seedbed-nodes"))
}
