//! A cluster with a folder and a loopback address of its own. Whatever becomes of a test, no process outlives it.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::fs::{self, File, TryLockError};
use std::hash::{BuildHasher, RandomState};
use std::io::Read;
use std::net::Ipv4Addr;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use seedbed_real::deploy::{Home, NodePlan, Process};
use seedbed_runner::registry::Registry;
use serde_json::{Value, json};
use ureq::Agent;

/// Only guards against hangs: far longer than anything here takes, on a machine that has much else to do.
pub(crate) const LIMIT: Duration = Duration::from_secs(120);
/// The same for one request. It leaves time to ask again.
const REQUEST_LIMIT: Duration = Duration::from_secs(30);
/// The same for a request that only explains a failure.
const EXPLANATION_LIMIT: Duration = Duration::from_secs(2);
/// Between the first two looks.
const LOOK: Duration = Duration::from_millis(5);
/// Between two looks of a long wait. Each look costs the nodes CPU time, too.
const LOOK_MAX: Duration = Duration::from_millis(100);
/// How many clusters run at a time. They mostly wait, but their heartbeats add up.
const TURNS: u8 = 3;

/// Five voters with time-outs that a busy machine keeps to.
pub(crate) const FIVE: &str = r#"
name = "five"
protocol = "raft"
nodes = 5

[params]
heartbeat = "20ms"
timeout_min = "150ms"
timeout_max = "300ms"
pre_vote = true
check_quorum = true
stickiness = true
"#;

/// A folder for one test, and the processes that run there.
pub(crate) struct Fixture {
    folder: PathBuf,
    /// What its cluster is called, and the folder where that lives.
    cluster: &'static str,
    /// The protocols of its nodes.
    registry: Registry,
    /// Started by the test itself.
    children: Vec<Child>,
    /// The address at which its nodes listen.
    host: Ipv4Addr,
    /// The locked files of the turns that it holds.
    turns: Vec<File>,
    /// Keeps another run of the same test out of the folder.
    _folder_lock: File,
}

/// What a command came to.
#[derive(Debug)]
pub(crate) struct CommandOutput {
    pub(crate) code: Option<i32>,
    pub(crate) out: String,
    pub(crate) err: String,
}

impl Fixture {
    pub(crate) fn new(name: &str) -> Self {
        Self::of(name, "five", seedbed::protocols::built_in())
    }

    /// For a cluster that the test sets up itself.
    pub(crate) fn of(name: &str, cluster: &'static str, registry: Registry) -> Self {
        let base = Path::new(env!("CARGO_TARGET_TMPDIR"));
        let folder_lock = lock_file(&format!("real-{name}.lock"));
        folder_lock.lock().expect("the lock of the folder");
        let (number, turn) = take_turn();
        let folder = base.join(format!("real-{name}"));
        end_all(&folder);
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).expect("a folder for the test");
        Self {
            folder,
            cluster,
            registry,
            children: Vec::new(),
            host: loopback(number),
            turns: vec![turn],
            _folder_lock: folder_lock,
        }
    }

    /// For nodes that listen on all addresses, and could take a port of any other cluster: no other one runs meanwhile.
    pub(crate) fn alone(name: &str) -> Self {
        let mut fixture = Self::new(name);
        // Turns that are taken in order cannot deadlock.
        fixture.turns.clear();
        for number in 0..TURNS {
            let turn = turn_file(number);
            turn.lock().expect("a turn");
            fixture.turns.push(turn);
        }
        fixture
    }

    /// With five voters, running.
    pub(crate) fn up(name: &str, more: &[&str]) -> Self {
        Self::up_with(name, "five", FIVE, more)
    }

    /// With this cluster, running.
    pub(crate) fn up_with(name: &str, cluster: &'static str, file: &str, more: &[&str]) -> Self {
        let fixture = Self::of(name, cluster, seedbed::protocols::built_in());
        let path = format!("{cluster}.toml");
        fixture.write_cluster(&path, file);
        let told = fixture.seedbed(["up", &path, "--dir", cluster, "--detach"].iter().chain(more));
        assert_eq!(told.code, Some(0), "{told:?}");
        fixture
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).expect("a file of the test");
    }

    /// Writes the file of a cluster that listens at the address of this test.
    pub(crate) fn write_cluster(&self, name: &str, text: &str) {
        self.write(name, &format!("host = \"{}\"\n{text}", self.host));
    }

    pub(crate) fn host(&self) -> Ipv4Addr {
        self.host
    }

    pub(crate) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    pub(crate) fn home(&self) -> Home {
        Home::at(self.path(self.cluster))
    }

    /// The command, not started yet.
    pub(crate) fn command<S: AsRef<str>>(&self, arguments: impl IntoIterator<Item = S>) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_seedbed"));
        // As if it were installed: the commands that it suggests begin with this word.
        command.arg0("seedbed");
        for argument in arguments {
            command.arg(argument.as_ref());
        }
        command.current_dir(&self.folder).stdin(Stdio::null()).env("NO_COLOR", "1");
        command
    }

    /// The command, to its end, which must come.
    pub(crate) fn seedbed<S: AsRef<str>>(&self, arguments: impl IntoIterator<Item = S>) -> CommandOutput {
        let mut command = self.command(arguments);
        finish(command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the command starts"))
    }

    /// Starts a command that goes on; its number is to be given to [`Self::child`].
    pub(crate) fn spawn<S: AsRef<str>>(
        &mut self,
        arguments: impl IntoIterator<Item = S>,
        out: &str,
    ) -> usize {
        self.launch(self.command(arguments), out)
    }

    /// Starts a program that goes on.
    pub(crate) fn launch(&mut self, mut command: Command, out: &str) -> usize {
        let out = File::options().create(true).append(true).open(self.path(out)).expect("a file of the test");
        let err = out.try_clone().expect("a file of the test");
        let child = command.stdout(out).stderr(err).spawn().expect("the command starts");
        self.children.push(child);
        self.children.len() - 1
    }

    pub(crate) fn child(&self, number: usize) -> Process {
        Process::of(self.children[number].id()).expect("it runs")
    }

    /// Waits for a command that goes on to end.
    pub(crate) fn end(&mut self, number: usize) -> Option<i32> {
        let child = &mut self.children[number];
        let ended = within("the end of a command", || child.try_wait().expect("a child"));
        ended.code()
    }

    pub(crate) fn nodes(&self) -> Vec<NodePlan> {
        self.home().nodes(&self.registry).expect("the files of the nodes")
    }

    /// A file of a node.
    fn seat(&self, node: u32, name: &str) -> PathBuf {
        self.path(&format!("{}/n{node}/{name}", self.cluster))
    }

    pub(crate) fn process(&self, node: u32) -> Option<Process> {
        Process::read(&self.seat(node, "pid")).filter(Process::is_alive)
    }

    /// Starts a node that was killed.
    pub(crate) fn restart(&mut self, node: u32) {
        self.restart_with(node, &[]);
    }

    /// The same, with options of `seedbed node`.
    pub(crate) fn restart_with(&mut self, node: u32, options: &[&str]) {
        let file = self.seat(node, "NODE.toml").display().to_string();
        let number =
            self.spawn(["node", &file].iter().chain(options), &format!("{}/n{node}/log", self.cluster));
        let process = self.child(number);
        fs::write(self.seat(node, "pid"), process.to_string()).expect("a file of the test");
    }

    /// Backs up the running cluster.
    pub(crate) fn back_up(&self) {
        self.succeed(&["backup", self.cluster, "copy.tar"]);
    }

    /// Replaces the whole cluster by its backup, and starts it.
    pub(crate) fn restore(&self) {
        self.succeed(&["down", "--dir", self.cluster]);
        fs::remove_dir_all(self.path(self.cluster)).expect("the cluster's folder");
        self.succeed(&["restore", "copy.tar", self.cluster]);
        self.succeed(&["up", &format!("{}.toml", self.cluster), "--dir", self.cluster, "--detach"]);
    }

    /// What a command prints that must work.
    #[track_caller]
    pub(crate) fn succeed(&self, arguments: &[&str]) -> String {
        let output = self.seedbed(arguments);
        assert_eq!(output.code, Some(0), "{arguments:?}: {output:?}");
        output.out.trim_end().to_owned()
    }

    /// Kills a node with SIGKILL.
    pub(crate) fn kill(&mut self, node: u32) {
        self.end_node(node, Process::kill);
    }

    /// Stops a node gracefully, so that its disk has all that it knows.
    pub(crate) fn stop(&mut self, node: u32) {
        self.end_node(node, Process::ask_to_stop);
    }

    fn end_node(&mut self, node: u32, signal: fn(&Process)) {
        let process = self.process(node).unwrap_or_else(|| panic!("n{node} does not run"));
        signal(&process);
        within(&format!("the end of n{node}"), || {
            // Outside Linux, a child counts as alive until it is buried.
            self.children.iter_mut().for_each(|child| drop(child.try_wait()));
            (!process.is_alive()).then_some(())
        });
        // Those that the test has started itself are its own to bury.
        self.children.iter_mut().for_each(|child| drop(child.try_wait()));
    }

    pub(crate) fn ask(&self, node: u32, path: &str) -> Option<Value> {
        serde_json::from_str(&self.text(node, path)?).ok()
    }

    /// Asks the node that has joined in this folder, with its own token.
    pub(crate) fn ask_joined(&self, folder: &str, path: &str) -> Option<Value> {
        let api = NodePlan::load(&self.path(&format!("{folder}/NODE.toml")), &self.registry).ok()?.file.api;
        let token = self.read(&format!("{folder}/{}", api.token?));
        serde_json::from_str(&read(&api.listen?.to_string(), path, token.trim())?).ok()
    }

    pub(crate) fn text(&self, node: u32, path: &str) -> Option<String> {
        read(&self.api(node)?, path, &self.token())
    }

    /// Waits until these nodes are ready. On a busy machine, `seedbed up` may return before that.
    #[track_caller]
    pub(crate) fn ready(&self, nodes: &[u32]) {
        for node in nodes {
            self.await_readiness(*node, "/readyz", "ready\n");
        }
    }

    /// Waits until a service of a node gives this reason for not being ready.
    #[track_caller]
    pub(crate) fn unready(&self, node: u32, service: &str, reason: &str) {
        self.await_readiness(node, &format!("/readyz?service={service}"), reason);
    }

    #[track_caller]
    pub(crate) fn await_readiness(&self, node: u32, path: &str, expected: &str) {
        within_showing(&format!("{expected:?} from {path} of n{node}"), || {
            let answer = self.any_answer(node, path, REQUEST_LIMIT);
            if answer.contains(expected) { Ok(()) } else { Err(answer) }
        });
    }

    /// The body of an answer with any status, or why there is none.
    fn any_answer(&self, node: u32, path: &str, limit: Duration) -> String {
        let Some(api) = self.api(node) else { return "the node has no HTTP API".into() };
        let request = agent().get(format!("http://{api}{path}")).config();
        let answer = request.http_status_as_error(false).timeout_global(Some(limit)).build().call();
        answer
            .and_then(|mut answer| answer.body_mut().read_to_string())
            .unwrap_or_else(|error| error.to_string())
    }

    /// Prints how each node is, because the folder of a failed test may be out of reach.
    fn describe_nodes(&self) {
        for node in (0..).take_while(|node| self.seat(*node, "NODE.toml").exists()) {
            let state = match self.process(node) {
                Some(_) => self.any_answer(node, "/readyz", EXPLANATION_LIMIT),
                None => "not known to run".into(),
            };
            let log = self.read(&format!("{}/n{node}/log", self.cluster));
            eprintln!(
                "n{node}: {}; its log ends with: {}",
                state.trim_end(),
                log.lines().last().unwrap_or_default()
            );
        }
    }

    pub(crate) fn token(&self) -> String {
        self.read(&format!("{}/token", self.cluster)).trim().to_owned()
    }

    pub(crate) fn api(&self, node: u32) -> Option<String> {
        // Every look at a node needs this, and loading the whole plan is costly.
        let file = fs::read_to_string(self.seat(node, "NODE.toml")).ok()?;
        let mut table = file.lines().skip_while(|line| *line != "[api]");
        let address = table.find_map(|line| line.strip_prefix("listen = "))?;
        Some(address.trim_matches('"').to_owned())
    }

    pub(crate) fn status(&self, node: u32) -> Option<Value> {
        self.ask(node, "/api/v1/status")
    }

    /// Cuts a node off from these, or heals all its cuts if there are none.
    pub(crate) fn cut(&self, node: u32, peers: &[u32]) {
        let cuts: Vec<Value> = peers.iter().map(|peer| json!({ "peer": peer })).collect();
        self.fault(node, &json!({ "heal_all": true, "cut": cuts }));
    }

    /// Gives a node a fault.
    pub(crate) fn fault(&self, node: u32, body: &Value) {
        let url = format!("http://{}/api/v1/faults", self.api(node).expect("an HTTP API"));
        let token = format!("Bearer {}", self.token());
        let request =
            agent().post(url).header("Authorization", token).header("Content-Type", "application/json");
        request.send(body.to_string()).expect("the fault route takes it");
    }

    /// Who leads, and in which term, once all of these agree on it and `is_wanted` says yes.
    pub(crate) fn leader(&self, among: &[u32], is_wanted: impl Fn(u32, u64) -> bool) -> (u32, u64) {
        within("a leader that all agree on", || {
            let views: Vec<Value> = among.iter().filter_map(|node| self.status(*node)).collect();
            let view = |status: &Value| {
                let leader = status["facts"]["leader"].as_str()?.strip_prefix('n')?.parse().ok()?;
                let term = status["facts"]["term"].as_str()?.parse().ok()?;
                Some((leader, term))
            };
            let found: Vec<Option<(u32, u64)>> = views.iter().map(view).collect();
            let (leader, term) = (*found.first()?)?;
            let agree =
                found.len() == among.len() && found.iter().all(|other| *other == Some((leader, term)));
            let leads = |status: &Value| status["node"] == leader && status["role"] == "leader";
            (agree && views.iter().any(leads) && is_wanted(leader, term)).then_some((leader, term))
        })
    }

    /// What all nodes have ever told: by node, in order.
    pub(crate) fn events(&self) -> BTreeMap<u32, Vec<Value>> {
        let mut events = BTreeMap::new();
        for node in self.nodes() {
            let index = *node.file.node;
            let data = format!("{}/n{index}/data", self.cluster);
            let mut lines = self.read(&format!("{data}/events.jsonl.old"));
            lines += &self.read(&format!("{data}/events.jsonl"));
            let told = lines.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
            events.insert(index, told);
        }
        events
    }
}

impl Drop for Fixture {
    fn drop(&mut self) {
        if thread::panicking() {
            self.describe_nodes();
        }
        for child in &mut self.children {
            let _ = child.kill();
            let _ = child.wait();
        }
        end_all(&self.folder);
        if thread::panicking() {
            eprintln!("what is left is in {}", self.folder.display());
        } else {
            let _ = fs::remove_dir_all(&self.folder);
        }
    }
}

fn lock_file(name: &str) -> File {
    File::create(Path::new(env!("CARGO_TARGET_TMPDIR")).join(name)).expect("a file to lock")
}

fn turn_file(number: u8) -> File {
    lock_file(&format!("real.turn-{number}"))
}

/// Waits for a free turn, and returns its number and its locked file. Files also work between processes.
fn take_turn() -> (u8, File) {
    loop {
        for number in 0..TURNS {
            let turn = turn_file(number);
            match turn.try_lock() {
                Ok(()) => return (number, turn),
                Err(TryLockError::WouldBlock) => {}
                Err(TryLockError::Error(error)) => panic!("cannot take a turn: {error}"),
            }
        }
        thread::sleep(LOOK_MAX);
    }
}

/// An address for one cluster, so that no other one takes the ports of a node that is down. The random part keeps the tests
/// of several work trees apart.
fn loopback(turn: u8) -> Ipv4Addr {
    // Other systems have only one such address by default.
    if !cfg!(target_os = "linux") {
        return Ipv4Addr::LOCALHOST;
    }
    let random = RandomState::new().hash_one(turn).to_le_bytes();
    Ipv4Addr::new(127, random[0].max(1), random[1], turn + 1)
}

/// Ends whatever was started with a file of this folder: its name stands in the arguments.
fn end_all(folder: &Path) {
    let Ok(processes) = fs::read_dir("/proc") else { return end_noted(folder) };
    for entry in processes.flatten() {
        let Some(pid) = entry.file_name().to_str().and_then(|name| name.parse().ok()) else { continue };
        let Some(process) = Process::of(pid) else { continue };
        let arguments = fs::read(entry.path().join("cmdline")).unwrap_or_default();
        let mut arguments = arguments.split(|byte| *byte == 0).map(String::from_utf8_lossy);
        let is_ours = |argument: &str| Path::new(argument).starts_with(folder);
        let is_node = arguments.clone().nth(1).is_some_and(|verb| verb == "node");
        // The folder is named by its whole path, which no other process has.
        let home = || fs::read_link(entry.path().join("cwd")).is_ok_and(|cwd| cwd == folder);
        if is_node && (arguments.any(|argument| is_ours(&argument)) || home()) {
            process.kill();
        }
    }
}

/// Without `/proc`, only the nodes that the clusters in this folder have noted can be found.
fn end_noted(folder: &Path) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        Home::at(entry.path()).running().unwrap_or_default().iter().for_each(|(_, process)| process.kill());
    }
}

/// Waits until something is there, and fails if it does not come.
#[track_caller]
pub(crate) fn within<T>(what: &str, mut look: impl FnMut() -> Option<T>) -> T {
    within_showing(what, || look().ok_or("nothing"))
}

/// The same, for a look that tells what it has seen instead. A failure shows the last of that.
#[track_caller]
pub(crate) fn within_showing<T, Seen: Debug>(what: &str, mut look: impl FnMut() -> Result<T, Seen>) -> T {
    let end = Instant::now() + LIMIT;
    let mut pause = LOOK;
    loop {
        match look() {
            Ok(found) => return found,
            Err(seen) => assert!(Instant::now() < end, "waited in vain for {what}; last seen: {seen:?}"),
        }
        thread::sleep(pause);
        pause = LOOK_MAX.min(pause * 2);
    }
}

fn finish(mut child: Child) -> CommandOutput {
    let read = |mut pipe: Box<dyn Read + Send>| {
        thread::spawn(move || {
            let mut text = String::new();
            let _ = pipe.read_to_string(&mut text);
            text
        })
    };
    let out = read(Box::new(child.stdout.take().expect("a pipe")));
    let err = read(Box::new(child.stderr.take().expect("a pipe")));
    let end = Instant::now() + LIMIT;
    let code = loop {
        match child.try_wait().expect("a child") {
            Some(status) => break status.code(),
            None if Instant::now() >= end => {
                let _ = child.kill();
                let _ = child.wait();
                panic!("a command does not end");
            }
            None => thread::sleep(LOOK),
        }
    };
    CommandOutput { code, out: out.join().unwrap_or_default(), err: err.join().unwrap_or_default() }
}

fn read(api: &str, path: &str, token: &str) -> Option<String> {
    let request =
        agent().get(format!("http://{api}{path}")).header("Authorization", format!("Bearer {token}"));
    request.call().ok()?.body_mut().read_to_string().ok()
}

pub(crate) fn agent() -> Agent {
    Agent::config_builder().proxy(None).timeout_global(Some(REQUEST_LIMIT)).build().into()
}
