//! A simulated cluster that is run like a deployed one: its replicas are told their members and their connections.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seedbed_contract::{
    CommandId, Context, Duration, Embeds, InputOf, Members, Never, NodeId, Occasion, Protocol, Subject, Tag,
    Time, View,
};
use seedbed_core_documents::Store;
use seedbed_core_documents::replica::{
    Command, Config, Message, Notice, Parameters, Record, Replica, Reply, Timer,
};
use seedbed_sim::fault::Action;
use seedbed_sim::{JobRunner, Loss, Watch, World};
use serde::Serialize;

use crate::ground::{cut, ms, setup};

/// Stands in for the 10,000 deletions that a collection remembers.
pub(crate) const DELETIONS_MAX: u32 = 6;
const NODES_MAX: u32 = 5;

thread_local! {
    /// The version of each node's program. All members read the lowest one.
    static PROGRAMS: Cell<[u16; NODES_MAX as usize]> = const { Cell::new([Replica::VERSION; NODES_MAX as usize]) };
}

/// Replaces the program of a node in this thread's clusters. The node must be down.
pub(crate) fn install(node: u32, version: u16) {
    let mut programs = PROGRAMS.get();
    programs[node as usize] = version;
    PROGRAMS.set(programs);
}

#[derive(Clone)]
pub(crate) struct Cluster {
    world: World<Forgetful>,
    replies: Replies,
    commands: u64,
    /// For each node that runs, the members that it knows.
    running: BTreeMap<u32, Vec<u32>>,
    connected: BTreeSet<(u32, u32)>,
}

impl Cluster {
    /// No node runs yet.
    pub(crate) fn new(seed: u64) -> Self {
        Self::with(seed, Parameters::default(), 4, 4)
    }

    /// The configuration names only the first nodes. The others join.
    pub(crate) fn with(seed: u64, parameters: Parameters, original: u32, nodes: u32) -> Self {
        (0..NODES_MAX).for_each(|node| install(node, Replica::VERSION));
        // As in the built-in clusters `documents` and `cloud`.
        let parameters = Parameters { collections: Vec::new(), ..parameters };
        let config = Arc::new(Replica::config(&parameters, original).unwrap());
        let mut world = World::new(config, setup(nodes, seed), JobRunner::none());
        for one in 0..nodes {
            (0..nodes).for_each(|other| world.act(cut(number(one, other), &[one], &[other]), &mut ()));
        }
        world.start(&mut ());
        let (running, connected) = (BTreeMap::new(), BTreeSet::new());
        let mut cluster = Self { world, replies: Replies::default(), commands: 0, running, connected };
        cluster.run_for(ms(1));
        (0..nodes).for_each(|node| cluster.kill(node));
        cluster
    }

    /// All nodes run, and none reaches another.
    pub(crate) fn isolated(seed: u64, parameters: Parameters, nodes: u32) -> Self {
        let mut cluster = Self::with(seed, parameters, nodes, nodes);
        (0..nodes).for_each(|node| cluster.start(node, &Vec::from_iter(0..nodes)));
        // They hold writes for a second.
        cluster.run_for(ms(1_100));
        cluster
    }

    pub(crate) fn act(&mut self, action: Action) {
        self.world.act(action, &mut ());
    }

    pub(crate) fn is_running(&self, node: u32) -> bool {
        self.running.contains_key(&node)
    }

    /// Lets messages pass among these nodes alone. No replica is told of that, so it begins no session.
    pub(crate) fn let_pass(&mut self, nodes: &[u32]) {
        for (one, other) in
            (0..self.world.nodes()).flat_map(|one| (0..NODES_MAX).map(move |other| (one, other)))
        {
            self.act(Action::Calm { number: number(one, other) });
            if other < self.world.nodes() && !(nodes.contains(&one) && nodes.contains(&other)) {
                self.act(cut(number(one, other), &[one], &[other]));
            }
        }
    }

    /// Cuts all links, and tells no replica.
    pub(crate) fn cut_silently(&mut self) {
        self.connected.clear();
        self.let_pass(&[]);
    }

    pub(crate) fn run_for(&mut self, time: Duration) {
        self.world.run_until(self.world.now() + time, &mut self.replies);
    }

    pub(crate) fn start(&mut self, node: u32, members: &[u32]) {
        self.world.act(Action::Restart { node: NodeId(node) }, &mut ());
        self.tell_members(node, members);
    }

    pub(crate) fn kill(&mut self, node: u32) {
        self.crash(node, Loss::Unsynced);
    }

    /// Kills a node, and destroys its disk.
    pub(crate) fn wipe(&mut self, node: u32) {
        self.crash(node, Loss::Everything);
    }

    fn crash(&mut self, node: u32, loss: Loss) {
        self.isolate(node);
        self.world.act(Action::Crash { node: NodeId(node), loss }, &mut ());
        self.running.remove(&node);
    }

    pub(crate) fn tell_members(&mut self, node: u32, members: &[u32]) {
        let told =
            Members { epoch: 1, voters: members.iter().copied().map(NodeId).collect(), others: Arc::new([]) };
        self.world.members(self.world.now(), NodeId(node), told);
        self.running.insert(node, members.to_vec());
    }

    /// Does nothing unless both run, and take each other for members.
    pub(crate) fn connect(&mut self, one: u32, other: u32) {
        let knows = |node, member| self.running.get(&node).is_some_and(|members| members.contains(&member));
        if one == other || !knows(one, other) || !knows(other, one) {
            return;
        }
        for (from, to) in [(one, other), (other, one)] {
            if self.connected.insert((from, to)) {
                self.world.act(Action::Calm { number: number(from, to) }, &mut ());
                self.world.link_hint(self.world.now(), NodeId(from), NodeId(to), true);
            }
        }
    }

    pub(crate) fn connect_all(&mut self) {
        (0..self.world.nodes()).for_each(|one| (0..one).for_each(|other| self.connect(one, other)));
    }

    pub(crate) fn isolate(&mut self, node: u32) {
        for (from, to) in self.connected.extract_if(.., |(from, to)| *from == node || *to == node) {
            self.world.act(cut(number(from, to), &[from], &[to]), &mut ());
            self.world.link_hint(self.world.now(), NodeId(from), NodeId(to), false);
        }
    }

    /// Lets the pushes of an isolated node through for a moment, and no answer.
    pub(crate) fn leak(&mut self, from: u32, to: u32) {
        self.world.act(Action::Calm { number: number(from, to) }, &mut ());
        self.run_for(ms(10));
        self.world.act(cut(number(from, to), &[from], &[to]), &mut ());
    }

    /// Returns at the moment of the answer.
    pub(crate) fn ask(&mut self, node: u32, command: Command) -> Reply {
        let id = self.send(node, command);
        self.await_reply(id)
    }

    pub(crate) fn send(&mut self, node: u32, command: Command) -> CommandId {
        self.commands += 1;
        self.world.command(self.world.now(), NodeId(node), CommandId(self.commands), command);
        CommandId(self.commands)
    }

    pub(crate) fn await_reply(&mut self, id: CommandId) -> Reply {
        let deadline = self.world.now() + ms(30_000);
        while !self.replies.0.contains_key(&id) {
            assert!(self.world.advance(deadline, &mut self.replies), "no answer");
        }
        self.replies.0.remove(&id).unwrap()
    }

    pub(crate) fn now(&self) -> Time {
        self.world.now()
    }

    pub(crate) fn store(&self, node: u32) -> &Store {
        self.replica(node).store()
    }

    pub(crate) fn unready(&self, node: u32) -> Option<String> {
        self.replica(node).unready()
    }

    pub(crate) fn replica(&self, node: u32) -> &Replica {
        &View::state(&self.world, NodeId(node)).expect("the node runs").0
    }
}

/// The number of the fault that cuts a link.
fn number(from: u32, to: u32) -> u64 {
    u64::from(from * NODES_MAX + to)
}

#[derive(Clone, Default)]
struct Replies(BTreeMap<CommandId, Reply>);

impl Watch<Forgetful> for Replies {
    fn reply(&mut self, _: &World<Forgetful>, _: NodeId, id: CommandId, reply: &Reply) {
        self.0.insert(id, reply.clone());
    }
}

/// A replica that remembers only [`DELETIONS_MAX`] deletions.
#[derive(Clone, Serialize)]
struct Forgetful(Replica);

impl Protocol for Forgetful {
    const VERSION: u16 = Replica::VERSION;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Command = Command;
    type Reply = Reply;
    type Record = Record;
    type Notice = Notice;
    type Job = Never;
    type Outcome = Never;

    fn boot(config: &Arc<Config>, me: NodeId) -> Self {
        let mut replica = Replica::boot(config, me);
        replica.limit_deletions(DELETIONS_MAX);
        Self(replica)
    }

    fn start_record(occasion: Occasion) -> Option<Record> {
        Replica::start_record(occasion)
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        let lifted = cx.embed::<Replica>((), |cx| {
            let programs = PROGRAMS.get();
            (cx.program_version, cx.version) = (programs[cx.me.0 as usize], *programs.iter().min().unwrap());
            self.0.step(input, cx);
        });
        for (id, _, reply) in lifted.replies {
            cx.reply(id, reply);
        }
    }
}

impl Embeds<Replica> for Forgetful {
    type Slot = ();

    fn message((): (), message: Message) -> Message {
        message
    }

    fn timer((): (), timer: Timer) -> Timer {
        timer
    }

    fn record((): (), record: Record) -> Record {
        record
    }

    fn job((): (), job: Never) -> Never {
        job
    }

    fn tag((): (), _: Tag) -> Tag {
        Tag(1)
    }
}
