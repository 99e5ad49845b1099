//! Replicas side by side: messages are delivered by hand, and some on the way are not what was sent.

mod atomic;
mod copies;
mod feed;
mod full_disk;
mod hostile;
mod merging;
mod old_copies;
mod pushing;
mod quorum_reads;
mod readiness;
mod reopened;
mod reviews;
mod sessions;
mod settling;
mod sweeps;
mod tombstones;

use std::collections::VecDeque;

use proptest::prelude::*;
use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{CommandId, Dice, Effect, EffectOf, Json, Keys, Life, Subject, Wire};

use super::anti_entropy::handover::BATCH_BYTES;
use super::*;
use crate::DocumentId;
use crate::reconcile::Method;
use crate::testing::cases;

/// A day of 2026, in nanoseconds since 1970.
const TODAY: u64 = 1_767_225_600_000_000_000;
pub(super) const A: usize = 0;
pub(super) const B: usize = 1;
const LIAR: usize = 2;

/// What is to become of a message: nothing, or what arrives in its place.
type Tamper<'a> = &'a mut dyn FnMut(usize, Message) -> Option<Message>;

pub(super) struct Net {
    nodes: Vec<Replica>,
    logs: Vec<Vec<Record>>,
    timers: Vec<OrderedSet<SessionId>>,
    /// Who has fresh writes to tell of.
    tellers: OrderedSet<usize>,
    queue: VecDeque<(usize, usize, Message)>,
    pub(super) notices: Vec<(usize, Notice)>,
    pub(super) replies: Vec<Reply>,
    keys: Keys,
    /// The version of the protocol that all members read.
    version: u16,
    steps: u64,
    now: u64,
    /// The error of each wall clock, in nanoseconds.
    pub(super) skews: Vec<i64>,
}

impl Net {
    pub(super) fn new(nodes: u32, parameters: &Parameters) -> Self {
        let config = Arc::new(Replica::config(parameters, nodes).unwrap());
        let boot = |node| Replica::boot(&config, NodeId(node));
        let mut net = Self {
            nodes: (0..nodes).map(boot).collect(),
            logs: vec![Vec::new(); nodes as usize],
            timers: vec![OrderedSet::new(); nodes as usize],
            tellers: OrderedSet::new(),
            queue: VecDeque::new(),
            notices: Vec::new(),
            replies: Vec::new(),
            keys: Keys::from_seed(1),
            version: Replica::VERSION,
            steps: 0,
            now: 0,
            skews: vec![0; nodes as usize],
        };
        (0..nodes as usize).for_each(|node| net.step(node, Input::Start { log: Vec::new() }));
        net.deliver(&mut |_, message| Some(message));
        net
    }

    fn with(&mut self, node: usize, act: impl FnOnce(&mut Replica, &mut Context<'_, Replica>)) {
        let mut effects = VecDeque::new();
        self.steps += 1;
        self.now += 1_000_000;
        let dice = Dice::new(&self.keys, NodeId(node as u32), Life(0), self.steps);
        let (now, wall) = (Time(self.now), Time((TODAY + self.now).saturating_add_signed(self.skews[node])));
        act(
            &mut self.nodes[node],
            &mut Context::new(now, wall, NodeId(node as u32), dice, &mut effects).speaking(self.version),
        );
        effects.into_iter().for_each(|effect| self.carry_out(node, effect));
    }

    pub(super) fn step(&mut self, node: usize, input: InputOf<Replica>) {
        self.with(node, |replica, cx| replica.step(input, cx));
    }

    fn carry_out(&mut self, node: usize, effect: EffectOf<Replica>) {
        match effect {
            Effect::Send { to, message, .. } => self.queue.push_back((node, to.0 as usize, message)),
            Effect::Persist { record, .. } => self.logs[node].push(record),
            Effect::Checkpoint { records, .. } => self.logs[node] = records,
            Effect::SetTimer { timer: Timer::Answer(id), .. } => drop(self.timers[node].insert(id)),
            Effect::CancelTimer { timer: Timer::Answer(id) } => drop(self.timers[node].remove(&id)),
            Effect::SetTimer { timer: Timer::Tell, .. } => drop(self.tellers.insert(node)),
            Effect::CancelTimer { timer: Timer::Tell } => drop(self.tellers.remove(&node)),
            Effect::Notify { notice } => self.notices.push((node, notice)),
            Effect::Reply { reply, .. } => self.replies.push(reply),
            _ => {}
        }
    }

    /// Delivers until nothing is under way.
    pub(super) fn deliver(&mut self, tamper: Tamper<'_>) {
        loop {
            self.tell();
            let Some((from, to, message)) = self.queue.pop_front() else { return };
            if let Some(message) = tamper(from, message) {
                self.step(to, Input::Message { from: NodeId(from as u32), message, blob: None });
            }
        }
    }

    /// The moment in which fresh writes gather is over.
    fn tell(&mut self) {
        while let Some(node) = self.tellers.pop_first() {
            self.step(node, Input::Timer { timer: Timer::Tell });
        }
    }

    fn sync_through(&mut self, from: usize, to: usize, tamper: Tamper<'_>) {
        self.with(from, |replica, cx| replica.open(NodeId(to as u32), name(), cx));
        self.deliver(tamper);
    }

    pub(super) fn sync(&mut self, from: usize, to: usize) {
        self.sync_through(from, to, &mut |_, message| Some(message));
    }

    pub(super) fn ask(&mut self, node: usize, command: Command) -> Reply {
        self.step(node, Input::Command { id: CommandId(self.steps), command });
        self.replies.pop().unwrap()
    }

    fn put(&mut self, node: usize, id: u64, text: &str) {
        let document = Json::parse(text).unwrap();
        let id = DocumentId::numbered(id);
        let put = Command::PutDocument { collection: name(), id, document, expected: None };
        assert!(matches!(self.ask(node, put), Reply::Written { .. }));
    }

    fn try_patch(&mut self, node: usize, id: u64, text: &str) -> Reply {
        let patch = Json::parse(text).unwrap();
        self.ask(
            node,
            Command::UpdateDocument {
                collection: name(),
                id: DocumentId::numbered(id),
                patch,
                expected: None,
            },
        )
    }

    fn patch(&mut self, node: usize, id: u64, text: &str) {
        let reply = self.try_patch(node, id, text);
        assert!(matches!(reply, Reply::Written { .. }), "{reply:?}");
    }

    fn state(&self, node: usize, id: u64) -> &crate::DocumentState {
        self.nodes[node].store().state("documents", DocumentId::numbered(id)).unwrap()
    }

    fn value(&self, node: usize, id: u64, path: &str) -> Option<String> {
        self.state(node, id).value(&path.parse().unwrap())
    }

    fn delete(&mut self, node: usize, id: u64) {
        let id = DocumentId::numbered(id);
        let delete = Command::DeleteDocument { collection: name(), id, expected: None };
        assert!(matches!(self.ask(node, delete), Reply::Deleted { .. }));
    }

    pub(super) fn holds(&self, node: usize, id: u64) -> bool {
        let state = self.nodes[node].store().state("documents", DocumentId::numbered(id));
        state.is_some_and(crate::DocumentState::is_alive)
    }

    /// Lets this number of nanoseconds pass without a message.
    pub(super) fn pass(&mut self, nanos: u64) {
        self.now += nanos;
    }

    /// Fires the timers of A and B five times, and loses all that they send.
    fn let_sessions_time_out(&mut self) {
        for _ in 0..5 {
            // A long message gets the time that it takes on the narrowest link.
            self.pass(120_000_000_000);
            for node in [A, B] {
                for session in self.timers[node].clone() {
                    self.step(node, Input::Timer { timer: Timer::Answer(session) });
                }
            }
            self.queue.clear();
        }
    }

    pub(super) fn round(&mut self, node: usize) {
        self.step(node, Input::Timer { timer: Timer::Round });
        self.deliver(&mut |_, message| Some(message));
    }

    /// Starts a replica again, and delivers what it asks the others.
    pub(super) fn restart(&mut self, node: usize) {
        self.begin_life(node);
        self.deliver(&mut |_, message| Some(message));
    }

    pub(super) fn begin_life(&mut self, node: usize) {
        let log = std::mem::take(&mut self.logs[node]);
        self.logs[node].clone_from(&log);
        self.nodes[node] = Replica::boot(&self.nodes[node].config.clone(), NodeId(node as u32));
        self.timers[node].clear();
        self.step(node, Input::Start { log });
    }
}

pub(super) fn name() -> Name {
    "documents".parse().unwrap()
}

pub(super) fn parameters(method: Method) -> Parameters {
    Parameters { method, push: 0, ..Parameters::default() }
}

/// All tombstones are gone everywhere.
fn is_clean(net: &Net) -> bool {
    net.nodes.iter().all(|node| node.store().count("documents").1 == 0)
}
