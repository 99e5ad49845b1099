//! Task graphs and run times as tables: CSV with a row for each task.

use seedbed_contract::Duration;
use seedbed_contract::distribution::Reading;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::settings::Bytes;
use seedbed_contract::table::summary::{is_summary, is_total};

use super::files::nanos;
use super::sheet::{Row, Sheet, counts};
use super::{ImportError, MatrixKeys, Workflow, excerpt};
use crate::dag::{EDGES_MAX, Edge, Task, TaskGraph};

/// The maximum number of columns with run times.
const COLUMNS_MAX: usize = 65_536;
/// The data that a link of 1 Gbit/s carries in a second, in bytes.
const BYTES_PER_SECOND: f64 = 125_000_000.0;

/// Reads a table of dependencies: row and column are tasks, and a number above 0 means that the task of the column needs
/// data of the task of the row. The number is the time, in units, that the data take at 1 Gbit/s. Every task takes one
/// unit, until [`times`] says otherwise. The names of the columns count if they are those of the rows, otherwise the order.
pub(super) fn dependencies(text: &str, unit: Duration) -> Result<Workflow, ImportError> {
    let Sheet { rows, titles, head, .. } = Sheet::of_dependencies(text, unit)?;
    if let Some(row) = rows.iter().find(|row| row.seconds.len() != rows.len()) {
        let problem = format!(
            "{} columns, expected one for each of the {} rows (run times of independent tasks need `times` in place of `file`)",
            row.seconds.len(),
            rows.len()
        );
        return Err(ImportError::text(row.line, 1, problem));
    }
    let names: Vec<&str> = rows.iter().filter_map(|row| row.name.as_deref()).collect();
    let titles: Vec<&str> = titles.iter().map(String::as_str).collect();
    let places = places(&titles, &names).map_err(|(_, problem)| ImportError::text(head, 1, problem))?;
    let mut edges = Vec::new();
    for (from, row) in rows.iter().enumerate() {
        for (column, seconds) in row.seconds.iter().enumerate().filter(|(_, seconds)| **seconds > 0.0) {
            if edges.len() == EDGES_MAX {
                let problem = format!("expected at most {EDGES_MAX} dependencies");
                return Err(ImportError::text(row.line, 1, problem));
            }
            let to = places.as_ref().map_or(column, |places| places[column]);
            let data = Bytes((seconds * BYTES_PER_SECOND).round() as u64);
            edges.push(Edge { from: from as u32, to: to as u32, data });
        }
    }
    graph(&rows, unit, edges)
}

/// Reads the tasks of a table of run times that has a row for each. None depends on another. Every task takes one unit, until
/// [`times`] says otherwise.
pub(crate) fn independent_tasks(
    text: &str,
    unit: Duration,
    keys: &MatrixKeys,
) -> Result<Workflow, ImportError> {
    let Sheet { rows, head, .. } = Sheet::of_times(text, unit, keys, &|_| false)?;
    if rows.is_empty() {
        return Err(ImportError::text(
            head,
            1,
            "there are only titles, expected a row of run times for each task",
        ));
    }
    graph(&rows, unit, Vec::new())
}

/// The workflow of a table that has a row for each task.
fn graph(rows: &[Row], work: Duration, edges: Vec<Edge>) -> Result<Workflow, ImportError> {
    let names = rows.iter().enumerate().map(|(nth, row)| row.name.clone().unwrap_or_else(|| nth.to_string()));
    let tasks = names.map(|name| Task { name, work }).collect();
    TaskGraph::new(tasks, edges).map(Workflow::from).map_err(|error| {
        let line = error.task().and_then(|task| rows.get(task)).map_or(1, |row| row.line);
        ImportError::text(line, 1, error.to_string())
    })
}

/// Reads a table of run times: a row for each task and a column for each worker, or the other way round if the columns have
/// the names of the tasks. If neither has any of these names, the order of the rows counts.
///
/// # Errors
/// The first mistake, by its line.
pub fn times(text: &str, graph: &TaskGraph, unit: Duration) -> Result<Vec<Vec<Duration>>, ImportError> {
    times_with_reading(text, graph, unit, &MatrixKeys::default(), false).map(|(times, _)| times)
}

/// The same, with the way in which they were read. `is_own_graph` says that the tasks are the [`independent_tasks`] of this text.
pub(crate) fn times_with_reading(
    text: &str,
    graph: &TaskGraph,
    unit: Duration,
    keys: &MatrixKeys,
    is_own_graph: bool,
) -> Result<(Vec<Vec<Duration>>, Reading), ImportError> {
    let is_task =
        |name: &str| !is_own_graph && graph.tasks().any(|task| task.name.eq_ignore_ascii_case(name));
    let Sheet { rows, titles, head, mut reading } = Sheet::of_times(text, unit, keys, &is_task)?;
    let columns = rows.first().map_or(0, |row| row.seconds.len());
    for row in &rows {
        if row.known != columns || !(1..=COLUMNS_MAX).contains(&columns) {
            let problem = format!("{} run times, expected one in each of {columns} columns", row.known);
            return Err(ImportError::text(row.line, 1, problem));
        }
    }
    let tasks: Vec<&str> = graph.tasks().map(|task| task.name.as_str()).collect();
    let names: Vec<&str> = rows.iter().filter_map(|row| row.name.as_deref()).collect();
    let titles: Vec<&str> = titles.iter().map(String::as_str).collect();
    let by_row =
        places(&names, &tasks).map_err(|(row, problem)| ImportError::text(rows[row].line, 1, problem))?;
    let by_column = match by_row {
        None if !counts(&titles) => {
            places(&titles, &tasks).map_err(|(_, problem)| ImportError::text(head, 1, problem))?
        }
        _ => None,
    };
    let last_worker = if by_column.is_some() { names.last() } else { titles.last().filter(|_| columns > 1) };
    if let Some(name) = last_worker.filter(|name| is_total(name)) {
        let problem =
            format!("{} sums up other run times, expected a worker: remove or rename it", excerpt(name));
        return Err(ImportError::text(head, 1, problem));
    }
    if let Some(name) = last_worker.filter(|name| is_summary(name)) {
        reading.doubts.push(format!("{} counts as a worker: remove it if it sums up others", excerpt(name)));
    }
    let (count, what) = if by_column.is_some() { (columns, "columns") } else { (rows.len(), "rows") };
    if count != tasks.len() {
        let problem =
            format!("{count} {what} with run times, expected one for each of {} tasks", tasks.len());
        return Err(ImportError::text(rows.last().map_or(1, |row| row.line), 1, problem));
    }
    let mut times = vec![Vec::new(); tasks.len()];
    for (nth, row) in rows.iter().enumerate() {
        for (column, seconds) in row.seconds.iter().enumerate() {
            let task = match (&by_row, &by_column) {
                (Some(tasks), _) => tasks[nth],
                (None, Some(tasks)) => tasks[column],
                (None, None) => nth,
            };
            let problem = "expected run times of at least 0 that can be counted";
            times[task].push(nanos(*seconds).ok_or_else(|| ImportError::text(row.line, 1, problem))?);
        }
    }
    reading.rows = times.len() as u64;
    reading
        .remarks
        .insert(0, format!("{} columns, which the workers take in turns", times.first().map_or(0, Vec::len)));
    let listed = |own: &[Duration]| own.iter().map(Duration::to_string).collect::<Vec<_>>().join(", ");
    let reading = reading.with_first_rows(
        tasks.iter().zip(&times).map(|(name, own)| format!("{name:?} takes {}", listed(own))),
    );
    Ok((times, reading))
}

/// The place of each name among those that are known, also if capitals differ. None if no name is known, or if the names
/// are mere numbers.
///
/// # Errors
/// The position of a name that is not known although others are, or that comes twice, and the problem.
fn places(names: &[&str], known: &[&str]) -> Result<Option<Vec<usize>>, (usize, String)> {
    let exact: OrderedMap<&str, usize> = known.iter().copied().zip(0..).collect();
    let mut alike: OrderedMap<String, Option<usize>> = OrderedMap::new();
    for (place, name) in known.iter().enumerate() {
        alike.entry(name.to_lowercase()).and_modify(|other| *other = None).or_insert(Some(place));
    }
    let place = |name: &&str| exact.get(*name).copied().or_else(|| *alike.get(&name.to_lowercase())?);
    let found: Vec<Option<usize>> = names.iter().map(place).collect();
    let is_unknown = found.iter().all(Option::is_none);
    if is_unknown || counts(names) && found.iter().any(Option::is_none) {
        return Ok(None);
    }
    let mut seen = OrderedSet::new();
    let mut places = Vec::with_capacity(names.len());
    for (at, (name, place)) in names.iter().zip(found).enumerate() {
        let Some(place) = place else {
            return Err((
                at,
                format!("there is no task {}, but others have their names here", excerpt(name)),
            ));
        };
        if !seen.insert(place) {
            return Err((at, format!("the task {} comes a second time", excerpt(name))));
        }
        places.push(place);
    }
    Ok(Some(places))
}
