//! What may be wrong about the way in which a table of jobs was read. Each doubt names the key that settles it.

use seedbed_contract::Duration;
use seedbed_contract::settings::Bytes;
use seedbed_contract::table::numeric_dates::bare_numbers;
use seedbed_contract::table::{Body, Cell, Table, Unit};

use super::cells::Row;
use super::keys::JobColumns;
use super::layout::{Clock, Layout};
use super::{Job, titles};

/// If no job needs more, the numbers are hardly bytes.
const LITTLE_RAM: Bytes = Bytes(1 << 20);
/// Percent of a core come in such steps, and most jobs have at least half a core.
const PERCENT_STEP: u32 = 5;
const HALF_IN_PERCENT: u32 = 50;

/// Larger numbers are Unix times, whose size tells their unit.
const UNIX_TIME_MIN: f64 = 1e8;
/// A start this long before all others is suspect.
const LONG_GAP: Duration = Duration::from_secs(3_600);
/// Few jobs run for more days.
const DAYS_MAX: f64 = 31.0;

/// A table and the jobs that it has given.
pub(super) struct Review<'a> {
    pub(super) table: &'a Table<'a>,
    pub(super) body: &'a Body,
    pub(super) keys: &'a JobColumns,
    pub(super) layout: &'a Layout,
    pub(super) jobs: &'a [Job],
}

impl Review<'_> {
    pub(super) fn doubts(&self) -> Vec<String> {
        let all = [
            self.ram(),
            self.cores(),
            self.durations(),
            self.durations_in_days(),
            self.arrivals(),
            self.zero_start(),
            self.deadlines(),
            self.events(),
            self.slurm(),
        ];
        all.into_iter().flatten().collect()
    }

    fn ram(&self) -> Option<String> {
        let name = self.body.name(self.layout.ram.filter(|ram| ram.is_assumed)?.column);
        let most = self.jobs.iter().filter_map(|job| Some(job.ram?.size)).max()?;
        (most > Bytes(0) && most < LITTLE_RAM).then(|| {
            format!(
                "the column {name} names no unit, so its numbers count as bytes, and no job needs even {LITTLE_RAM}: say what 1 \
                 stands for, as in `columns.ram = {{ column = {name}, unit = \"GiB\" }}`, or write `columns.ram = false`"
            )
        })
    }

    fn cores(&self) -> Option<String> {
        let name = self.body.name(self.layout.cores.first().filter(|cores| cores.is_assumed)?.column);
        let known = || self.jobs.iter().filter_map(|job| job.cores);
        let like_percent =
            known().filter(|cores| *cores >= HALF_IN_PERCENT && cores % PERCENT_STEP == 0).count();
        (like_percent * 2 > known().count()).then(|| {
            format!(
                "the column {name} counts as whole cores, but its numbers look like percent: write \
                 `columns.cores = {{ column = {name}, unit = \"percent\" }}`, or `unit = \"cores\"`"
            )
        })
    }

    /// A table that counts its arrivals in milliseconds seldom counts its run times in seconds.
    fn durations(&self) -> Option<String> {
        let Layout { arrival, start, end, duration, .. } = self.layout;
        let clock = arrival.or(*start).or(*end).and_then(|moments| match moments.unit {
            Clock::Numbers(unit) => Some(unit),
            Clock::Dates(_) => None,
        });
        let mut units = clock.into_iter().chain(duration.map(|duration| duration.unit));
        let other = units.find(|unit| ![Unit::S, Unit::D].contains(unit))?;
        let (key, times) = self.layout.spans().find(|(_, times)| times.is_assumed)?;
        Some(self.other_unit(key, times.column, &format!("other times are in {other}"), other))
    }

    fn other_unit(&self, key: &str, column: usize, reason: &str, unit: Unit) -> String {
        let name = self.body.name(column);
        format!(
            "the column {name} names no unit, so it counts as seconds, while {reason}: write \
             `columns.{key} = {{ column = {name}, unit = \"{unit}\" }}`, or `unit = \"s\"`"
        )
    }

    /// In a spreadsheet, the difference of two dates is a number of days.
    fn durations_in_days(&self) -> Option<String> {
        let may_be_days = |column: usize| {
            let mut numbers = bare_numbers(self.table, self.body, column);
            numbers.clone().all(|value| value <= DAYS_MAX) && numbers.any(|value| value.fract() != 0.0)
        };
        let (key, times) = self.layout.spans().find(|(_, times)| {
            self.layout.has_day_numbers && times.is_assumed && may_be_days(times.column)
        })?;
        Some(self.other_unit(key, times.column, "the dates count days", Unit::D))
    }

    /// A table whose title counts its run times in milliseconds may count its arrivals in them, too.
    fn arrivals(&self) -> Option<String> {
        let unit = self.layout.duration.filter(|_| self.keys.duration.is_none())?.unit;
        let column = self.layout.arrival.or(self.layout.start).filter(|moments| moments.is_assumed)?.column;
        let is_small = matches!(self.table.cell(self.body.first, column), Cell::Number(time, None) if time < UNIX_TIME_MIN);
        (is_small && unit < Unit::S)
            .then(|| self.other_unit("arrival", column, &format!("the durations are in {unit}"), unit))
    }

    /// Traces write 0 for a start that is unknown. Without arrivals, only its distance from all other starts shows that.
    fn zero_start(&self) -> Option<String> {
        let Layout { arrival: None, duration: None, start: Some(start), .. } = self.layout else {
            return None;
        };
        let gap = self.jobs.iter().map(|job| job.arrival).find(|arrival| !arrival.is_zero())?;
        let rest = self.jobs.last()?.arrival - gap;
        let is_zero =
            |row| matches!(self.table.cell(row, start.column), Cell::Number(time, _) if time == 0.0);
        let row = (self.body.first..self.table.rows()).find(|row| is_zero(*row))?;
        (gap > LONG_GAP.max(rest) && self.jobs[0].run? > gap).then(|| {
            format!(
                "a job starts at 0, as in line {}, and runs for the {gap} until any other starts: remove such rows if 0 means \
                 that the start is unknown",
                self.table.line(row)
            )
        })
    }

    fn deadlines(&self) -> Option<String> {
        let column = self.layout.deadline.filter(|_| self.keys.deadline.is_none())?.column;
        let is_clear = titles::DEADLINE.rank(self.body.title(column)) == Some(0);
        let with_deadline = || self.jobs.iter().filter_map(|job| Some((job.arrival, job.deadline?)));
        let first = with_deadline().next()?.1;
        // One and the same number is a time after the arrival. So is any number that lies before its arrival.
        let may_be_moments = with_deadline().all(|(arrival, deadline)| deadline >= arrival)
            && with_deadline().any(|(arrival, deadline)| arrival > Duration::ZERO && deadline != first);
        let name = self.body.name(column);
        (may_be_moments && !is_clear).then(|| {
            format!(
                "the column {name} counts from each job's arrival, but it may hold points in time: write `columns.due = {name}` \
                 if it does, or else `columns.deadline = {name}`"
            )
        })
    }

    fn events(&self) -> Option<String> {
        let is_free = |column: &usize| self.layout.status != Some(*column);
        let mut columns = (0..self.table.width()).filter(is_free);
        let name =
            self.body.name(columns.find(|column| titles::EVENT.rank(self.body.title(*column)).is_some())?);
        Some(format!(
            "each row counts as a job, but the column {name} says that rows are events: join the rows of each job, or choose one \
             event by `columns.status = {name}` and `columns.finished`"
        ))
    }

    fn slurm(&self) -> Option<String> {
        let mut rows = (self.body.first..self.table.rows()).map(|index| Row { table: self.table, index });
        if let Some(sacct) = self.layout.sacct {
            let line = self.table.line(rows.find(|row| sacct.is_cut(*row, self.layout.user))?.index);
            return Some(format!(
                "`sacct` has cut a name in line {line}, so users may merge, or steps count as jobs: export with `--parsable2`"
            ));
        }
        let column = self.body.position(&["JobID", "JobIDRaw"])?;
        let has_steps =
            rows.any(|row| [".batch", ".extern"].iter().any(|step| row.text(column).ends_with(step)));
        (has_steps && self.keys.format.is_none()).then(|| {
            "the steps of Slurm's jobs count as further jobs: write `columns.format = \"sacct\"`".into()
        })
    }
}
