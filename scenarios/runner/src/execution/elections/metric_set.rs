//! Selects the election metrics and conditions that the runner adds to a protocol.

use seedbed_contract::declarations::Base;
use seedbed_contract::leadership::conditions::ELECTION_CONDITIONS;
use seedbed_contract::leadership::terms::Terms;
use seedbed_contract::leadership::{Leadership, by_roles};
use seedbed_contract::settings::Shape;
use seedbed_contract::{Check, Metric, Subject};

use super::{LEADER_ROLE, MAJORITY_LED, ONE_LEADER};
use crate::common::description::Description;
use crate::plan::metrics::THROUGHPUT;

const METRICS: [Metric; 12] = [
    Leadership::UNAVAILABLE,
    Leadership::UNAVAILABLE_TOTAL,
    Leadership::FAILOVER,
    Leadership::ELECTION,
    Leadership::FIRST_LEADER,
    Leadership::SPLIT_BRAIN,
    Leadership::SPLIT_BRAIN_TOTAL,
    Leadership::LEADER_CHANGES,
    Leadership::LEADERS,
    Leadership::OUTCOME,
    Leadership::SETTLED,
    Leadership::AVAILABILITY,
];

/// The election metrics and conditions that a protocol gets in addition to its own. It is empty without the role `leader`.
#[derive(Debug, Default)]
pub(crate) struct ElectionMetricSet {
    pub(crate) metrics: Vec<Metric>,
    pub(crate) conditions: Vec<Check>,
    /// Whether the protocol lists `unavailable_ms` among its own metrics, as the log does, and leaves its values to the runner.
    pub(super) fills_unavailable: bool,
}

impl ElectionMetricSet {
    pub(crate) fn of<P: Subject>(description: &dyn Description<P>) -> Self {
        if !description.roles().contains(&LEADER_ROLE) {
            return Self::default();
        }
        let rules = [description.conditions(), description.checks()].concat();
        let declarations = description.declarations();
        Self::excluding_protocol_declared(
            &description.metrics(),
            &rules,
            &description.params(),
            declarations.following.is_some(),
            (declarations.has_throughput || declarations.base == Some(Base::Consensus)).then_some(THROUGHPUT),
        )
    }

    fn excluding_protocol_declared(
        own: &[Metric],
        own_rules: &[Check],
        params: &Shape,
        knows_followers: bool,
        client_metric: Option<Metric>,
    ) -> Self {
        // The built-in elections and servers have probes that see more than roles.
        if own.contains(&Leadership::FAILOVER) || own.contains(&by_roles(Leadership::FAILOVER)) {
            return Self::default();
        }
        let mut metrics = match knows_followers {
            true => [&METRICS[..], &[Leadership::CAMPAIGNS], Terms::METRICS].concat(),
            false => METRICS.map(by_roles).into(),
        };
        metrics.extend(client_metric);
        // In a formula, a metric would hide the parameter of its name.
        let is_parameter = |name: &str| matches!(params, Shape::Table(fields) if fields.plain.iter().any(|field| field.name == name));
        metrics.retain(|metric| own.iter().all(|own| own.name != metric.name) && !is_parameter(metric.name));
        let described = |condition: &Check| match condition.name {
            ONE_LEADER if !knows_followers => Check { about: "exactly one node leads", ..*condition },
            MAJORITY_LED if !knows_followers => {
                Check { about: "a leader has links to a majority of all nodes", ..*condition }
            }
            _ => *condition,
        };
        let undeclared = ELECTION_CONDITIONS
            .iter()
            .filter(|condition| own_rules.iter().all(|own| own.name != condition.name));
        Self {
            metrics,
            conditions: undeclared.map(described).collect(),
            fills_unavailable: own.contains(&Leadership::UNAVAILABLE),
        }
    }

    pub(super) fn has_metric(&self, name: &str) -> bool {
        self.metrics.iter().any(|metric| metric.name == name)
    }
}
