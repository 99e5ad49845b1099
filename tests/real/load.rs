//! Clients that work while a test disturbs their cluster. The test counts their work, so a slow machine only takes longer.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::{Condvar, Mutex, MutexGuard};
use std::thread;
use std::time::{Duration, Instant};

use crate::fixture::LIMIT;

/// Between two requests of a client, outside a burst.
const THINK: Duration = Duration::from_millis(20);

/// What the clients and the test share.
#[derive(Default)]
pub(crate) struct Load {
    progress: Mutex<Progress>,
    changed: Condvar,
}

#[derive(Default)]
struct Progress {
    successes: u64,
    failures: u64,
    /// Up to this number of successes, clients do not pause.
    burst_end: u64,
    is_over: bool,
}

impl Load {
    fn progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().expect("nobody panics with it")
    }

    /// Whether a client is to send another request. Outside a burst, the answer comes after a pause.
    pub(crate) fn goes_on(&self) -> bool {
        let progress = self.progress();
        let is_burst = progress.successes < progress.burst_end;
        drop(progress);
        if !is_burst {
            thread::sleep(THINK);
        }
        !self.progress().is_over
    }

    /// Counts a request that has ended.
    pub(crate) fn count(&self, is_success: bool) {
        let mut progress = self.progress();
        if is_success {
            progress.successes += 1;
        } else {
            progress.failures += 1;
        }
        self.changed.notify_all();
    }

    /// Waits for `successes` more successes. Clients keep their full speed for as many again, so that what the test does next
    /// meets requests under way.
    #[track_caller]
    pub(crate) fn burst(&self, successes: u64) {
        let before = self.progress().successes;
        let goal = before + successes;
        self.progress().burst_end = goal + successes;
        // Each success has the whole time limit, so that only a cluster that stands still fails.
        for next in before + 1..=goal {
            self.wait_for("a request to succeed", |progress| progress.successes >= next);
        }
    }

    /// Waits until one more request has failed.
    #[track_caller]
    pub(crate) fn wait_for_failure(&self) {
        let before = self.progress().failures;
        self.wait_for("a request to fail", |progress| progress.failures > before);
    }

    #[track_caller]
    fn wait_for(&self, what: &str, holds: impl Fn(&Progress) -> bool) {
        let waited = self.changed.wait_timeout_while(self.progress(), LIMIT, |progress| !holds(progress));
        let has_timed_out = waited.expect("nobody panics with it").1.timed_out();
        assert!(!has_timed_out, "waited in vain for {what}");
    }

    /// Does this, and then ends the clients, even after a panic: the scope of their threads would wait for ever.
    pub(crate) fn end_after<T>(&self, action: impl FnOnce() -> T) -> T {
        let done = catch_unwind(AssertUnwindSafe(action));
        self.progress().is_over = true;
        done.unwrap_or_else(|panic| resume_unwind(panic))
    }
}

/// How long a storm lasts at least. This is zero unless `SEEDBED_STORM_SECONDS` asks for a long one.
pub(crate) fn storm() -> Duration {
    let seconds = std::env::var("SEEDBED_STORM_SECONDS").ok().and_then(|text| text.parse().ok());
    Duration::from_secs(seconds.unwrap_or(0))
}

/// The numbers of `count` rounds, and of further ones until `time` has passed.
pub(crate) fn rounds(count: u32, time: Duration) -> impl Iterator<Item = u32> {
    let end = Instant::now() + time;
    (0..).take_while(move |round| *round < count || Instant::now() < end)
}
