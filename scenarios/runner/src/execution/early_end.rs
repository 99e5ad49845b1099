//! `run.end_when`: a run ends, or begins to heal, as soon as its clients are done and a condition holds.

use seedbed_contract::{Subject, Time};

use super::run::Run;
use crate::common::remarks::warn_of_omission;

impl<P: Subject> Run<'_, P> {
    /// Returns whether the phase before healing ends early, and records when. It does once the warm-up is over, the clients are done and
    /// `run.end_when` is true. After the healing, this returns false.
    #[inline]
    pub(super) fn check_early_end(&mut self) -> bool {
        let Some(condition) = &self.prepared.plan.end_when else { return false };
        if self.healed_at.is_some() {
            return false;
        }
        if self.early_end.is_none()
            && self.world.now() >= Time::ZERO + self.prepared.plan.warmup
            && self.are_clients_done()
            && self.observer.probe.holds_cached(condition, &self.world)
        {
            self.early_end = Some(self.world.now());
        }
        self.early_end.is_some()
    }

    /// Whether every command has been sent and has its outcome. Until then, more work may come.
    fn are_clients_done(&self) -> bool {
        let observer = &self.observer;
        observer.clients.as_ref().is_none_or(|clients| clients.are_done())
            && !self.agenda.has_commands()
            && observer.awaited.is_empty()
            && observer.later.as_ref().is_none_or(|later| later.next() == Time::MAX)
    }

    /// Warns, when the time before healing is over, if `run.end_when` never triggered, or triggered before anything was measured.
    pub(super) fn warn_of_missed_early_end(&mut self) {
        let plan = &self.prepared.plan;
        let Some(condition) = &plan.end_when else { return };
        let warning = match self.early_end {
            Some(at) if plan.warmup.is_zero() || at > Time::ZERO + plan.warmup => return,
            Some(_) => format!("`{condition}` held when `run.warmup` ended, so nothing was measured: shorten the warm-up"),
            None if self.are_clients_done() => format!(
                "at least one run reached `run.duration` before `run.end_when`, because `{condition}` did not hold: raise the duration"
            ),
            None => "at least one run reached `run.duration` before `run.end_when`, because its clients were not done: \
                     set `workload.count` or `workload.stop`, or raise the duration"
                .into(),
        };
        warn_of_omission(&mut self.observer.findings, warning);
    }
}
