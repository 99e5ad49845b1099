//! A hub as a node: the [`Hub`] decides, its log keeps and replicates what it is told, and the node carries out its outputs.
//!
//! The log is a [`Group`](seedbed_core_log::Group) of one or more hubs. Only the leading hub hears workers and sends them
//! anything, and only what follows from committed entries. All hubs report what has happened, and answer their own clients.
//!
//! A hub that begins to lead knows everything that was decided, and tells all workers that it leads. Heartbeats repair lost
//! messages: a worker lists its copies, and the hub sends it again the copies that it should have, and revokes those that are
//! no longer needed.

mod authority;
mod outputs;
mod reports;
mod restarts;

use std::sync::Arc;

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{CommandId, Context, Duration, Input, InputOf, NodeId, Time};
use seedbed_core_log::{self as replication, Embedded, Stepped};
use serde::{Serialize, Serializer};

use super::clients::Clients;
use super::in_flight::InFlight;
use super::machine::{Change, HubLog, ReplicatedHub};
use super::messages::{Job, Message, Notice, Record, Refusal, Timer};
use super::modules::Modules;
use super::parameters::Config;
use super::shipping::origin::Origin;
use super::upgrade::JOBS_ALWAYS_SAVED;
use super::worker::Worker;
use super::{Cluster, Cx, store};
use crate::hub::{CopyId, Event, Hub, TaskId, Watch};
use crate::trust::Identity;
use outputs::Outbox;
use restarts::Restarts;

/// The time after which a hub with a full disk tries again to convert the log of an earlier version.
const FULL_PAUSE: Duration = Duration::from_secs(1);
/// The hub logs the wall clock anew if it differs from the expected time by more than this.
const CLOCK_TOLERANCE: Duration = Duration::from_secs(1);

/// A hub as a node.
#[derive(Clone, Debug, Serialize)]
pub struct HubNode {
    #[serde(skip)]
    pub(crate) config: Arc<Config>,
    /// Only clients wait for the log.
    #[serde(serialize_with = "without_waiters")]
    pub(super) log: Embedded<ReplicatedHub, CommandId>,
    /// Whether this hub leads, and knows everything that was decided before.
    leads: bool,
    /// The version of the protocol whose rules it has logged since it began to lead, or 0.
    pub(super) upgraded_to: u16,
    /// The workers, as long as this hub leads.
    watch: Watch,
    /// The workers that have sent a heartbeat since then. Each learns again who leads, because the first message may be lost.
    greeted: OrderedSet<NodeId>,
    #[serde(skip_serializing_if = "Restarts::is_empty")]
    restarts: Restarts,
    /// When the timer for silent workers fires.
    looks_at: Option<Time>,
    /// The difference between the wall clock and the log's clock, as the log has it.
    epoch: Time,
    /// The first task that this node has not seen accepted.
    next_task: TaskId,
    /// The reference run that this node computes.
    computing: Option<CopyId>,
    pub(super) clients: Clients,
    pub(super) modules: Modules,
    #[serde(skip_serializing_if = "InFlight::is_empty")]
    assignments_in_flight: InFlight<CopyId>,
    /// The first copy that this node has not sent. An earlier one that the hub starts was sent ahead.
    #[serde(skip)]
    next_unsent: CopyId,
    #[serde(skip)]
    pub(super) origin: Origin,
    /// For its worker: how often a simulated disk of this node was replaced.
    #[serde(skip)]
    pub(super) replaced_disks: u32,
    /// Whether the log of an earlier version is being converted.
    is_converting: bool,
    /// Why the node does nothing in this life.
    stopped: Option<Refusal>,
    #[serde(skip)]
    pub(crate) me: NodeId,
    /// With `any_hub`: the nodes of the cluster, if the driver has named them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) nodes: Option<Arc<[NodeId]>>,
    /// The members with a valid key, if the driver has named them.
    #[serde(skip)]
    pub(super) members: Option<Arc<[NodeId]>>,
    /// Whether a worker may have ceased to be one of them.
    #[serde(skip)]
    pub(super) may_await_revoked: bool,
    /// The worker on the same node, while it computes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) worker: Option<Box<Worker>>,
    /// Whether the node is about to stop, and so starts no worker.
    #[serde(skip)]
    pub(super) is_draining: bool,
}

/// The waiters add nothing to the state: the log's own requests name the same commands.
fn without_waiters<S: Serializer>(
    log: &Embedded<ReplicatedHub, CommandId>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    log.group().serialize(serializer)
}

/// The node of a worker.
pub(crate) const fn node(who: Identity) -> NodeId {
    NodeId(who.0 as u32)
}

impl HubNode {
    pub(super) fn new(config: &Arc<Config>, me: NodeId) -> Self {
        Self {
            config: Arc::clone(config),
            log: Embedded::boot(&config.log, me),
            leads: false,
            upgraded_to: 0,
            watch: Watch::default(),
            greeted: OrderedSet::new(),
            restarts: Restarts::default(),
            looks_at: None,
            epoch: Time::ZERO,
            next_task: TaskId(0),
            computing: None,
            clients: Clients::default(),
            modules: Modules::default(),
            assignments_in_flight: InFlight::default(),
            next_unsent: CopyId(0),
            origin: Origin::default(),
            replaced_disks: 0,
            is_converting: false,
            stopped: None,
            me,
            nodes: None,
            members: None,
            may_await_revoked: false,
            worker: None,
            is_draining: false,
        }
    }

    /// Whether this hub leads, and knows everything that was decided before.
    #[must_use]
    pub const fn leads(&self) -> bool {
        self.leads
    }

    /// The state machine that makes the decisions.
    #[must_use]
    pub const fn hub(&self) -> &Hub {
        self.log().machine().hub()
    }

    /// The log that all hubs share.
    #[must_use]
    pub const fn log(&self) -> &HubLog {
        self.log.group()
    }

    /// The latest entry that a reply of this hub has reflected.
    #[must_use]
    pub const fn last_answered(&self) -> u64 {
        self.log.last_answered_index()
    }

    /// Why the hub takes no commands.
    pub(crate) fn unavailable(&self) -> Option<Refusal> {
        let is_full = self.log.is_full() && self.log.leader().is_none();
        let halted = self.log.halted().map(Refusal::from);
        self.stopped.clone().or(halted).or_else(|| is_full.then_some(Refusal::Full))
    }

    /// Whether the log runs in this life. It may have halted since.
    pub(super) const fn has_log(&self) -> bool {
        self.stopped.is_none()
    }

    pub(super) fn step(&mut self, input: InputOf<Cluster>, cx: &mut Cx<'_>) {
        let checkpoint = self.log.last_checkpoint();
        match input {
            Input::Start { log } => self.start(log, cx),
            Input::Command { id, command } => self.command(id, command, cx),
            Input::Timer { timer: Timer::Convert } => self.convert_again(cx),
            _ if self.stopped.is_some() => {}
            Input::Message { from, message: Message::Log(message), blob } if self.config.may_be_hub(from) => {
                self.step_log(Input::Message { from, message: *message, blob }, cx);
            }
            // A hub whose log has halted neither hears workers nor hands out modules.
            Input::Message { .. } | Input::Blob(_) if self.log.halted().is_some() => {}
            Input::Message { from, message, blob } => self.hear(from, message, blob, cx),
            Input::Timer { timer: Timer::Log(timer) } => self.step_log(Input::Timer { timer }, cx),
            Input::Timer { timer: Timer::Silence } => self.look_for_silent(cx),
            Input::Timer { timer: Timer::Modules } => self.send_modules(cx),
            // Otherwise, entries would follow on a state that is not on disk.
            Input::Full { .. } if self.is_converting => {
                self.stopped = Some(Refusal::Full);
                cx.set(Timer::Convert, FULL_PAUSE);
            }
            Input::Full { record: Record::Log(record) } => self.step_log(Input::Full { record }, cx),
            Input::Full { record: Record::Converted } => {
                let stepped = self.log.on_other_record_refused(cx);
                self.on_log(stepped, cx);
            }
            // A worker that has stopped leaves its jobs behind.
            Input::Ran { job, .. } if self.config.has_pairs() && self.computing != Some(job.copy) => {}
            Input::Ran { job, outcome } => {
                self.computing = None;
                let outcome = self.read(job.copy, Some(&job.call), outcome);
                self.change(vec![Event::ReferenceComputed { copy: job.copy, outcome }], cx);
            }
            Input::Blob(news) => self.module(news, cx),
            Input::Link { peer, up: true } => {
                self.assignments_in_flight.lose(peer);
                self.modules.in_flight.lose(peer);
            }
            _ => {}
        }
        if self.leads && self.log.is_followed(cx.now) {
            self.upgrade_rules_if_due(cx);
            self.forget_revoked(cx);
            self.check_clock(cx);
            self.set_silence_timer(cx);
        }
        if self.config.parameters.durable && (1..self.log.last_checkpoint()).contains(&checkpoint) {
            // An old record would keep the store from freeing the start of its log. It comes last in the step, because a
            // full disk names only the first record that it refuses.
            cx.checkpoint(vec![Record::Converted]);
        }
    }

    /// Reads the log. That of an earlier version becomes the first checkpoint of the shared log.
    fn start(&mut self, log: Vec<Record>, cx: &mut Cx<'_>) {
        if log.iter().any(|record| self.config.is_foreign(record)) {
            // Other policies would make other decisions from the same entries.
            self.stopped = Some(Refusal::Unreadable);
            return;
        }
        if cx.program_version >= JOBS_ALWAYS_SAVED {
            self.log.compare_checkpoints_only_if(|machine| {
                !machine.hub().rules().replicas_may_hold_different_jobs()
            });
        } else {
            self.log = Embedded::boot(&self.config.log_of_earlier_release(), cx.me);
        }
        let (mut own, mut early) = (Vec::new(), Vec::new());
        for record in log {
            match record {
                Record::Log(record) => own.push(record),
                Record::Converted => {}
                record => early.push(record),
            }
        }
        let is_begun = own.iter().any(|record| matches!(record, replication::Record::Checkpoint { .. }));
        if early.is_empty() || is_begun {
            self.step_log(Input::Start { log: own }, cx);
        } else {
            let mut hub = Hub::new(Arc::new(self.config.rules.of_early_logs()));
            if store::restore(early, &mut hub).is_none() {
                // The hub must not start with an empty state in place of its promises.
                self.stopped = Some(Refusal::Unreadable);
                return;
            }
            self.convert(ReplicatedHub::of(hub), cx);
        }
        if is_begun {
            cx.checkpoint(vec![Record::Converted]);
        }
        let hubs = self.log.members().voters.len();
        if hubs > self.config.parameters.replicas as usize && !self.config.parameters.any_hub {
            // The others would be workers, and keep no majority of the log.
            self.stopped = Some(Refusal::FewerHubs(hubs));
        }
    }

    /// Begins the shared log with a hub that has a past.
    fn convert(&mut self, hub: ReplicatedHub, cx: &mut Cx<'_>) {
        self.is_converting = true;
        let now = hub.hub().now();
        self.with_log(|log, cx| log.bootstrap(hub, now, cx), cx);
        cx.checkpoint(vec![Record::Converted]);
    }

    /// The disk was full before.
    fn convert_again(&mut self, cx: &mut Cx<'_>) {
        self.stopped = None;
        let log = Embedded::boot(&self.config.log, cx.me);
        let before = std::mem::replace(&mut self.log, log);
        self.convert(before.machine().clone(), cx);
    }

    pub(super) fn step_log(&mut self, input: InputOf<HubLog>, cx: &mut Cx<'_>) {
        let stepped = self.log.step(input, cx);
        self.on_log(stepped, cx);
    }

    /// Calls a method of the log, and carries out everything that follows from it.
    pub(super) fn with_log(
        &mut self,
        run: impl FnOnce(&mut HubLog, &mut Context<'_, HubLog>),
        cx: &mut Cx<'_>,
    ) {
        let stepped = self.log.run(run, cx);
        self.on_log(stepped, cx);
    }

    /// Carries out what follows from a step of the log. The leader then lets the hubs join that have no vote yet.
    pub(super) fn on_log(&mut self, stepped: Stepped<ReplicatedHub, CommandId>, cx: &mut Cx<'_>) {
        self.carry_out_step(stepped, cx);
        if self.config.parameters.any_hub {
            if self.log.leads()
                && let Some(change) = self.due_change()
            {
                let stepped = self.log.run(|log, cx| log.begin_member_change(change, cx), cx);
                self.carry_out_step(stepped, cx);
            }
        } else if self.log.members().voters.len() != self.config.parameters.replicas as usize
            && self.log.leads()
        {
            let hubs: Vec<NodeId> = self.config.hubs().collect();
            let stepped = self.log.run(|log, cx| log.aim_for(&hubs, cx), cx);
            self.carry_out_step(stepped, cx);
        }
    }

    fn carry_out_step(&mut self, stepped: Stepped<ReplicatedHub, CommandId>, cx: &mut Cx<'_>) {
        let Stepped { outputs, answers, is_installed } = stepped;
        self.leads &= self.log.leads();
        if !outputs.is_empty() {
            let mut outbox = Outbox::default();
            for (origin, output) in outputs {
                self.carry_out(origin, output, &mut outbox, cx);
            }
            self.send(outbox, cx);
        }
        if is_installed {
            self.look_for_ended(cx);
        }
        for (id, outcome) in answers {
            self.answered(id, outcome, cx);
        }
        if self.log.halted().is_some() {
            self.dismiss_waiting(cx);
        }
    }

    /// Writes events to the log, if this hub leads.
    pub(super) fn change(&mut self, events: Vec<Event>, cx: &mut Cx<'_>) {
        self.write(Change::Events(events), cx);
    }

    fn write(&mut self, change: Change, cx: &mut Cx<'_>) {
        if self.may_lose_copies(&change) {
            self.upgrade_rules(cx);
        }
        self.with_log(|log, cx| log.change(Arc::new(change), cx), cx);
    }

    /// This hub begins to lead. All workers count as alive, until they are silent for too long.
    fn lead(&mut self, cx: &mut Cx<'_>) {
        (self.leads, self.is_converting) = (true, false);
        self.watch = Watch::default();
        self.upgraded_to = 0;
        self.may_await_revoked = true;
        self.greeted.clear();
        self.restarts = Restarts::default();
        self.looks_at = None;
        let hub = self.log.machine().hub();
        self.epoch = hub.epoch();
        let mut workers: OrderedSet<NodeId> = self.config.worker_nodes().collect();
        let mut gone = Vec::new();
        for (worker, _) in hub.workers() {
            if self.config.is_hub(node(worker)) && !self.config.has_pairs() {
                // It was a worker before `replicas` was raised.
                gone.push(Event::WorkerLeft { worker });
                continue;
            }
            self.watch.begin(worker, cx.now, hub.rules());
            workers.insert(node(worker));
        }
        for worker in workers {
            self.announce_lead(worker, cx);
        }
        cx.notify(Notice::Resumed { tasks: hub.submitted() });
        if !gone.is_empty() {
            self.change(gone, cx);
        }
    }

    /// Tells the hub of the workers that cannot return. One that is still registered must get no further task.
    fn forget_revoked(&mut self, cx: &mut Cx<'_>) {
        if self.hub().rules().tracks_orphaned_runs()
            && std::mem::take(&mut self.may_await_revoked)
            && let Some(members) = &self.members
        {
            let is_revoked = |who: &Identity| !members.contains(&node(*who));
            let registered = self.hub().workers().map(|(who, _)| who).filter(is_revoked);
            let absent =
                self.hub().absent_workers().filter(is_revoked).map(|worker| Event::LeftForGood { worker });
            let events: Vec<Event> =
                registered.map(|worker| Event::WorkerLeft { worker }).chain(absent).collect();
            if !events.is_empty() {
                self.change(events, cx);
            }
        }
    }

    fn check_clock(&mut self, cx: &mut Cx<'_>) {
        let epoch = Time(cx.wall.0.saturating_sub(self.log.clock(cx.now).0));
        if epoch.0.abs_diff(self.epoch.0) > CLOCK_TOLERANCE.as_nanos() {
            self.epoch = epoch;
            self.change(vec![Event::Clock { epoch }], cx);
        }
    }

    fn set_silence_timer(&mut self, cx: &mut Cx<'_>) {
        if let Some(at) = self.watch.next()
            && self.looks_at.is_none_or(|set| at < set)
        {
            cx.set(Timer::Silence, at.since(cx.now));
            self.looks_at = Some(at);
        }
    }

    fn look_for_silent(&mut self, cx: &mut Cx<'_>) {
        self.looks_at = None;
        if self.leads && self.log.is_followed(cx.now) {
            let silent = self.watch.take_silent(cx.now, self.log.machine().hub().rules());
            if !silent.is_empty() {
                self.change(silent.into_iter().map(|worker| Event::WorkerLeft { worker }).collect(), cx);
            }
        }
    }

    pub(super) fn hears_workers(&self, cx: &Cx<'_>) -> bool {
        self.leads && self.log.is_followed(cx.now)
    }

    /// Whether the hub or its worker still waits for a job.
    pub(super) fn wants_job(&self, job: &Job) -> bool {
        let is_reference = self.hub().reference_run().is_some_and(|(copy, ..)| copy == job.copy);
        is_reference || self.worker.as_ref().is_some_and(|worker| worker.wants(job))
    }

    /// Starts the reference run that the hub wants, unless it is already running.
    fn compute(&mut self, cx: &mut Cx<'_>) {
        if let Some((copy, call, work)) = self.log.machine().hub().reference_run()
            && self.computing.replace(copy) != Some(copy)
        {
            cx.run(Job { copy, call: Arc::clone(call), work });
        }
    }
}
