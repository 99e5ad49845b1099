//! Starts and stops nodes, ends syncs, and carries out faults.

use std::collections::VecDeque;
use std::sync::Arc;

use seedbed_contract::{Duration, Input, Life, NodeId, Occasion, Protocol, Purpose, Time, View};

use super::{Body, Event, NOBODY, Other, Stage, World, number};
use crate::clock::{Clock, Origin};
use crate::disk::{CopyWay, DiskCompletion, Loss};
use crate::fault::{self, Action, Heal, Lasting, Schedule, Timed};
use crate::network::NodeSet;
use crate::slot::{HoldReasons, LIVES_MAX};
use crate::timers::Timers;
use crate::watch::{Down, Watch};

impl<P: Protocol> World<P> {
    /// Starts a node that is down.
    pub(super) fn begin_life(&mut self, node: NodeId, watch: &mut impl Watch<P>) {
        let slot = &self.slots[node.0 as usize];
        let me = self.identity(node);
        if slot.is_up || slot.life == LIVES_MAX || !self.roster.is_member(me) {
            return;
        }
        if let Stage::FirstFaults { deferred } = &mut self.stage {
            return deferred.push(node);
        }
        let life = if slot.has_lived() { Life(slot.life().0 + 1) } else { Life(0) };
        if self.rare_of(node).and_then(|rare| rare.disk.as_ref()).is_some_and(|disk| disk.is_rotten) {
            self.tally.halts += 1;
            return watch.down(self, node, Down::LogDamaged);
        }
        let origin = Origin::new(&self.keys, node, life.0);
        let (config, members) = match self.deployed.get(node.0 as usize) {
            Some(deployed) => (&deployed.config, deployed.members.clone()),
            None => (self.config_of(node), None),
        };
        let state = self.policies.boot::<P>(config, me);
        if node == me {
            self.roster.note_up(node);
        }
        self.touch_role(node);
        let slot = self.slot(node);
        (slot.state, slot.life, slot.is_up, slot.origin) = (state, number(life), true, origin);
        (slot.steps, slot.timers) = (0, Timers::default());
        self.preload_disk(node);
        let disk = self.rare_of(node).and_then(|rare| rare.disk.as_ref());
        let mut log = disk.map_or_else(Vec::new, |disk| disk.log());
        let replacements = disk.map_or(0, |disk| disk.replacements + u32::from(disk.is_replaced));
        let restore = disk.and_then(|disk| disk.restore);
        let occasion = Occasion { restore, is_alone: false, may_be_erased: replacements > 0 };
        if occasion != Occasion::default() {
            log.extend(P::start_record(occasion));
        }
        if replacements > 0 {
            log.extend(P::record_of_replaced_disks(replacements));
            self.disk(node).replacements = replacements;
        }
        self.digest.fold(self.now, u64::from(node.0) << 32 | u64::from(life.0));
        watch.up(self, node, life);
        if self.lost_data(node) {
            self.disk(node).is_replaced = false;
        }
        self.hint(node, true);
        if self.lasting.keeps_paused(node) {
            self.start_paused(node, Input::Start { log }, watch);
        } else {
            self.step(node, Input::Start { log }, watch);
        }
        if let Some(members) = members {
            self.other(self.now, node, Other::Members(members));
        }
    }

    /// A node gets its disk when it first writes. But one that pretends to store the data of streams can lose a disk before that.
    fn prepare_loss(&mut self, node: NodeId, loss: Loss) {
        if loss == Loss::Everything && P::record_of_replaced_disks(1).is_some() {
            self.disk(node);
        }
    }

    fn preload_disk(&mut self, node: NodeId) {
        if !self.initial_log.is_empty() {
            let initial_log = Arc::clone(&self.initial_log.0);
            self.disk(node).fill_if_empty(&initial_log);
        }
    }

    /// Stops a node. It loses its memory, and the data of its disk that `loss` names.
    pub(super) fn end_life(&mut self, node: NodeId, loss: Loss, why: Down, watch: &mut impl Watch<P>) {
        // A node that is down has no connections. What others retransmit to it now goes to its next life.
        if self.slots[node.0 as usize].is_up {
            self.network.close_connections(node, self.now);
        } else {
            let loses_data = match loss {
                // The power may fail after the process has crashed.
                Loss::Unsynced | Loss::Torn => self.has_unsynced(node),
                Loss::Everything => self.has_started(node),
                Loss::Nothing => false,
            };
            if loses_data {
                self.prepare_loss(node, loss);
                self.crash_disk(node, loss);
            }
            return self.crash_operating_system(node, loss, watch);
        }
        watch.stopping(self, node);
        // Its memory is freed at once, not when it starts again.
        let state = P::boot(self.config_of(node), self.identity(node));
        self.roster.note_down(node);
        self.touch_role(node);
        let slot = self.slot(node);
        (slot.state, slot.timers, slot.is_up) = (state, Timers::default(), false);
        self.digest.fold(self.now, !u64::from(node.0));
        self.prepare_loss(node, loss);
        if self.rare_of(node).is_some() {
            let rare = self.rare(node);
            rare.gated = VecDeque::new();
            rare.gated_timers = VecDeque::new();
            rare.computed = VecDeque::new();
            rare.held = HoldReasons::default();
            rare.cpu = None;
            let inbox = std::mem::take(&mut rare.inbox);
            self.crash_disk(node, loss);
            for Event { route, body } in inbox {
                self.abandon(node, route.source(), &body, watch);
            }
        }
        self.discard_disk_of_leaver(node);
        self.abort_streams_of(node, watch);
        self.tally.crashes += u64::from(why == Down::Crash);
        self.tally.halts += u64::from(why != Down::Crash);
        watch.down(self, node, why);
        self.hint(node, false);
        self.crash_operating_system(node, loss, watch);
    }

    /// The random bits that decide what a torn write keeps.
    pub(super) fn draw_of_crash(&self, node: NodeId) -> u64 {
        self.keys.roll(Purpose::Disk).at(u64::from(node.0), !self.now)
    }

    pub(super) fn crash_disk(&mut self, node: NodeId, loss: Loss) {
        let draw = self.draw_of_crash(node);
        let (measures, now) = (self.setup.disk.capacity.is_some(), self.now);
        let Some(disk) = &mut self.rare(node).disk else { return };
        let before = disk.written + disk.cached();
        disk.write_back(now);
        disk.crash(loss, draw, measures);
        let lost = before.saturating_sub(disk.written + disk.cached());
        self.tally.records_lost += lost;
    }

    /// Ends the process of a node that halts itself in the middle of its effects.
    #[cold]
    pub(super) fn halt(&mut self, node: NodeId, reason: &str, watch: &mut impl Watch<P>) {
        self.effects.clear();
        watch.halts(self, node, reason);
        self.end_life(node, Loss::Nothing, Down::Crash, watch);
        // For observers it is the crash of a process, but no fault has caused it.
        self.tally.crashes -= 1;
        self.tally.halts += 1;
    }

    /// Tells all other nodes, after the delay for hints, that a node started or stopped.
    pub(super) fn hint(&mut self, peer: NodeId, up: bool) {
        let Some(after) = self.setup.hints.filter(|_| peer == self.identity(peer)) else { return };
        self.usage.note_hint();
        let twins =
            self.twins().into_iter().filter(|twin| Some(*twin) != self.twin_of(peer)).collect::<Vec<_>>();
        for node in (0..self.setup.nodes).map(NodeId).filter(|&node| node != peer).chain(twins) {
            self.other(self.now.saturating_add(after.as_nanos()), node, Other::Link { peer, up });
        }
    }

    /// Ends a sync. Messages and replies that waited for it leave.
    pub(super) fn synced(&mut self, node: NodeId, upto: u64, fails: bool, watch: &mut impl Watch<P>) {
        if self.rare(node).disk.as_ref().is_none_or(|disk| disk.syncing != Some(upto)) {
            return;
        }
        if fails {
            // What the device still has of the tail is unknown: nothing of it is relied upon.
            return self.end_life(node, Loss::Unsynced, Down::SyncFailed, watch);
        }
        let measures = self.setup.disk.capacity.is_some();
        let rare = self.rare(node);
        let Some(disk) = rare.disk.as_mut() else { return };
        disk.commit(upto, measures);
        disk.syncing = None;
        rare.held.syncing = false;
        self.tally.syncs += 1;
        self.begin_sync(node);
        self.go_on(node, watch);
    }

    /// Lets a node handle the inputs that waited, unless it is paused or computes.
    pub(super) fn go_on(&mut self, node: NodeId, watch: &mut impl Watch<P>) {
        let held = self.rare(node).held;
        if held.computing {
            self.finish_step(node, watch);
        } else if !held.paused {
            self.release_gated(node, watch);
            self.release(node, watch);
        }
    }

    /// Begins the next fault, or ends one.
    #[cold]
    pub(super) fn strike(&mut self, watch: &mut impl Watch<P>) {
        let mut faults: Schedule = std::mem::take(&mut self.faults);
        let step = faults.pop_step(&self.targets(), &self.keys);
        self.faults = faults;
        for action in step.actions {
            self.act_for(step.fault, action, watch);
        }
    }

    /// Whether an action has anything to act on.
    fn is_possible(&self, action: &Action) -> bool {
        let is_identity = |node: NodeId| node.0 < self.setup.nodes;
        match *action {
            Action::Join { node } => self.roster.is_awaited(node),
            Action::Leave { node, .. } => is_identity(node) && self.roster.is_member(node),
            Action::Byzantine { node } => is_identity(node) && !self.is_liar(node),
            Action::Twin { node } => self.liars.contains_key(&node) && self.twin_of(node).is_none(),
            Action::Forget { node } | Action::Misbehave { node, .. } | Action::Behave { node, .. } => {
                self.liars.contains_key(&node)
            }
            _ => action.node().is_none_or(|node| self.exists(node)),
        }
    }

    /// Carries out one effect of a fault now, such as a crash. Does nothing if the node does not exist.
    pub fn act(&mut self, action: Action, watch: &mut impl Watch<P>) {
        self.act_for(None, action, watch);
    }

    /// Carries out one effect of the fault with the address `fault`. The address tells its copy of a disk from those of others.
    fn act_for(&mut self, fault: Option<u64>, action: Action, watch: &mut impl Watch<P>) {
        if !self.is_possible(&action) {
            return;
        }
        self.trace.push(Timed { at: Time(self.now), action: action.clone() });
        self.lasting.note(&action, Time(self.now));
        self.digest.encode(&action);
        let now = self.now;
        match &action {
            Action::Crash { node, loss } => {
                self.end_life(*node, *loss, Down::Crash, watch);
                // An operating system goes on sending what a killed process has written.
                if *loss != Loss::Nothing || !self.has_operating_system(*node) {
                    self.abort_transfers(*node, watch);
                }
            }
            Action::Restart { node } => self.begin_life(*node, watch),
            // Watches hear of it when the node starts.
            Action::Pause { node } if !self.slots[node.0 as usize].is_up => return,
            Action::Pause { node } => self.pause(*node),
            Action::Resume { node } => self.resume(*node, watch),
            Action::Disturb { number, from, to, how } => {
                // A list from outside may name any node: a set is as large as its largest member.
                let is_here = |node: &NodeId| self.exists(*node);
                let set = |nodes: &[NodeId]| nodes.iter().copied().filter(is_here).collect::<NodeSet>();
                let (from, to) = (set(from), set(to));
                self.network.disturb(*number, from, to, *how);
                self.network.plan_end(*number, &self.faults);
                self.review_streams(watch);
            }
            Action::Calm { number } => {
                self.network.heal(*number);
                self.review_streams(watch);
            }
            Action::DiskStall { node, lasts } => {
                let end = self.now.saturating_add(lasts.as_nanos());
                let disk = self.disk(*node);
                disk.write_back(now);
                disk.stalled_until = disk.stalled_until.max(end);
                self.other(end, *node, Other::Unstalled);
            }
            Action::DiskFull { node, full } => {
                self.disk(*node).write_back(now);
                self.disk(*node).is_full = *full;
            }
            Action::DiskError { node } => self.disk(*node).fails_next = true,
            Action::DiskRot { node } => {
                let draw = self.keys.roll(Purpose::Disk).at(u64::from(node.0), !self.now);
                if !self.has_started(*node) {
                    self.preload_disk(*node);
                }
                self.disk(*node).rot(draw);
            }
            Action::DiskCopy { node } => self.disk(*node).save_copy(CopyWay::Restore, fault, now),
            Action::DiskCopyByHand { node } => self.disk(*node).save_copy(CopyWay::ByHand, fault, now),
            Action::DiskRestore { node } => {
                // A node that another fault has stopped finds the old disk when that fault ends.
                let was_up = self.slots[node.0 as usize].is_up;
                self.end_life(*node, Loss::Unsynced, Down::Crash, watch);
                self.disk(*node).restore_copy(fault, now);
                if was_up {
                    self.begin_life(*node, watch);
                }
            }
            Action::ClockJump { node, by } => {
                let clock = self.rare(*node).clock.get_or_insert_with(Clock::default);
                clock.skew = clock.skew.saturating_add(*by);
                self.announce_clock_jump(*node);
            }
            Action::ClockDrift { node, ppb } => self.set_drift(*node, *ppb),
            Action::Join { node } => self.join(*node, watch),
            Action::Leave { node, grace } => self.ask_to_leave(*node, *grace),
            Action::Byzantine { node } => self.mark(*node),
            Action::Twin { node } => self.add_twin(*node, watch),
            Action::Forget { node } => self.forget(*node, watch),
            Action::Misbehave { number, node, to, how } => {
                self.misbehave(*node, *number, to.clone(), how.clone())
            }
            Action::Behave { number, node } => self.behave(*node, *number),
        }
        self.review_modes();
        watch.fault(self, &action);
    }

    /// Changes the rate of a clock, and moves the timers that are set.
    fn set_drift(&mut self, node: NodeId, ppb: i64) {
        let now = self.now;
        let clock = self.rare(node).clock.get_or_insert_with(Clock::default);
        let before = *clock;
        clock.set_drift(now, ppb);
        let after = *clock;
        let left = |deadline: u64| before.steady(deadline, 0).since(before.steady(now, 0));
        let moved = |deadline: u64| now.saturating_add(after.world_time(left(deadline)));
        for (index, at) in self.slot(node).timers.move_all(|at| if at <= now { at } else { moved(at) }) {
            self.push(at, node, NOBODY, Body::Timer { index });
        }
    }

    /// Ends all faults: no further ones begin, links and disks work, syncs do not fail any more, clocks run
    /// at the true rate, and all nodes are up. Lost data stays lost. From now on, the protocol must make
    /// progress. It must do so without the nodes that have not joined or have left, and despite the Byzantine nodes: a misbehaviour that has
    /// no end of its own continues.
    pub fn heal(&mut self, watch: &mut impl Watch<P>) {
        self.heal_except(&[], watch);
    }

    /// Like [`heal`](Self::heal), but these nodes crash if they are up, and stay down.
    pub fn heal_except(&mut self, down: &[NodeId], watch: &mut impl Watch<P>) {
        let planned = self.faults.take_planned();
        for end in planned.into_iter().filter(|action| matches!(action, Action::Behave { .. })) {
            self.act(end, watch);
        }
        self.crash_points.clear();
        self.lasting = Lasting::healed_except(down);
        watch.heals(self);
        fault::heal_except(&mut Healing { world: self, watch }, down);
    }

    fn heal_disk(&mut self, node: NodeId) {
        if self.rare_of(node).is_none() {
            return;
        }
        let (now, life) = (self.now, self.slots[node.0 as usize].life);
        let Some(disk) = self.rare(node).disk.as_mut() else { return };
        (disk.is_full, disk.fails_next, disk.is_rotten) = (false, false, false);
        disk.stalled_until = 0;
        // A sync that runs ends now, and well: the end that was drawn for it finds nothing to do.
        disk.stalled.retain(|done| !matches!(done, DiskCompletion::Sync { .. }));
        if let Some(upto) = disk.syncing {
            let done = DiskCompletion::Sync { upto, fails: false };
            self.other(now, node, Other::Disk { life, done });
        }
        self.other(now, node, Other::Unstalled);
    }

    /// The duration since the world began.
    #[must_use]
    pub fn elapsed(&self) -> Duration {
        Time(self.now).since(Time::ZERO)
    }
}

/// A world that is being healed, and its observer.
struct Healing<'a, P: Protocol, W> {
    world: &'a mut World<P>,
    watch: &'a mut W,
}

impl<P: Protocol, W: Watch<P>> Heal for Healing<'_, P, W> {
    fn nodes(&self) -> u32 {
        self.world.slots.len() as u32
    }
    fn heal_links(&mut self) {
        self.world.network.heal_all();
        self.world.review_streams(self.watch);
        self.world.review_modes();
    }
    fn heal_syncs(&mut self) {
        Arc::make_mut(&mut self.world.setup).disk.sync_error = 0;
    }
    fn heal_clock(&mut self, node: NodeId) {
        if self.world.rare_of(node).is_some_and(|rare| rare.clock.is_some()) {
            self.world.set_drift(node, 0);
        }
    }
    fn heal_disk(&mut self, node: NodeId) {
        self.world.heal_disk(node);
    }
    fn is_paused(&self, node: NodeId) -> bool {
        self.world.rare_of(node).is_some_and(|rare| rare.held.paused)
    }
    fn is_up(&self, node: NodeId) -> bool {
        // A node that does not belong to the system needs no restart.
        self.world.slots[node.0 as usize].is_up || !self.world.roster.is_member(self.world.identity(node))
    }
    fn act(&mut self, action: Action) {
        self.world.act(action, self.watch);
    }
}
