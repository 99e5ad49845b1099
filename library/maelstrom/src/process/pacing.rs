//! Keeps the simulator in step with a program in real time.
//!
//! The simulated time stands still while the program or the simulator waits for a core. Otherwise, a busy machine would use up the
//! timeouts of `init` and of the clients.

use std::thread;
use std::time::{Duration, Instant};

use seedbed_contract::Time;
use seedbed_runner::batch::watchdog::{REAL_TIME_MAX, Usage};
use seedbed_runner::common::run_context::warn;

use super::{Fault, FaultKind};

/// The simulated time between two looks at the program. The simulator also catches up no more than this.
const WINDOW: Duration = Duration::from_millis(50);
/// What a program that wants a core at both ends of a window must get in it. The system counts in steps of 10 ms.
const CPU_PER_WINDOW: Duration = Duration::from_millis(40);
const RETRY: Duration = Duration::from_millis(5);
/// If the time has stood still for longer than this in all, the user is told.
const UNREPORTED_LAG_MAX: Duration = Duration::from_secs(1);

pub(super) struct Pacing {
    process: u32,
    /// The first time of the node's clock, and the real moment of it.
    first: Time,
    began: Instant,
    /// How long the simulated time has stood still.
    lag: Duration,
    /// In simulated time since `first`.
    next_look: Duration,
    /// What the last look has seen.
    usage: Usage,
}

impl Pacing {
    pub(super) fn new(process: u32, first: Time) -> Self {
        Self {
            process,
            first,
            began: Instant::now(),
            lag: Duration::ZERO,
            next_look: Duration::ZERO,
            usage: Usage::default(),
        }
    }

    /// Returns when the node's clock may show this time.
    pub(super) fn wait_until(&mut self, steady: Time) -> Result<(), Fault> {
        let simulated = Duration::from(steady.since(self.first));
        thread::sleep((simulated + self.lag).saturating_sub(self.began.elapsed()));
        if simulated >= self.next_look {
            self.next_look = simulated + WINDOW;
            self.wait_for_core()?;
        }
        let lag = self.lag.max(self.began.elapsed().saturating_sub(simulated + WINDOW));
        if self.lag <= UNREPORTED_LAG_MAX && lag > UNREPORTED_LAG_MAX {
            warn(
                "the machine is too busy for real time: the run has waited for it, and the programs' own clocks have not",
            );
        }
        self.lag = lag;
        Ok(())
    }

    fn wait_for_core(&mut self) -> Result<(), Fault> {
        let was_runnable = self.usage.is_runnable;
        let mut used = Duration::ZERO;
        let mut waited = Duration::ZERO;
        while waited < REAL_TIME_MAX {
            let last = std::mem::replace(&mut self.usage, Usage::of_process(self.process));
            // The sum falls when a thread ends.
            used += self.usage.cpu.saturating_sub(last.cpu);
            if !was_runnable || !self.usage.is_runnable || used >= CPU_PER_WINDOW {
                return Ok(());
            }
            thread::sleep(RETRY);
            waited += RETRY;
        }
        Err(FaultKind::CannotRun.with(format!(
            "has got too little CPU time in {REAL_TIME_MAX:?}: the machine is too busy for a verdict"
        )))
    }
}
