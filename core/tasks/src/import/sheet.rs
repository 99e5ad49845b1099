//! The numbers of a matrix, with the names above and beside them.

use seedbed_contract::Duration;
use seedbed_contract::distribution::Reading;
use seedbed_contract::table::margins::{are_units, drop_margins, split_rows};
use seedbed_contract::table::notes::Notes;
use seedbed_contract::table::unit::has_any;
use seedbed_contract::table::{Cell, Columns, Table, TableError, Unit, words};

use super::{ImportError, MatrixKeys, braun};

/// The last words of titles for a column that names its rows, as in `task_id`.
const NAME_WORDS: [&str; 16] = [
    "task", "tasks", "job", "jobs", "cloudlet", "id", "taskid", "jobid", "tid", "pid", "name", "no", "nr",
    "number", "index", "idx",
];

/// The numbers of a table.
#[derive(Debug)]
pub(super) struct Sheet {
    pub(super) rows: Vec<Row>,
    /// The names of the columns with numbers, if the table has them, and their line.
    pub(super) titles: Vec<String>,
    pub(super) head: usize,
    pub(super) reading: Reading,
}

/// A row of numbers, in seconds. A missing number is 0.
#[derive(Debug)]
pub(super) struct Row {
    pub(super) line: usize,
    pub(super) name: Option<String>,
    pub(super) seconds: Vec<f64>,
    /// How many are not missing.
    pub(super) known: usize,
}

impl Sheet {
    /// Each row counts here: one of dashes is a task that nobody needs.
    pub(super) fn of_dependencies(text: &str, unit: Duration) -> Result<Self, ImportError> {
        let table = Table::read(text, &Columns::default(), true).map_err(wrong)?;
        let head = Head::find(&table, false)?;
        // The matrix is a square, so only the corner above a further column can be the title of names.
        let has_corner = table.width() > table.rows() - head.first;
        Self::of(&table, &head, unit, &|title| !has_corner || title != table.text(head.row, 0))
    }

    /// `is_task` knows the names that are neither summaries nor titles of names, whatever they say.
    pub(super) fn of_times(
        text: &str,
        unit: Duration,
        keys: &MatrixKeys,
        is_task: &dyn Fn(&str) -> bool,
    ) -> Result<Self, ImportError> {
        let mut notes = Notes::default();
        if let Some(tasks) = braun::read(text, keys, &mut notes.doubts)? {
            let said = text.lines().filter_map(|line| Unit::of_moments(line.strip_prefix('#')?)).next_back();
            let unit = said.map_or(unit, length);
            let row = |values: &Vec<braun::Value>| {
                let seconds = values.iter().map(|value| value.number * unit.as_secs_f64()).collect();
                Row { line: values[0].line, name: None, seconds, known: values.len() }
            };
            let mut reading = Reading::new("matrix of Braun et al.", tasks.len(), "task")
                .with_detail(format!("unit: {unit}"));
            notes.add_to(&mut reading);
            return Ok(Self { rows: tasks.iter().map(row).collect(), titles: Vec::new(), head: 1, reading });
        }
        let mut table = split_rows(text, &Columns::default(), true, &mut notes).map_err(wrong)?;
        let head = Head::find(&table, true)?;
        (0..head.row).for_each(|row| notes.skip("title rows", table.line(row), Some(table.text(row, 0))));
        drop_margins(&mut table, head.first, is_task, &mut notes);
        let mut sheet = Self::of(&table, &head, unit, is_task)?;
        notes.add_to(&mut sheet.reading);
        Ok(sheet)
    }

    fn of(
        table: &Table<'_>,
        head: &Head,
        unit: Duration,
        is_task: &dyn Fn(&str) -> bool,
    ) -> Result<Self, ImportError> {
        let width = table.width();
        let body = head.first..table.rows();
        let has_names = head.has_names_by_values(table);
        // R writes no title above the names of the rows.
        let shift = usize::from(
            has_names && table.len(head.row) + 1 == width && table.cell(head.row, 0) == Cell::Text,
        );
        let title = |column: usize| {
            if head.has_titles && column >= shift { table.text(head.row, column - shift) } else { "" }
        };
        let holds_names = |column: &usize| {
            *column == 0 && has_names
                || width > 1
                    && head.has_titles
                    && names_rows(title(*column), *column)
                    && !is_task(title(*column))
        };
        let (names, columns): (Vec<usize>, Vec<usize>) = (0..width).partition(holds_names);
        let titles: Vec<String> = columns.iter().map(|column| title(*column).to_owned()).collect();

        let above = (0..head.row).map(|row| table.sentence(row)).chain(table.comments());
        let corner =
            Some(table.text(head.row, 0)).filter(|corner| head.has_titles && corner.contains(['(', '[']));
        let said = corner.and_then(Unit::of_title).or_else(|| above.filter_map(Unit::of_moments).last());
        let below = |column: usize| {
            (head.row + 1..head.first)
                .find_map(|row| Unit::of_title(&format!("({})", table.text(row, column))))
        };
        let of_titles = if head.are_times { units(&titles) } else { vec![None; titles.len()] };
        let units: Vec<Duration> = columns
            .iter()
            .zip(of_titles)
            .map(|(column, own)| own.or(below(*column)).or(said).map_or(unit, length))
            .collect();

        let mut rows = Vec::new();
        for row in body {
            let seconds = |(&column, &unit): (&usize, &Duration)| match table.cell(row, column) {
                Cell::Missing => Ok(0.0),
                Cell::Number(number, own) if number.is_finite() => {
                    Ok(number * own.map_or(unit, length).as_secs_f64())
                }
                _ => Err(wrong(table.no_number(row, column, "a number"))),
            };
            rows.push(Row {
                line: table.line(row) as usize,
                name: names.first().map(|column| table.text(row, *column).to_owned()),
                seconds: columns.iter().zip(&units).map(seconds).collect::<Result<_, _>>()?,
                known: columns.iter().filter(|column| table.cell(row, **column) != Cell::Missing).count(),
            });
        }
        let name = |column: usize| {
            if title(column).is_empty() { (column + 1).to_string() } else { format!("{:?}", title(column)) }
        };
        let mut uses: Vec<String> =
            names.iter().map(|column| format!("{} as names", name(*column))).collect();
        uses.extend(
            columns.iter().zip(&units).map(|(column, unit)| format!("{} times {unit}", name(*column))),
        );
        let reading = Reading::new("table of run times", rows.len(), "task")
            .with_detail(format!("columns: {}", uses.join(", ")));
        let titles = if head.has_titles { titles } else { Vec::new() };
        Ok(Self { rows, titles, head: table.line(head.row) as usize, reading })
    }
}

/// Where a matrix begins. Unlike those of other tables, its titles may be numbers.
struct Head {
    /// The row of the titles, or else the first one with numbers.
    row: usize,
    has_titles: bool,
    /// The first row below the titles and their units.
    first: usize,
    /// Only run times have units in their titles.
    are_times: bool,
}

impl Head {
    fn find(table: &Table<'_>, are_times: bool) -> Result<Self, ImportError> {
        if table.rows() == 0 {
            return Err(ImportError::text(1, 1, "there is nothing, expected a table"));
        }
        let width = table.width();
        let is_number = |row: usize, column: usize| matches!(table.cell(row, column), Cell::Number(..));
        // Titles stand above all columns. A sentence does not.
        let is_wide =
            |row: &usize| table.len(*row) + 1 >= width || (0..width).any(|column| is_number(*row, column));
        let row = (0..table.rows()).find(is_wide).unwrap_or(0);
        let cells: Vec<&str> = (0..width).map(|column| table.text(row, column)).collect();
        // A single worker has a single number, so the tasks must be numbered, too.
        let below: Vec<&str> = (row + 1..table.rows()).map(|row| table.text(row, 0)).collect();
        let may_count = width > 2 || are_times && width == 2 && counts(&below);
        // That is how pandas writes columns without names, if it leaves out its index. No task takes such times.
        let is_numbered = are_times && width > 1 && cells[0] == "0" && counts(&cells);
        let has_titles = is_numbered
            || !is_number(row, 0) && may_count && counts(&cells[1..])
            || (usize::from(width > 1)..width).any(|column| table.cell(row, column) == Cell::Text);
        // A name with dashes is a task that lacks its times.
        let is_missing = |column| table.cell(row + 1, column) == Cell::Missing;
        let numbers = usize::from(width > 1)..width;
        let lacks_times = numbers.clone().all(is_missing) && (width == 1 || !is_missing(0));
        let has_units = are_times
            && has_titles
            && !lacks_times
            && are_units(numbers.map(|column| table.text(row + 1, column)));
        Ok(Self { row, has_titles, first: row + usize::from(has_titles) + usize::from(has_units), are_times })
    }

    /// Whether the first column has words, or counts the rows. Under titles such as `m1,m2`, it does that by chance.
    fn has_names_by_values(&self, table: &Table<'_>) -> bool {
        let mut body = self.first..table.rows();
        let mut cells: Vec<&str> = body.clone().map(|row| table.text(row, 0)).collect();
        // A last sum may have no name.
        cells.pop_if(|name| name.is_empty() && self.are_times);
        let stem = |column: usize| table.text(self.row, column).strip_suffix(char::is_numeric);
        let is_worker = stem(0).is_some() && stem(0) == stem(1) && table.len(self.row) == table.width();
        table.width() > 1
            && (body.any(|row| table.cell(row, 0) == Cell::Text)
                || self.has_titles && !is_worker && counts(&cells))
    }
}

/// Whether a title says that its column names the rows. The corner may also be empty, or name both sides: `task/machine`.
fn names_rows(title: &str, column: usize) -> bool {
    let is_name = |word: &&str| has_any(&[word], &NAME_WORDS);
    let all = words(title);
    if column > 0 {
        // `NO` may be a worker in Norway.
        let has_only_name_words =
            title != "NO" && all.iter().all(is_name) && title.starts_with(char::is_alphabetic);
        return has_only_name_words || all.last().is_some_and(|word| has_any(&[word], &["id", "name"]));
    }
    let is_time_per_task = all.contains(&"per")
        || title.split_once('/').is_some_and(|(before, _)| {
            words(before).last().is_some_and(|word| are_units([*word].into_iter()))
        });
    let ends_so = |part: &str| words(part).last().is_some_and(is_name);
    ["", "#", "Unnamed: 0"].contains(&title)
        || !is_time_per_task && title.split(['/', '\\', '(', '[']).any(ends_so)
}

/// Whether these names only number the rows or columns, from 0 or 1.
pub(super) fn counts(names: &[&str]) -> bool {
    let from = |first: usize| names.iter().zip(first..).all(|(name, count)| *name == count.to_string());
    from(0) || from(1)
}

/// The units that titles name: in brackets, or all the same. A single worker may be called `vm_s`.
fn units(titles: &[String]) -> Vec<Option<Unit>> {
    let units: Vec<Option<Unit>> = titles.iter().map(|title| Unit::of_title(title)).collect();
    let is_same = units.iter().all(|unit| *unit == units[0]);
    let is_clear = |title: &String| is_same || title.contains(['(', '[']);
    units.into_iter().zip(titles).map(|(unit, title)| unit.filter(|_| is_clear(title))).collect()
}

fn length(unit: Unit) -> Duration {
    Duration::from_nanos(unit.nanos() as u64)
}

fn wrong(error: TableError) -> ImportError {
    ImportError::text(error.line as usize, error.column as usize, error.problem)
}
