//! Runs an unmodified program in virtual time, on x86-64 Linux. The same inputs, clocks and seed give the same output.
//!
//! ```
//! use seedbed_tracer::{Clocks, Limits, Traced};
//!
//! let mut command = std::process::Command::new("sh");
//! command.args(["-c", "sleep 3600; echo awake; read line"]);
//! let mut program = Traced::start(command, 7, Limits::default())?;
//! program.run(Clocks { steady: 1, wall: 1 })?;
//! let later = program.deadline().expect("it sleeps");
//! program.run(Clocks { steady: later, wall: later })?;
//! assert_eq!(program.take_output().standard, b"awake\n");
//! # Ok::<(), seedbed_tracer::Failure>(())
//! ```
//!
//! A seccomp filter stops the program at each system call that waits, or that depends on time or chance, and ptrace lets the
//! tracer answer it. One thread runs at a time, until it waits. Computing takes no time, and nothing preempts a thread, so data
//! races stay hidden. No program gets a real network socket: the tracer has its own TCP and UDP.
//!
//! A [`Traced`] program is alone, and has the real files. A [`Machine`] has a place in a simulated [`Network`], and a disk that
//! can lose its power. **Neither is a sandbox**: a program can read all files of its user.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod bells;
pub mod calls;
mod clock;
mod disk;
mod failure;
mod filter;
mod image;
pub mod machine;
mod meters;
pub mod net;
mod refusal;
mod scheduler;
#[expect(unsafe_code, reason = "ptrace, and the code between fork and exec, have no safe interface")]
mod system;
mod threads;
mod usage;
mod vdso;
mod watchdog;

use std::net::SocketAddr;
use std::process::Command;
use std::time::Duration;

pub use disk::{HOME, Layout, NameDurability, OWN_FOLDERS};
pub use failure::Failure;
pub use machine::{Event, Machine, Variation};
pub use net::{Host, Network, Outgoing, Packet};
pub use refusal::Refusal;
use scheduler::Tracer;
pub use system::cores::Pinned;

/// The clocks of a program, in nanoseconds.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Clocks {
    /// It must never go back. The runtime of Go refuses 0.
    pub steady: u64,
    /// The time since 1970. It may jump.
    pub wall: u64,
}

/// Beyond these, a program fails.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The threads of all its processes at one time.
    pub threads_max: usize,
    /// The bytes that nobody has taken yet, for standard output and for standard error.
    pub output_bytes_max: usize,
    /// How long one [`Traced::run`] may compute or be blocked. With its waits for a core, it may take 75 times as long.
    pub run_time_max: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self { threads_max: 1024, output_bytes_max: 16 << 20, run_time_max: Duration::from_secs(8) }
    }
}

/// What a program has written.
#[derive(Debug, Default)]
pub struct Output {
    /// To its standard output.
    pub standard: Vec<u8>,
    /// To its standard error.
    pub errors: Vec<u8>,
}

/// Raises this process's soft limit on open files to the hard one, because each program takes several. Traced programs keep the old
/// limit. [`Traced::start`] does this, too.
pub fn raise_open_files_limit() {
    system::raise_open_files_limit();
}

/// A program with all processes that it starts. They are killed when this is dropped, or when the thread that has started them
/// ends in any way. Only that thread can let them run.
pub struct Traced(Tracer);

impl Traced {
    /// Starts a program, and stops it before its first instruction. The tracer replaces its standard streams by pipes. Its runs
    /// repeat only with the same arguments and the same environment.
    ///
    /// # Errors
    /// If the program cannot be started, or the system forbids tracing.
    pub fn start(command: Command, seed: u64, limits: Limits) -> Result<Self, Failure> {
        Tracer::start(command, seed, limits, false).map(Self)
    }

    /// Sets the log for its system calls.
    pub fn log_calls(&mut self, log: Option<calls::CallLog>) {
        self.0.call_log = log;
    }

    /// Adds bytes to its standard input.
    pub fn give(&mut self, input: &[u8]) {
        self.0.input.extend(input);
    }

    /// Lets it run until all its threads wait. Each reading of a clock adds 100 ns, so its clocks may be a little ahead of these.
    ///
    /// # Errors
    /// Why it cannot continue. Its output so far is still there.
    pub fn run(&mut self, clocks: Clocks) -> Result<(), Failure> {
        let done = self.0.run(clocks);
        // Nobody asks for them.
        self.0.kernel.events.clear();
        done
    }

    /// Returns what it has written since the last call.
    pub fn take_output(&mut self) -> Output {
        std::mem::take(&mut self.0.output)
    }

    /// The destination of the first datagram that it has sent to a socket outside itself. The tracer drops all such datagrams.
    #[must_use]
    pub const fn first_lost_datagram(&self) -> Option<SocketAddr> {
        self.0.first_lost_datagram
    }

    /// The time of its steady clock at which it must run again, even without input.
    #[must_use]
    pub fn deadline(&self) -> Option<u64> {
        self.0.deadline().into_iter().chain(self.0.kernel.net.deadline()).min()
    }
}

impl std::fmt::Debug for Traced {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Traced").field("process", &self.0.root).finish_non_exhaustive()
    }
}
