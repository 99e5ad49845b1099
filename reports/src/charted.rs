//! What the charts show, for the table of results and for `summary.csv`.

use crate::chart::{Measure, TIME};
use crate::data::Data;
use crate::headlines::{HEADLINES_MAX, Medium, is_only_charted};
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
    data.charts.iter().find(|chart| has_figures(chart)).is_some_and(|chart| {
        let has_reference = !chart.reference.is_empty()
            || data.experiment.references.iter().any(|row| row.chart == chart.name);
        has_reference
            && matches!(chart.kind, ChartKind::Line | ChartKind::Bars)
            && chart.statistic == Statistic::Mean
            && split_unit(&chart.y).0 == column
    })
}

/// Whether a chart shows what the usual column of a metric does not: a formula, or a quantile.
pub(crate) fn needs_own_column(chart: &Chart, data: &Data<'_>) -> bool {
    let is_usual = chart.statistic == Statistic::Mean
        || chart.statistic == Statistic::Median && data.takes_median(split_unit(&chart.y).0);
    !is_usual || is_formula(chart, data)
}

/// Those columns: of all charts if the table has nothing else, and otherwise of the first one.
pub(crate) fn own_columns<'e>(data: &Data<'e>, terms: &Terms<'_, 'e>, medium: Medium) -> Vec<Measure<'e>> {
    let charts = if is_only_charted(data, medium) { &data.charts[..] } else { data.first_chart.as_slice() };
    let mut measures: Vec<Measure<'e>> = Vec::new();
    for chart in charts.iter().filter(|chart| has_figures(chart) && needs_own_column(chart, data)) {
        // The chart itself reports what is wrong with it.
        let Ok(mut measure) = Measure::new(&chart.y, false, chart.statistic, data, terms) else { continue };
        if measures.len() < HEADLINES_MAX && measures.iter().all(|known| known.name() != measure.name()) {
            let center = |runs: &Vec<_>| measure.center_or_bound(&measure.pool(data, terms, runs));
            let centers: Vec<f64> = data.points().values().filter_map(center).collect();
            measure.rescale(centers);
            measures.push(measure);
        }
    }
    measures
}

/// Each charted formula at each point, under the name of its text.
pub(crate) fn summaries(data: &Data<'_>) -> Vec<Summary> {
    let terms = Terms::new(data);
    let mut rows: Vec<Summary> = Vec::new();
    for chart in data.charts.iter().filter(|chart| has_figures(chart) && is_formula(chart, data)) {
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
