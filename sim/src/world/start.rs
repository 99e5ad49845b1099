//! The first start of each node, and the faults that come before it.

use std::collections::VecDeque;

use seedbed_contract::{Context, Dice, Input, Life, NodeId, Protocol, Purpose, Time};

use super::{Other, World};
use crate::fault::targets::{Starts, Targets};
use crate::fault::{Scene, Schedule};
use crate::watch::{Down, Watch};

/// How far [`World::start`] has come.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Stage {
    New,
    FirstLiars,
    FirstFaults {
        /// The nodes that these faults start. They wait for the other faults of this moment.
        deferred: Vec<NodeId>,
    },
    Begun,
}

impl<P: Protocol> World<P> {
    /// Starts all nodes but the newcomers, each after its start delay if it has one. The faults of the time 0 come first.
    pub fn start(&mut self, watch: &mut impl Watch<P>) {
        self.stage = Stage::FirstLiars;
        let mut faults: Schedule = std::mem::take(&mut self.faults);
        let actions = faults.pop_first_liars(&self.targets(), &self.keys);
        self.faults = faults;
        actions.into_iter().for_each(|action| self.act(action, watch));

        self.stage = Stage::FirstFaults { deferred: Vec::new() };
        // The start of a server changes its machine, so it cannot be tried out to learn its role.
        if self.has_operating_system(NodeId(0)) {
            let mut faults: Schedule = std::mem::take(&mut self.faults);
            faults.postpone_faults_of_roles(self);
            self.faults = faults;
        }
        while self.faults.next() == Time::ZERO {
            self.strike(watch);
        }
        let Stage::FirstFaults { mut deferred } = std::mem::replace(&mut self.stage, Stage::Begun) else {
            unreachable!("no fault changes the stage")
        };

        for node in (0..self.setup.nodes).map(NodeId).chain(self.twins()) {
            match self.start_delay(node) {
                0 if self.is_newcomer(node) => {}
                // A probe that hears of the crash must see which nodes are up.
                0 if self.lasting.keeps_down(node) => deferred.push(node),
                0 => self.begin_life(node, watch),
                delay => self.other(self.now + delay, node, Other::Start),
            }
        }
        for node in deferred {
            self.start_unless_crashed(node, watch);
        }
    }

    /// Starts a node when the time for its first start has come. If an outage covers that time, the end of the outage starts it.
    pub(super) fn start_unless_crashed(&mut self, node: NodeId, watch: &mut impl Watch<P>) {
        if !self.lasting.keeps_down(node) || self.stage != Stage::Begun {
            self.begin_life(node, watch);
        } else if self.is_member(node) && self.roster.note_missed_start(node) {
            // Without this, a probe would take the node for one that is merely late.
            self.tally.crashes += 1;
            watch.down(self, node, Down::Crash);
            self.hint(node, false);
        }
    }

    /// Whether the node has ever been up. The steps in its slot may also be those of its operating system.
    pub(super) fn has_started(&self, node: NodeId) -> bool {
        self.slots[node.0 as usize].has_lived()
            && (!self.has_operating_system(node) || self.roster.has_been_up(node))
    }

    pub(super) fn targets(&self) -> Targets<'_> {
        Targets { scene: self, starts: self }
    }

    fn start_delay(&self, node: NodeId) -> u64 {
        let draw = || self.keys.roll(Purpose::Layout).at(u64::from(node.0), 1);
        self.setup.start.as_ref().map_or(0, |distribution| distribution.draw(draw()))
    }

    fn is_newcomer(&self, node: NodeId) -> bool {
        seedbed_contract::Population::is_newcomer(&self.roster, self.identity(node))
    }
}

impl<P: Protocol> Starts for World<P> {
    fn is_starting(&self, node: NodeId) -> bool {
        matches!(self.stage, Stage::FirstLiars | Stage::FirstFaults { .. })
            && self.is_member(node)
            && !self.lasting.keeps_down(node)
    }

    fn first_role(&self, node: NodeId) -> &'static str {
        let me = self.identity(node);
        // A node is Byzantine in its first step already.
        if self.stage == Stage::FirstLiars {
            return P::boot(self.config_of(node), me).role();
        }
        // Many nodes take their role in their first step. Steps are pure, so another instance can try that out.
        let mut state = self.policies.boot::<P>(self.config_of(node), me);
        let (now, wall) = self.clocks(node);
        let mut effects = VecDeque::new();
        let cx = Context::new(now, wall, me, Dice::new(&self.keys, node, Life(0), 0), &mut effects);
        let start = Input::Start { log: self.initial_log.to_vec() };
        state.step(start, &mut cx.in_overlay(self.network.overlay()).among(&self.roster));
        state.role()
    }

    fn is_awaited(&self, node: NodeId) -> bool {
        self.roster.is_awaited(self.identity(node))
    }

    fn has_departed(&self, node: NodeId) -> bool {
        !self.is_member(node) && !self.is_awaited(node) && !self.slots[node.0 as usize].is_up
    }

    fn next_start(&self, node: NodeId) -> Time {
        if self.slots[node.0 as usize].is_up {
            // It has been asked to leave, and still runs.
            Time::ZERO
        } else if self.has_started(node) {
            Time::MAX
        } else if self.is_newcomer(node) {
            // It is about to join.
            Time::ZERO
        } else {
            Time(self.start_delay(node))
        }
    }
}
