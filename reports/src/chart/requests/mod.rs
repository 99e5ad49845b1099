//! Requests over time, with faults shaded. Each panel or line is one run, because faults strike at other times under another seed.

mod dots;
mod lines;
mod stack;

use seedbed_sort::ordered::OrderedMap;

use super::scene::Scene;
use super::sheet::Sheet;
use super::{Plot, TIME};
use crate::data::Data;
use crate::failures::Failed;
use crate::requests::{LATENCY, RequestMark, RequestResult, metric_of, shows_requests};
use crate::rows::{Chart, ChartKind, Role, Run};

/// The name of the chart that each report with requests gets.
pub(crate) const UNASKED: &str = "requests-over-time";
/// Latencies that differ by more than this factor get a logarithmic axis.
const LINEAR_SPREAD_MAX: f64 = 20.0;

/// A protocol without clients may have a series with the name of their metrics.
pub(super) fn is_asked(chart: &Chart, data: &Data<'_>) -> bool {
    shows_requests(chart) && data.column(metric_of(chart)).is_some_and(|column| column.role != Role::Series)
}

/// The report's own chart, unless the scenario has one in its place. It shows the run that has most to tell.
pub(crate) fn unasked(data: &Data<'_>) -> Option<Chart> {
    let experiment = data.experiment;
    if experiment.charts.iter().any(|chart| chart.name == UNASKED) {
        return None;
    }
    let marks = by_run(data.requests.marks.iter().filter(|mark| mark.chart.is_empty()), |mark| {
        (mark.point, mark.seed)
    });
    let faults = by_run(experiment.faults.iter(), |fault| (fault.point, fault.seed));
    let failed = |run: &Run| Failed::of_run(data, run).map_or(0.0, Failed::share);
    let has_faults = |run: &Run| faults.contains_key(&id(run));
    // Of equal runs, `max_by` takes the last.
    let runs =
        experiment.runs.iter().rev().filter(|run| marks.get(&id(run)).is_some_and(|it| has_course(it)));
    let run = runs.max_by(|one, other| {
        failed(one).total_cmp(&failed(other)).then(has_faults(one).cmp(&has_faults(other)))
    })?;
    let latencies = marks[&id(run)].iter().map(|mark| mark.latency_ms).filter(|latency| *latency > 0.0);
    let is_chosen = marks.len() > 1 && failed(run) > 0.0;
    let chart = Chart {
        name: UNASKED.into(),
        kind: ChartKind::Scatter,
        title: "Requests over time".into(),
        x: TIME.into(),
        y: LATENCY.into(),
        log_y: latencies.clone().fold(0.0, f64::max)
            > LINEAR_SPREAD_MAX * latencies.fold(f64::INFINITY, f64::min),
        filter: format!("point={}", run.point),
        caption: if is_chosen {
            format!("Of {} points, the one whose first run has the largest share of failures.", marks.len())
        } else {
            String::new()
        },
        ..Chart::default()
    };
    is_asked(&chart, data).then_some(chart)
}

/// One dot shows no course over time, and neither do requests that all succeed at once.
fn has_course(marks: &[&RequestMark]) -> bool {
    marks.len() > 1
        && marks.iter().any(|mark| mark.latency_ms > 0.0 || mark.outcome != RequestResult::Succeeded)
}

pub(super) fn draw(chart: &Chart, data: &Data<'_>, sheet: Sheet) -> Result<Scene, String> {
    // It selects its runs as a timeline does, and measures nothing over all of them.
    let timeline = Chart {
        kind: ChartKind::Timeline,
        y: String::new(),
        y_min: String::new(),
        y_max: String::new(),
        ..chart.clone()
    };
    let plot = Plot { chart, ..Plot::new(&timeline, data, sheet)? };
    if chart.kind == ChartKind::Scatter { dots::draw(&plot) } else { lines::draw(&plot) }
}

type RunId = (u32, u64);

fn id(run: &Run) -> RunId {
    (run.point, run.seed)
}

fn by_run<'e, R>(
    rows: impl Iterator<Item = &'e R>,
    run_of: fn(&R) -> RunId,
) -> OrderedMap<RunId, Vec<&'e R>> {
    let mut runs: OrderedMap<RunId, Vec<&R>> = OrderedMap::new();
    rows.for_each(|row| runs.entry(run_of(row)).or_default().push(row));
    runs
}
