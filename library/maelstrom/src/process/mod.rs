//! A running program, in virtual or in real time.

mod guardian;
mod pacing;
mod piped;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod traced;

use std::process::Command;

use seedbed_contract::{Duration, Time};

pub(crate) use self::guardian::Guardian;
use crate::definition::Pace;

pub(crate) const HAS_TRACER: bool = cfg!(all(target_os = "linux", target_arch = "x86_64"));

/// A program with all processes that it starts. They are killed when this is dropped.
pub(crate) trait Process: Send {
    /// Adds a line to its standard input.
    fn give(&mut self, line: &[u8]);

    /// Lets it run at this time of its node's clocks, and returns what it has written.
    fn run(&mut self, steady: Time, wall: Time) -> Ran;
}

/// What has come of a step.
#[derive(Debug, Default)]
pub(crate) struct Ran {
    pub(crate) standard: Vec<u8>,
    pub(crate) errors: Vec<u8>,
    /// After this time it must run again, even without input.
    pub(crate) wakes_after: Option<Duration>,
    pub(crate) fault: Option<Fault>,
}

/// Why a program cannot continue.
#[derive(Debug)]
pub(crate) struct Fault {
    pub(crate) kind: FaultKind,
    /// It completes a sentence that begins with the name of the node.
    pub(crate) what: String,
}

/// Two failing runs show the same bug only if their faults are of the same kind.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum FaultKind {
    /// Seedbed or the system cannot run it, so nothing is known of the program itself.
    CannotRun,
    Exit,
    #[cfg_attr(
        not(all(target_os = "linux", target_arch = "x86_64")),
        allow(dead_code, reason = "only the tracer sees a hang")
    )]
    Hang,
    Limit,
    WrongLine,
    NoInit,
}

impl FaultKind {
    /// The last words of a failure's message.
    pub(crate) const fn place(self) -> &'static str {
        match self {
            Self::CannotRun => "a program that Seedbed cannot run",
            Self::Exit => "the exit of a program",
            Self::Hang => "a program that hangs",
            Self::Limit => "a limit",
            Self::WrongLine => "a wrong line of output",
            Self::NoInit => "a program that does not answer `init`",
        }
    }

    pub(crate) fn with(self, what: impl Into<String>) -> Fault {
        Fault { kind: self, what: what.into() }
    }
}

/// Each node takes several open files, and the usual soft limit is 1,024, or 256 on macOS.
pub(crate) fn raise_open_files_limit() {
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    seedbed_tracer::raise_open_files_limit();
    #[cfg(all(unix, not(all(target_os = "linux", target_arch = "x86_64"))))]
    {
        use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
        /// `OPEN_MAX` of macOS, whose kernel may refuse more, whatever the hard limit is.
        const WANTED: u64 = 10_240;
        let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
        let wanted = maximum.map_or(WANTED, |maximum| maximum.min(WANTED));
        if current.is_some_and(|current| current < wanted) {
            // If the old limit stays and is too low, the program that cannot start names it.
            let _ = setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), maximum });
        }
    }
}

/// Starts a program. In virtual time, the seed decides all its random draws.
pub(crate) fn start(command: Command, pace: Pace, seed: u64) -> Result<Box<dyn Process>, Fault> {
    raise_open_files_limit();
    match pace {
        Pace::Real => Ok(Box::new(piped::Piped::start(command)?)),
        #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
        Pace::Virtual => Ok(Box::new(traced::InVirtualTime::start(command, seed)?)),
        #[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
        Pace::Virtual => {
            Err(FaultKind::CannotRun.with(format!("has no tracer for the seed {seed} on this system")))
        }
    }
}

fn lacks_open_files(error: &std::io::Error) -> bool {
    /// `EMFILE` on Linux and macOS.
    const TOO_MANY_OPEN_FILES: i32 = 24;
    error.raw_os_error() == Some(TOO_MANY_OPEN_FILES)
}

/// What may cause the refusal to start a file that exists.
pub(crate) fn advice(error: &std::io::Error) -> &'static str {
    /// `ENOEXEC` on Linux and macOS.
    const NO_EXECUTABLE_FORMAT: i32 = 8;
    match error.kind() {
        std::io::ErrorKind::NotFound => {
            ". If it is a script, check the interpreter in its first line, and that this line does not end in a carriage return"
        }
        _ if error.raw_os_error() == Some(NO_EXECUTABLE_FORMAT) => {
            ". A script needs a first line such as `#!/usr/bin/env python3`, and a binary must be built for this system"
        }
        _ if lacks_open_files(error) => ". Raise the limit with `ulimit -n`, or use fewer nodes or jobs",
        _ => "",
    }
}
