//! The command's side of the agents: it launches them, pings them, and notices when one is gone.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context, Error, Result, anyhow, bail};
use seedbed_contract::NodeId;
use seedbed_framework::commands::machines::AGENT;
use seedbed_framework::embedding::this_command;
use seedbed_transport::recording::entry::path as recording_path;
use seedbed_transport::recording::{About, Recordings};

use super::api::Answer;
use super::clocks::{Offset, Reading};
use super::echo;
use super::folders::Files;
use super::measured::Distances;
use super::protocol::{self, GREETING, LastHeard, Order, PING_EVERY, Report, SILENCE_MAX, Watched};
use crate::deploy::placement::Placement;

/// How long a launcher may take to start its agent. It may ask for a password meanwhile.
const LAUNCH_MAX: Duration = Duration::from_secs(30);
/// How long a node may take to read the scenario.
const PREPARE_MAX: Duration = Duration::from_secs(120);
/// How long a launcher may take to end after its input has.
const END_MAX: Duration = Duration::from_secs(2);
/// The bytes that may come before the greeting.
const NOISE_MAX: usize = 16 << 10;

/// What the threads and tasks of a run tell its conductor.
pub(super) enum News {
    /// An agent has named its build.
    Greeted(NodeId, String),
    Report(NodeId, Report),
    /// The output of a launcher has ended.
    Gone(NodeId),
    Api(NodeId, Answer),
}

/// The agents of one run. Dropping them ends their input, and so their nodes.
pub(super) struct Launched {
    agents: Vec<Agent>,
    news: Receiver<News>,
    pub(super) tell: Sender<News>,
    /// Where the recordings go.
    folder: PathBuf,
}

struct Agent {
    process: Child,
    /// Names the machine in errors.
    name: String,
    /// None until it has greeted, because the launcher itself may read its input before.
    orders: Option<Sender<Order>>,
    heard: LastHeard,
    pings: Arc<Mutex<Pings>>,
    /// The file that takes its standard error.
    errors: PathBuf,
}

#[derive(Default)]
struct Pings {
    sent: Vec<Instant>,
    readings: Vec<Reading>,
}

impl Launched {
    /// Returns when each node has read the scenario. No machine gets a secret unless all have this build.
    pub(super) fn start(placements: &[Placement], folders: Vec<Files>, folder: &Path) -> Result<Self> {
        let (tell, news) = channel();
        let mut launched = Self { agents: Vec::new(), news, tell, folder: folder.into() };
        for (node, placement) in (0..).map(NodeId).zip(placements) {
            launched.agents.push(Agent::launch(
                node,
                placement,
                folder.join(format!("errors-{node}")),
                launched.tell.clone(),
            )?);
        }
        let builds = launched.gather(LAUNCH_MAX, |_, news| match news {
            News::Greeted(node, build) => Some((node, build)),
            _ => None,
        })?;
        if let Some(node) = builds.iter().position(|build| *build != protocol::build()) {
            let advice =
                "it has another build of the program, or another version of Python: copy this one there";
            return Err(launched.failure(NodeId(node as u32), advice));
        }
        (0..).map(NodeId).zip(folders).for_each(|(node, files)| launched.order(node, Order::Prepare(files)));
        launched.gather(PREPARE_MAX, |_, news| match news {
            News::Report(node, Report::Prepared) => Some((node, ())),
            _ => None,
        })?;
        Ok(launched)
    }

    pub(super) fn measure(&mut self, placements: &[Placement]) -> Result<Distances> {
        let nodes = || (0..).map(NodeId).zip(placements);
        for (node, _) in nodes() {
            let peers =
                nodes().filter(|(peer, _)| *peer != node).map(|(peer, it)| (peer, it.address.to_string()));
            self.order(node, Order::Measure(peers.collect()));
        }
        let apis: Vec<_> = nodes().map(|(node, placement)| (node, placement.api.to_string())).collect();
        let from_command = echo::round_trips(&apis).map_err(|(node, error)| {
            self.failure(node, &format!("this command cannot reach its API: {error:#}"))
        })?;
        let measured = self.gather(PREPARE_MAX, |_, news| match news {
            News::Report(node, Report::Measured { mut round_trips, sync }) => {
                round_trips.insert(node.0 as usize, Duration::ZERO);
                Some((node, (round_trips, sync)))
            }
            _ => None,
        })?;
        let (between, syncs) = measured.into_iter().unzip();
        Ok(Distances { between, from_command, syncs })
    }

    /// Ends all nodes, and fetches their recordings. The offsets of their clocks refer to the moment `began`.
    pub(super) fn finish(mut self, about: About, began: Instant) -> Result<(Recordings, Vec<Offset>)> {
        let nodes = (0..self.agents.len() as u32).map(NodeId);
        nodes.clone().for_each(|node| self.order(node, Order::Finish));
        // Later pings wait behind the recordings.
        let offsets =
            self.agents.iter().map(|agent| Offset::of(&lock(&agent.pings).readings, began)).collect();
        let mut recordings = Recordings { folders: Default::default(), about };
        let mut written = Ok(());
        self.gather(Duration::MAX, |folder, news| match news {
            News::Report(node, Report::Recording(life, part)) if written.is_ok() => {
                recordings.folders.insert(node, folder.into());
                let file =
                    OpenOptions::new().create(true).append(true).open(recording_path(folder, node, life));
                written = file.and_then(|mut file| file.write_all(&part));
                None
            }
            News::Report(node, Report::Finished) => Some((node, ())),
            _ => None,
        })?;
        written.context("cannot keep the recordings in the temporary folder (TMPDIR)")?;
        Ok((recordings, offsets))
    }

    pub(super) fn order(&self, node: NodeId, order: Order) {
        let orders = self.agents[node.0 as usize].orders.as_ref().expect("the agent has greeted");
        // If the agent is gone, the next news say so.
        let _ = orders.send(order);
    }

    /// The next news within this time, or the failure of a machine.
    pub(super) fn next(&mut self, limit: Duration) -> Result<Option<News>> {
        let is_silent = |agent: &Agent| agent.orders.is_some() && agent.heard.silence() > SILENCE_MAX;
        if let Some(node) = self.agents.iter().position(is_silent) {
            return Err(self.failure(NodeId(node as u32), "it no longer answers"));
        }
        match self.news.recv_timeout(limit.min(PING_EVERY)) {
            Ok(News::Report(node, Report::Failed(why))) => Err(self.failure(node, &why)),
            Ok(News::Gone(node)) => Err(self.end_of_launcher(node)),
            Ok(News::Greeted(node, build)) => {
                self.agents[node.0 as usize].begin_pings();
                Ok(Some(News::Greeted(node, build)))
            }
            news => Ok(news.ok()),
        }
    }

    /// Waits until `pick` has found an answer of each node. It also gets the folder of the recordings.
    fn gather<T>(
        &mut self,
        limit: Duration,
        mut pick: impl FnMut(&Path, News) -> Option<(NodeId, T)>,
    ) -> Result<Vec<T>> {
        let began = Instant::now();
        let mut answers: Vec<Option<T>> = self.agents.iter().map(|_| None).collect();
        while let Some(missing) = answers.iter().position(Option::is_none) {
            if began.elapsed() > limit {
                return Err(
                    self.failure(NodeId(missing as u32), &format!("it has not answered within {limit:?}"))
                );
            }
            if let Some((node, answer)) = self.next(PING_EVERY)?.and_then(|news| pick(&self.folder, news)) {
                answers[node.0 as usize] = Some(answer);
            }
        }
        Ok(answers.into_iter().flatten().collect())
    }

    pub(super) fn failure(&self, node: NodeId, why: &str) -> Error {
        let Agent { name, errors, .. } = &self.agents[node.0 as usize];
        let errors = String::from_utf8_lossy(&fs::read(errors).unwrap_or_default()).into_owned();
        anyhow!(
            "{}",
            format!("no verdict, because of the machine of {node}{name}: {why}\n{errors}").trim_end()
        )
    }

    fn end_of_launcher(&mut self, node: NodeId) -> Error {
        // Its last words and its status may come a moment after the end of its output.
        std::thread::sleep(PING_EVERY);
        let status = self.agents[node.0 as usize].process.try_wait().ok().flatten();
        self.failure(
            node,
            &format!("its launcher has ended{}", status.map_or(String::new(), |it| format!(" ({it})"))),
        )
    }
}

impl Drop for Launched {
    fn drop(&mut self) {
        for agent in &mut self.agents {
            agent.process.stdin = None;
            // One that has not greeted owns no node yet.
            if agent.orders.take().is_none() {
                let _ = agent.process.kill();
            }
        }
        let began = Instant::now();
        for Agent { process, .. } in &mut self.agents {
            while matches!(process.try_wait(), Ok(None)) && began.elapsed() < END_MAX {
                std::thread::sleep(Duration::from_millis(5));
            }
            // If the connection is dead, the agent ends after its time of silence.
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Agent {
    fn launch(node: NodeId, placement: &Placement, errors: PathBuf, tell: Sender<News>) -> Result<Self> {
        let own = this_command().context("cannot find the executable file of this program")?;
        let mut words: Vec<_> =
            placement.launcher.iter().chain(&placement.program).map(AsRef::as_ref).collect();
        if placement.program.is_empty() {
            words.extend(std::iter::once(own.get_program()).chain(own.get_args()));
        }
        let mut command = Command::new(words[0]);
        command
            .args(&words[1..])
            .arg(AGENT)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(File::create(&errors)?);
        let mut process = match command.spawn() {
            Ok(process) => process,
            Err(error) => bail!("cannot start `{}` for {node}: {error}", words[0].display()),
        };
        let (heard, pings) = (LastHeard::now(), Arc::<Mutex<Pings>>::default());
        let output = Watched { stream: process.stdout.take().expect("it is a pipe"), heard: heard.clone() };
        let shared = Arc::clone(&pings);
        std::thread::spawn(move || {
            let _ = read_reports(node, BufReader::new(output), &shared, &tell);
            // The run may be over.
            let _ = tell.send(News::Gone(node));
        });
        let name = if placement.launcher.is_empty() {
            String::new()
        } else {
            format!(" (`{}`)", placement.launcher.join(" "))
        };
        Ok(Self { process, name, orders: None, heard, pings, errors })
    }

    fn begin_pings(&mut self) {
        let (orders, outbox) = channel();
        let (input, pings) =
            (self.process.stdin.take().expect("an agent greets once"), Arc::clone(&self.pings));
        std::thread::spawn(move || write_orders(input, &outbox, &pings));
        self.orders = Some(orders);
    }
}

/// Begins with a ping, so that the clock has a reading before any other answer.
fn write_orders(mut input: ChildStdin, orders: &Receiver<Order>, pings: &Mutex<Pings>) -> io::Result<()> {
    for number in 0.. {
        let sent = Instant::now();
        lock(pings).sent.push(sent);
        protocol::send(&mut input, &Order::Ping(number))?;
        loop {
            match orders.recv_timeout(PING_EVERY.saturating_sub(sent.elapsed())) {
                Ok(order) => protocol::send(&mut input, &order)?,
                Err(RecvTimeoutError::Timeout) => break,
                Err(RecvTimeoutError::Disconnected) => return Ok(()),
            }
        }
    }
    Ok(())
}

fn read_reports(
    node: NodeId,
    mut output: BufReader<Watched<ChildStdout>>,
    pings: &Mutex<Pings>,
    tell: &Sender<News>,
) -> Result<()> {
    let lines = output.by_ref().take(NOISE_MAX as u64).split(b'\n').map_while(Result::ok);
    let build = lines
        .filter_map(|line| String::from_utf8(line).ok())
        .find_map(|line| Some(line.strip_prefix(GREETING)?.to_owned()));
    let mut news = News::Greeted(node, build.context("no greeting")?);
    while tell.send(news).is_ok() {
        news = loop {
            match protocol::receive(&mut output)? {
                Report::Pong { number, wall } => {
                    let (answered, mut pings) = (Instant::now(), lock(pings));
                    let asked = *pings.sent.get(number as usize).context("no such ping")?;
                    pings.readings.push(Reading { asked, answered, wall });
                }
                report => break News::Report(node, report),
            }
        };
    }
    Ok(())
}
