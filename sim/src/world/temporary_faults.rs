//! Ends faults early. Unlike a healing, this keeps the faults that have no planned end.

use seedbed_contract::Protocol;

use super::World;
use crate::fault::Action;
use crate::watch::Watch;

impl<P: Protocol> World<P> {
    pub(crate) const fn plan_healing(&mut self, at: seedbed_contract::Time) {
        self.network.heals_at = at.0;
    }

    pub(crate) fn end_temporary_faults(&mut self, watch: &mut impl Watch<P>) {
        let is_end = |action: &Action| {
            matches!(action, Action::Restart { .. } | Action::Resume { .. } | Action::Calm { .. })
        };
        self.crash_points.clear();
        for end in self.faults.take_planned().into_iter().filter(is_end) {
            self.act(end, watch);
        }
    }
}
