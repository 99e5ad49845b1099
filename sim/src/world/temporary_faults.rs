//! Ends faults early. Unlike a healing, this keeps the faults that have no planned end.

use seedbed_contract::Protocol;

use super::World;
use crate::fault::Action;
use crate::watch::Watch;

impl<P: Protocol> World<P> {
    /// Says when all faults will end, so that they lose no later retransmission.
    #[doc(hidden)]
    pub const fn plan_healing(&mut self, at: seedbed_contract::Time) {
        self.network.heals_at = at.0;
    }

    /// Ends the crashes, pauses and faults of links that have a planned end, and lets no further fault begin.
    #[doc(hidden)]
    pub fn end_temporary_faults(&mut self, watch: &mut impl Watch<P>) {
        let is_end = |action: &Action| {
            matches!(action, Action::Restart { .. } | Action::Resume { .. } | Action::Calm { .. })
        };
        self.crash_points.clear();
        for end in self.faults.take_planned().into_iter().filter(is_end) {
            self.act(end, watch);
        }
    }
}
