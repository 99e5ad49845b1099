//! Jobs from a log in the Standard Workload Format, or from any table with one job in each row.
//!
//! The jobs are filtered and sorted here once, together with their times of arrival, so that each keeps its own time.

mod cells;
mod doubts;
mod keys;
mod layout;
mod rows;
mod sacct;
#[cfg(test)]
mod tests;
mod titles;

use seedbed_contract::Duration;
use seedbed_contract::distribution::Reading;
use seedbed_contract::import::swf_with_reading;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::settings::Bytes;
use seedbed_contract::table::columns::{body_with_few_titles, has_extra_bars};
use seedbed_contract::table::margins::read_rows;
use seedbed_contract::table::notes::Notes;
use seedbed_contract::table::{Body, Columns, Table, TableError};
use seedbed_sort::ColdSort;

use super::{ARRIVALS_MAX, Arrival};
use crate::hub::UserId;
use cells::{BadCell, Moment, Row};
use doubts::Review;
pub(crate) use keys::JobColumns;
use layout::{Clock, Layout, needs_titles, titled_width};
use rows::{Content, Listed, Skip};

/// The maximum number of tasks in one submission.
pub(crate) const TASKS_MAX: u32 = 100_000;
/// The numbers in a line of the Standard Workload Format.
const SWF_FIELDS: usize = 18;

/// The jobs of a file, in the order of their arrival.
#[derive(Debug, Default)]
pub(crate) struct Jobs {
    pub(crate) list: Vec<Job>,
    /// Without arrivals, the jobs are in the order of their rows.
    pub(crate) has_arrivals: bool,
    /// Whether the file is a table without a column of cores.
    pub(crate) lacks_cores: bool,
    pub(crate) user_names: OrderedMap<UserId, String>,
}

/// A job. What its file lacks is `None`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct Job {
    pub(crate) name: JobName,
    /// The time from the arrival of the first job.
    pub(crate) arrival: Duration,
    pub(crate) run: Option<Duration>,
    pub(crate) estimate: Option<Duration>,
    pub(crate) cores: Option<u32>,
    pub(crate) ram: Option<Ram>,
    pub(crate) input: Option<Bytes>,
    pub(crate) output: Option<Bytes>,
    pub(crate) user: Option<UserId>,
    pub(crate) priority: Option<u32>,
    /// The time from its own arrival.
    pub(crate) deadline: Option<Duration>,
    /// The number of equal tasks, each with the run time, the cores and the memory.
    pub(crate) tasks: u32,
}

/// The memory of a job, as its file gives it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct Ram {
    pub(crate) size: Bytes,
    pub(crate) scope: RamScope,
    /// The number of machines on which the job ran.
    pub(crate) nodes: Option<u32>,
}

/// What needs a size of memory.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum RamScope {
    Worker,
    Core,
    Job,
}

impl Jobs {
    /// What each job has got from its file.
    fn described(&self) -> impl Iterator<Item = String> {
        self.list.iter().map(|job| {
            let parts = [
                self.has_arrivals.then(|| format!("arrival {}", job.arrival)),
                job.run.map(|run| format!("duration {run}")),
                job.cores.map(|cores| format!("cores {cores}")),
                job.ram
                    .map(|ram| format!("ram {} per {}", ram.size, format!("{:?}", ram.scope).to_lowercase())),
                job.input.map(|size| format!("input {size}")),
                job.output.map(|size| format!("output {size}")),
                job.estimate.map(|estimate| format!("estimate {estimate}")),
                job.deadline.map(|deadline| format!("deadline after {deadline}")),
                job.user.and_then(|user| self.user_names.get(&user)).map(|name| format!("user {name:?}")),
                (job.tasks > 1).then(|| format!("tasks {}", job.tasks)),
            ];
            parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
        })
    }
}

/// What tells a job from the others of its file.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum JobName {
    /// Its number in a log.
    Number(u64),
    /// Its line in a table.
    Line(u32),
}

impl From<&Arrival> for Job {
    fn from(job: &Arrival) -> Self {
        Self {
            name: JobName::Number(job.job),
            arrival: job.submit,
            run: job.run,
            estimate: job.estimate,
            cores: job.processors,
            // Logs give the memory for each processor, of machines that are not those of the scenario.
            ram: None,
            input: None,
            output: None,
            user: job.user.map(|user| UserId(user.into())),
            priority: None,
            deadline: None,
            tasks: 1,
        }
    }
}

/// Reads the jobs of a text, and says how.
///
/// # Errors
/// The first mistake, with its line.
pub(crate) fn read(text: &str, keys: Option<&JobColumns>) -> Result<(Jobs, Reading), String> {
    match (form(text), keys) {
        (Form::Swf, Some(_)) => {
            Err("is in the Standard Workload Format, whose columns are fixed: remove `columns`".into())
        }
        (Form::Swf | Form::Numbers, None) => {
            let (log, reading) = swf_with_reading(text).map_err(|error| error.to_string())?;
            let jobs =
                Jobs { list: log.iter().map(Job::from).collect(), has_arrivals: true, ..Jobs::default() };
            let reading = reading.with_first_rows(jobs.described());
            Ok((jobs, reading))
        }
        _ => table(text, keys.unwrap_or(&JobColumns::default())).map_err(|error| error.to_string()),
    }
}

enum Form {
    Swf,
    /// As many numbers as SWF has, but none of its comments.
    Numbers,
    Table,
}

fn form(text: &str) -> Form {
    let mut lines = text.lines().map(str::trim).filter(|line| !line.is_empty()).peekable();
    let has_comment = lines.peek().is_none_or(|line| line.starts_with(';'));
    let first = lines.find(|line| !line.starts_with(';')).unwrap_or_default();
    let numbers = first.split_whitespace().filter(|word| word.parse::<f64>().is_ok()).count();
    // A table with semicolons may begin with an empty cell.
    match (has_comment && (numbers >= SWF_FIELDS || !first.contains(';')), numbers) {
        (true, _) => Form::Swf,
        (false, SWF_FIELDS) if !first.contains([',', '|']) => Form::Numbers,
        (false, _) => Form::Table,
    }
}

fn table(text: &str, keys: &JobColumns) -> Result<(Jobs, Reading), TableError> {
    let mut tally = Tally::default();
    let signs = Columns { decimal: keys.decimal, ..Columns::default() };
    let (mut table, mut body) = read_rows(text, &signs, true, &mut tally.notes)?;
    if !body.has_titles() && needs_titles(keys) {
        body = body_with_few_titles(&table);
    }
    let rows = table.rows() - body.first;
    if rows == 0 {
        let problem = "no row has a number or a date: expected a table with one job in each row";
        return Err(table.wrong(0, 0, problem));
    }
    if rows > ARRIVALS_MAX {
        let problem = format!("expected at most {ARRIVALS_MAX} jobs");
        return Err(table.wrong(body.first + ARRIVALS_MAX, 0, problem));
    }
    let (layout, dates) = Layout::find(&mut table, &body, keys)?;
    let listed = tally.collect(&table, &body, &layout, keys)?;
    if listed.is_empty() {
        let problem = format!("no row is a job: {}", tally.skipped().join(", "));
        return Err(tally.first_bad.unwrap_or_else(|| table.wrong(body.first, 0, problem)));
    }
    let list = in_order(listed, &layout)?;
    let jobs = Jobs {
        list,
        has_arrivals: layout.has_arrivals(),
        lacks_cores: layout.cores.is_empty(),
        user_names: std::mem::take(&mut tally.user_names),
    };

    let form = match layout.sacct {
        Some(_) => "output of sacct",
        None if layout.is_gwf => "Grid Workloads Format",
        None => "table",
    };
    let uses = layout.uses(keys);
    let mut reading = Reading::new(form, jobs.list.len(), "job")
        .with_columns(uses.iter().map(|it| format!("{} = {}{}", it.key, body.name(it.column), it.unit)))
        .with_span(if jobs.has_arrivals { jobs.list.last().map(|job| job.arrival) } else { None })
        .with_first_rows(jobs.described());
    reading.remarks = derivations(&layout);
    reading.remarks.extend(tally.remarks(rows));
    // Any of them may hold the size of the jobs, so each run names them.
    let is_unused =
        |column: &usize| uses.iter().all(|it| it.column != *column) && !dates.joined_columns.contains(column);
    let unused: Vec<String> =
        (0..titled_width(&table, &body)).filter(is_unused).map(|column| body.name(column)).collect();
    reading.remarks.extend((!unused.is_empty()).then(|| format!("not used: {}", unused.join(", "))));
    reading.doubts = Review { table: &table, body: &body, keys, layout: &layout, jobs: &jobs.list }.doubts();
    tally.notes.add_to(&mut reading);
    dates.add_to(&mut reading);
    if let Some(first) = &tally.first_bad {
        reading
            .doubts
            .push(format!("bad rows are skipped: {} of {rows}. The first is at {first}", tally.bad));
    }
    Ok((jobs, reading))
}

/// Sorts the jobs by their arrival, and counts it from the first one. Jobs of the same time keep the order of their rows.
fn in_order(mut listed: Vec<Listed>, layout: &Layout) -> Result<Vec<Job>, TableError> {
    const DAY: Moment = 86_400_000_000_000;
    let wrong = |listed: &Listed, problem: &str| {
        let line = if let JobName::Line(line) = listed.job.name { line } else { 1 };
        TableError { line, column: 1, problem: problem.into() }
    };
    let has_dates =
        layout.arrival.or(layout.start).is_some_and(|moments| matches!(moments.unit, Clock::Dates(_)));
    let passes_midnight =
        |pair: &&[Listed]| pair[0].arrival < DAY && pair[0].arrival - pair[1].arrival > DAY / 2;
    if has_dates && let Some(pair) = listed.windows(2).find(passes_midnight) {
        return Err(wrong(
            &pair[1],
            "this time of day seems to be that of the next day: write the dates, too",
        ));
    }
    if !listed.is_sorted_by_key(|listed| listed.arrival) {
        listed.cold_sort_by_key(|listed| listed.arrival);
    }
    let first = listed.first().map_or(0, |listed| listed.arrival);
    let late = "this job arrives more than 100 years after the first one: name the unit of the times, as in `columns.unit = \"us\"`";
    let timed = |listed: Listed| match cells::span(listed.arrival - first) {
        Some(arrival) => Ok(Job { arrival, ..listed.job }),
        None => Err(wrong(&listed, late)),
    };
    listed.into_iter().map(timed).collect()
}

/// How the quantities that have no column follow from the others.
fn derivations(layout: &Layout) -> Vec<String> {
    let arrival = match (layout.arrival, layout.start, layout.end) {
        (Some(_), ..) => None,
        (None, Some(_), _) => Some("arrival = start"),
        (None, None, Some(_)) => Some("arrival = end - duration"),
        (None, None, None) => Some("no arrivals"),
    };
    let duration = match (layout.duration, layout.start) {
        (Some(_), _) => None,
        (None, Some(start)) if layout.sacct.is_some() && matches!(start.unit, Clock::Dates(_)) => {
            Some("duration = end - start (wrong across a change of the clocks: export `Elapsed`, too)")
        }
        (None, Some(_)) => Some("duration = end - start"),
        (None, None) => Some("duration = end - arrival"),
    };
    arrival.into_iter().chain(duration).map(str::to_owned).collect()
}

/// Counts the rows that are skipped, and the values that are changed.
#[derive(Debug, Default)]
struct Tally {
    notes: Notes,
    user_names: OrderedMap<UserId, String>,
    skipped: OrderedMap<Skip, usize>,
    bad: usize,
    first_bad: Option<TableError>,
    unknown: usize,
    rounded: usize,
    /// The jobs that held other cores than they had requested.
    resized: usize,
    bounds: usize,
    tasks: Option<u64>,
}

impl Tally {
    /// The jobs of all rows.
    fn collect(
        &mut self,
        table: &Table<'_>,
        body: &Body,
        layout: &Layout,
        keys: &JobColumns,
    ) -> Result<Vec<Listed>, TableError> {
        let width = titled_width(table, body);
        let free_text = layout.sacct.and_then(|sacct| sacct.free_text);
        let bars_move_values =
            free_text.is_some_and(|text| layout.uses(keys).iter().any(|it| it.column > text));
        let expected = match layout.sacct {
            Some(_) => {
                "no more cells than titles (`sacct` does not quote a `|`: export without fields such as `JobName`, \
                 `SubmitLine` and `Constraints`)"
            }
            None => "no more cells than titles (put text with a separator in quotes)",
        };
        let mut jobs = Vec::with_capacity(table.rows() - body.first);
        for index in body.first..table.rows() {
            // A decimal comma makes two cells of one, and moves all later cells to the wrong column.
            let content =
                if table.len(index) > width || bars_move_values && has_extra_bars(table, body, index) {
                    Err(BadCell { column: width, expected })
                } else {
                    rows::read(Row { table, index }, layout, keys)
                };
            match content {
                Ok(Content::Job(listed)) => {
                    self.unknown += usize::from(listed.job.run.is_none());
                    self.rounded += usize::from(listed.has_rounded_cores);
                    self.resized += usize::from(listed.has_other_request);
                    self.bounds += usize::from(listed.has_bounds);
                    if let Some((user, column)) = listed.job.user.zip(layout.user) {
                        self.user_names.entry(user).or_insert_with(|| table.text(index, column).into());
                    }
                    jobs.push(listed);
                }
                Ok(Content::Skipped(skip)) => {
                    *self.skipped.entry(skip).or_default() += 1;
                    self.notes.skip(skip.about(), table.line(index), None);
                }
                Err(BadCell { column, expected }) => {
                    // Finding the place of a cell takes as long as reading all lines above it.
                    let error = || {
                        table.no_number(index, column, &format!("{expected} in column {}", body.name(column)))
                    };
                    if !keys.skip_bad_rows {
                        let mut error = error();
                        error.problem += " (`columns.skip_bad_rows = true` skips such rows)";
                        return Err(error);
                    }
                    self.bad += 1;
                    self.notes.skip("bad rows", table.line(index), None);
                    self.first_bad.get_or_insert_with(error);
                }
            }
        }
        self.tasks = layout.tasks.map(|_| jobs.iter().map(|listed| u64::from(listed.job.tasks)).sum());
        Ok(jobs)
    }

    /// Such as `3 unfinished`, for each reason.
    fn skipped(&self) -> Vec<String> {
        let sound = self.skipped.iter().map(|(skip, count)| format!("{count} {}", skip.about()));
        sound.chain((self.bad > 0).then(|| format!("{} bad", self.bad))).collect()
    }

    fn remarks(&self, rows: usize) -> impl Iterator<Item = String> {
        let skipped = self.skipped.values().sum::<usize>() + self.bad;
        let remarks = [
            self.tasks.map(|tasks| format!("tasks: {tasks}")),
            (skipped > 0)
                .then(|| format!("rows skipped: {skipped} of {rows} ({})", self.skipped().join(", "))),
            (self.unknown > 0)
                .then(|| format!("jobs with the duration -1, which take `work`: {}", self.unknown)),
            (self.rounded > 0).then(|| format!("jobs whose cores were rounded up: {}", self.rounded)),
            (self.resized > 0)
                .then(|| format!("jobs that held other cores than they requested: {}", self.resized)),
            (self.bounds > 0)
                .then(|| format!("jobs with a bound such as `>24`, which counts as 24: {}", self.bounds)),
        ];
        remarks.into_iter().flatten()
    }
}
