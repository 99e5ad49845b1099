//! The operating system of a node. While the node is down, it closes connections, refuses new ones, and loses what was not synced.
//! While the node is up, it hears of each jump of the wall clock.

use seedbed_contract::{Input, NodeId, Protocol, SystemInput};

use super::effects::SENDS_BITS;
use super::{Other, World};
use crate::disk::Loss;
use crate::watch::Watch;

impl<P: Protocol> World<P> {
    pub(super) fn has_operating_system(&self, node: NodeId) -> bool {
        self.slots[node.0 as usize].state.has_operating_system()
    }

    /// Tells the operating system of a crash, if the node has one.
    pub(super) fn crash_operating_system(&mut self, node: NodeId, loss: Loss, watch: &mut impl Watch<P>) {
        if !self.has_operating_system(node) {
            return;
        }
        let input = match loss {
            Loss::Nothing => SystemInput::ProcessCrash,
            Loss::Unsynced => SystemInput::PowerFailure,
            Loss::Torn => SystemInput::TornWrite { draw: self.draw_of_crash(node) },
            Loss::Everything => SystemInput::LostDisk,
        };
        self.step_operating_system(node, input, watch);
    }

    /// Tells a node that its wall clock has jumped, if it wants to know. Like any input, that waits while the node is paused or busy.
    pub(super) fn announce_clock_jump(&mut self, node: NodeId) {
        let slot = &self.slots[node.0 as usize];
        if slot.is_up && slot.state.clock_jump_timer().is_some() {
            self.other(self.now, node, Other::ClockJumped { life: slot.life });
        }
    }

    pub(super) fn take_clock_jump(&mut self, node: NodeId, watch: &mut impl Watch<P>) {
        if let Some(timer) = self.slots[node.0 as usize].state.clock_jump_timer() {
            watch.timer(self, node, &timer);
            self.step(node, Input::Timer { timer }, watch);
        }
    }

    #[cold]
    #[inline(never)]
    pub(super) fn step_operating_system(
        &mut self,
        node: NodeId,
        input: SystemInput<&P::Message>,
        watch: &mut impl Watch<P>,
    ) {
        let (now, _) = self.clocks(node);
        self.touch_role(node);
        let slot = self.slot(node);
        // It counts as a step of the last life, so that its messages have draws of their own.
        let first_ordinal = slot.steps << SENDS_BITS;
        slot.steps += 1;
        let output = slot.state.step_operating_system(input, now);
        if let Some(after) = output.timer {
            self.other(self.now.saturating_add(self.world_time(node, after)), node, Other::SystemTimer);
        }
        for (ordinal, (to, message)) in (first_ordinal..).zip(output.messages) {
            self.transmit(node, to, ordinal, message, None, watch);
        }
    }
}
