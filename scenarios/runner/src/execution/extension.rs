//! Without `run.duration`, a run goes on after its usual minute until its finite workloads are done.
//!
//! It ends at a whole second, so the same run can be written with a `run.duration`. Hunts rely on that.

use seedbed_contract::ready::CONVERGED;
use seedbed_contract::{Duration, Subject, Time, View};
use seedbed_sim::Watch;

use super::observer::Observer;
use super::prepared_run::PreparedRun;
use super::run::Run;
use crate::common::remarks::warn_of_results;
use crate::scenario::DURATION_MAX;

/// The condition by which a protocol says that the work behind its commands is done.
const ALL_DONE: &str = "all-done";
/// A run looks at its work once a second, and in long runs once in this share of the time so far.
const LOOKS_PER_LENGTH: u64 = 1_000;
/// Open work that makes no progress for this long will probably never end.
const STALL_MAX: Duration = Duration::from_secs(3_600);
/// Work that has made no progress for this long under a fault is held up by it.
const HELD_UP: Duration = Duration::from_secs(10);
/// The last writes get this time to spread. They may never do so, as in a partition, and are then censored.
const SPREADING_MAX: Duration = Duration::from_secs(60);

/// Decides how long one run goes on.
#[derive(Clone, Copy, Debug, Default)]
pub struct Extension {
    /// The last look at which clients were still at work.
    clients_seen_at: Option<Time>,
}

impl Extension {
    /// The time of the next look, or `None` if the run ends or heals now. Nodes are known to work up to `busy_until`.
    pub fn next_look<P: Subject>(
        &mut self,
        now: Time,
        busy_until: Time,
        prepared: &PreparedRun<P>,
        observer: &mut Observer<P>,
        view: &dyn View<P>,
    ) -> Option<Time> {
        let plan = &prepared.plan;
        let lacks = |name: &str| {
            // An endless workload keeps bringing new work.
            plan.clients.iter().all(|clients| clients.is_finite)
                && prepared.description.conditions().iter().any(|condition| condition.name == name)
                && !observer.probe.holds(name, view)
        };
        let is_sending = observer.is_sending_finite_work();
        if is_sending {
            self.clients_seen_at = Some(now);
        }
        let idle = now.since(busy_until.max(self.clients_seen_at.unwrap_or_default()).min(now));
        let is_preloading = observer.clients.as_ref().is_some_and(|clients| clients.is_preloading());
        // What waits for the end of a fault can finish in the heal time.
        let awaits_healing = !plan.heal.is_zero() && idle >= HELD_UP && !view.faults().is_empty();
        let is_open = is_sending || is_preloading || !awaits_healing && lacks(ALL_DONE);
        let is_spreading = || {
            self.clients_seen_at.is_some()
                && plan.heal.is_zero()
                && idle < SPREADING_MAX
                && lacks(CONVERGED.name)
        };
        if !is_open && !is_spreading() {
            return None;
        }
        let next = now
            + Duration::from_secs(
                (now.since(Time::ZERO).as_nanos() / LOOKS_PER_LENGTH / 1_000_000_000).max(1),
            );
        let cap = if idle >= STALL_MAX {
            format!("no progress was seen for {STALL_MAX}")
        } else if next.since(Time::ZERO) + plan.heal > DURATION_MAX {
            format!("no run lasts longer than {DURATION_MAX}")
        } else {
            return Some(next);
        };
        let warning = format!(
            "at least one run has ended before its workload was done, because {cap}: check the faults, or set `run.duration`"
        );
        warn_of_results(&mut observer.findings, warning);
        None
    }
}

impl<P: Subject> Observer<P> {
    /// Whether clients are at work that will come to an end.
    pub fn is_sending_finite_work(&self) -> bool {
        self.clients
            .as_ref()
            .is_some_and(|clients| clients.has_finite_work_left() && !clients.is_preloading())
    }
}

impl<P: Subject> Run<'_, P> {
    /// Whether this run lasts until its finite workloads are done. Most trials have a duration of their own.
    pub(super) fn is_open_ended(&self) -> bool {
        self.prepared.plan.is_open_ended && self.trial.is_none_or(|trial| trial.may_extend)
    }

    /// Continues beyond the duration while there is work left, and raises the duration.
    pub(super) fn extend(&mut self, log: &mut Option<&mut dyn Watch<P>>) {
        let mut extension = Extension::default();
        while self.failure.is_none() && !self.is_cut_short && self.early_end.is_none() {
            let (now, busy_until) = (Time::ZERO + self.duration, self.world.busy_until());
            let Some(next) =
                extension.next_look(now, busy_until, self.prepared, &mut self.observer, &self.world)
            else {
                return;
            };
            self.duration = next.since(Time::ZERO);
            self.until(next, log);
        }
    }
}
