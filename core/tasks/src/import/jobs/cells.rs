//! The values in the cells of a table of jobs: points in time, durations, cores and sizes.

use seedbed_contract::Duration;
use seedbed_contract::settings::{Bytes, DURATION_MAX};
use seedbed_contract::table::number::compound_seconds;
use seedbed_contract::table::numeric_dates::UNKNOWN;
use seedbed_contract::table::unit::{has_any, size_unit};
use seedbed_contract::table::{Cell, Table, Unit, cell};

use super::layout::{Clock, Measure, Moments};
use super::sacct::{CUT, Sacct};
use super::{Ram, RamScope};
use crate::hub::CORES_MAX;

/// A point in time, in nanoseconds on the clock of its table.
pub(super) type Moment = i128;

/// The words for a missing value that batch systems and pandas have, besides those of all tables.
const MISSING: [&str; 6] = ["unknown", "unlimited", "partition_limit", "invalid", "nat", "<na>"];
/// 300 % times 0.01 is a little more than 3.
const ROUNDING_ERROR: f64 = 1e-9;

/// A cell that does not hold what its column should.
#[derive(Clone, Copy, Debug)]
pub(super) struct BadCell {
    pub(super) column: usize,
    pub(super) expected: &'static str,
}

/// The cores of a job.
#[derive(Clone, Copy, Debug)]
pub(super) struct Cores {
    pub(super) count: u32,
    pub(super) is_rounded: bool,
}

/// One row of a table. Each of its values may be missing.
#[derive(Clone, Copy, Debug)]
pub(super) struct Row<'t> {
    pub(super) table: &'t Table<'t>,
    pub(super) index: usize,
}

impl<'t> Row<'t> {
    pub(super) fn text(self, column: usize) -> &'t str {
        self.table.text(self.index, column)
    }

    /// What a cell holds, with the marks of batch systems for missing values.
    pub(super) fn cell(self, column: usize) -> Cell {
        match self.table.cell(self.index, column) {
            Cell::Number(UNKNOWN, None) => Cell::Missing,
            Cell::Text if has_any(&[self.text(column)], &MISSING) => Cell::Missing,
            cell => cell,
        }
    }

    pub(super) fn is_missing(self, column: usize) -> bool {
        self.cell(column) == Cell::Missing
    }

    pub(super) fn moment(self, moments: &Moments) -> Result<Option<Moment>, BadCell> {
        let column = moments.column;
        let bad = |expected| BadCell { column, expected };
        match (self.cell(column), moments.unit) {
            (Cell::Missing, _) => Ok(None),
            (Cell::Number(value, own), Clock::Numbers(unit)) => {
                nanos(value, own.unwrap_or(unit)).map(Some).ok_or(bad("a point in time"))
            }
            (_, Clock::Numbers(_)) => {
                Err(bad("a point in time (all rows as numbers, or all as `2024-01-31 10:54:00`)"))
            }
            (_, Clock::Dates(form)) => {
                let nanos =
                    form.read(self.text(column)).ok_or(bad("a date such as `2024-01-31 10:54:00`"))?;
                Ok(Some(nanos.into()))
            }
        }
    }

    pub(super) fn duration(self, times: &Measure<Unit>, is_sacct: bool) -> Result<Option<Duration>, BadCell> {
        let text = self.text(times.column);
        let nanos = match self.cell(times.column) {
            Cell::Missing => return Ok(None),
            Cell::Number(value, own) => nanos(value, own.unwrap_or(times.unit)),
            _ if is_sacct && let Some(start) = text.strip_suffix(CUT) => {
                if MISSING
                    .iter()
                    .any(|word| !start.is_empty() && word.starts_with(&start.to_ascii_lowercase()))
                {
                    return Ok(None);
                }
                cut_elapsed(start)
            }
            // Only Slurm says that `03:04` has minutes and seconds.
            _ if is_sacct && text.matches(':').count() == 1 => elapsed(&format!("0:{text}")),
            _ => elapsed(text).or_else(|| nanos(compound_seconds(text)?, Unit::S)),
        };
        let expected = "a duration from 0 to 100 years, such as `90`, `1.5 min`, `1m 30s` or `00:01:30`";
        nanos.and_then(span).map(Some).ok_or(BadCell { column: times.column, expected })
    }

    /// `factor` is the cores that 1 stands for. A job takes whole cores, and at least one.
    pub(super) fn cores(self, column: usize, factor: f64) -> Result<Option<Cores>, BadCell> {
        if self.is_missing(column) {
            return Ok(None);
        }
        let cores = self.number_and_suffix(column).and_then(|(number, suffix)| match suffix {
            "" => Some(number * factor),
            "%" => Some(number / 100.0),
            "m" => Some(number / 1000.0),
            _ => None,
        });
        let expected = "0 to 1,000,000 cores, such as `4`, `0.5`, `50%` or `500m`";
        let cores =
            cores.filter(|cores| *cores <= f64::from(CORES_MAX)).ok_or(BadCell { column, expected })?;
        let whole = (cores - ROUNDING_ERROR).ceil().max(1.0);
        Ok(Some(Cores { count: whole as u32, is_rounded: whole - cores > ROUNDING_ERROR }))
    }

    pub(super) fn ram(self, sizes: &Measure<Bytes>, sacct: Option<Sacct>) -> Result<Option<Ram>, BadCell> {
        if self.is_missing(sizes.column) {
            return Ok(None);
        }
        let bad =
            BadCell { column: sizes.column, expected: "a size of at least 0, such as `1024` or `4GiB`" };
        let (number, suffix) = self.number_and_suffix(sizes.column).ok_or(bad)?;
        // Before 21.08, Slurm wrote `c` for each core and `n` for each node. Since then, it writes the total.
        let scope = match suffix.chars().last() {
            Some('c') => RamScope::Core,
            Some('n') => RamScope::Worker,
            _ if sacct.is_some() => RamScope::Job,
            _ => RamScope::Worker,
        };
        let suffix = suffix.strip_suffix(['c', 'n', '?']).unwrap_or(suffix);
        let unit = if suffix.is_empty() { sizes.unit } else { size_unit(suffix).ok_or(bad)? };
        let bytes =
            Some((number * unit.0 as f64).ceil()).filter(|bytes| *bytes < u64::MAX as f64).ok_or(bad)?;
        let nodes = sacct.map_or(Ok(None), |sacct| sacct.nodes(self))?;
        Ok(Some(Ram { size: Bytes(bytes as u64), scope, nodes }))
    }

    /// A whole number up to `most`.
    pub(super) fn count(
        self,
        column: usize,
        most: u32,
        expected: &'static str,
    ) -> Result<Option<u32>, BadCell> {
        match self.cell(column) {
            Cell::Missing => Ok(None),
            Cell::Number(value, None) if value.fract() == 0.0 && (0.0..=f64::from(most)).contains(&value) => {
                Ok(Some(value as u32))
            }
            _ => Err(BadCell { column, expected }),
        }
    }

    /// The user whom a cell names. Spreadsheets and web pages have several kinds of spaces.
    pub(super) fn user(self, column: usize) -> Option<String> {
        let name = self.text(column).replace(char::is_whitespace, " ");
        (!name.is_empty() && !self.is_unknown(column)).then_some(name)
    }

    /// Whether a cell has the mark of logs for a value that was not recorded.
    pub(super) fn is_unknown(self, column: usize) -> bool {
        self.table.cell(self.index, column) == Cell::Number(UNKNOWN, None)
    }

    /// Whether a cell gives only a lower bound, as `>24` in Azure's traces. It counts as that bound.
    pub(super) fn is_bound(self, column: usize) -> bool {
        self.text(column).starts_with('>')
    }

    /// A number of at least 0, and what follows it.
    pub(super) fn number_and_suffix(self, column: usize) -> Option<(f64, &'t str)> {
        let text = self.text(column).trim_start_matches(['>', ' ']);
        let (number, suffix) = text.split_at(text.rfind(|letter: char| letter.is_ascii_digit())? + 1);
        match cell(number, self.table.decimal()) {
            Cell::Number(number, None) if number >= 0.0 => Some((number, suffix.trim())),
            _ => None,
        }
    }
}

/// A time between two moments, if it is neither negative nor beyond what a run can have.
pub(super) fn span(nanos: Moment) -> Option<Duration> {
    u64::try_from(nanos).ok().map(Duration::from_nanos).filter(|span| *span <= DURATION_MAX)
}

/// The whole part is multiplied exactly, because a time since 1970 has more nanoseconds than a float has digits.
fn nanos(value: f64, unit: Unit) -> Option<Moment> {
    const VALUE_MAX: f64 = 1e20;
    let whole = || value.trunc() as Moment * unit.nanos() as Moment;
    (value.abs() < VALUE_MAX).then(|| whole() + (value.fract() * unit.nanos()).round() as Moment)
}

/// What the default layout of `sacct` leaves of ten days or more: `28-00:00:`, `365-00:00` or `1000-00:0`. Lost digits count as 0.
fn cut_elapsed(start: &str) -> Option<Moment> {
    let (_, minutes) = start.split_once(':')?;
    let lost = "00:00".get(minutes.len()..).filter(|_| !minutes.is_empty())?;
    elapsed(&format!("{start}{lost}"))
}

/// A duration such as `26:03:04`, Slurm's `1-02:03:04`, or pandas' `1 days 02:03:04.5`. `03:04` may be hours or minutes.
fn elapsed(text: &str) -> Option<Moment> {
    let with_days = [" days ", " day ", "-"].iter().find_map(|sign| text.split_once(sign));
    let (days, clock) = with_days.unwrap_or(("0", text));
    let (hours, rest) = clock.split_once(':')?;
    let (minutes, seconds) = rest.split_once(':')?;
    let part = |text: &str, unit: Unit, end: f64| {
        let is_plain = text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
        nanos(text.parse().ok().filter(|value| is_plain && *value < end)?, unit)
    };
    let long = part(days, Unit::D, f64::MAX)? + part(hours, Unit::H, f64::MAX)?;
    Some(long + part(minutes, Unit::Min, 60.0)? + part(seconds, Unit::S, 60.0)?)
}
