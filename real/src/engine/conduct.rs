//! One real run, from the first moment to the last.

use std::any::Any;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, TryRecvError, channel};
use std::time::{Duration as Span, Instant};

use seedbed_contract::ready::fingerprint;
use seedbed_contract::{CommandId, Duration, Life, NodeId, Observation, Protocol, Purpose, Subject, Time};
use seedbed_runner::common::panic_places::PanicPlaces;
use seedbed_runner::common::panics::caught;
use seedbed_runner::common::remarks::warn_of_overload;
use seedbed_runner::common::run_failure::{RunFailure, RunGuarantee};
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_runner::execution::conditions::Conditions;
use seedbed_runner::execution::extension::Extension;
use seedbed_runner::execution::no_effect::Evidence;
use seedbed_runner::execution::observer::Observer;
use seedbed_runner::execution::prepared_run::PreparedRun;
use seedbed_runner::plan::left_down;
use seedbed_runner::registry::refuse::CORES_MAX;
use seedbed_runner::scenario::Rule;
use seedbed_sim::DiskModel;
use seedbed_sim::fault::{Action, Schedule};
use seedbed_transport::Limits;
use seedbed_transport::background_errors::jobs_without_thread;
use seedbed_transport::clock::Skew;
use seedbed_transport::host::JobRunner;
use seedbed_transport::host::{ExitReason, Handle};
use seedbed_transport::recording::About;
use seedbed_transport::store::faulty::Settings;
use seedbed_transport::task;

use super::cluster::{Cluster, Due, Phase};
use super::fault_policy::SimulatedNetwork;
use super::lag::Lag;
use super::life::{BeginError, Disk, Lives, is_damage, table};
use super::links::Links;
use super::machine::{FileBudget, OnFailure};
use super::run_clock::RunClock;
use super::streams::Streams;
use super::watcher::{ObservedEvent, Step};
use super::wire::Shape;

/// What is told about a life of a node.
pub(super) struct NodeEvent {
    node: NodeId,
    life: Life,
    at: Instant,
    /// An [`Event`] of the run's protocol: the channel is compiled once for all protocols.
    event: Box<dyn Any + Send>,
}

impl NodeEvent {
    pub(super) fn now<P: Protocol>(node: NodeId, life: Life, event: Event<P>) -> Self {
        Self { node, life, at: Instant::now(), event: Box::new(event) }
    }
}

/// What can happen to a node.
pub(super) enum Event<P: Protocol> {
    /// It lives.
    Up,
    /// This handles its life.
    Begun(Handle<P>, Disk),
    /// It took a step.
    Step(Box<Step<P>>),
    /// The disk has what stands before these.
    Kept(Vec<ObservedEvent<P>>),
    /// A command was answered.
    Answered(CommandId, P::Reply),
    /// Its life is over, and its store is closed.
    Ended(ExitReason),
    /// Its life did not begin.
    NotBegun(BeginError),
    /// A socket or the real disk has failed, in any of its lives.
    MachineFailed(String),
}

/// Runs a scenario at one point with one seed, in real time; stores lie below `scratch`. Its nodes may record to a folder.
pub(crate) fn run<P: Subject>(
    prepared: &PreparedRun<P>,
    jobs: &JobRunner<P>,
    seed: u64,
    scratch: &Path,
    record: Option<(PathBuf, About)>,
) -> RunOutcome {
    let failed = |owed, at, message| Some(RunFailure { owed, at, message });
    let mut play = match RealRun::new(prepared, jobs, seed, scratch) {
        Ok(play) => play,
        Err(error) => {
            let failure = failed(RunGuarantee::Machine, None, error.to_string());
            return RunOutcome { failure, ..RunOutcome::default() };
        }
    };
    play.cluster.lives.record = record;
    if let Err(message) = caught(|| play.play()) {
        play.failure = failed(RunGuarantee::NoPanic, Some(play.cluster.elapsed()), message);
    }
    play.outcome()
}

/// A run under way.
struct RealRun<'a, P: Subject> {
    prepared: &'a PreparedRun<P>,
    cluster: Cluster<P>,
    observer: Observer<P>,
    conditions: Conditions<'a>,
    faults: Schedule,
    news: Receiver<NodeEvent>,
    streams: Streams,
    events: u64,
    healed: Option<Time>,
    failure: Option<RunFailure>,
    panics: PanicPlaces,
    lag: Lag,
    /// The count of the process when this run began.
    jobs_without_thread: u64,
    _files: FileBudget,
}

/// Nodes find each other again sooner than they would in earnest: in a simulation nobody has to. Nor does
/// anybody give up a command or a job there, or a connection whose latency is long.
pub(crate) fn limits(nodes: u32) -> Limits {
    /// Each socket pings. At the usual rate, the sockets of 64 nodes would leave a small machine no time for the protocol.
    const PINGS_PER_SECOND: u64 = 500;
    let sockets = 2 * u64::from(nodes).pow(2);
    Limits {
        ping: Limits::default().ping.max(Duration::from_secs(sockets / PINGS_PER_SECOND)),
        reconnect_min: Duration::from_millis(20),
        reconnect_max: Duration::from_millis(100),
        // All peers call at once, and to repeat their handshakes would only add to the load.
        handshakes_max: 1_024,
        handshake: Duration::from_secs(3_600),
        hello: Duration::from_secs(3_600),
        dead: Duration::from_secs(3_600),
        frame: Duration::from_secs(3_600),
        command: Duration::from_secs(86_400),
        job: Duration::from_secs(86_400),
        ..Limits::default()
    }
}

/// How disks behave: at least as slow as the scenario's.
fn disk(model: &DiskModel) -> Settings {
    Settings {
        write: table(model.write.as_ref()),
        sync: table(model.sync.as_ref()),
        throughput: model.throughput,
        capacity: model.capacity,
        sync_error: model.sync_error,
        seed: 0,
    }
}

/// The threads of all nodes of a run.
fn runtime(panics: PanicPlaces) -> std::io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_multi_thread()
        .on_thread_start(move || panics.watch_this_thread())
        .enable_all()
        .build()
}

/// How long the nodes of the time zero may take to open their stores and to connect.
const FIRST_START_MAX: Span = Span::from_secs(120);

/// How long the threads of a run that is over may take to end.
const SHUTDOWN: Span = Span::from_secs(5);

impl<'a, P: Subject> RealRun<'a, P> {
    fn new(
        prepared: &'a PreparedRun<P>,
        jobs: &JobRunner<P>,
        seed: u64,
        scratch: &Path,
    ) -> std::io::Result<Self> {
        let (plan, mut network) = (&prepared.plan, prepared.plan.setup.network.clone());
        let ((_, keys), (seed, key)) = (plan.first_keys(&plan.script, seed), plan.seed_of_nodes(seed));
        plan.script.message.iter().for_each(|message| network.script(message.rule()));
        let files = FileBudget::reserve(plan.setup.nodes)?;
        let panics = PanicPlaces::default();
        let runtime = runtime(panics.clone())?;
        let folder = (0..).map(|number| scratch.join(format!("run-{number}")));
        let folder = folder.map(|path| (std::fs::create_dir(&path), path));
        let made = |(created, _): &(std::io::Result<()>, _)| {
            !created.as_ref().is_err_and(|error| error.kind() == std::io::ErrorKind::AlreadyExists)
        };
        let Some((created, folder)) = folder.into_iter().find(made) else {
            return Err(std::io::ErrorKind::AlreadyExists.into());
        };
        created?;
        let (nodes, names) = (plan.setup.nodes, plan.setup.names.clone());
        let shapes = Shape::of_all(&network, nodes);
        let (tell, news) = channel();
        let failures = tell.clone();
        let on_failure: OnFailure = Arc::new(move |node, message| {
            // The run may be over.
            let _ = failures.send(NodeEvent::now::<P>(node, Life(0), Event::MachineFailed(message)));
        });
        let links = runtime.block_on(Links::new(nodes, &shapes, on_failure.clone()))?;
        let config = prepared.config_of(seed);
        let config = P::config_for_real_engine(&config).map_or(config, Arc::new);
        let initial_log = prepared.initial_log().iter().map(postcard::to_vec).collect::<Result<_, _>>();
        let initial_log = initial_log.map_err(std::io::Error::other)?;
        let lag = Lag::watch(&runtime);
        let lives = Lives {
            runtime,
            folder,
            record: None,
            config: config.clone(),
            policies: prepared.description.policies(),
            initial_log,
            keys: keys.clone(),
            key,
            clock: RunClock::default(),
            unconnected: tokio::sync::watch::Sender::new(0),
            network: SimulatedNetwork::new(network, shapes),
            hints: plan.setup.hints,
            links,
            news: tell,
            on_failure,
            limits: limits(nodes),
            services: jobs.clone(),
            // What a file says is checked; what a protocol says of its nodes may be more than there are
            // threads for.
            cores: plan.setup.cpus.iter().map(|cpu| cpu.cores.min(CORES_MAX) as usize).collect(),
            packs_blobs: P::PACKS_BLOBS
                && super::blobs::can_pack(&plan.generators, &plan.real_disk())
                && plan.leave_down.is_none(),
            disk: disk(&plan.real_disk()),
        };
        let skew = |node| {
            let clock = plan.setup.clocks.clock(&keys, NodeId(node)).unwrap_or_default();
            Skew { wall: clock.skew, drift_ppb: clock.drift_ppb }
        };
        Ok(Self {
            prepared,
            cluster: Cluster::new(lives, names, (0..nodes).map(skew).collect()),
            observer: Observer::of_run(prepared, &config, &keys),
            conditions: Conditions::new(plan),
            faults: Schedule::new(plan.generators_of(&keys, plan.duration), &keys),
            news,
            streams: Streams::default(),
            events: 0,
            healed: None,
            failure: None,
            panics,
            lag,
            jobs_without_thread: jobs_without_thread(),
            _files: files,
        })
    }

    fn play(&mut self) {
        let plan = &self.prepared.plan;
        self.start();
        let healing = Time::ZERO + plan.duration;
        let warmup = Time::ZERO + plan.warmup;
        let (before, after): (Vec<Time>, Vec<Time>) =
            self.conditions.beginnings().into_iter().partition(|from| *from < warmup);
        for from in before {
            self.until(from + Duration::from_nanos(1));
            self.look();
        }
        if !plan.warmup.is_zero() {
            self.until(warmup);
            self.observer.warm_up(&self.cluster, self.cluster.traffic(), self.cluster.tally);
        }
        for from in after.into_iter().filter(|from| *from < healing) {
            self.until(from + Duration::from_nanos(1));
            self.look();
        }
        self.until(healing);
        if plan.is_open_ended {
            self.extend(healing);
        }
        if !plan.heal.is_zero() && self.failure.is_none() {
            let now = self.cluster.elapsed();
            self.healed = Some(now);
            self.faults.clear();
            let down = left_down(plan.leave_down.as_ref(), &self.cluster, &self.cluster.lives.keys);
            self.cluster.heal(&down, &mut self.observer);
            self.observer.observe(Observation::Healed, &self.cluster);
            self.conditions.heal(now);
            self.look();
            self.until(now + plan.heal);
        }
        // The protocol has had no chance to reach the state that the final checks expect.
        if self.failure.as_ref().is_some_and(|failure| failure.owed == RunGuarantee::Machine) {
            // Probes still complete their metrics.
            let violated = self.observer.findings.violated.clone();
            let violations = self.observer.findings.violations.clone();
            self.observer.observe(Observation::End, &self.cluster);
            self.observer.findings.violated = violated;
            self.observer.findings.violations = violations;
            return;
        }
        self.conditions.end(&self.observer.probe, &self.cluster, &mut self.observer.findings);
        self.observer.observe(Observation::End, &self.cluster);
    }

    /// Continues after the duration while the finite workloads are not done.
    fn extend(&mut self, mut now: Time) {
        let mut extension = Extension::default();
        // This engine does not see when the jobs of its nodes will end.
        while self.failure.is_none()
            && let Some(next) =
                extension.next_look(now, Time::ZERO, self.prepared, &mut self.observer, &self.cluster)
        {
            self.until(next);
            now = next;
        }
    }

    /// Nodes begin their first lives when the scenario says so.
    fn start(&mut self) {
        let setup = &self.prepared.plan.setup;
        let roll = self.cluster.lives.keys.roll(Purpose::Layout).clone();
        for node in 0..setup.nodes {
            let delay =
                setup.start.as_ref().map_or(0, |distribution| distribution.draw(roll.at(u64::from(node), 1)));
            self.cluster.plan_start(NodeId(node), Time(delay));
        }
        while self.faults.next() == Time::ZERO {
            self.strike();
        }
        let waiting_since = Instant::now();
        self.connect_first_nodes(waiting_since + FIRST_START_MAX);
        self.cluster.start_clock(waiting_since.elapsed());
        // A slow start is in no figure, so it is no overload.
        self.lag.restart();
        self.cluster.lives.links.forget_slow_handshakes();
    }

    /// Starts the nodes of the time zero, and waits until they are connected. In a simulation, that takes no time. So the clock stands
    /// still meanwhile: otherwise, the first commands would find no node, and the wait would count in the figures.
    fn connect_first_nodes(&mut self, deadline: Instant) {
        while self.cluster.next() == Time::ZERO {
            self.do_next_of_agenda();
        }
        while self.cluster.has_starting_node() && self.failure.is_none() {
            let left = deadline.checked_duration_since(Instant::now());
            match left.and_then(|left| self.news.recv_timeout(left).ok()) {
                Some(news) => self.take(news),
                None => self
                    .fail(RunGuarantee::Machine, format!("a node did not start within {FIRST_START_MAX:?}")),
            }
        }
    }

    /// Begins the next fault, or ends one.
    fn strike(&mut self) {
        for action in self.faults.pop_for_engine(&self.cluster, &self.cluster.lives.keys) {
            let disturbance = if let Action::Disturb { number, .. } = action { Some(number) } else { None };
            self.cluster.act(action, &mut self.observer);
            if let Some(number) = disturbance {
                let healing = self.prepared.plan.latest_healing();
                self.cluster.network.with(|network| network.plan_end_of_fault(number, &self.faults, healing));
            }
        }
    }

    fn look(&mut self) {
        self.observer.drain_ended_requests(Some(&self.cluster));
        self.conditions.look(&self.observer.probe, &self.cluster);
    }

    /// Continues until `limit`, or until it cannot.
    fn until(&mut self, limit: Time) {
        while self.failure.is_none() {
            // What has happened is known before anything new is done.
            match self.news.try_recv() {
                Ok(news) => {
                    self.take(news);
                    continue;
                }
                Err(TryRecvError::Empty | TryRecvError::Disconnected) => {}
            }
            self.cluster.advance(Instant::now());
            let now = self.cluster.elapsed();
            let clients = self.observer.next_of_clients();
            let next = self.faults.next().min(self.cluster.next()).min(clients);
            if next < limit && next <= now {
                self.act(clients);
                self.look();
            } else if now >= limit {
                return;
            } else {
                let left = Span::from_nanos(next.min(limit).since(now).as_nanos());
                match self.news.recv_timeout(left) {
                    Ok(news) => self.take(news),
                    Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => {}
                }
            }
        }
    }

    /// Does what is due: faults strike first, then clients act, as in a simulation.
    fn act(&mut self, clients: Time) {
        self.count();
        let now = self.cluster.elapsed();
        if self.faults.next() <= now {
            self.strike();
        } else if clients <= now {
            self.observer.let_clients_act(&self.prepared.loads, &mut self.cluster);
        } else {
            self.do_next_of_agenda();
        }
    }

    fn do_next_of_agenda(&mut self) {
        match self.cluster.pop() {
            Some(Due::Start(node)) => self.cluster.start(node, &mut self.observer),
            Some(Due::Restart(node)) => self.cluster.begin_life(node),
            Some(Due::Command { node, id, command }) => self.command(node, id, command),
            None => {}
        }
    }

    /// A command reaches its node.
    fn command(&mut self, node: NodeId, id: CommandId, command: P::Command) {
        let lives = &self.cluster.lives;
        if let Some(Phase::Up { life, handle, .. }) =
            self.cluster.members.get(node.0 as usize).map(|member| &member.phase)
        {
            let (life, handle, news): (_, _, Sender<NodeEvent>) = (*life, handle.clone(), lives.news.clone());
            let takes_all_replies = self.observer.is_of_client_with_memory(id);
            self.streams.sent(node, fingerprint(&command), id);
            let _inside = lives.runtime.enter();
            task::spawn(async move {
                // Without an answer its client times out.
                if let Ok(reply) = handle.command(command).await
                    && !takes_all_replies
                {
                    let _ = news.send(NodeEvent::now::<P>(node, life, Event::Answered(id, reply)));
                }
            });
        } else {
            self.observer.refused(&lives.keys, id, self.cluster.elapsed());
        }
    }

    fn take(&mut self, news: NodeEvent) {
        self.count();
        let NodeEvent { node, life, at, event } = news;
        self.lag.note_backlog(at.elapsed());
        self.cluster.advance(at);
        let Ok(event) = event.downcast::<Event<P>>() else { return };
        match *event {
            Event::Up => {
                self.streams.restart(node);
                self.cluster.up(node, life);
                self.observer.observe(Observation::Up { node, life }, &self.cluster);
                self.cluster.members[node.0 as usize].disk_view.is_replaced = false;
            }
            Event::Begun(handle, disk) => self.cluster.begun(node, life, handle, disk, &mut self.observer),
            Event::Step(step) if self.cluster.lives(node, life) => self.step(node, at, *step),
            Event::Kept(told) if self.cluster.lives(node, life) => self.tell(node, told),
            // It comes from a life that is over.
            Event::Step(_) | Event::Kept(_) => {}
            Event::Answered(id, reply) => {
                let now = seedbed_contract::View::<P>::now(&self.cluster);
                self.observer.replied(&self.cluster.lives.keys, id, &reply, now);
            }
            Event::Ended(mut end) => {
                if let ExitReason::Panicked(message) = &mut end {
                    *message = self.panics.with_place(message);
                }
                if self.cluster.ended(node, &mut self.observer) {
                    match self.cluster.trouble(node, &end) {
                        None => self.cluster.tally.halts += 1,
                        Some(message) => {
                            let is_panic = matches!(end, ExitReason::Panicked(_));
                            let owed = if is_panic { RunGuarantee::NoPanic } else { RunGuarantee::Machine };
                            self.fail(owed, format!("{node}: {message}"));
                        }
                    }
                }
            }
            Event::NotBegun(BeginError::Store(error)) if is_damage(&error) => {
                self.cluster.tally.halts += 1;
                self.cluster.ended(node, &mut self.observer);
            }
            Event::NotBegun(BeginError::Store(error)) => {
                self.fail(RunGuarantee::Machine, format!("{node}: {error}"));
            }
            Event::NotBegun(BeginError::Machine(message)) | Event::MachineFailed(message) => {
                self.fail(RunGuarantee::Machine, format!("{node}: {message}"));
            }
        }
        self.look();
    }

    fn step(&mut self, node: NodeId, at: Instant, step: Step<P>) {
        let Step { state, clock, is_message, command, blobs, told } = step;
        self.cluster.delivered += u64::from(is_message);
        self.tell(node, command.into_iter().collect());
        let now = self.cluster.lives.clock.time_of(at);
        let member = &mut self.cluster.members[node.0 as usize];
        (member.state, member.clock) = (Some(state), (clock, now));
        blobs.into_iter().for_each(|change| member.disk_view.apply(change));
        self.observer.read_meters(node, &self.cluster);
        self.tell(node, told);
    }

    fn tell(&mut self, node: NodeId, all: Vec<ObservedEvent<P>>) {
        for told in &all {
            let what = match told {
                ObservedEvent::Notice(notice) => Observation::Notice { node, notice },
                ObservedEvent::Sent { to, message, kind } => {
                    self.observer.set_next_kind(|| *kind);
                    self.cluster.sent += 1;
                    Observation::Sent { from: node, to: *to, message }
                }
                ObservedEvent::Command(own, command) => {
                    let id = self.streams.arrived(node, fingerprint(command), *own);
                    self.observer.tell_sender(&self.cluster.lives.keys, id, command, &self.cluster);
                    Observation::Command { node, id, command }
                }
                ObservedEvent::Reply(own, reply) => {
                    let id = self.streams.id_of(node, *own);
                    if self.observer.is_of_client_with_memory(id) {
                        self.observer.replied(&self.cluster.lives.keys, id, reply, self.cluster.elapsed());
                    }
                    Observation::Reply { node, id, reply }
                }
            };
            self.observer.observe(what, &self.cluster);
        }
    }

    fn count(&mut self) {
        self.events += 1;
        let events_max = self.prepared.plan.events_max;
        if self.events > events_max {
            let message = format!(
                "the run was ended after {events_max} events: raise `run.events_max` if it needs more"
            );
            self.fail(RunGuarantee::BoundedRun, message);
        }
    }

    fn fail(&mut self, owed: RunGuarantee, message: String) {
        let at = Some(self.cluster.elapsed());
        self.failure.get_or_insert(RunFailure { owed, at, message });
    }

    /// The sign that this machine has not kept up, if there is one.
    fn overload(&self) -> Option<String> {
        if jobs_without_thread() > self.jobs_without_thread {
            return Some("the system gave no thread for a job (see `ulimit -u`)".into());
        }
        self.cluster.lives.links.overload().or_else(|| self.lag.overload())
    }

    fn outcome(mut self) -> RunOutcome {
        let overload = self.overload();
        self.cluster.kill_all();
        let end = self.cluster.elapsed();
        let (traffic, tally) = (self.cluster.traffic(), self.cluster.tally);
        let messages = self.cluster.lives.network.with(|network| network.applied_rules().to_vec());
        let evidence = Evidence {
            generators: self.faults.impacts(),
            messages: &messages,
            sent: traffic.sent,
            usage: None,
        };
        let unused = self.prepared.plan.unused(&evidence, &self.observer);
        let Cluster { lives: Lives { runtime, folder, .. }, trace, .. } = self.cluster;
        runtime.shutdown_timeout(SHUTDOWN);
        // Whoever cannot remove it will find it among the temporary files.
        let _ = std::fs::remove_dir_all(folder);
        let RunOutcome { mut findings, requests, failure: undecided, .. } =
            self.observer.finish(end, traffic, tally);
        for unused in unused {
            unused.note(&mut findings);
        }
        // Nobody has counted them.
        findings.numbers.remove("records_lost");
        let broken = self.conditions.finish(self.failure.is_none());
        let failure = self.failure.or(undecided);
        let mut outcome = RunOutcome {
            digest: None,
            findings,
            requests,
            broken,
            faults: trace,
            healed: self.healed,
            end,
            failure,
        };
        if let Some(sign) = overload {
            let message =
                format!("this machine is overloaded: {sign}. Use fewer nodes or jobs, or an optimised build");
            note_overload(&mut outcome, &self.prepared.plan.rules, message);
        }
        outcome
    }
}

/// Warns of an overload, and takes back the violations that it may have caused.
pub(crate) fn note_overload(outcome: &mut RunOutcome, rules: &[Rule], message: String) {
    warn_of_overload(&mut outcome.findings, message.clone());
    // A condition may depend on timing, but a safety property must hold on a slow machine, too.
    let before = outcome.broken.len();
    outcome
        .broken
        .retain(|violation| !matches!(rules[violation.rule], Rule::Always(..) | Rule::Eventually(..)));
    if outcome.broken.len() < before {
        outcome.failure.get_or_insert(RunFailure { owed: RunGuarantee::Machine, at: None, message });
    }
}
