//! The description of a protocol that has custom policies.

use std::sync::Arc;

use seedbed_contract::policy::Policies;
use seedbed_contract::settings::{Node, Problems, Shape};
use seedbed_contract::{Check, Declarations, Directions, FaultKind, Metric, Subject};

use super::guests::Loader;
use crate::common::description::{Description, Nature};
use crate::execution::policy_meters::replaced_metrics;
use crate::scenario::ClassSpec;

/// Adds the policies, their metrics and their loader to a description, and passes all else on.
pub(super) struct WithPolicies<P: Subject> {
    pub(super) protocol: Arc<dyn Description<P>>,
    pub(super) policies: Policies,
    /// `None` unless one of the policies is a guest.
    pub(super) loader: Option<Arc<dyn Loader>>,
}

impl<P: Subject> Description<P> for WithPolicies<P> {
    fn policies(&self) -> Policies {
        self.policies.clone()
    }
    fn metrics(&self) -> Vec<Metric> {
        let replaced = replaced_metrics::<P>(&self.policies);
        let kept = self.protocol.metrics().into_iter().filter(|metric| !replaced.contains(&metric.name));
        kept.chain(self.policies.metrics()).collect()
    }
    fn directions(&self) -> Directions {
        self.protocol.directions()
    }
    fn declarations(&self) -> Declarations<P> {
        self.protocol.declarations()
    }

    fn around_run(&self, seed: &dyn Fn() -> u64, run: &mut dyn FnMut()) {
        match &self.loader {
            Some(loader) => loader.around_policy_run(seed, &mut || self.protocol.around_run(seed, run)),
            None => self.protocol.around_run(seed, run),
        }
    }
    fn change_of_shared_state(&self) -> Option<String> {
        let of_policies = self.loader.as_ref().and_then(|loader| loader.change_of_shared_policy_state());
        self.protocol.change_of_shared_state().or(of_policies)
    }
    fn about(&self) -> &'static str {
        self.protocol.about()
    }
    fn params(&self) -> Shape {
        self.protocol.params()
    }
    fn read_params(&self, params: &Node) -> Result<P::Settings, Problems> {
        self.protocol.read_params(params)
    }
    fn read_class_params(&self, class: &ClassSpec, params: &Node) -> Result<P::Settings, Problems> {
        self.protocol.read_class_params(class, params)
    }
    fn load(&self) -> Shape {
        self.protocol.load()
    }
    fn read_load(&self, command: Option<&Node>) -> Result<P::Load, Problems> {
        self.protocol.read_load(command)
    }
    fn checks(&self) -> Vec<Check> {
        self.protocol.checks()
    }
    fn conditions(&self) -> Vec<Check> {
        self.protocol.conditions()
    }
    fn roles(&self) -> &'static [&'static str] {
        self.protocol.roles()
    }
    fn bears(&self, config: &P::Config) -> Vec<FaultKind> {
        self.protocol.bears(config)
    }
    fn crash_stop(&self, config: &P::Config, nodes: u32) -> Option<u32> {
        self.protocol.crash_stop(config, nodes)
    }
    fn lies(&self) -> &'static [&'static str] {
        self.protocol.lies()
    }
    fn invariants(&self) -> Vec<Check> {
        self.protocol.invariants()
    }
    fn accepts(&self, command: &P::Command) -> Result<(), String> {
        self.protocol.accepts(command)
    }
    fn nature(&self, config: &P::Config) -> Nature {
        self.protocol.nature(config)
    }
}
