//! Turns one row of a table into a job.

use seedbed_contract::Duration;
use seedbed_contract::table::Cell;

use super::cells::{BadCell, Cores, Moment, Row, span};
use super::keys::{JobColumns, PriorityOrder};
use super::layout::{Layout, Moments};
use super::{Job, JobName, TASKS_MAX, sacct};
use crate::hub::UserId;

/// The states of jobs that had not ended when their table was written.
const UNFINISHED: [&str; 12] = [
    "running",
    "waiting",
    "pending",
    "queued",
    "ready",
    "blocked",
    "suspended",
    "requeued",
    "submitted",
    "scheduled",
    "assigned",
    "held",
];

/// What a row holds.
#[derive(Debug)]
pub(super) enum Content {
    Job(Listed),
    Skipped(Skip),
}

/// A job, before the first arrival of its table is known.
#[derive(Debug)]
pub(super) struct Listed {
    pub(super) job: Job,
    /// 0 in a table without arrivals.
    pub(super) arrival: Moment,
    pub(super) has_rounded_cores: bool,
    /// Whether it requested other cores than it held.
    pub(super) has_other_request: bool,
    pub(super) has_bounds: bool,
}

/// Why a sound row is not a job.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum Skip {
    Unfinished,
    NoArrival,
    NoStart,
    NoRunTime,
    NoTasks,
    Step,
}

impl Skip {
    /// It follows a number of rows.
    pub(super) const fn about(self) -> &'static str {
        match self {
            Self::Unfinished => "unfinished",
            Self::NoArrival => "without an arrival",
            Self::NoStart => "without a start",
            Self::NoRunTime => "without a run time",
            Self::NoTasks => "without tasks",
            Self::Step => "steps of jobs",
        }
    }
}

/// Reads a row.
pub(super) fn read(row: Row<'_>, layout: &Layout, keys: &JobColumns) -> Result<Content, BadCell> {
    if layout.sacct.is_some_and(|sacct| sacct.is_step(row)) {
        return Ok(Content::Skipped(Skip::Step));
    }
    let is_sacct = layout.sacct.is_some();
    let state = layout.status.map_or("", |column| row.text(column));
    if !is_finished(state, keys, is_sacct) {
        return Ok(Content::Skipped(Skip::Unfinished));
    }
    let (arrival, run) = match times(row, layout)? {
        Times::Known { arrival, run } => (arrival, run),
        Times::Lacking(skip) => return Ok(Content::Skipped(skip)),
    };
    // A job that was withdrawn from the queue would wait for its cores here, and hold up others.
    if has_never_started(row, layout, state, arrival, run) {
        return Ok(Content::Skipped(Skip::NoStart));
    }
    let tasks = optional(layout.tasks, |column| row.count(column, TASKS_MAX, "0 to 100,000 tasks"))?;
    if tasks == Some(0) {
        return Ok(Content::Skipped(Skip::NoTasks));
    }
    let (cores, has_other_request) = held_cores(row, layout)?;
    let due = optional(layout.due, |due| {
        let early = BadCell { column: due.column, expected: "a deadline after the job's arrival" };
        row.moment(&due)?.map(|due| span(due - arrival).ok_or(early)).transpose()
    })?;
    let priority =
        optional(layout.priority, |column| row.count(column, u32::MAX, "a whole number from 0 on"))?;
    // The hub takes the highest first. A fixed mirror keeps the order among the jobs of several tables.
    let is_reversed = keys.priority_order == PriorityOrder::LowestFirst;
    let job = Job {
        name: JobName::Line(row.table.line(row.index)),
        arrival: Duration::ZERO,
        run,
        estimate: optional(layout.estimate, |estimate| row.duration(&estimate, is_sacct))?,
        cores: cores.map(|cores| cores.count),
        ram: optional(layout.ram, |ram| row.ram(&ram, layout.sacct))?,
        input: optional(layout.input, |sizes| row.ram(&sizes, None))?.map(|data| data.size),
        output: optional(layout.output, |sizes| row.ram(&sizes, None))?.map(|data| data.size),
        user: layout.user.and_then(|column| row.user(column)).map(|name| UserId::named(&name)),
        priority: priority.map(|number| if is_reversed { u32::MAX - number } else { number }),
        deadline: optional(layout.deadline, |deadline| row.duration(&deadline, is_sacct))?.or(due),
        tasks: tasks.unwrap_or(1),
    };
    let mut amounts = layout.cores.iter().map(|cores| cores.column).chain(layout.ram.map(|ram| ram.column));
    Ok(Content::Job(Listed {
        job,
        arrival,
        has_rounded_cores: cores.is_some_and(|cores| cores.is_rounded),
        has_other_request,
        has_bounds: amounts.any(|column| row.is_bound(column)),
    }))
}

fn has_never_started(
    row: Row<'_>,
    layout: &Layout,
    state: &str,
    arrival: Moment,
    run: Option<Duration>,
) -> bool {
    let lacks_start = layout
        .start
        .is_some_and(|start| row.is_missing(start.column) || arrival > 0 && row.text(start.column) == "0");
    // A log in SWF that was saved as a table has the status 5.
    let is_cancelled =
        state == "5" || state.get(.."cancel".len()).is_some_and(|it| it.eq_ignore_ascii_case("cancel"));
    let has_no_cores = || {
        let lacks_allocation = match layout.cores[..] {
            [held, _requested] => row.is_missing(held.column) || is_zero(row, held.column),
            [only] => is_zero(row, only.column),
            _ => false,
        };
        lacks_allocation || layout.sacct.is_some_and(|sacct| sacct.has_no_nodes(row))
    };
    // Older versions of Slurm give a cancelled job the moment of its cancellation as its start.
    lacks_start && is_cancelled
        || run == Some(Duration::ZERO) && (lacks_start || is_cancelled || has_no_cores())
}

fn is_zero(row: Row<'_>, column: usize) -> bool {
    row.cell(column) == Cell::Number(0.0, None)
}

/// The cores that a job held, or else those that it requested. Also tells whether the row has both, and they differ.
fn held_cores(row: Row<'_>, layout: &Layout) -> Result<(Option<Cores>, bool), BadCell> {
    let read =
        |nth: usize| optional(layout.cores.get(nth), |cores| row.cores(cores.column, cores.unit.cores()));
    Ok(match (read(0)?, read(1)?) {
        (Some(_), Some(requested)) if is_zero(row, layout.cores[0].column) => (Some(requested), false),
        (Some(held), Some(requested)) => (Some(held), held.count != requested.count),
        (held, requested) => (held.or(requested), false),
    })
}

fn is_finished(state: &str, keys: &JobColumns, is_sacct: bool) -> bool {
    if keys.finished.is_empty() {
        return !UNFINISHED.iter().any(|known| known.eq_ignore_ascii_case(state));
    }
    keys.finished
        .iter()
        .any(|known| known.eq_ignore_ascii_case(state) || is_sacct && sacct::has_state(state, known))
}

/// When a job arrived and how long it ran.
enum Times {
    Known { arrival: Moment, run: Option<Duration> },
    Lacking(Skip),
}

fn times(row: Row<'_>, layout: &Layout) -> Result<Times, BadCell> {
    let moment = |moments: Option<Moments>| optional(moments, |moments| row.moment(&moments));
    let arrival = moment(layout.arrival.or(layout.start))?;
    // A start of 0 after a later arrival stands for a job that never started.
    let beginning =
        moment(layout.beginning())?.filter(|start| *start != 0 || arrival.is_none_or(|at| at <= 0));
    // Alibaba's traces write 0 as the end of a job that still runs.
    let end = moment(layout.end)?.filter(|end| *end != 0 || beginning.or(arrival).is_none_or(|at| at <= 0));
    let run = match (layout.duration, layout.end.zip(end)) {
        (_, None) if layout.end.is_some() => None,
        (Some(duration), _) => row.duration(&duration, layout.sacct.is_some())?,
        (None, Some((Moments { column, .. }, end))) => {
            let Some(beginning) = beginning else { return Ok(Times::Lacking(Skip::NoStart)) };
            let expected = match layout.sacct {
                Some(_) => "an end after the job's start (if the clocks have changed, export `Elapsed`, too)",
                None => "an end that is 0 to 100 years after the job's start",
            };
            Some(span(end - beginning).ok_or(BadCell { column, expected })?)
        }
        (None, None) => None,
    };
    if run.is_none() {
        let is_unknown =
            layout.end.is_none() && layout.duration.is_some_and(|duration| row.is_unknown(duration.column));
        if !is_unknown {
            return Ok(Times::Lacking(Skip::Unfinished));
        }
        // As in SWF, only a log without any run times takes them from the scenario.
        if !layout.lacks_run_times {
            return Ok(Times::Lacking(Skip::NoRunTime));
        }
    }
    let before_end = end.zip(run).map(|(end, run)| end - Moment::from(run.as_nanos()));
    Ok(match (layout.arrival.or(layout.start), arrival) {
        (Some(_), Some(arrival)) => Times::Known { arrival, run },
        (Some(_), None) => Times::Lacking(Skip::NoArrival),
        (None, _) => Times::Known { arrival: before_end.unwrap_or(0), run },
    })
}

/// The value in a column that the table may lack.
fn optional<C, T>(
    column: Option<C>,
    read: impl FnOnce(C) -> Result<Option<T>, BadCell>,
) -> Result<Option<T>, BadCell> {
    column.map_or(Ok(None), read)
}
