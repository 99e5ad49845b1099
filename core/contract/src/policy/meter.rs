//! The way of a policy's metrics from the state of a node to the findings of a run.
//!
//! Measurements are numbered. Replicas of a policy make the same measurements under the same numbers, and so does a replay of
//! their log. A reader that takes each number once therefore counts each decision once.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use crate::settings::{Problem, Span};
use crate::{Findings, Metric, MetricKind, NodeId, Time};

/// The maximum number of values that a policy may record in one step of its node.
pub const MEASUREMENTS_MAX: usize = 1 << 18;
/// The measurements in a block. Clones of a meter share their blocks.
const BLOCK: usize = 1 << 9;

/// How a value changes a metric.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum Measure {
    /// The value is added to a number.
    Add,
    /// The value replaces a number, or continues a series.
    Set,
    /// The value is one more sample.
    Sample,
}

impl Measure {
    /// Returns the position of the metric `name` among the declared ones, if it takes this value in this way.
    ///
    /// # Errors
    /// A message for the policy's author.
    pub fn check(self, declared: &[Metric], name: &str, value: f64) -> Result<usize, String> {
        let Some(position) = declared.iter().position(|metric| metric.name == name) else {
            let problem =
                Problem::unknown(Span::default(), "metric", name, declared.iter().map(|metric| metric.name));
            return Err(problem.help("declare it in the policy's `metrics`").to_string());
        };
        let metric = &declared[position];
        let advice = match (metric.yields, self) {
            (MetricKind::Number, Self::Add)
            | (MetricKind::Series, Self::Set)
            | (MetricKind::Samples, Self::Sample) => None,
            (MetricKind::Number, _) if metric.is_total => Some("is a total: use `add`"),
            (MetricKind::Number, Self::Set) => None,
            (MetricKind::Number, Self::Sample) => Some("is a number: use `add` or `set`"),
            (MetricKind::Series, _) => Some("is a series: use `set`"),
            (MetricKind::Samples, _) => Some("has samples: use `sample`"),
            (MetricKind::Word, _) => Some("is a word, which a policy cannot set"),
        };
        match advice {
            Some(advice) => Err(format!("the metric `{name}` {advice}")),
            None if value.is_finite() => Ok(position),
            None => Err(format!("the metric `{name}` takes finite numbers, not {value}")),
        }
    }
}

/// Who shares the measurements of a policy.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum Scope {
    /// One life of one node, which has one instance of this kind. The measurements of all lives count.
    Life,
    /// All replicas of a log. They repeat each measurement, and it counts once.
    Log,
}

/// The latest measurements of one instance of a policy.
#[derive(Clone)]
pub struct Meter {
    kind: &'static str,
    declared: Arc<[Metric]>,
    pub(super) has_decided: bool,
    /// The number of the first measurement in `blocks`.
    first: u64,
    /// The number of the next measurement.
    next: u64,
    /// The measurements, in blocks. All but the last block are full.
    blocks: VecDeque<Arc<Vec<Measurement>>>,
}

#[derive(Clone, Copy)]
struct Measurement {
    /// The position among the declared metrics.
    metric: u32,
    how: Measure,
    value: f64,
}

impl Meter {
    pub(super) const fn new(kind: &'static str, declared: Arc<[Metric]>) -> Self {
        Self { kind, declared, has_decided: false, first: 0, next: 0, blocks: VecDeque::new() }
    }

    /// An empty meter of the same policy that continues after `count` measurements.
    pub(super) fn continuing_after(&self, count: u64) -> Self {
        Self { first: count, next: count, ..Self::new(self.kind, self.declared.clone()) }
    }

    /// The kind of the meter's policy.
    #[must_use]
    pub const fn kind(&self) -> &'static str {
        self.kind
    }

    /// Whether the policy has had a [`call`](super::Instance::call) for a decision since it was made or loaded.
    #[must_use]
    pub const fn has_decided(&self) -> bool {
        self.has_decided
    }

    pub(super) const fn count(&self) -> u64 {
        self.next
    }

    pub(super) fn record(&mut self, name: &str, how: Measure, value: f64) -> Result<(), String> {
        let measurement = Measurement { metric: how.check(&self.declared, name, value)? as u32, how, value };
        match self.blocks.back_mut() {
            Some(block) if block.len() < BLOCK => Arc::make_mut(block).push(measurement),
            _ => self.blocks.push_back(Arc::new(vec![measurement])),
        }
        self.next += 1;
        if (self.blocks.len() - 1) * BLOCK > MEASUREMENTS_MAX {
            self.blocks.pop_front();
            self.first += BLOCK as u64;
        }
        Ok(())
    }
}

impl std::fmt::Debug for Meter {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Meter").field("kind", &self.kind).field("count", &self.next).finish_non_exhaustive()
    }
}

/// Moves measurements into the findings of a run, each of them once.
#[derive(Clone, Debug, Default)]
pub struct MeterReader {
    /// The number of the first unread measurement.
    unread: BTreeMap<Origin, u64>,
}

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Origin {
    /// `None` for all replicas of a log.
    node: Option<NodeId>,
    kind: &'static str,
}

impl MeterReader {
    /// Takes what is new in a meter of this node.
    ///
    /// # Panics
    /// If the meter has dropped unread measurements: see [`MEASUREMENTS_MAX`].
    pub fn read(&mut self, node: NodeId, scope: Scope, meter: &Meter, now: Time, findings: &mut Findings) {
        let origin = Origin { node: (scope == Scope::Life).then_some(node), kind: meter.kind };
        let unread = self.unread.entry(origin).or_default();
        assert!(
            *unread >= meter.first,
            "the {} policy has recorded more than {MEASUREMENTS_MAX} values of metrics in one step",
            meter.kind
        );
        while *unread < meter.next {
            let position = (*unread - meter.first) as usize;
            let Measurement { metric, how, value } = meter.blocks[position / BLOCK][position % BLOCK];
            let metric = &meter.declared[metric as usize];
            match how {
                Measure::Add => findings.add(metric.name, value),
                Measure::Set if metric.yields == MetricKind::Series => {
                    findings.series(metric.name, now, value)
                }
                Measure::Set => findings.number(metric.name, value),
                Measure::Sample => findings.sample(metric.name, value),
            }
            *unread += 1;
        }
    }

    /// Notes that a node has stopped. The meters of its next life begin anew.
    pub fn end_life(&mut self, node: NodeId) {
        self.unread.retain(|origin, _| origin.node != Some(node));
    }
}
