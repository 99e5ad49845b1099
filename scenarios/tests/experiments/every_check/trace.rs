//! The observations of a correct run, which a test can falsify before it shows them to a probe.

use std::collections::BTreeSet;
use std::sync::Arc;

use seedbed_contract::settings::Setting;
use seedbed_contract::*;
use seedbed_runner::format::Document;
use seedbed_sim::distribution::Distribution;
use seedbed_sim::fault::Action;
use seedbed_sim::network::{Link, Network};
use seedbed_sim::{Down, JobRunner, Loss, Setup, Watch, World};

/// The names of violated checks.
pub(super) type Violated = BTreeSet<String>;

/// Makes commands, as [`Subject::command`] does.
pub(super) type Commands<P> =
    fn(&<P as Subject>::Load, Turn, &mut Dice<'_>) -> Option<<P as Protocol>::Command>;

/// An [`Observation`] that owns its parts.
#[derive(Clone)]
pub(super) enum Event<P: Subject> {
    Sent(NodeId, P::Message),
    Notice(P::Notice),
    Command(CommandId, P::Command),
    Reply(CommandId, P::Reply),
    Up(Life),
    Down,
    End,
}

/// An event at a node, with the system at that moment.
#[derive(Clone)]
pub(super) struct Moment<P: Subject> {
    pub(super) node: NodeId,
    pub(super) event: Event<P>,
    pub(super) states: Vec<Option<Arc<P>>>,
    /// What all disks are said to have of any blob.
    pub(super) blobs: BlobState,
    clocks: Vec<Time>,
    now: Time,
}

impl<P: Subject> View<P> for Moment<P> {
    fn now(&self) -> Time {
        self.now
    }
    fn nodes(&self) -> u32 {
        self.states.len() as u32
    }
    fn state(&self, node: NodeId) -> Option<&P> {
        self.states.get(node.0 as usize)?.as_deref()
    }
    fn clock(&self, node: NodeId) -> Time {
        self.clocks[node.0 as usize]
    }
    fn linked(&self, _: NodeId, _: NodeId) -> bool {
        true
    }
    fn blob(&self, _: NodeId, _: BlobId) -> Option<BlobState> {
        Some(self.blobs)
    }
}

/// A run with commands at even intervals.
#[derive(Clone, Copy)]
pub(super) struct Script {
    pub(super) params: &'static str,
    pub(super) load: &'static str,
    pub(super) nodes: u32,
    pub(super) seed: u64,
    pub(super) commands: u64,
    pub(super) interval: Duration,
    /// The command before which all nodes restart.
    pub(super) restart: Option<u64>,
}

pub(super) const SCRIPT: Script = Script {
    params: "",
    load: "",
    nodes: 3,
    seed: 0,
    commands: 12,
    interval: Duration::from_millis(100),
    restart: None,
};

/// The time that nodes get after each start, and before the end.
const SETTLING: Duration = Duration::from_secs(1);

/// All moments of a run.
pub(super) struct Trace<P: Subject> {
    pub(super) config: Arc<P::Config>,
    pub(super) moments: Vec<Moment<P>>,
    /// The records with which node 0 last started.
    pub(super) log: Vec<P::Record>,
}

fn settings<S: Setting + Default>(text: &str) -> S {
    if text.is_empty() {
        return S::default();
    }
    Document::parse("settings", text).expect("TOML").read().unwrap_or_else(|report| panic!("{report}"))
}

impl<P: Subject> Trace<P> {
    /// Records a run, which must violate nothing.
    pub(super) fn of(script: Script) -> Self {
        Self::with_commands(script, P::command)
    }

    /// The same with other commands than those of simulated clients.
    pub(super) fn with_commands(script: Script, commands: Commands<P>) -> Self {
        let config = Arc::new(P::config(&settings(script.params), script.nodes).expect("valid parameters"));
        let mut load = settings(script.load);
        P::supply_shared(&mut load, &|name: &str| Err(format!("no file {name}")))
            .expect("a load without files");
        P::fit(&mut load, &config);
        let latency = Distribution::uniform(Duration::from_millis(1), Duration::from_millis(5)).unwrap();
        let network = Network::uniform(Link::new(latency));
        let setup = Setup { nodes: script.nodes, seed: script.seed, network, ..Setup::default() };
        let mut world = World::<P>::new(config.clone(), setup, JobRunner::registered());
        let mut trace = Self { config, moments: Vec::new(), log: Vec::new() };
        world.start(&mut trace);
        world.run_until(world.now() + SETTLING, &mut trace);
        for number in 0..script.commands {
            if script.restart == Some(number) {
                for node in (0..script.nodes).map(NodeId) {
                    world.act(Action::Crash { node, loss: Loss::Unsynced }, &mut trace);
                }
                world.heal(&mut trace);
                world.run_until(world.now() + SETTLING, &mut trace);
            }
            let turn = Turn { number, client: 0, nth: number };
            let command =
                commands(&load, turn, &mut Dice::new(world.keys(), NodeId(script.nodes), Life(0), number));
            if let Some(command) = command {
                world.command(world.now(), NodeId(0), CommandId(number), command);
            }
            world.run_until(world.now() + script.interval, &mut trace);
        }
        world.run_until(world.now() + SETTLING, &mut trace);
        trace.push(&world, NodeId(0), Event::End);
        assert_eq!(trace.judge(&trace.moments), Violated::new(), "{}", P::ABOUT);
        trace
    }

    /// What a new probe makes of some moments.
    pub(super) fn judge<'m>(&self, moments: impl IntoIterator<Item = &'m Moment<P>>) -> Violated {
        let mut probe = P::Probe::new(&self.config, self.moments[0].nodes());
        let mut findings = Findings::of(Declared { metrics: P::metrics(), checks: P::checks() });
        for moment in moments {
            let node = moment.node;
            let what = match &moment.event {
                Event::Sent(to, message) => Observation::Sent { from: node, to: *to, message },
                Event::Notice(notice) => Observation::Notice { node, notice },
                Event::Command(id, command) => Observation::Command { node, id: *id, command },
                Event::Reply(id, reply) => Observation::Reply { node, id: *id, reply },
                Event::Up(life) => Observation::Up { node, life: *life },
                Event::Down => Observation::Down { node },
                Event::End => Observation::End,
            };
            probe.observe(what, moment, &mut findings);
        }
        findings.violated.into_keys().map(String::from).collect()
    }

    /// Judges the run with a change to each moment.
    pub(super) fn falsified(&self, change: impl FnMut(&mut Moment<P>)) -> Violated {
        let mut moments = self.moments.clone();
        moments.iter_mut().for_each(change);
        self.judge(&moments)
    }

    /// Judges the run as if each event had happened twice.
    pub(super) fn doubled(&self) -> Violated {
        self.judge(self.before_end().flat_map(|moment| [moment, moment]))
    }

    /// Judges the run as if it had then run backwards.
    pub(super) fn undone(&self) -> Violated {
        self.judge(self.before_end().chain(self.before_end().rev()))
    }

    /// Judges the run as if its nodes had then forgotten everything, and gone through another one.
    pub(super) fn followed_by(&self, other: &Self) -> Violated {
        self.judge(self.before_end().chain(&other.moments))
    }

    /// Judges the run as if all nodes had stayed in the states of one moment.
    pub(super) fn frozen(&self, at: &Moment<P>) -> Violated {
        self.falsified(|moment| moment.states.clone_from(&at.states))
    }

    /// Judges the run as if it had ended in the states of an earlier moment.
    pub(super) fn rolled_back(&self, to: &Moment<P>) -> Violated {
        self.judge(self.before_end().chain([&Moment { event: Event::End, ..to.clone() }]))
    }

    /// The moment before a command is handled.
    pub(super) fn before_command(&self, number: u64) -> &Moment<P> {
        self.moments
            .iter()
            .find(|moment| matches!(moment.event, Event::Command(id, _) if id.0 == number))
            .expect("the command")
    }

    fn before_end(&self) -> impl DoubleEndedIterator<Item = &Moment<P>> {
        self.moments[..self.moments.len() - 1].iter()
    }

    fn push(&mut self, view: &dyn View<P>, node: NodeId, event: Event<P>) {
        let nodes = (0..view.nodes()).map(NodeId);
        let states = nodes.clone().map(|node| view.state(node).cloned().map(Arc::new)).collect();
        let clocks = nodes.map(|node| view.clock(node)).collect();
        self.moments.push(Moment { node, event, states, blobs: BlobState::Intact, clocks, now: view.now() });
    }
}

impl<P: Subject> Watch<P> for Trace<P> {
    fn step(&mut self, _: &World<P>, node: NodeId, input: &InputOf<P>) {
        if let (NodeId(0), Input::Start { log }) = (node, input) {
            self.log.clone_from(log);
        }
    }
    fn sent(&mut self, world: &World<P>, from: NodeId, to: NodeId, _: u64, message: &P::Message) {
        self.push(world, from, Event::Sent(to, message.clone()));
    }
    fn notice(&mut self, world: &World<P>, node: NodeId, notice: &P::Notice) {
        self.push(world, node, Event::Notice(notice.clone()));
    }
    fn command(&mut self, world: &World<P>, node: NodeId, id: CommandId, command: &P::Command) {
        self.push(world, node, Event::Command(id, command.clone()));
    }
    fn reply(&mut self, world: &World<P>, node: NodeId, id: CommandId, reply: &P::Reply) {
        self.push(world, node, Event::Reply(id, reply.clone()));
    }
    fn up(&mut self, world: &World<P>, node: NodeId, life: Life) {
        self.push(world, node, Event::Up(life));
    }
    fn down(&mut self, world: &World<P>, node: NodeId, _: Down) {
        self.push(world, node, Event::Down);
    }
}
