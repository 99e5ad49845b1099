//! What the charts show, for the table of results and for `summary.csv`.

use crate::chart::{Measure, TIME};
use crate::data::Data;
use crate::rows::{Chart, ChartKind, Statistic};
use crate::scale::split_unit;
use crate::summary::{Summary, describe};
use crate::terms::Terms;

/// Whether a chart has one figure for each point. Those over time have none.
pub(crate) fn has_figures(chart: &Chart) -> bool {
    !matches!(chart.kind, ChartKind::Timeline | ChartKind::Gantt) && chart.x != TIME
}

fn is_formula(chart: &Chart, data: &Data<'_>) -> bool {
    data.column(&chart.y).or(data.column(split_unit(&chart.y).0)).is_none()
}

/// Whether the first chart shows the means of this column even if many values are censored, because its reference is a mean.
pub(crate) fn keeps_means(column: &str, data: &Data<'_>) -> bool {
    data.experiment.charts.iter().find(|chart| has_figures(chart)).is_some_and(|chart| {
        let has_reference = !chart.reference.is_empty()
            || data.experiment.references.iter().any(|row| row.chart == chart.name);
        has_reference
            && matches!(chart.kind, ChartKind::Line | ChartKind::Bars)
            && chart.statistic == Statistic::Mean
            && split_unit(&chart.y).0 == column
    })
}

/// What the first chart shows, if the usual column of a metric does not: a formula, or a quantile.
pub(crate) fn own_column<'e>(data: &Data<'e>, terms: &Terms<'_, 'e>) -> Option<Measure<'e>> {
    let chart = data.first_chart.as_ref()?;
    let is_usual = chart.statistic == Statistic::Mean
        || chart.statistic == Statistic::Median && data.takes_median(split_unit(&chart.y).0);
    if is_usual && !is_formula(chart, data) {
        return None;
    }
    // The chart itself reports what is wrong with it.
    let mut measure = Measure::new(&chart.y, false, chart.statistic, data, terms).ok()?;
    let centers: Vec<f64> = data
        .points()
        .values()
        .filter_map(|runs| measure.center_or_bound(&measure.pool(data, terms, runs)))
        .collect();
    measure.rescale(centers);
    Some(measure)
}

/// Each charted formula at each point, under the name of its text.
pub(crate) fn summaries(data: &Data<'_>) -> Vec<Summary> {
    let terms = Terms::new(data);
    let mut rows: Vec<Summary> = Vec::new();
    for chart in data.experiment.charts.iter().filter(|chart| has_figures(chart) && is_formula(chart, data)) {
        if rows.iter().all(|row| row.metric != chart.y)
            && let Ok(measure) = Measure::new(&chart.y, false, chart.statistic, data, &terms)
        {
            rows.extend(data.points().into_iter().map(|(point, runs)| Summary {
                point,
                keys: runs[0].keys.clone(),
                metric: chart.y.clone(),
                unit: measure.unit.name().into(),
                censored: runs.iter().filter(|run| measure.censored(data, &terms, &[run]).is_any()).count(),
                ..describe(&measure.pool(data, &terms, &runs))
            }));
        }
    }
    rows
}
