//! Why a program cannot go on.

use std::process::ExitStatus;
use std::time::Duration;
use std::{fmt, io};

/// Why a program cannot go on. Its words complete a sentence that begins with the name of the program.
#[derive(Debug)]
#[non_exhaustive]
pub enum Failure {
    /// The system has refused to start it, or to trace it.
    NotStarted(io::Error),
    /// Its first process has ended.
    Exited(ExitStatus),
    /// It has made a system call that would wait in real time, or that would give another result each time.
    Unmodelled(String),
    /// Some thread has not waited for so long.
    Hangs(Duration),
    /// It has written more than so many bytes.
    Floods(usize),
    /// It has more than so many threads.
    TooManyThreads(usize),
    /// The system has refused a request of the tracer.
    System(io::Error),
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
            Self::Floods(bytes) => {
                write!(f, "has written more than {bytes} bytes without waiting for anything")
            }
            Self::TooManyThreads(threads) => write!(f, "has more than {threads} threads"),
            Self::System(error) => write!(f, "cannot be traced: {error}"),
        }
    }
}

impl std::error::Error for Failure {}
