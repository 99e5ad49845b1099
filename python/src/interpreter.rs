//! Calls into the user's code: their exceptions become panics, and a watchdog ends those that do not return.

use std::cell::OnceCell;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, TryLockError, Weak};
use std::time::Duration;

use pyo3::prelude::*;
use seedbed_runner::batch::watchdog::{StepTime, Thread};
use seedbed_runner::common::panics::Panic;
use seedbed_runner::common::run_context::step_limit;
use seedbed_runner::common::run_failure::RunGuarantee;

use crate::scope::SOURCE;

/// How often `seedbed/_watchdog.py` looks.
const LOOK_EVERY: Duration = Duration::from_millis(250);

/// Tells the watchdog whether a thread gets on. Only that thread writes it.
struct Pulse {
    /// The thread, as Python names it.
    ident: u64,
    thread: Thread,
    /// The calls that have begun.
    calls: AtomicU64,
    /// Those that have not returned. A probe that looks at a copy of a node causes calls within its own.
    depth: AtomicU64,
}

/// What the watchdog has seen of a thread.
struct Watched {
    pulse: Weak<Pulse>,
    calls: u64,
    /// What its present call has taken. `None` while it gets on.
    time: Option<StepTime>,
}

static WATCHED: Mutex<Vec<Watched>> = Mutex::new(Vec::new());
/// Where a step waits that the watchdog could not end.
static HANG: Mutex<Option<String>> = Mutex::new(None);
/// The `run.step_limit` of the present run, if it has one.
static LIMIT: Mutex<Option<Duration>> = Mutex::new(None);
/// Runs take turns, because each of them may change the globals of its module.
static RUN: Mutex<()> = Mutex::new(());

thread_local! {
    static PULSE: OnceCell<Arc<Pulse>> = const { OnceCell::new() };
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Pulse {
    #[cold]
    fn register(py: Python<'_>) -> Arc<Self> {
        let ident = py.import("threading").and_then(|it| it.call_method0("get_ident")?.extract());
        let pulse = Arc::new(Self {
            ident: ident.unwrap_or_default(),
            thread: Thread::current(),
            calls: 0.into(),
            depth: 0.into(),
        });
        lock(&WATCHED).push(Watched { pulse: Arc::downgrade(&pulse), calls: 0, time: None });
        pulse
    }

    #[inline]
    fn during<T>(&self, act: impl FnOnce() -> T) -> T {
        /// Also ends a call that unwinds.
        struct Return<'a>(&'a AtomicU64, u64);
        impl Drop for Return<'_> {
            fn drop(&mut self) {
                self.0.store(self.1, Ordering::Relaxed);
            }
        }
        let depth = self.depth.load(Ordering::Relaxed);
        self.calls.store(self.calls.load(Ordering::Relaxed) + 1, Ordering::Relaxed);
        self.depth.store(depth + 1, Ordering::Relaxed);
        let _return = Return(&self.depth, depth);
        act()
    }
}

/// Runs code of `source` under the eyes of the watchdog.
///
/// # Panics
/// If the code raises an exception. `occasion` completes the words "when ...".
#[inline]
pub(crate) fn call<T>(
    source: &Py<PyAny>,
    occasion: impl FnOnce() -> String,
    act: impl FnOnce(Python<'_>) -> PyResult<T>,
) -> T {
    call_unwatched(source, occasion, |py| {
        PULSE.with(|pulse| pulse.get_or_init(|| Pulse::register(py)).during(|| act(py)))
    })
}

/// The same for code that may take any time.
#[inline]
pub(crate) fn call_unwatched<T>(
    source: &Py<PyAny>,
    occasion: impl FnOnce() -> String,
    act: impl FnOnce(Python<'_>) -> PyResult<T>,
) -> T {
    Python::attach(|py| SOURCE.set(source, || act(py)).unwrap_or_else(|error| fail(py, error, &occasion())))
}

/// Runs code of the package that looks at the user's values. Whoever wants to show or hash them has no use for an exception.
pub(crate) fn inspect<T>(source: &Py<PyAny>, act: impl FnOnce(Python<'_>) -> PyResult<T>) -> Option<T> {
    Python::attach(|py| SOURCE.set(source, || act(py)).ok())
}

/// A `seedbed._failures.Failure`.
#[derive(FromPyObject)]
struct Failure {
    is_hang: bool,
    message: String,
    place: Option<String>,
}

#[cold]
fn fail(py: Python<'_>, error: PyErr, occasion: &str) -> ! {
    let exception = error.into_value(py);
    let seconds_max = lock(&LIMIT).map(|limit| limit.as_secs_f64());
    let described = py.import("seedbed._failures").and_then(|failures| {
        failures.call_method1("describe", (&exception, occasion, seconds_max))?.extract()
    });
    let Ok(Failure { is_hang, message, place }) = described else {
        Panic::new(format!("{exception}, when {occasion}")).raise()
    };
    let mut panic = Panic::new(message);
    panic.place = place;
    panic.violating(if is_hang { RunGuarantee::NoHang } else { RunGuarantee::NoPanic }).raise()
}

/// Does one simulated run, with the interpreter attached all the time. To attach it for each step would take longer than the step.
pub(crate) fn exclusively(run: impl FnOnce(Python<'_>)) {
    let _turn = lock(&RUN);
    lock(&HANG).take();
    follow_step_limit();
    Python::attach(run);
    *lock(&LIMIT) = None;
}

/// Lets the watchdog follow the scenario of this thread, for code that may be called before its runs.
pub(crate) fn follow_step_limit() {
    *lock(&LIMIT) = step_limit();
}

/// See [`describe_hangs_with`](seedbed_runner::batch::supervise::describe_hangs_with).
pub(crate) fn describe_hang() -> Option<String> {
    matches!(RUN.try_lock(), Err(TryLockError::WouldBlock)).then(|| {
        let unknown = "a step does not return from native code, such as a huge power or a regular expression";
        lock(&HANG).clone().unwrap_or_else(|| unknown.into())
    })
}

/// Takes one look. Returns the threads that have been in one and the same call for `run.step_limit`, or else for this many looks.
/// The wait for a core does not count.
#[pyfunction]
pub(crate) fn stuck_threads(py: Python<'_>, looks_max: u32) -> Vec<u64> {
    let limit = lock(&LIMIT).unwrap_or(LOOK_EVERY * looks_max);
    // While this thread has the interpreter, every step seems blocked.
    py.detach(|| look(limit))
}

fn look(limit: Duration) -> Vec<u64> {
    let mut stuck = Vec::new();
    lock(&WATCHED).retain_mut(|watched| {
        let Some(pulse) = watched.pulse.upgrade() else { return false };
        let calls = pulse.calls.load(Ordering::Relaxed);
        let is_still = calls == watched.calls && pulse.depth.load(Ordering::Relaxed) > 0;
        watched.calls = calls;
        if is_still {
            let time = watched.time.get_or_insert_with(|| StepTime::new(pulse.thread));
            time.look(LOOK_EVERY);
            stuck.extend((time.charged() >= limit).then_some(pulse.ident));
        } else {
            watched.time = None;
        }
        true
    });
    stuck
}

/// Says where a step is stuck, in case no exception can end it.
#[pyfunction]
pub(crate) fn note_hang(words: String) {
    *lock(&HANG) = Some(words);
}
