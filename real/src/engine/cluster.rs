//! The nodes of a real run as probes, faults and clients see them.

use std::collections::{BTreeSet, VecDeque};
use std::time::{Duration as Span, Instant};

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{
    ActiveFault, BlobId, BlobState, CommandId, Context, Dice, Input, Keys, Life, NodeId, Observation,
    Occasion, Protocol, Purpose, Subject, Time, View,
};
use seedbed_runner::common::remarks::warn_of_results;
use seedbed_runner::execution::observer::Observer;
use seedbed_runner::workload::client_target::ClientTarget;
use seedbed_sim::fault::{Action, Heal, Lasting, Scene, Starts, Timed};
use seedbed_sim::network::{NodeSet, Traffic};
use seedbed_sim::{Loss, Tally, fault};
use seedbed_transport::clock::Skew;
use seedbed_transport::host::{ExitReason, Handle};
use seedbed_transport::store;

use super::blobs::DiskView;
use super::fault_policy::SimulatedNetwork;
use super::life::{Disk, Lives};
use super::pause::PauseFlag;

/// The nodes of a real run.
pub(super) struct Cluster<P: Subject> {
    pub(super) lives: Lives<P>,
    pub(super) members: Vec<Member<P>>,
    names: Vec<String>,
    regions: Vec<String>,
    pub(super) network: SimulatedNetwork,
    now: Time,
    /// What is to be done when: starts of nodes, and commands on their way.
    agenda: OrderedMap<(Time, u64), Due<P>>,
    order: u64,
    pub(super) trace: Vec<Timed>,
    lasting: Lasting,
    pub(super) tally: Tally,
    pub(super) sent: u64,
    pub(super) delivered: u64,
}

/// One node.
pub(super) struct Member<P: Protocol> {
    /// As its last step left it, unless it is down.
    pub(super) state: Option<P>,
    pub(super) phase: Phase<P>,
    /// What its steady clock showed at a moment of the run.
    pub(super) clock: (Time, Time),
    pub(super) skew: Skew,
    /// That of its present life.
    pause: PauseFlag,
    /// Whether its last life has ended with a crash of its process alone.
    was_killed: bool,
    /// Whether its disk was erased in any life.
    was_erased: bool,
    pub(super) disk_view: DiskView,
    /// Until when its disk does nothing, and whether it is full: it stays so from life to life.
    stalled_until: Option<Instant>,
    is_full: bool,
    /// Whether a sync may fail without being the machine's fault.
    may_fail: bool,
    /// Whether the first sync of its next life fails.
    fails_next_sync: bool,
    /// The number of its next life.
    pub(super) next_life: u32,
}

/// Where a node is between two lives.
pub(super) enum Phase<P: Protocol> {
    /// It has yet to start for the first time.
    Late {
        start: Time,
    },
    Down,
    /// It starts after the other faults of this moment, or when its pause ends. A host cannot hold back the effects of its first step.
    Waiting,
    /// Its store is opened and its link made. A crash in this time strikes as soon as it lives.
    Starting {
        crash: Option<Loss>,
    },
    Up {
        life: Life,
        handle: Handle<P>,
        disk: Disk,
    },
    /// It was killed, but its store is not closed yet.
    Ending,
}

/// Something to be done at a time.
pub(super) enum Due<P: Protocol> {
    Start(NodeId),
    Restart(NodeId),
    Command { node: NodeId, id: CommandId, command: P::Command },
}

impl<P: Subject> Cluster<P> {
    pub(super) fn new(lives: Lives<P>, names: Vec<String>, skews: Vec<Skew>) -> Self {
        let members = skews.into_iter().map(|skew| Member {
            state: None,
            phase: Phase::Down,
            clock: (Time::ZERO, Time::ZERO),
            skew,
            pause: PauseFlag::default(),
            was_killed: false,
            was_erased: false,
            disk_view: DiskView::default(),
            stalled_until: None,
            is_full: false,
            may_fail: false,
            fails_next_sync: false,
            next_life: 0,
        });
        let members: Vec<_> = members.collect();
        let network = lives.network.clone();
        let nodes = 0..members.len() as u32;
        let regions =
            network.with(|network| nodes.map(|node| network.region(NodeId(node)).to_owned()).collect());
        Self {
            lives,
            members,
            names,
            regions,
            network,
            now: Time::ZERO,
            agenda: OrderedMap::new(),
            order: 0,
            trace: Vec::new(),
            lasting: Lasting::default(),
            tally: Tally::default(),
            sent: 0,
            delivered: 0,
        }
    }

    /// How long the run has lasted, by the machine's clock.
    pub(super) fn elapsed(&self) -> Time {
        self.lives.clock.time_of(Instant::now())
    }

    /// Whether the life of a node was begun, but the node cannot take commands yet.
    pub(super) fn has_starting_node(&self) -> bool {
        self.members.iter().any(|member| match member.phase {
            Phase::Starting { .. } => true,
            Phase::Up { .. } => member.state.is_none(),
            Phase::Late { .. } | Phase::Down | Phase::Waiting | Phase::Ending => false,
        })
    }

    /// Starts the run's clock, which has stood at zero for `waited`.
    pub(super) fn start_clock(&mut self, waited: Span) {
        self.lives.clock.start();
        // The stalls of the time zero last their whole time from now.
        for node in (0..self.members.len() as u32).map(NodeId) {
            if let Some(until) = self.members[node.0 as usize].stalled_until {
                self.at_disk(node, |member| member.stalled_until = until.checked_add(waited));
            }
        }
    }

    /// Something happened then: the run's clock stands there now, unless it has gone further.
    pub(super) fn advance(&mut self, at: Instant) {
        self.now = self.now.max(self.lives.clock.time_of(at));
    }

    pub(super) fn schedule(&mut self, at: Time, due: Due<P>) {
        self.order += 1;
        self.agenda.insert((at, self.order), due);
    }

    /// When something is to be done next.
    pub(super) fn next(&self) -> Time {
        self.agenda.first_key_value().map_or(Time::MAX, |((at, _), _)| *at)
    }

    /// Takes what is to be done by now.
    pub(super) fn pop(&mut self) -> Option<Due<P>> {
        let first = self.agenda.first_entry().filter(|first| first.key().0 <= self.now)?;
        Some(first.remove())
    }

    /// Plans the first start of a node.
    pub(super) fn plan_start(&mut self, node: NodeId, start: Time) {
        self.members[node.0 as usize].phase = Phase::Late { start };
        self.schedule(start, Due::Start(node));
    }

    /// The time for that start has come. If an outage covers it, the end of that outage starts the node.
    pub(super) fn start(&mut self, node: NodeId, observer: &mut Observer<P>) {
        let member = &mut self.members[node.0 as usize];
        if !matches!(member.phase, Phase::Late { .. }) {
            return;
        }
        member.phase = Phase::Down;
        if self.lasting.keeps_down(node) {
            self.tally.crashes += 1;
            observer.observe(Observation::Down { node }, self);
        }
        self.begin_life(node);
    }

    /// The other faults of this moment come first. Otherwise, the node would wait to meet a peer that one of them kills.
    fn plan_restart(&mut self, node: NodeId) {
        let Some(member) = self.members.get_mut(node.0 as usize) else { return };
        if matches!(member.phase, Phase::Late { .. } | Phase::Down | Phase::Waiting) {
            member.phase = Phase::Waiting;
            self.schedule(self.now, Due::Restart(node));
        }
    }

    /// A node that is down starts, unless a fault covers it. If its last life still has its store, the end of that life calls this again.
    pub(super) fn begin_life(&mut self, node: NodeId) {
        let peers = self.company(node);
        let Some(member) = self.members.get_mut(node.0 as usize) else { return };
        if !matches!(member.phase, Phase::Late { .. } | Phase::Down | Phase::Waiting)
            || self.lasting.keeps_down(node)
        {
            return;
        }
        if self.lasting.keeps_stopped(node) {
            member.phase = Phase::Waiting;
        } else {
            member.phase = Phase::Starting { crash: None };
            member.pause = PauseFlag::default();
            member.was_killed = false;
            let occasion = Occasion { may_be_erased: member.was_erased, ..Occasion::default() };
            self.lives.begin(node, member.next_life, occasion, member.skew, peers, member.pause.clone());
        }
    }

    /// The other nodes that live, or are about to.
    fn company(&self, node: NodeId) -> BTreeSet<NodeId> {
        let here = |phase: &Phase<P>| matches!(phase, Phase::Up { .. } | Phase::Starting { crash: None });
        let begun = (0..).map(NodeId).zip(&self.members).filter(|(_, member)| here(&member.phase));
        let due = self
            .agenda
            .iter()
            .take_while(|((at, _), _)| *at <= self.now)
            .filter_map(|(_, due)| if let Due::Start(node) = due { Some(*node) } else { None })
            .filter(|node| !self.lasting.keeps_stopped(*node));
        begun.map(|(node, _)| node).chain(due).filter(|other| *other != node).collect()
    }

    /// A node lives.
    pub(super) fn up(&mut self, node: NodeId, life: Life) {
        let state = P::boot(&self.lives.config, node);
        if let Some(member) = self.members.get_mut(node.0 as usize) {
            member.state = Some(state);
            member.next_life = life.0.saturating_add(1);
        }
    }

    /// What a node's new life is handled by.
    pub(super) fn begun(
        &mut self,
        node: NodeId,
        life: Life,
        handle: Handle<P>,
        disk: Disk,
        observer: &mut Observer<P>,
    ) {
        let Some(member) = self.members.get_mut(node.0 as usize) else { return };
        disk.fill(member.is_full);
        if let Some(until) = member.stalled_until {
            disk.stall(until);
        }
        if std::mem::take(&mut member.fails_next_sync) {
            disk.fail_next_sync();
        }
        let before = std::mem::replace(&mut member.phase, Phase::Up { life, handle, disk });
        if let Phase::Starting { crash: Some(loss) } = before {
            self.crash(node, loss, observer);
        } else if self.lasting.keeps_stopped(node) {
            self.pause(node, true);
            observer.on_fault(&Action::Pause { node }, self);
        }
    }

    /// Whether this is the life that a node lives.
    pub(super) fn lives(&self, node: NodeId, life: Life) -> bool {
        self.members
            .get(node.0 as usize)
            .is_some_and(|member| member.state.is_some() && member.next_life == life.0.saturating_add(1))
    }

    /// A life has ended, and its store is closed. Says whether that was unexpected.
    pub(super) fn ended(&mut self, node: NodeId, observer: &mut Observer<P>) -> bool {
        let Some(member) = self.members.get_mut(node.0 as usize) else { return false };
        match std::mem::replace(&mut member.phase, Phase::Down) {
            Phase::Ending => {
                self.begin_life(node);
                false
            }
            last => {
                if let Phase::Up { disk, .. } = last {
                    // It is closed, so that the next life can open it.
                    let _ = disk.crash(store::Loss::Unsynced);
                }
                self.gone(node, observer);
                true
            }
        }
    }

    /// Why a life ended that nobody ended; nothing if it has halted itself, or its disk failed because it had to.
    pub(super) fn trouble(&self, node: NodeId, end: &ExitReason) -> Option<String> {
        let may_fail = self.members.get(node.0 as usize).is_some_and(|member| member.may_fail);
        match end {
            ExitReason::Disk(_) if may_fail || self.lives.disk.sync_error > 0 => None,
            _ if end.halt().is_some() => None,
            other => Some(other.to_string()),
        }
    }

    fn gone(&mut self, node: NodeId, observer: &mut Observer<P>) {
        let Some(member) = self.members.get_mut(node.0 as usize) else { return };
        member.pause.set(false);
        if !self.lives.packs_blobs
            && let Err(error) = member.disk_view.read(&self.lives.store(node))
        {
            (self.lives.on_failure)(node, format!("cannot list its blobs: {error}"));
        }
        if member.state.take().is_some() {
            observer.observe(Observation::Down { node }, self);
        }
    }

    fn crash(&mut self, node: NodeId, loss: Loss, observer: &mut Observer<P>) {
        self.network.with(|network| network.close_connections(node, self.now.0));
        let draw = self.lives.keys.roll(Purpose::Disk).at(u64::from(node.0), !self.now.0);
        let store = self.lives.store(node);
        let Some(member) = self.members.get_mut(node.0 as usize) else { return };
        let was_up = matches!(member.phase, Phase::Up { .. });
        match &mut member.phase {
            Phase::Up { handle, disk, .. } => {
                handle.kill();
                // The `WatchedStore` reports an error.
                let _ = disk.crash(match loss {
                    Loss::Unsynced | Loss::Everything => store::Loss::Unsynced,
                    Loss::Torn => store::Loss::Torn(draw),
                    Loss::Nothing => store::Loss::Nothing,
                });
                member.phase = Phase::Ending;
                member.was_killed = loss == Loss::Nothing;
            }
            Phase::Starting { crash: Some(Loss::Everything) } | Phase::Late { .. } => return,
            Phase::Starting { crash } => return *crash = Some(loss),
            Phase::Down | Phase::Waiting | Phase::Ending => {
                if member.was_killed && matches!(loss, Loss::Unsynced | Loss::Torn) {
                    let warning = "a power failure has followed the crash of a process. The real engine has then stored \
                        all that the process wrote, so it loses less than the simulator";
                    warn_of_results(&mut observer.findings, warning.into());
                }
            }
        }
        if loss == Loss::Everything && store.exists() {
            if let Err(error) = std::fs::remove_dir_all(store) {
                (self.lives.on_failure)(node, format!("cannot empty its disk: {error}"));
            }
            (member.disk_view.is_replaced, member.was_erased) = (true, true);
        }
        self.tally.crashes += u64::from(was_up);
        self.gone(node, observer);
    }

    /// Does one thing that a fault does.
    pub(super) fn act(&mut self, action: Action, observer: &mut Observer<P>) {
        self.trace.push(Timed { at: self.now, action: action.clone() });
        self.lasting.note(&action, self.now);
        // Names a variant that the last arm would take.
        #[warn(clippy::wildcard_enum_match_arm)]
        match &action {
            Action::Crash { node, loss } => self.crash(*node, *loss, observer),
            Action::Restart { node } => self.plan_restart(*node),
            Action::Pause { node } => self.pause(*node, true),
            Action::Resume { node } => self.pause(*node, false),
            Action::Disturb { number, from, to, how } => {
                let nodes = self.members.len() as u32;
                let set =
                    |all: &[NodeId]| all.iter().copied().filter(|node| node.0 < nodes).collect::<NodeSet>();
                self.network.with(|network| network.disturb(*number, set(from), set(to), *how));
                observer.observe(Observation::Links, self);
            }
            Action::Calm { number } => {
                self.network.with(|network| network.heal(*number));
                observer.observe(Observation::Links, self);
            }
            Action::ClockJump { node, by } => {
                if let Some(member) = self.members.get_mut(node.0 as usize) {
                    member.skew.wall = member.skew.wall.saturating_add(*by);
                    if let Phase::Up { handle, .. } = &member.phase {
                        handle.jump(*by);
                    }
                }
            }
            Action::ClockDrift { node, ppb } => self.drift(*node, *ppb),
            Action::DiskStall { node, lasts } => {
                let end = Instant::now().checked_add(Span::from_nanos(lasts.as_nanos()));
                self.at_disk(*node, |member| member.stalled_until = member.stalled_until.max(end));
            }
            Action::DiskFull { node, full } => self.at_disk(*node, |member| member.is_full = *full),
            Action::DiskError { node } => {
                let Some(member) = self.members.get_mut(node.0 as usize) else { return };
                member.may_fail = true;
                if let Phase::Up { disk, .. } = &member.phase {
                    disk.fail_next_sync();
                } else {
                    member.fails_next_sync = true;
                }
            }
            // Refused before the run.
            Action::DiskRot { .. }
            | Action::DiskCopy { .. }
            | Action::DiskCopyByHand { .. }
            | Action::DiskRestore { .. }
            | Action::Join { .. }
            | Action::Leave { .. }
            | Action::Byzantine { .. }
            | Action::Twin { .. }
            | Action::Forget { .. }
            | Action::Misbehave { .. }
            | Action::Behave { .. } => {}
            _ => unreachable!("each variant has an arm above"),
        }
        observer.on_fault(&action, self);
    }

    /// Changes how a node's disk behaves, in this life and later ones.
    fn at_disk(&mut self, node: NodeId, change: impl FnOnce(&mut Member<P>)) {
        let Some(member) = self.members.get_mut(node.0 as usize) else { return };
        change(member);
        if let Phase::Up { disk, .. } = &member.phase {
            disk.fill(member.is_full);
            match member.stalled_until {
                Some(until) => disk.stall(until),
                None => disk.resume(),
            }
        }
    }

    fn pause(&mut self, node: NodeId, is_paused: bool) {
        let Some(member) = self.members.get_mut(node.0 as usize) else { return };
        match &member.phase {
            Phase::Up { handle, .. } => {
                member.pause.set(is_paused);
                if is_paused { handle.pause() } else { handle.resume() }
            }
            Phase::Waiting => self.plan_restart(node),
            _ => {}
        }
    }

    fn drift(&mut self, node: NodeId, ppb: i64) {
        if let Some(member) = self.members.get_mut(node.0 as usize) {
            member.skew.drift_ppb = ppb;
            if let Phase::Up { handle, .. } = &member.phase {
                handle.drift(ppb);
            }
        }
    }

    /// Ends every fault, as in a simulation. The nodes of the list stay down.
    pub(super) fn heal(&mut self, down: &[NodeId], observer: &mut Observer<P>) {
        self.lasting = Lasting::healed_except(down);
        // A node that is about to start does not count as up yet.
        down.iter().for_each(|node| self.crash(*node, Loss::Unsynced, observer));
        fault::heal_except(&mut Healing { cluster: self, observer }, down);
    }

    /// What the network did. What came to nobody is what was sent, and neither came nor was lost.
    pub(super) fn traffic(&self) -> Traffic {
        let counted = self.network.traffic();
        let known = self.delivered + counted.lost + counted.cut + counted.overflowed + counted.damaged;
        let unheard = (self.sent + counted.duplicated).saturating_sub(known);
        Traffic { sent: self.sent, delivered: self.delivered, unheard, ..counted }
    }

    /// Ends all lives.
    pub(super) fn kill_all(&mut self) {
        for member in &self.members {
            if let Phase::Up { handle, .. } = &member.phase {
                handle.kill();
            }
        }
    }
}

impl<P: Subject> View<P> for Cluster<P> {
    fn now(&self) -> Time {
        self.now
    }
    fn nodes(&self) -> u32 {
        self.members.len() as u32
    }
    fn state(&self, node: NodeId) -> Option<&P> {
        self.members.get(node.0 as usize)?.state.as_ref()
    }
    fn clock(&self, node: NodeId) -> Time {
        let (clock, then) = self.members.get(node.0 as usize).map_or((self.now, self.now), |node| node.clock);
        clock + self.now.since(then)
    }
    fn chance_of_drop(&self, from: NodeId, to: NodeId) -> f64 {
        self.network.with(|network| network.chance_of_drop(from, to))
    }
    fn linked(&self, from: NodeId, to: NodeId) -> bool {
        self.network.with(|network| network.is_linked(from, to))
    }
    fn delivers(&self, from: NodeId, to: NodeId) -> bool {
        !self.is_frozen(from)
            && !self.is_frozen(to)
            && self.network.with(|network| network.carries_messages(from, to))
    }
    fn is_frozen(&self, node: NodeId) -> bool {
        self.members.get(node.0 as usize).is_some_and(|member| member.pause.is_set())
    }
    fn lost_data(&self, node: NodeId) -> bool {
        self.members.get(node.0 as usize).is_some_and(|member| member.disk_view.is_replaced)
    }
    fn blob(&self, node: NodeId, id: BlobId) -> Option<BlobState> {
        Some(self.members.get(node.0 as usize)?.disk_view.state(id))
    }
    fn bytes(&self, node: NodeId, id: BlobId) -> Option<&[u8]> {
        self.members.get(node.0 as usize)?.disk_view.bytes(id)
    }
    fn faults(&self) -> Vec<ActiveFault> {
        self.lasting.active(self, self.now)
    }
    fn is_left_down(&self, node: NodeId) -> bool {
        self.lasting.is_left_down(node)
    }
}

impl<P: Subject> Scene for Cluster<P> {
    fn nodes(&self) -> u32 {
        self.members.len() as u32
    }
    fn is_up(&self, node: NodeId) -> bool {
        self.state(node).is_some()
    }
    fn role(&self, node: NodeId) -> &'static str {
        self.state(node).map_or("", Protocol::role)
    }
    fn name(&self, node: NodeId) -> &str {
        self.names.get(node.0 as usize).map_or("", String::as_str)
    }
    fn region(&self, node: NodeId) -> &str {
        self.regions.get(node.0 as usize).map_or("", String::as_str)
    }
}

impl<P: Subject> Starts for Cluster<P> {
    fn is_starting(&self, node: NodeId) -> bool {
        let member = &self.members[node.0 as usize];
        let is_due = match member.phase {
            // The faults of the time 0 choose among all nodes.
            Phase::Late { start } => start <= self.now || self.now == Time::ZERO,
            Phase::Down => false,
            _ => member.state.is_none(),
        };
        is_due && !self.lasting.keeps_down(node)
    }

    fn first_role(&self, node: NodeId) -> &'static str {
        let Lives { config, policies, keys, initial_log, .. } = &self.lives;
        let log =
            initial_log.iter().map(|record| postcard::from_bytes(record).expect("the run has encoded it"));
        first_role(policies.boot::<P>(config, node), node, keys, log.collect(), self.now)
    }

    fn next_start(&self, node: NodeId) -> Time {
        match self.members[node.0 as usize].phase {
            Phase::Late { start } => start,
            Phase::Down => Time::MAX,
            _ => Time::ZERO,
        }
    }
}

/// The role with which a node starts. As in the simulator, another instance tries out the first step.
pub(crate) fn first_role<P: Protocol>(
    mut state: P,
    node: NodeId,
    keys: &Keys,
    log: Vec<P::Record>,
    now: Time,
) -> &'static str {
    let mut effects = VecDeque::new();
    let mut cx = Context::new(now, now, node, Dice::new(keys, node, Life(0), 0), &mut effects);
    state.step(Input::Start { log }, &mut cx);
    state.role()
}

impl<P: Subject> ClientTarget<P> for Cluster<P> {
    fn now(&self) -> Time {
        self.now
    }
    fn keys(&self) -> &Keys {
        &self.lives.keys
    }
    fn command(&mut self, at: Time, node: NodeId, id: CommandId, command: P::Command) {
        self.schedule(at, Due::Command { node, id, command });
    }
    fn way(&self, draw: u64, ends: [NodeId; 2]) -> Option<seedbed_contract::Duration> {
        let roll = self.lives.keys.roll(seedbed_contract::Purpose::Network);
        self.network.with(|network| network.client_delay(roll, draw, ends, self.now))
    }
}

/// A cluster while it is healed, and its observer.
struct Healing<'a, P: Subject> {
    cluster: &'a mut Cluster<P>,
    observer: &'a mut Observer<P>,
}

impl<P: Subject> Heal for Healing<'_, P> {
    fn nodes(&self) -> u32 {
        self.cluster.members.len() as u32
    }
    fn heal_links(&mut self) {
        self.cluster.network.with(|network| network.heal_all());
    }
    fn heal_syncs(&mut self) {
        self.cluster.lives.disk.sync_error = 0;
    }
    fn heal_clock(&mut self, node: NodeId) {
        self.cluster.drift(node, 0);
    }
    fn heal_disk(&mut self, node: NodeId) {
        self.cluster.members[node.0 as usize].fails_next_sync = false;
        self.cluster.at_disk(node, |member| (member.is_full, member.stalled_until) = (false, None));
        if let Phase::Up { disk, .. } = &self.cluster.members[node.0 as usize].phase {
            disk.heal();
        }
    }
    fn is_paused(&self, node: NodeId) -> bool {
        self.cluster.members[node.0 as usize].pause.is_set()
    }
    fn is_up(&self, node: NodeId) -> bool {
        self.cluster.state(node).is_some()
    }
    fn act(&mut self, action: Action) {
        self.cluster.act(action, self.observer);
    }
}
