//! The CPU time of long steps. The wall clock alone would also count the time in which other processes ran.

use std::cell::Cell;
use std::time::{Duration, Instant};

use rustix::time::{ClockId, clock_gettime};

/// The minimum interval at which a thread reads its CPU clock to start a measurement, since that takes a system call. Shorter steps are not
/// measured, and longer ones may seem longer by up to this much.
const RESOLUTION: Duration = Duration::from_micros(500);

thread_local! {
    static LAST_CPU_TIME_READING: Cell<Option<(Instant, Duration)>> = const { Cell::new(None) };
}

pub(super) struct Stopwatch {
    began: Instant,
    cpu_at_start: Duration,
}

fn cpu_time() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime).try_into().unwrap_or_default()
}

impl Stopwatch {
    pub(super) fn start() -> Self {
        let began = Instant::now();
        let reading = LAST_CPU_TIME_READING
            .get()
            .filter(|(at, _)| began - *at < RESOLUTION)
            .unwrap_or_else(|| (began, cpu_time()));
        LAST_CPU_TIME_READING.set(Some(reading));
        Self { began, cpu_at_start: reading.1 }
    }

    /// Returns the CPU time since the start, or `None` if the step was shorter than `RESOLUTION`.
    pub(super) fn stop(self) -> Option<Duration> {
        let wall = self.began.elapsed();
        (wall >= RESOLUTION).then(|| cpu_time().saturating_sub(self.cpu_at_start).min(wall))
    }
}
