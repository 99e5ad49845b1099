//! Tracks how much of a run's data an experiment retains, and whether that is enough to reuse the run in another experiment.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::remarks::Remarks;
use seedbed_reports::requests::RequestTables;
use serde::{Deserialize, Serialize};

use super::{Job, ROWS_ALL_MAX, ROWS_MAX, is_repeated, requests, samples_max, thinning};
use crate::common::monitor::RequestDetail;
use crate::common::run_outcome::RunOutcome;
use crate::experiment::{Experiment, Point};
use crate::scenario::{ChartSpec, Kind};

#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(super) struct RowCounts {
    /// The number of values of one metric or series.
    pub(super) values: usize,
    /// The number of timeline spans, or of faults.
    pub(super) timeline: usize,
    /// The number of bars, or of nodes, in a Gantt chart.
    pub(super) bars: usize,
}

/// The data that an experiment needs to retain of one run. This depends on the charts, and on the number of runs.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(super) struct RetentionNeeds {
    pub(super) limits: RowCounts,
    pub(super) has_request_charts: bool,
    /// Whether this is a guest's run with the first seed. Such a run is repeated with another seed, which may give a warning.
    pub(super) is_first: bool,
    pub(super) is_audited: bool,
}

/// The limits under which a run's rows were retained, and what its tables leave out.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(super) struct RetainedData {
    pub(super) demand: RetentionNeeds,
    /// The run's row counts before any limit was applied.
    sizes: RowCounts,
    /// The metrics with values for which the experiment has no column.
    pub(super) unlisted: OrderedSet<String>,
    /// The series that ended before the run did.
    pub(super) cut_series: Vec<String>,
}

impl RetentionNeeds {
    pub(super) fn of(experiment: &Experiment, job: Job) -> Self {
        // A timeline shows one run of each point: the first.
        let is_first = job.seed == experiment.seeds.start;
        let limits = RowCounts {
            values: samples_max(experiment),
            timeline: if is_first { (ROWS_ALL_MAX / experiment.points.len()).clamp(1, ROWS_MAX) } else { 0 },
            bars: if is_first { gantt_bars_max(experiment, job.point) } else { 0 },
        };
        let has_guests = experiment.points[job.point].has_guests();
        Self {
            limits,
            has_request_charts: requests::request_detail(experiment, job) == RequestDetail::Charts,
            is_first: has_guests && is_first,
            is_audited: has_guests && is_repeated(experiment, job),
        }
    }
}

/// The maximum number of bars retained for a point: 0 unless a Gantt chart shows it. Each chart shows the first point it selects.
fn gantt_bars_max(experiment: &Experiment, point: usize) -> usize {
    let gantts = experiment.scenario().chart.iter().filter(|spec| spec.kind == Kind::Gantt);
    let first = |spec: &ChartSpec| experiment.points.iter().position(|at| spec.selects(&at.labels));
    match gantts.clone().any(|spec| first(spec) == Some(point)) {
        true => ROWS_ALL_MAX / gantts.count().max(1),
        false => 0,
    }
}

impl RetainedData {
    pub(super) fn new(
        experiment: &Experiment,
        point: &Point,
        demand: RetentionNeeds,
        outcome: &RunOutcome,
    ) -> Self {
        let findings = &outcome.findings;
        let nodes = point.scenario.cluster.nodes as usize;
        let sampled = findings.samples.iter().chain(&findings.unfinished).filter(|(_, all)| !all.is_empty());
        let count = |name: &str| {
            [&findings.samples, &findings.unfinished].iter().flat_map(|all| all.get(name)).map(Vec::len).sum()
        };
        let counts = sampled.clone().map(|(name, _)| count(name));
        let sizes = RowCounts {
            values: counts.chain(findings.series.values().map(Vec::len)).max().unwrap_or(0),
            timeline: outcome.faults.len().max(findings.spans.len()).max(nodes),
            bars: findings.bars.len().max(nodes),
        };
        let names = sampled.map(|(name, _)| name).chain(findings.numbers.keys()).chain(findings.words.keys());
        let is_listed = |name: &str| experiment.columns.iter().any(|column| column.metric().name == name);
        let mut unlisted: OrderedSet<String> =
            names.filter(|name| !is_listed(name)).map(|name| (*name).to_owned()).collect();
        // Journals list these two parts of an outcome as if they were metrics. No column can have such a name.
        unlisted.extend((findings.remarks != Remarks::default()).then(|| "remarks of the run".into()));
        unlisted.extend((outcome.requests != RequestTables::default()).then(|| "requests of the run".into()));
        Self { demand, sizes, unlisted, cut_series: thinning::truncated_series(findings) }
    }

    /// Whether the rows that `wanted` needs can be derived from the retained ones.
    pub(super) fn satisfies(&self, wanted: RetentionNeeds) -> bool {
        let (had, sizes) = (self.demand, self.sizes);
        let is_alike = |of: fn(RowCounts) -> usize| {
            let [wanted, had] = [wanted, had].map(|demand| of(demand.limits).min(of(sizes)));
            wanted == 0 || wanted == had
        };
        // Values can be thinned further, with the same result as if they had been thinned once.
        wanted.limits.values.min(sizes.values) <= had.limits.values
            && is_alike(|sizes| sizes.timeline)
            && is_alike(|sizes| sizes.bars)
            && (had.has_request_charts || !wanted.has_request_charts)
            && (had.is_first || !wanted.is_first)
            && (had.is_audited || !wanted.is_audited)
    }
}
