//! Collects what the custom policies of a run measure.

use std::collections::BTreeMap;

use seedbed_contract::policy::{MeterReader, Policies};
use seedbed_contract::{Findings, NodeId, Subject, View};

use crate::common::remarks::add_warning;

#[derive(Clone)]
pub(super) struct PolicyMeters {
    policies: Policies,
    pub(super) reader: MeterReader,
    /// For each kind whose meter some node has shown, whether any node has called the policy.
    was_called: BTreeMap<&'static str, bool>,
}

impl PolicyMeters {
    /// `None` if built-in policies make all decisions.
    pub(super) fn of(policies: Policies) -> Option<Box<Self>> {
        (!policies.is_empty())
            .then(|| Box::new(Self { policies, reader: MeterReader::default(), was_called: BTreeMap::new() }))
    }

    /// Takes what a node has measured in its latest step.
    #[inline(never)]
    pub(super) fn read<P: Subject>(&mut self, node: NodeId, view: &dyn View<P>, findings: &mut Findings) {
        let Some(state) = view.state(node) else { return };
        state.visit_meters(&mut |scope, meter| {
            *self.was_called.entry(meter.kind()).or_default() |= meter.was_called();
            self.reader.read(node, scope, meter, view.now(), findings);
        });
    }

    pub(super) fn finish(&self, findings: &mut Findings) {
        // A total to which nothing was added is 0. An empty cell would leave the run out of the mean.
        for total in self.policies.metrics().filter(|metric| metric.is_total) {
            findings.add(total.name, 0.0);
        }
        for identity in self.policies.identities() {
            if self.was_called.get(identity.kind.as_str()) == Some(&false) {
                add_warning(
                    findings,
                    format!("`policy.{}` has no effect: no node asked `{}`", identity.kind, identity.name),
                );
            }
        }
    }
}
