//! Applies the rules for single steps.

use std::collections::{BTreeMap, VecDeque};

use seedbed_contract::__private::{StepRule, last_step};
use seedbed_contract::{Check, EffectOf, Findings, Input, InputOf, NodeId, Subject, View};

use crate::common::text::cut;

/// Maximum number of characters that a violation shows of the input, and of the effects.
const SHOWN_MAX: usize = 600;

type RuleList<P> = Vec<(Check, Box<dyn StepRule<P>>)>;

#[derive(Clone)]
pub(in crate::execution) struct Steps<P: Subject> {
    declared: RuleList<P>,
    /// The copies for the present life of each node.
    of_nodes: BTreeMap<NodeId, RuleList<P>>,
    begun: Option<Begun<P>>,
    judged: u64,
}

#[derive(Clone)]
struct Begun<P: Subject> {
    before: P,
    input: InputOf<P>,
}

impl<P: Subject> Steps<P> {
    pub(super) const fn new(declared: RuleList<P>) -> Self {
        Self { declared, of_nodes: BTreeMap::new(), begun: None, judged: 0 }
    }

    #[inline(never)]
    pub(in crate::execution) fn begin(&mut self, node: NodeId, input: &InputOf<P>, view: &dyn View<P>) {
        if matches!(input, Input::Start { .. }) {
            self.of_nodes.remove(&node);
        }
        let state = view.state(node).filter(|_| !self.declared.is_empty() && !view.is_byzantine(node));
        self.begun = state.map(|state| Begun { before: state.clone(), input: input.clone() });
    }

    /// A step that a crash has cut off lacks effects that a rule may demand.
    pub(in crate::execution) fn cut_off(&mut self) {
        self.begun = None;
    }

    pub(super) fn end(
        &mut self,
        node: NodeId,
        effects: &VecDeque<EffectOf<P>>,
        view: &dyn View<P>,
        findings: &mut Findings,
    ) {
        let Some(Begun { before, input }) = self.begun.take() else { return };
        let step = last_step(view, node, &before, &input, effects);
        self.judged += 1;
        for (check, rule) in self.of_nodes.entry(node).or_insert_with(|| self.declared.clone()) {
            if !rule.allows(&step) {
                findings.violation(check.name, view.now(), || {
                    let [input, effects] =
                        [format!("{input:?}"), format!("{effects:?}")].map(|text| cut(text, SHOWN_MAX));
                    format!(
                        "{node} breaks the rule \"{}\" with the input {input} and the effects {effects}",
                        check.about
                    )
                });
            }
        }
    }

    pub(super) fn cases(&self, name: &str) -> Option<u64> {
        self.declared.iter().any(|(check, _)| check.name == name).then_some(self.judged)
    }
}
