//! Watches the policies of the hubs: which decisions pass them by, and whether all replicas of custom ones decide alike.

use seedbed_contract::{Findings, Observation};
use seedbed_core_log as replication;

use super::WorldView;
use super::overrides::OverrideProbe;
use crate::cluster::{Cluster, Config, HubNode, Notice};
use crate::hub::PolicyUsage;

const ADVICE: &str = "a policy must depend only on its arguments and on state that snapshots keep";
const LOST_LOG: &str =
    "the hubs have lost entries of their log, so the metrics of their policies have no value";

#[derive(Clone, Debug, Default)]
pub(super) struct PolicyProbe {
    has_custom: bool,
    overrides: OverrideProbe,
    /// The sum over all hubs and their lives.
    usage: PolicyUsage,
    /// The hubs are compared again from this entry on. It doubles, so all comparisons cost about twice the last one.
    next_comparison: u64,
    has_diverged: bool,
    has_lost_log: bool,
}

impl PolicyProbe {
    pub(super) fn of(config: &Config) -> Self {
        Self { has_custom: config.rules.custom_policies().next().is_some(), ..Self::default() }
    }

    pub(super) fn observe(
        &mut self,
        what: &Observation<'_, Cluster>,
        config: &Config,
        view: WorldView<'_>,
        findings: &mut Findings,
    ) {
        match *what {
            Observation::Notice { node, notice: Notice::Log(replication::Notice::Diverged { index }) }
                if self.has_custom =>
            {
                self.report(
                    &format!("{node} differs from the other hubs after entry {index}"),
                    view,
                    findings,
                );
            }
            Observation::Notice { node, .. } if config.may_be_hub(node) => {
                let Some(hub_node) = view.state(node).and_then(Cluster::hub) else { return };
                self.overrides.read(hub_node.hub(), findings);
                if let Some(usage) = hub_node.hub().policy_usage() {
                    self.usage.warnings.extend(usage.warnings.iter().copied());
                }
                if hub_node.log().applied() >= self.next_comparison {
                    self.compare(hub_node, config, view, findings);
                }
            }
            Observation::End => {
                OverrideProbe::finish(findings);
                for hub_node in hubs(config, view) {
                    self.overrides.read(hub_node.hub(), findings);
                    self.compare(hub_node, config, view, findings);
                }
            }
            _ => {}
        }
    }

    /// Compares a hub with another one that has applied the same entries, if there is one.
    fn compare(&mut self, one: &HubNode, config: &Config, view: WorldView<'_>, findings: &mut Findings) {
        // The time of the last event tells apart the histories that lost disks can leave.
        let position = |it: &HubNode| (it.log().applied(), it.hub().now());
        let is_whole = |it: &HubNode| !it.log().is_applying() && it.log().halted().is_none();
        let is_peer = |it: &&HubNode| it.me != one.me && is_whole(it) && position(it) == position(one);
        if !self.has_custom || self.has_diverged || !is_whole(one) {
            return;
        }
        let Some(other) = hubs(config, view).find(is_peer) else { return };
        let index = one.log().applied();
        self.next_comparison = index.saturating_mul(2);
        let encode = |it: &HubNode| postcard::to_vec(it.log().machine()).ok();
        if encode(one) != encode(other) {
            self.report(&format!("{} and {} differ after entry {index}", one.me, other.me), view, findings);
        }
    }

    fn report(&mut self, difference: &str, view: WorldView<'_>, findings: &mut Findings) {
        if !std::mem::replace(&mut self.has_diverged, true) {
            findings.violation("the-hub-is-sound", view.now(), || format!("{difference}: {ADVICE}"));
        }
    }

    /// Notes that a durable hub has forgotten tasks. Its policies then use the numbers of measurements again, so that later values
    /// would be taken for known ones, and be left out.
    pub(super) fn note_lost_log(&mut self, config: &Config, findings: &mut Findings) {
        for metric in config.rules.policy_metrics() {
            self.has_lost_log = true;
            findings.withhold(metric.name);
        }
    }

    pub(super) fn warnings(&self, config: &Config) -> Vec<String> {
        let warnings = self.usage.warnings.iter().copied();
        let warnings = warnings.chain(self.has_lost_log.then_some(LOST_LOG)).map(String::from);
        warnings.chain(self.overrides.warnings(config)).collect()
    }
}

fn hubs<'v>(config: &Config, view: WorldView<'v>) -> impl Iterator<Item = &'v HubNode> {
    config.possible_hubs().filter_map(move |node| view.state(node)?.hub())
}
