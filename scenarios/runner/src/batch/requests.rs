//! Decides which runs keep their requests for charts over time.

use seedbed_reports::requests::shows_requests;
use serde::{Deserialize, Deserializer};

use super::Job;
use crate::common::monitor::RequestDetail;
use crate::experiment::{Experiment, Point};
use crate::scenario::ChartSpec;

/// The maximum number of sweep points in the report's default request chart. The charted points are spread evenly over the sweep.
const CHARTED_POINTS_MAX: usize = 64;

/// How much a run must record about its requests. Like timelines, request charts show only the first run of a point.
pub(super) fn request_detail(experiment: &Experiment, job: Job) -> RequestDetail {
    let is_charted = job.seed == experiment.seeds.start
        && (job.point.is_multiple_of(experiment.points.len().div_ceil(CHARTED_POINTS_MAX))
            || experiment
                .scenario()
                .chart
                .iter()
                .any(|chart| is_shown_in_chart(chart, &experiment.points, job.point)));
    if is_charted { RequestDetail::Charts } else { RequestDetail::Reasons }
}

/// Whether a chart of requests shows this sweep point. Each line of each panel shows only the first point that belongs to it.
fn is_shown_in_chart(chart: &ChartSpec, points: &[Point], point: usize) -> bool {
    let separates = |axis: &String| chart.group.iter().chain(&chart.panels).any(|name| name.value == *axis);
    let shares_place = |other: &Point| {
        let mut labels = points[point].labels.iter().filter(|(axis, _)| separates(axis));
        chart.selects(&other.labels) && labels.all(|label| other.labels.contains(label))
    };
    shows_requests(&chart.chart()) && points.iter().position(shares_place) == Some(point)
}

/// Deserialises a trailing field, or returns its default: in the journal of an earlier release, a record ends before that field.
pub(super) fn deserialize_trailing_field<'de, D: Deserializer<'de>, T: Default + Deserialize<'de>>(
    from: D,
) -> Result<T, D::Error> {
    Ok(T::deserialize(from).unwrap_or_default())
}
