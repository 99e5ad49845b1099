//! Collects what the custom policies of a run measure.

use std::collections::BTreeMap;

use seedbed_contract::policy::{Identity, MeterReader, Policies};
use seedbed_contract::{Findings, NodeId, Subject, View};

use crate::common::remarks::warn_of_omission;

#[derive(Clone)]
pub(super) struct PolicyMeters {
    policies: Policies,
    pub(super) reader: MeterReader,
    /// For each kind whose meter some node has shown, whether any node has asked the policy for a decision.
    has_decided: BTreeMap<&'static str, bool>,
}

impl PolicyMeters {
    /// `None` if built-in policies make all decisions.
    pub(super) fn of(policies: Policies) -> Option<Box<Self>> {
        (!policies.is_empty()).then(|| {
            Box::new(Self { policies, reader: MeterReader::default(), has_decided: BTreeMap::new() })
        })
    }

    /// Takes what a node has measured in its latest step.
    #[inline(never)]
    pub(super) fn read<P: Subject>(&mut self, node: NodeId, view: &dyn View<P>, findings: &mut Findings) {
        let Some(state) = view.state(node) else { return };
        state.visit_meters(&mut |scope, meter| {
            *self.has_decided.entry(meter.kind()).or_default() |= meter.has_decided();
            self.reader.read(node, scope, meter, view.now(), findings);
        });
    }

    pub(super) fn finish(&self, findings: &mut Findings) {
        // A total to which nothing was added is 0. An empty cell would leave the run out of the mean.
        for total in self.policies.metrics().filter(|metric| metric.is_total) {
            findings.add(total.name, 0.0);
        }
    }

    /// Only for a run that has reached its end: in any other, the first decision of a policy may be what has stopped it.
    pub(super) fn warn_of_unasked(&self, findings: &mut Findings) {
        for Identity { kind, name, .. } in self.policies.identities() {
            if self.has_decided.get(kind.as_str()) == Some(&false) {
                warn_of_omission(
                    findings,
                    format!("at least one run never asked the {kind} policy `{name}` for a decision"),
                );
            }
        }
    }
}
