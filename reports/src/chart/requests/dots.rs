//! A mark for each request, as in Jepsen's latency plots: its shape is the kind, and its colour the outcome.

use std::cmp::Reverse;

use seedbed_sort::ColdSort;
use seedbed_sort::ordered::OrderedMap;

use super::stack::{Panel, Stack, Vertical, limit, note_on_zeros};
use super::{by_run, id};
use crate::chart::frame::Swatch;
use crate::chart::palette::{FAILURE, GREY, SHAPES, SUCCESS, TIMEOUT, shape};
use crate::chart::scene::{Ink, Scene};
use crate::chart::timeline::plot_heading;
use crate::chart::{Plot, grouped};
use crate::formula::Unit;
use crate::requests::{RequestMark, RequestResult, window};

const RADIUS: f64 = 2.3;
const RADIUS_ON_NARROW_SHEET: f64 = 1.4;
/// How many times as large a mark may be if it stands for many requests.
const GROWTH_MAX: f64 = 4.0;

pub(super) fn draw(plot: &Plot<'_, '_>) -> Result<Scene, String> {
    let Plot { chart, data, .. } = plot;
    // A chart that was added after the runs takes the marks of the whole run.
    let has_own = data.requests.marks.iter().any(|mark| mark.chart == chart.name);
    let name = if has_own { chart.name.as_str() } else { "" };
    let rows =
        data.requests.marks.iter().filter(|mark| mark.chart == name && window(chart).contains(&mark.t_s));
    let mut marks = by_run(rows, |mark| (mark.point, mark.seed));
    // Failures lie on top.
    marks.values_mut().for_each(|marks| marks.cold_sort_by_key(|mark| mark.outcome));
    let cells = data.by_keys(&[&chart.panels, &chart.group], &plot.selected).into_iter();
    let runs = cells.filter_map(|runs| runs.into_iter().find(|run| marks.contains_key(&id(run))));
    let mut panels: Vec<Panel<'_>> =
        runs.map(|run| Panel { heading: plot_heading(plot, run), runs: vec![run] }).collect();
    let left_out = limit(&mut panels);
    let shown: Vec<&RequestMark> =
        panels.iter().flat_map(|panel| &marks[&id(panel.runs[0])]).copied().collect();
    let latencies: Vec<f64> = shown.iter().map(|mark| mark.latency_ms).collect();
    let kinds = Kinds::of(&shown);
    let stack = Stack {
        panels,
        end_s: shown.iter().map(|mark| mark.t_s + mark.latency_ms / 1000.0).fold(0.0, f64::max),
        y: Vertical::new(plot, "latency", &Unit::named("ms"), &latencies)?,
        legend: kinds.legend(&shown),
        notes: [note(&shown)].into_iter().chain(note_on_zeros(plot, &latencies)).chain(left_out).collect(),
    };
    let radius = if plot.sheet.is_narrow() { RADIUS_ON_NARROW_SHEET } else { RADIUS };
    let most = f64::from(shown.iter().map(|mark| mark.requests).max().unwrap_or(1)).max(GROWTH_MAX);
    Ok(stack.draw(plot, &|canvas, run| {
        for mark in &marks[&id(run)] {
            let at = canvas.point(mark.t_s, mark.latency_ms);
            let area = 1.0 + (GROWTH_MAX - 1.0) * f64::from(mark.requests.saturating_sub(1)) / (most - 1.0);
            shape(&mut canvas.frame.scene, kinds.shape(mark), ink(mark.outcome), at, radius * area.sqrt());
        }
    }))
}

fn note(marks: &[&RequestMark]) -> String {
    let requests: u64 = marks.iter().map(|mark| u64::from(mark.requests)).sum();
    if requests == marks.len() as u64 {
        return "Each mark is a request: when it was sent, and how long its client waited.".into();
    }
    format!(
        "{} marks stand for {} requests, at the times when they were sent. Close neighbours of the same kind and outcome \
         share a mark, which grows with their number. Outliers and failures remain.",
        grouped(&marks.len().to_string()),
        grouped(&requests.to_string())
    )
}

/// The name of each shape. If there are more kinds than shapes, the rarest share the last one.
struct Kinds<'e>(Vec<&'e str>);

impl<'e> Kinds<'e> {
    fn of(marks: &[&'e RequestMark]) -> Self {
        let counts = counted(marks, |mark| mark.kind.as_str());
        let mut kinds: Vec<&str> = counts.keys().copied().collect();
        if kinds.len() > SHAPES {
            kinds.cold_sort_by_key(|kind| Reverse(counts[kind]));
            kinds.truncate(SHAPES - 1);
            kinds.push("other kinds");
        }
        Self(kinds)
    }

    fn shape(&self, mark: &RequestMark) -> usize {
        self.0.iter().position(|kind| *kind == mark.kind).unwrap_or(SHAPES - 1)
    }

    fn legend(&self, marks: &[&'e RequestMark]) -> Vec<(Swatch, String)> {
        let entry = |((shape, outcome), count): ((usize, RequestResult), u64)| {
            let text = format!("{}: {} {}", self.0[shape], grouped(&count.to_string()), word(outcome));
            (Swatch::Shape(shape, ink(outcome)), text)
        };
        counted(marks, |mark| (self.shape(mark), mark.outcome)).into_iter().map(entry).collect()
    }
}

/// The number of requests with each key.
fn counted<'e, K: Ord + Clone>(
    marks: &[&'e RequestMark],
    key: impl Fn(&'e RequestMark) -> K,
) -> OrderedMap<K, u64> {
    let mut counts = OrderedMap::new();
    marks.iter().for_each(|mark| *counts.entry(key(mark)).or_default() += u64::from(mark.requests));
    counts
}

fn ink(outcome: RequestResult) -> Ink {
    match outcome {
        RequestResult::Succeeded => SUCCESS,
        RequestResult::Open => GREY,
        RequestResult::TimedOut => TIMEOUT,
        RequestResult::Failed => FAILURE,
    }
}

fn word(outcome: RequestResult) -> &'static str {
    match outcome {
        RequestResult::Succeeded => "succeeded",
        RequestResult::Open => "still open",
        RequestResult::TimedOut => "timed out",
        RequestResult::Failed => "failed",
    }
}
