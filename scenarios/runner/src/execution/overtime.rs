//! Overtime: a run of servers continues past its planned end, until the final requests of its workload have a verdict.
//!
//! Only its checks continue. Its figures and its conditions end as planned, because the overtime also ends faults.

use seedbed_contract::{Subject, Time};
use seedbed_sim::network::{Meter, Traffic};
use seedbed_sim::{Tally, Watch, World};

use super::run::Run;

/// A snapshot of a world's counters at the time `end`.
#[derive(Clone)]
pub(super) struct WorldCounters {
    pub(super) end: Time,
    pub(super) traffic: Traffic,
    pub(super) tally: Tally,
    pub(super) meter: Option<Meter>,
    pub(super) fault_count: usize,
}

impl WorldCounters {
    pub(super) fn of<P: Subject>(world: &World<P>) -> Self {
        Self {
            end: world.now(),
            traffic: world.traffic(),
            tally: world.tally(),
            meter: world.meter_with_streams(),
            fault_count: world.fault_trace().len(),
        }
    }
}

impl<P: Subject> Run<'_, P> {
    /// Whether the run is past its planned end, and continues only for the final requests of the workload.
    pub(super) const fn is_in_overtime(&self) -> bool {
        self.planned_end_counters.is_some()
    }

    /// Continues past the planned end, with frozen metrics and without temporary faults, if the workload needs that to finish.
    pub(super) fn run_overtime(&mut self, log: &mut Option<&mut dyn Watch<P>>) {
        if !self.observer.workload.needs_overtime() || self.failure.is_some() || self.is_cut_short {
            return;
        }
        self.planned_end_counters = Some(WorldCounters::of(&self.world));
        self.conditions.end(&self.observer.probe, &self.world, &mut self.observer.findings);
        self.observer.freeze_metrics(&self.world);
        // A `[[command]]` after the planned end is never sent.
        self.agenda.skip(Time::MAX);
        if self.healed_at.is_none() {
            // This does not heal the world, because healing would also restart a node that the scenario has stopped for good.
            self.world.end_temporary_faults(&mut (&mut self.observer, &mut *log));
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
