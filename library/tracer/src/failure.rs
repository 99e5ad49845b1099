//! Why a program cannot continue.

use std::process::ExitStatus;
use std::time::Duration;
use std::{fmt, io};

/// Why a program cannot continue. Its words complete a sentence that begins with the name of the program.
#[derive(Debug)]
#[non_exhaustive]
pub enum Failure {
    /// The system has refused to start it, or to trace it.
    NotStarted(io::Error),
    /// Its first process has ended.
    Exited(ExitStatus),
    /// It has made a system call that would wait in real time, or that would give another result each time.
    Unmodelled(String),
    /// Some thread has not waited for this time.
    Hangs(Duration),
    /// The program has written more than this number of bytes.
    Floods(usize),
    /// The program has more than this number of threads.
    TooManyThreads(usize),
    /// The system has refused a request of the tracer.
    System(io::Error),
    /// Some thread has waited for this time in the kernel, where no other one gets a turn.
    Blocked(Duration),
    /// In this real time, the machine has given the program too little CPU time to tell whether it hangs.
    Starved(Duration),
    /// It has gone beyond a limit of its simulated machine, such as "1000 open sockets".
    Limit(String),
}

impl Failure {
    /// The failure of a start at a system call, which a container may forbid, and an old kernel may lack.
    pub(crate) fn at_start(call: &str, error: io::Error) -> Self {
        if !matches!(error.raw_os_error(), Some(libc::EPERM | libc::ENOSYS)) {
            return Self::NotStarted(error);
        }
        let message = format!(
            "the system refuses the call {call}: {error}. Virtual time needs Linux 5.6 or later, a value of at most 1 in \
             the sysctl `kernel.yama.ptrace_scope`{}, and in a container of Docker or Podman the option \
             `--security-opt seccomp=unconfined`",
            present_ptrace_scope()
        );
        Self::NotStarted(io::Error::new(io::ErrorKind::PermissionDenied, message))
    }
}

/// The value as a remark, if the kernel has the module Yama.
fn present_ptrace_scope() -> String {
    let scope = std::fs::read_to_string("/proc/sys/kernel/yama/ptrace_scope");
    scope.map(|scope| format!(" (here it is {})", scope.trim())).unwrap_or_default()
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::System(error)
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotStarted(error) => write!(f, "cannot be started under the tracer: {error}"),
            Self::Exited(status) => write!(f, "has ended ({status})"),
            Self::Unmodelled(call) => {
                write!(f, "uses the system call {call}, which has no model in virtual time")
            }
            Self::Hangs(time) => write!(f, "has computed for {time:?} without waiting for anything"),
            Self::Blocked(time) => write!(f, "has been blocked in a system call for {time:?}"),
            Self::Starved(time) => {
                write!(f, "has got too little CPU time in {time:?}: the machine is too busy for a verdict")
            }
            Self::Floods(bytes) => {
                write!(f, "has written more than {bytes} bytes without waiting for anything")
            }
            Self::TooManyThreads(threads) => write!(f, "has more than {threads} threads"),
            Self::Limit(limit) => write!(f, "has more than {limit}, which is a limit of Seedbed"),
            Self::System(error) => write!(f, "cannot be traced: {error}"),
        }
    }
}

impl std::error::Error for Failure {}
