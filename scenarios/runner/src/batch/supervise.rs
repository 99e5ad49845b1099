//! Executes simulated runs on supervised threads. A step that never returns ends its run, not the experiment. A thread cannot be killed
//! from outside, so it is abandoned and a new one takes its place.

use std::cell::Cell;
use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use seedbed_sim::fault::Timed;

use super::watchdog::{MONITOR, REAL_TIME_MAX, StepTime, Thread};
use crate::common::event_log::{EventLog, SyscallLog};
use crate::common::monitor::{Fingerprint, FirstPart, Monitor, RequestDetail};
use crate::common::raw_folder::RawFolder;
use crate::common::run_context::RunContext;
use crate::common::run_failure::{RunFailure, RunGuarantee};
use crate::common::run_outcome::RunOutcome;
use crate::execution::prepared_run::Options;
use crate::execution::ready::Ready;
use crate::execution::trial::{Examined, Listener, Trial};
use crate::experiment::Point;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How long a step may compute or be blocked, unless `run.step_limit` is set. Most take microseconds.
const STEP_TIME_MAX: Duration = Duration::from_millis(if cfg!(test) { 500 } else { 10_000 });
/// Extra time for a guest, which interrupts its own step at `run.step_limit` and can then report the source line.
const GUEST_STEP_LIMIT_GRACE: Duration = Duration::from_secs(2);
/// The minimum time limit of the replay that finds a hung step's input. The replay also gets at least `REPLAY_TIME_FACTOR` step limits.
const REPLAY_TIME_MIN: Duration = Duration::from_secs(60);
const REPLAY_TIME_FACTOR: u32 = 6;
/// The multiple of a step's time limit after which, in real time, the step counts as starved; but not before [`REAL_TIME_MAX`].
const STARVATION_TIME_FACTOR: u32 = 60;
const SHOWN_HUNG_INPUT_BYTES_MAX: usize = 500;

type ThreadJob = Box<dyn FnOnce() + Send>;

thread_local! {
    /// The thread that executes the runs of the current thread, one after the other.
    static RUN_THREAD: Cell<Option<RunThread>> = const { Cell::new(None) };
}

static WAITS_FOR_DEBUGGER: AtomicBool = AtomicBool::new(false);
static HAS_ABANDONED_THREAD: AtomicBool = AtomicBool::new(false);
static DESCRIBE_HANG: OnceLock<fn() -> Option<String>> = OnceLock::new();

/// Lifts the time limit of steps, because the user may pause them in a debugger.
pub fn wait_for_debugger() {
    WAITS_FOR_DEBUGGER.store(true, Ordering::Relaxed);
}

/// Registers a function that says where a guest hangs, or returns `None` if none does. A replay of the run could not find that out, because
/// the hung step holds the interpreter.
pub fn describe_hangs_with(describe: fn() -> Option<String>) {
    let _ = DESCRIBE_HANG.set(describe);
}

fn step_limit_of(ready: &dyn Ready) -> Option<Duration> {
    ready.step_limit().map(|limit| Duration::from_nanos(limit.as_nanos()))
}

fn step_limit_message(ready: &dyn Ready) -> String {
    let seconds = step_limit_of(ready).unwrap_or(STEP_TIME_MAX).as_secs_f64();
    format!("a step did not return within the `run.step_limit` of {seconds} s")
}

pub(super) fn has_abandoned_thread() -> bool {
    HAS_ABANDONED_THREAD.load(Ordering::Relaxed)
}

fn guest_hang_outcome() -> Option<RunOutcome> {
    let message = format!("{}\nIf the step needs more time, raise `run.step_limit`", DESCRIBE_HANG.get()?()?);
    let failure = Some(RunFailure { owed: RunGuarantee::NoHang, at: None, message });
    Some(RunOutcome { failure, ..RunOutcome::default() })
}

struct RunThread {
    jobs: Sender<ThreadJob>,
    thread: Thread,
}

impl RunThread {
    fn start() -> Self {
        let (jobs, queue) = channel::<ThreadJob>();
        let (id_sender, id_receiver) = channel();
        std::thread::spawn(move || {
            let _ = id_sender.send(Thread::current());
            queue.into_iter().for_each(|job| job());
        });
        Self { jobs, thread: id_receiver.recv().expect("a new thread tells its number") }
    }
}

#[derive(Clone, Copy)]
enum TimeLimit {
    EachStep,
    WholeReplay,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum AbandonReason {
    Hangs,
    /// The step got too little CPU time for a verdict: less than `limit` within the real time `real`.
    Starved {
        limit: Duration,
        real: Duration,
    },
}

impl AbandonReason {
    /// The outcome of the abandoned run. `of_hang` gives it for a hung step, unless a guest describes the hang itself.
    fn outcome(self, of_hang: impl FnOnce() -> RunOutcome) -> RunOutcome {
        let Self::Starved { limit, real } = self else { return guest_hang_outcome().unwrap_or_else(of_hang) };
        let message = format!(
            "the machine is too busy for a verdict: a step got less than {} s of CPU time in {} s. Repeat the command when it is idle",
            limit.as_secs(),
            real.as_secs()
        );
        let failure = Some(RunFailure { owed: RunGuarantee::Machine, at: None, message });
        RunOutcome { failure, ..RunOutcome::default() }
    }
}

/// Executes `work` on another thread, and abandons that thread if it exceeds the time limit.
fn run_supervised<T: Send + 'static>(
    ready: &dyn Ready,
    monitor: &Arc<Monitor>,
    limit: TimeLimit,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, AbandonReason> {
    let (sender, receiver) = channel();
    let runner = RUN_THREAD.take().unwrap_or_else(RunThread::start);
    let shared = Arc::clone(monitor);
    let step_limit = step_limit_of(ready);
    let grace = if DESCRIBE_HANG.get().is_some() { GUEST_STEP_LIMIT_GRACE } else { Duration::ZERO };
    let step_time_max = step_limit.map_or(STEP_TIME_MAX, |limit| limit + grace);
    // If the thread has ended, the receiver below reports the disconnection.
    let _ = runner.jobs.send(Box::new(move || {
        MONITOR.set(Some(shared));
        let _context = RunContext { step_limit, ..RunContext::default() }.enter();
        drop(sender.send(work()));
    }));
    let mut last_step = None;
    let mut step_time = None;
    loop {
        match receiver.recv_timeout(POLL_INTERVAL) {
            Ok(done) => {
                RUN_THREAD.set(Some(runner));
                return Ok(done);
            }
            Err(RecvTimeoutError::Disconnected) => panic!("the thread of a run has ended"),
            Err(RecvTimeoutError::Timeout) => {}
        }
        let step = monitor.under_way();
        let is_stuck = std::mem::replace(&mut last_step, step) == step && step.is_some();
        let time_max = match limit {
            TimeLimit::WholeReplay => REPLAY_TIME_MIN.max(step_time_max * REPLAY_TIME_FACTOR),
            TimeLimit::EachStep if is_stuck && !WAITS_FOR_DEBUGGER.load(Ordering::Relaxed) => step_time_max,
            TimeLimit::EachStep => {
                step_time = None;
                continue;
            }
        };
        let time = step_time.get_or_insert_with(|| StepTime::new(runner.thread));
        time.look(POLL_INTERVAL);
        let hangs = time.charged() >= time_max;
        let real = REAL_TIME_MAX.max(step_time_max * STARVATION_TIME_FACTOR);
        if hangs || time.real_time() >= real {
            HAS_ABANDONED_THREAD.store(true, Ordering::Relaxed);
            return Err(if hangs {
                AbandonReason::Hangs
            } else {
                AbandonReason::Starved { limit: step_time_max, real }
            });
        }
    }
}

/// Repeats a run. If `first_part` asks for it, the fingerprint is taken after the first part, or at the end of a shorter run.
pub(crate) fn repeat_run(
    ready: &Arc<dyn Ready>,
    seed: u64,
    first_part: FirstPart,
) -> (RunOutcome, Option<Fingerprint>) {
    let mut monitor = Monitor::of_repetition(first_part, u64::MAX);
    monitor.wants_fingerprint = first_part != FirstPart::Ignored;
    run_seed(ready, seed, monitor)
}

/// Executes the run that a report describes. The fingerprint is as in [`repeat_run`].
pub(crate) fn run_for_report(
    ready: &Arc<dyn Ready>,
    seed: u64,
    first_part: FirstPart,
    requests: RequestDetail,
) -> (RunOutcome, Option<Fingerprint>) {
    let mut monitor = Monitor::new(first_part, u64::MAX);
    monitor.requests = requests;
    monitor.wants_fingerprint = first_part != FirstPart::Ignored;
    run_seed(ready, seed, monitor)
}

fn run_seed(ready: &Arc<dyn Ready>, seed: u64, monitor: Monitor) -> (RunOutcome, Option<Fingerprint>) {
    let monitor = Arc::new(monitor);
    let (own_ready, own_monitor) = (Arc::clone(ready), Arc::clone(&monitor));
    let result = run_supervised(&**ready, &monitor, TimeLimit::EachStep, move || {
        own_ready.run_watched(seed, Options::default(), &own_monitor)
    });
    let outcome = result.unwrap_or_else(|why| why.outcome(|| explain_hang(ready, seed, None, &monitor)));
    // A `Ready` of another crate reports only its digest.
    let of_digest = || Some(Fingerprint { digest: outcome.digest?, contents: 0, state_bytes: 0 });
    let fingerprint = monitor.fingerprint.get().copied().or_else(of_digest);
    (outcome, fingerprint)
}

/// Runs a trial on a supervised thread. If a step hangs, the listener is not returned.
pub(crate) fn run_trial<L: Listener + Send + 'static>(
    ready: &Arc<dyn Ready>,
    trial: Trial,
    listener: Option<L>,
) -> (Examined, Option<L>) {
    run_trial_with_monitor(ready, trial, listener, &Arc::default())
}

pub(crate) fn run_trial_first_part<L: Listener + Send + 'static>(
    ready: &Arc<dyn Ready>,
    trial: Trial,
    listener: Option<L>,
) -> (Examined, Option<L>) {
    let monitor = Arc::new(Monitor::new(FirstPart::Alone, u64::MAX));
    let (mut examined, listener) = run_trial_with_monitor(ready, trial, listener, &monitor);
    examined.outcome.digest = monitor.digest().or(examined.outcome.digest);
    (examined, listener)
}

fn run_trial_with_monitor<L: Listener + Send + 'static>(
    ready: &Arc<dyn Ready>,
    trial: Trial,
    mut listener: Option<L>,
    monitor: &Arc<Monitor>,
) -> (Examined, Option<L>) {
    let (own_ready, own_monitor) = (Arc::clone(ready), Arc::clone(monitor));
    let result = run_supervised(&**ready, monitor, TimeLimit::EachStep, move || {
        (own_ready.examine(&trial, listener.as_mut().map(|it| it as _), &own_monitor), listener)
    });
    result.unwrap_or_else(|why| {
        let failure = Some(RunFailure {
            owed: RunGuarantee::NoHang,
            at: None,
            message: "a step does not return within `run.step_limit`".into(),
        });
        (why.outcome(|| RunOutcome { failure, ..RunOutcome::default() }).into(), None)
    })
}

/// The options with which `seedbed replay` repeats a run.
#[derive(Default)]
pub struct Replay {
    /// The faults to inject instead of those that the scenario generates.
    pub faults: Option<Vec<Timed>>,
    /// Whether the digest also covers the contents of messages.
    pub audit: bool,
    /// The writer of the event log, which gets one line for each event.
    pub log: Option<Box<dyn Write + Send>>,
    /// The folder for the raw tables of the run.
    pub raw: Option<RawFolder>,
    /// Adds the system calls to the event log.
    pub syscalls: Option<SyscallLog>,
}

impl std::fmt::Debug for Replay {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Replay")
            .field("faults", &self.faults)
            .field("audit", &self.audit)
            .finish_non_exhaustive()
    }
}

/// Runs one point with one seed, and says whether the log could be written. If a step hangs, the log is complete up to that step.
pub fn replay(point: &Point, seed: u64, how: Replay) -> (RunOutcome, io::Result<()>) {
    let monitor = Arc::new(Monitor::default());
    let (ready, own_monitor) = (Arc::clone(&point.ready), Arc::clone(&monitor));
    let Replay { faults, audit, log, raw, syscalls } = how;
    let log = log.map(|log| SharedLog { out: Arc::new(Mutex::new(log)), monitor: Arc::clone(&monitor) });
    let (own_log, own_faults) = (log.clone(), faults.clone());
    let result = run_supervised(&*point.ready, &monitor, TimeLimit::EachStep, move || {
        let _context = RunContext { raw, ..RunContext::inherited() }.enter();
        let mut log = own_log.map(|log| EventLog::new(Box::new(log)).with_syscalls(syscalls));
        let outcome =
            ready.run_watched(seed, Options { faults: own_faults, log: log.as_mut(), audit }, &own_monitor);
        (outcome, log.map_or(Ok(()), |log| log.finish().map(drop)))
    });
    result.unwrap_or_else(|why| {
        let written = log.map_or(Ok(()), |mut log| log.flush());
        (why.outcome(|| explain_hang(&point.ready, seed, faults, &monitor)), written)
    })
}

/// An event log that two threads share. Time spent waiting for a slow reader is not charged to a step.
#[derive(Clone)]
struct SharedLog {
    out: Arc<Mutex<Box<dyn Write + Send>>>,
    monitor: Arc<Monitor>,
}

impl Write for SharedLog {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.monitor.rest();
        self.out.lock().unwrap_or_else(PoisonError::into_inner).write(bytes)
    }
    fn flush(&mut self) -> io::Result<()> {
        self.out.lock().unwrap_or_else(PoisonError::into_inner).flush()
    }
}

/// Builds the outcome of a run with a hung step. Runs are deterministic, so a replay up to that step finds the step's input.
fn explain_hang(ready: &Arc<dyn Ready>, seed: u64, faults: Option<Vec<Timed>>, hung: &Monitor) -> RunOutcome {
    let step = hung.under_way().unwrap_or(u64::MAX);
    let monitor = Arc::new(Monitor::of_repetition(FirstPart::Ignored, step));
    let (own_ready, own_monitor) = (Arc::clone(ready), Arc::clone(&monitor));
    let _ = run_supervised(&**ready, &monitor, TimeLimit::WholeReplay, move || {
        drop(own_ready.run_watched(seed, Options { faults, ..Options::default() }, &own_monitor));
    });
    let (at, mut input) = match monitor.input() {
        Some((at, input)) => (Some(at), input),
        None => {
            (None, "its input is unknown, because a repetition of the run did not reach this step".into())
        }
    };
    // The replay may still be running.
    monitor.end();
    input.truncate(input.floor_char_boundary(SHOWN_HUNG_INPUT_BYTES_MAX));
    let message = format!("{}: {input}", step_limit_message(&**ready));
    RunOutcome {
        failure: Some(RunFailure { owed: RunGuarantee::NoHang, at, message }),
        ..RunOutcome::default()
    }
}

#[cfg(test)]
mod tests {
    use seedbed_contract::Time;

    use super::*;
    use crate::scenario::Rule;

    /// A run whose third step returns only if its seed is even.
    struct Stubborn;

    impl Ready for Stubborn {
        fn model<'a>(&'a self, _: &'a crate::scenario::ExploreSpec) -> Box<dyn crate::explore::Model + 'a> {
            unreachable!("nothing explores this run")
        }

        fn examine(&self, _: &Trial, _: Option<&mut dyn Listener>, monitor: &Arc<Monitor>) -> Examined {
            self.run_watched(0, Options::default(), monitor).into()
        }

        fn run_watched(&self, seed: u64, _: Options<'_>, monitor: &Arc<Monitor>) -> RunOutcome {
            let steps = || {
                for step in 1..=5 {
                    monitor.step(|| (Time(step), format!("step {step}")));
                    if step == 3 && seed % 2 == 1 {
                        loop {
                            std::thread::park();
                        }
                    }
                }
            };
            let result = crate::common::panics::caught(steps);
            monitor.rest();
            RunOutcome { digest: result.ok().map(|()| seed), ..RunOutcome::default() }
        }
        fn run_real(&self, _: u64, _: &crate::common::scratch::Scratch) -> RunOutcome {
            RunOutcome::default()
        }
        fn rules(&self) -> &[Rule] {
            &[]
        }
        fn parameters(&self) -> &str {
            ""
        }
    }

    #[test]
    fn a_step_that_does_not_return_ends_its_run_alone() {
        let ready: Arc<dyn Ready> = Arc::new(Stubborn);
        let run = |seed| repeat_run(&ready, seed, FirstPart::Ignored).0;
        assert_eq!(run(2).digest, Some(2));
        let failure = run(3).failure.expect("it never returns");
        assert_eq!((failure.owed, failure.at), (RunGuarantee::NoHang, Some(Time(3))));
        assert!(failure.message.ends_with(" s: step 3"), "{}", failure.message);
        assert_eq!(run(4).digest, Some(4), "another thread takes its place");
    }
}
