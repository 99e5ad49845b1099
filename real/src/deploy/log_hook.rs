//! How the commands for clusters and clouds find the replicated log of a protocol.

use std::any::Any;
use std::fmt::Debug;
use std::panic::RefUnwindSafe;

use seedbed_contract::Subject;
use seedbed_contract::settings::{Node, Problems, Setting, Value};
use seedbed_runner::common::description::configure;
use seedbed_runner::registry::Registry;
use seedbed_transport::store::StoreError;

use super::operations::operations_of;
use super::{NodeFile, NodePlan, StoredService, StoredVoters};

/// The replicated log of a protocol: see [`Operations::log`](super::Operations::log).
///
/// This crate knows no protocol, so it only passes the hook on. `ReplicatedLog` in the package `seedbed-system-log` implements it.
pub trait LogHook: Any + Debug + RefUnwindSafe + Send + Sync {
    /// The voters that the logs on the disks of a stopped cluster name.
    ///
    /// # Errors
    /// If no log can be read.
    fn stored_voters(&self, stored: &StoredService) -> Result<Option<StoredVoters>, StoreError>;
}

/// The hooks of a node, by the names of their protocols.
#[derive(Clone, Debug)]
pub(super) struct LogHooks(Vec<(String, &'static dyn LogHook)>);

impl LogHooks {
    pub(super) fn of(file: &NodeFile, registry: &Registry) -> Self {
        let hook = |protocol: &str| Some((protocol.to_owned(), crate::find(registry, protocol)?.log()?));
        Self(file.protocols().filter_map(|run| hook(run.protocol)).collect())
    }
}

impl NodePlan {
    /// The log of one of its protocols, if that has registered one.
    #[must_use]
    pub fn log_hook(&self, protocol: &str) -> Option<&'static dyn LogHook> {
        self.logs.0.iter().find(|(name, _)| name == protocol).map(|(_, hook)| *hook)
    }
}

impl NodeFile {
    /// The configuration of the service that runs `P` under the name `protocol`, for programs that read its data.
    ///
    /// # Errors
    /// If there is no such service, or its parameters are invalid.
    pub fn service_config<P: Subject>(
        &self,
        protocol: &str,
        registry: &Registry,
    ) -> Result<P::Config, String> {
        let mut params = self.service_params(protocol, registry)?;
        let bound = registry.find(protocol).map(|entry| super::policies::bind(entry, &mut params, registry));
        let bound = bound
            .transpose()
            .map_err(|problems| format!("the policies of `{protocol}` are invalid: {problems}"))?;
        let policies = bound.map(|bound| bound.entry().policies()).unwrap_or_default();
        let settings = <P::Settings as Setting>::read(&params, &mut Problems::default());
        let settings = settings.ok_or_else(|| format!("the parameters of `{protocol}` are invalid"))?;
        configure::<P>(&settings, super::node::nodes(self), &policies.deployed())
    }

    fn service_params(&self, protocol: &str, registry: &Registry) -> Result<Node, String> {
        let service = self.service.values().find(|service| service.protocol.value == protocol);
        let service = service.ok_or_else(|| format!("no service runs `{protocol}`"))?;
        let mut params = registry.params(protocol, service.params.as_ref());
        add_cloud_flags(&mut params, protocol, registry);
        Ok(params)
    }
}

/// Lets existing data keep their value of a parameter, unless the file has set it.
pub(super) fn keep_unwritten_parameter(params: &mut Node, protocol: &str, registry: &Registry) {
    if let Value::Table(table) = &mut params.value
        && let Some(kept) = operations_of(registry, protocol).kept_parameter()
        && table.find(kept.name).or(table.find(kept.flag)).is_none()
    {
        table.insert(kept.flag, params.span, Node::unwritten(Value::Bool(true)));
    }
}

/// Sets the parameters that are true in a cloud, unless the file has set them.
pub(super) fn add_cloud_flags(params: &mut Node, protocol: &str, registry: &Registry) {
    let Value::Table(table) = &mut params.value else { return };
    for flag in operations_of(registry, protocol).flags_in_a_cloud() {
        if table.find(flag).is_none() {
            table.insert(flag, params.span, Node::unwritten(Value::Bool(true)));
        }
    }
}
