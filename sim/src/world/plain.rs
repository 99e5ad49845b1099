//! The short way of an event: a message or a timer for a node that is up and has no disk, CPU or clock of its own, in a world
//! without faults of links, Byzantine nodes or special modes.
//!
//! One test of the world and one of the node stand for all that does not apply. Everything else takes the general way in
//! `handle.rs` and `effects.rs`, also in the middle of a step. Both ways give the same events and the same digest.

use std::mem::{forget, needs_drop};

use seedbed_contract::{Context, Dice, Effect, Input, InputOf, Life, NodeId, Protocol, Purpose, Time, Wire};

use super::effects::SENDS_BITS;
use super::handle::TIMER;
use super::{Body, Event, Modes, NOBODY, Route, World};
use crate::clock::WALL_START;
use crate::timers::Expiry;
use crate::watch::{Drop, Watch};

impl<P: Protocol> World<P> {
    /// Decides anew whether the world is plain. Must follow each change of a mode or of the network.
    pub(super) fn review_modes(&mut self) {
        let Modes {
            is_plain: _,
            has_unusual_steps,
            is_wire,
            is_audit,
            shuffles_ties,
            timers_are_late,
            upgrade,
        } = self.modes;
        let has_mode = has_unusual_steps || is_wire || is_audit || shuffles_ties || timers_are_late;
        self.modes.is_plain = !has_mode && upgrade.is_none() && self.network.has_fast_path();
    }

    /// Handles the next event before `stop` in a plain world. Returns false if there is none.
    #[inline(always)]
    pub(super) fn handle_next_plainly(&mut self, stop: u64, watch: &mut impl Watch<P>) -> bool {
        let Some((at, Event { route, body })) = self.pop_in_order(stop) else { return false };
        self.now = at;
        self.tally.events += 1;
        let node = route.to();
        let slot = &mut self.slots[node.0 as usize];
        let is_plain = slot.is_up & !slot.is_rare;
        match body {
            Body::Message { message } if is_plain => {
                let from = NodeId(route.source());
                self.digest.fold(at, route.0);
                self.traffic.delivered += 1;
                watch.next_message(&message, from, None);
                watch.delivered(self, from, node, &message);
                self.step_plainly(node, Input::Message { from, message, blob: None }, watch);
            }
            Body::Timer { index } if is_plain => self.timer_plainly(node, index, watch),
            body => self.handle(Event { route, body }, watch),
        }
        true
    }

    #[inline(never)]
    fn timer_plainly(&mut self, node: NodeId, index: u32, watch: &mut impl Watch<P>) {
        let now = self.now;
        match self.slot(node).timers.due(index, now) {
            Expiry::Fire(timer) => {
                self.digest.fold(now ^ TIMER, Route::new(node, index).0);
                watch.timer(self, node, &timer);
                self.step_plainly(node, Input::Timer { timer }, watch);
            }
            Expiry::Later(at) => self.push(at, node, NOBODY, Body::Timer { index }),
            Expiry::Stale => {}
        }
    }

    #[inline(always)]
    fn step_plainly(&mut self, node: NodeId, input: InputOf<P>, watch: &mut impl Watch<P>) {
        watch.step(self, node, &input);
        let now = self.now;
        let slot = &mut self.slots[node.0 as usize];
        let (step, life) = (slot.steps, slot.life());
        slot.steps += 1;
        self.tally.steps += 1;
        let (steady, wall) = (Time(now + slot.origin.as_nanos()), Time(WALL_START + now));
        let cx = Context::new(steady, wall, node, Dice::new(&self.keys, node, life, step), &mut self.effects);
        // For a protocol without roles, this comparison compiles to nothing.
        let indexed_role = self.role_index.is_some().then(|| slot.state.role());
        slot.state.step(input, &mut cx.in_overlay(self.network.overlay()).among(&self.roster));
        if indexed_role.is_some_and(|role| role != slot.state.role()) {
            self.touch_role(node);
        }
        watch.stepped(self, node, &self.effects);

        let mut ordinal = step << SENDS_BITS;
        // An effect is examined in its place before it is taken. Otherwise the compiler copies all its bytes at once, and
        // processors are slow to do that with fields that were just written one by one.
        while let Some(effect) = self.effects.front() {
            match *effect {
                Effect::Send { to, ref message, blob: None, .. }
                    if (to.0 as usize) < self.slots.len() && message.stream().is_none() =>
                {
                    let message = if needs_drop::<P::Message>() {
                        let Some(Effect::Send { message, .. }) = self.effects.pop_front() else {
                            unreachable!()
                        };
                        message
                    } else {
                        // A message without memory of its own is cheaper to clone than to move, and leaves nothing to drop.
                        let message = message.clone();
                        forget(self.effects.pop_front());
                        message
                    };
                    self.send_plainly(Route::new(to, node.0), life, ordinal, message, watch);
                    ordinal += 1;
                }
                Effect::SetTimer { timer, after } => {
                    self.effects.pop_front();
                    self.set_timer(node, timer, now.saturating_add(after.as_nanos()));
                }
                _ => return self.carry_out_rest(node, step, ordinal, watch),
            }
        }
    }

    #[inline(always)]
    fn send_plainly(
        &mut self,
        route: Route,
        life: Life,
        ordinal: u64,
        message: P::Message,
        watch: &mut impl Watch<P>,
    ) {
        let (from, to) = (NodeId(route.source()), route.to());
        self.traffic.sent += 1;
        watch.next_message(&message, from, None);
        watch.sent(self, from, to, ordinal, &message);
        let roll = self.keys.roll(Purpose::Network);
        let draw = roll.at(u64::from(from.0) << 32 | u64::from(life.0), ordinal);
        match self.network.fast_path(roll, draw, from, to) {
            Some(delay) => self
                .queue
                .push(self.now.saturating_add(delay), Event { route, body: Body::Message { message } }),
            None => self.drop_message(from, to, Drop::Lost, watch),
        }
    }
}
