//! Collects what the custom policies of a run measure.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seedbed_contract::policy::end::end_hooks;
use seedbed_contract::policy::{Identity, MeterReader, Policies};
use seedbed_contract::{Declared, Findings, Keys, NodeId, Subject, View};

use crate::common::remarks::{remove_metrics, warn_of_omission};

#[derive(Clone)]
pub(super) struct PolicyMeters {
    policies: Policies,
    pub(super) reader: MeterReader,
    /// For each kind of policy whose meter some node has shown, whether any node has asked the policy for a decision.
    has_decided: BTreeMap<&'static str, bool>,
    /// Whether the run has ended while all nodes with some policy were down.
    has_missed_end_hook: bool,
    replacement: Option<ReplacementMetrics>,
}

/// Policy metrics that replace the protocol's metrics of the same names. The probe still fills in its own, so the policies' values stay
/// apart until the end.
#[derive(Clone)]
struct ReplacementMetrics {
    names: Vec<&'static str>,
    findings: Findings,
}

pub(crate) fn replaced_metrics<P: Subject>(policies: &Policies) -> Vec<&'static str> {
    let mut names = P::replaceable_metrics();
    names.retain(|name| policies.metrics().any(|metric| metric.name == *name));
    names
}

impl PolicyMeters {
    /// Creates the collector for a run's custom policies. Returns `None` if built-in policies make all decisions.
    pub(super) fn of<P: Subject>(policies: Policies, findings: &mut Findings) -> Option<Box<Self>> {
        if policies.is_empty() {
            return None;
        }
        let names = replaced_metrics::<P>(&policies);
        let mut replacement = None;
        if !names.is_empty() {
            // The probe needs the protocol's own declarations of these names.
            let declared = findings.declared.take();
            findings.declared = declared.as_deref().map(|Declared { metrics, checks }| {
                let others = metrics.iter().copied().filter(|metric| !names.contains(&metric.name));
                let own = P::metrics().into_iter().filter(|metric| names.contains(&metric.name));
                Arc::new(Declared { metrics: others.chain(own).collect(), checks: checks.clone() })
            });
            replacement =
                Some(ReplacementMetrics { names, findings: Findings { declared, ..Findings::default() } });
        }
        Some(Box::new(Self {
            policies,
            reader: MeterReader::default(),
            has_decided: BTreeMap::new(),
            has_missed_end_hook: false,
            replacement,
        }))
    }

    #[inline(never)]
    pub(super) fn on_step<P: Subject>(&mut self, node: NodeId, view: &dyn View<P>, findings: &mut Findings) {
        let Some(state) = view.state(node) else { return };
        let findings = self.replacement.as_mut().map_or(findings, |it| &mut it.findings);
        state.visit_meters(&mut |scope, meter| {
            *self.has_decided.entry(meter.kind()).or_default() |= meter.has_decided();
            self.reader.read(node, scope, meter, view.now(), findings);
        });
    }

    /// Calls the policies' end hooks, and warns of each policy that cannot be called because all its nodes are down.
    pub(super) fn on_end<P: Subject>(&mut self, view: &dyn View<P>, keys: &Keys, findings: &mut Findings) {
        let mut present = BTreeSet::new();
        for state in (0..view.nodes()).filter_map(|node| view.state(NodeId(node))) {
            state.visit_meters(&mut |_, meter| _ = present.insert(meter.kind()));
        }
        for kind in self.has_decided.keys().filter(|kind| !present.contains(*kind)) {
            let warning = format!(
                "at least one run ended while no node with the {kind} policy was up, so its `on_end` was not called"
            );
            warn_of_omission(findings, warning);
            self.has_missed_end_hook = true;
        }
        let findings = self.replacement.as_mut().map_or(findings, |it| &mut it.findings);
        P::end_policies(view, &mut end_hooks(keys, view.now(), findings));
    }

    /// Overwrites the replaced metrics with the policies' values. The probe must have ended.
    pub(super) fn replace_metrics(&self, findings: &mut Findings) {
        let Some(ReplacementMetrics { names, findings: own }) = self.replacement.clone() else { return };
        remove_metrics(findings, |name| names.contains(&name));
        findings.declared = own.declared;
        findings.numbers.extend(own.numbers);
        findings.samples.extend(own.samples);
        findings.series.extend(own.series);
    }

    pub(super) fn replacement_samples(&self) -> Option<&BTreeMap<&'static str, Vec<f64>>> {
        Some(&self.replacement.as_ref()?.findings.samples)
    }

    pub(super) fn finish(&self, findings: &mut Findings) {
        self.replace_metrics(findings);
        // A total to which nothing was added is 0. An empty cell would leave the run out of the mean. But without the hook, a total that only
        // the hook feeds is unknown.
        for total in self.policies.metrics().filter(|metric| metric.is_total && !self.has_missed_end_hook) {
            findings.add(total.name, 0.0);
        }
    }

    /// Warns of policies that were never asked for a decision. Call it only for a run that has reached its end: in any other, the first
    /// decision of a policy may be what has stopped it.
    pub(super) fn warn_of_unused_policies(&self, findings: &mut Findings) {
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
