//! How a matrix of latencies lies in its table: where the names of its regions stand, if it has any.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};

use super::cells::{folded, is_number, is_text, text};
use super::unnamed::{bare, below_names, beside_names};
use super::{REGIONS_MAX, name};
use crate::table::{Table, TableError, excerpt};

/// Rows that may stand above a matrix.
const TITLES_MAX: usize = 50;

/// The regions of a matrix, and their places in the table.
#[derive(Debug, Default)]
pub(super) struct Layout {
    pub(super) names: Vec<String>,
    /// Each row with latencies, and its region.
    pub(super) rows: Vec<(usize, usize)>,
    /// Each column with latencies, and its region.
    pub(super) columns: Vec<(usize, usize)>,
    /// The row and the column with the names.
    pub(super) header: Option<usize>,
    pub(super) column: usize,
    /// Whether a cell of its own stands before the names.
    pub(super) has_corner: bool,
    /// Regions without a row, and without a column.
    pub(super) lonely: [Vec<usize>; 2],
}

/// Finds a matrix in a table. `None` if there is none.
pub(super) fn find(table: &Table<'_>) -> Result<Option<Layout>, TableError> {
    let too_many =
        || in_line(table, 0, format!("the matrix has more than {REGIONS_MAX} regions: keep a part of it"));
    // Longer tables are lists, or have too many regions.
    if table.rows() > REGIONS_MAX + TITLES_MAX {
        return if table.width() > REGIONS_MAX { Err(too_many()) } else { Ok(None) };
    }
    let has_numbers = |row: &usize| (0..table.len(*row)).any(|column| is_number(table, *row, column));
    let first = (0..table.rows()).find(has_numbers).unwrap_or(table.rows());
    let is_bare =
        (first..table.rows()).all(|row| (0..table.len(row)).all(|column| !is_text(table, row, column)));
    let layout = if is_bare {
        match below_names(table, first)? {
            Some(layout) => Some(layout),
            None => bare(table, first)?,
        }
    } else {
        let columns: OrderedSet<usize> = [0, 1, table.width() - 1].into_iter().collect();
        for column in columns {
            if let Some(header) = header(table, column) {
                return named(table, column, header).map(Some);
            }
        }
        beside_names(table, first)?
    };
    match layout {
        Some(layout) if layout.names.len() > REGIONS_MAX => Err(too_many()),
        layout => Ok(layout),
    }
}

/// A row with names, which R writes one column too far to the left.
#[derive(Clone, Copy)]
struct Header {
    row: usize,
    shift: usize,
}

impl Header {
    fn title<'t>(self, table: &'t Table<'_>, column: usize) -> &'t str {
        column.checked_sub(self.shift).map_or("", |column| text(table, self.row, column))
    }
}

/// Finds the row that has the names of this column again.
fn header(table: &Table<'_>, column: usize) -> Option<Header> {
    let names: OrderedSet<String> = (0..table.rows()).map(|row| folded(text(table, row, column))).collect();
    let longest = (1..table.rows()).map(|row| table.len(row)).max().unwrap_or(0);
    // A row that begins with a number has latencies.
    for row in (0..table.rows().min(TITLES_MAX)).filter(|row| !is_number(table, *row, column)) {
        let below = row + 1..remarks(table, row);
        let is_name = || below.clone().any(|below| text(table, below, 0) == text(table, row, 0));
        let is_shifted = column == 0 && table.len(row) + 1 == longest && is_name();
        let header = Header { row, shift: usize::from(is_shifted) };
        if has_latencies(table, column, row) {
            continue;
        }
        let found = (0..table.width()).filter(|other| {
            let title = folded(header.title(table, *other));
            *other != column && !title.is_empty() && names.contains(&title)
        });
        let holds_latencies = |other: &usize| {
            below.clone().filter(|row| is_text(table, *row, *other)).count() * 2 <= below.len()
        };
        let found = found.filter(holds_latencies).count();
        // Of three regions, one may lack a row and one a column.
        let is_small = || {
            let mut others = (0..table.width()).filter(|other| *other != column);
            below.len() < 3 && others.all(|other| below.clone().all(|row| !is_text(table, row, other)))
        };
        if !below.is_empty() && (found > 1 || found == 1 && is_small()) {
            return Some(header);
        }
    }
    None
}

/// Whether the numbers of a row are latencies, and no names of regions. In a symmetric matrix, a row has the numbers of a
/// column again, as a header would. But titles stand above it, or its name stands beside it.
fn has_latencies(table: &Table<'_>, column: usize, row: usize) -> bool {
    let has_numbers = (0..table.len(row)).any(|other| is_number(table, row, other));
    let has_titles = || (0..row).any(|above| table.len(above) + 1 >= table.width() && table.len(above) > 2);
    let has_names = |other: usize| (row..remarks(table, row)).all(|below| is_text(table, below, other));
    let is_named = || !is_text(table, row, column) && (0..table.width()).any(has_names);
    // Besides the numbers, a row may have a name and a code.
    let are_all_numbers = || (0..table.len(row)).filter(|other| is_text(table, row, *other)).count() <= 2;
    has_numbers && are_all_numbers() && (is_named() || has_titles())
}

/// A matrix whose regions are named by this column and by the header.
fn named(table: &Table<'_>, column: usize, header: Header) -> Result<Layout, TableError> {
    let has_corner = header.shift == 0;
    let mut layout = Layout { header: Some(header.row), column, has_corner, ..Layout::default() };
    let below = header.row + 1..table.rows();
    let mut known: OrderedMap<String, usize> = OrderedMap::new();
    let is_exact = needs_exact_names(table, column, header);
    let key = |name: &str| if is_exact { name.to_owned() } else { folded(name) };
    let end = table.len(header.row) + header.shift;
    for other in (0..end).filter(|other| *other != column) {
        let title = header.title(table, other);
        let has_numbers = below.clone().any(|row| is_number(table, row, other));
        let is_row = || below.clone().any(|row| key(text(table, row, column)) == key(title));
        if !has_numbers && (title.is_empty() || !is_row()) || title.is_empty() && other < column {
            // Remarks, or numbers of the rows.
            continue;
        }
        let place = other - header.shift.min(other);
        let title = name(title).map_err(|problem| table.wrong(header.row, place, problem))?;
        if layout.names.len() == REGIONS_MAX {
            return Err(table.wrong(header.row, place, format!("more than {REGIONS_MAX} regions")));
        }
        if known.insert(key(title), layout.names.len()).is_some() {
            let problem = format!("the region {title:?} stands here a second time");
            return Err(table.wrong(header.row, place, problem));
        }
        layout.columns.push((other, layout.names.len()));
        layout.names.push(title.to_owned());
    }
    let width = layout.columns.len();
    let mut has_row = vec![false; width];
    let remarks = remarks(table, header.row);
    for row in below {
        let own = text(table, row, column);
        let has_numbers = || (0..table.width()).any(|other| other != column && is_number(table, row, other));
        if !known.contains_key(&key(own)) && (row >= remarks || !has_numbers()) {
            // Units below the names, or remarks below the latencies.
            continue;
        }
        let own = name(own).map_err(|problem| table.wrong(row, column, problem))?;
        let region = *known.entry(key(own)).or_insert_with(|| {
            layout.names.push(own.to_owned());
            layout.names.len() - 1
        });
        if region > REGIONS_MAX {
            return Err(table.wrong(row, column, format!("more than {REGIONS_MAX} regions")));
        }
        if region >= width {
            layout.lonely[1].push(region);
        } else if std::mem::replace(&mut has_row[region], true) {
            return Err(table.wrong(row, column, format!("a second row for {own:?}")));
        } else {
            // A header in capitals names what the rows name as usual.
            layout.names[region] = own.to_owned();
        }
        layout.rows.push((row, region));
    }
    layout.lonely[0] = (0..width).filter(|region| !has_row[*region]).collect();
    Ok(layout)
}

/// The row from which on remarks may follow: below an empty line, unless such lines separate all rows.
fn remarks(table: &Table<'_>, header: usize) -> usize {
    let is_apart = |row: &usize| table.line(*row) > table.line(row - 1) + 1;
    let first = (header + 3..table.rows()).find(is_apart).filter(|_| !is_apart(&(header + 2)));
    first.unwrap_or(table.rows())
}

/// Whether two names of rows, or two of columns, differ only in case and punctuation. Otherwise these do not count.
fn needs_exact_names(table: &Table<'_>, column: usize, header: Header) -> bool {
    let are_confused = |names: OrderedSet<&str>| {
        let names = names.iter().copied().filter(|name| !name.is_empty());
        names.clone().map(folded).collect::<OrderedSet<_>>().len() < names.count()
    };
    let titles = (0..table.width()).filter(|other| *other != column).map(|other| header.title(table, other));
    are_confused(titles.collect())
        || are_confused((header.row + 1..table.rows()).map(|row| text(table, row, column)).collect())
}

impl Layout {
    /// Whether a region has no row or no column.
    pub(super) fn is_lonely(&self, region: usize) -> bool {
        self.lonely.iter().any(|regions| regions.contains(&region))
    }

    /// Why regions without a row or a column cannot be used. A half needs no column for the first region and no row for
    /// the last one, if all that it leaves out stands in the other half.
    pub(super) fn lacks(&self, table: &Table<'_>, is_half: bool) -> Vec<(usize, TableError)> {
        let [no_row, no_column] = &self.lonely;
        if no_row.len() <= 1 && no_column.len() <= 1 && is_half {
            return Vec::new();
        }
        let name = |region: usize| excerpt(&self.names[region]);
        let without_column = self.rows.iter().filter(|(_, region)| no_column.contains(region));
        let without_column = without_column.map(|&(row, region)| {
            let name = name(region);
            let problem =
                format!("{name:?} is not one of the regions in the header: leave it out of `regions`");
            (region, in_line(table, row, problem))
        });
        let without_row = no_row.iter().map(|&region| {
            let problem = format!("the table has no row for {:?}: leave it out of `regions`", name(region));
            (region, in_line(table, self.header.unwrap_or(0), problem))
        });
        without_column.chain(without_row).collect()
    }
}

/// A problem with a row. There may be many, so it takes no look at the text to find its place in the line.
pub(super) fn in_line(table: &Table<'_>, row: usize, problem: String) -> TableError {
    TableError { line: table.line(row), column: 1, problem }
}
