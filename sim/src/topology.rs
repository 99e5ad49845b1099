//! One-way latencies between regions, read from a table or a map.
//!
//! A table has measured latencies: see [`Map::parse`]. A map is a GraphML or GML text, in the form of the Internet
//! Topology Zoo (Knight et al., IEEE JSAC 29(9), 2011) or another. It has cities with coordinates, and the cables
//! between them, or measured links: see [`Matrix::from_graphml`].
//!
//! Errors in these texts name the place, and all sizes have limits.

mod cells;
pub(crate) mod gml;
pub(crate) mod graphml;
mod layout;
mod light;
mod tables;
mod unnamed;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, choice, settings};
use thiserror::Error;

use crate::distribution::Reading;
use crate::table::{Columns, TableError, Unit, excerpt};

/// The largest number of regions in a matrix. The largest network of the Topology Zoo has 754 nodes.
pub(crate) const REGIONS_MAX: usize = 1_024;
/// The largest number of links in a map.
pub const LINKS_MAX: usize = 16_384;
/// The largest size of a text, in bytes.
pub const TEXT_MAX: usize = 64 << 20;
/// The greatest length of a region's name, in bytes.
pub const NAME_MAX: usize = 128;
/// The longest latency of a cell or link.
pub(crate) const LATENCY_MAX: Duration = Duration::from_secs(86_400);

/// The latencies between regions. They may differ between the two directions.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Matrix {
    /// The names of the regions. All differ.
    pub regions: Vec<String>,
    /// The latency from one region to another: `one_way[from][to]`, in the order of the names.
    pub one_way: Vec<Vec<Duration>>,
}

/// The reason why a text is refused as a table or map.
#[derive(Clone, Debug, Eq, Error, PartialEq)]
pub enum TopologyError {
    /// Something is wrong at one place of the text.
    #[error("line {line}, column {column}: {problem}")]
    Malformed {
        /// The number of the line, from 1.
        line: u32,
        /// The number of the character in the line, from 1.
        column: u32,
        /// A description of the problem, without a full stop.
        problem: String,
    },
    /// The text is longer than [`TEXT_MAX`].
    #[error("{bytes} bytes are more than the {TEXT_MAX} that a topology may have")]
    TooLong {
        /// The length of the text in bytes.
        bytes: usize,
    },
    /// The map has no path between two regions.
    #[error("there is no path from {from} to {to}")]
    Unreachable {
        /// The region where the path would begin.
        from: String,
        /// The region where the path would end.
        to: String,
    },
    /// All paths between two regions use links that do not say how long they take.
    #[error(
        "there is no path from {from} to {to} of links with a latency: the one between {} and {} has none",
        link[0], link[1]
    )]
    Silent {
        /// The region where the path would begin.
        from: String,
        /// The region where the path would end.
        to: String,
        /// The ends of a link without a latency.
        link: [String; 2],
    },
    /// The table does not say how long the way between two regions takes.
    #[error(
        "the table has no latency between {from} and {to}: leave one of them out of `regions`, or say `detours = true` for \
         the shortest way through other regions"
    )]
    Missing {
        /// The region where the way begins.
        from: String,
        /// The region where the way ends.
        to: String,
    },
    /// The way between two regions takes no time.
    #[error("the latency from {from} to {to} is 0, which no network has: write what was measured")]
    Zero {
        /// The region where the way begins.
        from: String,
        /// The region where the way ends.
        to: String,
    },
    /// The length of a node's links is not known.
    #[error(
        "{node} has no Latitude and Longitude, and no link says how long it takes: `column` can name the attribute that \
         does"
    )]
    NoPlace {
        /// The name of the node.
        node: String,
    },
}

settings! {
    /// How to read a map.
    #[derive(Default)]
    pub struct MapKeys {
        /// How to read its numbers.
        pub columns: Columns, flat;
        /// Whether the latencies of the file are round trips, of which a way takes half. Needed if the file speaks of
        /// round trips.
        pub rtt: Option<bool> = None;
        /// Whether messages take the shortest way through other regions, where a link is slower or missing.
        pub detours: bool = false;
        /// Which latency counts if a list has several for one pair, such as repeated pings. Needed if they differ.
        pub repeats: Option<Repeats> = None;
    }
}

choice! {
    /// Which latency counts if a list has several for one pair.
    pub enum Repeats {
        /// The one in the middle, or the mean of the two in the middle.
        Median,
        /// Their mean.
        Mean,
        /// The shortest one.
        Min,
    }
}

impl Repeats {
    /// The latency that stands for these, of which there must be at least one.
    fn of(self, latencies: &mut [Duration]) -> Duration {
        latencies.sort_unstable();
        let counted = match self {
            Self::Median => &latencies[(latencies.len() - 1) / 2..=latencies.len() / 2],
            Self::Mean => latencies,
            Self::Min => &latencies[..1],
        };
        let sum: u128 = counted.iter().map(|latency| u128::from(latency.as_nanos())).sum();
        Duration::from_nanos((sum / counted.len() as u128) as u64)
    }
}

/// A file of latencies: the names of its regions, and what it says about the ways between them.
#[derive(Debug)]
pub struct Map {
    regions: Vec<String>,
    ways: Ways,
    reading: Reading,
}

#[derive(Debug)]
enum Ways {
    /// Measured.
    Table {
        /// `[from][to]`.
        ways: Vec<Vec<Option<Duration>>>,
        /// Why some regions cannot be used.
        unusable: OrderedMap<usize, TopologyError>,
        /// Whether the ways are the shortest ones.
        has_detours: bool,
    },
    /// Links, of which ways are made.
    Graph(light::Net),
}

impl Map {
    /// Reads a text: GraphML if it begins as XML does, GML if it begins with `graph [`, else a table.
    ///
    /// A table is a matrix whose first row and column name the regions, or a list of pairs: from, to, latency.
    /// What it says of one direction only counts for both. With `keys.detours`, each way is the shortest one.
    /// The numbers are milliseconds, unless the table or
    /// `keys` name another unit. [`from_graphml`](Matrix::from_graphml) describes maps in GraphML, and those in
    /// GML have the same attributes.
    ///
    /// # Errors
    /// If the text is not such a map, or leaves open what it says. The error names the line and the column.
    pub fn parse(text: &str, keys: &MapKeys) -> Result<Self, TopologyError> {
        let text = within_limit(text)?;
        let start = text.trim_start_matches('\u{feff}').trim_start();
        let graph = match start.starts_with('<') {
            true => Some(graphml::map(text, keys)?),
            false if gml::is_gml(text) => Some(gml::read_as_graphml(text, |xml| graphml::map(xml, keys))?),
            false => None,
        };
        if let Some(graph) = graph {
            let form = if start.starts_with('<') { "GraphML" } else { "GML" };
            let links = format!("{} links, latencies from {}", graph.links.len(), graph.source);
            let net = light::Net::new(graph, keys.detours)?;
            let regions = net.regions();
            let reading = Reading::new(form, regions.len(), "region").with_remark(links);
            return Ok(Self { regions, ways: Ways::Graph(net), reading });
        }
        let tables::Latencies { names, ways, unusable, reading, .. } = tables::read(text, keys)?;
        Ok(Self { regions: names, ways: Ways::Table { ways, unusable, has_detours: keys.detours }, reading })
    }

    /// How the file was read.
    #[must_use]
    pub fn reading(&self) -> Reading {
        self.reading.clone()
    }

    /// The names of the regions. All differ.
    #[must_use]
    pub fn regions(&self) -> &[String] {
        &self.regions
    }

    /// Whether [`matrix`](Self::matrix) may depend on its argument `local`. That of a table does not.
    #[must_use]
    pub fn needs_local(&self) -> bool {
        matches!(self.ways, Ways::Graph(_))
    }

    /// The latencies between some regions, by their indices. Within a region without a latency of its own, it is
    /// zero. Latencies that follow from places or lengths are at least `local`.
    ///
    /// # Errors
    /// If the map has no latency, or one of zero, between two of these regions, or a table has no row or no column for
    /// one of them.
    ///
    /// # Panics
    /// If an index is not in the map.
    pub fn matrix(&self, used: &[usize], local: Duration) -> Result<Matrix, TopologyError> {
        if let Ways::Table { unusable, .. } = &self.ways
            && let Some(error) = used.iter().find_map(|region| unusable.get(region))
        {
            return Err(error.clone());
        }
        let regions: Vec<String> = used.iter().map(|&region| self.regions[region].clone()).collect();
        let name = |region: usize| self.regions[region].clone();
        let row = |&from: &usize| -> Result<Vec<Duration>, TopologyError> {
            let ways = match &self.ways {
                Ways::Table { ways, .. } => ways[from].clone(),
                Ways::Graph(net) => net.ways(from, local),
            };
            let way = |&to: &usize| match ways[to] {
                Some(Duration::ZERO) if to != from && matches!(self.ways, Ways::Table { .. }) => {
                    Err(TopologyError::Zero { from: name(from), to: name(to) })
                }
                Some(takes) => Ok(takes),
                None if to == from => Ok(Duration::ZERO),
                None => Err(match &self.ways {
                    Ways::Table { has_detours: true, .. } => {
                        TopologyError::Unreachable { from: name(from), to: name(to) }
                    }
                    Ways::Table { .. } => TopologyError::Missing { from: name(from), to: name(to) },
                    Ways::Graph(net) => net.no_way(name(from), name(to)),
                }),
            };
            used.iter().map(way).collect()
        };
        Ok(Matrix { one_way: used.iter().map(row).collect::<Result<_, _>>()?, regions })
    }
}

impl Matrix {
    /// Reads the text of a file.
    ///
    /// # Errors
    /// See [`Map::parse`] and [`Map::matrix`].
    pub fn parse(_path: &str, text: &str) -> Result<Self, TopologyError> {
        let map = Map::parse(text, &MapKeys::default())?;
        map.matrix(&(0..map.regions.len()).collect::<Vec<_>>(), Duration::ZERO)
    }

    /// Reads a table of one-way latencies in milliseconds:
    ///
    /// ```text
    /// # Lines that start with # are comments.
    /// From/to,oregon,ireland
    /// oregon,0,59
    /// ireland,59.5,0
    /// ```
    ///
    /// Each row has the latencies from one region, and each column those to one region. The diagonal is the
    /// latency within a region. [`Map::parse`] describes further tables.
    ///
    /// # Errors
    /// If the text is not such a table. The error names the line and the column.
    pub fn from_csv(text: &str) -> Result<Self, TopologyError> {
        Self::parse("", text)
    }

    /// Reads a map in GraphML, and finds the way between all pairs of its nodes.
    ///
    /// The latency of a link is the first of these that the map has:
    ///
    /// 1. The attribute `latency` or `delay`, or the only other one whose name speaks of latencies, in milliseconds or
    ///    a unit that it names; or else a time that yEd draws at the link. Such a link is measured.
    /// 2. The time of light in fibre for the attribute `length`, `distance` or `dist`, in kilometres.
    /// 3. The time of light in fibre along the great circle between the nodes' `Latitude` and `Longitude`, or
    ///    `lat` and `lon`. This is a lower bound, because cables take detours.
    ///
    /// `LinkSpeed` is a rate, and is not used. Links have both directions, unless the graph or the edge is
    /// marked as directed. A measured link is the way between its ends, even if a detour is shorter, unless
    /// `detours` is set. All other ways are the shortest.
    ///
    /// A node without coordinates is placed in the middle of its neighbours with coordinates, if there are at
    /// least two. If there are fewer, its links have the median latency of the links whose latency is known. On a map
    /// whose latencies do not follow from coordinates, no way leads over a link without a latency.
    ///
    /// The name of a region is the node's `label`, `name` or text in yEd, followed by the id in parentheses if
    /// several nodes have it, or else the id. A node whose `hyperedge` is 1 is a junction, and so is a group:
    /// paths lead through it, but it is not a region.
    ///
    /// # Errors
    /// If the text is not such a map, two regions have no path between them, or the length of a link is not
    /// known.
    pub fn from_graphml(text: &str) -> Result<Self, TopologyError> {
        Self::parse("", text)
    }

    /// The index of a region, or `None` if the matrix does not have it.
    #[must_use]
    pub fn index(&self, region: &str) -> Option<usize> {
        self.regions.iter().position(|name| name == region)
    }

    /// The latency from one region to another, by their indices.
    ///
    /// # Panics
    /// If an index is not in the matrix.
    #[must_use]
    pub fn between(&self, from: usize, to: usize) -> Duration {
        self.one_way[from][to]
    }
}

fn within_limit(text: &str) -> Result<&str, TopologyError> {
    if text.len() > TEXT_MAX { Err(TopologyError::TooLong { bytes: text.len() }) } else { Ok(text) }
}

/// Makes an error at a line and column, both from 1.
fn malformed(line: u32, column: u32, problem: impl Into<String>) -> TopologyError {
    TopologyError::Malformed { line, column, problem: problem.into() }
}

impl From<TableError> for TopologyError {
    fn from(TableError { line, column, problem }: TableError) -> Self {
        malformed(line, column, problem)
    }
}

/// A latency of `value` units.
fn latency(value: f64, unit: Unit, is_round_trip: bool) -> Option<Duration> {
    let nanos = value * unit.nanos() / if is_round_trip { 2.0 } else { 1.0 };
    let longest = LATENCY_MAX.as_nanos() as f64;
    (0.0..=longest).contains(&nanos).then(|| Duration::from_nanos(libm::round(nanos) as u64))
}

/// What a latency must be, for messages.
fn expected(unit: Unit) -> String {
    let longest = LATENCY_MAX.as_nanos() as f64 / unit.nanos();
    match unit {
        Unit::Ms => format!("milliseconds from 0 to {longest}"),
        _ => format!("a number from 0 to {longest} ({unit})"),
    }
}

/// Whether latencies are round trips. Where the file speaks of them, only the user knows whether it still holds
/// them.
fn is_halved(says: Option<&str>, keys: &MapKeys) -> Result<bool, String> {
    match (keys.rtt, says) {
        (None, Some(title)) => Err(format!(
            "{:?} speaks of round trips: say `rtt = true` to use half of each, or `rtt = false` if these are one-way \
             latencies",
            excerpt(title)
        )),
        (rtt, _) => Ok(rtt == Some(true)),
    }
}

/// Checks the name of a region.
fn name(text: &str) -> Result<&str, String> {
    match text.len() {
        0 => Err("a region needs a name".into()),
        1..=NAME_MAX => Ok(text),
        _ => Err(format!("the name {:?}... is longer than {NAME_MAX} bytes", excerpt(text))),
    }
}
