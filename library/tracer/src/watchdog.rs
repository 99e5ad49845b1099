//! A thread that kills a program which does not come to rest. The tracer itself waits for it without a timeout.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, Once, PoisonError};
use std::time::Duration;

use crate::system::{self, Id};

/// It counts looks and not seconds, so a machine that was suspended kills nobody.
const BETWEEN_LOOKS: Duration = Duration::from_millis(100);

/// What the tracer tells the watchdog.
#[derive(Debug, Default)]
struct Pulse {
    /// It grows at the start and at the end of each run, so it is odd during one.
    beats: AtomicU64,
    has_killed: AtomicBool,
}

struct Watched {
    group: Id,
    pulse: Arc<Pulse>,
    time_max: Duration,
    beats: u64,
    without_beat: Duration,
}

fn watched() -> MutexGuard<'static, Vec<Watched>> {
    static WATCHED: Mutex<Vec<Watched>> = Mutex::new(Vec::new());
    WATCHED.lock().unwrap_or_else(PoisonError::into_inner)
}

fn look() {
    for it in watched().iter_mut() {
        let beats = it.pulse.beats.load(Ordering::Relaxed);
        let is_still = beats == it.beats && beats % 2 == 1;
        (it.beats, it.without_beat) =
            (beats, if is_still { it.without_beat + BETWEEN_LOOKS } else { Duration::ZERO });
        if it.without_beat >= it.time_max && !it.pulse.has_killed.swap(true, Ordering::SeqCst) {
            // The group may just have ended by itself.
            let _ = system::signal(-it.group, libc::SIGKILL);
        }
    }
}

/// Watches one group of processes until it is dropped.
#[derive(Debug)]
pub(crate) struct Watch(Arc<Pulse>);

impl Watch {
    pub(crate) fn new(group: Id, time_max: Duration) -> Self {
        static START: Once = Once::new();
        START.call_once(|| {
            std::thread::spawn(|| {
                loop {
                    std::thread::sleep(BETWEEN_LOOKS);
                    look();
                }
            });
        });
        let pulse = Arc::<Pulse>::default();
        watched().push(Watched {
            group,
            pulse: pulse.clone(),
            time_max,
            beats: 0,
            without_beat: Duration::ZERO,
        });
        Self(pulse)
    }

    /// At the start and at the end of a run.
    pub(crate) fn beat(&self) {
        self.0.beats.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn has_killed(&self) -> bool {
        self.0.has_killed.load(Ordering::SeqCst)
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        watched().retain(|it| !Arc::ptr_eq(&it.pulse, &self.0));
    }
}
