//! Failure traces: recordings of the times at which nodes were down.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::table::margins::read_rows;
use seedbed_contract::table::notes::Notes;
use seedbed_contract::table::numeric_dates::{MomentColumns, spell_dates};
use seedbed_contract::{Duration, NodeId, Time};
use seedbed_sort::ColdSort;
use thiserror::Error;

use super::hosts::{HOST_TITLES, Hosts, is_name, own_number};
use crate::distribution::Reading;
use crate::table::{Body, Cell, Columns as Keys, Dates, Table, TableError, Unit, unclear, words};

/// The largest number of outages in a trace.
pub const OUTAGES_MAX: usize = 1_000_000;
/// The latest time in a trace, in seconds: about 31 years. Later ones count from 1970.
const SECONDS_MAX: f64 = 1e9;
/// The latest time since 1970, in seconds: in the year 2096.
const EPOCH_MAX: f64 = 4e9;
/// The place of a row without a name. It counts as an outage, but no node of a cluster has it.
const NO_NODE: u64 = u64::MAX;
const LANL_TITLES: [&str; 4] = ["System", "nodenumz", "Prob Started", "Prob Fixed"];

/// A period in which a node was down.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Outage {
    /// The node that was down.
    pub node: NodeId,
    /// The time at which it stopped.
    pub from: Time,
    /// The time at which it was up again. [`Time::MAX`] means never.
    pub until: Time,
}

/// The outages of a recorded system. Outages of one node that overlap or touch are joined.
#[derive(Clone, Debug)]
pub struct Trace {
    /// In the order of their beginnings.
    spans: Vec<TraceOutage>,
    /// The names of the nodes by their places, if the trace has names instead of numbers.
    hosts: Vec<String>,
    reading: Reading,
}

/// Traces are equal if their outages are, in whatever form they were written.
impl PartialEq for Trace {
    fn eq(&self, other: &Self) -> bool {
        self.spans == other.spans && self.hosts == other.hosts
    }
}

/// An outage in nanoseconds since the trace begins, of the node at this place.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct TraceOutage {
    place: u64,
    from: u64,
    until: u64,
}

/// The reason why a text is refused as a trace.
#[derive(Clone, Debug, Error, Eq, PartialEq)]
pub enum TraceError {
    /// A line is wrong.
    #[error("line {line}: {problem}")]
    Malformed {
        /// The number of the line, from 1.
        line: u64,
        /// What was expected, and what was found instead.
        problem: String,
    },
    /// The trace does not have the requested system.
    #[error("there is no system {system} with numbered nodes in it: it has {known}")]
    NoSystem {
        /// The number of the requested system.
        system: u64,
        /// The systems that the trace has.
        known: String,
    },
    /// The trace has no outages.
    #[error("the trace has no outages")]
    Empty,
}

/// A record with the node as the file names it.
struct TraceRecord {
    system: u64,
    node: u64,
    from: i64,
    until: i64,
}

/// What stands in which column.
enum Columns {
    /// Our own: the node, and two times since the beginning, since 1970 or of the calendar.
    Plain([usize; 3]),
    /// The failure data that the Los Alamos National Laboratory published: times of the calendar.
    Lanl([usize; 4]),
}

impl Trace {
    /// Reads a trace from a table, whose titles name the columns. Their order does not matter, and there may be
    /// others. Two formats are known:
    ///
    /// - `node,down_s,up_s`: the number of a node, and the times at which it stopped and started, in seconds
    ///   since the beginning of the trace, or in another unit that the table names. If `up_s` is empty or `NA`, the
    ///   node stays down. With dates or times since 1970, the trace begins with the first failure. The first column may
    ///   have names of hosts instead, which get numbers in the order of their names: `web2` comes before `web10`.
    /// - `System,nodenumz,Prob Started,Prob Fixed`: the failure data of the Los Alamos National Laboratory
    ///   (LA-UR-05-7318), with times such as `6/21/2005 10:54`. The trace begins with the first failure.
    ///   Nodes get new numbers, in the order of system and old number, because the old numbers have gaps. So
    ///   there are only nodes that failed at least once. Records without the number of a node are left out,
    ///   which are all of system 17. `system` selects a single system.
    ///
    /// # Errors
    /// If the text is not such a trace. The error names the line.
    pub fn parse(text: &str, system: Option<u64>) -> Result<Self, TraceError> {
        let mut margins = Notes::default();
        let (mut table, body) = read_rows(text, &Keys::default(), true, &mut margins)?;
        if table.rows() == 0 {
            return Err(TraceError::Empty);
        }
        // Without a date that can be read, no row counts as data, and so the titles are not found either.
        let columns = Columns::find(&table, &body).map_err(|error| match table.unknown_date() {
            Some(date) if body.first == table.rows() => date.into(),
            _ => error,
        })?;
        if let (Columns::Plain(_), Some(system)) = (&columns, system) {
            return Err(TraceError::NoSystem { system, known: "no column `System`".into() });
        }
        if table.rows() - body.first > OUTAGES_MAX {
            let problem = format!("more than {OUTAGES_MAX} outages");
            return Err(table.wrong(body.first + OUTAGES_MAX, 0, problem).into());
        }
        let notes = columns.spell_dates(&mut table, &body);
        let dates = columns.dates(&table, &body)?;
        let hosts = columns.hosts(&table, &body);
        let mut records = Vec::new();
        for row in body.first..table.rows() {
            let is_sum = margins.nameless_sum == Some(table.line(row));
            records.extend(columns.read(&table, &body, row, dates, &hosts, is_sum)?);
        }
        let systems: OrderedSet<u64> = records.iter().map(|record| record.system).collect();
        if let Some(system) = system.filter(|system| !systems.contains(system)) {
            let known: Vec<String> = systems.iter().map(u64::to_string).collect();
            return Err(TraceError::NoSystem { system, known: known.join(", ") });
        }
        records.retain(|record| system.is_none_or(|system| record.system == system));
        let has_dates = columns.has_dates(&table, &body, dates);
        let trace =
            Self::of(&records, matches!(columns, Columns::Lanl(_)), has_dates).ok_or(TraceError::Empty)?;
        let trace = Self { hosts: hosts.into_names(), ..trace };
        let (form, chosen) = match &columns {
            Columns::Plain(chosen) => ("table", &chosen[..]),
            Columns::Lanl(chosen) => ("failure data of Los Alamos", &chosen[..]),
        };
        let times =
            trace.spans.iter().flat_map(|span| [span.from, span.until]).filter(|time| *time < u64::MAX);
        let (Columns::Plain([.., down, up]) | Columns::Lanl([.., down, up])) = columns;
        let unit = |column: usize| match table.cell(body.first, down) {
            Cell::Number(value, _) => body.moment_unit(column).unwrap_or(Unit::of_size(value)).to_string(),
            _ => "dates".into(),
        };
        let mut reading = Reading::new(form, trace.spans.len(), "outage")
            .with_columns(chosen.iter().map(|column| body.name(*column)))
            .with_span(times.max().map(|last| Duration::from_nanos(last - trace.spans[0].from)))
            .with_detail(format!("units: {} and {}", unit(down), unit(up)))
            .with_first_rows(trace.spans.iter().map(|span| trace.describe(span)))
            .with_unused_columns(table.width(), &[chosen, &notes.joined_columns].concat(), |column| {
                body.name(column)
            });
        let rows = table.rows() - body.first;
        if rows != trace.spans.len() {
            reading.remarks.push(format!("from {rows} rows"));
        }
        margins.add_to(&mut reading);
        notes.add_to(&mut reading);
        Ok(Self { reading, ..trace })
    }

    fn describe(&self, &TraceOutage { place, from, until }: &TraceOutage) -> String {
        let number = if place == NO_NODE { "no node".into() } else { format!("node {place}") };
        let node = self.hosts.get(place as usize).unwrap_or(&number);
        let end = if until == u64::MAX { "the end".into() } else { Duration::from_nanos(until).to_string() };
        format!("{node} is down from {} to {end}", Duration::from_nanos(from))
    }

    fn places(&self) -> impl Iterator<Item = u64> {
        self.spans.iter().map(|span| span.place).filter(|place| *place != NO_NODE)
    }

    /// How the file was read.
    #[must_use]
    pub fn reading(&self) -> Reading {
        self.reading.clone()
    }

    /// Joins outages that overlap, and gives the nodes new numbers if the trace has several systems.
    fn of(records: &[TraceRecord], has_systems: bool, has_dates: bool) -> Option<Self> {
        let first = records.iter().map(|record| record.from).min()?;
        let is_calendar = has_dates || first > SECONDS_MAX as i64 * SECOND;
        let nodes: OrderedSet<_> = records.iter().map(|record| (record.system, record.node)).collect();
        let places: OrderedMap<_, u64> = nodes.into_iter().zip(0..).collect();
        let span = |record: &TraceRecord| {
            let place = if has_systems { places[&(record.system, record.node)] } else { record.node };
            let zero = if is_calendar { first } else { 0 };
            let since = |moment: i64| moment.saturating_sub(zero).try_into().unwrap_or(0);
            let until = if record.until == i64::MAX { u64::MAX } else { since(record.until) };
            TraceOutage { place, from: since(record.from), until }
        };
        let mut spans: Vec<TraceOutage> = records.iter().map(span).collect();
        spans.cold_sort();
        spans.dedup_by(|next, last| {
            let is_one = next.place == last.place && next.from <= last.until;
            if is_one {
                last.until = last.until.max(next.until);
            }
            is_one
        });
        spans.cold_sort_by_key(|span| (span.from, span.place));
        Some(Self { spans, hosts: Vec::new(), reading: Reading::default() })
    }

    /// The number of nodes that have outages.
    #[must_use]
    pub fn nodes(&self) -> usize {
        self.places().collect::<OrderedSet<_>>().len()
    }

    /// The namesake of each host of the trace, in a cluster whose first nodes have these names. `None` if no host has one.
    ///
    /// # Errors
    /// The name of a host without a namesake, if others have one.
    pub fn namesakes(&self, names: &[String]) -> Result<Option<Vec<NodeId>>, &str> {
        let nodes: OrderedMap<&String, NodeId> = names.iter().zip((0..).map(NodeId)).collect();
        if !self.hosts.iter().any(|host| nodes.contains_key(host)) {
            return Ok(None);
        }
        self.hosts
            .iter()
            .map(|host| nodes.get(host).copied().ok_or(host.as_str()))
            .collect::<Result<_, _>>()
            .map(Some)
    }

    /// Applies the trace to the nodes of a cluster: the first of `nodes` gets the outages of node 0 of the
    /// trace, and so on. Outages of further nodes are left out. A trace without a node 0 counts from 1 if its last node
    /// has the number of `nodes`.
    ///
    /// The run begins at the time `skip` of the trace. Outages that are over by then are left out, and nodes
    /// that are down then are down from the beginning. One hour of the trace takes the time `hour` in the
    /// run.
    #[must_use]
    pub fn outages(&self, nodes: &[NodeId], skip: Duration, hour: Duration) -> Vec<Outage> {
        let moment = |nanos: u64| match nanos {
            u64::MAX => Time::MAX,
            _ => {
                let since = u128::from(nanos.saturating_sub(skip.as_nanos()));
                let scaled = since * u128::from(hour.as_nanos()) / HOUR;
                Time::ZERO + Duration::from_nanos(u64::try_from(scaled).unwrap_or(u64::MAX))
            }
        };
        let counts_from_1 = self.places().min() > Some(0) && self.places().max() == Some(nodes.len() as u64);
        let outage = |span: &TraceOutage| {
            let place = span.place - u64::from(counts_from_1);
            let node = *nodes.get(usize::try_from(place).ok()?)?;
            let is_over = span.until <= skip.as_nanos() && span.from < skip.as_nanos();
            (!is_over).then(|| Outage { node, from: moment(span.from), until: moment(span.until) })
        };
        self.spans.iter().filter_map(outage).collect()
    }
}

/// An hour, in nanoseconds.
const HOUR: u128 = 3_600 * SECOND as u128;
const SECOND: i64 = 1_000_000_000;

impl Columns {
    fn find(table: &Table<'_>, body: &Body) -> Result<Self, TraceError> {
        let lanl = LANL_TITLES.map(|title| body.position(&[title, &format!("{title} (mm/dd/yy hh:mm)")]));
        // `down`, `down_s`, `down_date` or `Down (h)`, but not `Down Time`.
        let [node, down, up] = ["node", "down", "up"].map(|wanted| {
            (0..table.width()).find(|column| match words(body.title(*column)).as_slice() {
                [word] => word.eq_ignore_ascii_case(wanted),
                [word, last] => {
                    word.eq_ignore_ascii_case(wanted)
                        && (Unit::of_moment(body.title(*column)).is_some()
                            || last.eq_ignore_ascii_case("date"))
                }
                _ => false,
            })
        });
        match ([node.or_else(|| body.position(&HOST_TITLES)), down, up], lanl) {
            ([Some(node), Some(down), Some(up)], _) => Ok(Self::Plain([node, down, up])),
            (_, [Some(system), Some(node), Some(from), Some(until)]) => {
                Ok(Self::Lanl([system, node, from, until]))
            }
            (plain, _) if lanl.iter().flatten().count() > plain.iter().flatten().count() => {
                Err(Self::lacking(table, body, &LANL_TITLES, &lanl).into())
            }
            (plain, _) => Err(Self::lacking(table, body, &["node", "down_s", "up_s"], &plain).into()),
        }
    }

    /// Why a table is not a trace. Of the `titles` of the nearest format, it has these `columns`.
    fn lacking(table: &Table<'_>, body: &Body, titles: &[&str], columns: &[Option<usize>]) -> TableError {
        let row = body.first.saturating_sub(1);
        let width = table.len(row);
        let has_too_few_titles = !body.has_titles() && body.first > 0 && width >= titles.len();
        if has_too_few_titles
            && let Some(long) = (body.first..table.rows()).find(|row| table.len(*row) > width)
        {
            return table.wrong(
                long,
                width,
                "expected no more cells than titles (put text with a separator in quotes)",
            );
        }
        let found: Vec<&str> = (0..width).map(|column| table.text(row, column)).collect();
        let missing = titles.iter().zip(columns).filter(|(_, column)| column.is_none());
        let missing: Vec<&str> = missing.map(|(title, _)| *title).collect();
        let cause = if missing.len() < titles.len() {
            format!("but the table lacks `{}`", missing.join("` and `"))
        } else {
            format!("found `{}`", excerpt(&found.join(",")))
        };
        let expected =
            "the columns `node,down_s,up_s`, or `System`, `nodenumz`, `Prob Started` and `Prob Fixed`";
        table.wrong(row, 0, format!("expected {expected}, {cause}"))
    }

    /// The names of the nodes. Under a title such as `host`, numbers are names, too. Under `node`, a single number means that all
    /// cells must be numbers.
    fn hosts<'t>(&self, table: &'t Table<'_>, body: &Body) -> Hosts<'t> {
        let Self::Plain([node, ..]) = *self else { return Hosts::default() };
        let cells =
            (body.first..table.rows()).map(|row| table.text(row, node)).filter(|name| !name.is_empty());
        match body.position(&HOST_TITLES) == Some(node) || cells.clone().all(is_name) {
            true => Hosts::new(cells),
            false => Hosts::default(),
        }
    }

    /// Rewrites dates that are numbers as ordinary ones.
    fn spell_dates(&self, table: &mut Table<'_>, body: &Body) -> Notes {
        let (Self::Plain([node, down, up]) | Self::Lanl([_, node, down, up])) = *self;
        let unit = body.moment_unit(down).or(body.moment_unit(up));
        let advice = "use the titles `down_s` and `up_s`";
        spell_dates(table, body, MomentColumns { columns: &[down, up], besides: &[node], unit, advice })
    }

    /// Whether the times are those of the calendar, and neither numbers nor times of day.
    fn has_dates(&self, table: &Table<'_>, body: &Body, dates: Dates) -> bool {
        let Self::Plain([_, down, _]) = *self else { return true };
        dates.read(table.text(body.first, down)).is_some_and(|nanos| nanos >= 24 * HOUR as i64)
    }

    /// Whether the dates of the trace begin with the month or with the day.
    fn dates(&self, table: &Table<'_>, body: &Body) -> Result<Dates, TraceError> {
        let Self::Plain([_, down, up]) = *self else { return Ok(Dates::MonthFirst) };
        let cells = || (body.first..table.rows()).flat_map(|row| [(row, down), (row, up)]);
        Dates::of(cells().map(|(row, column)| table.text(row, column))).map_err(|at| {
            let (row, column) = cells().nth(at).unwrap_or((body.first, down));
            table.wrong(row, column, unclear(table.text(row, column))).into()
        })
    }

    /// A record, if it is about a node.
    fn read(
        &self,
        table: &Table<'_>,
        body: &Body,
        row: usize,
        dates: Dates,
        hosts: &Hosts<'_>,
        is_sum: bool,
    ) -> Result<Option<TraceRecord>, TraceError> {
        let field = |column: usize| table.text(row, column);
        let wrong = |column: usize, what: &str| {
            let found = match field(column) {
                "" => "nothing".to_owned(),
                found => format!("`{}`", excerpt(found)),
            };
            TraceError::from(table.wrong(row, column, format!("expected {what}, found {found}")))
        };
        let number = |column: usize, what: &str| match table.cell(row, column) {
            // Pandas writes 3.0 where a column also has empty cells.
            Cell::Number(value, None) if (0.0..1e15).contains(&value) && libm::trunc(value) == value => {
                Ok(value as u64)
            }
            _ => Err(wrong(column, what)),
        };
        let record = match *self {
            Self::Plain([node, down, up]) => {
                let time = |column: usize| {
                    let nanos = match table.cell(row, column) {
                        Cell::Number(value, own) => {
                            let unit = own.or(body.moment_unit(column)).unwrap_or(Unit::of_size(value));
                            let seconds = value * unit.nanos() / SECOND as f64;
                            let is_known = (0.0..=EPOCH_MAX).contains(&seconds);
                            is_known.then(|| libm::round(seconds * SECOND as f64) as i64)
                        }
                        _ => dates.read(field(column)),
                    };
                    nanos.ok_or_else(|| wrong(column, "a time from 0 to 1e9 seconds"))
                };
                // R writes `NA` for what is not known.
                let stays_down = ["", "NA"].contains(&field(up));
                let until = if stays_down { i64::MAX } else { time(up)? };
                let node = match hosts.is_empty() {
                    _ if is_sum && field(node).is_empty() => NO_NODE,
                    true => {
                        own_number(field(node)).map_or_else(|| number(node, "the number of a node"), Ok)?
                    }
                    false => hosts.place(field(node)).ok_or_else(|| wrong(node, "the name of a host"))?,
                };
                TraceRecord { system: 0, node, from: time(down)?, until }
            }
            Self::Lanl([system, node, from, until]) => {
                let time = |column: usize| {
                    dates.read(field(column)).ok_or_else(|| wrong(column, "a time such as `6/21/2005 10:54`"))
                };
                let (system, from, until) =
                    (number(system, "the number of a system")?, time(from)?, time(until)?);
                if field(node).is_empty() {
                    return Ok(None);
                }
                TraceRecord { system, node: number(node, "the number of a node")?, from, until }
            }
        };
        if record.until < record.from {
            return Err(table.wrong(row, 0, "expected an outage that begins before it ends").into());
        }
        Ok(Some(record))
    }
}

impl From<TableError> for TraceError {
    fn from(TableError { line, problem, .. }: TableError) -> Self {
        Self::Malformed { line: line.into(), problem }
    }
}

/// Enough of a text to recognise it.
fn excerpt(text: &str) -> String {
    text.chars().take(60).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const HOUR: Duration = Duration::from_secs(3_600);

    fn nodes(count: u32) -> Vec<NodeId> {
        (0..count).map(NodeId).collect()
    }

    /// Node, beginning and end in seconds.
    fn shown(trace: &Trace, count: u32, skip: u64, hour: Duration) -> Vec<(u32, u64, u64)> {
        let seconds = |time: Time| time.since(Time::ZERO).as_nanos() / SECOND as u64;
        let outages = trace.outages(&nodes(count), Duration::from_secs(skip), hour);
        outages.iter().map(|outage| (outage.node.0, seconds(outage.from), seconds(outage.until))).collect()
    }

    #[test]
    fn a_plain_trace_says_which_node_is_down_from_when_until_when() {
        let text = "# ours\nup_s, node, down_s, why\n20,1,10,disk\n5.5,0,2,\n40,1,15,\"power, net\"\n60,1,40,\n,2,50,\n9,7,1,\n";
        let trace = Trace::parse(text, None).unwrap();
        let never = u64::MAX / SECOND as u64;
        assert_eq!(shown(&trace, 8, 0, HOUR), [(7, 1, 9), (0, 2, 5), (1, 10, 60), (2, 50, never)]);
        assert_eq!(trace.nodes(), 4);
        // Who is not there does not fail; what is over is left out; who is down is so from the beginning.
        assert_eq!(shown(&trace, 3, 30, HOUR), [(1, 0, 30), (2, 20, never)]);
        assert_eq!(shown(&trace, 2, 0, HOUR * 2), [(0, 4, 11), (1, 20, 120)]);
    }

    #[test]
    fn a_plain_trace_may_have_other_signs_units_and_times() {
        let meant = [(0, 0, 1_800), (1, 3_600, 9_000)];
        for text in [
            "node;down (h);up (h)\n0,0;0;0,5\n1;1;2,5\n",
            "\"Node\"\t\"Down_ms\"\t\"Up_ms\"\n0\t0\t1800000\n1\t3600000\t9000000\n",
            "node,down,up\n1,1700003600,1700009000\n0,1700000000,1700001800\n",
            "Failures (times in minutes)\nnode,down,up\n0,0,30\n1,60,150\n",
            "node,down_date,up_date\n0,45351.97916667,45352\n1,45352.02083333,45352.08333333\n",
            "node,down,up\n0,199602292330,199603010000\n1,199603010030,199603010200\n",
            "node,down_date,down_time,up_date,up_time\n0,240229,233000,240301,000000\n1,240301,003000,240301,020000\n",
            "node,down_min,up_min\n0,0,30\n1,60,150\n",
            "node,down,up\n1,1700003600000,1700009000000\n0,1700000000000,1700001800000\n",
            "node,down,up\n0,2/29/2024 23:30,3/1/2024 0:00\n1,3/1/2024 0:30,3/1/2024 2:00\n",
            "node;down;up\n0;29.02.2024 23:30;01.03.2024 00:00\n1;01.03.2024 00:30;01.03.2024 02:00\n",
            "Failures of 2024\nnode,down,up\n0,2024-02-29 23:30,2024-03-01 00:00\n1,2024-03-01 00:30,2024-03-01 02:00\n",
        ] {
            let trace = Trace::parse(text, None).unwrap_or_else(|error| panic!("{text:?}: {error}"));
            assert_eq!(shown(&trace, 2, 0, HOUR), meant, "{text:?}");
        }
    }

    #[test]
    fn a_summary_is_no_outage() {
        let read =
            |last: &str| Trace::parse(&format!("host,down,up\na,10,20\nb,30,60\n{last}"), None).unwrap();
        for last in ["Total,40,80", "TOTAL:,,", "Grand total,2,", "Sum,40,80", "Average,20,40\nMax,30,60"] {
            assert_eq!(read(last), read(""), "{last}");
            assert!(read(last).reading().to_string().contains("in line 4"), "{last}");
        }
        let host = read("max,70,90");
        assert_eq!((host.nodes(), host.reading().doubts.len()), (3, 1));
        assert_eq!(read("total-1,70,90").nodes(), 3);
    }

    #[test]
    fn nodes_may_count_from_1_and_stay_down() {
        let trace = Trace::parse("node,down,up\n1,60,120\n2,100,160\n3,200,NA\n", None).unwrap();
        let never = u64::MAX / SECOND as u64;
        assert_eq!(shown(&trace, 3, 0, HOUR), [(0, 60, 120), (1, 100, 160), (2, 200, never)]);
        // More nodes have room for the last, fewer would not have its number.
        assert_eq!(shown(&trace, 4, 0, HOUR), [(1, 60, 120), (2, 100, 160), (3, 200, never)]);
        assert_eq!(shown(&trace, 2, 0, HOUR), [(1, 60, 120)]);
    }

    #[test]
    fn hosts_get_numbers_in_the_order_of_their_names_or_find_their_namesakes() {
        let trace = Trace::parse("Hostname,down,up\nweb10,1,2\ndb,3,4\nweb2,5,6\nweb10,7,8\n", None).unwrap();
        assert_eq!(shown(&trace, 3, 0, HOUR), [(2, 1, 2), (0, 3, 4), (1, 5, 6), (2, 7, 8)]);
        let namesakes =
            |names: &str| trace.namesakes(&names.split(' ').map(String::from).collect::<Vec<_>>());
        assert_eq!(namesakes("web2 web10 spare db"), Ok(Some([3, 0, 1].map(NodeId).to_vec())));
        assert_eq!(namesakes("alice bob"), Ok(None));
        assert_eq!(namesakes("db web2"), Err("web10"));
        let addresses = Trace::parse("node,down,up\n10.0.0.11,1,2\n10.0.0.9,3,4\n", None).unwrap();
        assert_eq!(shown(&addresses, 2, 0, HOUR), [(1, 1, 2), (0, 3, 4)]);
        let own = Trace::parse("node,down,up\nn3,1,2\nn7,3,4\n", None).unwrap();
        assert_eq!(shown(&own, 8, 0, HOUR), [(3, 1, 2), (7, 3, 4)]);
        let ids = Trace::parse("machine_id,down,up\n6264344062,1,2\n17,3,4\n", None).unwrap();
        assert_eq!(shown(&ids, 2, 0, HOUR), [(1, 1, 2), (0, 3, 4)]);
        assert!(Trace::parse("node,down,up\nNA,1,2\n7,3,4\n", None).is_err());
        let error = Trace::parse("host,down,up\na,1,2\n,3,4\n", None).unwrap_err();
        assert_eq!(error.to_string(), "line 3: expected the name of a host, found nothing");
    }

    #[test]
    fn the_format_of_lanl_is_read_by_its_columns() {
        let text = "System,nodenumz,fru type,Prob Started,Prob Fixed\n\
                    20,5,\"a, b\",12/31/1999 23:30,1/1/2000 0:10\n\
                    20,9,x,2/28/2000 23:59,3/1/2000 0:00\n\
                    3,5,x,12/31/1999 22:30,12/31/1999 22:30\n\
                    17,,x,1/8/1997 8:40,1/8/1997 8:50\n";
        let trace = Trace::parse(text, Some(20)).unwrap();
        let leap = (58 * 1_440 + 24 * 60 + 29) * 60;
        assert_eq!(shown(&trace, 2, 0, HOUR), [(0, 0, 2_400), (1, leap, leap + 86_460)]);
        // All systems, one after the other: the node of system 3 comes first.
        let trace = Trace::parse(text, None).unwrap();
        assert_eq!(shown(&trace, 2, 0, HOUR), [(0, 0, 0), (1, 3_600, 6_000)]);
        assert_eq!(trace.nodes(), 3);
        let error = Trace::parse(text, Some(17)).unwrap_err().to_string();
        assert_eq!(error, "there is no system 17 with numbered nodes in it: it has 3, 20");
    }

    #[test]
    fn the_titles_of_lanl_may_name_their_form_and_missing_ones_are_named() {
        let text = "Failures,,,\nSystem,nodenumz,Prob Started (mm/dd/yy hh:mm),Prob Fixed (mm/dd/yy hh:mm)\n\
                    2,0,6/1/2005 10:00,6/1/2005 10:06\n2,1,6/1/2005 10:20,6/1/2005 10:30\n";
        assert_eq!(shown(&Trace::parse(text, None).unwrap(), 2, 0, HOUR), [(0, 0, 360), (1, 1_200, 1_800)]);
        for (text, cause) in [
            (text.replace("mm/dd", "dd/mm").as_str(), "lacks `Prob Started` and `Prob Fixed`"),
            ("host,down,back\na,1,2", "lacks `up_s`"),
            (
                "node,down,up,why\n0,1,2,fan\n1,3,4,disk,net,power",
                "line 3: expected no more cells than titles",
            ),
        ] {
            let error = Trace::parse(text, None).unwrap_err().to_string();
            assert!(error.contains(cause), "{error}");
        }
    }

    #[test]
    fn damage_is_told_with_its_line_and_what_was_expected() {
        let lanl = "System,nodenumz,Prob Started,Prob Fixed\n";
        for (text, error) in [
            ("", "the trace has no outages"),
            ("node,down_s,up_s\n", "the trace has no outages"),
            (
                "0,1,2\n",
                "line 1: expected the columns `node,down_s,up_s`, or `System`, `nodenumz`, `Prob Started` and `Prob Fixed`, found `0,1,2`",
            ),
            ("node,down_s,up_s\n0,1,2\nx,1,2\n", "line 3: expected the number of a node, found `x`"),
            (
                "node,down_s,up_s\n\n# no\n0,-1,2\n",
                "line 4: expected a time from 0 to 1e9 seconds, found `-1`",
            ),
            ("node,down_s,up_s\n0\n", "line 2: expected a time from 0 to 1e9 seconds, found nothing"),
            ("node,down_s,up_s\n0,1,NaN\n", "line 2: expected a time from 0 to 1e9 seconds, found `NaN`"),
            (
                "node,down,up\n0,1/2/2024,1/3/2024\n",
                "line 2: `1/3/2024` may begin with the day or the month: write dates as `2024-01-31`",
            ),
            ("node,down_s,up_s\n0,3,2\n", "line 2: expected an outage that begins before it ends"),
            (
                &format!("{lanl}2,0,2/29/1999 1:00,3/1/1999 1:00"),
                "line 2: expected a time such as `6/21/2005 10:54`, found `2/29/1999 1:00`",
            ),
            (
                &format!("{lanl}2,0,1/1/1999 24:00,3/1/1999 1:00"),
                "line 2: expected a time such as `6/21/2005 10:54`, found `1/1/1999 24:00`",
            ),
            (
                &format!("{lanl}two,0,1/1/1999 1:00,3/1/1999 1:00"),
                "line 2: expected the number of a system, found `two`",
            ),
        ] {
            assert_eq!(Trace::parse(text, None).unwrap_err().to_string(), error, "{text:?}");
        }
        let error = Trace::parse("node,down_s,up_s\n0,1,2\n", Some(2)).unwrap_err();
        assert!(error.to_string().ends_with("it has no column `System`"), "{error}");
    }

    proptest! {
        /// Nothing that a file can hold ends anything but with an error, and what is read is in order and
        /// apart.
        #[test]
        fn any_text_is_a_trace_or_an_error(rows in proptest::collection::vec("[0-9a/: .,\"#-]{0,20}", 0..8), plain: bool) {
            let header = if plain { "node,down_s,up_s" } else { "System,nodenumz,Prob Started,Prob Fixed" };
            let _ = Trace::parse(&rows.join("\n"), None);
            let _ = Trace::parse(&format!("{header}\n{}", rows.join("\n")), None);
        }

        #[test]
        fn outages_of_a_node_never_touch(spans in proptest::collection::vec((0_u32..3, 0_u32..50, 0_u32..9), 1..30)) {
            let rows: Vec<_> = spans.iter().map(|(node, from, lasts)| format!("{node},{from},{}", from + lasts)).collect();
            let trace = Trace::parse(&format!("node,down_s,up_s\n{}", rows.join("\n")), None).unwrap();
            let outages = trace.outages(&nodes(3), Duration::ZERO, HOUR);
            prop_assert!(outages.is_sorted_by_key(|outage| outage.from));
            for node in nodes(3) {
                let own: Vec<_> = outages.iter().filter(|outage| outage.node == node).collect();
                prop_assert!(own.windows(2).all(|pair| pair[0].until < pair[1].from));
                let seconds = |at: u32| Time::ZERO + Duration::from_secs(u64::from(at));
                for &(_, from, lasts) in spans.iter().filter(|span| span.0 == node.0) {
                    prop_assert!(own.iter().any(|own| own.from <= seconds(from) && seconds(from + lasts) <= own.until));
                }
            }
        }
    }
}
