//! Numbers for the hosts that a failure trace names.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};

/// The titles of a column with hosts, besides `node`.
pub(super) const HOST_TITLES: [&str; 8] =
    ["host", "hostname", "host_name", "machine", "machine_id", "server", "node_id", "node_name"];

/// The number of a node as Seedbed itself writes it: 7 for `n7`.
pub(super) fn own_number(cell: &str) -> Option<u64> {
    cell.strip_prefix('n')?.parse().ok()
}

/// Whether a cell is the name or the address of a host, and not a number in any form.
pub(super) fn is_name(cell: &str) -> bool {
    !cell.is_empty() && own_number(cell).is_none() && cell.replace(',', ".").parse::<f64>().is_err()
}

/// The place of each host in the order of all names.
#[derive(Debug, Default)]
pub(super) struct Hosts<'a>(OrderedMap<&'a str, u64>);

impl<'a> Hosts<'a> {
    pub(super) fn new(names: impl Iterator<Item = &'a str>) -> Self {
        let distinct: OrderedSet<&str> = names.filter(|name| !name.is_empty()).collect();
        let mut names: Vec<&str> = distinct.into_iter().collect();
        names.sort_by_cached_key(|name| natural(name));
        Self(names.into_iter().zip(0..).collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn place(&self, name: &str) -> Option<u64> {
        self.0.get(name).copied()
    }

    /// The names by their places.
    pub(super) fn into_names(self) -> Vec<String> {
        let by_place: OrderedMap<u64, &str> = self.0.into_iter().map(|(name, place)| (place, name)).collect();
        by_place.into_values().map(String::from).collect()
    }
}

/// A run of digits or of other signs in a name.
#[derive(Eq, Ord, PartialEq, PartialOrd)]
enum Part<'a> {
    Number(u64),
    Text(&'a [u8]),
}

/// A key that sorts `web2` before `web10`.
fn natural(name: &str) -> Vec<Part<'_>> {
    let runs = name.as_bytes().chunk_by(|one, next| one.is_ascii_digit() == next.is_ascii_digit());
    let number = |run: &[u8]| str::from_utf8(run).ok()?.parse().ok();
    runs.map(|run| number(run).map_or(Part::Text(run), Part::Number)).collect()
}
