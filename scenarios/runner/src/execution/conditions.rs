//! Evaluates conditions during a run: invariants that must always hold, and liveness conditions that must hold after the healing.

use std::collections::BTreeMap;

use seedbed_contract::{CommandId, Duration, Findings, Subject, Time, View};
use seedbed_sort::ColdSort;

use super::probes::Probes;
use crate::common::run_outcome::RuleViolation;
use crate::plan::Plan;
use crate::plan::checks::Origin;
use crate::scenario::Rule;

/// Divides `run.heal` to give the final window of a run, in which a condition that may flicker needs to be true only once.
const HEAL_TIME_TO_FINAL_WINDOW_RATIO: u64 = 10;

/// The `always` and `eventually` conditions of one run, each tracked until it is decided.
#[derive(Clone)]
pub struct Conditions<'a> {
    /// The invariants that have held so far: the rule's index, the condition, and from when it must hold.
    always: Vec<(usize, &'a str, Time)>,
    /// The liveness conditions that have not held yet: the rule's index, the condition, and how long after healing it may take.
    eventually: Vec<(usize, &'a str, Duration)>,
    staying: Vec<StaysCondition<'a>>,
    /// The conditions of `eventually` that must also be true at the end of the run, each with its rule's index.
    checked_at_end: Vec<(usize, &'a str)>,
    /// The time after the healing from which `checked_at_end` conditions need to be true only once. `None` unless they may flicker.
    flicker_window_start: Option<Duration>,
    healed_at: Option<Time>,
    /// The built-in checks' explanations for the conditions that have not become true, by the index of the rule.
    reasons: Vec<(usize, String)>,
    violations: Vec<RuleViolation>,
    /// Those of `checked_at_end` that were true once, and are false at the end.
    reverted: Vec<RuleViolation>,
}

/// A condition that must be true from some time after the healing to the end of the run.
#[derive(Clone)]
struct StaysCondition<'a> {
    rule: usize,
    name: &'a str,
    within: Duration,
    /// Whether the condition was true after the last event.
    is_true: bool,
    violation: Option<RuleViolation>,
    /// Whether the violation is new, and does not say yet why the condition is false.
    lacks_reason: bool,
    /// The commands that show the violation.
    evidence: BTreeMap<&'static str, Vec<CommandId>>,
}

impl StaysCondition<'_> {
    fn update(&mut self, healed: Time, now: Time, is_true: bool) {
        let Self { rule, name, within, .. } = *self;
        let deadline = healed + within;
        if now > deadline && !self.is_true {
            // Nothing changes between events, so the state after the last one was that of the deadline.
            let message =
                format!("{name} is not true {within} after healing, from when on it must stay true");
            self.violation = Some(RuleViolation { rule, at: Some(deadline), message });
        } else if now > deadline && !is_true {
            let message =
                format!("{name} did not stay true: it is false {} after healing", now.since(healed));
            self.violation = Some(RuleViolation { rule, at: Some(now), message });
        }
        self.is_true = is_true;
        self.lacks_reason = self.violation.is_some() && !is_true;
    }
}

impl<'a> Conditions<'a> {
    /// Collects the conditions among the rules of a plan.
    pub fn new(plan: &'a Plan) -> Self {
        Self::with_heal_time(plan, plan.heal)
    }

    /// Like [`new`](Self::new), for a run that continues for `heal` after it has healed.
    pub(super) fn with_heal_time(plan: &'a Plan, heal: Duration) -> Self {
        let may_flicker = plan.measurements.final_conditions.may_flicker;
        let mut conditions = Self {
            staying: Vec::new(),
            checked_at_end: Vec::new(),
            flicker_window_start: may_flicker
                .then(|| heal - Duration::from_nanos(heal.as_nanos() / HEAL_TIME_TO_FINAL_WINDOW_RATIO)),
            always: Vec::new(),
            eventually: Vec::new(),
            healed_at: None,
            reasons: Vec::new(),
            violations: Vec::new(),
            reverted: Vec::new(),
        };
        for (index, rule) in plan.rules.iter().enumerate() {
            match rule {
                Rule::Always(name, from) => conditions.always.push((index, name, Time::ZERO + *from)),
                Rule::Eventually(name, within) if plan.origins.get(index) == Some(&Origin::Staying) => {
                    let within = within.unwrap_or(Duration::from_nanos(heal.as_nanos() / 2));
                    conditions.staying.push(StaysCondition {
                        rule: index,
                        name,
                        within,
                        is_true: false,
                        violation: None,
                        lacks_reason: false,
                        evidence: BTreeMap::new(),
                    });
                }
                Rule::Eventually(name, within) => {
                    conditions.eventually.push((index, name, within.unwrap_or(plan.heal)));
                    if plan.measurements.final_conditions.names.contains(name) {
                        conditions.checked_at_end.push((index, name));
                    }
                }
                Rule::Promise(_) | Rule::Metric(_) => {}
            }
        }
        conditions
    }

    /// The times from which the `always` conditions must hold, in ascending order.
    pub fn beginnings(&self) -> Vec<Time> {
        let mut froms: Vec<Time> = self.always.iter().map(|(_, _, from)| *from).collect();
        froms.cold_sort();
        froms
    }

    /// Records that all faults were healed at this time, from which the liveness deadlines count.
    pub fn heal(&mut self, at: Time) {
        self.healed_at = Some(at);
    }

    /// Whether any condition is still undecided.
    #[inline]
    pub(crate) fn are_open(&self) -> bool {
        !(self.always.is_empty() && self.eventually.is_empty() && self.staying.is_empty())
            || self.flicker_window_start.is_some() && !self.checked_at_end.is_empty()
    }

    /// Whether a condition has failed so far.
    #[inline]
    pub(crate) fn is_broken(&self) -> bool {
        !self.violations.is_empty()
    }

    pub(super) fn has_violation_in_first_rules(&self, rules: usize) -> bool {
        self.violations.iter().any(|violation| violation.rule < rules)
    }

    /// Evaluates all undecided conditions. An `always` condition is evaluated until its first violation.
    pub fn look<P: Subject>(&mut self, probe: &Probes<P>, view: &dyn View<P>) {
        self.evaluate_with(view.now(), |name| probe.holds(name, view));
        self.explain_stays_violations(probe, view);
    }

    /// Adds the reason to each new violation of a `stays` condition. This cannot wait, as the condition may be true again at the end.
    #[inline]
    pub(super) fn explain_stays_violations<P: Subject>(&mut self, probe: &Probes<P>, view: &dyn View<P>) {
        for staying in self.staying.iter_mut().filter(|staying| staying.lacks_reason) {
            staying.lacks_reason = false;
            let mut findings = Findings::default();
            let why = probe.why_false(staying.name, view, &mut findings);
            staying.evidence = findings.evidence;
            if let Some((violation, why)) = staying.violation.as_mut().zip(why) {
                violation.message += &format!(": {why}");
            }
        }
    }

    pub(super) fn evaluate_with(&mut self, now: Time, mut is_true: impl FnMut(&str) -> bool) {
        let violations = &mut self.violations;
        self.always.retain(|(rule, name, from)| {
            let holds = now < *from || is_true(name);
            if !holds {
                let message = format!("{name} is not true");
                violations.push(RuleViolation { rule: *rule, at: Some(now), message });
            }
            holds
        });
        if let Some(healed) = self.healed_at {
            self.eventually.retain(|(_, name, within)| now.since(healed) > *within || !is_true(name));
            if self.flicker_window_start.is_some_and(|from| now.since(healed) >= from) {
                self.checked_at_end.retain(|(_, name)| !is_true(name));
            }
        }
        self.evaluate_stays(now, is_true);
    }

    #[inline]
    fn evaluate_stays(&mut self, now: Time, mut is_true: impl FnMut(&str) -> bool) {
        let Some(healed) = self.healed_at else { return };
        for staying in self.staying.iter_mut().filter(|staying| staying.violation.is_none()) {
            staying.update(healed, now, is_true(staying.name));
        }
    }

    /// Evaluates the `stays` conditions a last time at the end of the run, and asks why the pending `eventually` ones are false.
    pub fn end<P: Subject>(&mut self, probe: &Probes<P>, view: &dyn View<P>, findings: &mut Findings) {
        self.evaluate_stays(view.now(), |name| probe.holds(name, view));
        self.explain_stays_violations(probe, view);
        self.staying.iter_mut().for_each(|staying| findings.evidence.append(&mut staying.evidence));
        for (rule, name, _) in &self.eventually {
            // A condition that has become true too late needs no other reason.
            if let Some(why) = probe.why_false(name, view, findings).filter(|_| !probe.holds(name, view)) {
                self.reasons.push((*rule, why));
            }
        }
        self.note_reverted(probe, view, findings);
    }

    /// Finds the `checked_at_end` conditions that held once but are false at the end. Holding once may be an accident: at the healing,
    /// say, before a second leader is back.
    fn note_reverted<P: Subject>(&mut self, probe: &Probes<P>, view: &dyn View<P>, findings: &mut Findings) {
        for &(rule, name) in &self.checked_at_end {
            let has_held = self.eventually.iter().all(|(open, ..)| *open != rule);
            if has_held && !probe.holds(name, view) && probe.unjudged_reason(name, view).is_none() {
                let why =
                    probe.why_false(name, view, findings).map_or_else(String::new, |why| format!(": {why}"));
                let message =
                    format!("{name} was true after healing, but is false at the end of the run{why}");
                self.reverted.push(RuleViolation { rule, at: Some(view.now()), message });
            }
        }
    }

    /// Discards the verdicts on conditions that the probe could not judge. A probe that sees only the nodes' output
    /// does not know until the end of the run whether it could interpret that output.
    pub(super) fn drop_unjudged<P: Subject>(&mut self, plan: &Plan, probe: &Probes<P>, view: &dyn View<P>) {
        let is_judged = |rule: usize| match &plan.rules[rule] {
            Rule::Always(name, _) | Rule::Eventually(name, _) => probe.unjudged_reason(name, view).is_none(),
            Rule::Promise(_) | Rule::Metric(_) => true,
        };
        self.violations.retain(|violation| is_judged(violation.rule));
        self.staying.retain(|staying| is_judged(staying.rule));
        self.eventually.retain(|(rule, ..)| is_judged(*rule));
    }

    /// Returns all violations. Pending `eventually` conditions count only if `is_over`, which says that the run reached its end.
    pub fn finish(self, is_over: bool) -> Vec<RuleViolation> {
        let mut violations = self.violations;
        violations.extend(self.staying.into_iter().filter_map(|staying| staying.violation));
        if let Some(healed) = self.healed_at.filter(|_| is_over) {
            violations.extend(self.reverted);
            violations.extend(self.eventually.into_iter().map(|(rule, name, within)| {
                let reason = self.reasons.iter().find(|(other, _)| *other == rule);
                let reason = reason.map_or_else(String::new, |(_, why)| format!(": {why}"));
                let message = format!("{name} did not become true within {within} after healing{reason}");
                RuleViolation { rule, at: Some(healed + within), message }
            }));
        }
        violations
    }
}
