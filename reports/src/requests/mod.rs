//! The tables about the requests of clients: why they failed, and what charts over time show of them.
//!
//! A run may have millions of requests, so it reduces them itself to what each chart needs.

mod marks;
mod steps;
#[cfg(test)]
mod tests;

use std::ops::RangeInclusive;
use std::path::Path;

use seedbed_sort::ordered::OrderedMap;
use serde::{Deserialize, Serialize};

use crate::Result;
use crate::chart::TIME;
use crate::folder::{read_rows, write_rows_if_any};
use crate::rows::{Chart, ChartKind, Row, Statistic, finite, row};
use crate::scale::split_unit;

pub(crate) const LATENCY: &str = "latency_ms";
pub(crate) const ANSWERED: &str = "answered";
pub(crate) const FAILED: &str = "failed";
/// The metrics of clients that a chart can show over time.
pub const REQUEST_METRICS: [&str; 3] = [LATENCY, ANSWERED, FAILED];

/// A request as its client saw it.
#[derive(Clone, Copy, Debug)]
pub struct TimedRequest {
    /// Such as `read`.
    pub kind: &'static str,
    /// What became of it.
    pub result: RequestResult,
    /// When it was sent.
    pub t_s: f64,
    /// How long its client waited.
    pub latency_ms: f64,
}

/// What became of a request.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
#[allow(missing_docs)]
pub enum RequestResult {
    Succeeded,
    Open,
    TimedOut,
    Failed,
}

/// The rows of one run, or of an experiment.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
pub struct RequestTables {
    pub(crate) counts: Vec<RequestCount>,
    pub(crate) marks: Vec<RequestMark>,
    pub(crate) steps: Vec<RequestStep>,
}

/// How many requests of one kind have failed for one reason in a run, after the warm-up.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub(crate) struct RequestCount {
    pub(crate) point: u32,
    pub(crate) seed: u64,
    pub(crate) workload: u32,
    pub(crate) kind: String,
    /// Empty for those that have not failed.
    pub(crate) reason: String,
    pub(crate) requests: u64,
}
row!(RequestCount, "request_counts.csv", "point", "seed", "workload", "kind", "reason", "requests");

/// A request in a scatter chart.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub(crate) struct RequestMark {
    pub(crate) point: u32,
    pub(crate) seed: u64,
    /// Empty for the whole run.
    pub(crate) chart: String,
    pub(crate) kind: String,
    pub(crate) outcome: RequestResult,
    #[serde(with = "finite")]
    pub(crate) t_s: f64,
    #[serde(with = "finite")]
    pub(crate) latency_ms: f64,
    /// The number of requests for which it stands.
    pub(crate) requests: u32,
}
row!(
    RequestMark,
    "request_marks.csv",
    "point",
    "seed",
    "chart",
    "kind",
    "outcome",
    "t_s",
    "latency_ms",
    "requests"
);

/// An interval of a line chart.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub(crate) struct RequestStep {
    pub(crate) point: u32,
    pub(crate) seed: u64,
    pub(crate) chart: String,
    pub(crate) metric: String,
    pub(crate) statistic: Statistic,
    #[serde(with = "finite")]
    pub(crate) from_s: f64,
    #[serde(with = "finite")]
    pub(crate) to_s: f64,
    /// Milliseconds, or a number of requests.
    #[serde(with = "finite")]
    pub(crate) value: f64,
    /// Whether it is a latency, and some of its requests have not succeeded.
    pub(crate) marked: bool,
}
row!(
    RequestStep,
    "request_steps.csv",
    "point",
    "seed",
    "chart",
    "metric",
    "statistic",
    "from_s",
    "to_s",
    "value",
    "marked"
);

/// The keys of a chart that decide what a run keeps of its requests.
#[derive(Debug, Deserialize, PartialEq, Serialize)]
pub struct RequestChart(Chart);

impl RequestChart {
    /// Leaves out all keys that only change how it looks.
    #[must_use]
    pub fn of(chart: &Chart) -> Self {
        let Chart { kind, statistic, from_s, to_s, .. } = *chart;
        let log_y = chart.log_y && kind == ChartKind::Scatter;
        let (name, y) = (chart.name.clone(), metric_of(chart).into());
        Self(Chart { name, kind, y, statistic, from_s, to_s, log_y, ..Chart::default() })
    }
}

/// Whether a chart asks for requests over time.
pub fn shows_requests(chart: &Chart) -> bool {
    chart.x == TIME
        && match chart.kind {
            ChartKind::Line => REQUEST_METRICS.contains(&metric_of(chart)),
            ChartKind::Scatter => metric_of(chart) == LATENCY,
            _ => false,
        }
}

/// The `y` of a chart, without the unit in which it is shown.
pub(crate) fn metric_of(chart: &Chart) -> &str {
    split_unit(&chart.y).0
}

/// The seconds that a chart shows.
pub(crate) fn window(chart: &Chart) -> RangeInclusive<f64> {
    chart.from_s.unwrap_or(0.0)..=chart.to_s.unwrap_or(f64::INFINITY)
}

impl RequestTables {
    /// Counts requests, with the reason if they have failed. [`place`](Self::place) names their run.
    pub fn add_count(&mut self, workload: u32, kind: &str, reason: String, requests: u64) {
        self.counts.push(RequestCount { point: 0, seed: 0, workload, kind: kind.into(), reason, requests });
    }

    /// Adds what the report's own chart and these charts show of a run that has ended at `end_s`.
    pub fn add_charts(&mut self, requests: &[TimedRequest], charts: &[Chart], end_s: f64) {
        self.marks.extend(marks::of(requests, &Chart { log_y: true, ..Chart::default() }));
        for chart in charts {
            match chart.kind {
                ChartKind::Scatter => self.marks.extend(marks::of(requests, chart)),
                _ => self.steps.extend(steps::of(requests, chart, end_s)),
            }
        }
    }

    /// Keeps only the rows of the report's own chart and of these, in their order.
    pub fn keep_charts(&mut self, charts: &[RequestChart]) {
        let names = || [""].into_iter().chain(charts.iter().map(|chart| chart.0.name.as_str()));
        self.marks = names()
            .flat_map(|name| self.marks.iter().filter(move |row| row.chart == name))
            .cloned()
            .collect();
        self.steps = names()
            .flat_map(|name| self.steps.iter().filter(move |row| row.chart == name))
            .cloned()
            .collect();
    }

    /// Keeps only the counts.
    pub fn clear_charts(&mut self) {
        self.marks = Vec::new();
        self.steps = Vec::new();
    }

    /// Gives all rows to this run.
    pub fn place(&mut self, point: u32, seed: u64) {
        self.counts.iter_mut().for_each(|row| (row.point, row.seed) = (point, seed));
        self.marks.iter_mut().for_each(|row| (row.point, row.seed) = (point, seed));
        self.steps.iter_mut().for_each(|row| (row.point, row.seed) = (point, seed));
    }

    /// Adds the rows of another run.
    pub fn append(&mut self, other: Self) {
        self.counts.extend(other.counts);
        self.marks.extend(other.marks);
        self.steps.extend(other.steps);
    }

    /// The rows of each point and seed.
    pub fn by_run(&self) -> OrderedMap<(u32, u64), Self> {
        let mut runs: OrderedMap<(u32, u64), Self> = OrderedMap::new();
        for row in &self.counts {
            runs.entry((row.point, row.seed)).or_default().counts.push(row.clone());
        }
        for row in &self.marks {
            runs.entry((row.point, row.seed)).or_default().marks.push(row.clone());
        }
        for row in &self.steps {
            runs.entry((row.point, row.seed)).or_default().steps.push(row.clone());
        }
        runs
    }

    pub(crate) fn read(dir: &Path) -> Result<Self> {
        Ok(Self { counts: read_rows(dir)?, marks: read_rows(dir)?, steps: read_rows(dir)? })
    }

    pub(crate) fn write(&self, dir: &Path) -> Result<()> {
        write_rows_if_any(dir, &self.counts)?;
        write_rows_if_any(dir, &self.marks)?;
        write_rows_if_any(dir, &self.steps)
    }
}
