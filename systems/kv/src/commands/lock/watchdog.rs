//! The process between `lock` and its command. It ends the command's processes before the last deadline that it has heard of.
//!
//! It needs neither the network nor `lock` for that, and is outside the process groups of both `lock` and the command. The two
//! exchange lines of JSON over a pair of sockets.

use std::io::{BufRead, BufReader, Write};
use std::os::fd::{FromRawFd, RawFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::Duration;

use anyhow::Context;
use rustix::io::{FdFlags, fcntl_setfd};
use rustix::process::Signal;
use seedbed_real::commands::Done;
use serde::{Deserialize, Serialize};

use super::processes::Processes;
use super::signals::{self, Stop};
use crate::lock::{Timing, now};

/// The variable with the file descriptor of the watchdog's socket.
pub(super) const SOCKET: &str = "SEEDBED_WATCHDOG_FD";
/// How often the clock and the processes are checked.
pub(super) const TICK: Duration = Duration::from_millis(20);
/// What a command leaves behind gets this time to end by itself, like a `tee` that writes its last lines.
const LINGER: Duration = Duration::from_millis(200);
/// The longest time from SIGTERM to SIGKILL, after the command or `lock` has ended.
const GRACE_MAX: Duration = Duration::from_secs(10);
/// A process that outlasts SIGKILL by this time is reported.
const KILL_TIME: Duration = Duration::from_secs(2);
const SURVIVORS: &str = "warning: a process of the command has survived SIGKILL, and may run beside the next holder: \
    it belongs to another user, or waits for a device";

/// From `lock` to the watchdog.
#[derive(Deserialize, Serialize)]
pub(super) enum Order {
    Start(Job),
    Deadline(Duration),
    Stop(Stop),
}

#[derive(Deserialize, Serialize)]
pub(super) struct Job {
    pub(super) command: Vec<String>,
    pub(super) token: u64,
    pub(super) timing: Timing,
    /// The end of the lock's validity.
    pub(super) deadline: Duration,
    /// Whether the command stays in the process group of `lock`.
    pub(super) is_in_terminal: bool,
}

/// From the watchdog to `lock`.
#[derive(Deserialize, Serialize)]
pub(super) enum Report {
    Ready,
    Started {
        process: u32,
    },
    /// No process of the command is left.
    Ended(Outcome),
}

#[derive(Deserialize, Serialize)]
pub(super) enum Outcome {
    Exited {
        code: i32,
    },
    /// The command was ended, because the lease ran out.
    Lost,
    NotStarted {
        cause: String,
    },
    /// The lease ran out before the command could start. The watchdog waits for another job.
    Late,
}

/// Whether `lock` has started this process as its watchdog.
pub(in crate::commands) fn is_this_process() -> bool {
    std::env::var_os(SOCKET).is_some()
}

pub(in crate::commands) fn execute() -> Done {
    let socket = inherited_socket()?;
    signals::disregard()?;
    // With the program's name, `killall -9 seedbed` would end the watchdog together with `lock`.
    #[cfg(target_os = "linux")]
    let _ = rustix::thread::set_name(c"lock-watchdog");
    let (sender, orders) = channel();
    let lines = BufReader::new(socket.try_clone()?).lines();
    thread::spawn(move || {
        lines
            .map_while(|line| serde_json::from_str(&line.ok()?).ok())
            .try_for_each(|order: Order| sender.send(order).ok())
    });
    let mut watchdog = Watchdog { socket, orders, processes: Processes::adopt_orphans() };
    watchdog.report(&Report::Ready);
    while let Ok(order) = watchdog.orders.recv() {
        if let Order::Start(job) = order {
            let outcome = watchdog.run(job);
            let is_done = !matches!(outcome, Outcome::Late);
            watchdog.report(&Report::Ended(outcome));
            if is_done {
                break;
            }
        }
    }
    // The rest of the program's `main` is not for this process.
    std::process::exit(0)
}

#[expect(unsafe_code, reason = "there is no safe way to own an inherited file descriptor")]
fn inherited_socket() -> anyhow::Result<UnixStream> {
    let number = std::env::var(SOCKET).ok().and_then(|text| text.parse::<RawFd>().ok());
    let number = number.filter(|number| *number > 2).context("only `kv lock` starts this command")?;
    // SAFETY: `lock` has left this descriptor open for the watchdog, and nothing else in this process knows of it.
    let socket = unsafe { UnixStream::from_raw_fd(number) };
    fcntl_setfd(&socket, FdFlags::CLOEXEC)?;
    Ok(socket)
}

/// Covers the case that `lock` and the watchdog are killed together. The kernel then ends at least the command itself.
#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "only the child itself can ask for this signal")]
fn kill_with_this_process(command: &mut Command) {
    let ask = || {
        // If a sandbox refuses this, the watchdog still does its work.
        let _ = rustix::process::set_parent_process_death_signal(Some(Signal::KILL));
        Ok(())
    };
    // SAFETY: the closure makes one system call, and neither allocates nor locks.
    unsafe { command.pre_exec(ask) };
}

struct Watchdog {
    socket: UnixStream,
    orders: Receiver<Order>,
    processes: Processes,
}

impl Job {
    fn is_expiring(&self) -> bool {
        now() + self.timing.notice() >= self.deadline
    }
}

impl Watchdog {
    fn report(&mut self, report: &Report) {
        // `lock` may have been killed.
        let _ = self.socket.write_all(&line(report));
    }

    fn run(&mut self, job: Job) -> Outcome {
        if job.is_expiring() {
            return Outcome::Late;
        }
        let mut command = Command::new(&job.command[0]);
        command.args(&job.command[1..]).env("SEEDBED_LOCK", job.token.to_string()).env_remove(SOCKET);
        if !job.is_in_terminal {
            command.process_group(0);
        }
        #[cfg(target_os = "linux")]
        kill_with_this_process(&mut command);
        let process = match command.spawn() {
            Ok(child) => child.id(),
            Err(error) => return Outcome::NotStarted { cause: error.to_string() },
        };
        if job.is_in_terminal {
            // The command has inherited the group of the shell's job. Leave it, so that no signal to that job reaches the watchdog.
            rustix::process::setsid().expect("in a terminal, the watchdog leads no process group");
        }
        self.processes.set_command(process);
        self.report(&Report::Started { process });
        self.supervise(job)
    }

    /// Returns when no process of the command is left.
    fn supervise(&mut self, mut job: Job) -> Outcome {
        let grace = job.timing.ttl.min(GRACE_MAX);
        let mut terminate_at = Duration::MAX;
        let mut is_terminated = false;
        let mut is_lost = false;
        let mut exit_code = None;
        let mut killed_at = Duration::MAX;
        let mut has_warned = false;
        loop {
            match self.orders.recv_timeout(TICK) {
                Ok(Order::Deadline(deadline)) => {
                    job.deadline = deadline;
                    // A later one may be waiting.
                    continue;
                }
                // The command has got that one from the terminal, unless it has left the shell's job, as `timeout` does.
                Ok(Order::Stop(Stop::CtrlC)) if job.is_in_terminal => {
                    self.processes.signal_own_group(Signal::INT)
                }
                Ok(Order::Stop(Stop::CtrlC | Stop::Interrupt)) => self.processes.signal(Signal::INT),
                Ok(Order::Stop(Stop::Terminate)) => {
                    self.processes.signal(Signal::TERM);
                    is_terminated = true;
                }
                Ok(Order::Start(_)) | Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => {
                    terminate_at = terminate_at.min(now());
                    thread::sleep(TICK);
                }
            }
            // If this process was paused, a command that has exited meanwhile may have done so without the lock.
            is_lost |= exit_code.is_none() && now() >= job.deadline;
            exit_code = self.processes.reap();
            if let Some(code) = exit_code {
                if self.processes.have_ended() {
                    return if is_lost { Outcome::Lost } else { Outcome::Exited { code } };
                }
                terminate_at = terminate_at.min(now() + LINGER);
            }
            if job.is_expiring() {
                is_lost |= exit_code.is_none();
                terminate_at = terminate_at.min(now());
            }
            // The next tick would be too late.
            if now() + TICK >= job.deadline.min(terminate_at.saturating_add(grace)) {
                self.processes.signal(Signal::KILL);
                killed_at = killed_at.min(now());
                if now() >= killed_at + KILL_TIME && !std::mem::replace(&mut has_warned, true) {
                    super::note(SURVIVORS);
                }
            } else if now() >= terminate_at && !is_terminated {
                self.processes.signal(Signal::TERM);
                is_terminated = true;
            }
        }
    }
}

pub(super) fn line(message: &impl Serialize) -> Vec<u8> {
    let mut line = serde_json::to_vec(message).expect("orders and reports are valid JSON");
    line.push(b'\n');
    line
}
