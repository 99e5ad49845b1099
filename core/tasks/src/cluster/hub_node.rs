//! A hub as a node: the [`Hub`] decides, its log keeps and replicates what it is told, and the node carries out its outputs.
//!
//! The log is a [`Group`](seedbed_core_log::Group) of one or more hubs. Only the leading hub hears workers and sends them
//! anything, and only what follows from committed entries. All hubs report what has happened, and answer their own clients.
//!
//! A hub that begins to lead knows everything that was decided, and tells all workers that it leads. Heartbeats repair lost
//! messages: a worker lists its copies, and the hub sends it again the copies that it should have, and revokes those that are
//! no longer needed.

mod authority;
mod restarts;

use std::sync::Arc;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Blob, CommandId, Context, Duration, Input, InputOf, NodeId, Time};
use seedbed_core_log::{self as replication, Embedded, Stepped};
use serde::{Serialize, Serializer};

use super::clients::Clients;
use super::in_flight::InFlight;
use super::machine::{Change, HubLog, ReplicatedHub, first_copy_at};
use super::messages::{AssignedCopy, Job, JobOutcome, Message, Notice, Record, Refusal, Timer};
use super::modules::Modules;
use super::parameters::Config;
use super::shipping::origin::Origin;
use super::shipping::{Orders, assignment};
use super::upgrade::{JOBS_ALWAYS_SAVED, SPARES_LATER_COPIES, TERMS_AND_PERMITS};
use super::worker::Worker;
use super::{Cluster, Cx, store};
use crate::call::{Call, Service};
use crate::hub::{
    self, Capacity, CopyId, EarlierLives, Event, Hub, NO_LEASE, Output, TaskId, TaskStage, Watch,
};
use crate::program::Failure;
use crate::trust::{Comparator, Identity, TaskAnswer, Validation};
use restarts::Restarts;

/// The maximum number of assignments in one message.
const ASSIGNMENTS_MAX: usize = 256;
/// The maximum length of all arguments in one message, in bytes, because frames between nodes are limited. A
/// single longer argument gets a message of its own.
const ARGUMENTS_MAX: usize = 64 << 10;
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

/// The messages that follow from one input, collected so that each node gets one.
#[derive(Default)]
struct Outbox {
    assign: OrderedMap<Identity, Vec<AssignedCopy>>,
    revoke: OrderedMap<NodeId, Vec<CopyId>>,
    taken: OrderedMap<NodeId, Vec<CopyId>>,
    orders: Orders,
    has_lost_holder: bool,
}

/// The node of a worker.
pub(crate) const fn node(who: Identity) -> NodeId {
    NodeId(who.0 as u32)
}

/// The number of assignments that go into the next message.
fn together(assignments: &[AssignedCopy]) -> usize {
    let mut bytes = 0;
    let fits = |assignment: &&AssignedCopy| {
        bytes += assignment.argument_length();
        bytes <= ARGUMENTS_MAX
    };
    assignments.iter().take(ASSIGNMENTS_MAX).take_while(fits).count().max(1)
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

    fn hear(&mut self, from: NodeId, message: Message, blob: Option<Blob>, cx: &mut Cx<'_>) {
        let is_own = |worker: Identity| {
            node(worker) == from && (worker.0 == u64::from(from.0) || self.config.parameters.anonymous)
        };
        let is_hub = self.config.may_be_hub(from);
        match message {
            Message::Want { module } => self.want(from, module, cx),
            Message::Module { module } if is_hub => self.fetched(from, module, blob, cx),
            Message::Keep { module } if is_hub => self.store_for(from, module, blob, cx),
            Message::Kept { module } if is_hub => self.is_stored(module, from, cx),
            // Workers repeat everything that got no answer.
            _ if !self.hears_workers(cx) => {}
            // With such a tag, a deployed worker could keep its leases for ever.
            Message::Join { worker, capacity, .. }
                if capacity.is_networked() && !self.config.is_networked(self.me) =>
            {
                cx.send_now(from, Message::Refused { worker, is_barred: false });
            }
            Message::Join { worker, begun, capacity, earlier } if is_own(worker) => {
                self.join(worker, begun, capacity, earlier, cx)
            }
            Message::Leave { worker } if is_own(worker) => {
                self.change(vec![Event::WorkerLeft { worker }], cx);
            }
            Message::Heartbeat { worker, running } if is_own(worker) => self.beat(worker, running, cx),
            Message::Results { worker, results } if is_own(worker) => self.results(worker, results, cx),
            Message::WhoLeads { question } => {
                cx.send_now(from, Message::Leads { term: self.log.term(), question: Some(question) });
            }
            Message::AskPermit { worker, question, unconfirmed, permitted } if is_own(worker) => {
                self.give_permits(worker, question, unconfirmed, permitted, cx);
            }
            _ => {}
        }
    }

    fn join(
        &mut self,
        worker: Identity,
        begun: u64,
        capacity: Capacity,
        earlier: EarlierLives,
        cx: &mut Cx<'_>,
    ) {
        let registered = self.log.machine().begun(worker);
        let is_registered = registered == Some(begun);
        let offers_programs = self.hub().rules().tracks_orphaned_runs() && capacity.offers_programs();
        let has_other_life = registered.is_some() || self.restarts.has_admitted_other(worker, begun);
        // The entries before this request may yet give a program to that life.
        let may_get_programs = offers_programs && has_other_life && self.log.has_unapplied_entries();
        let ends_programs = !is_registered
            && self.hub().lost_incarnation(worker) != Some(begun)
            && (may_get_programs || self.hub().has_native_runs(worker));
        if ends_programs && !self.restarts.confirm(worker, begun, cx.now, self.config.parameters.heartbeat) {
            return;
        }
        self.restarts.forget(worker);
        if is_registered {
            cx.send_now(node(worker), Message::Welcome { begun });
        } else {
            if offers_programs {
                self.restarts.admit(worker, begun);
            }
            self.write(Change::Join { worker, begun, capacity, earlier }, cx);
        }
    }

    fn beat(&mut self, worker: Identity, running: Vec<CopyId>, cx: &mut Cx<'_>) {
        self.restarts.forget(worker);
        if let Some(last) = running.iter().filter(|copy| self.may_be_of_successor(**copy, cx)).max() {
            // It may also be left from a lost log. Only a true leader can commit this, and then revokes it at the next heartbeat.
            self.change(vec![Event::Resumed { next_copy: CopyId(last.0 + 1) }], cx);
        }
        let hub = self.log.machine().hub();
        let is_up_to_date = hub.has_exactly_these_leases(worker, &running);
        if !is_up_to_date && !hub.has_worker(worker) {
            // No revocation has reached it since it was given up. In earlier versions, it registers again only when it is idle.
            let copies: Vec<CopyId> = running
                .into_iter()
                .filter(|copy| hub.is_copy_useless(*copy) && !self.may_be_of_successor(*copy, cx))
                .collect();
            if !copies.is_empty() {
                cx.send_now(node(worker), Message::Revoke { copies });
            }
            return cx.send_now(node(worker), Message::Unknown { worker });
        }
        self.watch.hear(worker, cx.now, true, hub.rules());
        if self.greeted.insert(node(worker)) {
            self.announce_lead(node(worker), cx);
        }
        // Most heartbeats tell nothing new.
        if !is_up_to_date || !self.assignments_in_flight.is_empty() {
            self.repair_copies(worker, running.into_iter().collect(), cx);
        }
    }

    /// Whether a copy may come from a later leader, because this hub has not reached its number. For a moment, a replaced leader does
    /// not know that it is.
    fn may_be_of_successor(&self, copy: CopyId, cx: &Cx<'_>) -> bool {
        // A worker must not be able to push the numbers to their end.
        const CLOCK_ERROR_MAX: Duration = Duration::from_secs(86_400);
        cx.program_version >= SPARES_LATER_COPIES
            && self.config.is_replicated()
            && !self.hub().is_copy_id_used(copy)
            && copy < first_copy_at(cx.wall + CLOCK_ERROR_MAX)
    }

    /// Makes up for the lost messages about the copies of a worker, which has told those that it has.
    fn repair_copies(&mut self, worker: Identity, has: OrderedSet<CopyId>, cx: &mut Cx<'_>) {
        let hub = self.log.machine().hub();
        let mut outbox = Outbox::default();
        let mut events = Vec::new();
        for copy in hub.assignments(worker).filter(|copy| !has.contains(copy)) {
            if hub.is_superseded(copy) {
                events.push(Event::Result { worker, copy, outcome: hub::CopyOutcome::Stopped });
            } else if let Some(assignment) = assignment(hub, copy, self.me, &mut outbox.orders) {
                outbox.assign.entry(worker).or_default().push(assignment);
            }
        }
        self.assignments_in_flight.confirm(
            node(worker),
            |copy| has.contains(&copy) || !hub.is_wanted(copy),
            cx.now,
        );
        let copies = hub.dropped(worker, &has);
        // A lost copy that has not returned with its worker would use cores that the hub takes for free.
        let is_wanted = if hub.rules().tracks_incidents() { Hub::is_current } else { Hub::is_wanted };
        let unwanted = has.into_iter().filter(|copy| !is_wanted(hub, *copy) && !hub.must_run_to_end(*copy));
        let unwanted: Vec<CopyId> = unwanted.filter(|copy| !self.may_be_of_successor(*copy, cx)).collect();
        // Each order of data comes with an assignment.
        if !unwanted.is_empty() || !outbox.assign.is_empty() {
            outbox.revoke.insert(node(worker), unwanted);
            self.send(outbox, cx);
        }
        if !copies.is_empty() {
            events.push(Event::Dropped { worker, copies });
        }
        if !events.is_empty() {
            self.change(events, cx);
        }
    }

    fn results(&mut self, worker: Identity, results: Vec<(CopyId, JobOutcome)>, cx: &mut Cx<'_>) {
        self.watch.hear(worker, cx.now, false, self.log.machine().hub().rules());
        let has_ended = |copy| results.iter().any(|(ended, _)| *ended == copy);
        self.assignments_in_flight.confirm(node(worker), has_ended, cx.now);
        let events = results.into_iter().map(|(copy, mut outcome)| {
            let is_answer = matches!(outcome, JobOutcome::Answered(_));
            cx.notify(Notice::Returned { copy, worker, is_answer });
            if let JobOutcome::Failed(error) = &mut outcome {
                error.truncate(error.floor_char_boundary(hub::REASON_BYTES_MAX));
                // Events reach users who may not see the task.
                let error = Failure::of(error).map_or(error.as_str(), |failure| failure.summary).to_owned();
                cx.notify(Notice::Failed { copy, worker, error });
            }
            let call = self.hub().work(copy).map(|work| &**work.call);
            Event::Result { worker, copy, outcome: self.read(copy, call, outcome) }
        });
        let events = events.collect();
        self.change(events, cx);
    }

    /// Converts the result of a computation for the hub. It has no call if the hub has forgotten the copy.
    fn read(&self, copy: CopyId, call: Option<&Call>, outcome: JobOutcome) -> hub::CopyOutcome {
        match outcome {
            JobOutcome::Answered(bytes) if call.is_some_and(|call| self.is_verbatim(copy, call, &bytes)) => {
                hub::CopyOutcome::Answered(TaskAnswer::Bytes(bytes))
            }
            JobOutcome::Answered(bytes) => {
                hub::CopyOutcome::Answered(Comparator::of(&self.config.parameters.trust).read(&bytes))
            }
            JobOutcome::Failed(error) => hub::CopyOutcome::FailedWith(error),
            JobOutcome::Stopped => hub::CopyOutcome::Stopped,
        }
    }

    /// Whether an answer counts as it is, whatever the comparator would make of it.
    fn is_verbatim(&self, copy: CopyId, call: &Call, answer: &[u8]) -> bool {
        // The built-in services never answer with nothing, and always in a form that their user can foresee. An empty answer to
        // them is that of a lazy saboteur.
        let is_built_in = matches!(call, Call::Service(call) if call.service != Service::Wasm);
        if is_built_in || answer.len() > crate::trust::ANSWER_BYTES_MAX {
            return false;
        }
        // A spot-check and its reference run must be read alike, so their task has no say.
        let Some((task, false)) = self.hub().task_of(copy) else { return answer.is_empty() };
        let task = self.hub().task(task);
        match task.and_then(|task| task.spec.validation).unwrap_or(self.config.parameters.trust.validation) {
            Validation::None => true,
            // DistriCloud counts an empty answer as a missing one.
            Validation::Districloud => false,
            _ => answer.is_empty(),
        }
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

    /// Carries out an output of the hub. Only the leading hub sends anything to workers.
    fn carry_out(
        &mut self,
        origin: replication::Origin,
        output: Output,
        outbox: &mut Outbox,
        cx: &mut Cx<'_>,
    ) {
        let (leads, is_news) = (origin == replication::Origin::Own, origin != replication::Origin::Restored);
        let notify = |notice, cx: &mut Cx<'_>| {
            if is_news {
                cx.notify(notice);
            }
        };
        match output {
            Output::Notice { task, stage } => {
                notify(Notice::Task { task, stage }, cx);
                if stage.is_final() {
                    self.ended(task, cx);
                }
                if leads && matches!(stage, TaskStage::Validated(_)) && self.config.is_networked(self.me) {
                    outbox.orders.pass_on(self.hub(), task, self.me);
                }
            }
            Output::Judged { worker, task, judgement } => {
                notify(Notice::Judged { worker, task, judgement }, cx);
            }
            Output::Joined { worker } => {
                notify(Notice::Joined { worker }, cx);
                self.welcome(worker, leads, cx);
            }
            Output::Lost { worker } => {
                notify(Notice::Lost { worker }, cx);
                outbox.has_lost_holder |= leads && self.hub().rules().tracks_data();
                self.watch.end(worker);
                self.may_await_revoked = true;
            }
            Output::Blacklisted { worker } => {
                notify(Notice::Blacklisted { worker }, cx);
                if leads {
                    cx.send_now(node(worker), Message::Refused { worker, is_barred: true });
                }
            }
            // A submission that the client repeats has earlier tasks.
            Output::Reply { reply: hub::Reply::Submitted { first, count }, .. }
                if first >= self.next_task =>
            {
                self.next_task = TaskId(first.0 + u64::from(count));
                notify(Notice::Accepted { first, count }, cx);
            }
            Output::Reply { .. } => {}
            _ if !leads => {}
            Output::Assign { worker, task, attempt, copy, lease, .. } => {
                if lease != NO_LEASE {
                    cx.notify(Notice::Assigned { task, attempt, copy, worker });
                }
                if copy >= self.next_unsent {
                    self.next_unsent = CopyId(copy.0 + 1);
                    let assignment = assignment(self.hub(), copy, self.me, &mut outbox.orders);
                    outbox.assign.entry(worker).or_default().extend(assignment);
                }
            }
            Output::Compute { .. } => self.compute(cx),
            Output::Revoke { worker, copy } => outbox.revoke.entry(node(worker)).or_default().push(copy),
            Output::Recorded { worker, copy } => outbox.taken.entry(node(worker)).or_default().push(copy),
            Output::Unwelcome { worker } => {
                cx.send_now(node(worker), Message::Refused { worker, is_barred: false });
            }
            Output::Unknown { worker } => cx.send_now(node(worker), Message::Unknown { worker }),
            Output::Resumed => self.lead(cx),
        }
    }

    /// A worker is registered.
    fn welcome(&mut self, worker: Identity, leads: bool, cx: &mut Cx<'_>) {
        if !leads {
            return;
        }
        let hub = self.log.machine().hub();
        self.watch.begin(worker, cx.now, hub.rules());
        let is_barred = hub.book().standing(worker).blacklisted;
        let message = match self.log.machine().begun(worker) {
            Some(begun) if !is_barred => Message::Welcome { begun },
            _ => Message::Refused { worker, is_barred },
        };
        cx.send_now(node(worker), message);
        if cx.version >= TERMS_AND_PERMITS {
            // A new life knows no term, and perhaps not even the version. It must know both before its first assignment.
            self.announce_lead(node(worker), cx);
            self.greeted.remove(&node(worker));
        }
    }

    fn send(&mut self, outbox: Outbox, cx: &mut Cx<'_>) {
        for (to, copies) in outbox.taken {
            cx.send_now(to, Message::Taken { copies });
        }
        for (to, copies) in outbox.revoke {
            if !copies.is_empty() {
                cx.send_now(to, Message::Revoke { copies });
            }
        }
        for (worker, mut assignments) in outbox.assign {
            let begun = self.log.machine().begun(worker).unwrap_or_default();
            assignments.retain(|assigned| {
                self.assignments_in_flight.begin(
                    node(worker),
                    assigned.copy,
                    assigned.argument_length(),
                    cx.now,
                )
            });
            while !assignments.is_empty() {
                let rest = assignments.split_off(together(&assignments));
                cx.send_now(node(worker), Message::Assign { begun, assignments });
                assignments = rest;
            }
        }
        outbox.orders.send(self.log.machine(), cx);
        if outbox.has_lost_holder {
            self.ask_for_progress(cx);
        }
    }
}
