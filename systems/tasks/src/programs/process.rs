//! One run of a program, from its start until none of its processes is left.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt;
use std::io::{self, ErrorKind, Read, Write};
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use bytes::Bytes;
use rustix::io::{Errno, retry_on_intr};
use rustix::process::{
    Pid, Signal, WaitId, WaitIdOptions, getpgid, kill_process, kill_process_group, waitid,
};
use seedbed_contract::Store;
use seedbed_transport::clock::since_boot;
use serde::{Deserialize, Serialize};

use super::Failure;
use super::cleanup::{Cleanup, Pending};
use super::guardian::{CleanupGuardian, GroupGuardian, PATH, RUN_VARIABLE};
use super::template::CommandLine;
use super::watchdog::{Permit, Watchdog};

/// A log keeps the last N bytes of a stream.
const TAIL_MAX: usize = 64 << 10;
/// Between two questions whether the run is cancelled.
const LOOK: Duration = Duration::from_millis(20);
/// If a pipe is still open this long after the program's end, the program has left a process behind.
const PIPES_LINGER: Duration = Duration::from_millis(50);
/// The time for reading the rest of the pipes, once all known processes are dead.
const PIPES_DRAIN: Duration = Duration::from_secs(10);

/// All that a run needs.
pub(super) struct Launch<'a> {
    pub(super) command: CommandLine,
    pub(super) cleanup: Option<CommandLine>,
    pub(super) env: &'a BTreeMap<String, String>,
    /// The name of the run.
    pub(super) run: &'a str,
    pub(super) folder: &'a Path,
    /// Its `TMPDIR`.
    pub(super) temporary: &'a Path,
    /// The guardians keep it open.
    pub(super) lock: &'a std::fs::File,
    /// The folder of all runs.
    pub(super) root: &'a Path,
    pub(super) watchdog: &'a Watchdog,
    pub(super) input: Bytes,
    /// The limit of the standard output, if that is the answer.
    pub(super) output_max: Option<usize>,
    pub(super) time: seedbed_contract::Duration,
    pub(super) grace: seedbed_contract::Duration,
}

/// Where a program and its cleanup run.
#[derive(Deserialize, Serialize)]
pub(super) struct Place {
    pub(super) folder: OsString,
    pub(super) temporary: OsString,
    env: BTreeMap<String, String>,
}

impl Place {
    /// Nothing of the node's environment reaches a program: it may hold the API token.
    pub(super) fn prepare(&self, command: &mut Command) {
        command.current_dir(&self.folder).env_clear();
        command.env("PATH", PATH).env("HOME", &self.folder).env("TMPDIR", &self.temporary).envs(&self.env);
    }
}

/// What came of a run.
pub(super) struct Ran {
    pub(super) ending: Ending,
    /// The last bytes of the standard output: all of them, if they are an answer within its limit.
    pub(super) stdout: Vec<u8>,
    /// The last bytes of the standard error.
    pub(super) stderr: Vec<u8>,
    /// How the cleanup command has ended, unless it has succeeded.
    pub(super) failed_cleanup: Option<Ending>,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Ending {
    Exited(ExitStatus),
    OutOfTime(seedbed_contract::Duration),
    TooMuchOutput(usize),
    /// A process that could not be found may still write a part of the answer.
    OutputLeftOpen,
    Cancelled,
}

/// Completes a sentence that begins with the program's name.
impl fmt::Display for Ending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exited(status) => match status.code() {
                Some(code) => write!(f, "exited with code {code}"),
                None => write!(f, "was killed by signal {}", status.signal().unwrap_or_default()),
            },
            Self::OutOfTime(time) => write!(f, "exceeded its time limit of {time}"),
            Self::TooMuchOutput(bytes) => write!(f, "exceeded its `output` limit of {bytes} bytes"),
            Self::OutputLeftOpen => f.write_str("left a process behind that holds its standard output"),
            Self::Cancelled => f.write_str("was cancelled"),
        }
    }
}

impl Launch<'_> {
    /// Runs the program, and then its cleanup command.
    pub(super) fn run(&self, job: &dyn Store) -> Result<Ran, Failure> {
        let cleanup =
            self.cleanup.clone().map(|command| Cleanup { command, place: self.place(), grace: self.grace });
        let pending = cleanup.map(|cleanup| cleanup.record(self.root, self.run, self.lock));
        let pending = pending.transpose().map_err(not_started)?;
        let ran = self.run_program(job, pending.as_ref().map(|pending| &pending.guardian));
        let failed_cleanup = pending.and_then(Pending::run);
        Ok(Ran { failed_cleanup, ..ran? })
    }

    /// The log of a run: empty, if it has nothing to tell.
    pub(super) fn log(&self, ran: &Ran) -> Vec<u8> {
        let is_success = matches!(ran.ending, Ending::Exited(status) if status.success());
        let stdout = if is_success && self.output_max.is_some() { &[][..] } else { &ran.stdout };
        if is_success && stdout.is_empty() && ran.stderr.is_empty() && ran.failed_cleanup.is_none() {
            return Vec::new();
        }
        let mut head = format!("{:?} {:?} {}\n", self.command.executable, self.command.arguments, ran.ending);
        head.extend(ran.failed_cleanup.map(|ending| format!("its cleanup command {ending}\n")));
        [head.as_bytes(), b"--- stdout\n", stdout, b"\n--- stderr\n", &ran.stderr].concat()
    }

    fn place(&self) -> Place {
        Place { folder: self.folder.into(), temporary: self.temporary.into(), env: self.env.clone() }
    }

    fn run_program(&self, job: &dyn Store, cleanup: Option<&CleanupGuardian>) -> Result<Ran, Failure> {
        let guardian = GroupGuardian::start(self.run, self.lock, cleanup).map_err(not_started)?;
        let mut command = Command::new(&self.command.executable);
        self.place().prepare(command.args(&self.command.arguments));
        command.env(RUN_VARIABLE, self.run).stdout(Stdio::piped()).stderr(Stdio::piped());
        command.stdin(if self.input.is_empty() { Stdio::null() } else { Stdio::piped() });
        guardian.adopt(&mut command);
        let permit = self.watchdog.watch(self.run, guardian.group(), job).map_err(not_started)?;
        // This comes last before the start, because the node may have been frozen since it got the permit.
        while let Some(permit) = permit.as_ref().filter(|permit| permit.has_ended()) {
            if job.is_cancelled() {
                return Ok(Ran {
                    ending: Ending::Cancelled,
                    stdout: Vec::new(),
                    stderr: Vec::new(),
                    failed_cleanup: None,
                });
            }
            thread::sleep(LOOK);
            permit.renew();
        }
        let child = match &permit {
            Some(permit) => start_under_permit(&mut command, permit, guardian.group(), job),
            None => start_with_huge_pages(&mut command),
        };
        let mut program = Program(child.map_err(not_started)?);
        if let Some(permit) = permit.as_ref().filter(|permit| permit.has_ended()) {
            // The node was frozen during the start, so the watchdog has missed this process.
            permit.kill_run();
            return Err(Failure::NotStarted("its permit has ended meanwhile".into()));
        }
        let mut watch = Watch::start(&mut program.0, self).map_err(not_watched)?;

        let interruption = self.supervise(Pid::from_child(&program.0), &mut watch, permit.as_ref(), job);
        let is_suspended = || permit.as_ref().is_some_and(Permit::has_ended);
        // A suspended run gets no time to end: its task may be another run's by now.
        let is_given_up = || is_suspended() && job.is_cancelled();
        let grace = RunTime::of(self.grace, permit.as_ref());
        if interruption.is_some() {
            if !is_given_up() {
                program.ask_to_end(guardian.group());
            }
            grace.wait(&mut watch, |watch| watch.has_exited && watch.are_pipes_closed() || is_given_up());
        } else {
            if self.output_max.is_some() {
                // A child, such as the end of a pipeline, may still write a part of the answer.
                grace
                    .wait(&mut watch, |watch| !watch.is_stdout_open || watch.has_overflowed || is_given_up());
            }
            watch.wait(PIPES_LINGER, Watch::are_pipes_closed);
        }
        if let Some(permit) = permit.filter(Permit::has_ended) {
            permit.kill_run();
        }
        let status = program.end(&mut watch).map_err(not_watched)?;
        // The search costs more than a short program does, so it is left out after an orderly success.
        if interruption.is_none() && status.success() && watch.are_pipes_closed() {
            drop(guardian);
        } else {
            guardian.kill_all();
        }
        watch.wait(PIPES_DRAIN, Watch::are_pipes_closed);

        let ending = interruption.unwrap_or(match self.output_max {
            Some(limit) if watch.has_overflowed => Ending::TooMuchOutput(limit),
            Some(_) if watch.is_stdout_open && status.success() => Ending::OutputLeftOpen,
            _ => Ending::Exited(status),
        });
        Ok(Ran { ending, stdout: watch.stdout.take(), stderr: watch.stderr.take(), failed_cleanup: None })
    }

    /// Waits until the program exits, or must be ended. Returns the reason for the latter.
    fn supervise(
        &self,
        program: Pid,
        watch: &mut Watch,
        permit: Option<&Permit<'_>>,
        job: &dyn Store,
    ) -> Option<Ending> {
        RunTime::of(self.time, permit)
            .wait(watch, |watch| watch.has_exited || watch.has_overflowed || job.is_cancelled());
        if watch.has_exited {
            None
        } else if watch.has_overflowed {
            self.output_max.map(Ending::TooMuchOutput)
        } else if job.is_cancelled() {
            Some(Ending::Cancelled)
        } else {
            // If the node was paused, the news of an exit in time may not have arrived yet.
            (!has_exited(program)).then_some(Ending::OutOfTime(self.time))
        }
    }
}

/// A limit of a run's time, which does not pass while the run is suspended.
struct RunTime<'a> {
    left: Duration,
    permit: Option<&'a Permit<'a>>,
}

impl<'a> RunTime<'a> {
    fn of(limit: seedbed_contract::Duration, permit: Option<&'a Permit<'a>>) -> Self {
        Self { left: limit.into(), permit }
    }

    /// Renews the permit until the condition holds, or the time is over.
    fn wait(mut self, watch: &mut Watch, holds: impl Fn(&Watch) -> bool) {
        let mut last = (Instant::now(), since_boot());
        while !holds(watch) && !self.left.is_zero() {
            watch.wait(self.left.min(LOOK), &holds);
            let now = (Instant::now(), since_boot());
            // The renewal comes afterwards, so that a long pause of the node counts only as far as the old permit lasted.
            let permitted = self.permit.map_or(u64::MAX, |permit| permit.until().saturating_sub(last.1));
            self.left = self.left.saturating_sub((now.0 - last.0).min(Duration::from_nanos(permitted)));
            last = now;
            self.permit.inspect(|permit| permit.renew());
        }
    }
}

/// Starts a process, and renews its permit meanwhile.
///
/// A start returns only after `exec`. If the watchdog suspends the process before that, only a renewal or SIGKILL ends the wait.
fn start_under_permit(
    command: &mut Command,
    permit: &Permit<'_>,
    group: Pid,
    job: &dyn Store,
) -> io::Result<Child> {
    thread::scope(|scope| {
        let (tell, started) = channel();
        thread::Builder::new()
            .spawn_scoped(scope, move || drop(tell.send(start_with_huge_pages(command))))?;
        loop {
            match started.recv_timeout(LOOK) {
                Err(RecvTimeoutError::Timeout) if job.is_cancelled() && permit.has_ended() => {
                    let _ = kill_process_group(group, Signal::KILL);
                }
                Err(RecvTimeoutError::Timeout) => permit.renew(),
                child => return child.map_err(io::Error::other)?,
            }
        }
    })
}

/// Starts a process that may use transparent huge pages. A node turns them off for itself, and its children inherit that.
///
/// So the node turns them on while it starts a program. To do that in the child would need `fork`, which stalls the node for about
/// 30 ms for each GiB of its memory.
#[cfg(target_os = "linux")]
pub(super) fn start_with_huge_pages(command: &mut Command) -> io::Result<Child> {
    /// The starts that are under way. They do not wait for each other, because one may hang on a mount.
    static STARTING: Mutex<usize> = Mutex::new(0);
    let count = |change: isize| {
        let mut starting = STARTING.lock().unwrap_or_else(PoisonError::into_inner);
        *starting = starting.saturating_add_signed(change);
        // A sandbox that refuses this call has also refused to turn them off.
        let _ = rustix::thread::disable_transparent_huge_pages(*starting == 0);
    };
    count(1);
    let child = command.spawn();
    count(-1);
    child
}

#[cfg(not(target_os = "linux"))]
pub(super) fn start_with_huge_pages(command: &mut Command) -> io::Result<Child> {
    command.spawn()
}

fn not_started(error: io::Error) -> Failure {
    Failure::NotStarted(error.to_string())
}

/// The program has started, so it may have had effects.
fn not_watched(error: io::Error) -> Failure {
    Failure::Ran { what: format!("could not be watched: {error}"), stderr: Vec::new() }
}

/// The first process of a run. Only this reaps it, so a signal cannot hit a later process of the same number.
struct Program(Child);

impl Program {
    fn ask_to_end(&self, group: Pid) {
        let _ = kill_process_group(group, Signal::TERM);
        let pid = Pid::from_child(&self.0);
        if getpgid(Some(pid)).is_ok_and(|own| own != group) {
            let _ = kill_process(pid, Signal::TERM);
        }
    }

    fn end(&mut self, watch: &mut Watch) -> io::Result<ExitStatus> {
        if !watch.has_exited {
            let _ = self.0.kill();
            // The watching thread must be done with the number before that is free again.
            watch.wait(PIPES_DRAIN, |watch| watch.has_exited);
        }
        self.0.wait()
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Waits for the end of a child, without reaping it.
pub(super) fn wait_for_exit(child: Pid) {
    let _ = retry_on_intr(|| waitid(WaitId::Pid(child), WaitIdOptions::EXITED | WaitIdOptions::NOWAIT));
}

/// Whether a child has ended. This does not reap it.
pub(super) fn has_exited(child: Pid) -> bool {
    let options = WaitIdOptions::EXITED | WaitIdOptions::NOWAIT | WaitIdOptions::NOHANG;
    !matches!(waitid(WaitId::Pid(child), options), Ok(None) | Err(Errno::INTR))
}

/// What the threads around a program report.
enum Event {
    Exited,
    Overflowed,
    StdoutClosed,
    StderrClosed,
}

/// The state of a program and its pipes. Threads drain both pipes all the time, so the program never blocks on one.
struct Watch {
    events: Receiver<Event>,
    has_exited: bool,
    has_overflowed: bool,
    is_stdout_open: bool,
    is_stderr_open: bool,
    stdout: Tail,
    stderr: Tail,
}

impl Watch {
    fn start(child: &mut Child, launch: &Launch<'_>) -> io::Result<Self> {
        let (tell, events) = channel();
        if let Some(mut pipe) = child.stdin.take() {
            let input = launch.input.clone();
            // A program need not read its input.
            spawn(move || drop(pipe.write_all(&input)))?;
        }
        let stdout = Tail::of(child.stdout.take(), launch.output_max, Event::StdoutClosed, tell.clone())?;
        let stderr = Tail::of(child.stderr.take(), None, Event::StderrClosed, tell.clone())?;
        let pid = Pid::from_child(child);
        spawn(move || {
            wait_for_exit(pid);
            let _ = tell.send(Event::Exited);
        })?;
        Ok(Self {
            events,
            has_exited: false,
            has_overflowed: false,
            is_stdout_open: true,
            is_stderr_open: true,
            stdout,
            stderr,
        })
    }

    const fn are_pipes_closed(&self) -> bool {
        !self.is_stdout_open && !self.is_stderr_open
    }

    /// Takes events until the condition holds, or the time is over.
    fn wait(&mut self, time: Duration, holds: impl Fn(&Self) -> bool) {
        let end = Instant::now() + time;
        while !holds(self) {
            match self.events.recv_timeout(end.saturating_duration_since(Instant::now())) {
                Ok(Event::Exited) => self.has_exited = true,
                Ok(Event::Overflowed) => self.has_overflowed = true,
                Ok(Event::StdoutClosed) => self.is_stdout_open = false,
                Ok(Event::StderrClosed) => self.is_stderr_open = false,
                Err(_) => return,
            }
        }
    }
}

/// The last bytes that a pipe has delivered.
#[derive(Clone, Default)]
struct Tail(Arc<Mutex<Vec<u8>>>);

impl Tail {
    /// Reads a pipe to its end, and then tells `closed`. It reports once that more than `limit` bytes have come.
    fn of(
        pipe: Option<impl Read + Send + 'static>,
        mut limit: Option<usize>,
        closed: Event,
        tell: Sender<Event>,
    ) -> io::Result<Self> {
        let mut pipe = pipe.ok_or(ErrorKind::BrokenPipe)?;
        let tail = Self::default();
        let shared = tail.clone();
        spawn(move || {
            let (mut buffer, mut total) = ([0; 16 << 10], 0_usize);
            loop {
                let length = match pipe.read(&mut buffer) {
                    Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                    Ok(0) | Err(_) => break,
                    Ok(length) => length,
                };
                shared.push(&buffer[..length]);
                total = total.saturating_add(length);
                if limit.take_if(|limit| total > *limit).is_some() {
                    let _ = tell.send(Event::Overflowed);
                }
            }
            let _ = tell.send(closed);
        })?;
        Ok(tail)
    }

    fn push(&self, more: &[u8]) {
        let mut bytes = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        bytes.extend_from_slice(more);
        let excess = bytes.len().saturating_sub(TAIL_MAX);
        bytes.drain(..excess);
    }

    fn take(&self) -> Vec<u8> {
        std::mem::take(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

const _: () = assert!(TAIL_MAX >= seedbed_core_tasks::trust::ANSWER_BYTES_MAX, "a tail holds a whole answer");

fn spawn(work: impl FnOnce() + Send + 'static) -> io::Result<()> {
    thread::Builder::new().name("program".into()).spawn(work).map(drop)
}
