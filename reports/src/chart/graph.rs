//! An overlay as a picture: its nodes and links, and how many nodes have each degree.

mod layout;

use super::axis::{Axis, Zero};
use super::frame::{Frame, Notes, Slot, Swatch, draw_legend, draw_notes, heading};
use super::label::{Label, shorten};
use super::palette::{GREY, WHITE, dashes, ink, marker};
use super::scene::{Align, Point, Scene};
use super::sheet::{COLUMN_MM, Sheet};
use super::{Counts, Drawing, Figure, draw_on_sheets, panels};
use crate::Result;
use crate::rows::{Degree, Link};
use layout::Layout;
use seedbed_sort::ordered::OrderedMap;

/// The nodes of a graph with at most N nodes show their names.
const NAMED_MAX: usize = 30;
const NAME_WIDTH_MAX: f64 = 90.0;
/// The height of a graph on a screen.
const HEIGHT_MAX: f64 = 440.0;
/// Degrees that differ by more than this factor stand on logarithmic axes.
const LINEAR_SPREAD_MAX: u32 = 20;

/// A small graph with a place for each node.
pub(crate) struct Graph<'e> {
    names: Vec<&'e str>,
    neighbours: Vec<Vec<usize>>,
    layout: Layout,
}

impl<'e> Graph<'e> {
    /// The graph with these links, unless it is too large to draw.
    pub(crate) fn new(links: &[&'e Link]) -> Option<Graph<'e>> {
        let (mut names, mut places) = (Vec::new(), OrderedMap::new());
        for name in
            links.iter().flat_map(|link| [&link.node, &link.neighbour]).filter(|name| !name.is_empty())
        {
            places.entry(name.as_str()).or_insert_with(|| {
                names.push(name.as_str());
                names.len() - 1
            });
        }
        if names.is_empty()
            || names.len() > Link::NODES_MAX
            || links.len() > Link::LINKS_MAX + Link::NODES_MAX
        {
            return None;
        }
        let mut neighbours = vec![Vec::new(); names.len()];
        for link in links {
            if let (Some(one), Some(other)) =
                (places.get(link.node.as_str()), places.get(link.neighbour.as_str()))
            {
                neighbours[*one].push(*other);
                neighbours[*other].push(*one);
            }
        }
        let layout = Layout::new(&neighbours);
        Some(Graph { names, neighbours, layout })
    }

    /// Draws it, as files and for a page.
    pub(crate) fn draw(&self, name: &str, title: &str) -> Result<(Drawing, Figure)> {
        draw_on_sheets(name, COLUMN_MM, &|sheet| Ok(self.scene(sheet, title)))
    }

    fn scene(&self, sheet: Sheet, title: &str) -> Scene {
        let mut scene = Scene::on(sheet);
        let top = heading(&mut scene, title);
        let (nodes, look) = (self.names.len(), sheet.tick());
        let names = self.names.iter().filter(|_| nodes <= NAMED_MAX);
        let names: Vec<Label> = names.map(|name| shorten(name, look.size, NAME_WIDTH_MAX)).collect();
        let beside = names.iter().map(|name| name.width(look.size) / 2.0).fold(10.0, f64::max);
        let Layout { points, width, height, .. } = &self.layout;
        let room = (sheet.width - 2.0 * (sheet.margin() + beside)).max(1.0);
        let scale = (room / width).min(room.min(HEIGHT_MAX) / height);
        let corner = ((sheet.width - width * scale) / 2.0, top + 16.0);
        let at: Vec<Point> =
            points.iter().map(|(x, y)| (corner.0 + x * scale, corner.1 + y * scale)).collect();
        let mut links = Vec::new();
        for (node, neighbours) in self.neighbours.iter().enumerate() {
            links
                .extend(neighbours.iter().filter(|other| **other > node).map(|other| [at[node], at[*other]]));
        }
        let count = links.len();
        // Many links are paler, so that they do not become one area.
        scene.strokes(
            links,
            0.8,
            GREY.opacity(if count > 600 {
                0.22
            } else if count > 100 {
                0.45
            } else {
                0.8
            }),
        );
        let mean_degree = (2 * count) as f64 / nodes as f64;
        let usual = (room.min(HEIGHT_MAX) / (nodes as f64).sqrt() / 9.0).clamp(1.8, 4.5);
        for (node, neighbours) in self.neighbours.iter().enumerate() {
            let radius = usual * (neighbours.len() as f64 / mean_degree.max(1.0)).sqrt().clamp(0.75, 2.4);
            scene.disc(at[node], radius + 0.8, WHITE);
            marker(&mut scene, usize::from(!self.layout.is_in_largest[node]), at[node], radius);
            if let Some(name) = names.get(node) {
                scene.label((at[node].0, at[node].1 - radius - 3.0), name, Align::Middle, look);
            }
        }
        let mut legend = Vec::new();
        if self.layout.is_in_largest.contains(&false) {
            legend.extend([
                (Swatch::Dot(0), "largest component".into()),
                (Swatch::Dot(1), "other components".into()),
            ]);
        }
        let below = draw_legend(&mut scene, "", &legend, sheet.margin(), corner.1 + height * scale + 12.0);
        let small = vec![
            format!("Nodes: {nodes}. Links: {count}."),
            "Larger nodes have more neighbours. Distances follow the hops between nodes, not their latency."
                .into(),
        ];
        draw_notes(&mut scene, &Notes { caption: "", small }, below + 4.0);
        scene
    }
}

/// Draws how many nodes have each degree, with a series for each named overlay.
pub(crate) fn degrees(name: &str, overlays: &[(String, Vec<&Degree>)]) -> Result<(Drawing, Figure)> {
    let all = || overlays.iter().flat_map(|(_, rows)| rows);
    let (least, most) = (all().map(|row| row.degree).min(), all().map(|row| row.degree).max());
    let is_log = least.is_some_and(|least| least > 0 && most > Some(least.saturating_mul(LINEAR_SPREAD_MAX)));
    let mut degrees: Vec<f64> = all().map(|row| row.degree.into()).collect();
    degrees.sort_by(f64::total_cmp);
    degrees.dedup();
    let compose = |sheet: Sheet| {
        let mut scene = Scene::on(sheet);
        let top = heading(&mut scene, "Degrees of the nodes");
        let x =
            Axis::over(degrees.iter().copied(), is_log, Zero::IfNear, "degree (neighbours of a node)".into());
        let y = Axis::over(all().map(|row| row.nodes.into()), is_log, Zero::Always, "nodes".into());
        let mut frame = Frame::new(Slot { sheet, top, panel: None }, x.at_levels(&degrees, &[]), y);
        let mut legend = Vec::new();
        for (series, (label, rows)) in overlays.iter().enumerate() {
            let points: Vec<Point> =
                rows.iter().map(|row| frame.point(row.degree.into(), row.nodes.into())).collect();
            // No line crosses a degree that no node has.
            for (pair, ends) in rows.windows(2).zip(points.windows(2)) {
                if pair[0].degree.abs_diff(pair[1].degree) == 1 {
                    frame.scene.line(ends, 1.2, ink(series), dashes(series));
                }
            }
            points.into_iter().for_each(|point| marker(&mut frame.scene, series, point, 3.0));
            legend.extend((overlays.len() > 1).then(|| (Swatch::Dot(series), label.clone())));
        }
        let counts = Counts { mark: "series", runs: vec![1], values: vec![1] };
        let notes = Notes { caption: "", small: vec!["Each series is the overlay of one run.".into()] };
        Ok(panels::finish(scene, vec![frame.finish(legend, counts, Vec::new())], "", &notes))
    };
    draw_on_sheets(name, COLUMN_MM, &compose)
}
