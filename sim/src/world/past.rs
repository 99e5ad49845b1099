//! Builds a world from the recorded inputs of its nodes.
//!
//! The nodes take their recorded steps, and nothing else happens: no event enters the queue. What the steps ask for stays
//! open until a recorded input settles it. At the end, all that is still open becomes the future of the world.

use std::collections::VecDeque;
use std::hash::BuildHasher;
use std::sync::Arc;

use foldhash::quality::FixedState;
use hashbrown::HashMap;
use seedbed_contract::{
    Blob, BlobInput, Context, Dice, Effect, EffectOf, Input, InputOf, Keys, Life, Members, NodeId, Occasion,
    Protocol, Tag, Time,
};

use super::effects::SENDS_BITS;
use super::{Body, Deployed, NOBODY, Other, World, number};
use crate::clock::Origin;
use crate::disk::DurableEffect;
use crate::{Digest, Down, Loss, Watch};

/// The part of the log for records from before the recording, whose own part is unknown. No checkpoint replaces them.
const UNKNOWN: Tag = Tag(u32::MAX);

/// A life of a node, as its recording begins.
#[derive(Debug)]
pub struct RecordedLife<C> {
    /// The number of the life.
    pub life: Life,
    /// The keys of the life's draws.
    pub keys: Keys,
    /// The configuration of the life.
    pub config: Arc<C>,
    /// The configuration for the future, if that is another one.
    pub changed: Option<Arc<C>>,
}

/// A world whose nodes take their recorded steps.
#[expect(missing_debug_implementations, reason = "the states of protocols have none")]
pub struct Replaying<P: Protocol> {
    world: World<P>,
    nodes: Vec<Open<P>>,
    /// The part of the log that each record went to, by the hash of the record.
    tags: HashMap<u64, Tag, FixedState>,
    /// Whether a node has found records that no recorded step has written.
    has_older_data: bool,
    /// The version of the protocol in the program that has recorded the next step.
    #[doc(hidden)]
    pub program_version: u16,
}

/// What the present life of a node has asked for, and no recorded input has settled.
struct Open<P: Protocol> {
    keys: Keys,
    /// The state that the same inputs give with the changed configuration.
    twin: Option<P>,
    /// Whether `twin` has had the same effects so far, apart from the durations of timers.
    is_twin_alike: bool,
    /// When each timer fires, and the number of the step and effect that set it.
    timers: HashMap<P::Timer, (u64, (u64, usize)), FixedState>,
    /// The node's messages to itself that have left.
    own: VecDeque<(P::Message, Option<Blob>)>,
    /// The node's jobs, and what it has asked of its blobs.
    work: VecDeque<EffectOf<P>>,
    /// The steps whose writes are not durable yet, oldest first.
    unsynced: VecDeque<UnsyncedStep>,
}

/// A step whose writes are not durable yet.
struct UnsyncedStep {
    step: u64,
    /// The number of the node's writes up to the end of the step.
    writes: u64,
}

impl<P: Protocol> Open<P> {
    fn new(keys: Keys, twin: Option<P>) -> Self {
        Self {
            keys,
            twin,
            is_twin_alike: true,
            timers: HashMap::default(),
            own: VecDeque::new(),
            work: VecDeque::new(),
            unsynced: VecDeque::new(),
        }
    }

    fn settle(&mut self, is_it: impl Fn(&EffectOf<P>) -> bool) -> Option<EffectOf<P>> {
        self.work.iter().position(is_it).and_then(|place| self.work.remove(place))
    }
}

fn digest(state: &impl serde::Serialize) -> u64 {
    let mut digest = Digest::new(0);
    digest.encode(state);
    digest.value()
}

impl<P: Protocol> World<P> {
    /// Whether the nodes of both worlds have taken as many steps, and are in the same states.
    #[must_use]
    pub fn has_nodes_of(&self, other: &Self) -> bool {
        let nodes = |world: &Self| -> Vec<_> {
            let slots = world.slots.iter();
            slots.map(|slot| slot.is_up.then(|| (slot.life, slot.steps, digest(&slot.state)))).collect()
        };
        nodes(self) == nodes(other)
    }
}

impl<P: Protocol> Replaying<P> {
    /// Takes a world that has not started.
    #[must_use]
    pub fn new(mut world: World<P>) -> Self {
        world.crash_points.clear();
        world.deployed = vec![Deployed { config: world.config.clone(), members: None }; world.slots.len()];
        let nodes = world.slots.iter().map(|_| Open::new(world.keys.clone(), None)).collect();
        Self { world, nodes, tags: HashMap::default(), has_older_data: false, program_version: P::VERSION }
    }

    /// The world so far.
    #[must_use]
    pub const fn world(&self) -> &World<P> {
        &self.world
    }

    /// Whether a node began with records from before its recording.
    #[must_use]
    pub const fn has_older_data(&self) -> bool {
        self.has_older_data
    }

    /// Lets time pass.
    pub fn advance(&mut self, to: Time) {
        self.world.now = self.world.now.max(to.0);
    }

    /// Begins a life. Its first step must follow.
    pub fn begin(&mut self, node: NodeId, life: RecordedLife<P::Config>, watch: &mut dyn Watch<P>) {
        self.end(node, watch);
        let RecordedLife { life, keys, config, changed } = life;
        self.nodes[node.0 as usize] =
            Open::new(keys, changed.as_ref().map(|it| self.world.policies.boot(it, node)));
        let state = self.world.policies.boot(&config, node);
        let slot = self.world.slot(node);
        (slot.state, slot.life, slot.steps) = (state, number(life), 0);
        (slot.origin, slot.is_up) = (Origin::ZERO, true);
        self.world.deployed[node.0 as usize].config = changed.unwrap_or(config);
    }

    /// Ends a life as a signal does: the disk keeps all that was written.
    pub fn end(&mut self, node: NodeId, watch: &mut dyn Watch<P>) {
        if !self.world.slot(node).is_up {
            return;
        }
        watch.stopping(&self.world, node);
        self.world.slot(node).is_up = false;
        for effect in std::mem::take(&mut self.nodes[node.0 as usize].work) {
            if let Effect::StoreBlob { blob, .. } = effect {
                self.keep_blob(node, &blob);
            }
        }
        self.world.rare(node).gated.clear();
        self.world.rare(node).gated_timers.clear();
        // A real store syncs what it finds when it is opened again.
        let disk = self.world.disk(node);
        disk.ask_for_sync();
        disk.commit(disk.written, false);
        disk.crash(Loss::Nothing, 0, false);
        watch.down(&self.world, node, Down::Crash);
    }

    /// When the first timer of a node fires.
    #[must_use]
    pub fn next_timer(&self, node: NodeId) -> Option<Time> {
        self.nodes[node.0 as usize].timers.values().map(|(deadline, _)| Time(*deadline)).min()
    }

    /// Takes a step with these clocks and this version of the protocol. Returns its effects, which
    /// [`carry_out`](Self::carry_out) must take next.
    pub fn step(
        &mut self,
        node: NodeId,
        ((now, wall), version): ((Time, Time), u16),
        input: InputOf<P>,
        watch: &mut dyn Watch<P>,
    ) -> &VecDeque<EffectOf<P>> {
        let at = self.world.now;
        self.world.rare(node).clock.get_or_insert_default().set(at, now, wall);
        self.settle(node, &input, watch);
        watch.step(&self.world, node, &input);
        let (slot, open) = (&mut self.world.slots[node.0 as usize], &mut self.nodes[node.0 as usize]);
        let (dice, effects) = (Dice::new(&open.keys, node, slot.life(), slot.steps), &mut self.world.effects);
        slot.steps += 1;
        let program_version = self.program_version;
        let run = |state: &mut P, input, effects: &mut _| {
            let mut cx = Context::new(now, wall, node, dice.clone(), effects).speaking(version);
            cx.program_version = program_version;
            state.step(input, &mut cx);
        };
        let mut others = VecDeque::new();
        if let Some(twin) = &mut open.twin {
            run(twin, input.clone(), &mut others);
        }
        run(&mut slot.state, input, effects);
        open.is_twin_alike &= others.len() == effects.len()
            && others.iter().zip(&*effects).all(|(other, own)| match (other, own) {
                (Effect::SetTimer { timer, .. }, Effect::SetTimer { timer: own, .. }) => timer == own,
                _ => other == own,
            });
        watch.stepped(&self.world, node, &self.world.effects);
        &self.world.effects
    }

    /// Closes what an input answers.
    fn settle(&mut self, node: NodeId, input: &InputOf<P>, watch: &mut dyn Watch<P>) {
        let open = &mut self.nodes[node.0 as usize];
        match input {
            Input::Start { log } => self.start(node, log, watch),
            Input::Timer { timer } => {
                open.timers.remove(timer);
                self.world.cancel_after_sync(node, *timer);
            }
            Input::Message { from, message, .. } if *from == node => {
                if let Some(place) = open.own.iter().position(|(own, _)| own == message) {
                    open.own.remove(place);
                }
            }
            Input::Command { id, command } => watch.command(&self.world, node, *id, command),
            Input::Members(members) => self.world.deployed[node.0 as usize].members = Some(members.clone()),
            Input::Ran { job, .. } => {
                _ = open.settle(|it| matches!(it, Effect::Run { job: own } if own == job))
            }
            Input::Blob(news @ (BlobInput::Stored { id, .. } | BlobInput::Refused { id, .. })) => {
                let stored =
                    open.settle(|it| matches!(it, Effect::StoreBlob { blob, .. } if blob.id() == *id));
                if let (Some(Effect::StoreBlob { blob, .. }), BlobInput::Stored { .. }) = (stored, news) {
                    self.keep_blob(node, &blob);
                }
            }
            Input::Blob(BlobInput::Loaded { blob, .. }) => {
                open.settle(|it| matches!(it, Effect::LoadBlob { id, .. } if *id == blob.id()));
                self.keep_blob(node, blob);
            }
            Input::Blob(BlobInput::Missing { id, .. } | BlobInput::Damaged { id, .. }) => {
                open.settle(|it| matches!(it, Effect::LoadBlob { id: own, .. } if own == id));
                self.world.disk(node).drop_blob(*id);
            }
            Input::Full { .. } => {
                open.unsynced.clear();
                self.world.rare(node).gated.clear();
                self.world.disk(node).refuse_unsynced();
            }
            Input::Message { .. } | Input::Link { .. } => {}
        }
    }

    fn start(&mut self, node: NodeId, log: &[P::Record], watch: &mut dyn Watch<P>) {
        let hash = |record: &P::Record| FixedState::default().hash_one(record);
        let tag = |record| self.tags.get(&hash(record)).copied().unwrap_or(UNKNOWN);
        // The driver adds this record to each start of a deployed node. It was not on the disk, which may have been empty.
        let of_driver = [false, true].map(|is_alone| {
            P::start_record(Occasion { restore: None, is_alone, may_be_erased: true }).as_ref().map(hash)
        });
        let stored = log.iter().filter(|record| !of_driver.contains(&Some(hash(record))));
        let log: Vec<_> = stored.map(|record| (tag(record), record.clone())).collect();
        self.has_older_data |= log.iter().any(|(tag, _)| *tag == UNKNOWN);
        self.world.disk(node).set_log(log);
        watch.up(&self.world, node, self.world.slots[node.0 as usize].life());
        self.world.disk(node).is_replaced = false;
    }

    fn keep_blob(&mut self, node: NodeId, blob: &Blob) {
        let disk = self.world.disk(node);
        let write = disk.put_blob(blob);
        disk.keep_blob(blob.id(), write);
    }

    /// Notes the effects of the last step.
    // Names an effect that the last arm would take.
    #[warn(clippy::wildcard_enum_match_arm)]
    pub fn carry_out(&mut self, node: NodeId, watch: &mut dyn Watch<P>) {
        let step = self.world.slot(node).steps - 1;
        let (writes_before, _) = self.world.writes(node);
        let mut ordinal = step << SENDS_BITS;
        for (nth, effect) in std::mem::take(&mut self.world.effects).into_iter().enumerate() {
            let open = &mut self.nodes[node.0 as usize];
            match effect {
                Effect::Write { part, record } => {
                    self.note_part(part, &record);
                    if P::is_lazy(&record) {
                        self.world.persist_lazily(node, part, record);
                    } else {
                        self.world.disk(node).append_unsynced(part, record, 0);
                    }
                }
                Effect::Sync => self.world.disk(node).sync_all(),
                Effect::SetAfterSync { timer } => {
                    open.timers.remove(&timer);
                    self.world.cancel_after_sync(node, timer);
                    self.world.gate_timer(node, timer);
                }
                // The recording has the end of the life, too.
                Effect::Halt { .. } => break,
                Effect::Send { to, durable, message, blob } => {
                    let send = DurableEffect::Send { to, ordinal, message, blob };
                    self.promise(node, durable, send, watch);
                    ordinal += 1;
                }
                Effect::Reply { id, durable, reply } => {
                    self.promise(node, durable, DurableEffect::Reply { id, reply }, watch);
                }
                Effect::SetTimer { timer, after } => {
                    let deadline = self.world.now.saturating_add(after.as_nanos());
                    open.timers.insert(timer, (deadline, (step, nth)));
                    self.world.cancel_after_sync(node, timer);
                }
                Effect::CancelTimer { timer } => {
                    open.timers.remove(&timer);
                    self.world.cancel_after_sync(node, timer);
                }
                Effect::Notify { notice } => watch.notice(&self.world, node, &notice),
                Effect::Persist { tag, record } => {
                    self.note_part(tag, &record);
                    if P::is_lazy(&record) {
                        self.world.persist_lazily(node, tag, record);
                    } else {
                        self.world.disk(node).append(tag, record, 0);
                    }
                }
                Effect::Checkpoint { tag, records } => {
                    records.iter().for_each(|record| self.note_part(tag, record));
                    self.world.disk(node).replace(tag, records);
                }
                Effect::DropBlob { id } => self.world.disk(node).drop_blob(id),
                Effect::StoreBlob { .. } | Effect::LoadBlob { .. } | Effect::Run { .. } => {
                    open.work.push_back(effect)
                }
                _ => unreachable!("the engine knows each effect"),
            }
        }
        let (writes, _) = self.world.writes(node);
        if writes > writes_before {
            self.nodes[node.0 as usize].unsynced.push_back(UnsyncedStep { step, writes });
        }
    }

    /// Remembers the part of the log that a record goes to. A later life gets its records without their tags.
    fn note_part(&mut self, part: Tag, record: &P::Record) {
        self.tags.insert(FixedState::default().hash_one(record), part);
    }

    fn promise(
        &mut self,
        node: NodeId,
        is_durable: bool,
        effect: DurableEffect<P>,
        watch: &mut dyn Watch<P>,
    ) {
        match effect {
            _ if is_durable && self.world.disk(node).has_unsynced() => self.world.gate(node, effect),
            DurableEffect::Reply { id, reply } => watch.reply(&self.world, node, id, &reply),
            DurableEffect::Send { to, ordinal, message, blob } => {
                watch.next_message(&message, node, blob.as_ref());
                watch.sent(&self.world, node, to, ordinal, &message);
                if to == node {
                    self.nodes[node.0 as usize].own.push_back((message, blob));
                }
            }
        }
    }

    /// Makes the writes of all steps up to `step` durable.
    pub fn sync(&mut self, node: NodeId, step: u64, watch: &mut dyn Watch<P>) {
        while let Some(synced) = self.nodes[node.0 as usize].unsynced.pop_front_if(|it| it.step <= step) {
            self.world.disk(node).commit(synced.writes, false);
        }
        let (_, durable) = self.world.writes(node);
        while let Some(gated) = self.world.rare(node).gated.pop_front_if(|gated| gated.needs <= durable) {
            self.promise(node, false, gated.effect, watch);
        }
    }

    /// Plans a message that a node got later. If it has left its sender by now, it arrives at that time in every future.
    pub fn expect(&mut self, at: Time, to: NodeId, (life, ordinal): (Life, u64), input: InputOf<P>) {
        let Input::Message { from, message, blob } = input else { return };
        let Some(sender) = self.world.slots.get(from.0 as usize).filter(|_| from != to) else { return };
        let is_over = sender.life() > life || sender.life() == life && sender.has_lived() && !sender.is_up;
        let is_sent = sender.life() == life && ordinal >> SENDS_BITS < sender.steps;
        let is_gated = self.world.rare_of(from).is_some_and(|rare| {
            rare.gated
                .iter()
                .any(|it| matches!(it.effect, DurableEffect::Send { ordinal: own, .. } if own == ordinal))
        });
        if is_over || is_sent && !is_gated {
            self.arrive(at.0, (from, to), message, blob);
        }
    }

    /// Notes the members that a node was told later. If the node has not lived yet, it gets these when it starts.
    pub fn expect_members(&mut self, node: NodeId, members: Members) {
        self.world.deployed[node.0 as usize].members.get_or_insert(members);
    }

    fn arrive(&mut self, at: u64, (from, to): (NodeId, NodeId), message: P::Message, blob: Option<Blob>) {
        let body = match blob {
            None => Body::Message { message },
            Some(blob) => Body::Other(Box::new(Other::MessageWithBlob { message, blob })),
        };
        self.world.push(at.max(self.world.now), to, from.0, body);
    }

    /// Returns a world that can continue by itself. Also returns the nodes whose past does not fit their changed
    /// configuration: those get it only when they start again.
    #[must_use]
    pub fn finish(mut self) -> (World<P>, Vec<NodeId>) {
        // The replay has changed states without marking them.
        self.world.role_index = None;
        let mut outdated = Vec::new();
        for (node, open) in (0..).map(NodeId).zip(std::mem::take(&mut self.nodes)) {
            let slot = self.world.slot(node);
            match open.twin {
                _ if !slot.is_up => continue,
                Some(twin) if open.is_twin_alike || digest(&twin) == digest(&slot.state) => slot.state = twin,
                Some(_) => outdated.push(node),
                None => {}
            }
            for (message, blob) in open.own {
                self.arrive(0, (node, node), message, blob);
            }
            let mut timers = Vec::from_iter(open.timers);
            timers.sort_unstable_by_key(|(_, order)| *order);
            for (timer, (deadline, _)) in timers {
                let deadline = deadline.clamp(self.world.now, u64::MAX - 1);
                if let Some(index) = self.world.slot(node).timers.set(timer, deadline) {
                    self.world.push(deadline, node, NOBODY, Body::Timer { index });
                }
            }
            for effect in open.work {
                match effect {
                    Effect::StoreBlob { tag, blob } => self.world.store_blob(node, tag, blob),
                    Effect::LoadBlob { tag, id } => self.world.load_blob(node, tag, id),
                    Effect::Run { job } => self.world.run_job(node, job),
                    _ => {}
                }
            }
            self.world.release_timers(node);
            self.world.begin_sync(node);
        }
        (self.world, outdated)
    }
}
