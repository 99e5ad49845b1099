//! Places for the nodes of a graph, such that distances in the plane follow the hops between them.
//!
//! Classical scaling gives the first places, and stress majorization improves them (Gansner, Koren and North, "Graph
//! drawing by stress majorization"). Nothing is drawn at random, so the same graph has the same picture.

use crate::chart::scene::Point;
use std::collections::VecDeque;

const SCALING_ROUNDS: usize = 60;
const STRESS_ROUNDS: usize = 80;
/// The angle between two seeds of a sunflower, which spreads any number of points evenly.
const GOLDEN_ANGLE: f64 = 2.399_963_229_728_653;
/// Nodes with the same neighbours begin N hops apart, because nothing would part them otherwise.
const NUDGE: f64 = 0.05;
/// Nodes of different components are placed as if this share of the diameter, and one more hop, lay between them.
const APART: f64 = 0.7;

/// The places of the nodes, in hops from the upper left corner.
pub(super) struct Layout {
    pub(super) points: Vec<Point>,
    pub(super) width: f64,
    pub(super) height: f64,
    /// For each node, whether it is in the largest component.
    pub(super) is_in_largest: Vec<bool>,
}

impl Layout {
    pub(super) fn new(neighbours: &[Vec<usize>]) -> Layout {
        let hops: Vec<Vec<Option<u32>>> =
            (0..neighbours.len()).map(|node| hops_from(node, neighbours)).collect();
        let largest = hops.iter().rev().max_by_key(|hops| hops.iter().flatten().count());
        let is_in_largest = largest.into_iter().flatten().map(Option::is_some).collect();
        let diameter = hops.iter().flatten().flatten().max().copied().unwrap_or(0);
        let apart = APART * f64::from(diameter) + 1.0;
        let distances: Vec<Vec<f64>> =
            hops.iter().map(|row| row.iter().map(|hops| hops.map_or(apart, f64::from)).collect()).collect();
        let mut points = scaled(&distances);
        for _ in 0..STRESS_ROUNDS {
            relax(&mut points, &distances);
        }
        let xs = extent(points.iter().map(|point| point.0));
        let ys = extent(points.iter().map(|point| point.1));
        let points = points.iter().map(|(x, y)| (x - xs.start, y - ys.start)).collect();
        Layout {
            points,
            width: (xs.end - xs.start).max(NUDGE),
            height: (ys.end - ys.start).max(NUDGE),
            is_in_largest,
        }
    }
}

fn extent(values: impl Iterator<Item = f64> + Clone) -> std::ops::Range<f64> {
    values.clone().fold(f64::MAX, f64::min)..values.fold(f64::MIN, f64::max)
}

/// The hops from a node to each other one, by breadth-first search.
fn hops_from(start: usize, neighbours: &[Vec<usize>]) -> Vec<Option<u32>> {
    let mut hops = vec![None; neighbours.len()];
    hops[start] = Some(0);
    let mut queue = VecDeque::from([(start, 0)]);
    while let Some((node, so_far)) = queue.pop_front() {
        for &next in &neighbours[node] {
            if hops[next].is_none() {
                hops[next] = Some(so_far + 1);
                queue.push_back((next, so_far + 1));
            }
        }
    }
    hops
}

/// Classical scaling: the two main directions of the squared distances, by power iteration.
fn scaled(distances: &[Vec<f64>]) -> Vec<Point> {
    let angle = |node: usize| node as f64 * GOLDEN_ANGLE;
    let dot = |a: &[f64], b: &[f64]| a.iter().zip(b).map(|(a, b)| a * b).sum::<f64>();
    let centre = |vector: &mut Vec<f64>| {
        let mean = vector.iter().sum::<f64>() / vector.len() as f64;
        vector.iter_mut().for_each(|value| *value -= mean);
    };
    let direction = |start: fn(f64) -> f64, across: &[f64]| {
        let mut vector: Vec<f64> = (0..distances.len()).map(|node| start(angle(node))).collect();
        let mut length = 0.0;
        for _ in 0..SCALING_ROUNDS {
            centre(&mut vector);
            let image = |row: &Vec<f64>| {
                -0.5 * row.iter().zip(&vector).map(|(far, value)| far * far * value).sum::<f64>()
            };
            vector = distances.iter().map(image).collect();
            centre(&mut vector);
            let share = dot(&vector, across) / dot(across, across).max(f64::EPSILON);
            vector.iter_mut().zip(across).for_each(|(value, other)| *value -= share * other);
            length = dot(&vector, &vector).sqrt().max(f64::EPSILON);
            vector.iter_mut().for_each(|value| *value /= length);
        }
        vector.into_iter().map(|value| value * length.sqrt()).collect::<Vec<f64>>()
    };
    let xs = direction(libm::cos, &[]);
    let ys = direction(libm::sin, &xs);
    let nudged =
        |node: usize| (xs[node] + NUDGE * libm::cos(angle(node)), ys[node] + NUDGE * libm::sin(angle(node)));
    (0..distances.len()).map(nudged).collect()
}

/// Moves each node to where the others want it. Near nodes have the greatest say.
fn relax(points: &mut [Point], distances: &[Vec<f64>]) {
    for (node, distances) in distances.iter().enumerate() {
        let (mut x, mut y, mut weights) = (0.0, 0.0, 0.0);
        for (other, wanted) in points.iter().zip(distances).filter(|(_, wanted)| **wanted > 0.0) {
            let (dx, dy) = (points[node].0 - other.0, points[node].1 - other.1);
            let stretch = wanted / (dx * dx + dy * dy).sqrt().max(f64::EPSILON);
            let weight = 1.0 / (wanted * wanted);
            x += weight * (other.0 + dx * stretch);
            y += weight * (other.1 + dy * stretch);
            weights += weight;
        }
        if weights > 0.0 {
            points[node] = (x / weights, y / weights);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ring_is_a_circle() {
        const NODES: usize = 24;
        let ring: Vec<Vec<usize>> =
            (0..NODES).map(|node| vec![(node + 1) % NODES, (node + NODES - 1) % NODES]).collect();
        let Layout { points, width, height, .. } = Layout::new(&ring);
        for (x, y) in points {
            let radius = libm::hypot(x - width / 2.0, y - height / 2.0);
            assert!((radius / (width / 2.0) - 1.0).abs() < 0.03, "{radius} in {width} by {height}");
        }
    }

    #[test]
    fn nodes_without_links_have_places_of_their_own() {
        let layout = Layout::new(&[vec![], vec![2], vec![1], vec![]]);
        assert_eq!(layout.is_in_largest, [false, true, true, false]);
        for (node, one) in layout.points.iter().enumerate() {
            let is_apart = |other: &Point| libm::hypot(one.0 - other.0, one.1 - other.1) > 0.5;
            assert!(layout.points[..node].iter().all(is_apart), "{:?}", layout.points);
        }
        assert_eq!(Layout::new(&[vec![]]).points, [(0.0, 0.0)]);
    }
}
