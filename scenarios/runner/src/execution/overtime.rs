//! A run of servers continues past its planned end, until the final requests of its workload have a verdict.

use seedbed_contract::{Subject, Time};
use seedbed_sim::__private::end_temporary_faults;
use seedbed_sim::Watch;

use super::run::Run;

impl<P: Subject> Run<'_, P> {
    /// The planned time of the run is over.
    pub(super) fn play_overtime(&mut self, log: &mut Option<&mut dyn Watch<P>>) {
        if !self.observer.workload.needs_overtime() || self.failure.is_some() || self.is_cut_short {
            return;
        }
        self.is_in_overtime = true;
        // A `[[command]]` after the planned end is never sent.
        self.agenda.skip(Time::MAX);
        if self.healed.is_none() {
            // This is no healing, which would also restart a node that the scenario has stopped for good.
            end_temporary_faults(&mut self.world, &mut (&mut self.observer, &mut *log));
            self.observer.workload.stop_clients(self.world.now());
        }
        while self.failure.is_none() && !self.is_cut_short && !self.observer.workload.is_over() {
            let limit = self.observer.workload.overtime_until(self.world.now());
            if limit <= self.world.now() {
                break;
            }
            self.until(limit, log);
        }
    }
}
