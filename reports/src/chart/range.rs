//! How far an axis of a chart reaches: over the data of all panels, or as the chart says.

use super::axis::{Axis, Limits, Zero};
use crate::formula::Unit;
use crate::scale::Scale;
use std::cell::RefCell;

/// The last tick of a linear axis may lie so far beyond the largest value: 10 000 for 8001.
const HEADROOM: f64 = 1.25;

/// The range of one axis.
#[derive(Debug, Default)]
pub(super) struct Range {
    is_log: bool,
    limits: Limits,
    /// The least and the greatest value of the panels so far.
    seen: RefCell<Vec<f64>>,
}

impl Range {
    /// The range of the axis `name`, which has this unit. An empty text sets no limit.
    pub(super) fn new(name: &str, [min, max]: [&str; 2], is_log: bool, unit: &Unit) -> Result<Range, String> {
        let limit = |end: &str, text: &str| match text {
            "" => Ok(None),
            text => unit.limit(text, is_log).map(Some).map_err(|problem| format!("{name}_{end}: {problem}")),
        };
        let limits = Limits { min: limit("min", min)?, max: limit("max", max)? };
        if limits.min.zip(limits.max).is_some_and(|(min, max)| min >= max) {
            return Err(format!("{name}_max: expected more than `{name}_min`, found `{max}`"));
        }
        Ok(Range { is_log, limits, seen: RefCell::default() })
    }

    /// What decides the unit of an axis over these values. A linear axis has no ticks at the small ones.
    pub(super) fn deciding(&self, mut values: Vec<f64>) -> Vec<f64> {
        let Limits { min, max } = self.limits;
        values.retain(|value| min.is_none_or(|min| min <= *value) && max.is_none_or(|max| *value <= max));
        values.extend(min.into_iter().chain(max));
        if self.is_log {
            values
        } else {
            Vec::from_iter(values.into_iter().map(|value| value.abs() * HEADROOM).reduce(f64::max))
        }
    }

    /// Gives its limits another unit.
    pub(super) fn convert(&mut self, scale: &Scale) {
        let [min, max] = [self.limits.min, self.limits.max].map(|limit| Some(scale.value(limit?)));
        self.limits = Limits { min, max };
    }

    /// An axis over these values, and over all that earlier calls had.
    pub(super) fn axis(&self, values: impl IntoIterator<Item = f64>, zero: Zero, label: String) -> Axis {
        let mut seen = self.seen.borrow_mut();
        seen.extend(values.into_iter().filter(|value| value.is_finite() && (!self.is_log || *value > 0.0)));
        let ends = [f64::min, f64::max].map(|pick| seen.iter().copied().reduce(pick));
        *seen = ends.into_iter().flatten().collect();
        Axis::within(&seen, self.limits, self.is_log, zero, label)
    }

    /// The least and the greatest value that it has been given.
    pub(super) fn seen(&self) -> Vec<f64> {
        self.seen.borrow().clone()
    }
}
