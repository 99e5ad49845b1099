//! Branches of a run. Each branch is a clone of the run, so the time before the branching point is simulated only once.

use seedbed_contract::{Duration, Findings, NodeId, Subject, Time};
use seedbed_sim::fault::Action;
use seedbed_sim::network::Disturbance;

use super::run::Run;
use super::trial::{Aftermath, BranchEnd};
use crate::common::panics::caught;
use crate::common::remarks::Gaps;
use crate::common::run_context::{RunContext, warn};
use crate::common::run_outcome::RunOutcome;
use crate::plan::Plan;
use crate::scenario::{CrashSpec, Rule};

pub(crate) const CLONE_DIVERGES_ERROR: &str = "a copy of a node does not behave like the node, so this command would give wrong answers. \
    Perhaps `clone` shares the state, as with `Arc<Mutex<_>>`. For code that cannot be cloned, implement `seedbed::Library` instead \
    of `Protocol`";

/// The number of the cut that makes a node deaf. No generator of faults uses it.
const DEAFNESS: u64 = u64::MAX;

impl Plan {
    /// Whether a safety property is violated among the first `rules` rules of the plan.
    pub(crate) fn has_safety_violation(&self, rules: usize, findings: &Findings) -> bool {
        let is_violated = |name: &str| findings.violated.contains_key(name);
        self.rules[..rules].iter().any(|rule| matches!(rule, Rule::Promise(name) if is_violated(name)))
    }
}

impl<P: Subject> Run<'_, P> {
    /// Runs until `at`, then runs a clone to its end. Returns the clone's digest, which must equal the final digest of the run itself.
    pub(super) fn clone_end_digest(&mut self, at: Duration) -> u64 {
        self.until(Time::ZERO + at, &mut None);
        let mut copy = self.clone();
        match with_isolated_context(|| caught(|| copy.run_to_end(&mut None))) {
            Ok(()) => copy.world.digest(),
            Err(_) => copy.world.history_digest(),
        }
    }

    /// Runs until the time of the crash. Returns the result of a clone that suffers the crash and its aftermath.
    pub(super) fn branch_at_crash(&mut self, crash: &CrashSpec, aftermath: Aftermath) -> BranchEnd {
        self.until(Time::ZERO + crash.at, &mut None);
        let mut branch = self.clone();
        branch.duration = self.duration.min(crash.at + aftermath.length);
        if branch.duration < self.duration
            && let Some(clients) = &mut branch.observer.clients
        {
            clients.stop(branch.duration);
        }
        let point = crash.point();
        branch.world.crash_at(point);
        if aftermath.is_deaf {
            let from =
                (0..self.prepared.plan.setup.nodes).map(NodeId).filter(|node| *node != point.node).collect();
            let cut = Action::Disturb { number: DEAFNESS, from, to: vec![point.node], how: Disturbance::Cut };
            branch.world.act_at(Time::ZERO + Aftermath::deaf_from(crash), cut);
        }
        with_isolated_context(|| branch.finish_branch())
    }

    fn finish_branch(mut self) -> BranchEnd {
        if caught(|| self.run_to_end(&mut None)).is_err() || self.is_cut_short || self.failure.is_some() {
            return BranchEnd::Suspect;
        }
        let RunOutcome { findings, .. } =
            self.observer.finish(self.world.now(), self.world.traffic(), self.world.tally());
        let plan = &self.prepared.plan;
        if plan.has_safety_violation(plan.rules.len(), &findings) || !self.conditions.finish(true).is_empty()
        {
            return BranchEnd::Suspect;
        }
        BranchEnd::Passed { gaps: Gaps::of(&findings) }
    }
}

/// Calls `body` in its own [`RunContext`], so that a branch's output is not taken for that of a later one. Only warnings are passed on to
/// the trial, because nobody reads the output of a branch.
fn with_isolated_context<T>(body: impl FnOnce() -> T) -> T {
    let context = RunContext::inherited().enter();
    let result = body();
    context.finish().warnings.into_iter().for_each(warn);
    result
}
