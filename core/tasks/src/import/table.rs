//! Task graphs and run times as tables: CSV with a row for each task.

use seedbed_contract::__private::is_total;
use seedbed_contract::Duration;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::settings::Bytes;
use seedbed_contract::table::{Cell, Columns, Table, TableError, Unit};

use super::files::nanos;
use super::{ImportError, Workflow, excerpt};
use crate::dag::{EDGES_MAX, Edge, Task, TaskGraph};

/// The maximum number of columns with run times.
const COLUMNS_MAX: usize = 65_536;
/// The data that a link of 1 Gbit/s carries in a second, in bytes.
const BYTES_PER_SECOND: f64 = 125_000_000.0;

/// The numbers of a table.
#[derive(Debug)]
struct Sheet {
    rows: Vec<Row>,
    /// The names of the columns with numbers, if the table has them, and their line.
    titles: Vec<String>,
    head: usize,
}

/// A row of numbers, in seconds. A missing number is 0.
#[derive(Debug)]
struct Row {
    line: usize,
    name: Option<String>,
    seconds: Vec<f64>,
    /// How many are not missing.
    known: usize,
}

/// Reads a table of dependencies: row and column are tasks, and a number above 0 means that the task of the column needs
/// data of the task of the row. The number is the time, in units, that the data take at 1 Gbit/s. Every task takes one
/// unit, until [`times`] says otherwise. The names of the columns count if they are those of the rows, otherwise the order.
pub(super) fn dependencies(text: &str, unit: Duration) -> Result<Workflow, ImportError> {
    let Sheet { rows, titles, head } = read(text, unit, false)?;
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
    let (mut tasks, mut edges) = (Vec::new(), Vec::new());
    for (from, row) in rows.iter().enumerate() {
        tasks.push(Task { name: row.name.clone().unwrap_or_else(|| from.to_string()), work: unit });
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
    graph(&rows, tasks, edges)
}

/// Reads the tasks of a table of run times that has a row for each. None depends on another. Every task takes one unit, until
/// [`times`] says otherwise.
pub(crate) fn independent_tasks(text: &str, unit: Duration) -> Result<Workflow, ImportError> {
    let Sheet { rows, head, .. } = read(text, unit, true)?;
    if rows.is_empty() {
        return Err(ImportError::text(
            head,
            1,
            "there are only titles, expected a row of run times for each task",
        ));
    }
    if let Some(row) = rows.last().filter(|row| row.name.as_deref().is_some_and(is_total)) {
        return Err(ImportError::text(
            row.line,
            1,
            "this row sums up others, expected a task: remove or rename it",
        ));
    }
    let task = |(nth, row): (usize, &Row)| Task {
        name: row.name.clone().unwrap_or_else(|| nth.to_string()),
        work: unit,
    };
    graph(&rows, rows.iter().enumerate().map(task).collect(), Vec::new())
}

/// The workflow of a table that has a row for each task.
fn graph(rows: &[Row], tasks: Vec<Task>, edges: Vec<Edge>) -> Result<Workflow, ImportError> {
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
    let Sheet { rows, titles, head } = read(text, unit, true)?;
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
    Ok(times)
}

/// Whether these names only number the rows or columns, from 0 or 1.
fn counts(names: &[&str]) -> bool {
    let from = |first: usize| names.iter().zip(first..).all(|(name, count)| *name == count.to_string());
    from(0) || from(1)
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

/// Reads the numbers. Names may stand above and before them, and a sentence above all. If `are_times`, the titles of
/// columns may name units.
fn read(text: &str, unit: Duration, are_times: bool) -> Result<Sheet, ImportError> {
    let wrong =
        |error: TableError| ImportError::text(error.line as usize, error.column as usize, error.problem);
    let table = Table::read(text, &Columns::default(), true).map_err(wrong)?;
    if table.rows() == 0 {
        return Err(ImportError::text(1, 1, "there is nothing, expected a table"));
    }
    // Titles stand above all columns. A sentence does not.
    let width = table.width();
    let has_number =
        |row: usize| (0..width).any(|column| matches!(table.cell(row, column), Cell::Number(..)));
    let head = (0..table.rows()).find(|row| table.len(*row) + 1 >= width || has_number(*row)).unwrap_or(0);
    let is_word = |row: usize, column: usize| table.cell(row, column) == Cell::Text;
    // The names of columns may be numbers: then they count from 0 or 1, and the first cell is none of them.
    let numbers: Vec<&str> = (1..width).map(|column| table.text(head, column)).collect();
    let is_corner = !matches!(table.cell(head, 0), Cell::Number(..));
    // A single worker has a single number, so the tasks must be numbered, too.
    let below: Vec<&str> = (head + 1..table.rows()).map(|row| table.text(row, 0)).collect();
    let is_wide = width > 2 || are_times && width == 2 && counts(&below);
    // That is how pandas writes columns without names, if it leaves out its index. No task takes such times.
    let is_numbered =
        are_times && width > 1 && (0..width).all(|column| table.text(head, column) == column.to_string());
    let has_head = is_numbered
        || is_corner && is_wide && counts(&numbers)
        || (1..width).any(|column| is_word(head, column))
        || width == 1 && is_word(head, 0);
    let body = head + usize::from(has_head)..table.rows();
    let first: Vec<&str> = body.clone().map(|row| table.text(row, 0)).collect();
    let is_named =
        width > 1 && (body.clone().any(|row| is_word(row, 0)) || has_head && !is_numbered && counts(&first));
    // R writes no title above the names of the rows.
    let shift = usize::from(is_named && has_head && table.len(head) + 1 == width && is_word(head, 0));
    let columns = usize::from(is_named)..width;
    let title = |column: usize| if has_head { table.text(head, column - shift) } else { "" };
    let titles: Vec<String> = columns.clone().map(|column| title(column).to_owned()).collect();
    let above = (0..head).map(|row| table.sentence(row)).chain(table.comments());
    let corner = Some(table.text(head, 0)).filter(|corner| has_head && corner.contains(['(', '[']));
    let said = corner.and_then(Unit::of_title).or_else(|| above.filter_map(Unit::of_moments).last());
    let units = if are_times { units(&titles) } else { vec![None; titles.len()] };
    let seconds = |row: usize, column: usize| match table.cell(row, column) {
        Cell::Missing => Ok(0.0),
        Cell::Number(number, own) if number.is_finite() => {
            let unit_of_cell = own.or(units[column - columns.start]).or(said);
            Ok(number * unit_of_cell.map_or(unit.as_secs_f64(), |unit| unit.nanos() / 1e9))
        }
        _ => Err(wrong(table.no_number(row, column, "a number"))),
    };
    let row = |row: usize| {
        Ok(Row {
            line: table.line(row) as usize,
            name: is_named.then(|| table.text(row, 0).to_owned()),
            seconds: columns.clone().map(|column| seconds(row, column)).collect::<Result<_, _>>()?,
            known: columns.clone().filter(|column| table.cell(row, *column) != Cell::Missing).count(),
        })
    };
    let rows = body.clone().map(row).collect::<Result<_, ImportError>>()?;
    let titles = if has_head { titles } else { Vec::new() };
    Ok(Sheet { rows, titles, head: table.line(head) as usize })
}

/// The units that titles name: in brackets, or all the same. A single worker may be called `vm_s`.
fn units(titles: &[String]) -> Vec<Option<Unit>> {
    let units: Vec<Option<Unit>> = titles.iter().map(|title| Unit::of_title(title)).collect();
    let is_same = units.iter().all(|unit| *unit == units[0]);
    let is_clear = |title: &String| is_same || title.contains(['(', '[']);
    units.into_iter().zip(titles).map(|(unit, title)| unit.filter(|_| is_clear(title))).collect()
}
