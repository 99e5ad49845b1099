//! A world: the nodes, the events that are due, and the faults to come. A world is a value: a clone has the
//! same future.
//!
//! The world takes one event at a time from its queue, in the order of time and then of insertion. It hands
//! the event to its node, and carries out the effects of the step at once. Data that few events need is
//! stored apart, so that a million nodes fit in memory, and an event touches only one or two cache lines.

mod crash_point;
mod effects;
mod event;
mod handle;
mod jobs;
mod liars;
mod life;
mod operating_system;
mod outgoing;
mod past;
mod pause;
mod plain;
mod roles;
mod roster;
mod start;
mod streams;
mod temporary_faults;
mod usage;
mod value;
mod view;

use std::collections::VecDeque;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use seedbed_contract::footprint::Footprint;
use seedbed_contract::hardware::JobDemands;
use seedbed_contract::policy::Policies;
use seedbed_contract::{
    CommandId, Duration, EffectOf, Keys, Life, Members, NodeId, Protocol, Purpose, Store, Subject, Time,
};

use crate::clock::{self, Clocks};
use crate::cpu::CpuModel;
use crate::digest::Digest;
use crate::digest::MeasuredDigest;
use crate::disk::DiskModel;
use crate::distribution::Distribution;
use crate::fault::{Lasting, Schedule, Timed};
use crate::network::{Meter, Network, Traffic};
use crate::queue::{self, Queue};
use crate::slot::{Rare, Slot};
use crate::watch::Watch;

pub use crash_point::CrashPoint;
use crash_point::PendingCrash;
pub(crate) use event::{Body, Event, NOBODY, Other, Route};
use liars::Liars;
use outgoing::Outgoing;
pub use past::{RecordedLife, Replaying};
use roles::RoleIndex;
use roster::Roster;
use start::Stage;
pub use usage::Usage;

/// The version of the simulator's model. Every change that moves a random draw or the order of events raises
/// it. With the same model version, scenario and seed, a run has the same digest.
pub const MODEL_VERSION: u32 = 28;

/// The description of a world: its nodes, network, disks, clocks, CPUs, and its seed.
#[derive(Clone, Debug, Default)]
pub struct Setup {
    /// The number of nodes, at least 1.
    pub nodes: u32,
    /// The names of the first nodes. The others have only their number.
    pub names: Vec<String>,
    /// The seed, from which all random draws follow.
    pub seed: u64,
    /// The links between the nodes.
    pub network: Network,
    /// The model of all disks.
    pub disk: DiskModel,
    /// The errors of the nodes' clocks.
    pub clocks: Clocks,
    /// The CPUs of the nodes, in order. If there are fewer CPUs than nodes, the list repeats. If it is empty,
    /// every node has [`CpuModel::default`].
    pub cpus: Vec<CpuModel>,
    /// The time that each step takes. `None` means no time.
    pub step_cost: Option<Distribution>,
    /// The delay after which each node starts. `None` means that all nodes start at once.
    pub start: Option<Distribution>,
    /// If true, messages are encoded and decoded on their way, as between real nodes.
    pub is_wire: bool,
    /// If true, the digest also covers the contents of messages.
    pub is_audit: bool,
    /// If true, simultaneous events happen in a random order. If false, in the order of insertion.
    pub shuffles_ties: bool,
    /// The time after which nodes learn that another node stopped or started, as
    /// [`Input::Link`](seedbed_contract::Input::Link). `None` means never.
    pub hints: Option<Duration>,
}

/// The functions that do the jobs of a protocol.
#[derive(Debug)]
pub struct JobRunner<P: Protocol> {
    /// Returns the CPU time of a job on a core of speed 1.
    pub cost: fn(&P::Config, &P::Job) -> Duration,
    /// Does a job and returns its outcome.
    pub perform: Perform<P>,
}

/// A function that does a job and returns its outcome, or `None` if the job fails. It can read the blobs of
/// the node.
pub type Perform<P> =
    fn(&<P as Protocol>::Config, &<P as Protocol>::Job, &dyn Store) -> Option<<P as Protocol>::Outcome>;

impl<P: Protocol> Clone for JobRunner<P> {
    fn clone(&self) -> Self {
        *self
    }
}
impl<P: Protocol> Copy for JobRunner<P> {}

impl<P: Protocol> JobRunner<P> {
    /// A runner for protocols without jobs. Every job fails.
    #[must_use]
    pub fn none() -> Self {
        Self { cost: |_, _| Duration::ZERO, perform: |_, _, _| None }
    }
}

impl<P: Subject> JobRunner<P> {
    /// Uses the protocol's own functions [`Subject::cost`] and [`Subject::perform`].
    #[must_use]
    pub fn registered() -> Self {
        Self { cost: P::cost, perform: P::perform }
    }
}

/// A simulated system: nodes, network, disks, clocks, and the events that are due.
///
/// A clone has the same future as the original, and neither affects the other. So a test can clone a world in
/// the middle of a run, and continue both in different ways.
///
/// # Example
/// Two nodes pass a number back and forth. In a copy of their world, one of them crashes:
///
/// ```
/// use seedbed_contract::{Context, Duration, Input, InputOf, Never, NodeId, Protocol, Time};
/// use seedbed_sim::fault::Action;
/// use seedbed_sim::{JobRunner, Loss, Setup, World};
///
/// # #[derive(Clone, Debug, Eq, Hash, PartialEq, serde::Deserialize, serde::Serialize)]
/// # struct Number(u64);
/// # impl seedbed_contract::Wire for Number {}
/// # #[derive(Clone, serde::Serialize)]
/// # struct PingPong;
/// # impl Protocol for PingPong {
/// #     const VERSION: u16 = 1;
/// #     type Config = ();
/// #     type Message = Number;
/// #     type Timer = ();
/// #     type Command = u64;
/// #     type Reply = u64;
/// #     type Record = u64;
/// #     type Notice = Never;
/// #     type Job = Never;
/// #     type Outcome = Never;
/// #     fn boot(_: &std::sync::Arc<()>, _: NodeId) -> Self {
/// #         Self
/// #     }
/// #     fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
/// #         match input {
/// #             Input::Start { .. } if cx.me == NodeId(0) => cx.send(NodeId(1), Number(0)),
/// #             Input::Message { from, message, .. } => cx.send(from, Number(message.0 + 1)),
/// #             _ => {}
/// #         }
/// #     }
/// # }
/// let mut world = World::<PingPong>::new(().into(), Setup { nodes: 2, ..Setup::default() }, JobRunner::none());
/// world.start(&mut ());
/// let mut copy = world.clone();
/// let end = Time::ZERO + Duration::from_secs(1);
///
/// world.run_until(end, &mut ());
/// copy.run_until(Time::ZERO + Duration::from_millis(10), &mut ());
/// copy.act(Action::Crash { node: NodeId(1), loss: Loss::Unsynced }, &mut ());
/// copy.run_until(end, &mut ());
/// assert_eq!((world.traffic().sent, copy.traffic().sent), (1_000, 11));
/// ```
pub struct World<P: Protocol> {
    config: Arc<P::Config>,
    /// If the world has a recorded past: what each node gets when it starts again.
    deployed: Vec<Deployed<P::Config>>,
    /// For each class, the configuration of its nodes, if they have one of their own.
    class_configs: Vec<Option<Arc<P::Config>>>,
    policies: Policies,
    /// What a node finds on a new disk. It never changes, so it must not add a bound to the world's `UnwindSafe`.
    pub(crate) initial_log: AssertUnwindSafe<Arc<[P::Record]>>,
    /// See [`drop_durable_records`](Self::drop_durable_records).
    pub(crate) drops_durable_records: bool,
    job_runner: JobRunner<P>,
    /// See [`Subject::jobs_max`].
    pub(crate) jobs_max: fn(&P::Config, NodeId) -> Option<u32>,
    pub(crate) job_demands: Option<JobDemands<P>>,
    /// Whether the initial data of a workload are being stored. Meanwhile, messages take no bandwidth.
    pub(crate) is_preloading: bool,
    setup: Arc<Setup>,
    keys: Keys,
    now: u64,
    queue: Queue<Event<P>>,
    slots: Vec<Slot<P>>,
    rare: Vec<Option<Box<Rare<P>>>>,
    network: Network,
    /// The messages that wait for bandwidth. Present only if nodes have a limited bandwidth.
    outgoing: Option<Box<Outgoing<P::Message>>>,
    roster: Roster,
    /// The index of nodes by role. Present only if clients of a large cluster choose nodes by their role.
    role_index: Option<Box<RoleIndex>>,
    liars: Liars,
    stage: Stage,
    faults: Schedule,
    crash_points: Vec<PendingCrash>,
    usage: Usage,
    /// The effects of faults so far.
    trace: Vec<Timed>,
    lasting: Lasting,
    effects: VecDeque<EffectOf<P>>,
    digest: Digest,
    traffic: Traffic,
    tally: Tally,
    tie: u64,
    modes: Modes,
}

/// What a node of a recorded past gets when it starts again.
struct Deployed<C> {
    config: Arc<C>,
    /// The members that the node was told last, if it was told any.
    members: Option<Members>,
}

/// Clones the fields. It is written by hand, because a derive would require `C: Clone`.
impl<C> Clone for Deployed<C> {
    fn clone(&self) -> Self {
        Self { config: self.config.clone(), members: self.members.clone() }
    }
}

/// The parts of the setup that every event needs, stored together.
#[derive(Clone, Copy, Debug)]
struct Modes {
    /// Whether no other mode is on, and the network has a fast path. See [`plain`].
    is_plain: bool,
    has_unusual_steps: bool,
    is_wire: bool,
    is_audit: bool,
    shuffles_ties: bool,
    timers_are_late: bool,
    /// The version that all nodes speak until a time, if it is an earlier one.
    upgrade: Option<(u16, Time)>,
}

/// Counts events of a world, besides those of the network. See [`Traffic`] for the latter.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Tally {
    /// The events that the world has handled.
    pub events: u64,
    /// The steps that nodes have taken.
    pub steps: u64,
    /// The crashes of nodes.
    pub crashes: u64,
    /// The syncs that disks have completed.
    pub syncs: u64,
    /// The records that were lost in crashes.
    pub records_lost: u64,
    /// How often a node halted itself, stopped because a sync failed, or did not start because its log was damaged.
    pub halts: u64,
}

impl<P: Protocol> World<P> {
    /// Makes a world. Its nodes start when you call [`start`](Self::start).
    ///
    /// # Panics
    /// If the setup has no nodes, or 2^31 or more.
    #[must_use]
    pub fn new(config: Arc<P::Config>, setup: Setup, job_runner: JobRunner<P>) -> Self {
        assert!((1..1 << 31).contains(&setup.nodes), "a world has 1 to 2^31 nodes");
        let keys = Keys::from_seed(setup.seed);
        let modes = Modes {
            is_plain: false,
            has_unusual_steps: setup.step_cost.is_some()
                || setup.network.classes().all().iter().any(|class| class.step_cost.is_some()),
            is_wire: setup.is_wire,
            is_audit: setup.is_audit,
            shuffles_ties: setup.shuffles_ties,
            timers_are_late: setup.clocks.slack.is_some(),
            upgrade: None,
        };
        let slot = |node| Slot::new(P::boot(&config, NodeId(node)), &keys, NodeId(node));
        let mut world = Self {
            slots: (0..setup.nodes).map(slot).collect(),
            rare: Vec::new(),
            network: setup.network.clone(),
            outgoing: Outgoing::of(&setup.network, setup.nodes).map(Box::new),
            roster: Roster::new(setup.nodes),
            role_index: None,
            liars: Liars::new(),
            stage: Stage::New,
            digest: Digest::new(setup.seed),
            setup: Arc::new(setup),
            config,
            deployed: Vec::new(),
            class_configs: Vec::new(),
            policies: Policies::default(),
            initial_log: AssertUnwindSafe(Arc::default()),
            drops_durable_records: false,
            job_runner,
            jobs_max: |_, _| None,
            job_demands: None,
            is_preloading: false,
            keys,
            now: 0,
            queue: Queue::new(),
            faults: Schedule::default(),
            crash_points: Vec::new(),
            usage: Usage::default(),
            trace: Vec::new(),
            lasting: Lasting::default(),
            effects: VecDeque::new(),
            traffic: Traffic::default(),
            tally: Tally::default(),
            tie: 0,
            modes,
        };
        world.review_modes();
        if world.setup.clocks != Clocks::default() {
            (0..world.setup.nodes).for_each(|node| world.set_clock(NodeId(node)));
        }
        world
    }

    fn set_clock(&mut self, node: NodeId) {
        if let Some(clock) = self.setup.clocks.clock(&self.keys, node) {
            self.rare(node).clock = Some(clock);
        }
    }

    /// Gives the nodes of each [class](Network::with_classes) a configuration of their own, where the list has one. Call it before
    /// [`start`](Self::start).
    pub fn configure_classes(&mut self, configs: Vec<Option<Arc<P::Config>>>) {
        self.class_configs = configs;
    }

    /// Sets the custom policies that each node gets when it starts: see [`Protocol::equip`].
    pub fn set_policies(&mut self, policies: Policies) {
        self.policies = policies;
    }

    /// Lets the CPUs follow [`Subject::jobs_max`].
    #[doc(hidden)]
    pub fn apply_job_limits(&mut self)
    where
        P: Subject,
    {
        self.jobs_max = P::jobs_max;
        self.job_demands = P::declarations().job_demands;
    }

    /// While this is set, messages take no bandwidth.
    #[doc(hidden)]
    pub const fn set_preloading(&mut self, is_preloading: bool) {
        self.is_preloading = is_preloading;
    }

    /// Lets all disks drop their records once these are durable. The caller knows that no node will start a second time, and that
    /// nothing will copy or measure a disk. To read a dropped record panics.
    #[doc(hidden)]
    pub const fn drop_durable_records(&mut self) {
        self.drops_durable_records = true;
    }

    /// Sets the log that a node finds on a new disk.
    #[doc(hidden)]
    pub fn set_initial_log(&mut self, log: Arc<[P::Record]>) {
        self.initial_log.0 = log;
    }

    /// Lets all nodes speak an earlier version of their protocol until a time, as if one member were not upgraded before.
    #[doc(hidden)]
    pub fn upgrade_at(&mut self, from: u16, at: Time) {
        self.modes.upgrade = Some((from, at));
        self.review_modes();
    }

    /// The configuration with which a node starts.
    fn config_of(&self, node: NodeId) -> &Arc<P::Config> {
        let class = self.network.classes().position(self.identity(node));
        class.and_then(|class| self.class_configs.get(class)?.as_ref()).unwrap_or(&self.config)
    }

    /// Replaces the faults to come.
    pub fn set_faults(&mut self, faults: Schedule) {
        self.faults = faults;
    }

    /// Adds one action to the faults.
    pub fn act_at(&mut self, at: Time, action: crate::fault::Action) {
        self.faults.act(at, action);
    }

    /// Continues with another seed: all random draws from now on differ.
    pub fn reseed(&mut self, seed: u64) {
        self.set_keys(Keys::from_seed(seed));
    }

    /// Takes all further draws from these keys.
    pub fn set_keys(&mut self, keys: Keys) {
        self.keys = keys;
    }

    /// The time since the world began.
    #[must_use]
    pub fn now(&self) -> Time {
        Time(self.now)
    }

    /// The number of nodes, including those that are down.
    #[must_use]
    pub fn nodes(&self) -> u32 {
        self.setup.nodes
    }

    /// The configuration of the protocol.
    #[must_use]
    pub fn config(&self) -> &Arc<P::Config> {
        &self.config
    }

    /// The keys of all random draws of this run.
    #[must_use]
    pub fn keys(&self) -> &Keys {
        &self.keys
    }

    /// The number of events that are due, and of messages that wait for the bandwidth of a node.
    #[must_use]
    pub fn under_way(&self) -> usize {
        self.queue.len() + self.outgoing.as_ref().map_or(0, |outgoing| outgoing.len())
    }

    /// Lets the network's [meter](Network::meter) count from zero again, if it has one.
    pub fn reset_meter(&mut self) {
        if let Some(meter) = self.network.meter_mut() {
            *meter = Meter::new(self.setup.nodes, &meter.kinds);
            self.reset_counts_of_streams();
        }
    }

    /// Counts the messages so far, and what became of them.
    #[must_use]
    pub fn traffic(&self) -> Traffic {
        self.traffic
    }

    /// Counts steps, crashes and other events so far.
    #[must_use]
    pub fn tally(&self) -> Tally {
        self.tally
    }

    /// The effects of faults so far, with their times. [`Schedule::concrete`] can repeat them.
    #[must_use]
    pub fn fault_trace(&self) -> &[Timed] {
        &self.trace
    }

    /// The memory that each node takes in the world's arrays, in bytes.
    #[must_use]
    pub const fn node_size() -> usize {
        size_of::<Slot<P>>() + size_of::<Option<Box<Rare<P>>>>()
    }

    /// The digest of all events so far and of the present states of all nodes.
    #[must_use]
    pub fn digest(&self) -> u64 {
        self.measured_digest(u64::MAX).digest
    }

    /// The digest, with the size of the encoded states that it covers. Not inlined, so that a system that is optimised for size
    /// shares the instance of its event loop.
    #[inline(never)]
    #[doc(hidden)]
    pub fn measured_digest(&self, state_bytes_max: u64) -> MeasuredDigest {
        let mut state_bytes = 0;
        let mut digest = self.digest;
        for slot in &self.slots {
            digest.fold(u64::from(slot.life), u64::from(slot.is_up));
            if slot.is_up && state_bytes < state_bytes_max {
                state_bytes += digest.encode_and_count(&slot.state);
            }
        }
        MeasuredDigest { digest: digest.value(), state_bytes }
    }

    /// All that a node holds. `None` if its state has no encoding.
    #[doc(hidden)]
    pub fn footprint(&self, node: NodeId) -> Option<Footprint> {
        // The encoder of digests is compiled for each protocol anyway.
        let state_bytes = Digest::new(0).encode_and_count(&self.slots[node.0 as usize].state);
        let disk = self.rare_of(node).and_then(|rare| rare.disk.as_ref());
        let on_disk = disk.map(|disk| disk.footprint()).unwrap_or_default();
        (state_bytes > 0).then_some(Footprint { state_bytes, ..on_disk })
    }

    /// The digest of all events so far, without the states of nodes.
    #[must_use]
    pub fn history_digest(&self) -> u64 {
        self.digest.value()
    }

    /// Sends a command, which reaches the node at the time `at`, or now if that is past.
    pub fn command(&mut self, at: Time, node: NodeId, id: CommandId, command: P::Command) {
        self.other(at.0, node, Other::Command { id, command });
    }

    /// Tells a node the members of the system at the time `at`, or now if that is past.
    pub fn members(&mut self, at: Time, node: NodeId, members: Members) {
        self.other(at.0, node, Other::Members(members));
    }

    /// Tells a node that its connection to `peer` came up or went down, at the time `at`, or now if that is
    /// past.
    pub fn link_hint(&mut self, at: Time, node: NodeId, peer: NodeId, up: bool) {
        self.other(at.0, node, Other::Link { peer, up });
    }

    /// Runs the world until `limit`, which is excluded. The clock then shows `limit`, unless that is
    /// [`Time::MAX`].
    pub fn run_until(&mut self, limit: Time, watch: &mut impl Watch<P>) {
        while self.advance(limit, watch) {}
    }

    /// Handles the next event or fault before `limit`. If there is none, sets the clock to `limit`, unless
    /// that is [`Time::MAX`], and returns false.
    #[inline(always)]
    pub fn advance(&mut self, limit: Time, watch: &mut impl Watch<P>) -> bool {
        let stop = self.faults.next().min(limit).0;
        let has_handled = match self.modes.is_plain {
            true => self.handle_next_plainly(stop, watch),
            false => self.handle_next(stop, watch),
        };
        has_handled || self.reach(limit, watch)
    }

    /// Moves the clock to the next fault or to `limit`, when no event comes before either. Returns true if the fault comes first,
    /// and then carries it out.
    #[inline(never)]
    fn reach(&mut self, limit: Time, watch: &mut impl Watch<P>) -> bool {
        let fault = self.faults.next();
        if fault < limit {
            self.now = self.now.max(fault.0);
            self.strike(watch);
            return true;
        }
        if limit < Time::MAX {
            self.now = self.now.max(limit.0);
        }
        false
    }

    #[inline(always)]
    fn pop(&mut self, stop: u64) -> Option<(u64, Event<P>)> {
        if self.modes.shuffles_ties {
            let (at, event) = self.queue.pop_before(stop.min(TIME_MAX) << TIE_BITS)?;
            self.tie = at;
            return Some((at >> TIE_BITS, event));
        }
        self.pop_in_order(stop)
    }

    #[inline(always)]
    fn pop_in_order(&mut self, stop: u64) -> Option<(u64, Event<P>)> {
        let popped = self.queue.pop_before(stop);
        if self.slots.len() > CACHED_BYTES / size_of::<Slot<P>>()
            && let Some(event) = self.queue.peek_ahead(AHEAD)
        {
            queue::prefetch(&self.slots, event.route.to().0 as usize);
        }
        popped
    }

    #[inline(always)]
    fn push(&mut self, at: u64, to: NodeId, source: u32, body: Body<P>) {
        let route = Route::new(to, source);
        let at = if self.modes.shuffles_ties { self.shuffled(at, route) } else { at };
        self.queue.push(at, Event { route, body });
    }

    /// Adds eight random bits below the time, so that simultaneous events have an order that differs from
    /// seed to seed.
    #[cold]
    fn shuffled(&self, at: u64, route: Route) -> u64 {
        let bits = self.keys.roll(Purpose::Layout).at(route.0, at) >> (64 - TIE_BITS);
        (at.min(TIME_MAX) << TIE_BITS | bits).max(self.tie)
    }

    fn other(&mut self, at: u64, node: NodeId, other: Other<P>) {
        self.push(at.max(self.now), node, NOBODY, Body::Other(Box::new(other)));
    }

    fn slot(&mut self, node: NodeId) -> &mut Slot<P> {
        &mut self.slots[node.0 as usize]
    }

    /// The data that only some nodes have. Makes it if the node has none yet.
    fn rare(&mut self, node: NodeId) -> &mut Rare<P> {
        if self.rare.is_empty() {
            self.rare.resize_with(self.slots.len(), || None);
        }
        self.slots[node.0 as usize].is_rare = true;
        self.rare[node.0 as usize].get_or_insert_default()
    }

    /// The data that only some nodes have, or `None` if this node has none.
    #[inline(always)]
    fn rare_of(&self, node: NodeId) -> Option<&Rare<P>> {
        if !self.slots[node.0 as usize].is_rare {
            return None;
        }
        self.rare[node.0 as usize].as_deref()
    }

    /// The steady and the wall clock of a node.
    #[inline(always)]
    #[must_use]
    pub fn clocks(&self, node: NodeId) -> (Time, Time) {
        let origin = self.slots[node.0 as usize].origin.as_nanos();
        match self.rare_of(node).and_then(|rare| rare.clock) {
            None => (Time(self.now + origin), Time(clock::WALL_START + self.now)),
            Some(clock) => (clock.steady(self.now, origin), clock.wall(self.now)),
        }
    }

    /// The true time in which a node's clock advances by `span`.
    #[inline(always)]
    fn world_time(&self, node: NodeId, span: Duration) -> u64 {
        match self.rare_of(node).and_then(|rare| rare.clock) {
            None => span.as_nanos(),
            Some(clock) => clock.world_time(span),
        }
    }
}

/// How far ahead in the queue nodes are fetched into the cache.
const AHEAD: usize = 12;
/// Nodes that take at most this many bytes together stay in the cache by themselves.
const CACHED_BYTES: usize = 256 << 10;
/// Bits below the time that order simultaneous events where ties are shuffled.
const TIE_BITS: u32 = 8;
const TIME_MAX: u64 = u64::MAX >> TIE_BITS;

/// The number of a life, as events carry it.
const fn number(life: Life) -> u16 {
    life.0 as u16
}
