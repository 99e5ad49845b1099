//! Branches of a run. Each is a copy of it, so they share the time before they part.

use seedbed_contract::{Duration, Findings, Subject, Time};

use super::run::Run;
use super::trial::BranchEnd;
use crate::common::panics::caught;
use crate::common::remarks::Gaps;
use crate::common::run_context::{RunContext, warn};
use crate::plan::Plan;
use crate::scenario::{CrashSpec, Rule};

/// Why a tool that copies worlds refuses a protocol.
pub(crate) const CLONE_DIVERGES_ERROR: &str = "a copy of a node does not behave like the node, so this command would give wrong answers. \
    Perhaps `clone` shares the state, as with `Arc<Mutex<_>>`. For code that cannot be cloned, implement `seedbed::Library` instead \
    of `Protocol`";

impl Plan {
    /// Whether a safety property is violated among the first `rules` rules of the plan.
    pub(crate) fn has_safety_violation(&self, rules: usize, findings: &Findings) -> bool {
        let is_violated = |name: &str| findings.violated.contains_key(name);
        self.rules[..rules].iter().any(|rule| matches!(rule, Rule::Promise(name) if is_violated(name)))
    }
}

impl<P: Subject> Run<'_, P> {
    /// Continues up to this time. Returns the digest to which a copy comes, which must be that of the run itself.
    pub(super) fn digest_of_copy(&mut self, at: Duration) -> u64 {
        self.until(Time::ZERO + at, &mut None);
        let mut copy = self.clone();
        match with_isolated_context(|| caught(|| copy.run_to_end(&mut None))) {
            Ok(()) => copy.world.digest(),
            Err(_) => copy.world.history_digest(),
        }
    }

    /// Continues up to the crash. Returns what comes of a copy that has the crash, if it heals `length` later.
    pub(super) fn branch_at_crash(&mut self, crash: &CrashSpec, length: Duration) -> BranchEnd {
        self.until(Time::ZERO + crash.at, &mut None);
        let mut branch = self.clone();
        branch.duration = self.duration.min(crash.at + length);
        if branch.duration < self.duration
            && let Some(clients) = &mut branch.observer.clients
        {
            clients.stop(branch.duration);
        }
        branch.world.crash_at(crash.point());
        with_isolated_context(|| branch.finish_branch())
    }

    fn finish_branch(mut self) -> BranchEnd {
        if caught(|| self.run_to_end(&mut None)).is_err() || self.is_cut_short || self.failure.is_some() {
            return BranchEnd::Suspect;
        }
        let (findings, _) = self.observer.finish(self.world.now(), self.world.traffic(), self.world.tally());
        let plan = &self.prepared.plan;
        if plan.has_safety_violation(plan.rules.len(), &findings) || !self.conditions.finish(true).is_empty()
        {
            return BranchEnd::Suspect;
        }
        BranchEnd::Passed { gaps: Gaps::of(&findings) }
    }
}

/// What a branch leaves must not pass for that of a later one. Only its warnings go on to the trial, which is all that has a reader.
fn with_isolated_context<T>(body: impl FnOnce() -> T) -> T {
    let context = RunContext::inherited().enter();
    let result = body();
    context.finish().warnings.into_iter().for_each(warn);
    result
}
