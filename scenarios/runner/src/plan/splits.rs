//! The parts of a protocol's metrics: `NAME_METRIC`, where NAME is a workload or a class.
//!
//! As with [latencies](super::latencies), only those exist that the scenario names.

use seedbed_contract::split::{Group, MetricPart, SplitBy, Splittable};
use seedbed_contract::{Metric, NodeId};
use serde::{Deserialize, Serialize};

use super::Plan;
use super::metrics::Column;
use super::network_metrics::{kept, snake_case};
use crate::scenario::Scenario;

const ABOUT: &str = "of this workload or class only";

/// The part of a protocol's metric that belongs to one workload or class.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct Split {
    pub(crate) metric: String,
    /// The protocol's metric.
    pub(crate) whole: String,
    /// That of the workload or class.
    pub(crate) position: usize,
}

/// All parts that a scenario could name.
pub(crate) fn possible(scenario: &Scenario, splittable: &[Splittable]) -> Vec<Split> {
    let mut splits: Vec<Split> = Vec::new();
    for Splittable { metric: whole, by } in splittable {
        let names: Vec<_> = match by {
            SplitBy::Workload => scenario.workload.iter().map(|workload| workload.name.as_ref()).collect(),
            SplitBy::Class => scenario.class.iter().map(|class| Some(&class.name)).collect(),
        };
        for (position, name) in names.into_iter().enumerate() {
            let Some(name) = name else { continue };
            let metric = format!("{}_{}", snake_case(name), whole.name);
            if splits.iter().all(|known| known.metric != metric) {
                splits.push(Split { metric, whole: whole.name.into(), position });
            }
        }
    }
    splits
}

pub(super) fn is_part(column: &Column) -> bool {
    column.metric().about.ends_with(ABOUT)
}

impl Split {
    fn whole_in<'a>(&self, splittable: &'a [Splittable]) -> &'a Splittable {
        splittable.iter().find(|it| it.metric.name == self.whole).expect("the protocol has offered the part")
    }

    pub(crate) fn column(&self, splittable: &[Splittable]) -> Column {
        let about = kept(format!("`{}` {ABOUT}", self.whole));
        Column::of(Metric { name: kept(self.metric.clone()), about, ..self.whole_in(splittable).metric })
    }

    pub(crate) fn for_probe(&self, splittable: &[Splittable], plan: &Plan) -> MetricPart {
        let whole = self.whole_in(splittable);
        let is_member = |node: &NodeId| plan.setup.network.classes().position(*node) == Some(self.position);
        let group = match whole.by {
            SplitBy::Workload => Group::Workload(self.position as u32),
            SplitBy::Class => Group::Nodes((0..plan.setup.nodes).map(NodeId).filter(is_member).collect()),
        };
        MetricPart { name: kept(self.metric.clone()), whole: whole.metric.name, group }
    }
}
