//! Latencies in tables: a matrix, or a list of pairs.

use seedbed_contract::Duration;
use seedbed_contract::ordered::OrderedMap;

use super::cells::{cell, is_number, is_text, text};
use super::layout::{self, Layout, in_line};
use super::{MapKeys, REGIONS_MAX, TopologyError, excerpt, expected, is_halved, latency, malformed, name};
use crate::distribution::{LATENCY, Reading, unit};
use crate::table::{
    Body, Cell, ColumnName, Table, TableError, Unit, Wanted, is_no_time, is_round_trip, words,
};

/// What a table says.
#[derive(Debug, Default)]
pub(super) struct Latencies {
    /// The names of the regions.
    pub(super) names: Vec<String>,
    /// The latency from each to each, where the table has one.
    pub(super) ways: Ways,
    /// Why some regions cannot be used.
    pub(super) unusable: OrderedMap<usize, TopologyError>,
    /// Whether the table may say each latency once.
    is_half: bool,
    pub(super) reading: Reading,
}

const EXPECTED: &str = "expected a matrix whose first row and column name the regions, or a list with the columns `from`, \
                        `to` and `latency`";

pub(super) fn read(source: &str, keys: &MapKeys) -> Result<Latencies, TopologyError> {
    let table = Table::read(source, &keys.columns, true)?;
    if table.rows() == 0 {
        return Err(malformed(1, 1, EXPECTED));
    }
    let layout = match keys.columns.column {
        // Who names a column knows of a list.
        Some(_) => None,
        None => layout::find(&table)?,
    };
    let mut latencies = match layout {
        Some(layout) => matrix(&table, layout, keys)?,
        None => pairs(&table, keys)?,
    };
    // A matrix that says each latency once.
    let ways = &mut latencies.ways;
    if latencies.is_half {
        forget_zeros(ways);
    }
    // What stands there for one direction only counts for both.
    for (from, to) in (0..ways.len()).flat_map(|from| (0..from).map(move |to| (from, to))) {
        let way = (ways[from][to], ways[to][from]);
        (ways[from][to], ways[to][from]) = (way.0.or(way.1), way.1.or(way.0));
    }
    if keys.detours {
        take_detours(&mut latencies);
    }
    Ok(latencies)
}

/// Replaces each way between two regions by the shortest one, with the algorithm of Floyd and Warshall.
fn take_detours(Latencies { ways, unusable, .. }: &mut Latencies) {
    /// Longer than any way, and so short that a sum of two does not overflow.
    const NO_WAY: u64 = u64::MAX / 2;
    // A zero means no link, as in an adjacency matrix.
    let link = |way: &Option<Duration>| way.filter(|way| !way.is_zero()).map_or(NO_WAY, Duration::as_nanos);
    let mut shortest: Vec<Vec<u64>> = ways.iter().map(|row| row.iter().map(link).collect()).collect();
    for via in (0..ways.len()).filter(|via| !unusable.contains_key(via)) {
        let onwards = shortest[via].clone();
        for row in shortest.iter_mut().filter(|row| row[via] < NO_WAY) {
            let there = row[via];
            row.iter_mut().zip(&onwards).for_each(|(way, onward)| *way = (*way).min(there + onward));
        }
    }
    for (from, (row, shortest)) in ways.iter_mut().zip(shortest).enumerate() {
        // The latency within a region stays as it is.
        for (to, nanos) in shortest.into_iter().enumerate().filter(|(to, _)| *to != from) {
            row[to] = (nanos < NO_WAY).then(|| Duration::from_nanos(nanos));
        }
    }
}

/// How the numbers of a table become latencies.
struct Scale {
    unit: Unit,
    is_halved: bool,
}

impl Scale {
    /// How it reads these cells. The unit matters only for a number that has none, and is not 0.
    fn remark(&self, mut cells: impl Iterator<Item = Cell>) -> String {
        let ways = if self.is_halved { "round trips" } else { "one way" };
        let needs_unit = cells.any(|cell| matches!(cell, Cell::Number(value, None) if value > 0.0));
        if needs_unit { format!("{ways}, bare numbers in {}", self.unit) } else { ways.into() }
    }

    /// The latency of a cell, if it has one. `None` if it holds something else.
    fn read(&self, table: &Table<'_>, row: usize, column: usize) -> Option<Option<Duration>> {
        match cell(table, row, column) {
            Cell::Missing => Some(None),
            Cell::Number(value, own) => latency(value, own.unwrap_or(self.unit), self.is_halved).map(Some),
            _ => None,
        }
    }

    fn no_latency(&self, table: &Table<'_>, row: usize, column: usize) -> TableError {
        table.no_number(row, column, &expected(self.unit))
    }
}

type Ways = Vec<Vec<Option<Duration>>>;

fn matrix(table: &Table<'_>, layout: Layout, keys: &MapKeys) -> Result<Latencies, TopologyError> {
    let first = layout.rows.first().map_or(0, |(row, _)| *row);
    let (header, column) = (layout.header.unwrap_or(first), layout.column);
    let corner = if layout.has_corner { text(table, header, column) } else { "" };
    let titles =
        || (0..header).flat_map(|row| (0..table.len(row)).map(move |column| table.text(row, column)));
    // Units can stand between the names and the numbers, in the first cell, or in a sentence above.
    let between = (header + 1..first).find_map(|row| Unit::of_title(table.text(row, table.len(row) - 1)));
    let above = || titles().chain(table.comments()).filter_map(Unit::of_sentence).last();
    let said = between.or_else(|| Unit::of_title(corner)).or_else(above);
    let speaks = std::iter::once(corner).chain(titles()).find(|title| is_round_trip(title));
    let wrong = |problem| table.wrong(header, column, problem);
    if let Some(title) = std::iter::once(corner).chain(titles()).find(|title| is_no_time(title)) {
        return Err(
            wrong(format!("{:?} is not a latency, expected a table of latencies", excerpt(title))).into()
        );
    }
    let scale = Scale {
        unit: unit(table, header + 1, keys.columns.unit, said, column)?,
        is_halved: is_halved(speaks, keys).map_err(wrong)?,
    };

    let mut ways = vec![vec![None; layout.names.len()]; layout.names.len()];
    let mut unusable = OrderedMap::new();
    let is_lonely: Vec<bool> = (0..ways.len()).map(|region| layout.is_lonely(region)).collect();
    let end = layout.columns.iter().map(|(column, _)| column + 1).max().unwrap_or(0);
    for &(row, from) in &layout.rows {
        for &(column, to) in &layout.columns {
            // What is wrong about a sum or a remark matters only if it is used as a region.
            match (scale.read(table, row, column), [from, to].into_iter().find(|end| is_lonely[*end])) {
                (Some(way), _) => ways[from][to] = way,
                (None, None) => return Err(scale.no_latency(table, row, column).into()),
                (None, Some(region)) => {
                    let problem = || format!("{:?} is not a latency", excerpt(table.text(row, column)));
                    unusable.entry(region).or_insert_with(|| in_line(table, row, problem()));
                }
            }
        }
        let is_more = |column: &usize| is_number(table, row, *column);
        if let Some(column) = (end..table.len(row)).find(is_more).filter(|_| !is_lonely[from]) {
            let problem = format!("more than the {} latencies of the header", layout.columns.len());
            return Err(table.wrong(row, column, problem).into());
        }
    }
    let is_given = |from: usize, to: usize| ways[from][to].is_some_and(|way: Duration| way > Duration::ZERO);
    let is_half = (0..ways.len()).all(|one| (0..one).all(|two| !is_given(one, two) || !is_given(two, one)));
    unusable.extend(layout.lacks(table, is_half));
    let unusable = unusable.into_iter().map(|(region, error)| (region, error.into())).collect();
    let cells_of =
        |&(row, _): &(usize, usize)| layout.columns.iter().map(move |&(column, _)| cell(table, row, column));
    let remark = scale.remark(layout.rows.iter().flat_map(cells_of));
    let reading = Reading::new("matrix", ways.len(), "region").with_remark(remark);
    Ok(Latencies { names: layout.names, ways, unusable, is_half, reading })
}

/// Some fill the other half of a matrix with zeros.
fn forget_zeros(ways: &mut Ways) {
    for from in 0..ways.len() {
        for to in (0..ways.len()).filter(|to| *to != from) {
            if ways[from][to] == Some(Duration::ZERO)
                && ways[to][from].is_some_and(|way| way > Duration::ZERO)
            {
                ways[from][to] = None;
            }
        }
    }
}

fn pairs(table: &Table<'_>, keys: &MapKeys) -> Result<Latencies, TopologyError> {
    let body = table.body();
    let ends = ends(table, &body, keys).ok_or_else(|| malformed(table.line(0), 1, EXPECTED))?;
    let wanted = Wanted { what: "the latency", words: &LATENCY, is_moment: false, besides: &ends };
    let column = table.find(&body, &wanted, &keys.columns)?;
    let speaks = table.round_trips(&body, column);
    let wrong = |problem| table.wrong(body.first.saturating_sub(1), column, problem);
    let scale = Scale {
        unit: unit(table, body.first, keys.columns.unit, body.unit(column), column)?,
        is_halved: is_halved(speaks.as_deref(), keys).map_err(wrong)?,
    };

    let mut known: OrderedMap<&str, usize> = OrderedMap::new();
    let mut ways: OrderedMap<(usize, usize), Vec<Duration>> = OrderedMap::new();
    for row in body.first..table.rows() {
        let mut pair = [0; 2];
        for (region, column) in pair.iter_mut().zip(ends) {
            let name = name(text(table, row, column)).map_err(|problem| table.wrong(row, column, problem))?;
            let next = known.len();
            *region = *known.entry(name).or_insert(next);
            if known.len() > REGIONS_MAX {
                return Err(table.wrong(row, column, format!("more than {REGIONS_MAX} regions")).into());
            }
        }
        let way = scale.read(table, row, column).ok_or_else(|| scale.no_latency(table, row, column))?;
        let Some(way) = way else { continue };
        let measured = ways.entry((pair[0], pair[1])).or_default();
        measured.push(way);
        if keys.repeats.is_none() && measured[0] != way {
            let [from, to] = ends.map(|column| table.text(row, column));
            let problem = format!(
                "a second latency from {from} to {to}: say which counts, such as `repeats = \"median\"`"
            );
            return Err(table.wrong(row, column, problem).into());
        }
    }
    let mut names = vec![String::new(); known.len()];
    known.into_iter().for_each(|(name, region)| names[region] = name.to_owned());
    let mut matrix = vec![vec![None; names.len()]; names.len()];
    for ((from, to), mut measured) in ways {
        matrix[from][to] = Some(keys.repeats.map_or(measured[0], |repeats| repeats.of(&mut measured)));
    }
    let reading = Reading::new("list of pairs", names.len(), "region")
        .with_columns([ends[0], ends[1], column].map(|column| body.name(column)))
        .with_unused_columns(table.width(), &[ends[0], ends[1], column], |column| body.name(column))
        .with_remark(format!("from {} rows", table.rows() - body.first))
        .with_remark(scale.remark((body.first..table.rows()).map(|row| cell(table, row, column))));
    Ok(Latencies { names, ways: matrix, reading, ..Latencies::default() })
}

/// The columns that name both ends of a pair: by their titles, or because they alone hold names.
fn ends(table: &Table<'_>, body: &Body, keys: &MapKeys) -> Option<[usize; 2]> {
    const FROM: [&str; 8] = ["from", "source", "src", "origin", "sender", "client", "start", "a"];
    const TO: [&str; 9] = ["to", "target", "destination", "dest", "dst", "receiver", "server", "end", "b"];
    const LOOKED_AT: usize = 1_000;
    let rows = body.first..table.rows().min(body.first + LOOKED_AT);
    let is_name =
        |column: &usize| rows.clone().filter(|row| is_text(table, *row, *column)).count() * 2 > rows.len();
    let names: Vec<usize> = (0..table.width()).filter(is_name).collect();
    let titled = |known: &[&str]| {
        let is_it = |column: &&usize| {
            words(body.title(**column))
                .iter()
                .any(|word| known.iter().any(|known| known.eq_ignore_ascii_case(word)))
        };
        let all: Vec<usize> = (0..table.width()).collect();
        names.iter().find(is_it).or_else(|| all.iter().find(is_it)).copied()
    };
    let is_third = table.width() == 3 || keys.columns.column == Some(ColumnName::Position(3));
    // Latencies have fractions, and the numbers of regions have none.
    let is_whole = |row: usize, column: usize| {
        matches!(cell(table, row, column), Cell::Number(number, None) if libm::trunc(number) == number)
            || is_text(table, row, column)
    };
    let are_numbered = || !rows.is_empty() && rows.clone().all(|row| is_whole(row, 0) && is_whole(row, 1));
    match (titled(&FROM), titled(&TO), names.as_slice()) {
        (Some(from), Some(to), _) if from != to => Some([from, to]),
        (_, _, &[from, to]) => Some([from, to]),
        (_, _, []) if is_third && are_numbered() => Some([0, 1]),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
