//! Metrics that a scenario can ask for by workload or by class, as `NAME_METRIC`.

use crate::{Metric, NodeId};

/// A metric of a protocol whose probe can also measure it for one workload or class.
#[derive(Clone, Copy, Debug)]
pub struct Splittable {
    /// The whole metric. Its parts have the same unit, kind and direction.
    pub metric: Metric,
    /// What NAME stands for.
    pub by: SplitBy,
}

/// What divides a metric into parts.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum SplitBy {
    /// The `[[workload]]` that has sent a command.
    Workload,
    /// The `[[class]]` of a node.
    Class,
}

/// A part that a scenario names, and that the probe must fill in.
#[derive(Clone, Debug)]
pub struct MetricPart {
    /// The part's own name in the findings.
    pub name: &'static str,
    /// The name of the [`Splittable`] metric.
    pub whole: &'static str,
    /// What counts for the part.
    pub group: Group,
}

/// What a [`MetricPart`] covers.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Group {
    /// The position of a `[[workload]]`, from 0.
    Workload(u32),
    /// The nodes of a class, in ascending order.
    Nodes(Vec<NodeId>),
}
