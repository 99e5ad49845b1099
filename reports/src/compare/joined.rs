//! Several experiments as one, so that their distributions are drawn like the series of any chart.

use seedbed_sort::ordered::OrderedMap;

use super::{Match, Row};
use crate::Experiment;
use crate::chart::with_unit;
use crate::data::Data;
use crate::figures::{plain, probability, ranged};
use crate::formula::Unit;
use crate::rows::{Chart, ChartKind, Column, Role, Run};
use crate::samples::Samples;
use crate::scale::{Scale, split_unit};

/// The maximum number of charts; the rest is in the tables.
pub(super) const CHARTS_MAX: usize = 60;
/// If a value is more than N times the medians, a linear axis would press most of the curves against its end.
const LINEAR_RANGE_MAX: f64 = 20.0;
const TIMES: [&str; 4] = ["ns", "µs", "ms", "s"];
/// The key that tells the sides apart.
const SIDE: &str = "side";

/// The runs of all matches, each match a point, and a chart for each match and sampled metric: or for each other
/// metric, if none is sampled.
pub(super) fn join(
    data: &[Data<'_>],
    keys: &[String],
    matches: &[Match<'_>],
    metrics: &[&Column],
    rows: &[Row],
    labels: &[String],
) -> (Experiment, Samples) {
    let mut samples = Samples::new();
    let drawn = drawn(rows, metrics);
    let is_drawn = |name: &str| drawn.iter().any(|row| row.metric == name);
    let metrics: Vec<&&Column> = metrics.iter().filter(|column| is_drawn(&column.name)).collect();
    let own: Vec<&str> = metrics
        .iter()
        .filter(|column| column.role == Role::Metric)
        .map(|column| column.name.as_str())
        .collect();
    let mut joined = Experiment { columns: vec![key()], ..Experiment::default() };
    joined.columns.extend(metrics.iter().map(|column| (**column).clone()));
    for (side, data) in data.iter().enumerate() {
        // What a run is called in the joined experiment.
        let mut places = OrderedMap::new();
        for (point, at) in matches.iter().enumerate() {
            for (nth, run) in at.runs[side].iter().enumerate() {
                let place = (point as u32, (labels.len() * nth + side) as u64);
                places.insert((run.point, run.seed), place);
                joined.runs.push(Run {
                    point: place.0,
                    seed: place.1,
                    keys: vec![labels[side].clone()],
                    values: own.iter().map(|name| data.value(run, name).clone()).collect(),
                    digest: String::new(),
                    verdict: run.verdict,
                    violated: Vec::new(),
                });
            }
        }
        for (metric, runs) in data.samples.iter().filter(|(metric, _)| is_drawn(metric)) {
            let placed = runs.iter().filter_map(|(run, values)| Some((*places.get(run)?, values.clone())));
            samples.entry(metric.clone()).or_default().extend(placed);
        }
    }
    let is_log = |metric: &str| {
        let charts = data.iter().flat_map(|data| &data.charts);
        let mut of_values =
            charts.filter(|chart| matches!(chart.kind, ChartKind::Cdf | ChartKind::Histogram));
        of_values.any(|chart| split_unit(&chart.y).0 == metric && chart.log_x)
    };
    joined.charts = drawn.iter().map(|row| chart(row, keys, is_log(&row.metric))).collect();
    (joined, samples)
}

/// The rows that have a chart.
fn drawn<'r>(rows: &'r [Row], metrics: &[&Column]) -> Vec<&'r Row> {
    let is_sampled =
        |row: &&Row| metrics.iter().any(|column| column.name == row.metric && column.role == Role::Sample);
    let mut drawn: Vec<&Row> = rows.iter().filter(is_sampled).collect();
    if drawn.is_empty() {
        drawn = rows.iter().filter(|row| !row.is_derived).collect();
    }
    drawn.truncate(CHARTS_MAX);
    drawn
}

fn key() -> Column {
    Column { name: SIDE.into(), role: Role::Key, unit: String::new(), about: "The result folder.".into() }
}

fn chart(row: &Row, keys: &[String], log_x: bool) -> Chart {
    let stem: String =
        row.metric.chars().map(|c| if c.is_ascii_alphanumeric() || c == '_' { c } else { '-' }).collect();
    let levels: Vec<String> =
        keys.iter().zip(&row.keys).map(|(key, level)| format!("{key} {level}")).collect();
    let what = with_unit(&row.metric, "");
    let what = what.strip_suffix(&format!(" {}", row.unit)).unwrap_or(&what);
    let medians = || row.sides.iter().filter_map(|side| side.median);
    let scale = Scale::readable(&Unit::named(&row.unit), medians());
    let is_wide = medians().all(|median| median > 0.0)
        && medians().reduce(f64::max).is_some_and(|median| row.largest > LINEAR_RANGE_MAX * median);
    Chart {
        name: format!("{}-{}", stem.chars().take(80).collect::<String>(), row.place),
        kind: ChartKind::Cdf,
        title: if levels.is_empty() { what.to_owned() } else { format!("{what}: {}", levels.join(", ")) },
        y: if is_wide && TIMES.contains(&scale.to.name()) {
            // Otherwise, the largest value would decide on the unit.
            format!("{} in {}", row.metric, scale.to.name())
        } else {
            row.metric.clone()
        },
        group: SIDE.into(),
        filter: format!("point={}", row.place),
        log_x: log_x || is_wide,
        caption: caption(row, &scale),
        ..Chart::default()
    }
}

/// Where the sides lie, and whether that can be chance.
fn caption(row: &Row, scale: &Scale) -> String {
    let median = |side: &super::Center| {
        let Some(median) = side.median else { return "not reached".into() };
        let figure = ranged(scale.value(median), scale.interval(side.interval));
        format!("{figure} {}", scale.to.name()).trim_end().to_owned()
    };
    let medians: Vec<String> = row.sides.iter().map(median).collect();
    let tested = row.differences.iter().zip('B'..).map(|(found, letter)| {
        let p = found.corrected.map_or_else(String::new, |p| format!(", p {}", probability(p)));
        format!("{letter}: distance {}{p}", plain(found.distance.distance))
    });
    format!("Medians {}. {}.", medians.join(", "), tested.collect::<Vec<_>>().join("; "))
}
