//! The agent: it owns one node on its machine, as long as the command talks to it. It listens on no socket.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::sync::mpsc::{Sender, SyncSender, channel, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, bail};
use rustix::process::{self, Pid, kill_process};
use seedbed_contract::Life;
use seedbed_framework::commands::machines::AGENT;
use seedbed_framework::embedding::this_command;
use seedbed_runner::signals::Signals;
use seedbed_transport::recording;

use super::folders::{ENDING, LOG, PREPARED, PrivateFolder, RECORDING};
use super::protocol::{self, GREETING, LastHeard, Order, Report, SILENCE_MAX, Signal, Watched};
use super::{echo, node};
use crate::commands::Done;
use crate::commands::up::fleet::ALLOCATOR;

/// The time between two looks at the node's process.
const LOOK: Duration = Duration::from_millis(10);
/// A recording travels in parts of this size, and this many reports may wait for the launcher.
const PART_BYTES: u64 = 256 << 10;
const WAITING_MAX: usize = 16;
/// The lines of the node's log that an error shows.
const LAST_LINES: usize = 10;

/// All that the agent must remove at its end.
struct Owned {
    folder: Option<PrivateFolder>,
    process: Option<Child>,
}

#[derive(Clone)]
struct Shared(Arc<Mutex<Owned>>);

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Owned> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn exit(&self) -> ! {
        // The lock is held to the end, so that no further process starts.
        let mut owned = self.lock();
        owned.kill();
        owned.folder = None;
        std::process::exit(0)
    }
}

impl Owned {
    fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            // It may have ended by itself.
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}

pub(super) fn serve() -> Done {
    // Outside the command's process group, it survives a signal to that group, and can clean up. A leader of a session cannot leave.
    let _ = process::setpgid(None, None);
    let signals = Signals::listen()?;
    let shared = Shared(Arc::new(Mutex::new(Owned { folder: None, process: None })));
    let ((reports, outbox), (tell, orders)) = (sync_channel(WAITING_MAX), channel());
    let heard = LastHeard::now();
    std::thread::scope(|scope| {
        // Each thread may block for good on a dead connection, apart from the first.
        scope.spawn(|| {
            let signals = signals;
            while !signals.wait(SILENCE_MAX / 10) && heard.silence() < SILENCE_MAX {
                // The pings may wait behind a large scenario.
                let _ = reports.try_send(Report::Alive);
            }
            shared.exit()
        });
        scope.spawn(|| {
            let _ = read_orders(&heard, &tell, &reports);
            shared.exit()
        });
        scope.spawn(|| {
            let mut output = io::stdout().lock();
            let greeted = writeln!(output, "\n{GREETING}{}", protocol::build());
            let _ =
                greeted.and_then(|()| outbox.into_iter().try_for_each(|it| protocol::send(&mut output, &it)));
            shared.exit()
        });
        let mut agent = Agent {
            shared: &shared,
            path: PathBuf::new(),
            reports: &reports,
            life: None,
            is_preparing: false,
        };
        loop {
            let obeyed = orders.recv_timeout(LOOK).map_or(Ok(()), |order| agent.obey(order));
            if let Err(error) = obeyed.and_then(|()| agent.look()) {
                agent.report(Report::Failed(format!("{error:#}")));
            }
        }
    })
}

/// Answers pings at once, because they measure the clock.
fn read_orders(heard: &LastHeard, orders: &Sender<Order>, reports: &SyncSender<Report>) -> io::Result<()> {
    let mut input = Watched { stream: io::stdin().lock(), heard: heard.clone() };
    loop {
        match protocol::receive(&mut input)? {
            // If the queue is full, its content shows that the agent lives.
            Order::Ping(number) => _ = reports.try_send(Report::Pong { number, wall: wall() }),
            order => orders.send(order).map_err(|_| io::ErrorKind::BrokenPipe)?,
        }
    }
}

fn wall() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos() as u64
}

struct Agent<'a> {
    shared: &'a Shared,
    /// The node's folder.
    path: PathBuf,
    reports: &'a SyncSender<Report>,
    /// None while the process waits for its start.
    life: Option<Life>,
    is_preparing: bool,
}

impl Agent<'_> {
    fn report(&self, report: Report) {
        // If nobody listens, another thread ends the process.
        let _ = self.reports.send(report);
    }

    fn obey(&mut self, order: Order) -> Result<()> {
        match order {
            Order::Prepare(files) => {
                // An agent that is killed before this leaves nothing behind.
                let mut owned = self.shared.lock();
                self.path =
                    owned.folder.insert(PrivateFolder::create_in(&std::env::temp_dir())?).path().into();
                for (name, content) in files {
                    let name = Path::new(&name).file_name().context("a file has no name")?;
                    private_file(&self.path.join(name))?.write_all(&content)?;
                }
                drop(owned);
                self.is_preparing = true;
                self.spawn()?;
            }
            Order::Ping(_) => unreachable!("the reader answers pings"),
            Order::Measure(peers) => {
                let round_trips = echo::round_trips(&peers).map_err(|(peer, error)| {
                    error.context(format!("cannot reach {peer}, whose machine may have a firewall"))
                })?;
                self.report(Report::Measured { round_trips, sync: time_of_sync(&self.path)? });
            }
            Order::Start(start) => {
                self.life = Some(start.life);
                if let Some(input) = self.shared.lock().process.as_mut().and_then(|it| it.stdin.as_mut()) {
                    // If the process has ended, the next look says why.
                    let _ = protocol::send(input, &start);
                }
            }
            Order::Signal(signal) => self.signal(signal)?,
            Order::Finish => {
                self.look()?;
                self.shared.lock().kill();
                self.send_recordings()?;
                self.report(Report::Finished);
            }
        }
        Ok(())
    }

    fn signal(&mut self, signal: Signal) -> Result<()> {
        // A life that has just ended by itself must be reported as such.
        self.look()?;
        let number = match signal {
            Signal::Kill => process::Signal::KILL,
            Signal::Pause => process::Signal::STOP,
            Signal::Resume => process::Signal::CONT,
        };
        if let Some(process) = self.shared.lock().process.as_ref().filter(|_| self.life.is_some()) {
            kill_process(Pid::from_child(process), number)?;
        }
        self.report(Report::Signalled { wall: wall() });
        if matches!(signal, Signal::Kill) && self.life.is_some() { self.spawn() } else { Ok(()) }
    }

    /// Replaces the process by one for the next life. It reads the scenario while the node is down, so that a restart is quick.
    fn spawn(&mut self) -> Result<()> {
        let mut owned = self.shared.lock();
        owned.kill();
        self.life = None;
        let log = private_file(&self.path.join(LOG))?;
        let mut command = this_command()?;
        command.args([AGENT, node::WORD]).arg(&self.path).process_group(0);
        command.envs(ALLOCATOR.into_iter().filter(|(name, _)| std::env::var_os(name).is_none()));
        let process = command.stdin(Stdio::piped()).stdout(log.try_clone()?).stderr(log).spawn();
        owned.process = Some(process.context("cannot start the node")?);
        Ok(())
    }

    /// Reports what the process has done by itself.
    fn look(&mut self) -> Result<()> {
        if self.is_preparing && self.path.join(PREPARED).exists() {
            self.is_preparing = false;
            self.report(Report::Prepared);
        }
        let Some(status) = self.shared.lock().process.as_mut().and_then(|it| it.try_wait().ok()?) else {
            return Ok(());
        };
        self.shared.lock().kill();
        let ending = File::open(self.path.join(ENDING)).and_then(|mut file| protocol::receive(&mut file));
        let (Some(life), Ok(ending)) = (self.life, ending) else {
            let log = String::from_utf8_lossy(&fs::read(self.path.join(LOG))?).into_owned();
            let lines: Vec<&str> = log.lines().collect();
            bail!(
                "the node has ended ({status}):\n{}",
                lines[lines.len().saturating_sub(LAST_LINES)..].join("\n")
            );
        };
        fs::remove_file(self.path.join(ENDING))?;
        self.report(Report::Ended(life, ending));
        self.spawn()
    }

    fn send_recordings(&self) -> Result<()> {
        let folder = self.path.join(RECORDING);
        // A node that has never started has no folder.
        for node in if folder.exists() { recording::nodes(&folder)? } else { Vec::new() } {
            for life in recording::lives(&folder, node)? {
                let file = File::open(seedbed_transport::recording::entry::path(&folder, node, life))?;
                // A life that was killed before its first entry has left only the mark of the format.
                let mut left = Some(file.metadata()?.len()).filter(|length| *length > 8).unwrap_or(0);
                while left > 0 {
                    let mut part = vec![0; left.min(PART_BYTES) as usize];
                    (&file).read_exact(&mut part)?;
                    left -= part.len() as u64;
                    self.report(Report::Recording(life, part));
                }
            }
        }
        Ok(())
    }
}

fn private_file(path: &Path) -> Result<File> {
    let file = OpenOptions::new().create(true).append(true).mode(0o600).open(path);
    file.with_context(|| format!("cannot write {}", path.display()))
}

/// The median time until a small record is durable, in a store like the node's.
fn time_of_sync(folder: &Path) -> Result<Duration> {
    use seedbed_transport::store::Store;
    use seedbed_transport::store::log::{Log, Options};
    const SAMPLES: usize = 9;
    let mut store =
        Log::open(&folder.join("measured"), Options { create: true, ..Options::default() })?.store;
    let mut times = Vec::new();
    for _ in 0..SAMPLES {
        let began = Instant::now();
        store.append(seedbed_contract::Tag(0), &[0; 64])?;
        store.sync()?;
        times.push(began.elapsed());
    }
    Ok(super::measured::median(times))
}
