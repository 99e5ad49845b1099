//! The rows of a table that hold no data: comments, rulers, titles, units, totals and footers.
//!
//! All readers of rows leave these to this module, so they treat them alike. Most call [`read_rows`]. One that must find its titles
//! in another way calls the steps itself.

use seedbed_sort::ordered::OrderedSet;

use super::notes::Notes;
use super::separator::Separator;
use super::unit::{has_any, size_unit};
use super::{Body, Cell, Columns, Table, TableError, Unit, cell};

/// The signs between and around cells.
const BORDERS: [char; 6] = [',', ';', '|', '\t', ' ', '"'];

/// Reads a table, and leaves only data below its titles. The arguments are those of [`Table::read`].
pub fn read_rows<'t>(
    text: &'t str,
    keys: &Columns,
    has_columns: bool,
    notes: &mut Notes,
) -> Result<(Table<'t>, Body), TableError> {
    let mut table = split_rows(text, keys, has_columns, notes)?;
    let body = table.body();
    for row in 0..body.header.unwrap_or(0) {
        notes.skip("title rows", table.line(row), Some(table.text(row, 0)));
    }
    let rows = table.rows();
    drop_margins(&mut table, body.first, &|_| false, notes);
    // The dropped rows may have hidden a column of units or of row numbers.
    let body = if table.rows() < rows { table.body() } else { body };
    Ok((table, body))
}

/// Splits a text into cells, without its comments, rulers and footers.
pub fn split_rows<'t>(
    text: &'t str,
    keys: &Columns,
    has_columns: bool,
    notes: &mut Notes,
) -> Result<Table<'t>, TableError> {
    let mut table = Table::read(text, keys, has_columns)?;
    let has_cells = |comment: &str| match table.separator {
        Separator::Sign(sign) if table.width > 1 => comment.contains(char::from(sign)),
        _ => comment.split_whitespace().count() == table.width,
    };
    let skipped = margin_lines(table.text, &has_cells, notes);
    table.drop_rows(&(0..table.rows()).filter(|row| skipped.contains(&table.line(*row))).collect());
    Ok(table)
}

/// The numbers of the lines that are comments, rulers or footers. Warns of comments that look like rows, as `#N/A,10,7` does.
pub fn margin_lines(text: &str, has_cells: &dyn Fn(&str) -> bool, notes: &mut Notes) -> OrderedSet<u32> {
    // Files that were joined repeat their first comments.
    let opening: OrderedSet<&str> =
        text.lines().take_while(|line| line.trim().is_empty() || line.starts_with('#')).collect();
    let mut skipped = OrderedSet::new();
    let mut possible_rows = Vec::new();
    for (number, line) in (1..).zip(text.lines()).filter(|(_, line)| is_margin(line)) {
        skipped.insert(number);
        let Some(comment) = line.strip_prefix('#') else {
            notes.skip(if is_footer(line) { "footers" } else { "separator lines" }, number, Some(line));
            continue;
        };
        notes.skip("comments", number, None);
        if comment.starts_with(char::is_alphanumeric) && has_cells(comment) && !opening.contains(line) {
            possible_rows.push(number);
        }
    }
    if let Some(first) = possible_rows.first() {
        notes.doubts.push(format!(
            "rows that begin with `#` were skipped: {}, from line {first} on. Put a cell that begins so in quotes, and a blank \
             after the `#` of a comment",
            possible_rows.len()
        ));
    }
    skipped
}

/// Removes repeated titles and summaries from the row `first` on. `is_name` knows labels that belong to data, such as a task `sum`.
pub fn drop_margins(table: &mut Table<'_>, first: usize, is_name: &dyn Fn(&str) -> bool, notes: &mut Notes) {
    // Titles such as `0,1` may come again as data.
    let has_word = |row: &usize| (0..table.len(*row)).any(|column| table.cell(*row, column) == Cell::Text);
    let titles: Vec<usize> = (0..first).filter(has_word).collect();
    // Each of several joined files may have a byte-order mark.
    let cells = |row: usize| table.row(row).map(|cell| cell.trim_matches(['\u{feff}', '"']));
    let is_repeated = |row: &usize| titles.iter().any(|title| cells(*title).eq(cells(*row)));
    let repeated: OrderedSet<usize> = (first..table.rows()).filter(is_repeated).collect();
    for &row in &repeated {
        notes.skip("repeated titles", table.line(row), Some(table.text(row, 0)));
    }
    table.drop_rows(&repeated);
    table.drop_summaries(first, is_name, notes);
}

impl Table<'_> {
    /// The rows that have something in a column. It notes the others.
    pub(crate) fn rows_with_value(&self, body: &Body, column: usize, notes: &mut Notes) -> Vec<usize> {
        let (missing, rows): (Vec<_>, _) =
            (body.first..self.rows()).partition(|row| self.cell(*row, column) == Cell::Missing);
        missing.into_iter().for_each(|row| notes.skip("rows without a value", self.line(row), None));
        rows
    }
}

/// A table of lines that a reader has split itself, each with its number.
pub fn table_of<'t>(
    text: &'t str,
    lines: &mut dyn Iterator<Item = (u32, Vec<&str>)>,
) -> Result<Table<'t>, TableError> {
    let mut table = Table::empty(text, Separator::Nothing, None);
    for (line, cells) in lines {
        table.push(line, cells.into_iter())?;
    }
    Ok(table)
}

/// Whether a row has only units and dashes, as in `-,ms,MiB`.
pub fn are_units<'c>(cells: impl Iterator<Item = &'c str>) -> bool {
    let names = cells.map(|text| text.trim_matches(['(', ')', '[', ']']));
    let mut names = names.filter(|name| cell(name, None) != Cell::Missing);
    let is_unit = |name| {
        Unit::named(name).is_some()
            || size_unit(name).is_some() && !["k", "m", "g", "t"].contains(&name)
            || has_any(&[name], &["unit", "units", "cores", "%"])
    };
    names.all(is_unit)
}

/// Whether a line is a comment, a ruler or a footer.
pub fn is_margin(line: &str) -> bool {
    const STROKES: [&str; 4] = ["---", "-- --", "===", "\u{2500}\u{2500}"];
    let is_drawn = |sign: char| {
        "-=:+".contains(sign) || BORDERS.contains(&sign) || ('\u{2500}'..='\u{257f}').contains(&sign)
    };
    let is_ruler = line.chars().all(is_drawn)
        && STROKES.iter().any(|stroke| line.replace(BORDERS, " ").contains(stroke));
    is_ruler || line.starts_with('#') || line.trim_start().starts_with("```") || is_footer(line)
}

/// Whether a line counts the rows, as databases and pandas do: `(4 rows)`, `4 rows in set`, `[4 rows x 2 columns]`.
fn is_footer(line: &str) -> bool {
    let line = line.trim().trim_matches(BORDERS);
    let inside = line.strip_prefix(['(', '[']).and_then(|rest| rest.strip_suffix([')', ']']));
    let after_count = inside.unwrap_or(line).trim_start_matches(|digit: char| digit.is_ascii_digit());
    after_count
        .strip_prefix(" row")
        .is_some_and(|rest| inside.is_some() || rest.contains(" in set") || rest.contains(" selected"))
}
