//! Tells a step that hangs from one that waits for a core, so that the load of the machine changes no verdict.
//!
//! A step is charged its CPU time, and the time in which it is blocked. It is not charged while it waits for a core or a disk.
//!
//! A thread that sleeps may be waiting for another thread or for a child process, and nobody knows for which. So it counts as blocked
//! only while none of them can run. Otherwise it is charged the CPU time of the busiest one.

mod threads;

use std::cell::RefCell;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

pub use self::threads::{Thread, Usage};
use seedbed_contract::ordered::{OrderedMap, OrderedSet};

use crate::common::monitor::Monitor;

/// The real time after which a step that has neither returned nor used up its limit ends its run without a verdict.
pub const REAL_TIME_MAX: Duration = Duration::from_secs(600);

thread_local! {
    pub(super) static MONITOR: RefCell<Option<Arc<Monitor>>> = const { RefCell::new(None) };
}

/// Exempts the current step of this thread from the runner's watchdog, because the step has a watchdog of its own.
pub fn exempt_step() {
    MONITOR.with_borrow(|monitor| monitor.iter().for_each(|monitor| monitor.rest()));
}

/// The threads that time steps. No step waits for a watchdog thread.
fn watchdog_threads() -> MutexGuard<'static, OrderedSet<Thread>> {
    static WATCHDOG_THREADS: Mutex<OrderedSet<Thread>> = Mutex::new(OrderedSet::new());
    WATCHDOG_THREADS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Measures the time that is charged to one step. The thread that creates this value must also poll it.
#[derive(Debug)]
pub struct StepTime {
    thread: Thread,
    watcher: Thread,
    /// The usage of each thread at the last poll. Empty before the first.
    last: OrderedMap<Thread, Usage>,
    /// The time in which the step's thread has computed, or was blocked.
    own: Duration,
    /// The CPU time of each other thread while the step's thread slept.
    others: OrderedMap<Thread, Duration>,
    real: Duration,
}

impl StepTime {
    /// Starts timing a step that is in progress on `thread`.
    #[must_use]
    pub fn new(thread: Thread) -> Self {
        Self {
            thread,
            watcher: Thread::current(),
            last: OrderedMap::new(),
            own: Duration::ZERO,
            others: OrderedMap::new(),
            real: Duration::ZERO,
        }
    }

    /// Polls and charges a step that still runs after the caller slept for `interval`. The caller must hold no lock that the step needs.
    ///
    /// Time is summed from the intervals, not read from the clock, so a suspension of the machine does not count.
    pub fn look(&mut self, interval: Duration) {
        self.real += interval;
        watchdog_threads().insert(self.watcher);
        let mut threads = threads::process_tree_threads(std::process::id());
        if threads.contains_key(&self.thread) {
            let watchdog_threads = watchdog_threads().clone();
            threads.retain(|thread, _| *thread == self.thread || !watchdog_threads.contains(thread));
            self.charge_interval(threads, interval);
        } else {
            self.own += interval.mul_f64(measure_core_share());
        }
    }

    fn charge_interval(&mut self, threads: OrderedMap<Thread, Usage>, interval: Duration) {
        let is_asleep = !threads[&self.thread].is_runnable;
        let has_new_worker =
            threads.iter().any(|(thread, usage)| usage.is_runnable && !self.last.contains_key(thread));
        if !threads.values().any(|usage| usage.is_runnable) {
            self.own += interval;
        } else if is_asleep && has_new_worker && !self.last.is_empty() {
            // Threads that live for less than an interval take their CPU times with them.
            self.own += interval.mul_f64(measure_core_share());
        } else if !self.last.is_empty() {
            for (thread, usage) in &threads {
                // A thread that is new to the list may have computed long before this step.
                let used =
                    self.last.get(thread).map_or(Duration::ZERO, |last| usage.cpu.saturating_sub(last.cpu));
                if *thread == self.thread {
                    self.own += used;
                } else if is_asleep {
                    *self.others.entry(*thread).or_default() += used;
                }
            }
        }
        self.last = threads;
    }

    /// The time in which the step has computed or was blocked. A step counts as hung once this reaches its limit.
    #[must_use]
    pub fn charged(&self) -> Duration {
        self.own + self.others.values().copied().max().unwrap_or_default()
    }

    pub(super) const fn real_time(&self) -> Duration {
        self.real
    }
}

impl Drop for StepTime {
    fn drop(&mut self) {
        watchdog_threads().remove(&self.watcher);
    }
}

/// Measures the share of a core that a thread of this process gets, by spinning and detecting preemptions. Used if `/proc` is no help.
fn measure_core_share() -> f64 {
    const SPIN_TIME: Duration = Duration::from_millis(50);
    const UNPREEMPTED_GAP_MAX: Duration = Duration::from_micros(200);
    let began = Instant::now();
    let mut elapsed = Duration::ZERO;
    let mut running = Duration::ZERO;
    while elapsed < SPIN_TIME {
        let gap = began.elapsed().saturating_sub(elapsed);
        elapsed += gap;
        if gap < UNPREEMPTED_GAP_MAX {
            running += gap;
        }
    }
    running.div_duration_f64(elapsed)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ASLEEP: Usage = Usage { cpu: Duration::ZERO, is_runnable: false };

    const fn runnable(milliseconds: u64) -> Usage {
        Usage { cpu: Duration::from_millis(milliseconds), is_runnable: true }
    }

    /// The milliseconds that 100 looks charge, one a second. Each thread uses the given time in each second, and the first has the step.
    fn charged(threads: &[Usage]) -> u128 {
        let mut time = StepTime::new(Thread(Some(0)));
        for look in 0..100 {
            let seen =
                |(id, usage): (u32, &Usage)| (Thread(Some(id)), Usage { cpu: usage.cpu * look, ..*usage });
            time.charge_interval((0..).zip(threads).map(seen).collect(), Duration::from_secs(1));
        }
        time.charged().as_millis()
    }

    #[test]
    fn a_step_that_waits_for_a_core_is_charged_only_its_cpu_time() {
        assert_eq!(charged(&[runnable(10), runnable(900)]), 990);
    }

    #[test]
    fn a_blocked_step_is_charged_all_the_time() {
        assert_eq!(charged(&[ASLEEP, ASLEEP]), 100_000);
    }

    #[test]
    fn a_step_that_waits_for_other_threads_is_charged_the_time_of_the_busiest() {
        assert_eq!(charged(&[ASLEEP, runnable(10), runnable(20)]), 1980);
    }
}
