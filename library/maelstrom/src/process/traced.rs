//! A program under the tracer.

use std::io::ErrorKind;
use std::process::Command;

use seedbed_contract::{Duration, Time};
use seedbed_runner::common::run_context::warn;
use seedbed_tracer::{Clocks, Failure, Limits, Output, Traced};

use super::{Fault, FaultKind, Process, Ran, advice, lacks_open_files};

/// A node's steady clock may begin at 0, which the tracer does not take.
const ORIGIN: u64 = 1_000_000_000;
const IN_REAL_TIME: &str = ". It may run in real time: `--pace real`";

pub(super) struct InVirtualTime(Traced);

impl InVirtualTime {
    pub(super) fn start(command: Command, seed: u64) -> Result<Self, Fault> {
        let mut program =
            Traced::start(command, seed, Limits::default()).map_err(|failure| fault(&failure))?;
        program.log_calls(crate::syscalls::log());
        Ok(Self(program))
    }
}

impl Process for InVirtualTime {
    fn give(&mut self, line: &[u8]) {
        self.0.give(line);
    }

    fn run(&mut self, steady: Time, wall: Time) -> Ran {
        let steady = ORIGIN + steady.0;
        let had_lost_datagrams = self.0.first_lost_datagram().is_some();
        let fault = self.0.run(Clocks { steady, wall: wall.0 }).err().map(|failure| fault(&failure));
        if !had_lost_datagrams && let Some(address) = self.0.first_lost_datagram() {
            warn(format!(
                "a program sends UDP to {address} (`sendto` or `sendmsg`). In virtual time, no packet leaves its node, so these are dropped"
            ));
        }
        let Output { standard, errors } = self.0.take_output();
        let wakes_after =
            self.0.deadline().map(|deadline| Duration::from_nanos(deadline.saturating_sub(steady).max(1)));
        Ran { standard, errors, wakes_after, fault }
    }
}

fn fault(failure: &Failure) -> Fault {
    let (kind, advice) = match failure {
        Failure::Exited(_) => (FaultKind::Exit, ""),
        Failure::Hangs(_) => (
            FaultKind::Hang,
            ". No other thread runs meanwhile. If it spins until one does, use `--pace real`",
        ),
        Failure::Blocked(_) => {
            (FaultKind::Hang, ". No other thread runs meanwhile. If it waits for one, use `--pace real`")
        }
        Failure::Starved(_) => (FaultKind::CannotRun, ""),
        Failure::System(error) if lacks_open_files(error) => (FaultKind::CannotRun, advice(error)),
        Failure::Floods(_) | Failure::TooManyThreads(_) => (FaultKind::Limit, ""),
        Failure::NotStarted(error) if error.kind() != ErrorKind::PermissionDenied => {
            (FaultKind::CannotRun, advice(error))
        }
        _ => (FaultKind::CannotRun, IN_REAL_TIME),
    };
    kind.with(format!("{failure}{advice}"))
}
