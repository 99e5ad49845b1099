//! The custom policies in the rules of a hub, and their record in its log.

use std::sync::Arc;

use seedbed_contract::Metric;
use seedbed_contract::policy::{Factory, Identity, Policies};
use seedbed_contract::settings::StoredValue;

use crate::hub::{Event, Rules, Tariff};
use crate::policy::{BatchPolicy, NodePolicy, QueuePolicy, TrustPolicy, WorkflowPolicy};

/// The custom policies that a scenario or cluster has chosen.
#[derive(Clone, Debug)]
pub(in crate::hub) struct PolicyFactories {
    pub(super) node: Option<Factory<dyn NodePolicy>>,
    pub(super) queue: Option<Factory<dyn QueuePolicy>>,
    pub(super) workflow: Option<Factory<dyn WorkflowPolicy>>,
    pub(super) trust: Option<Factory<dyn TrustPolicy>>,
    pub(super) batch: Option<Factory<dyn BatchPolicy>>,
    /// The tariff of each node, indexed by its number.
    pub(super) tariffs: Arc<[Tariff]>,
    /// Whether the log records the policies. The log of an experiment does not: no other program reads it, and the extra bytes would move
    /// its checkpoints, so that the name of a policy would change results.
    are_recorded: bool,
}

impl Rules {
    pub(crate) fn with_policies(&self, policies: &Policies) -> Self {
        let mut rules = self.clone();
        rules.factories = Some(Arc::new(PolicyFactories {
            node: policies.factory(),
            queue: policies.factory(),
            workflow: policies.factory(),
            trust: policies.factory(),
            batch: policies.factory(),
            tariffs: Arc::clone(&self.tariffs),
            are_recorded: policies.are_deployed(),
        }));
        rules
    }

    /// Clones the rules with the tariff of each node. Only custom policies read tariffs, so their factories keep them.
    pub(crate) fn with_tariffs(&self, tariffs: Arc<[Tariff]>) -> Self {
        let mut rules = self.clone();
        if let Some(factories) = &mut rules.factories {
            Arc::make_mut(factories).tariffs = Arc::clone(&tariffs);
        }
        rules.tariffs = tariffs;
        rules
    }

    pub(crate) fn custom_policies(&self) -> impl Iterator<Item = &Identity> {
        self.factories.iter().flat_map(|factories| factories.identities())
    }

    /// The metrics that the custom policies declare.
    pub(crate) fn policy_metrics(&self) -> impl Iterator<Item = &Metric> {
        self.factories.iter().flat_map(|factories| factories.metrics())
    }

    pub(crate) fn differs_in_policies(&self, event: &Event) -> bool {
        matches!(event, Event::Rules { hub, .. } if PolicyFactories::parameters_if_policies_match(self.factories.as_deref(), hub).is_none())
    }
}

impl PolicyFactories {
    fn identities(&self) -> impl Iterator<Item = &Identity> {
        let all = [
            self.node.as_ref().map(Factory::identity),
            self.queue.as_ref().map(Factory::identity),
            self.workflow.as_ref().map(Factory::identity),
            self.trust.as_ref().map(Factory::identity),
            self.batch.as_ref().map(Factory::identity),
        ];
        all.into_iter().flatten()
    }

    fn metrics(&self) -> impl Iterator<Item = &Metric> {
        let all = [
            self.node.as_ref().map(Factory::metrics),
            self.queue.as_ref().map(Factory::metrics),
            self.workflow.as_ref().map(Factory::metrics),
            self.trust.as_ref().map(Factory::metrics),
            self.batch.as_ref().map(Factory::metrics),
        ];
        all.into_iter().flatten().flatten()
    }

    fn records(factories: Option<&Self>) -> Vec<StoredValue> {
        let record = |identity: &Identity| {
            StoredValue::Table(vec![
                ("kind".into(), StoredValue::Text(identity.kind.clone())),
                ("name".into(), StoredValue::Text(identity.name.clone())),
                ("version".into(), StoredValue::Integer(identity.version.into())),
                ("params".into(), identity.params.clone()),
            ])
        };
        factories.into_iter().filter(|it| it.are_recorded).flat_map(Self::identities).map(record).collect()
    }

    /// The hub's parameters in their form for the log. With custom policies, they are the last item of a list: earlier releases would
    /// ignore a new key, but cannot read a list.
    pub(in crate::hub) fn to_stored(factories: Option<&Self>, parameters: StoredValue) -> StoredValue {
        let mut items = Self::records(factories);
        if items.is_empty() {
            return parameters;
        }
        items.push(parameters);
        StoredValue::List(items)
    }

    /// Extracts the hub's parameters from their [stored form](Self::to_stored). Returns `None` if that records other policies.
    pub(in crate::hub) fn parameters_if_policies_match<'v>(
        factories: Option<&Self>,
        stored: &'v StoredValue,
    ) -> Option<&'v StoredValue> {
        let items = match stored {
            StoredValue::List(items) => items.as_slice(),
            parameters => std::slice::from_ref(parameters),
        };
        let (parameters, records) = items.split_last()?;
        (records == Self::records(factories)).then_some(parameters)
    }
}
