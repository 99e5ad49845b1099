//! Whether the lines of a trace are rows of a table, and what stands between their cells.
//!
//! Keys may contain the signs that separate cells: addresses have commas, and titles have blanks. So a sign alone does not
//! make a table.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::table::unit::has_any;

use super::{Line, SAMPLE, has_titles, integer, is_number};

/// What stands between cells.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Separator<'a> {
    Signs(&'a str),
    /// Any number of blanks and tabs.
    Blanks,
}

/// The usual separators, in the order in which they win a tie.
const USUAL: [Separator<'static>; 5] = [
    Separator::Signs("\t"),
    Separator::Signs("|"),
    Separator::Signs(";"),
    Separator::Signs(","),
    Separator::Blanks,
];
/// Separators that are rare in tables. The colon is usual within keys, as in `user:7`.
const RARE: [Separator<'static>; 6] = [
    Separator::Signs("::"),
    Separator::Signs(":"),
    Separator::Signs("\u{1}"),
    Separator::Signs("\u{1f}"),
    Separator::Signs("~"),
    Separator::Signs("^"),
];
/// What logs write beside a key, in any case.
const OPERATIONS: [&str; 12] =
    ["get", "set", "put", "post", "head", "delete", "read", "write", "r", "w", "hit", "miss"];
/// The first columns of a table, which are looked at.
const COLUMNS_MAX: usize = 16;
/// One in N lines must come again before repeated lines count as repeated requests, and not as a log's duplicates.
const LINES_PER_REPETITION: usize = 20;
/// The rows from which the reader tells whether objects keep their sizes.
const SIZES_SAMPLE: usize = 100_000;
/// An object may have a new size in one in N requests that repeat it.
const REPEATS_PER_NEW_SIZE: usize = 20;

/// Whether the lines are rows of a table, and reading each as one key could give other requests than one column does.
pub(super) fn has_columns(lines: &[Line<'_>]) -> bool {
    let is_usual_table = |separator: &Separator<'_>| {
        Sample::of(lines, *separator).is_some_and(|sample| {
            let looks_like_table = sample.is_regular() || sample.has_data();
            let is_surely_table = sample.is_all_numbers() || has_titles(&sample.rows);
            looks_like_table && (is_surely_table || !follows_from_one_column(lines, *separator))
        })
    };
    let is_rare_table =
        |separator: &Separator<'_>| Sample::of(lines, *separator).is_some_and(|it| it.is_log());
    USUAL.iter().any(is_usual_table) || RARE.iter().any(is_rare_table)
}

/// Whether the rows are `TIME KEY SIZE`, as the traces of webcachesim are. Then the first column goes up, and the second one
/// determines the third. If the third also determines the second, both give the same requests.
pub(super) fn is_time_key_and_size(lines: &[Line<'_>], separator: Separator<'_>) -> bool {
    let (mut times, mut keys, mut sizes) = (Vec::new(), Vec::new(), Vec::new());
    for line in lines.iter().take(SIZES_SAMPLE) {
        let [time, key, size] = separator.cells(line.text)[..] else { return false };
        let (Ok(time), Some(_)) = (time.parse::<f64>(), integer(size)) else { return false };
        times.push(time);
        keys.push(key);
        sizes.push(size);
    }
    let (repeats, new_sizes) = (repetitions(&keys), changes(&keys, &sizes));
    // A client or an operation is not a key, even if it determines a number.
    let is_client = |cell: &&str| cell.split('.').map(integer).filter(Option::is_some).count() == 4;
    times.is_sorted()
        && times.first() < times.last()
        && repeats > 0
        && new_sizes * REPEATS_PER_NEW_SIZE <= repeats
        && new_sizes <= changes(&sizes, &keys)
        && !keys.iter().all(|cell| has_any(&[cell], &OPERATIONS) || is_client(cell))
}

/// How often a cell comes again with another cell beside it than the last time.
fn changes(cells: &[&str], beside: &[&str]) -> usize {
    let mut last = OrderedMap::new();
    let pairs = cells.iter().zip(beside);
    pairs.filter(|(cell, beside)| last.insert(**cell, **beside).is_some_and(|last| last != **beside)).count()
}

impl<'a> Separator<'a> {
    /// The separator that a user wrote.
    pub(super) fn named(signs: &'a str) -> Self {
        if signs == " " { Self::Blanks } else { Self::Signs(signs) }
    }

    /// The separator of a table: one that gives columns of numbers, times or operations, or else rows of one length.
    pub(super) fn find(lines: &[Line<'_>]) -> Self {
        let best = |separators: &[Self]| {
            let rated = separators.iter().filter_map(|separator| {
                let sample = Sample::of(lines, *separator)?;
                // Tabs and bars are rare within cells. Blanks are not, and they may stand around numbers there.
                let is_clear = sample.is_regular() && matches!(separator, Self::Signs("\t" | "|"));
                Some(((is_clear, sample.has_data(), sample.is_regular()), *separator))
            });
            // Of equals, this takes the last.
            rated.rev().max_by_key(|(rating, _)| *rating).map(|(_, separator)| separator)
        };
        best(&USUAL).or_else(|| best(&RARE)).unwrap_or(Self::Signs("\t"))
    }

    /// The cells of a line, without the quotes and blanks around them.
    pub(super) fn cells(self, line: &str) -> Vec<&str> {
        let mut rest = match self {
            Self::Blanks => line.trim(),
            // A table in Markdown has bars at both ends.
            Self::Signs("|") => {
                line.trim().strip_prefix('|').and_then(|row| row.strip_suffix('|')).unwrap_or(line)
            }
            Self::Signs(_) => line,
        };
        let mut cells = Vec::new();
        loop {
            let quoted = quoted_length(rest);
            let next = match self {
                Self::Blanks => rest[quoted..]
                    .split_once(char::is_whitespace)
                    .map(|(cell, next)| (cell, next.trim_start())),
                Self::Signs(signs) => rest[quoted..].split_once(signs),
            };
            let cell = next.map_or(rest, |(cell, _)| &rest[..quoted + cell.len()]).trim();
            cells.push(cell.strip_prefix('"').and_then(|cell| cell.strip_suffix('"')).unwrap_or(cell));
            match next {
                Some((_, next)) => rest = next,
                None => return cells,
            }
        }
    }
}

/// The length of the quotation with which a text begins, or 0. Two quotes in a row do not end it.
fn quoted_length(text: &str) -> usize {
    let mut rest = text.trim_start_matches(' ');
    let mut length = 0;
    while let Some((_, behind)) = rest.strip_prefix('"').and_then(|quoted| quoted.split_once('"')) {
        rest = behind;
        length = text.len() - rest.len();
    }
    length
}

/// The first lines of a trace, split into cells.
struct Sample<'a> {
    rows: Vec<Vec<&'a str>>,
}

impl<'a> Sample<'a> {
    /// `None` unless most lines have the separator.
    fn of(lines: &[Line<'a>], separator: Separator<'_>) -> Option<Self> {
        let rows: Vec<_> = lines.iter().take(SAMPLE).map(|line| separator.cells(line.text)).collect();
        (rows.iter().filter(|row| row.len() > 1).count() * 2 > rows.len()).then_some(Self { rows })
    }

    /// The rows without the first, which may have titles, unless it is the only one.
    fn body(&self) -> &[Vec<&'a str>] {
        &self.rows[usize::from(self.rows.len() > 1)..]
    }

    /// Whether something is true of nine rows in ten.
    fn mostly(&self, is_true: impl Fn(&[&str]) -> bool) -> bool {
        self.body().iter().filter(|row| is_true(row)).count() * 10 >= self.body().len() * 9
    }

    /// Whether the rows have one length.
    fn is_regular(&self) -> bool {
        let mut lengths: Vec<usize> = self.body().iter().map(Vec::len).collect();
        lengths.sort_unstable();
        self.mostly(|row| row.len() == lengths[lengths.len() / 2])
    }

    fn is_all_numbers(&self) -> bool {
        self.mostly(|row| row.iter().all(|cell| is_number(cell)))
    }

    /// Whether a column has numbers, times or operations. The last column counts, however long the rows are.
    fn has_data(&self) -> bool {
        let has_data = |cell: Option<&&str>| cell.is_some_and(|cell| is_data(cell));
        (0..COLUMNS_MAX).any(|column| self.mostly(|row| has_data(row.get(column))))
            || self.mostly(|row| has_data(row.last()))
    }

    /// Whether one column goes up as times do, while values of another column come again.
    fn is_log(&self) -> bool {
        let column = |column: usize| -> Vec<&str> {
            self.body().iter().filter_map(|row| row.get(column).copied()).collect()
        };
        let goes_up = |cells: &Vec<&str>| {
            let times: Option<Vec<f64>> = cells.iter().map(|cell| cell.parse().ok()).collect();
            // In keys such as `user:7:cart`, a number may go up, too, but slowly.
            times.is_some_and(|times| times.is_sorted() && runs(cells).len() * 2 > cells.len().max(2))
        };
        let columns: Vec<Vec<&str>> = (0..COLUMNS_MAX).map(column).collect();
        self.is_regular() && columns.iter().any(goes_up) && columns.iter().any(|cells| repetitions(cells) > 0)
    }
}

/// Whether a cell is a number, a time, an IP address or an operation.
fn is_data(cell: &str) -> bool {
    let is_numeric = cell.contains(|letter: char| letter.is_ascii_digit())
        && cell.chars().all(|letter| letter.is_ascii_digit() || "+-.:/TZ []".contains(letter));
    is_numeric || has_any(&[cell], &OPERATIONS)
}

/// Whether whole lines come again, and one column tells all different lines apart. Then the other columns only describe the
/// key or are a part of it, and the whole line gives the same requests as that column.
fn follows_from_one_column(lines: &[Line<'_>], separator: Separator<'_>) -> bool {
    let mut texts: Vec<&str> = lines.iter().map(|line| line.text).collect();
    if repetitions(&texts) * LINES_PER_REPETITION < texts.len() {
        return false;
    }
    texts.sort_unstable();
    texts.dedup();
    let tells_apart = |column: usize| {
        let mut cells: Vec<Option<&str>> =
            texts.iter().map(|text| separator.cells(text).get(column).copied()).collect();
        cells.sort_unstable();
        cells.windows(2).all(|pair| pair[0] != pair[1])
    };
    let width = texts.iter().take(SAMPLE).map(|text| separator.cells(text).len()).max().unwrap_or(0);
    (0..width.min(COLUMNS_MAX)).any(tells_apart)
}

/// The texts without those that equal the one before.
fn runs<'a>(texts: &[&'a str]) -> Vec<&'a str> {
    let mut runs = texts.to_vec();
    runs.dedup();
    runs
}

/// How often a text comes again after another one. A time never does.
fn repetitions(texts: &[&str]) -> usize {
    let mut distinct = runs(texts);
    let all = distinct.len();
    distinct.sort_unstable();
    distinct.dedup();
    all - distinct.len()
}
