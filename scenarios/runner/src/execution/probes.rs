//! A protocol's own probe together with the built-in checks.

use std::collections::VecDeque;
use std::hash::Hasher;
use std::sync::Arc;

use seedbed_contract::ready::{Judge, SAME_ENTRIES};
use seedbed_contract::{
    Answer, Declared, EffectOf, Findings, InputOf, NodeId, Observation, Probe, RunEvent, Subject, View,
};
use seedbed_sim::World;

use super::change_tracker::ChangeTracker;
use super::elections::ElectionProbe;
use super::elections::metric_set::ElectionMetricSet;
use super::raw_tables::{NoneOnClone, ProtocolTables};
use super::rules::RuleCheckers;
use super::state_growth::GrowthChecker;
use crate::common::description::Description;
use crate::common::entry_claim::EntryClaim;
use crate::common::run_context::note_position;
use crate::plan::byzantine::WithoutLiars;
use crate::plan::checks::BOUNDED_STATE;

/// Maximum number of nodes for which a debug build compares each cached verdict with a full evaluation.
const VERDICT_CACHE_ASSERT_NODES_MAX: u32 = 128;

/// All probes and checkers of one run: the protocol's own, and the built-in ones.
#[derive(Clone)]
pub struct Probes<P: Subject> {
    pub(crate) own_probe: P::Probe,
    pub(crate) built_in: Judge,
    pub(super) elections: Option<Box<ElectionProbe<P>>>,
    pub(super) rules: Option<Box<RuleCheckers<P>>>,
    pub(super) growth: Option<Box<GrowthChecker>>,
    /// The protocol's raw tables, which get the same events as `own_probe`.
    pub(super) raw: NoneOnClone<ProtocolTables<P>>,
    has_byzantine: bool,
    /// Whether `own_probe` gets [`RunEvent::RequestEnded`].
    pub(super) sees_requests: bool,
    pub(super) changes: ChangeTracker,
    /// The declared metrics and checks, set at the end of the run. They tell a built-in check from a probe's check of the same name.
    pub(crate) declared: Option<Arc<Declared>>,
}

impl<P: Subject> Probes<P> {
    pub(crate) fn new(
        config: &P::Config,
        nodes: u32,
        description: &dyn Description<P>,
        metric_set: &Arc<ElectionMetricSet>,
    ) -> Self {
        let declarations = description.declarations();
        Self {
            own_probe: P::Probe::new(config, nodes),
            built_in: Judge::new(&description.conditions()),
            elections: ElectionProbe::of(metric_set, &declarations).map(Box::new),
            rules: RuleCheckers::of(declarations, &description.checks()).map(Box::new),
            growth: None,
            raw: NoneOnClone(None),
            has_byzantine: false,
            sees_requests: P::Probe::SEES_REQUESTS,
            changes: ChangeTracker::default(),
            declared: None,
        }
    }

    /// Passes an observation to the built-in checks and to the probes.
    #[inline]
    pub(crate) fn observe(&mut self, what: Observation<'_, P>, view: &dyn View<P>, findings: &mut Findings) {
        if matches!(
            what,
            Observation::Up { .. } | Observation::Down { .. } | Observation::Links | Observation::Healed
        ) {
            self.changes.invalidate_all();
        }
        if self.has_byzantine {
            return self.observe_with_byzantine(what, view, findings);
        }
        self.dispatch_to_checks(&what, view, findings);
        self.dispatch_to_probes(what, view, findings);
    }

    #[inline]
    fn dispatch_to_probes(&mut self, what: Observation<'_, P>, view: &dyn View<P>, findings: &mut Findings) {
        if let Some(raw) = &mut self.raw.0 {
            raw.observe(&what, view);
        }
        if let Some(elections) = &mut self.elections {
            // The protocol's own timeline, if it has one, is complete only after the end.
            if matches!(what, Observation::End) {
                self.own_probe.observe(what, view, findings);
                return elections.observe(&Observation::End, view, findings);
            }
            elections.observe(&what, view, findings);
        }
        self.own_probe.observe(what, view, findings);
    }

    /// Passes a run event on, as in [`Probe::on_event`]. Byzantine nodes and their twins are hidden as in observations.
    #[inline]
    pub(crate) fn on_event(&mut self, event: RunEvent<'_, P>, view: &dyn View<P>, findings: &mut Findings) {
        let hides_byzantine = self.has_byzantine && !P::Probe::SEES_LIARS;
        if self.has_byzantine
            && let RunEvent::Stepped { node }
            | RunEvent::Stopping { node }
            | RunEvent::DiskReplaced { node }
            | RunEvent::Paused { node }
            | RunEvent::Resumed { node } = event
            && (node.0 >= view.nodes() || (hides_byzantine && view.is_byzantine(node)))
        {
            return;
        }
        let without_liars = WithoutLiars(view);
        let view = if hides_byzantine { &without_liars } else { view };
        if let Some(raw) = &mut self.raw.0 {
            raw.on_event(event, view);
        }
        if let Some(elections) = &mut self.elections {
            elections.on_event(event, view);
        }
        if let (Some(rules), RunEvent::Stepped { node }) = (&mut self.rules, event)
            && !view.is_byzantine(node)
        {
            rules.check_lease(node, view, findings);
        }
        if self.sees_requests || !matches!(event, RunEvent::RequestEnded { .. }) {
            self.own_probe.on_event(event, view, findings);
        }
    }

    /// Reports a step to [`Probe::note_step`] and the change tracker. Probes know only identities, so a second twin is skipped.
    #[inline]
    pub(crate) fn on_step(&mut self, node: NodeId, view: &dyn View<P>) {
        if !self.has_byzantine || node.0 < view.nodes() {
            self.own_probe.note_step(node);
            self.changes.on_step(node);
        }
    }

    /// Saves the state and input of a simulated node that is about to take a step, for the step rules.
    #[inline]
    pub(super) fn begin_step(&mut self, node: NodeId, input: &InputOf<P>, world: &World<P>) {
        if let Some(rules) = &mut self.rules {
            rules.steps.begin_step(node, input, world);
        }
    }

    pub(super) fn on_effects_lost(&mut self, node: NodeId, effects: &VecDeque<EffectOf<P>>, applied: usize) {
        self.rules.iter_mut().for_each(|rules| rules.on_effects_lost(node, effects, applied));
    }

    pub(super) fn on_step_interrupted(&mut self) {
        self.rules.iter_mut().for_each(|rules| rules.steps.discard_step());
    }

    #[inline]
    pub(super) fn end_step(
        &mut self,
        node: NodeId,
        effects: &VecDeque<EffectOf<P>>,
        world: &World<P>,
        findings: &mut Findings,
    ) {
        if let Some(rules) = &mut self.rules {
            rules.end_step(node, effects, world, findings);
        }
        self.on_step(node, world);
    }

    /// Excludes a node that has become Byzantine from the checks. A probe that does not see such nodes is told that it went down.
    pub(crate) fn on_byzantine(&mut self, node: NodeId, view: &dyn View<P>, findings: &mut Findings) {
        self.has_byzantine = true;
        self.built_in.down(node);
        self.rules.iter_mut().for_each(|rules| rules.forget_lease(node));
        if view.is_up(node) && !P::Probe::SEES_LIARS {
            self.own_probe.on_event(RunEvent::Stopping { node }, view, findings);
            self.dispatch_to_probes(Observation::Down { node }, &WithoutLiars(view), findings);
        }
    }

    #[inline(never)]
    fn observe_with_byzantine(
        &mut self,
        mut what: Observation<'_, P>,
        view: &dyn View<P>,
        findings: &mut Findings,
    ) {
        let without_liars = WithoutLiars(view);
        let shown = if P::Probe::SEES_LIARS { view } else { &without_liars };
        let is_of_life = matches!(what, Observation::Up { .. } | Observation::Down { .. });
        let Some(node) = event_node_mut(&mut what).filter(|node| view.is_byzantine(**node)) else {
            self.dispatch_to_checks(&what, view, findings);
            return self.dispatch_to_probes(what, shown, findings);
        };
        // Probes know only identities, and the life of an identity is that of its first twin.
        let is_second_twin = node.0 >= view.nodes();
        node.0 %= view.nodes();
        // Correct nodes may carry out a command that only a Byzantine node has got, so each probe must know of it.
        let is_seen = P::Probe::SEES_LIARS
            || matches!(what, Observation::Command { .. })
            || matches!(what, Observation::Notice { notice, .. } if P::Probe::is_measurement(notice));
        if is_seen && !(is_second_twin && is_of_life) {
            self.dispatch_to_probes(what, shown, findings);
        }
    }

    #[inline]
    fn dispatch_to_checks(&mut self, what: &Observation<'_, P>, view: &dyn View<P>, findings: &mut Findings) {
        if let Some(rules) = &mut self.rules {
            rules.observe(what, view, findings);
        }
        match *what {
            Observation::Notice { node, notice } => {
                if let Some(claim) = P::claim(notice) {
                    // On a slow CPU, a notice comes later than its step.
                    self.changes.on_step(node);
                    let entry = EntryClaim::of(&claim);
                    self.built_in.claim(Some(node), claim, view.now(), findings);
                    if let Some(entry) = entry.filter(|_| findings.violated.contains_key(SAME_ENTRIES.name)) {
                        note_position(SAME_ENTRIES.name, entry.position);
                    }
                }
            }
            Observation::Command { node, id, command, .. } if P::shows_progress(command) => {
                self.built_in.command(node, id, view.now());
            }
            Observation::Command { node, id, .. } => self.built_in.minor_command(node, id, view.now()),
            Observation::Reply { id, reply, .. } => {
                let answer = P::answer(reply);
                if let Some(growth) = &mut self.growth {
                    growth.successes += u64::from(answer == Answer::Done);
                }
                self.built_in.reply(id, answer);
            }
            Observation::Down { node } => self.built_in.down(node),
            Observation::Healed => self.built_in.heal(),
            Observation::Sent { .. } | Observation::Up { .. } | Observation::Links => {}
            Observation::End => {
                self.declared.clone_from(&findings.declared);
                if let Some(growth) = &mut self.growth {
                    growth.finish(view.now(), findings);
                }
            }
            _ => {}
        }
    }

    pub(crate) fn holds(&self, condition: &str, view: &dyn View<P>) -> bool {
        let without_liars = WithoutLiars(view);
        let hides_byzantine = self.has_byzantine && !P::Probe::SEES_LIARS;
        let shown = if hides_byzantine { &without_liars } else { view };
        let built_in = self
            .built_in
            .holds(condition, &mut correct_nodes(view))
            .or_else(|| self.elections.as_ref()?.holds(condition, shown));
        built_in.unwrap_or_else(|| self.own_probe.holds(condition, shown))
    }

    /// Like [`holds`](Self::holds), but uses cached verdicts where it can, because the simulator asks after each event.
    pub(super) fn holds_cached(&mut self, condition: &str, world: &World<P>) -> bool {
        let since = self.changes.for_condition(condition);
        let without_liars = WithoutLiars(world);
        let view: &dyn View<P> =
            if self.has_byzantine && !P::Probe::SEES_LIARS { &without_liars } else { world };
        let cached = self
            .built_in
            .holds_again(condition, world.nodes(), since.stepped_nodes(), &|node| {
                is_correct_node(node, world)
            })
            .or_else(|| self.elections.as_mut()?.holds_cached(condition, view))
            .or_else(|| self.own_probe.holds_again(condition, since.stepped_nodes(), view));
        since.clear();
        let Some(holds) = cached else { return self.own_probe.holds(condition, view) };
        debug_assert!(
            world.nodes() > VERDICT_CACHE_ASSERT_NODES_MAX || holds == self.holds(condition, world),
            "`holds_again` says {holds} of `{condition}`, and `holds` does not"
        );
        holds
    }

    /// Why the run could not judge a check or a condition.
    pub(crate) fn unjudged_reason(&self, check: &str, view: &dyn View<P>) -> Option<String> {
        if self.elections.as_ref().is_some_and(|elections| elections.has_condition(check)) {
            return None;
        }
        if let Some(growth) = &self.growth
            && check == BOUNDED_STATE.name
        {
            return growth.unjudged_reason.clone();
        }
        if let Some(why) = self.rules.as_ref().and_then(|rules| rules.unjudged_reason(check)) {
            return Some(why.into());
        }
        let of_own = match self.has_byzantine && !P::Probe::SEES_LIARS {
            true => self.own_probe.not_judged(check, &WithoutLiars(view)),
            false => self.own_probe.not_judged(check, view),
        };
        let declared = self.declared.iter().flat_map(|it| &it.checks).find(|it| it.name == check);
        of_own.or_else(|| self.built_in.not_judged(declared?).map(String::from))
    }

    /// Explains why a built-in condition does not hold. Returns `None` for other conditions.
    pub(crate) fn why_false(
        &self,
        condition: &str,
        view: &dyn View<P>,
        findings: &mut Findings,
    ) -> Option<String> {
        if let Some(elections) = self.elections.as_ref().filter(|it| it.has_condition(condition)) {
            return Some(elections.describe_leaders(view));
        }
        self.built_in.why_not(condition, &mut correct_nodes(view), findings)
    }

    pub(crate) fn hash_state(&self, hasher: &mut dyn Hasher) {
        self.own_probe.memory(hasher);
        self.built_in.memory(hasher);
        self.rules.iter().for_each(|rules| rules.votes.memory(hasher));
    }
}

fn correct_nodes<P: Subject>(view: &dyn View<P>) -> impl Iterator<Item = NodeId> {
    (0..view.nodes()).map(NodeId).filter(|node| is_correct_node(*node, view))
}

fn is_correct_node<P: Subject>(node: NodeId, view: &dyn View<P>) -> bool {
    !view.is_left_down(node) && !view.is_byzantine(node)
}

const fn event_node_mut<'a, P: Subject>(what: &'a mut Observation<'_, P>) -> Option<&'a mut NodeId> {
    match what {
        Observation::Notice { node, .. }
        | Observation::Sent { from: node, .. }
        | Observation::Command { node, .. }
        | Observation::Reply { node, .. }
        | Observation::Up { node, .. }
        | Observation::Down { node } => Some(node),
        _ => None,
    }
}
