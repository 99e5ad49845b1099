//! Thins the requests of a scatter chart.
//!
//! A sample would lose the rare requests that a reader looks for. So a grid covers the chart, and each cell keeps one request of each
//! kind and outcome. A request without neighbours always stays, and so does the slowest of each column.

use seedbed_sort::ColdSort;

use super::{RequestMark, RequestResult, TimedRequest, window};
use crate::rows::Chart;

/// The maximum number of marks of successful requests, and of all others.
pub(super) const MARKS_MAX: usize = 1_500;
/// The finest grid, whose cells are smaller than a mark.
const COLUMNS: usize = 256;
const ROWS: usize = 64;
/// Further kinds share their cells.
const KINDS_MAX: usize = 32;
const OTHER_KINDS: &str = "others";

/// Some requests that lie close together.
#[derive(Clone, Copy)]
struct Mark<'r> {
    /// Any of them. If each cell showed its slowest, the rows of the grid would look like modes of the latency.
    shown: &'r TimedRequest,
    slowest: &'r TimedRequest,
    kind: &'static str,
    requests: u32,
}

/// The rows of a chart, in the order of time.
pub(super) fn of(requests: &[TimedRequest], chart: &Chart) -> Vec<RequestMark> {
    let window = window(chart);
    let mut marks = Vec::new();
    // Successes are thinned apart, so that no number of them costs a failure its mark.
    for is_success in [true, false] {
        let is_meant = |it: &&TimedRequest| {
            (it.result == RequestResult::Succeeded) == is_success && window.contains(&it.t_s)
        };
        let all = requests.iter().filter(is_meant).map(|shown| Mark {
            shown,
            slowest: shown,
            kind: shown.kind,
            requests: 1,
        });
        marks.extend(thinned(all, chart.log_y));
    }
    marks.cold_sort_by(|one, other| one.shown.t_s.total_cmp(&other.shown.t_s));
    let row = |Mark { shown, kind, requests, .. }| RequestMark {
        point: 0,
        seed: 0,
        chart: chart.name.clone(),
        kind: kind.into(),
        outcome: shown.result,
        t_s: shown.t_s,
        latency_ms: shown.latency_ms,
        requests,
    };
    marks.into_iter().map(row).collect()
}

fn thinned<'r>(all: impl Iterator<Item = Mark<'r>> + Clone, is_log: bool) -> Vec<Mark<'r>> {
    if all.clone().nth(MARKS_MAX).is_none() {
        return all.collect();
    }
    let mut grid = Grid { time: Scale::new(COLUMNS), height: Scale::new(ROWS), is_log };
    for mark in all.clone() {
        grid.time.include(mark.slowest.t_s);
        if let Some(height) = grid.height_of(mark.slowest) {
            grid.height.include(height);
        }
    }
    let mut marks = grid.merge(all);
    while marks.len() > MARKS_MAX {
        let is_wide = grid.time.cells * ROWS >= grid.height.cells * COLUMNS;
        let finer = if is_wide { &mut grid.time } else { &mut grid.height };
        assert!(finer.cells > 1, "a few cells for each kind and outcome are within the limit");
        finer.cells /= 2;
        marks = grid.merge(marks.into_iter());
    }
    marks
}

/// An arbitrary but repeatable rank, by Fibonacci hashing.
fn lot(request: &TimedRequest) -> u64 {
    const GOLDEN_RATIO: u64 = 0x9E37_79B9_7F4A_7C15;
    request.t_s.to_bits().wrapping_mul(GOLDEN_RATIO)
}

struct Grid {
    time: Scale,
    height: Scale,
    is_log: bool,
}

/// The cells of one kind and outcome.
struct Layer<'r> {
    kind: &'static str,
    result: RequestResult,
    cells: Vec<Option<Mark<'r>>>,
}

impl Grid {
    /// `None` for a latency of zero, which has a row of its own.
    fn height_of(&self, request: &TimedRequest) -> Option<f64> {
        let latency = request.latency_ms;
        // The bits of a float grow nearly as its logarithm does, and cost nothing.
        (latency > 0.0).then(|| if self.is_log { latency.to_bits() as f64 } else { latency })
    }

    fn merge<'r>(&self, marks: impl Iterator<Item = Mark<'r>>) -> Vec<Mark<'r>> {
        let mut layers: Vec<Layer<'r>> = Vec::new();
        for mark in marks {
            let request = mark.slowest;
            let layer = self.layer(&mut layers, mark.kind, request.result);
            let row = self.height_of(request).map_or(0, |height| 1 + self.height.cell(height));
            let cell = &mut layer.cells[self.time.cell(request.t_s) * (1 + self.height.cells) + row];
            let kept = cell.get_or_insert(Mark { kind: layer.kind, requests: 0, ..mark });
            kept.requests = kept.requests.saturating_add(mark.requests);
            if request.latency_ms > kept.slowest.latency_ms {
                kept.slowest = request;
            }
            if lot(mark.shown) < lot(kept.shown) {
                kept.shown = mark.shown;
            }
        }
        let columns = layers.iter_mut().flat_map(|layer| layer.cells.chunks_mut(1 + self.height.cells));
        for highest in columns.filter_map(|column| column.iter_mut().flatten().next_back()) {
            highest.shown = highest.slowest;
        }
        layers.into_iter().flat_map(|layer| layer.cells).flatten().collect()
    }

    fn layer<'l, 'r>(
        &self,
        layers: &'l mut Vec<Layer<'r>>,
        kind: &'static str,
        result: RequestResult,
    ) -> &'l mut Layer<'r> {
        match layers.iter().position(|layer| layer.result == result && layer.kind == kind) {
            Some(known) => &mut layers[known],
            None if layers.len() >= KINDS_MAX && kind != OTHER_KINDS => {
                self.layer(layers, OTHER_KINDS, result)
            }
            None => {
                layers.push(Layer {
                    kind,
                    result,
                    cells: vec![None; self.time.cells * (1 + self.height.cells)],
                });
                layers.last_mut().expect("a layer was just added")
            }
        }
    }
}

/// Divides the range of some values into equal cells.
struct Scale {
    least: f64,
    most: f64,
    cells: usize,
}

impl Scale {
    fn new(cells: usize) -> Self {
        Self { least: f64::INFINITY, most: f64::NEG_INFINITY, cells }
    }

    fn include(&mut self, value: f64) {
        self.least = self.least.min(value);
        self.most = self.most.max(value);
    }

    fn cell(&self, value: f64) -> usize {
        // If all values are equal, the share is NaN, which becomes 0.
        let share = (value - self.least) / (self.most - self.least);
        ((share * self.cells as f64) as usize).min(self.cells - 1)
    }
}
