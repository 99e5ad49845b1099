//! A metric.

use crate::durations::{BOUNDS, Durations};

/// A number that a node counts or measures.
#[derive(Clone, Debug, PartialEq)]
pub struct Figure {
    /// In the style of Prometheus: `seedbed_frames_sent_total`.
    pub name: &'static str,
    /// One line.
    pub help: &'static str,
    /// What sort of number it is.
    pub kind: FigureKind,
    /// Names and values that tell it apart from others of the same name.
    pub labels: Vec<(&'static str, String)>,
    /// The number.
    pub value: f64,
}

/// What sort of number a figure is.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum FigureKind {
    /// It only rises, and starts at zero with the process. Its name ends in `_total`.
    Counter,
    /// It rises and falls.
    Gauge,
    /// A part of a histogram, with what comes after the name: `_bucket`, `_sum` or `_count`.
    Histogram(&'static str),
}

impl Figure {
    /// A count.
    #[must_use]
    pub const fn counter(name: &'static str, help: &'static str, value: u64) -> Self {
        Self { name, help, kind: FigureKind::Counter, labels: Vec::new(), value: value as f64 }
    }

    /// A measure.
    #[must_use]
    pub const fn gauge(name: &'static str, help: &'static str, value: f64) -> Self {
        Self { name, help, kind: FigureKind::Gauge, labels: Vec::new(), value }
    }

    /// A histogram with these labels, part by part.
    #[must_use]
    pub fn histogram(
        name: &'static str,
        help: &'static str,
        labels: &[(&'static str, String)],
        durations: &Durations,
    ) -> Vec<Self> {
        let part = |part, value| Self {
            name,
            help,
            kind: FigureKind::Histogram(part),
            labels: labels.to_vec(),
            value,
        };
        let (mut parts, mut count) = (Vec::with_capacity(BOUNDS.len() + 3), 0);
        for (nth, in_bucket) in durations.buckets.iter().enumerate() {
            count += in_bucket;
            let bound = BOUNDS.get(nth).map_or_else(|| "+Inf".to_owned(), ToString::to_string);
            parts.push(part("_bucket", count as f64).with("le", bound));
        }
        parts.push(part("_sum", durations.sum.as_secs_f64()));
        parts.push(part("_count", count as f64));
        parts
    }

    /// The same with a label.
    #[must_use]
    pub fn with(mut self, label: &'static str, value: impl Into<String>) -> Self {
        self.labels.push((label, value.into()));
        self
    }
}
