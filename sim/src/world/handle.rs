//! Hands each event to its node. Messages and commands get lost if the node is down, and wait if it is paused
//! or busy.

use seedbed_contract::{
    CommandId, Context, Dice, Input, InputOf, NodeId, Protocol, Purpose, SystemInput, frame,
};

use super::{Body, Event, NOBODY, Other, Route, World};
use crate::distribution::Distribution;
use crate::timers::Expiry;
use crate::watch::{Drop, Watch};

/// How many inputs may wait for a node that is held: messages and commands that come on top are lost.
const INBOX_MAX: usize = 1 << 16;

/// The digest tag for timers, as opposed to messages.
pub(super) const TIMER: u64 = 1 << 63;
/// The digest tag for events other than messages and timers.
const OTHER: u64 = 1 << 62;

impl<P: Protocol> World<P> {
    /// Handles the next event before `stop` in any world. Returns false if there is none.
    #[inline(never)]
    pub(super) fn handle_next(&mut self, stop: u64, watch: &mut impl Watch<P>) -> bool {
        let Some((at, event)) = self.pop(stop) else { return false };
        self.now = at;
        self.tally.events += 1;
        self.handle(event, watch);
        true
    }

    #[inline(never)]
    pub(super) fn handle(&mut self, event: Event<P>, watch: &mut impl Watch<P>) {
        let Event { route, body } = event;
        let to = route.to();
        let slot = &self.slots[to.0 as usize];
        if slot.is_rare && self.rare_of(to).is_some_and(|rare| rare.held.any()) {
            return self.enqueue_or_take(route, body, watch);
        }
        match body {
            Body::Message { message } => {
                self.digest.fold(self.now, route.0);
                self.deliver(route, message, None, false, watch);
            }
            Body::Timer { index } => self.timer(to, index, watch),
            Body::Other(other) => self.take_other(route, *other, false, watch),
        }
    }

    /// Whether a message reaches its node. `has_waited` says that it waited there: what is cut since then cannot stop it.
    #[inline(always)]
    fn arrives(
        &mut self,
        to: NodeId,
        from: NodeId,
        message: &P::Message,
        blob: Option<&seedbed_contract::Blob>,
        has_waited: bool,
        watch: &mut impl Watch<P>,
    ) -> bool {
        if !has_waited && !self.network.is_linked(from, to) {
            self.drop_message(from, to, Drop::Cut, watch);
            return false;
        }
        if !has_waited && self.network.is_abandoned(from, to, self.now) {
            self.drop_message(from, to, Drop::Lost, watch);
            return false;
        }
        if !self.slots[to.0 as usize].is_up {
            self.drop_message(from, to, Drop::Down, watch);
            if self.has_operating_system(to) {
                self.step_operating_system(to, SystemInput::Message { from, message }, watch);
            }
            return false;
        }
        self.traffic.delivered += 1;
        if self.modes.is_audit {
            self.digest.encode(message);
        }
        watch.next_message(message, self.identity(from), blob);
        watch.delivered(self, from, to, message);
        true
    }

    /// Hands over a message, unless it is stopped at the last moment.
    #[inline]
    fn deliver(
        &mut self,
        route: Route,
        message: P::Message,
        blob: Option<seedbed_contract::Blob>,
        has_waited: bool,
        watch: &mut impl Watch<P>,
    ) {
        let (to, from) = (route.to(), NodeId(route.source()));
        if self.arrives(to, from, &message, blob.as_ref(), has_waited, watch) {
            self.step(to, Input::Message { from: self.identity(from), message, blob }, watch);
        }
    }

    pub(super) fn drop_message(&mut self, from: NodeId, to: NodeId, why: Drop, watch: &mut impl Watch<P>) {
        self.traffic.count(why);
        watch.dropped(self, from, to, why);
    }

    #[inline]
    fn timer(&mut self, node: NodeId, index: u32, watch: &mut impl Watch<P>) {
        let now = self.now;
        let slot = self.slot(node);
        let due = slot.timers.due(index, now);
        self.fire(node, index, due, watch);
    }

    #[inline]
    fn fire(&mut self, node: NodeId, index: u32, due: Expiry<P::Timer>, watch: &mut impl Watch<P>) {
        match due {
            Expiry::Fire(timer) => {
                self.digest.fold(self.now ^ TIMER, u64::from(node.0) << 32 | u64::from(index));
                watch.timer(self, node, &timer);
                self.step(node, Input::Timer { timer }, watch);
            }
            Expiry::Later(at) => self.push(at, node, NOBODY, Body::Timer { index }),
            Expiry::Stale => {}
        }
    }

    /// One step of a node, and its effects.
    #[inline(never)]
    pub(super) fn step(&mut self, node: NodeId, input: InputOf<P>, watch: &mut impl Watch<P>) {
        watch.step(self, node, &input);
        if self.is_liar(node) {
            return self.step_of_liar(node, input, watch);
        }
        let step = self.compute_step(node, input);
        if self.modes.has_unusual_steps {
            return self.end_unusual_step(node, step, watch);
        }
        watch.stepped(self, node, &self.effects);
        self.carry_out(node, step, watch);
    }

    /// Lets the protocol handle an input. Returns the number of the step, whose effects are still to be carried out.
    #[inline(always)]
    pub(super) fn compute_step(&mut self, node: NodeId, input: InputOf<P>) -> u64 {
        self.touch_role(node);
        let ((now, wall), me) = (self.clocks(node), self.identity(node));
        let slot = &mut self.slots[node.0 as usize];
        let step = slot.steps;
        slot.steps += 1;
        self.tally.steps += 1;
        let mut cx =
            Context::new(now, wall, me, Dice::new(&self.keys, node, slot.life(), step), &mut self.effects);
        if let Some((from, at)) = self.modes.upgrade
            && self.now < at.0
        {
            cx.version = from;
        }
        slot.state.step(input, &mut cx.in_overlay(self.network.overlay()).among(&self.roster));
        step
    }

    /// The time that each step of a node takes, if any.
    pub(super) fn step_cost(&self, node: NodeId) -> Option<&Distribution> {
        let class = self.network.classes().of(self.identity(node));
        class.and_then(|class| class.step_cost.as_ref()).or(self.setup.step_cost.as_ref())
    }

    /// Lets a step take its time: only when it is over does anything of it leave the node.
    #[cold]
    pub(super) fn compute(&mut self, node: NodeId, step: u64) {
        let life = self.slots[node.0 as usize].life;
        let draw = self.keys.roll(Purpose::Cpu).at(u64::from(node.0) << 32 | u64::from(life), step);
        let cost = self.step_cost(node).map_or(0, |distribution| distribution.draw(draw));
        let done = self.now.saturating_add(cost);
        let effects = std::mem::take(&mut self.effects);
        let rare = self.rare(node);
        rare.held.computing = true;
        rare.computed_at = done;
        self.effects = std::mem::replace(&mut self.rare(node).computed, effects);
        self.other(done, node, Other::Idle { life });
    }

    /// Ends a step that the CPU has done. If its node is paused, that shows when it continues.
    #[cold]
    pub(super) fn finish_step(&mut self, node: NodeId, watch: &mut impl Watch<P>) {
        let (now, step) = (self.now, self.slots[node.0 as usize].steps.wrapping_sub(1));
        let rare = self.rare(node);
        if rare.held.paused || rare.computed_at > now {
            return;
        }
        rare.held.computing = false;
        let effects = std::mem::take(&mut rare.computed);
        self.release_gated(node, watch);
        let spare = std::mem::replace(&mut self.effects, effects);
        self.carry_out(node, step, watch);
        self.rare(node).computed = spare;
        self.release(node, watch);
    }

    #[cold]
    fn take_other(&mut self, route: Route, other: Other<P>, has_waited: bool, watch: &mut impl Watch<P>) {
        let (to, source) = (route.to(), route.source());
        // A message is a message, whether it travels as a value or as bytes.
        self.digest.fold(self.now, route.0 | if source == NOBODY { OTHER } else { 0 });
        let slot = &self.slots[to.0 as usize];
        let (is_up, now_life) = (slot.is_up, slot.life);
        match other {
            Other::MessageWithBlob { message, blob } => {
                self.deliver(route, message, Some(blob), has_waited, watch);
            }
            Other::Frame { bytes, blob } => match frame::decode(&bytes) {
                Ok((header, message, _)) => {
                    watch.decoded(header.life, header.ordinal);
                    self.deliver(route, message, blob, has_waited, watch);
                }
                Err(_) => self.drop_message(NodeId(source), to, Drop::Damaged, watch),
            },
            // A fault may have started it before, and stopped it since.
            Other::Start if self.has_started(to) => {}
            Other::Start => self.start_unless_crashed(to, watch),
            Other::Command { id, .. } if !is_up => watch.refused(self, to, id),
            Other::Command { id, command } => {
                watch.command(self, to, id, &command);
                self.step(to, Input::Command { id, command }, watch);
            }
            Other::Members(_) | Other::Link { .. } | Other::Leave { .. } | Other::Depart { .. } if !is_up => {
            }
            Other::Leave { grace } => self.take_leave(to, grace, watch),
            Other::Depart { writes } => self.depart(to, writes, watch),
            Other::Members(members) => self.step(to, Input::Members(members), watch),
            Other::Link { peer, up } => self.step(to, Input::Link { peer, up }, watch),
            Other::SystemTimer if is_up => {}
            Other::SystemTimer => self.step_operating_system(to, SystemInput::Timer, watch),
            Other::Unstalled => self.unstall(to, watch),
            Other::Transferred => self.finish_transfers(watch),
            Other::Streamed { ticket } => self.deliver_stream(ticket),
            Other::Disk { life, done } if is_up && life == now_life => self.disk_did(to, done, watch),
            Other::Blob { life, news } if is_up && life == now_life => {
                self.step(to, Input::Blob(news), watch)
            }
            Other::Full { life, record } if is_up && life == now_life => {
                self.rare(to).held.refused = false;
                self.step(to, Input::Full { record }, watch);
                self.release(to, watch);
            }
            Other::Ran { life, job, done } if is_up && life == now_life => self.ran(to, job, done, watch),
            Other::Served { life } if is_up && life == now_life => self.served(to),
            Other::Idle { life } if is_up && life == now_life => self.finish_step(to, watch),
            Other::ClockJumped { life } if is_up && life == now_life => self.take_clock_jump(to, watch),
            // It belonged to a life that is over.
            Other::ClockJumped { .. }
            | Other::Disk { .. }
            | Other::Blob { .. }
            | Other::Full { .. }
            | Other::Ran { .. }
            | Other::Served { .. }
            | Other::Idle { .. } => {}
        }
    }

    /// Takes an event for a node, or queues it if the node stands still. All events wait, except what its devices did, which work
    /// on, and the refusal of a record, which it must know before anything else.
    #[cold]
    fn enqueue_or_take(&mut self, route: Route, body: Body<P>, watch: &mut impl Watch<P>) {
        let is_urgent = |other: &Other<P>| {
            matches!(
                other,
                Other::Start
                    | Other::Idle { .. }
                    | Other::Disk { .. }
                    | Other::Unstalled
                    | Other::Transferred
                    | Other::Streamed { .. }
                    | Other::Served { .. }
                    | Other::Full { .. }
            )
        };
        match body {
            Body::Other(other) if is_urgent(&other) => self.take_other(route, *other, false, watch),
            _ => self.enqueue(route, body, watch),
        }
    }

    fn enqueue(&mut self, route: Route, body: Body<P>, watch: &mut impl Watch<P>) {
        let (to, source, now) = (route.to(), route.source(), self.now);
        // A timer's entry has come up: from here on the inbox holds it.
        let body = match body {
            Body::Timer { index } => match self.slot(to).timers.due(index, now) {
                Expiry::Fire(_) => {
                    self.slot(to).timers.wait(index, now);
                    Body::Timer { index }
                }
                Expiry::Later(at) => return self.push(at, to, NOBODY, Body::Timer { index }),
                Expiry::Stale => return,
            },
            other => other,
        };
        if source != NOBODY && !self.network.is_linked(NodeId(source), to) {
            return self.drop_message(NodeId(source), to, Drop::Cut, watch);
        }
        // What the node itself brought about has its bounds there.
        if let Some(id) = command(&body) {
            watch.queued(self, id);
        }
        let is_foreign = source != NOBODY || command(&body).is_some();
        let rare = self.rare(to);
        if is_foreign && rare.inbox.len() >= INBOX_MAX {
            self.abandon(to, source, &body, watch);
        } else {
            rare.inbox.push_back(Event { route, body });
        }
    }

    /// Drops an event that waited for a node, or would have to.
    pub(super) fn abandon(&mut self, to: NodeId, source: u32, body: &Body<P>, watch: &mut impl Watch<P>) {
        if source != NOBODY {
            self.drop_message(NodeId(source), to, Drop::Down, watch);
        } else if let Some(id) = command(body) {
            watch.refused(self, to, id);
        }
    }

    /// Takes what waited for a node, as long as nothing holds it.
    #[cold]
    pub(super) fn release(&mut self, node: NodeId, watch: &mut impl Watch<P>) {
        while let Some(Event { route, body }) = {
            let rare = self.rare(node);
            if rare.held.any() { None } else { rare.inbox.pop_front() }
        } {
            match body {
                Body::Timer { index } => {
                    let now = self.now;
                    let due = self.slot(node).timers.check(index, now);
                    self.fire(node, index, due, watch);
                }
                Body::Message { message } => {
                    self.digest.fold(self.now, route.0);
                    self.deliver(route, message, None, true, watch);
                }
                Body::Other(other) => self.take_other(route, *other, true, watch),
            }
        }
    }
}

/// The number of the command that an event brings, if it does.
fn command<P: Protocol>(body: &Body<P>) -> Option<CommandId> {
    match body {
        Body::Other(other) => match **other {
            Other::Command { id, .. } => Some(id),
            _ => None,
        },
        _ => None,
    }
}
