//! Applies the rules for single steps.

use std::collections::{BTreeMap, VecDeque};

use seedbed_contract::step::{StepRule, last_step};
use seedbed_contract::{Check, EffectOf, Findings, Input, InputOf, NodeId, Subject, View};

use crate::common::text::cut;

/// Maximum number of characters that a violation shows of the input, and of the effects.
const SHOWN_CHARS_MAX: usize = 600;

type RuleList<P> = Vec<(Check, Box<dyn StepRule<P>>)>;

#[derive(Clone)]
pub(in crate::execution) struct StepChecker<P: Subject> {
    declared: RuleList<P>,
    /// Each node's own copies of the rules, which are reset when the node starts.
    rules_by_node: BTreeMap<NodeId, RuleList<P>>,
    pending: Option<PendingStep<P>>,
    judged_steps: u64,
}

#[derive(Clone)]
struct PendingStep<P: Subject> {
    before: P,
    input: InputOf<P>,
}

impl<P: Subject> StepChecker<P> {
    pub(super) const fn new(declared: RuleList<P>) -> Self {
        Self { declared, rules_by_node: BTreeMap::new(), pending: None, judged_steps: 0 }
    }

    #[inline(never)]
    pub(in crate::execution) fn begin_step(&mut self, node: NodeId, input: &InputOf<P>, view: &dyn View<P>) {
        if matches!(input, Input::Start { .. }) {
            self.rules_by_node.remove(&node);
        }
        let state = view.state(node).filter(|_| !self.declared.is_empty() && !view.is_byzantine(node));
        self.pending = state.map(|state| PendingStep { before: state.clone(), input: input.clone() });
    }

    /// Discards a step that a crash has interrupted, because it lacks effects that a rule may demand.
    pub(in crate::execution) fn discard_step(&mut self) {
        self.pending = None;
    }

    pub(super) fn end_step(
        &mut self,
        node: NodeId,
        effects: &VecDeque<EffectOf<P>>,
        view: &dyn View<P>,
        findings: &mut Findings,
    ) {
        let Some(PendingStep { before, input }) = self.pending.take() else { return };
        let step = last_step(view, node, &before, &input, effects);
        self.judged_steps += 1;
        for (check, rule) in self.rules_by_node.entry(node).or_insert_with(|| self.declared.clone()) {
            if !rule.allows(&step) {
                findings.violation(check.name, view.now(), || {
                    let [input, effects] =
                        [format!("{input:?}"), format!("{effects:?}")].map(|text| cut(text, SHOWN_CHARS_MAX));
                    format!(
                        "{node} breaks the rule \"{}\" with the input {input} and the effects {effects}",
                        check.about
                    )
                });
            }
        }
    }

    pub(super) fn case_count(&self, name: &str) -> Option<u64> {
        self.declared.iter().any(|(check, _)| check.name == name).then_some(self.judged_steps)
    }
}
