//! The part of a report about the overlay: its degrees, components and diameter, and pictures of small graphs.

use seedbed_sort::ordered::OrderedMap;

use crate::Result;
use crate::chart::{self, Drawing, Figure, Graph};
use crate::data::Data;
use crate::figures::plain;
use crate::grid::{Cell, Grid};
use crate::rows::{Degree, Link, Run};

/// The metrics that describe an overlay, with the headings of their columns.
const METRICS: [(&str, &str); 5] = [
    ("overlay_degree_min", "minimum degree"),
    ("overlay_degree_mean", "mean degree"),
    ("overlay_degree_max", "maximum degree"),
    ("overlay_components", "components"),
    ("overlay_largest_component", "nodes of the largest"),
];
const DIAMETER: &str = "overlay_diameter";
const DIAMETER_BOUND: &str = "overlay_diameter_at_least";
const DEGREES_CHART: &str = "overlay-degrees";

/// The names that the charts of overlays can have.
pub(crate) fn chart_names() -> impl Iterator<Item = String> {
    (0..Degree::OVERLAYS_MAX).map(graph_name).chain([DEGREES_CHART.to_owned()])
}

fn graph_name(nth: usize) -> String {
    format!("overlay-graph-{}", nth + 1)
}

/// The figures of the overlays, if the runs have any. Points whose overlays do not differ share a row.
pub(crate) fn table(data: &Data<'_>) -> Option<Grid> {
    let runs = with_overlay(data);
    let keys = keys(data, &runs);
    let row = |runs: &Vec<&Run>| {
        let labels = keys.iter().map(|key| data.key(runs[0], key).to_owned());
        labels.chain(figures(data, runs)).map(Cell::from).collect()
    };
    let mut note = String::from(
        "Where runs differ, a cell has their mean and their range. The diameter is the most hops on a shortest path within \
         a component.",
    );
    if !data.pool(DIAMETER_BOUND, &runs).is_empty() {
        note += " Above 10,000 nodes it is not computed: \"at least\" marks a lower bound.";
    }
    let headings = keys.iter().copied().chain(METRICS.map(|(_, heading)| heading)).chain(["diameter"]);
    (!runs.is_empty()).then(|| Grid {
        title: "Degrees, components and diameter".into(),
        header: headings.map(str::to_owned).collect(),
        rows: data.by_keys(&keys, &runs).iter().map(row).collect(),
        note,
        keys: keys.len(),
    })
}

fn with_overlay<'e>(data: &Data<'e>) -> Vec<&'e Run> {
    let has_overlay = |run: &&'e Run| !data.means(METRICS[0].0, &[run]).is_empty();
    data.experiment.runs.iter().filter(has_overlay).collect()
}

/// The keys on which the figures of the overlay depend.
fn keys<'e>(data: &Data<'e>, runs: &[&'e Run]) -> Vec<&'e str> {
    let all = data.varying(runs);
    let mut keys = all.clone();
    for key in &all {
        let others: Vec<&str> = keys.iter().copied().filter(|other| other != key).collect();
        let is_uniform = |runs: &Vec<&'e Run>| {
            let points: Vec<Vec<String>> =
                data.by_keys(&all, runs).iter().map(|runs| figures(data, runs)).collect();
            points.iter().all(|point| *point == points[0])
        };
        if data.by_keys(&others, runs).iter().all(is_uniform) {
            keys = others;
        }
    }
    keys
}

/// The cells of a row, after its keys.
fn figures<'e>(data: &Data<'e>, runs: &[&'e Run]) -> Vec<String> {
    let figure = |metric: &str| {
        let pool = data.pool(metric, runs);
        let (least, most) = (*pool.ascending().first()?, *pool.ascending().last()?);
        match least == most {
            true => Some(plain(least)),
            false => Some(format!("{} ({}–{})", plain(pool.mean()?), plain(least), plain(most))),
        }
    };
    let diameter = figure(DIAMETER).or_else(|| Some(format!("at least {}", figure(DIAMETER_BOUND)?)));
    let cells = METRICS.map(|(metric, _)| figure(metric)).into_iter().chain([diameter]);
    cells.map(|cell| cell.unwrap_or_else(|| "–".into())).collect()
}

/// Draws each small graph that the experiment has, and the degrees of all. A chart of the scenario keeps its name.
pub(crate) fn charts(data: &Data<'_>) -> Result<Vec<(Drawing, Figure)>> {
    let experiment = data.experiment;
    let mut links: OrderedMap<(u32, u64), Vec<&Link>> = OrderedMap::new();
    experiment.links.iter().for_each(|link| links.entry((link.point, link.seed)).or_default().push(link));
    let mut degrees: OrderedMap<(u32, u64), Vec<&Degree>> = OrderedMap::new();
    experiment.degrees.iter().for_each(|row| degrees.entry((row.point, row.seed)).or_default().push(row));
    let keys = keys(data, &with_overlay(data));
    let label = |id: (u32, u64)| {
        let run = experiment.runs.iter().find(|run| (run.point, run.seed) == id);
        let values =
            run.into_iter().flat_map(|run| keys.iter().map(|key| chart::named(key, data.key(run, key))));
        values.chain([format!("seed {}", id.1)]).collect::<Vec<_>>().join(", ")
    };
    let free = |mut name: String| {
        while experiment.charts.iter().any(|chart| chart.name == name) {
            name.push('_');
        }
        name
    };
    let mut charts = Vec::new();
    for (nth, (id, links)) in links.iter().take(Degree::OVERLAYS_MAX).enumerate() {
        if let Some(graph) = Graph::new(links) {
            charts.push(graph.draw(&free(graph_name(nth)), &format!("The overlay: {}", label(*id)))?);
        }
    }
    let degrees: Vec<_> =
        degrees.into_iter().take(Degree::OVERLAYS_MAX).map(|(id, rows)| (label(id), rows)).collect();
    if !degrees.is_empty() {
        charts.push(chart::degrees(&free(DEGREES_CHART.into()), &degrees)?);
    }
    Ok(charts)
}
