//! A few nodes in one process: messages arrive at once and in order, disks sync at once, and a test decides about
//! everything else.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::{
    Blob, CommandId, Context, Dice, Duration, Effect, EffectOf, Input, Keys, Life, Machine, Moment, NodeId,
    Occasion, Page, Protocol, Tag, Time,
};
use seedbed_core_elections::raft;
use serde::{Deserialize, Serialize};

use crate::{Command, Config, Group, Message, Outcome, Parameters, Record, Timer};

/// Adds numbers up, and remembers in which order they came.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
pub(super) struct List(pub(super) Vec<u64>);

impl Machine for List {
    const VERSION: u16 = 1;
    type Rules = ();
    type Entry = u64;
    type Answer = u64;
    type Query = ();
    type Output = ();

    fn new(_: &Arc<()>) -> Self {
        Self::default()
    }
    fn apply(&mut self, _: Moment, number: &u64, _: &mut Vec<()>) -> u64 {
        self.0.push(*number);
        self.0.iter().sum()
    }
    fn query(&self, (): &(), _: bool) -> Option<u64> {
        Some(self.0.iter().sum())
    }
    /// One number a page.
    fn page(&mut self, place: &[u8]) -> Page {
        let at = place.first().copied().unwrap_or_default();
        let next = self.0.len() > usize::from(at) + 1;
        let bytes = postcard::to_vec(&self.0.get(usize::from(at))).unwrap().into();
        Page { bytes, next: next.then(|| Bytes::from(vec![at + 1])) }
    }
    fn load(&mut self, page: &[u8]) -> bool {
        postcard::from_bytes::<Option<u64>>(page).is_ok_and(|number| {
            self.0.extend(number);
            true
        })
    }
}

pub(super) type Node = Group<List>;
pub(super) type Sent = Message<u64, (), u64>;
pub(super) type DiskContent = Vec<(Tag, Record<u64>)>;

/// A node with its disk.
pub(super) struct Place {
    pub(super) node: Option<Node>,
    pub(super) disk: DiskContent,
    /// While it is full, it refuses records and what should follow on them.
    pub(super) is_full: bool,
    life: u32,
    steps: u64,
}

pub(super) struct Network {
    pub(super) nodes: Vec<Place>,
    pub(super) queue: VecDeque<(NodeId, NodeId, Sent, Option<Blob>)>,
    /// Messages from or to these nodes are lost.
    pub(super) cut: Vec<NodeId>,
    pub(super) replies: Vec<(u64, Outcome<u64>)>,
    config: Arc<Config<()>>,
    now: Time,
    commands: u64,
}

/// Parameters with which no entry waits for a timer.
pub(super) fn at_once() -> Parameters {
    Parameters { linger: Duration::ZERO, ..Parameters::default() }
}

impl Network {
    pub(super) fn new(nodes: u32) -> Self {
        Self::with(nodes, at_once())
    }

    pub(super) fn with(nodes: u32, parameters: Parameters) -> Self {
        Self::with_first_voters(nodes, nodes, parameters)
    }

    /// The log begins with `voters` of the nodes.
    pub(super) fn with_first_voters(nodes: u32, voters: u32, parameters: Parameters) -> Self {
        let place = || Place { node: None, disk: Vec::new(), is_full: false, life: 0, steps: 0 };
        let mut network = Self {
            nodes: (0..nodes).map(|_| place()).collect(),
            queue: VecDeque::new(),
            cut: Vec::new(),
            replies: Vec::new(),
            config: Arc::new(Config::new(&parameters, voters, ()).unwrap()),
            now: Time(1 << 40),
            commands: 0,
        };
        (0..nodes).for_each(|node| network.start(node));
        network.run();
        network
    }

    /// Three nodes without a leader. Node 0 led, and has written 7, which the others have not received.
    pub(super) fn with_an_unsent_entry() -> Self {
        let mut network = Self::new(3);
        network.campaign(0);
        network.cut = vec![NodeId(1), NodeId(2)];
        network.write(0, 7);
        network.depose(0);
        network.cut.clear();
        network
    }

    pub(super) fn start(&mut self, node: u32) {
        self.start_on(node, Occasion::default());
    }

    pub(super) fn start_on(&mut self, node: u32, occasion: Occasion) {
        let place = &mut self.nodes[node as usize];
        place.node = Some(Group::boot(&self.config, NodeId(node)));
        place.life += 1;
        let log = place.disk.iter().map(|(_, record)| record.clone());
        let log = log.chain(Node::start_record(occasion)).collect();
        self.step(node, Input::Start { log });
    }

    pub(super) fn stop(&mut self, node: u32) {
        self.nodes[node as usize].node = None;
    }

    pub(super) fn node(&self, node: u32) -> &Node {
        self.nodes[node as usize].node.as_ref().unwrap()
    }

    pub(super) fn step(
        &mut self,
        node: u32,
        input: Input<
            Sent,
            Timer,
            Command<u64, ()>,
            Record<u64>,
            seedbed_contract::Never,
            seedbed_contract::Never,
        >,
    ) {
        let me = NodeId(node);
        let place = &mut self.nodes[node as usize];
        let Some(state) = &mut place.node else { return };
        let (keys, mut effects) = (Keys::from_seed(7), VecDeque::new());
        let dice = Dice::new(&keys, me, Life(place.life), place.steps);
        place.steps += 1;
        state.step(input, &mut Context::new(self.now, Time::ZERO, me, dice, &mut effects));
        self.carry_out(node, effects);
    }

    fn carry_out(&mut self, node: u32, effects: VecDeque<EffectOf<Node>>) {
        let mut refused = None;
        let place = &mut self.nodes[node as usize];
        for effect in effects {
            match effect {
                Effect::Persist { tag, record } if record.is_note() && refused.is_none() => {
                    place.disk.push((tag, record));
                }
                Effect::Persist { record, .. } if place.is_full => refused = refused.or(Some(record)),
                Effect::Checkpoint { records, .. } if place.is_full => {
                    refused = refused.or(records.into_iter().next());
                }
                Effect::Persist { tag, record } => place.disk.push((tag, record)),
                Effect::Checkpoint { tag, records } => {
                    place.disk.retain(|(other, _)| *other != tag);
                    place.disk.extend(records.into_iter().map(|record| (tag, record)));
                }
                Effect::Send { durable: true, .. } if refused.is_some() => {}
                Effect::Send { to, message, blob, .. } => {
                    self.queue.push_back((NodeId(node), to, message, blob))
                }
                Effect::Reply { id, reply, .. } => self.replies.push((id.0, reply)),
                _ => {}
            }
        }
        if let Some(record) = refused {
            self.step(node, Input::Full { record });
        }
    }

    /// Delivers all messages, and those that follow from them.
    pub(super) fn run(&mut self) {
        for _ in 0..100_000 {
            let Some((from, to, message, blob)) = self.queue.pop_front() else { return };
            let is_lost = from != to && (self.cut.contains(&from) || self.cut.contains(&to));
            if !is_lost && (to.0 as usize) < self.nodes.len() {
                self.step(to.0, Input::Message { from, message, blob });
            }
        }
        panic!("the nodes do not come to rest");
    }

    pub(super) fn pass(&mut self, time: Duration) {
        self.now += time;
    }

    /// Lets a node's election timeout end long after the last heartbeat.
    pub(super) fn campaign(&mut self, node: u32) {
        self.pass(Duration::from_secs(1));
        self.step(node, Input::Timer { timer: Timer::Election(raft::Timer::Election) });
        self.run();
    }

    /// Rounds of heartbeats of a leader.
    pub(super) fn beat(&mut self, node: u32, rounds: u32) {
        for _ in 0..rounds {
            self.pass(Duration::from_millis(50));
            self.step(node, Input::Timer { timer: Timer::Election(raft::Timer::Heartbeat) });
            self.run();
        }
    }

    /// Lets a leader that is cut off find out that nobody follows it.
    pub(super) fn depose(&mut self, node: u32) {
        self.run();
        self.beat(node, 8);
        assert!(!self.node(node).leads());
    }

    /// Lets a node repeat what got no answer.
    pub(super) fn retry(&mut self, node: u32) {
        self.pass(Duration::from_secs(1));
        self.step(node, Input::Timer { timer: Timer::Retry });
        self.run();
    }

    /// Gives a node a command, and returns its number.
    pub(super) fn ask(&mut self, node: u32, command: Command<u64, ()>) -> u64 {
        self.commands += 1;
        let id = self.commands;
        self.step(node, Input::Command { id: CommandId(id), command });
        id
    }

    pub(super) fn write(&mut self, node: u32, number: u64) -> u64 {
        self.ask(node, Command::Change { entry: number, key: None })
    }

    pub(super) fn reply(&self, command: u64) -> Option<&Outcome<u64>> {
        self.replies.iter().find(|(id, _)| *id == command).map(|(_, outcome)| outcome)
    }

    /// Terms of the entries in a node's log, as `1 1 2`.
    pub(super) fn terms(&self, node: u32) -> Vec<u64> {
        let log = &self.node(node).log;
        (log.base().index + 1..=log.last().index).filter_map(|index| log.term(index)).collect()
    }

    /// What a node has applied.
    pub(super) fn list(&self, node: u32) -> &[u64] {
        &self.node(node).machine().0
    }
}

#[test]
fn a_group_answers_at_any_node_and_all_replicas_become_equal() {
    let mut network = Network::new(3);
    network.campaign(0);
    let written: Vec<u64> = (0..3).map(|node| network.write(node, u64::from(node) + 1)).collect();
    network.run();
    for command in written {
        assert!(matches!(network.reply(command), Some(Outcome::Done { .. })), "{:?}", network.reply(command));
    }
    let read = network.ask(2, Command::Query(()));
    network.run();
    assert!(
        matches!(network.reply(read), Some(Outcome::Done { answer: 6, .. })),
        "{:?}",
        network.reply(read)
    );
    network.beat(0, 2);
    assert!((0..3).all(|node| network.list(node) == network.list(0)) && network.list(0).len() == 3);
}

#[test]
fn a_group_of_one_leads_at_once_and_keeps_what_it_has_answered() {
    let mut network = Network::new(1);
    let written = network.write(0, 5);
    network.run();
    assert!(matches!(network.reply(written), Some(Outcome::Done { answer: 5, .. })));
    network.stop(0);
    network.start(0);
    network.run();
    let read = network.ask(0, Command::Query(()));
    network.run();
    assert!(matches!(network.reply(read), Some(Outcome::Done { answer: 5, .. })));
}

#[test]
fn the_slower_follower_gets_batches_until_the_quorum_needs_it() {
    let mut network = Network::with(3, Parameters::default());
    network.campaign(0);
    let is_answered = |network: &mut Network| {
        let written = network.write(0, 1);
        network.run();
        network.reply(written).is_some()
    };
    assert!(is_answered(&mut network) && is_answered(&mut network));
    assert_eq!((network.terms(1).len(), network.terms(2).len()), (3, 1));
    network.stop(1);
    assert!(!is_answered(&mut network));
    network.pass(Parameters::default().linger);
    network.step(0, Input::Timer { timer: Timer::Linger });
    network.run();
    assert_eq!(network.list(0).len(), 3);
    assert!(is_answered(&mut network));
}
