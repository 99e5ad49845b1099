//! The latency of requests, or the rate of successes or failures, as steps over time.

use super::stack::{Canvas, Panel, Stack, Vertical, faults_of, limit, note_on_zeros};
use super::{by_run, id};
use crate::censored::MARK;
use crate::chart::frame::Swatch;
use crate::chart::line::legend;
use crate::chart::palette::{SERIES_MAX, dashes, ink};
use crate::chart::scene::{Align, Point, Scene, Type};
use crate::chart::{Measure, Plot, time};
use crate::formula::Unit;
use crate::requests::{LATENCY, RequestStep, metric_of};
use crate::rows::{Role, Run};

pub(super) fn draw<'e>(plot: &Plot<'_, 'e>) -> Result<Scene, String> {
    let Plot { chart, data, .. } = plot;
    let metric = metric_of(chart);
    // Somebody may have edited the chart since the runs have computed its steps.
    let fits = |step: &&RequestStep| {
        step.chart == chart.name && step.metric == metric && step.statistic == chart.statistic
    };
    let rows = data.requests.steps.iter().filter(fits).filter(|step| plot.is_seen(step.from_s, step.to_s));
    let steps = by_run(rows, |step| (step.point, step.seed));
    let panel = |(_, runs): (&str, Vec<&'e Run>)| {
        let groups = plot.groups_of(&runs).into_iter();
        let runs: Vec<&Run> = groups
            .filter_map(|group| group.runs.into_iter().find(|run| steps.contains_key(&id(run))))
            .collect();
        Some(Panel { heading: heading(plot, &runs)?, runs })
    };
    let mut panels: Vec<Panel<'_>> =
        data.by_key(&chart.panels, &plot.selected).into_iter().filter_map(panel).collect();
    let left_out = limit(&mut panels);
    let shown: Vec<&RequestStep> =
        panels.iter().flat_map(|panel| &panel.runs).flat_map(|run| &steps[&id(run)]).copied().collect();
    let values: Vec<f64> = shown.iter().map(|step| height(step)).collect();
    let y = if metric == LATENCY {
        let mut measure = Measure::named("latency");
        measure.statistic = chart.statistic;
        Vertical::new(plot, &measure.name(), &Unit::named("ms"), &values)?
    } else {
        Vertical::new(plot, metric, &Unit::named("per second"), &values)?
    };
    let stack = Stack {
        end_s: shown.iter().map(|step| step.to_s).fold(0.0, f64::max),
        y,
        legend: legend(plot, &plot.groups(), Swatch::Bare),
        notes: notes(plot, &panels, &shown)
            .into_iter()
            .chain(note_on_zeros(plot, &values))
            .chain(left_out)
            .collect(),
        panels,
    };
    Ok(stack.draw(plot, &|canvas, run| {
        draw_line(canvas, &steps[&id(run)], data.place(&chart.group, data.key(run, &chart.group)));
    }))
}

fn height(step: &RequestStep) -> f64 {
    if step.metric == LATENCY { step.value } else { step.value / (step.to_s - step.from_s) }
}

fn draw_line(canvas: &mut Canvas, steps: &[&RequestStep], series: usize) {
    // An interval without a latency is a gap.
    for piece in steps.chunk_by(|step, next| step.to_s == next.from_s) {
        let ends = |step: &&RequestStep| [step.from_s, step.to_s].map(|at| canvas.point(at, height(step)));
        let points: Vec<Point> = piece.iter().flat_map(ends).collect();
        canvas.frame.scene.line(&points, 1.8, ink(series), dashes(series));
    }
    let look = Type { ink: ink(series), ..canvas.frame.scene.sheet.tick() };
    for step in steps.iter().filter(|step| step.marked) {
        let at = canvas.point(f64::midpoint(step.from_s, step.to_s), height(step));
        canvas.frame.scene.text(at, MARK, Align::Middle, look);
    }
}

/// What the runs of a panel have in common. `None` without a run.
fn heading<'e>(plot: &Plot<'_, 'e>, runs: &[&'e Run]) -> Option<String> {
    let first = runs.first()?;
    let varying = plot.data.varying(runs);
    let keys = plot.data.experiment.columns_of(&[Role::Key]).zip(&first.keys);
    let shared = keys
        .filter(|(key, _)| !varying.contains(&key.name.as_str()))
        .map(|(key, value)| format!("{} {value}", key.name));
    Some(shared.chain([format!("seed {}", first.seed)]).collect::<Vec<_>>().join(", "))
}

fn notes(plot: &Plot<'_, '_>, panels: &[Panel<'_>], steps: &[&RequestStep]) -> Vec<String> {
    let width = steps.iter().map(|step| step.to_s - step.from_s).fold(0.0, f64::max);
    let width = time::Unit::of(width).written(width);
    let meaning = match (metric_of(plot.chart), plot.chart.statistic.share()) {
        (LATENCY, None) => "is the mean of the requests that were sent",
        (LATENCY, Some(_)) => "describes the requests that were sent",
        _ => "counts the requests that ended",
    };
    let mut notes = vec![format!("Each line is one run. A step of up to {width} {meaning} in it.")];
    if steps.iter().any(|step| step.marked) {
        notes.push(format!("{MARK} Some of them failed or got no reply, so the value may be too low."));
    }
    let faults = |run: &Run| {
        faults_of(plot, run)
            .iter()
            .map(|fault| (&fault.kind, &fault.target, fault.from_s..fault.to_s))
            .collect::<Vec<_>>()
    };
    if panels.iter().flat_map(|panel| panel.runs.windows(2)).any(|pair| faults(pair[0]) != faults(pair[1])) {
        notes.push("The runs have different faults, and those of all lines are shown.".into());
    }
    let series = plot.data.by_key(&plot.chart.group, &plot.selected).len();
    if series > SERIES_MAX {
        notes.push(format!("The first {SERIES_MAX} of {series} series are shown."));
    }
    notes
}
