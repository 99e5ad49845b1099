//! A worker: runs the copies that the hub assigns, and repeats each result until the hub confirms it.

mod drain;
mod holders;
mod leader;
mod line;
mod permits;
mod results;
mod supply;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::sync::Arc;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::settings::Bytes;
use seedbed_contract::{Blob, BlobId, BlobInput, Dice, Duration, Input, InputOf, NodeId, Time};
use serde::Serialize;

use super::defect::Defect;
use super::in_flight::InFlight;
use super::messages::{AssignedCopy, How, Job, JobOutcome, Message, Notice, Refusal, Reply, Timer};
use super::parameters::{Config, WorkerSpec};
use super::shipping::claim_origin;
use super::shipping::origin::Origin;
use super::upgrade::{ANSWERED_COPIES_LEAVE, BUSY_WORKERS_RETURN, ONE_RUN_AT_A_TIME, ORDERLY_SHUTDOWN};
use super::{Cluster, Cx, HUB};
use crate::call::{Call, stand_in};
use crate::hub::{Capacity, CopyId, EarlierLives};
use crate::trust::{Fixed, Identity};
use drain::Drain;
use leader::Leader;
use line::Line;
use permits::Permits;
use supply::Supply;

/// The maximum number of copies that a worker has at a time.
const COPIES_MAX: usize = 65_536;
/// The number of finished copies that a worker remembers, so that it does not run a repeated assignment
/// again.
const DONE_MAX: usize = 4_096;

/// The state of a worker.
#[derive(Clone, Debug, Serialize)]
pub struct Worker {
    #[serde(skip)]
    pub(super) config: Arc<Config>,
    me: Identity,
    /// The hub that led last, as far as the worker knows.
    hub: NodeId,
    #[serde(skip_serializing_if = "Option::is_none")]
    leader: Option<Leader>,
    /// A random number, drawn when this identity started.
    begun: u64,
    capacity: Capacity,
    is_welcome: bool,
    /// Whether the worker answers computations that take no time without a job.
    is_hasty: bool,
    /// The copies that the worker runs, or has yet to start.
    running: OrderedSet<CopyId>,
    /// The cores and the memory that each started copy occupies.
    occupied: OrderedMap<CopyId, (u32, Bytes)>,
    /// The started copies whose effects must be over before the hub hears of their end.
    #[serde(skip)]
    programs: OrderedMap<CopyId, ProgramState>,
    #[serde(skip_serializing_if = "Permits::is_empty")]
    permits: Permits,
    /// Copies that have yet to start, because others occupy the room that the hub has kept for them. They go before the line.
    queue: VecDeque<AssignedCopy>,
    #[serde(skip_serializing_if = "Line::is_empty")]
    line: Line,
    #[serde(skip)]
    supply: Supply,
    #[serde(skip)]
    pub(super) origin: Origin,
    /// How often its simulated disk was replaced. The hub then knows that its data are lost.
    #[serde(skip)]
    pub(super) replaced_disks: u32,
    /// The commands that it forwards once the hub knows of its new disk. Otherwise, their inputs would count as lost with the old one.
    #[serde(skip)]
    unforwarded: Option<Vec<Message>>,
    /// When the timer [`Timer::Report`] fires.
    #[serde(skip)]
    reports_at: Option<Time>,
    /// When it last asked to be registered.
    #[serde(skip)]
    joined_at: Time,
    /// Results that the hub has not confirmed.
    results: OrderedMap<CopyId, JobOutcome>,
    #[serde(skip_serializing_if = "InFlight::is_empty")]
    results_in_flight: InFlight<CopyId>,
    /// Finished copies: the latest ones, which have the highest numbers.
    done: OrderedSet<CopyId>,
    /// Copies whose data is being transferred.
    fetching: OrderedMap<CopyId, AssignedCopy>,
    /// Missing modules, each with the copies that wait for it.
    modules: OrderedMap<BlobId, Vec<AssignedCopy>>,
    /// Modules that are stored on this node.
    has: OrderedSet<BlobId>,
    /// With `any_hub`: the nodes of the cluster, if the driver has named them.
    #[serde(skip)]
    pub(super) nodes: Option<Arc<[NodeId]>>,
    /// For the probe: whether it has taken a copy under a version without terms and permits.
    #[serde(skip)]
    pub(crate) has_worked_before_upgrade: bool,
    /// Whether its own node is a hub.
    #[serde(skip)]
    pub(super) is_inside_hub: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    drain: Option<Drain>,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum ProgramState {
    Running,
    /// Its job is cancelled, and another one waits for its processes.
    Ending,
}

impl Worker {
    pub(super) fn new(config: &Arc<Config>, me: NodeId) -> Self {
        Self {
            config: Arc::clone(config),
            me: me.into(),
            hub: HUB,
            leader: None,
            begun: 0,
            capacity: Capacity {
                cores: 1,
                ram: Bytes(0),
                tags: Vec::new(),
                speed: Fixed::ONE,
                rate: config.worker(me).rate,
            },
            is_welcome: false,
            is_hasty: true,
            running: OrderedSet::new(),
            occupied: OrderedMap::new(),
            programs: OrderedMap::new(),
            permits: Permits::default(),
            queue: VecDeque::new(),
            line: Line::default(),
            supply: Supply::default(),
            origin: Origin::default(),
            replaced_disks: 0,
            unforwarded: None,
            reports_at: None,
            joined_at: Time::ZERO,
            results: OrderedMap::new(),
            results_in_flight: InFlight::default(),
            done: OrderedSet::new(),
            fetching: OrderedMap::new(),
            modules: OrderedMap::new(),
            has: OrderedSet::new(),
            nodes: None,
            has_worked_before_upgrade: false,
            is_inside_hub: false,
            drain: None,
        }
    }

    /// A worker that runs every computation as a job.
    pub(crate) fn unhurried(config: &Arc<Config>, me: NodeId) -> Self {
        Self { is_hasty: false, ..Self::new(config, me) }
    }

    /// The identity under which the hub knows the worker.
    #[must_use]
    pub const fn identity(&self) -> Identity {
        self.me
    }

    /// Whether the hub has registered the worker, as far as the worker knows.
    #[must_use]
    pub(crate) const fn is_welcome(&self) -> bool {
        self.is_welcome
    }

    /// The number of copies that the worker has.
    #[must_use]
    pub fn running(&self) -> usize {
        self.running.len()
    }

    /// The capacity of the worker.
    #[must_use]
    pub const fn capacity(&self) -> &Capacity {
        &self.capacity
    }

    /// The kind of the worker, by the parameters of its own node.
    pub(crate) fn spec(&self) -> &WorkerSpec {
        self.config.worker(super::hub_node::node(self.me))
    }

    /// Whether the worker has started this copy.
    pub(super) fn runs(&self, copy: CopyId) -> bool {
        self.occupied.contains_key(&copy)
    }

    /// Whether the worker still waits for a job.
    pub(super) fn wants(&self, job: &Job) -> bool {
        self.runs(job.copy) && (!self.is_ending(job.copy) || *job.call == Call::EndOfRun)
    }

    /// Whether its end now could cut off a native program, or lose the result of one.
    pub(super) fn has_unfinished_programs(&self) -> bool {
        !self.programs.is_empty() || !self.results.is_empty() && self.capacity.offers_programs()
    }

    fn is_ending(&self, copy: CopyId) -> bool {
        self.programs.get(&copy) == Some(&ProgramState::Ending)
    }

    /// The encoded length of the finished copies that it is meant to remember.
    pub(crate) fn history_bytes(&self) -> u64 {
        let lengths = self.done.iter().take(DONE_MAX).flat_map(postcard::serialized_size);
        lengths.sum::<usize>() as u64
    }

    /// The cores that a started copy needs.
    pub(crate) fn cores_of(&self, copy: CopyId) -> Option<u32> {
        self.occupied.get(&copy).map(|(cores, _)| *cores)
    }

    /// The nodes that may lead the hubs. Without the log, the worker cannot tell which nodes have become hubs.
    fn hubs(&self) -> impl Iterator<Item = NodeId> {
        let first = self.config.possible_hubs().filter(|_| self.nodes.is_none());
        first.chain(self.nodes.iter().flat_map(|nodes| nodes.iter().copied()))
    }

    /// The hub that the worker asks for modules.
    const fn source(&self, cx: &Cx<'_>) -> NodeId {
        if self.is_inside_hub { cx.me } else { self.hub }
    }

    /// Tells the hubs that this identity computes no more.
    pub(super) fn leave(&self, cx: &mut Cx<'_>) {
        for hub in self.hubs() {
            cx.send(hub, Message::Leave { worker: self.me });
        }
    }

    /// Continues under a new identity.
    pub(crate) fn rename(&mut self, cx: &mut Cx<'_>) {
        self.leave(cx);
        self.me.0 += 1 << 32;
        cx.notify(Notice::Renamed { worker: self.me });
        for (copy, _) in std::mem::take(&mut self.occupied) {
            cx.notify(Notice::Ended { copy, how: How::Stopped });
        }
        self.running.clear();
        self.programs.clear();
        self.permits = Permits::default();
        self.queue.clear();
        self.line = Line::default();
        self.supply = Supply::default();
        self.results.clear();
        self.fetching.clear();
        self.modules.clear();
        self.begin(cx);
    }

    pub(crate) fn step(&mut self, input: InputOf<Cluster>, cx: &mut Cx<'_>) {
        self.begin_step();
        match input {
            Input::Start { .. } => {
                self.capacity = drawn(&self.config, cx.me, &mut cx.dice);
                self.unforwarded = (self.replaced_disks > 0).then(Vec::new);
                self.begin(cx);
            }
            Input::Timer { timer: Timer::Heartbeat } => self.beat(cx),
            Input::Timer { timer: Timer::Permits } => self.on_permit_timer(cx),
            Input::Timer { timer: Timer::Report } => self.report_progress(cx),
            Input::Timer { timer: Timer::CheckHolders } => self.leave_silent_holders(cx),
            Input::Timer { timer: Timer::Fetched(copy) } => {
                if let Some(assignment) = self.fetching.remove(&copy) {
                    self.compute(assignment, cx);
                }
            }
            Input::Message { from, message, blob } if self.config.may_be_hub(from) => {
                self.hear(from, message, blob, cx);
            }
            Input::Ran { job, outcome } => self.ran(&job, outcome, cx),
            Input::Blob(news) => self.module(news, cx),
            Input::Command { id, mut command } => {
                if self.capacity.is_networked() && claim_origin(&mut command, cx.me, false) {
                    let message = Message::Forward { id, command: Box::new(command) };
                    match &mut self.unforwarded {
                        Some(held) => held.push(message),
                        None => cx.send_now(self.hub, message),
                    }
                } else {
                    cx.reply_now(id, Reply::Refused(Refusal::NotTheHub));
                }
            }
            Input::Link { peer, up: true } if self.config.may_be_hub(peer) => {
                self.results_in_flight.lose(peer);
                if !self.is_welcome {
                    self.rejoin(cx);
                }
            }
            _ => {}
        }
        self.end_step(cx);
    }

    /// Forgets what only the observers of the last step needed.
    fn begin_step(&mut self) {
        self.line.waits.clear();
        self.supply.dropped.clear();
    }

    fn end_step(&mut self, cx: &mut Cx<'_>) {
        if self.is_draining() {
            self.continue_drain(cx);
        }
        if !self.supply.unrequested.is_empty() {
            self.request_data(cx);
        }
        self.report_uploads(cx);
        let waiting = self.queue.len()
            + self.line.iter().len()
            + self.supply.uploading.len()
            + self.permits.unconfirmed_count();
        debug_assert_eq!(
            self.running.len(),
            waiting + self.occupied.len() + self.supply.returning.len(),
            "each copy waits, is started, or returns"
        );
        debug_assert!(self.fetching.len() <= self.occupied.len(), "only started copies receive data");
        debug_assert!(self.running.len() <= COPIES_MAX, "the copies are bounded");
        debug_assert!(self.done.len() <= DONE_MAX, "the finished copies are bounded");
    }

    fn begin(&mut self, cx: &mut Cx<'_>) {
        self.begun = cx.dice.below(u64::MAX);
        self.is_welcome = false;
        self.join(cx);
        // A random delay, so that workers that start together do not send their heartbeats together.
        let beat = self.config.parameters.heartbeat;
        cx.set_within(Timer::Heartbeat, Duration::ZERO..beat);
    }

    /// Registers again. A hub of an earlier version would take the worker for idle, so there it first finishes its copies.
    fn rejoin(&mut self, cx: &mut Cx<'_>) {
        if self.running.is_empty() || cx.version >= BUSY_WORKERS_RETURN {
            self.join(cx);
        }
    }

    fn join(&mut self, cx: &mut Cx<'_>) {
        if self.is_draining() {
            return;
        }
        self.joined_at = cx.now;
        let (worker, begun, mut capacity) = (self.me, self.begun, self.capacity.clone());
        let earlier = EarlierLives {
            has_shut_down: EarlierLives::take_from(&mut capacity).has_shut_down
                && cx.version >= ORDERLY_SHUTDOWN,
            replaced_disks: if capacity.is_networked() { self.replaced_disks } else { 0 },
            ..EarlierLives::default()
        };
        for hub in self.hubs() {
            cx.send_now(hub, Message::Join { worker, begun, capacity: capacity.clone(), earlier });
        }
    }

    fn beat(&mut self, cx: &mut Cx<'_>) {
        cx.set(Timer::Heartbeat, self.config.parameters.heartbeat);
        self.report(cx);
    }

    /// Another hub leads, or the same one again.
    fn follow(&mut self, hub: NodeId, cx: &mut Cx<'_>) {
        self.hub = hub;
        if !self.config.parameters.durable {
            // Such a hub gives the numbers of its forgotten tasks to new ones.
            self.done.clear();
            self.supply.arrived = Default::default();
            self.origin = Origin::default();
        }
        self.results_in_flight.lose(hub);
        self.report(cx);
        self.ask_for_all_permits(cx);
    }

    /// Sends a heartbeat, and repeats everything that the hub has not confirmed. Whoever leads hears it.
    fn report(&mut self, cx: &mut Cx<'_>) {
        if self.announce_shutdown(cx) {
            return;
        }
        if !self.is_welcome && self.running.is_empty() && !self.is_draining() {
            return self.join(cx);
        }
        let mut running: Vec<CopyId> = self.running.iter().chain(self.results.keys()).copied().collect();
        running.sort_unstable();
        for hub in self.hubs() {
            cx.send_now(hub, Message::Heartbeat { worker: self.me, running: running.clone() });
        }
        let mut results = self.results.iter().map(|(copy, outcome)| (*copy, outcome.clone())).collect();
        self.keep_due(&mut results, cx);
        // Another hub may lead than the one that got them first.
        for hub in self.hubs() {
            self.send_results(hub, results.clone(), cx);
        }
        for module in self.modules.keys() {
            cx.send_now(self.source(cx), Message::Want { module: *module });
        }
    }

    fn hear(&mut self, from: NodeId, message: Message, blob: Option<Blob>, cx: &mut Cx<'_>) {
        match message {
            Message::Leads { term, question } => self.on_leads(from, term, question, cx),
            _ if message.is_order() && !self.takes_orders_from(from, cx) => self.ask_who_leads(from, cx),
            Message::LeadsWithoutTerm => {
                // It may have an old copy of its log, and need results again. Since version 10, a permit shows that.
                if !self.needs_permits(cx) {
                    self.done.clear();
                }
                self.follow(from, cx);
            }
            Message::Permit { question, length, granted, refused } if question.begun == self.begun => {
                self.on_permit(question.at, length, granted, refused, cx);
            }
            Message::Welcome { begun } if begun == self.begun => {
                // Several requests may be under way, and the answer to the last one comes last.
                self.supply.round_trip = cx.now.since(self.joined_at);
                (self.is_welcome, self.hub) = (true, from);
                self.forward_held_commands(cx);
                self.ask_for_all_permits(cx);
            }
            Message::Unknown { worker } if worker == self.me => {
                self.is_welcome = false;
                self.rejoin(cx);
            }
            Message::Refused { worker, .. } if worker == self.me => self.on_refused(),
            // Others are for an earlier life, which may have had another capacity.
            Message::Assign { begun, assignments } if begun == self.begun => {
                // The welcome may be lost.
                self.forward_held_commands(cx);
                self.take(from, assignments, cx);
            }
            // A late registration of an earlier life may have replaced this one. If not, the hub only repeats its welcome.
            Message::Welcome { .. } | Message::Assign { .. } if self.is_welcome => {
                self.is_welcome = false;
                self.rejoin(cx);
            }
            Message::Revoke { copies } => {
                let results = copies.into_iter().filter_map(|copy| self.stop(copy, cx)).collect();
                self.tell(results, cx);
                self.begin_next(cx);
            }
            Message::Taken { copies } => {
                copies.iter().for_each(|copy| drop(self.results.remove(copy)));
                self.results_in_flight.confirm(from, |copy| copies.contains(&copy), cx.now);
            }
            Message::Module { module } => match blob {
                Some(blob) if blob.id() == module && blob.is_intact() => cx.store(blob),
                Some(_) => {}
                None => self.give_up(module, cx),
            },
            _ => {}
        }
    }

    fn forward_held_commands(&mut self, cx: &mut Cx<'_>) {
        self.unforwarded.take().into_iter().flatten().for_each(|message| cx.send_now(self.hub, message));
    }

    fn take(&mut self, hub: NodeId, assignments: Vec<AssignedCopy>, cx: &mut Cx<'_>) {
        if self.is_draining() {
            return;
        }
        self.has_worked_before_upgrade |= !self.needs_permits(cx);
        let mut unconfirmed = Vec::new();
        for assignment in assignments {
            let copy = assignment.copy;
            let is_known = self.running.contains(&copy) || self.results.contains_key(&copy);
            if is_known || self.running.len() >= COPIES_MAX {
                continue;
            }
            // Only the present leader can tell whether a copy must really run again, or the assignment is a late one.
            let must_ask = self.is_exclusive(&assignment.call) || self.may_have_run(copy);
            if must_ask && self.needs_permits(cx) {
                self.running.insert(copy);
                unconfirmed.push(assignment);
                continue;
            }
            // A version without permits cannot ask, and takes the assignment of a finished copy for a late one.
            if self.done.contains(&copy) {
                continue;
            }
            self.running.insert(copy);
            self.admit(assignment, cx);
        }
        if !unconfirmed.is_empty() {
            self.await_permits(hub, unconfirmed, cx);
        }
        self.begin_admitted(cx);
    }

    /// Whether two runs of this call must never act at the same time.
    fn is_exclusive(&self, call: &Call) -> bool {
        call.program().is_some_and(|program| !self.capacity.is_idempotent(&program.name))
    }

    /// Whether the worker has ended this copy before, or has forgotten whether it has.
    fn may_have_run(&self, copy: CopyId) -> bool {
        self.done.contains(&copy)
            || self.done.len() == DONE_MAX && self.done.first().is_some_and(|first| copy < *first)
    }

    fn begin_admitted(&mut self, cx: &mut Cx<'_>) {
        self.begin_next(cx);
        if let Some(period) = self.queue.iter().map(|assignment| self.period_of(assignment)).min() {
            self.plan_report(period, cx);
        }
    }

    /// Starts the copies for which there is room, in order.
    fn begin_next(&mut self, cx: &mut Cx<'_>) {
        let mut at_once = Vec::new();
        while self
            .queue
            .iter()
            .chain(self.line.iter())
            .next()
            .is_some_and(|next| self.has_room(next.cores, next.ram))
            && let Some(assignment) = self.queue.pop_front().or_else(|| self.line.pop(cx.now))
        {
            cx.notify(Notice::Began { copy: assignment.copy });
            self.occupied.insert(assignment.copy, (assignment.cores, assignment.ram));
            at_once.extend(self.fetch(assignment, cx));
        }
        if !at_once.is_empty() {
            self.tell(at_once, cx);
        }
    }

    fn has_room(&self, cores: u32, ram: Bytes) -> bool {
        let taken = self.occupied.values().fold((0_u64, 0_u64), |(cores, bytes), (more, ram)| {
            (cores + u64::from(*more), bytes.saturating_add(ram.0))
        });
        self.occupied.is_empty()
            || taken.0 + u64::from(cores) <= u64::from(self.capacity.core_slots())
                && taken.1.saturating_add(ram.0) <= self.capacity.ram.0
    }

    /// Continues with a copy whose data are complete.
    fn compute(&mut self, assignment: AssignedCopy, cx: &mut Cx<'_>) {
        let result = self.prepare(assignment, cx);
        self.tell(result.into_iter().collect(), cx);
        self.begin_next(cx);
    }

    /// Starts a computation, unless its module is missing.
    fn prepare(&mut self, assignment: AssignedCopy, cx: &mut Cx<'_>) -> Option<(CopyId, JobOutcome)> {
        match assignment.call.module() {
            Some(module) if !self.has.contains(&module) => {
                let waiting = self.modules.entry(module).or_default();
                waiting.push(assignment);
                if waiting.len() == 1 {
                    cx.load(module);
                }
                None
            }
            _ => self.run(assignment, cx),
        }
    }

    /// Starts a computation. One that takes no time is answered at once.
    fn run(&mut self, assignment: AssignedCopy, cx: &mut Cx<'_>) -> Option<(CopyId, JobOutcome)> {
        let AssignedCopy { copy, call, work, .. } = assignment;
        if let Some(defect) = Defect::of(&self.capacity) {
            return self.end(copy, defect.outcome(), cx);
        }
        if self.is_hasty && work.is_zero() && call.is_stand_in() {
            let answer = stand_in(&call.argument());
            return self.end(copy, JobOutcome::Answered(answer.into()), cx);
        }
        if self.is_exclusive(&call) {
            self.programs.insert(copy, ProgramState::Running);
        }
        cx.run(Job { copy, call, work });
        None
    }

    fn ran(&mut self, job: &Job, outcome: JobOutcome, cx: &mut Cx<'_>) {
        if let Some(assignment) = self.supply.repeating.remove(&job.copy) {
            return self.compute(assignment, cx);
        }
        let outcome = if self.is_ending(job.copy) { JobOutcome::Stopped } else { outcome };
        let result = self.end(job.copy, outcome, cx);
        self.tell(result.into_iter().collect(), cx);
        self.begin_next(cx);
    }

    /// Ends a copy. Returns none if the hub needs no result now: the worker does not have the copy, or its output must return first.
    fn end(&mut self, copy: CopyId, outcome: JobOutcome, cx: &mut Cx<'_>) -> Option<(CopyId, JobOutcome)> {
        if !self.running.contains(&copy) {
            return None;
        }
        self.programs.remove(&copy);
        self.permits.forget(copy);
        let how = match outcome {
            JobOutcome::Answered(_) => How::Answered,
            JobOutcome::Failed(_) => How::Failed,
            JobOutcome::Stopped => How::Stopped,
        };
        // The job of a revoked copy may answer after a late message has assigned that copy again.
        let ends_waits = how == How::Stopped || cx.program_version >= ANSWERED_COPIES_LEAVE;
        if ends_waits && self.fetching.remove(&copy).is_some() {
            cx.cancel(Timer::Fetched(copy));
        }
        // The simulator cancels the transfers of a copy when it hears of its stop.
        if self.occupied.remove(&copy).is_some() || self.supply.uploading.contains_key(&copy) {
            cx.notify(Notice::Ended { copy, how });
        } else if ends_waits {
            self.queue.retain(|waiting| waiting.copy != copy);
            self.line.remove(copy);
        }
        if self.capacity.is_networked() {
            if let (Some(&output), How::Answered) = (self.supply.outputs.get(&copy), how) {
                self.send_back(copy, output, outcome, cx);
                return None;
            }
            self.supply.forget(copy);
        }
        self.running.remove(&copy);
        if self.is_draining() && how == How::Stopped {
            // The hub would take it for a copy that this worker cannot compute. It is lost with the worker instead.
            return None;
        }
        self.results.insert(copy, outcome.clone());
        self.done.insert(copy);
        if self.done.len() > DONE_MAX {
            self.done.pop_first();
        }
        Some((copy, outcome))
    }

    /// Stops a copy. A real node then cancels its job. A simulated job continues, and its result is ignored.
    fn stop(&mut self, copy: CopyId, cx: &mut Cx<'_>) -> Option<(CopyId, JobOutcome)> {
        if cx.version >= ONE_RUN_AT_A_TIME
            && let Some(state) = self.programs.get_mut(&copy)
        {
            // A program may take its time to end, and a cancelled job reports nothing.
            if std::mem::replace(state, ProgramState::Ending) == ProgramState::Running {
                cx.run(Job { copy, call: Arc::new(Call::EndOfRun), work: Duration::ZERO });
            }
            return None;
        }
        self.end(copy, JobOutcome::Stopped, cx)
    }

    fn module(&mut self, news: BlobInput, cx: &mut Cx<'_>) {
        match news {
            BlobInput::Loaded { blob, .. } => self.arrive(blob.id(), cx),
            BlobInput::Stored { id, .. } => self.arrive(id, cx),
            BlobInput::Missing { id, .. } | BlobInput::Damaged { id, .. } => {
                cx.send_now(self.source(cx), Message::Want { module: id });
            }
            BlobInput::Refused { id, .. } => self.give_up(id, cx),
        }
    }

    fn arrive(&mut self, module: BlobId, cx: &mut Cx<'_>) {
        self.has.insert(module);
        let waiting = self.modules.remove(&module).unwrap_or_default();
        // Copies that were stopped in the meantime do not start.
        let wanted: Vec<_> = waiting.into_iter().filter(|it| self.occupied.contains_key(&it.copy)).collect();
        let results: Vec<_> = wanted.into_iter().filter_map(|it| self.run(it, cx)).collect();
        self.tell(results, cx);
        self.begin_next(cx);
    }

    /// Ends the copies that wait for a module that is not available.
    fn give_up(&mut self, module: BlobId, cx: &mut Cx<'_>) {
        let waiting = self.modules.remove(&module).unwrap_or_default();
        let failed = || JobOutcome::Failed("the module cannot be had".into());
        let results = waiting.into_iter().filter_map(|assignment| self.end(assignment.copy, failed(), cx));
        let results = results.collect();
        self.tell(results, cx);
        self.begin_next(cx);
    }
}

/// Draws the capacity of a worker for this life.
fn drawn(config: &Config, me: NodeId, dice: &mut Dice<'_>) -> Capacity {
    let spec = config.worker(me);
    let cores_to = spec.cores_to.unwrap_or(spec.cores);
    let steps = spec.ram_to.map_or(1, |to| to.0 / spec.ram.0.max(1)).max(1);
    Capacity {
        cores: spec.cores + dice.below(u64::from(cores_to - spec.cores) + 1) as u32,
        ram: Bytes(spec.ram.0.saturating_mul(1 + dice.below(steps))),
        tags: spec.tags.clone(),
        speed: Fixed::of(spec.speed),
        rate: spec.rate,
    }
}
