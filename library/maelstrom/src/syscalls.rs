//! Carries the system calls of traced programs to the event log, for `seedbed replay --syscalls`.

use seedbed_runner::__private::{log_syscall, logs_syscalls};
use seedbed_tracer::__private::CallLog;

/// `None` unless the run on this thread logs system calls.
pub(crate) fn log() -> Option<CallLog> {
    logs_syscalls().then_some(|line| log_syscall(without_process_id(line)))
}

/// The paths of the nodes' [folders](crate::folders) include the ID of this process, which differs from run to run.
fn without_process_id(line: &str) -> String {
    line.replace(&format!("seedbed-nodes-{:07}", std::process::id()), "seedbed-nodes")
}
