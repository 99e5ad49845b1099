//! Latencies on a map: how long light takes, along the shortest way.

use petgraph::algo::dijkstra;
use petgraph::graph::{DiGraph, NodeIndex};
use seedbed_contract::Duration;
use seedbed_contract::ordered::OrderedMap;
use seedbed_sort::ColdSort;

use super::TopologyError;
use super::graphml::{Graph, Link};

/// Light in a standard single-mode fibre: 299,792.458 km/s in vacuum by an index of 1.4682 (Corning SMF-28 at 1,550 nm).
pub(super) const FIBRE_KM_PER_S: f64 = 204_190.0;
/// The mean radius of the Earth (Moritz, Geodetic Reference System 1980).
const EARTH_RADIUS_KM: f64 = 6_371.008_8;

/// A place on the globe, as a point of the unit sphere.
#[derive(Clone, Copy, Debug)]
pub(super) struct Position([f64; 3]);

impl Position {
    /// By latitude and longitude in degrees.
    pub(super) fn new(latitude: f64, longitude: f64) -> Self {
        let (north, east) = (latitude.to_radians(), longitude.to_radians());
        let from_axis = libm::cos(north);
        Self([from_axis * libm::cos(east), from_axis * libm::sin(east), libm::sin(north)])
    }

    /// Along the great circle: the haversine formula, of which the chord is the root.
    fn kilometres_to(self, other: Self) -> f64 {
        let square: f64 = self.0.iter().zip(other.0).map(|(a, b)| (a - b) * (a - b)).sum();
        2.0 * EARTH_RADIUS_KM * libm::asin((libm::sqrt(square) / 2.0).min(1.0))
    }

    /// In the middle of at least two others, unless they lie all around the globe.
    fn amid(others: &[Self]) -> Option<Self> {
        let sum = |axis: usize| others.iter().map(|position| position.0[axis]).sum::<f64>();
        let middle = [sum(0), sum(1), sum(2)];
        let length = libm::sqrt(middle.iter().map(|axis| axis * axis).sum());
        (others.len() > 1 && length > 1e-9).then(|| Self(middle.map(|axis| axis / length)))
    }
}

/// The time of light in the given `kilometres` of fibre.
pub(super) fn travel(kilometres: f64) -> Duration {
    Duration::from_nanos(libm::round(kilometres / FIBRE_KM_PER_S * 1e9) as u64)
}

/// The links of a map, with what each takes.
#[derive(Debug)]
pub(super) struct Net {
    graph: DiGraph<(), u64>,
    regions: Vec<(String, NodeIndex)>,
    /// The links whose latency was measured, by their ends. Other ways do not replace them.
    measured: OrderedMap<(NodeIndex, NodeIndex), u64>,
    is_measured: bool,
    /// The ends of links that do not say how long they take. No way leads over them.
    silent: Vec<[String; 2]>,
}

impl Net {
    /// With `detours`, only links from a node to itself count as measured.
    pub(super) fn new(map: Graph, detours: bool) -> Result<Self, TopologyError> {
        let mut graph = DiGraph::<(), u64>::with_capacity(map.sites.len(), 2 * map.links.len());
        let nodes: Vec<NodeIndex> = map.sites.iter().map(|_| graph.add_node(())).collect();
        let (mut measured, mut silent, mut is_measured) = (OrderedMap::new(), Vec::new(), true);
        for (link, takes) in map.links.iter().zip(times(&map)?) {
            let Some(takes) = takes else {
                silent.push([link.from, link.to].map(|site| map.sites[site].name.clone()));
                continue;
            };
            is_measured &= link.is_measured;
            let (from, to, takes) = (nodes[link.from], nodes[link.to], takes.as_nanos());
            let ways = [(from, to), (to, from)];
            for (from, to) in ways.into_iter().take(if link.leads_back { 2 } else { 1 }) {
                graph.add_edge(from, to, takes);
                if link.is_measured && (from == to || !detours) {
                    let known = measured.entry((from, to)).or_insert(takes);
                    *known = takes.min(*known);
                }
            }
        }
        let regions = map.sites.into_iter().zip(nodes).filter(|(site, _)| !site.is_junction);
        let regions = regions.map(|(site, node)| (site.name, node)).collect();
        Ok(Self { graph, regions, measured, is_measured, silent })
    }

    pub(super) fn regions(&self) -> Vec<String> {
        self.regions.iter().map(|(name, _)| name.clone()).collect()
    }

    /// The ways from a region to all. Those that follow from places or lengths take at least `local`.
    pub(super) fn ways(&self, from: usize, local: Duration) -> Vec<Option<Duration>> {
        let start = self.regions[from].1;
        let shortest = dijkstra(&self.graph, start, None, |edge| *edge.weight());
        let way = |&(_, end): &(String, NodeIndex)| {
            if let Some(&nanos) = self.measured.get(&(start, end)) {
                return Some(Duration::from_nanos(nanos).max(if nanos == 0 {
                    local
                } else {
                    Duration::ZERO
                }));
            }
            let nanos = Duration::from_nanos(*shortest.get(&end)?);
            let is_known = self.is_measured && nanos > Duration::ZERO;
            Some(if end == start || is_known { nanos } else { nanos.max(local) })
        };
        self.regions.iter().map(way).collect()
    }

    /// The reason why no way leads from one region to another: perhaps a link without a latency, such as their own.
    pub(super) fn no_way(&self, from: String, to: String) -> TopologyError {
        let is_own = |link: &&[String; 2]| link.contains(&from) && link.contains(&to);
        match self.silent.iter().find(is_own).or_else(|| self.silent.first()).cloned() {
            Some(link) => TopologyError::Silent { from, to, link },
            None => TopologyError::Unreachable { from, to },
        }
    }
}

/// What each link takes, if the map says so.
fn times(map: &Graph) -> Result<Vec<Option<Duration>>, TopologyError> {
    let own: Vec<_> = map.sites.iter().map(|site| site.position).collect();
    let placed: Vec<_> =
        (0..own.len()).map(|site| own[site].or_else(|| Position::amid(&around(map, site)))).collect();
    let time = |link: &Link, places: &[Option<Position>]| {
        link.given.or_else(|| Some(travel(places[link.from]?.kilometres_to(places[link.to]?))))
    };
    let mut known: Vec<_> = map.links.iter().filter_map(|link| time(link, &own)).collect();
    known.cold_sort();
    let median = known.get(known.len() / 2).copied();
    // Where latencies follow from places, a median link stands in for one without. What was measured says nothing
    // about other links.
    let is_drawn = map.links.iter().any(|link| link.given.is_none() && time(link, &placed).is_some());
    let stand_in = |link: &Link| {
        let lost = [link.from, link.to].into_iter().find(|&site| placed[site].is_none());
        let node = map.sites[lost.unwrap_or(link.from)].name.clone();
        median.map(|median| is_drawn.then_some(median)).ok_or(TopologyError::NoPlace { node })
    };
    let takes = |link: &Link| time(link, &placed).map_or_else(|| stand_in(link), |time| Ok(Some(time)));
    map.links.iter().map(takes).collect()
}

/// The places next to a site that the map gives.
fn around(map: &Graph, site: usize) -> Vec<Position> {
    let other = |link: &Link| match (link.from == site, link.to == site) {
        (true, false) => map.sites[link.to].position,
        (false, true) => map.sites[link.from].position,
        _ => None,
    };
    map.links.iter().filter_map(other).collect()
}
