//! The state machine of a replica of PBFT.
//!
//! After Castro and Liskov, "Practical Byzantine Fault Tolerance", OSDI 1999, sections 4.2 to 4.5, without the optimizations
//! of section 5.
//!
//! This code deviates from the paper in five ways:
//!
//! - A client sends its request to all replicas, because in Seedbed a node can only answer a command that it has got. So no
//!   backup relays a request.
//! - Messages hold requests and checkpoints instead of their digests. Both are small, and no replica must fetch them.
//! - A replica keeps the messages that come too early for its view or its water marks, because nobody sends them again.
//! - The paper leaves out retransmissions. Here, a replica repeats its view change until a quorum has followed.
//! - The paper leaves out recovery. A replica that restarts has forgotten its votes, so it stays silent.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use seedbed::contract::*;
use serde::{Deserialize, Serialize};

use super::lies;
use super::messages::{Assignment, Message, ViewChange};
use super::service::{Reply, Request, Service};
use super::slot::{Phase, Slot};

seedbed::settings! {
    /// Parameters that a scenario can set in `[params]`.
    pub struct Parameters {
        /// How long a replica waits for a request to execute before it changes the view. Each failed view doubles the time.
        pub timeout: Duration = Duration::from_secs(1), in Duration::from_millis(1)..=Duration::from_secs(3600);
        /// The sequence numbers between two checkpoints. The water marks are twice as far apart.
        pub checkpoint_every: u64 = 100, in 1..=1_000_000;
    }
}

/// Maximum number of times that the timeout doubles.
const DOUBLINGS_MAX: u32 = 20;

pub struct Config {
    pub parameters: Parameters,
    pub replicas: u32,
}

impl Config {
    /// Maximum number of faulty replicas that the protocol tolerates, which the paper calls f.
    fn faulty_max(&self) -> usize {
        (self.replicas as usize - 1) / 3
    }

    /// Any two quorums share a correct replica. Of 3f + 1 replicas, a quorum has 2f + 1.
    fn quorum(&self) -> usize {
        (self.replicas as usize + self.faulty_max()) / 2 + 1
    }

    fn primary(&self, view: u64) -> NodeId {
        NodeId((view % u64::from(self.replicas)) as u32)
    }
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Notice {
    /// The paper's predicate `committed-local` has become true.
    Committed(Assignment),
    EnteredView(u64),
}

/// The only record on a replica's disk. It tells a later life that the replica may have voted.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct HasStarted;

#[derive(Clone, Serialize)]
pub struct Pbft {
    #[serde(skip)]
    config: Arc<Config>,
    me: NodeId,
    view: u64,
    status: Status,
    /// The view changes since the replica has last executed a request that it was waiting for.
    failed_views: u32,
    /// The requests that wait for their execution, oldest first. In an active view, the timer runs for the first one.
    waiting: Vec<Waiting>,
    /// The last sequence number that the primary has assigned.
    assigned: u64,
    /// The messages of the three phases, by view and then by sequence number.
    log: BTreeMap<u64, BTreeMap<u64, Slot>>,
    /// For each sequence number, the assignment of the highest view that has prepared.
    prepared: BTreeMap<u64, Assignment>,
    committed: BTreeMap<u64, Option<Request>>,
    service: Service,
    /// The last stable checkpoint. Its sequence number is the low water mark.
    stable: Service,
    /// The latest checkpoint of each replica.
    checkpoints: BTreeMap<NodeId, Service>,
    /// The latest view change of each replica.
    view_changes: BTreeMap<NodeId, ViewChange>,
    /// The replica's copies of its own messages. It handles them at the end of the step, like those of any other.
    own_messages: VecDeque<Message>,
}

#[derive(Clone, Copy, Eq, PartialEq, Serialize)]
enum Status {
    Active,
    /// The replica has left the previous view, and waits for a quorum to do the same.
    AwaitingQuorum,
    AwaitingNewView,
    Restarted,
}

#[derive(Clone, Serialize)]
struct Waiting {
    request: Request,
    command: CommandId,
    /// Whether the request has a sequence number in the present view. Only the primary uses this.
    is_assigned: bool,
}

type Cx<'a> = Context<'a, Pbft>;

impl Protocol for Pbft {
    const VERSION: u16 = 1;
    const LIES: &'static [&'static str] = &[lies::EQUIVOCATE, lies::DENY_PREPARED];
    type Config = Config;
    type Message = Message;
    type Timer = ();
    type Command = Request;
    type Reply = Reply;
    type Record = HasStarted;
    type Notice = Notice;
    type Job = Never;
    type Outcome = Never;

    fn boot(config: &Arc<Config>, me: NodeId) -> Self {
        Self {
            config: config.clone(),
            me,
            view: 0,
            status: Status::Active,
            failed_views: 0,
            waiting: Vec::new(),
            assigned: 0,
            log: BTreeMap::new(),
            prepared: BTreeMap::new(),
            committed: BTreeMap::new(),
            service: Service::default(),
            stable: Service::default(),
            checkpoints: BTreeMap::new(),
            view_changes: BTreeMap::new(),
            own_messages: VecDeque::new(),
        }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Cx<'_>) {
        match input {
            Input::Start { log } if log.is_empty() => cx.persist(HasStarted),
            Input::Start { .. } => self.status = Status::Restarted,
            Input::Full { .. } => cx.halt("the disk is full"),
            _ if self.status == Status::Restarted => {}
            Input::Command { id, command } => self.on_request(command, id, cx),
            Input::Message { from, message, .. } => self.receive(from, message, cx),
            Input::Timer { .. } if self.status == Status::AwaitingQuorum => self.send_view_change(cx),
            Input::Timer { .. } => self.change_view(self.view + 1, cx),
            Input::Members(_) | Input::Link { .. } | Input::Blob(_) => {}
        }
        while let Some(message) = self.own_messages.pop_front() {
            self.receive(self.me, message, cx);
        }
    }

    fn role(&self) -> &'static str {
        if self.is_active_primary() { "primary" } else { "backup" }
    }

    /// The victims of an equivocation are the last f replicas.
    fn lie(&self, lie: &str, to: NodeId, message: Message, _: &mut Dice<'_>) -> Vec<Message> {
        let is_to_victim = to.0 as usize + self.config.faulty_max() >= self.config.replicas as usize;
        vec![lies::tell(lie, message, is_to_victim)]
    }
}

impl Pbft {
    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::PrePrepare(assignment) if from == self.config.primary(assignment.view) => {
                self.record(assignment, cx, |slot| _ = slot.pre_prepare.get_or_insert(assignment));
            }
            Message::Prepare(assignment) if from != self.config.primary(assignment.view) => {
                self.record(assignment, cx, |slot| slot.prepares.add(assignment, from));
            }
            Message::Commit(assignment) => {
                self.record(assignment, cx, |slot| slot.commits.add(assignment, from));
            }
            Message::Checkpoint(state) => self.on_checkpoint(from, state, cx),
            Message::ViewChange(change) => self.on_view_change(from, change, cx),
            Message::NewView { view, view_changes } if from == self.config.primary(view) => {
                self.on_new_view(view, &view_changes, cx);
            }
            Message::PrePrepare(_) | Message::Prepare(_) | Message::NewView { .. } => {}
        }
    }

    fn multicast(&mut self, message: Message, cx: &mut Cx<'_>) {
        for replica in (0..self.config.replicas).map(NodeId).filter(|replica| *replica != self.me) {
            cx.send(replica, message.clone());
        }
        self.own_messages.push_back(message);
    }

    fn is_active_primary(&self) -> bool {
        self.status == Status::Active && self.config.primary(self.view) == self.me
    }
}

/// The normal case (section 4.2).
impl Pbft {
    fn on_request(&mut self, request: Request, command: CommandId, cx: &mut Cx<'_>) {
        if let Some(reply) = self.service.reply_since(request) {
            if reply.timestamp == request.timestamp {
                cx.reply(command, reply);
            }
        } else if let Some(repeated) = self.waiting.iter_mut().find(|waiting| waiting.request == request) {
            repeated.command = command;
        } else {
            self.waiting.push(Waiting { request, command, is_assigned: false });
            if self.waiting.len() == 1 {
                self.restart_timer(cx);
            }
            self.assign(cx);
        }
    }

    /// The primary gives sequence numbers to the waiting requests, as far as the water marks allow.
    fn assign(&mut self, cx: &mut Cx<'_>) {
        while self.is_active_primary()
            && self.assigned < self.high_water_mark()
            && let Some(waiting) = self.waiting.iter_mut().find(|waiting| !waiting.is_assigned)
        {
            waiting.is_assigned = true;
            self.assigned += 1;
            let assignment =
                Assignment { view: self.view, sequence: self.assigned, request: Some(waiting.request) };
            self.multicast(Message::PrePrepare(assignment), cx);
        }
    }

    /// Adds a message to the log, unless its view or its sequence number is past.
    fn record(&mut self, about: Assignment, cx: &mut Cx<'_>, add: impl FnOnce(&mut Slot)) {
        if about.view >= self.view && about.sequence > self.stable.sequence {
            add(self.log.entry(about.view).or_default().entry(about.sequence).or_default());
            self.advance(about.sequence, cx);
        }
    }

    /// Takes a sequence number of the present view into the next phase, if the log allows that.
    fn advance(&mut self, sequence: u64, cx: &mut Cx<'_>) {
        if self.status != Status::Active || sequence > self.high_water_mark() {
            return;
        }
        let (quorum, is_backup) = (self.config.quorum(), !self.is_active_primary());
        let Some(slot) = self.log.get_mut(&self.view).and_then(|slots| slots.get_mut(&sequence)) else {
            return;
        };
        let Some(assignment) = slot.pre_prepare else { return };
        match slot.phase {
            Phase::Empty if is_backup => {
                slot.phase = Phase::PrePrepared;
                self.multicast(Message::Prepare(assignment), cx);
            }
            // The pre-prepare is the vote of the primary.
            Phase::Empty | Phase::PrePrepared if slot.prepares.count(assignment) + 1 >= quorum => {
                slot.phase = Phase::Prepared;
                self.prepared.insert(sequence, assignment);
                self.multicast(Message::Commit(assignment), cx);
            }
            Phase::Prepared if slot.commits.count(assignment) >= quorum => {
                slot.phase = Phase::Committed;
                self.committed.insert(sequence, assignment.request);
                cx.notify(Notice::Committed(assignment));
                self.execute(cx);
            }
            _ => {}
        }
    }

    /// Executes the committed requests in the order of their sequence numbers.
    fn execute(&mut self, cx: &mut Cx<'_>) {
        while let Some(request) = self.committed.remove(&(self.service.sequence + 1)) {
            self.service.execute(request);
            self.reply(cx);
            if self.service.sequence.is_multiple_of(self.config.parameters.checkpoint_every) {
                self.multicast(Message::Checkpoint(self.service.clone()), cx);
            }
        }
    }

    /// Answers the waiting requests that the service has executed.
    fn reply(&mut self, cx: &mut Cx<'_>) {
        let Some(oldest) = self.waiting.first().map(|waiting| waiting.request) else { return };
        self.waiting.retain(|waiting| {
            let reply = self.service.reply_since(waiting.request);
            if let Some(reply) = reply.filter(|reply| reply.timestamp == waiting.request.timestamp) {
                cx.reply(waiting.command, reply);
                self.failed_views = 0;
            }
            reply.is_none()
        });
        // Other requests do not restart the timer, so that a primary cannot hold one back for ever.
        if self.service.reply_since(oldest).is_some() {
            self.restart_timer(cx);
        }
    }

    /// Lets the timer run for the oldest waiting request. During a view change, the timer has another job.
    fn restart_timer(&self, cx: &mut Cx<'_>) {
        match self.status {
            Status::Active if self.waiting.is_empty() => cx.cancel(()),
            Status::Active => cx.set((), self.timeout()),
            _ => {}
        }
    }

    fn timeout(&self) -> Duration {
        self.config.parameters.timeout * (1 << self.failed_views.saturating_sub(1).min(DOUBLINGS_MAX))
    }
}

/// Garbage collection (section 4.3).
impl Pbft {
    fn high_water_mark(&self) -> u64 {
        self.stable.sequence + 2 * self.config.parameters.checkpoint_every
    }

    fn on_checkpoint(&mut self, from: NodeId, state: Service, cx: &mut Cx<'_>) {
        if self.checkpoints.get(&from).is_some_and(|known| known.sequence >= state.sequence) {
            return;
        }
        self.checkpoints.insert(from, state.clone());
        if self.checkpoints.values().filter(|other| **other == state).count() >= self.config.quorum() {
            self.make_stable(&state, cx);
        }
    }

    /// Moves the water marks to a checkpoint that has a proof. A replica that is behind takes over its state.
    fn make_stable(&mut self, state: &Service, cx: &mut Cx<'_>) {
        if state.sequence <= self.stable.sequence {
            return;
        }
        self.stable = state.clone();
        self.log.values_mut().for_each(|slots| slots.retain(|sequence, _| *sequence > state.sequence));
        self.prepared.retain(|sequence, _| *sequence > state.sequence);
        self.committed.retain(|sequence, _| *sequence > state.sequence);
        if self.service.sequence < state.sequence {
            self.service = state.clone();
            // Other replicas may still need this vote for their proof.
            self.multicast(Message::Checkpoint(state.clone()), cx);
            self.reply(cx);
            self.execute(cx);
        }
        self.resume(cx);
    }

    /// Does the work that had to wait for a view, or for higher water marks.
    fn resume(&mut self, cx: &mut Cx<'_>) {
        let logged = self.log.get(&self.view).into_iter().flat_map(BTreeMap::keys);
        for sequence in logged.copied().collect::<Vec<_>>() {
            self.advance(sequence, cx);
        }
        self.assigned = self.assigned.max(self.stable.sequence);
        self.assign(cx);
    }
}

/// View changes (sections 4.4 and 4.5.2).
impl Pbft {
    fn change_view(&mut self, view: u64, cx: &mut Cx<'_>) {
        self.view = view;
        self.status = Status::AwaitingQuorum;
        self.failed_views += 1;
        self.send_view_change(cx);
    }

    fn send_view_change(&mut self, cx: &mut Cx<'_>) {
        // Lost checkpoints may be what has stopped the view, because the water marks cannot move without them.
        if let Some(own) = self.checkpoints.get(&self.me).filter(|own| own.sequence > self.stable.sequence) {
            self.multicast(Message::Checkpoint(own.clone()), cx);
        }
        let prepared = self.prepared.values().copied().collect();
        self.multicast(
            Message::ViewChange(ViewChange { view: self.view, stable: self.stable.clone(), prepared }),
            cx,
        );
        cx.set((), self.config.parameters.timeout);
    }

    fn on_view_change(&mut self, from: NodeId, change: ViewChange, cx: &mut Cx<'_>) {
        self.make_stable(&change.stable, cx);
        if self.view_changes.get(&from).is_none_or(|known| known.view < change.view) {
            self.view_changes.insert(from, change);
        }
        let mut views: Vec<u64> = self.view_changes.values().map(|change| change.view).collect();
        views.sort_unstable_by(|one, other| other.cmp(one));
        let reached_by = |replicas: usize| views.get(replicas - 1).copied().unwrap_or(0);
        // One of any f + 1 replicas is correct, so Byzantine replicas alone cannot force a view change.
        let later = reached_by(self.config.faulty_max() + 1);
        if later > self.view {
            return self.change_view(later, cx);
        }
        if self.status == Status::AwaitingQuorum && reached_by(self.config.quorum()) >= self.view {
            self.status = Status::AwaitingNewView;
            cx.set((), self.timeout());
        }
        if self.status == Status::AwaitingNewView && self.config.primary(self.view) == self.me {
            self.send_new_view(cx);
        }
    }

    fn send_new_view(&mut self, cx: &mut Cx<'_>) {
        let mut view_changes = self.view_changes.clone();
        view_changes.retain(|_, change| change.view == self.view);
        if view_changes.len() >= self.config.quorum() {
            self.multicast(Message::NewView { view: self.view, view_changes }, cx);
        }
    }

    fn on_new_view(&mut self, view: u64, view_changes: &BTreeMap<NodeId, ViewChange>, cx: &mut Cx<'_>) {
        let is_new = view > self.view || (view == self.view && self.status != Status::Active);
        let changes = || view_changes.values();
        if !is_new || changes().len() < self.config.quorum() || changes().any(|change| change.view != view) {
            return;
        }
        let Some(stable) = changes().map(|change| &change.stable).max_by_key(|state| state.sequence) else {
            return;
        };
        self.make_stable(stable, cx);
        self.view = view;
        self.status = Status::Active;
        self.log.retain(|logged, _| *logged >= view);
        self.waiting.iter_mut().for_each(|waiting| waiting.is_assigned = false);
        cx.notify(Notice::EnteredView(view));

        // Each sequence number keeps the request that has prepared in the highest view, or else gets the null request.
        let mut prepared: Vec<&Assignment> = changes().flat_map(|change| &change.prepared).collect();
        prepared.sort_by_key(|assignment| assignment.view);
        let kept: BTreeMap<_, _> =
            prepared.iter().map(|assignment| (assignment.sequence, assignment.request)).collect();
        self.assigned = kept.keys().copied().max().unwrap_or(0).min(self.high_water_mark());
        for sequence in self.stable.sequence + 1..=self.assigned {
            let request = kept.get(&sequence).copied().flatten();
            let slot = self.log.entry(view).or_default().entry(sequence).or_default();
            slot.pre_prepare = Some(Assignment { view, sequence, request });
            self.waiting
                .iter_mut()
                .for_each(|waiting| waiting.is_assigned |= Some(waiting.request) == request);
        }
        self.restart_timer(cx);
        self.resume(cx);
    }
}
