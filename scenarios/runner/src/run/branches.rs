//! Branches of a run, each with a crash. They share the time before their crashes.

use seedbed_contract::{Duration, Findings, Subject, Time};

use super::execute::Run;
use super::failure::caught;
use super::prepare::Plan;
use crate::scenario::{CrashSpec, Rule};

impl Plan {
    /// Whether a promise is violated that the scenario asks for.
    pub(super) fn is_violated(&self, findings: &Findings) -> bool {
        let is_violated = |name: &str| findings.violated.contains_key(name);
        self.rules.iter().any(|rule| matches!(rule, Rule::Promise(name) if is_violated(name)))
    }
}

impl<P: Subject> Run<'_, P> {
    /// Goes on up to the crash. Returns whether a copy that has the crash violates a check, if it heals `length` later.
    pub(super) fn branch_fails(&mut self, crash: &CrashSpec, length: Duration) -> bool {
        self.until(Time::ZERO + crash.at, &mut None);
        let mut branch = self.clone();
        branch.duration = self.duration.min(crash.at + length);
        if branch.duration < self.duration
            && let Some(clients) = &mut branch.observer.clients
        {
            clients.stop(branch.duration);
        }
        branch.world.crash_at(crash.point());
        if caught(|| branch.play(&mut None)).is_err() || branch.is_cut_short || branch.failure.is_some() {
            return true;
        }
        let (findings, _) =
            branch.observer.finish(branch.world.now(), branch.world.traffic(), branch.world.tally());
        self.prepared.plan.is_violated(&findings) || !branch.conditions.finish(true).is_empty()
    }
}
