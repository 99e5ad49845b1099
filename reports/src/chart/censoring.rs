//! The marks at points, bars and boxes that rest on censored values.

use super::frame::Frame;
use super::scene::{Align, Point};
use super::{Measure, Plot};
use crate::censored::{self, MARK};
use crate::rows::Run;
use crate::stats::Pool;

/// The space between the middle of a point and its mark.
const GAP: f64 = 4.0;

/// How censored values affect what a chart shows at one place.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Censoring {
    None,
    /// There are some, or much work is unfinished. The statistic exists.
    Partial,
    /// They leave the statistic open, so the chart shows its lower bound.
    LowerBound,
}

impl Censoring {
    /// At the place of these runs, whose values are in `pool`.
    pub(super) fn of<'e>(
        plot: &Plot<'_, 'e>,
        measure: &Measure<'e>,
        runs: &[&'e Run],
        pool: &Pool,
    ) -> Censoring {
        let mut measures = plot.along.iter().chain([measure]);
        if !pool.unfinished().is_empty() && plot.measure.center(pool).is_none() {
            Censoring::LowerBound
        } else if measures.any(|measure| is_marked(plot, measure, runs)) {
            Censoring::Partial
        } else {
            Censoring::None
        }
    }

    /// The room that marks need above a frame, because a point may lie on its upper edge.
    pub(super) fn room_above<'e>(plot: &Plot<'_, 'e>) -> f64 {
        let is_censored = |measure: &Measure<'e>| is_marked(plot, measure, &plot.selected);
        let has_marks = !plot.has_rows && plot.along.iter().chain(plot.measures()).any(is_censored);
        if has_marks { plot.sheet.tick().size } else { 0.0 }
    }

    /// A figure with its mark.
    pub(super) fn marked(self, figure: String) -> String {
        match self {
            Censoring::None => figure,
            Censoring::Partial => figure + MARK,
            Censoring::LowerBound => censored::at_least(&figure) + MARK,
        }
    }

    /// Draws the mark alone, above a point and to its left.
    pub(super) fn draw(self, frame: &mut Frame, (x, y): Point) {
        if self != Censoring::None {
            let look = frame.scene.sheet.tick();
            frame.scene.text((x - GAP, y - GAP), &self.marked(String::new()), Align::Right, look);
        }
    }
}

fn is_marked<'e>(plot: &Plot<'_, 'e>, measure: &Measure<'e>, runs: &[&'e Run]) -> bool {
    measure.censored(plot.data, &plot.terms, runs).is_marked()
        || crate::unfinished::note(&measure.metrics(), plot.data, runs).is_some()
}
