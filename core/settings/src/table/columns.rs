//! The titles of a table, and the column that holds what a reader wants.

mod rivals;

use super::date::{is_clock, is_day, is_moment};
use super::doubt::is_no_time;
use super::margins::are_units;
use super::separator::Separator;
use super::unit::has_any;
use super::{Cell, ColumnName, Columns, Table, TableError, Unit, excerpt, is_round_trip, words};

/// Where the titles of a table end and its data begin.
#[derive(Debug)]
pub struct Body {
    /// The first row with data.
    pub first: usize,
    pub(super) header: Option<usize>,
    titles: Vec<String>,
    /// The units that stand in a row of their own, or in a sentence above the table.
    units: Vec<Option<Unit>>,
    /// The unit of points in time, in a sentence above the table.
    moments: Option<Unit>,
    /// The column that holds units.
    pub(super) unit_column: Option<usize>,
    /// The cell above the titles that speaks of round trips.
    round_trips: Option<(usize, usize)>,
}

/// What a reader looks for.
#[derive(Debug)]
pub struct Wanted<'a> {
    /// Its name in messages, such as `the measurement`.
    pub what: &'a str,
    /// Words of titles that tell it from other numbers.
    pub words: &'a [&'a str],
    /// Whether it is a point in time, which other readers leave out.
    pub is_moment: bool,
    /// Columns that hold something else.
    pub besides: &'a [usize],
}

/// Rows that are looked at to find the titles.
const TITLES_MAX: usize = 100;
/// Times since 1970 in seconds begin here, in 2001.
pub const EPOCH: f64 = 1e9;
/// Titles of columns that number the rows.
const COUNTERS: [&str; 12] =
    ["index", "idx", "id", "no", "nr", "num", "number", "row", "seq", "sequence", "icmp_seq", "n"];

/// What the cells of a column have in common.
#[derive(Clone, Debug, Default)]
struct Facts {
    column: usize,
    numbers: usize,
    moments: usize,
    /// Dates without a time of day; times of day without a date; other texts with digits.
    days: usize,
    clocks: usize,
    strange: usize,
    texts: usize,
    last: f64,
    /// Whether each number is the one before plus one; greater than it; not less.
    counts: bool,
    ascends: bool,
    climbs: bool,
    /// Whether the numbers differ.
    varies: bool,
    /// The sums of the steps up and down from one number to the next.
    up: f64,
    down: f64,
    /// Whether all are times since 1970; whole numbers.
    is_epoch: bool,
    is_whole: bool,
}

impl Table<'_> {
    /// Finds the titles: the last row with words before the first row with a value.
    pub fn body(&self) -> Body {
        // Titles stand above all columns. A sentence above many is not a title of the first.
        self.body_with(self.width().saturating_sub(1))
    }

    fn body_with(&self, titles_min: usize) -> Body {
        let is_value = |row: usize, column: usize| match self.cell(row, column) {
            Cell::Number(..) | Cell::Ambiguous => true,
            Cell::Missing => false,
            Cell::Text => is_moment(self.text(row, column)),
        };
        let columns = 0..self.width();
        let has_value = |row: &usize| columns.clone().any(|column| is_value(*row, column));
        let mut first = (0..self.rows().min(TITLES_MAX)).find(has_value).unwrap_or(self.rows());
        let has_row_numbers = |first: usize| self.facts(first, &[]).first().is_some_and(|facts| facts.counts);
        // Pandas writes `,0` above a column without a name, beside the numbers of the rows.
        if first == 0 && self.text(0, 0).is_empty() && self.rows() > 1 && has_row_numbers(1) {
            first = 1;
        }
        let is_unit = |text: &str| {
            let is_lone_title = first == 1 && text.eq_ignore_ascii_case("day");
            !is_lone_title && Unit::named(text.trim_matches(['(', ')', '[', ']'])).is_some()
        };
        let says_more = |row: &usize| {
            // `seconds,cores` are units below titles, and titles below a sentence.
            let is_below_titles = *row > 0 && self.len(row - 1) >= self.len(*row).max(2);
            let has_word =
                |column| self.cell(*row, column) != Cell::Missing && !is_unit(self.text(*row, column));
            columns.clone().any(has_word) && !(is_below_titles && are_units(self.row(*row)))
        };
        let longest = (0..first).map(|row| self.len(row)).max().filter(|longest| *longest >= titles_min);
        let header = (0..first).rev().find(|row| Some(self.len(*row)) == longest && says_more(row));
        // Rows without numbers may follow, and rows of units.
        if let Some(row) = header {
            first = (row + 1..first).find(says_more).unwrap_or(first);
        }
        let mut titles: Vec<String> = match header {
            Some(row) => columns.clone().map(|column| self.text(row, column).to_owned()).collect(),
            None => self.commented_titles(first),
        };
        // R writes no title above the numbers of its rows. It puts them in quotes, unlike a number with a comma.
        let is_short = header.is_some_and(|row| self.len(row) + 1 == self.width()) && first < self.rows();
        let line = self.text.lines().nth(self.line(first) as usize - 1).unwrap_or_default();
        let is_named = line.starts_with('"')
            || match self.separator {
                Separator::Sign(b',') => false,
                // The jobs of `sacct` may count from 1, and have a bar in their names.
                Separator::Sign(b'|') => !titles.first().is_some_and(|title| title.starts_with("JobID")),
                _ => true,
            };
        if is_short && is_named && has_row_numbers(first) {
            titles.rotate_right(1);
        }
        let sentences = || (0..header.unwrap_or(first)).map(|row| self.sentence(row)).chain(self.comments());
        let moments = sentences().filter_map(Unit::of_moments).last();
        let unit_column = self.unit_column(&titles, first);
        let above =
            sentences().filter_map(Unit::of_sentence).last().or(unit_column.and_then(|(_, unit)| unit));
        let below = header.map_or(0, |row| row + 1)..first;
        let own = |column: usize| {
            below.clone().find_map(|row| Unit::of_title(&format!("({})", self.text(row, column))))
        };
        let units = columns.map(|column| own(column).or(above)).collect();
        let above =
            (0..header.unwrap_or(first)).flat_map(|row| (0..self.len(row)).map(move |column| (row, column)));
        let round_trips = above.into_iter().find(|(row, column)| is_round_trip(self.text(*row, *column)));
        let unit_column = unit_column.map(|(column, _)| column);
        Body { first, header, titles, units, moments, unit_column, round_trips }
    }

    /// What the table says of round trips, in the title of a column or above all titles.
    pub fn round_trips(&self, body: &Body, column: usize) -> Option<String> {
        let above = || body.round_trips.map(|(row, column)| self.text(row, column));
        let title = Some(body.title(column)).filter(|title| is_round_trip(title));
        title.or_else(above).map(str::to_owned)
    }

    /// The titles in the last comment above the data, if it has one for each column.
    fn commented_titles(&self, first: usize) -> Vec<String> {
        let is_right = |titles: &Vec<String>| titles.len() == self.width() && titles.len() > 1;
        let split = |comment: &str| -> Vec<String> {
            let at = |letter: char| match self.separator {
                Separator::Sign(sign) => letter == char::from(sign),
                _ => letter.is_whitespace(),
            };
            comment.split(at).map(str::trim).filter(|title| !title.is_empty()).map(str::to_owned).collect()
        };
        let last = if first == 0 { self.comments().last() } else { None };
        last.map(split).filter(is_right).unwrap_or_else(|| vec![String::new(); self.width()])
    }

    /// The column with what is wanted: the one that `keys` names, or the only one that can hold it.
    pub fn find(&self, body: &Body, wanted: &Wanted<'_>, keys: &Columns) -> Result<usize, TableError> {
        let column = self.choose(body, wanted, keys)?;
        match body.header.filter(|row| self.is_spoilt(*row, column)) {
            Some(row) => Err(self.no_number(row, column, "a title or a number")),
            None => self.doubt(body, wanted, column, keys).map(|()| column),
        }
    }

    /// The columns with the date and with the time of day, if this is one of them and they stand apart.
    pub(super) fn halves(&self, body: &Body, column: usize) -> Option<[usize; 2]> {
        let text = self.text(body.first, column);
        if !is_day(text) && !is_clock(text) {
            return None;
        }
        let all = self.facts(body.first, &[]);
        let own = all.iter().find(|facts| facts.column == column)?;
        let clocks = || all.iter().filter(|facts| facts.is_clock()).map(|facts| facts.column);
        let mut days = all.iter().filter(|facts| facts.is_day()).map(|facts| facts.column);
        if own.is_day() {
            let next = clocks().find(|clock| *clock > column).or_else(|| clocks().next())?;
            return Some([column, next]);
        }
        own.is_clock().then(|| days.next().map(|day| [day, column]))?
    }

    /// Whether the title of a column is rather its first number, with something wrong about it.
    fn is_spoilt(&self, row: usize, column: usize) -> bool {
        let text = self.text(row, column);
        let is_number = |word: &str| word.parse::<f64>().is_ok();
        let is_error = text.starts_with('#') && text.ends_with(['!', '?']);
        let has_title = row > 0 && self.line(row) == self.line(row - 1) + 1;
        let is_strange = |letter: char| letter.is_numeric() && !letter.is_ascii();
        let is_infinite = text.parse::<f64>().is_ok_and(f64::is_infinite);
        is_infinite
            || is_error
            || text.starts_with(is_strange)
            || text.strip_prefix(['~', '<', '>', '\u{2248}']).is_some_and(|number| is_number(number.trim()))
            || has_title && text.split_whitespace().any(is_number)
    }

    /// Refuses numbers beside the titled columns: a decimal comma makes two cells of one.
    fn check_width(&self, body: &Body, all: &[Facts]) -> Result<(), TableError> {
        let width =
            body.titles.iter().rposition(|title| !title.is_empty()).map_or(self.width(), |last| last + 1);
        if let Some(more) = all.iter().find(|facts| facts.column >= width && facts.numbers > 0) {
            let is_longer =
                |row: &usize| matches!(self.cell(*row, more.column), Cell::Number(..) | Cell::Ambiguous);
            let row = (body.first..self.rows()).find(is_longer).unwrap_or(body.first);
            let problem = "this row has more cells than the titles: put numbers with a comma in quotes";
            return Err(self.wrong(row, more.column, problem));
        }
        Ok(())
    }

    fn choose(&self, body: &Body, wanted: &Wanted<'_>, keys: &Columns) -> Result<usize, TableError> {
        if let Some(name) = &keys.column {
            return self.named(body, name);
        }
        let mut all = self.facts(body.first, wanted.besides);
        // A time of day belongs to the date beside it.
        let has_days = wanted.is_moment && all.iter().any(Facts::is_day);
        all.retain(|facts| !has_days || !facts.is_clock());
        self.check_width(body, &all)?;
        self.reconsider(body, wanted, &all, self.likeliest(body, wanted, &all)?)
    }

    fn likeliest(&self, body: &Body, wanted: &Wanted<'_>, all: &[Facts]) -> Result<usize, TableError> {
        let holds = |facts: &&Facts| {
            let (moments, others) = if wanted.is_moment { (facts.moments, 0) } else { (0, facts.moments) };
            facts.numbers + moments > 0 && facts.numbers + moments >= facts.texts + others
        };
        let numbers: Vec<&Facts> = all.iter().filter(holds).collect();
        let title = |facts: &Facts| body.title(facts.column);
        // The strongest evidence comes first: a word of the title.
        let is_worded = |facts: &&&Facts| has_any(&words(title(facts)), wanted.words);
        if let [one] = numbers.iter().filter(is_worded).collect::<Vec<_>>().as_slice() {
            return Ok(one.column);
        }
        let is_strange = |facts: &&Facts| facts.strange * 2 > facts.texts + facts.numbers + facts.moments;
        let is_clear = |facts: &&Facts| facts.moments > 0 || facts.is_epoch || is_worded(&facts);
        if wanted.is_moment
            && !numbers.iter().any(is_clear)
            && let Some(facts) = all.iter().find(|facts| is_worded(&facts) && is_strange(facts))
        {
            let is_text = |row: &usize| self.cell(*row, facts.column) == Cell::Text;
            let row = (body.first..self.rows()).find(is_text).unwrap_or(body.first);
            return Err(self.no_number(row, facts.column, super::time::EXPECTED));
        }
        // Weaker evidence only chooses among the titles that fit, and the columns of dates.
        let is_date = |facts: &&&Facts| wanted.is_moment && (facts.moments > 0 || facts.is_epoch);
        let has_worded = numbers.iter().any(|facts| is_worded(&facts));
        let numbers = narrowed(numbers, |facts| !has_worded || is_worded(facts) || is_date(facts));
        let numbers =
            narrowed(numbers, |facts| wanted.is_moment || !has_worded || !rivals::is_property(title(facts)));
        // Times go up, so a column beside them that goes up and down does not hold times.
        let is_time = |facts: &&&Facts| !wanted.is_moment || facts.climbs;
        let numbers = narrowed(numbers, is_time);
        let is_row = |facts: &Facts| {
            let title = title(facts).to_lowercase();
            let is_named = COUNTERS.contains(&title.as_str()) || title == "#" || title.starts_with("unnamed");
            let is_index = title.is_empty() && (facts.counts || body.has_titles() && facts.ascends);
            facts.is_whole && (is_index || is_named || facts.counts && facts.numbers > 2)
        };
        let left = narrowed(numbers, |facts| !is_row(facts) && (wanted.is_moment || !facts.is_epoch));
        let left = narrowed(left, |facts| !is_no_time(title(facts)));
        // In `elapsed_s,latency`, the unit does not tell which is the measurement.
        let has_unit =
            |facts: &&&Facts| (wanted.is_moment || !has_worded) && body.unit(facts.column).is_some();
        let ways: [&dyn Fn(&&&Facts) -> bool; 3] = [&|_| true, &is_date, &has_unit];
        for way in ways {
            if let [one] = left.iter().filter(way).collect::<Vec<_>>().as_slice() {
                return Ok(one.column);
            }
        }
        if left.is_empty() {
            if let Some(error) = self.unknown_date().filter(|_| wanted.is_moment) {
                return Err(error);
            }
            // The first row may be titles.
            let row = usize::from(self.rows() > 1);
            let found = excerpt(self.text(row, 0));
            return Err(self.wrong(row, 0, format!("the file holds no number: found {found:?}")));
        }
        let names: Vec<String> = left.iter().map(|facts| body.name(facts.column)).take(10).collect();
        let problem = format!(
            "{} may stand in several columns: say which, by the key `column` (found {})",
            wanted.what,
            names.join(", ")
        );
        Err(self.wrong(body.first.saturating_sub(1), left[0].column, problem))
    }

    fn named(&self, body: &Body, name: &ColumnName) -> Result<usize, TableError> {
        let (position, written) = match name {
            ColumnName::Position(position) => (*position as usize, position.to_string()),
            ColumnName::Title(title) => {
                let exact = body.titles.iter().position(|known| known == title.trim());
                match exact.or_else(|| body.position(&[title.trim()])) {
                    Some(column) => return Ok(column),
                    None => (title.parse().unwrap_or(0), format!("{title:?}")),
                }
            }
        };
        if (1..=self.width()).contains(&position) {
            return Ok(position - 1);
        }
        let known: Vec<String> = (0..self.width()).map(|column| body.name(column)).take(20).collect();
        let problem = format!("there is no column {written}: the table has {}", known.join(", "));
        Err(self.wrong(body.first.saturating_sub(1), 0, problem))
    }

    /// What the columns hold from this row on.
    fn facts(&self, first: usize, besides: &[usize]) -> Vec<Facts> {
        let columns = (0..self.width()).filter(|column| !besides.contains(column));
        let mut all: Vec<Facts> = columns.map(Facts::new).collect();
        for row in first..self.rows() {
            for facts in &mut all {
                match self.cell(row, facts.column) {
                    Cell::Missing => {}
                    Cell::Number(value, unit) => facts.add(value, unit.is_some()),
                    Cell::Ambiguous => facts.add(f64::NAN, false),
                    Cell::Text => facts.add_text(self.text(row, facts.column)),
                }
            }
        }
        for facts in all.iter_mut().filter(|facts| facts.numbers == 0) {
            (facts.counts, facts.ascends, facts.is_epoch, facts.is_whole) = (false, false, false, false);
        }
        all
    }
}

/// Like [`Table::body`], but rows may have any number of cells beyond the titles. The reader must refuse those rows.
pub fn body_with_few_titles(table: &Table<'_>) -> Body {
    table.body_with(2)
}

/// Whether bars separate more cells in a row than in the titles, even if the last ones are empty.
pub fn has_extra_bars(table: &Table<'_>, body: &Body, row: usize) -> bool {
    table.separator == Separator::Sign(b'|')
        && body.header.is_some_and(|header| table.rows[row].written > table.rows[header].written)
}

/// What the row of units says of a column. It is empty if there is no such row.
pub fn unit_below_title<'t>(table: &'t Table<'_>, body: &Body, column: usize) -> &'t str {
    body.header.filter(|row| row + 1 < body.first).map_or("", |row| table.text(row + 1, column))
}

/// Those of which this is true, or all if it is true of none.
fn narrowed<'f>(all: Vec<&'f Facts>, is_right: impl Fn(&&&'f Facts) -> bool) -> Vec<&'f Facts> {
    let right: Vec<&Facts> = all.iter().filter(is_right).copied().collect();
    if right.is_empty() { all } else { right }
}

impl Facts {
    fn new(column: usize) -> Self {
        Self {
            column,
            last: f64::NEG_INFINITY,
            counts: true,
            ascends: true,
            climbs: true,
            is_epoch: true,
            is_whole: true,
            ..Self::default()
        }
    }

    /// Whether all cells are dates without a time of day.
    fn is_day(&self) -> bool {
        self.days > 0 && self.days == self.moments && self.texts + self.numbers == 0
    }

    /// Whether all cells are times of day without a date.
    fn is_clock(&self) -> bool {
        self.clocks > 0 && self.clocks == self.moments + self.texts && self.numbers == 0
    }

    fn add_text(&mut self, text: &str) {
        let is_moment = is_moment(text);
        self.moments += usize::from(is_moment);
        self.texts += usize::from(!is_moment);
        self.days += usize::from(is_moment && is_day(text));
        self.clocks += usize::from(is_clock(text));
        self.strange += usize::from(!is_moment && text.bytes().any(|byte| byte.is_ascii_digit()));
    }

    fn add(&mut self, value: f64, has_unit: bool) {
        self.counts &= !has_unit
            && if self.numbers == 0 { value == 0.0 || value == 1.0 } else { value == self.last + 1.0 };
        self.ascends &= value > self.last;
        self.varies |= self.numbers > 0 && value != self.last;
        if self.numbers > 0 {
            self.up += (value - self.last).max(0.0);
            self.down += (self.last - value).max(0.0);
        }
        self.climbs &= value >= self.last;
        self.is_epoch &= !has_unit && value >= EPOCH;
        self.is_whole &= !has_unit && libm::trunc(value) == value;
        self.numbers += 1;
        self.last = value;
    }
}

impl Body {
    /// The title of a column, if it has one.
    pub fn title(&self, column: usize) -> &str {
        self.titles.get(column).map_or("", String::as_str)
    }

    /// The unit of a column, if the file names it.
    pub fn unit(&self, column: usize) -> Option<Unit> {
        const OTHERS: [&str; 5] = ["avg", "mean", "average", "max", "median"];
        let title = self.title(column);
        // Beside `time (max)`, `time (min)` is the minimum.
        let is_least = || {
            has_any(&words(title), &["min"])
                && self.titles.iter().any(|title| has_any(&words(title), &OTHERS))
        };
        let own = Unit::of_title(title).filter(|unit| *unit != Unit::Min || !is_least());
        own.or_else(|| *self.units.get(column)?)
    }

    /// The unit of a column with points in time, if the file names it.
    pub fn moment_unit(&self, column: usize) -> Option<Unit> {
        self.unit(column).or_else(|| Unit::of_moment(self.title(column))).or(self.moments)
    }

    /// The position of the first column whose title is one of these, in any case.
    pub fn position(&self, titles: &[&str]) -> Option<usize> {
        titles.iter().find_map(|title| self.titles.iter().position(|known| known.eq_ignore_ascii_case(title)))
    }

    /// Whether any column has a title.
    pub fn has_titles(&self) -> bool {
        self.titles.iter().any(|title| !title.is_empty())
    }

    /// A column as users can write it.
    pub fn name(&self, column: usize) -> String {
        match self.title(column) {
            "" => (column + 1).to_string(),
            title => format!("{:?}", excerpt(title)),
        }
    }
}
