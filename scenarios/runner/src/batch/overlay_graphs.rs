//! The tables for drawing an experiment's overlays: the node degrees in one run of each overlay, and the links of small ones.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{NodeId, Overlay};
use seedbed_reports as reports;

use crate::experiment::Experiment;
use crate::scenario::Cluster;

/// The maximum nodes of an overlay in a report. Each is generated again for the report, which would take seconds for a larger one.
const REPORTED_OVERLAY_NODES_MAX: u32 = 100_000;

/// Adds degree and link rows for each distinct overlay, as generated for its first run.
pub(crate) fn add_overlay_rows(experiment: &Experiment, tables: &mut reports::Experiment) {
    let mut seen = OrderedSet::new();
    for runs in tables.runs.chunk_by(|one, other| one.point == other.point) {
        let (run, point) = (&runs[0], &experiment.points[runs[0].point as usize]);
        let (Some(spec), cluster) = (&point.scenario.overlay, &point.scenario.cluster) else { continue };
        let is_wanted =
            cluster.nodes <= REPORTED_OVERLAY_NODES_MAX && seen.len() < reports::Degree::OVERLAYS_MAX;
        if !is_wanted || !seen.insert(format!("{} {:?}", cluster.nodes, spec.value)) {
            continue;
        }
        if let Some(overlay) = point.ready.overlay(run.seed) {
            tables.degrees.extend(degree_rows(&overlay, run));
            tables.links.extend(link_rows(&overlay, cluster, run));
        }
    }
}

fn degree_rows(overlay: &Overlay, run: &reports::Run) -> Vec<reports::Degree> {
    let mut counts: OrderedMap<u32, u32> = OrderedMap::new();
    for node in (0..overlay.nodes()).map(NodeId) {
        *counts.entry(overlay.neighbours(node).len() as u32).or_default() += 1;
    }
    let row = |(degree, nodes)| reports::Degree { point: run.point, seed: run.seed, degree, nodes };
    counts.into_iter().map(row).collect()
}

/// One row for each link, and for each isolated node. An overlay that is too large to draw has no rows.
fn link_rows(overlay: &Overlay, cluster: &Cluster, run: &reports::Run) -> Vec<reports::Link> {
    if overlay.nodes() as usize > reports::Link::NODES_MAX || overlay.links() > reports::Link::LINKS_MAX {
        return Vec::new();
    }
    let mut links = Vec::new();
    for node in (0..overlay.nodes()).map(NodeId) {
        let neighbours = overlay.neighbours(node);
        let later = neighbours.iter().filter(|other| **other > node).map(|other| cluster.name(*other));
        let link = |neighbour| reports::Link {
            point: run.point,
            seed: run.seed,
            node: cluster.name(node),
            neighbour,
        };
        links.extend(later.chain(neighbours.is_empty().then(String::new)).map(link));
    }
    links
}
