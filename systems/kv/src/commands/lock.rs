//! `seedbed kv lock`: runs a command while it holds a lock.
//!
//! The lock is a key that belongs to a lease. While the command runs, the lease is renewed every third of its time. If that
//! fails for too long, the command is ended before the lease can have ended: the time counts from the moment at which the
//! last successful renewal was sent, by a clock that also runs while the machine is suspended.

use std::io::{IsTerminal, Write};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Child, Command, ExitStatus};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::{Context, bail};
use clap::Args;
use rustix::process::{Pid, Signal, kill_process, kill_process_group};
use seedbed_real::commands::client::Method;
use seedbed_real::commands::client::{ClientError, Endpoints};
use seedbed_real::commands::nodes::Nodes;
use seedbed_real::commands::sse;
use seedbed_real::commands::{Done, Verdict};
use seedbed_real::deploy::Signals;
use seedbed_runtime::clock::since_boot;

#[derive(Args, Debug)]
#[command(
    after_help = "The command finds a fencing token in the variable SEEDBED_LOCK. Each new holder of the lock has a higher number than
all before it. Whatever the lock protects must refuse requests with a lower number than the highest that it has
seen: a paused process may believe that it still holds the lock.

In a terminal, only the command itself is ended with the lock, not the processes that it has started. If this
process is killed with SIGKILL, the command continues.

Exit codes:
  that of the command; 1 if the lock was lost or not free in time; 2 if the command could not be started"
)]
pub(super) struct Lock {
    #[command(flatten)]
    endpoints: Endpoints,
    /// Name of the lock.
    name: String,
    /// Time after which others get the lock if this process dies or cannot reach the nodes.
    #[arg(long, value_name = "DURATION", default_value = "15s")]
    ttl: humantime::Duration,
    /// How long to wait for the lock. Default: until it is free.
    #[arg(long, value_name = "DURATION")]
    wait: Option<humantime::Duration>,
    /// The command, and its arguments.
    #[arg(last = true, required = true, value_name = "COMMAND")]
    command: Vec<String>,
}

/// The shortest lease that a store grants.
const TTL_MIN: Duration = Duration::from_secs(1);
/// How often the command is looked after.
const LOOK: Duration = Duration::from_millis(20);

/// The time since the machine was started, in milliseconds, with the time in which it was suspended.
fn now() -> u64 {
    since_boot() / 1_000_000
}

/// A lock that this process holds.
struct Held {
    lease: u64,
    /// The fencing number.
    number: u64,
    /// Until when the lease lasts in any case.
    until: Arc<AtomicU64>,
}

impl Lock {
    pub(super) fn execute(&self) -> Done {
        let ttl = *self.ttl;
        if ttl < TTL_MIN {
            bail!("--ttl {}: expected at least 1s", self.ttl);
        }
        let mut nodes = Nodes::new(&self.endpoints)?;
        let Some(held) = self.acquire(&mut nodes, ttl)? else {
            bail!(ClientError::timed_out(format!("the lock {} was not free in time", self.name)));
        };
        // Whoever waits for the lock can be interrupted as usual. From now on, signals are for the command.
        let signals = Signals::listen().context("cannot listen for signals")?;
        let group = !std::io::stdin().is_terminal();
        let mut command = Command::new(&self.command[0]);
        command.args(&self.command[1..]).env("SEEDBED_LOCK", held.number.to_string());
        if group {
            command.process_group(0);
        }
        let child = command.spawn();
        let mut child = match child {
            Ok(child) => child,
            Err(error) => {
                release(&mut nodes, held.lease);
                return Err(error).with_context(|| format!("cannot run {}", self.command[0]));
            }
        };
        let target = Target { pid: Pid::from_child(&child), group };
        thread::spawn(move || {
            while let Some(signal) = signals.next() {
                target.signal(if signal == 2 { Signal::INT } else { Signal::TERM });
            }
        });
        let (until, lease) = (Arc::clone(&held.until), held.lease);
        let renewing = Nodes::new(&self.endpoints)?.within(ttl / 6);
        thread::spawn(move || renew(renewing, lease, ttl, &until));
        let status = supervise(&mut child, target, ttl, &held.until)?;
        match status {
            Some(status) => {
                release(&mut nodes, held.lease);
                std::process::exit(code(status));
            }
            None => {
                let text = "error: the lease of the lock could not be renewed, so the command was ended\n";
                let _ = std::io::stderr().write_all(text.as_bytes());
                Ok(Verdict::Violated)
            }
        }
    }

    /// Waits until the lock is free, and takes it. None if that takes too long.
    fn acquire(&self, nodes: &mut Nodes, ttl: Duration) -> anyhow::Result<Option<Held>> {
        let key = format!("lock/{}", self.name);
        let path = super::path(&key);
        let began = now();
        loop {
            let sent = now();
            let time = format!("/api/v1/leases?time={}ms", ttl.as_millis());
            let granted = nodes.change(Method::POST, &time, &[], &[])?.json()?;
            let lease = granted["lease"].as_u64().context("the answer names no lease")?;
            let owner = format!("process {}", std::process::id());
            let target = format!("{path}?lease={lease}");
            match nodes.change(Method::PUT, &target, &[("If-None-Match", "*")], owner.as_bytes()) {
                Ok(answer) => {
                    let number = answer.json()?["version"].as_u64().context("the answer has no version")?;
                    let until = Arc::new(AtomicU64::new(sent + ttl.as_millis() as u64));
                    return Ok(Some(Held { lease, number, until }));
                }
                // Somebody holds it.
                Err(ClientError { status: Some(412), .. }) => release(nodes, lease),
                Err(error) => return Err(error.into()),
            }
            let left = self.wait.map(|wait| (wait.as_millis() as u64).saturating_sub(now() - began));
            if left == Some(0) {
                return Ok(None);
            }
            self.await_release(nodes, &key, left)?;
        }
    }

    /// Waits until the key of the lock has changed, or for so many milliseconds.
    fn await_release(&self, nodes: &mut Nodes, key: &str, left: Option<u64>) -> anyhow::Result<()> {
        let (sender, changed) = std::sync::mpsc::channel();
        let version = super::store_version(nodes, key)?;
        if nodes
            .ask(|client| client.download(&super::path(key)))
            .is_err_and(|error| error.status == Some(404))
        {
            return Ok(());
        }
        let path = format!("/api/v1/kv-changes?prefix={}&after={version}", super::escaped(key));
        let mut stream = nodes.ask(|client| client.stream(&path))?;
        thread::spawn(move || {
            let _ = sse::next(&mut stream);
            let _ = sender.send(());
        });
        let _ = match left {
            Some(left) => changed.recv_timeout(Duration::from_millis(left)).ok(),
            None => changed.recv().ok(),
        };
        Ok(())
    }
}

/// Ends a lease. If nobody can be reached, it ends by itself.
fn release(nodes: &mut Nodes, lease: u64) {
    let _ = nodes.change(Method::DELETE, &format!("/api/v1/leases/{lease}"), &[], &[]);
}

/// Renews a lease until it has ended.
fn renew(mut nodes: Nodes, lease: u64, ttl: Duration, until: &AtomicU64) {
    loop {
        thread::sleep(ttl / 3);
        let sent = now();
        match nodes.change(Method::PUT, &format!("/api/v1/leases/{lease}"), &[], &[]) {
            Ok(_) => until.store(sent + ttl.as_millis() as u64, Ordering::Relaxed),
            // The lease has ended: others may have the lock already.
            Err(ClientError { status: Some(404), .. }) => return until.store(0, Ordering::Relaxed),
            Err(_) => nodes.turn(),
        }
    }
}

/// The command, and whether it has a process group for itself.
#[derive(Clone, Copy)]
struct Target {
    pid: Pid,
    group: bool,
}

impl Target {
    fn signal(self, signal: Signal) {
        // It may have ended.
        let _ = match self.group {
            true => kill_process_group(self.pid, signal),
            false => kill_process(self.pid, signal),
        };
    }
}

/// Waits for the end of the command, and ends it in time if the lease is not renewed: first with SIGTERM, when a quarter of
/// the time is left, then with SIGKILL, when a sixth is. That sixth covers chrony, which may slow down this clock by 8.33 % and
/// speed up the leader's as much. Returns none if the lock was lost.
fn supervise(
    child: &mut Child,
    target: Target,
    ttl: Duration,
    until: &AtomicU64,
) -> anyhow::Result<Option<ExitStatus>> {
    let (warning, margin) = (ttl.as_millis() as u64 / 4, ttl.as_millis() as u64 / 6);
    let mut is_warned = false;
    loop {
        if let Some(status) = child.try_wait().context("cannot wait for the command")? {
            return Ok((!is_warned).then_some(status));
        }
        let left = until.load(Ordering::Relaxed).saturating_sub(now());
        if left <= margin {
            target.signal(Signal::KILL);
            child.wait().context("cannot wait for the command")?;
            return Ok(None);
        }
        if left <= warning && !is_warned {
            target.signal(Signal::TERM);
            is_warned = true;
        }
        thread::sleep(LOOK);
    }
}

/// The exit code as a shell would give it.
fn code(status: ExitStatus) -> i32 {
    status.code().unwrap_or_else(|| 128 + status.signal().unwrap_or_default())
}
