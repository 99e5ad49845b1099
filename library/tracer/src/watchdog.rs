//! A thread that kills a program which does not come to rest. The tracer itself waits for it without a timeout.
//!
//! A run is charged its CPU time, and the time in which it is blocked in the kernel. Waiting for a core or a disk is free.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, Once, PoisonError};
use std::time::Duration;

use crate::Failure;
use crate::system::{self, Id};
use crate::usage::Usage;

/// It counts looks and not seconds, so a machine that was suspended kills nobody.
const BETWEEN_LOOKS: Duration = Duration::from_millis(100);
/// A run may take N times its limit in real time. That makes ten minutes of the usual 8 s.
const SLOWDOWN_MAX: u32 = 75;

static WATCHED: Mutex<Vec<Watched>> = Mutex::new(Vec::new());

/// What the tracer and the watchdog tell each other.
#[derive(Debug, Default)]
struct Pulse {
    /// It grows at the start and at the end of each run, so it is odd during one.
    beats: AtomicU64,
    processes: Mutex<Vec<Id>>,
    /// Why the watchdog has killed them.
    failure: Mutex<Option<Failure>>,
}

struct Watched {
    group: Id,
    /// The thread that traces it.
    tracer: Id,
    pulse: Arc<Pulse>,
    time_max: Duration,
    beats: u64,
    time: RunTime,
}

/// The time of the run that is under way.
#[derive(Default)]
struct RunTime {
    /// The CPU time of the program at the last look.
    last_cpu: Option<Duration>,
    computing: Duration,
    blocked: Duration,
    real: Duration,
}

impl RunTime {
    /// Counts one look. Returns the failure of a run that has taken too long.
    fn charge(&mut self, usage: Usage, time_max: Duration) -> Option<Failure> {
        // The sum lacks a child from its end until its parent has waited for it. Its time must not count twice.
        let last_cpu = self.last_cpu.unwrap_or(usage.cpu);
        let used = usage.cpu.saturating_sub(last_cpu);
        self.last_cpu = Some(last_cpu + used);
        self.computing += used;
        self.real += BETWEEN_LOOKS;
        if used.is_zero() && !usage.is_runnable {
            self.blocked += BETWEEN_LOOKS;
        }
        if self.computing + self.blocked < time_max {
            (self.real >= time_max.saturating_mul(SLOWDOWN_MAX)).then_some(Failure::Starved(self.real))
        } else if self.blocked > self.computing {
            Some(Failure::Blocked(time_max))
        } else {
            Some(Failure::Hangs(time_max))
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Watched {
    fn look(&mut self) {
        let beats = self.pulse.beats.load(Ordering::Relaxed);
        if std::mem::replace(&mut self.beats, beats) != beats || beats.is_multiple_of(2) {
            self.time = RunTime::default();
            return;
        }
        let processes = lock(&self.pulse.processes).clone();
        if let Some(failure) = self.time.charge(Usage::of(self.tracer, &processes), self.time_max) {
            lock(&self.pulse.failure).get_or_insert(failure);
            self.time = RunTime::default();
            // The group may just have ended by itself.
            let _ = system::signal(-self.group, libc::SIGKILL);
        }
    }
}

/// Watches one group of processes, which this thread traces, until it is dropped.
#[derive(Debug)]
pub(crate) struct Watch(Arc<Pulse>);

impl Watch {
    pub(crate) fn new(group: Id, time_max: Duration) -> Self {
        static START: Once = Once::new();
        START.call_once(|| {
            std::thread::spawn(|| {
                loop {
                    std::thread::sleep(BETWEEN_LOOKS);
                    lock(&WATCHED).iter_mut().for_each(Watched::look);
                }
            });
        });
        let pulse = Arc::new(Pulse { processes: Mutex::new(vec![group]), ..Pulse::default() });
        let tracer = system::current_thread();
        lock(&WATCHED).push(Watched {
            group,
            tracer,
            pulse: pulse.clone(),
            time_max,
            beats: 0,
            time: RunTime::default(),
        });
        Self(pulse)
    }

    /// At the start and at the end of a run.
    pub(crate) fn beat(&self) {
        self.0.beats.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn add(&self, process: Id) {
        lock(&self.0.processes).push(process);
    }

    pub(crate) fn remove(&self, process: Id) {
        lock(&self.0.processes).retain(|id| *id != process);
    }

    /// Why it has killed the program, if it has.
    pub(crate) fn take_failure(&self) -> Option<Failure> {
        lock(&self.0.failure).take()
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        lock(&WATCHED).retain(|it| !Arc::ptr_eq(&it.pulse, &self.0));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The end of a run that gets `percent` hundredths of a core, with its seconds of real time.
    fn end(percent: u32, is_runnable: bool) -> String {
        let mut time = RunTime::default();
        let usage = |look: u32| Usage { cpu: BETWEEN_LOOKS * look * percent / 100, is_runnable };
        let failure = (0..10_000).find_map(|look| time.charge(usage(look), Duration::from_secs(8)));
        format!("{:?} after {}", failure.unwrap(), time.real.as_secs())
    }

    #[test]
    fn only_computing_and_being_blocked_make_a_hang() {
        assert_eq!(end(100, true), "Hangs(8s) after 8");
        assert_eq!(end(5, true), "Hangs(8s) after 160");
        assert_eq!(end(0, false), "Blocked(8s) after 8");
        assert_eq!(end(1, true), "Starved(600s) after 600");
    }
}
