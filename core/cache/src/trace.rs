//! Cache traces: the keys of requests, from a text.
//!
//! A line is one key, a row of a table with the key in one column, an entry of a log, or a range of blocks as in the traces of
//! Megiddo and Modha (ARC, FAST 2003). A wrong guess would give a plausible but wrong share of hits. So the reader guesses
//! only where the text leaves no doubt, and otherwise names the key of [`TraceKeys`] that settles it.

mod columns;
mod fields;
mod logs;
mod margins;
mod requests;
mod sites;
#[cfg(test)]
mod tests;

use seedbed_contract::distribution::{Reading, RowsUsed};
use seedbed_contract::settings::Bytes;
use seedbed_contract::table::margins::are_units;
use seedbed_contract::table::notes::Notes;
use seedbed_contract::table::unit::{has_any, size_unit};
use seedbed_contract::table::{Cell, ColumnName, Decimal, cell, excerpt};

use crate::sizes::SIZE_MAX;
use columns::{Separator, has_columns, is_time_key_and_size};
use fields::Fields;
use logs::Log;
use requests::Requests;

/// The maximum number of requests of a trace.
pub(super) const REQUESTS_MAX: u64 = 10_000_000;
/// Titles that only the column with the keys has.
const KEY_TITLES: [&str; 8] = ["key", "cache_key", "object", "obj_id", "object_id", "url", "uri", "path"];
/// Titles of the column with the keys, if no column has one of those above.
const OTHER_KEY_TITLES: [&str; 7] = ["lbn", "lba", "obj", "objid", "obj-id", "object-id", "anonymized key"];
/// Titles that the column with the keys may have, if its values agree.
const VAGUE_KEY_TITLES: [&str; 7] = ["id", "keys", "item", "page", "block", "file", "name"];
/// Further titles of columns in traces.
const OTHER_TITLES: [&str; 6] = ["address", "request", "time", "timestamp", "size", "op"];
/// The rows from which the reader tells what a column holds.
const SAMPLE: usize = 1_000;

seedbed_contract::settings! {
    /// How to read a trace, where its file leaves it open.
    pub(super) struct TraceKeys {
        /// The column of the trace with the keys: its title, or its position from 1.
        pub column: Option<ColumnName> = None;
        /// The column of a table with the sizes of objects in bytes: its title, or its position from 1. Only `cache` has sizes.
        pub size_column: Option<ColumnName> = None;
        /// What stands between the columns of the trace, such as `";"`. A blank stands for any number of blanks and tabs.
        pub separator: Option<String> = None, in 1..=8;
        /// Whether the first line of the trace has titles.
        pub header: Option<bool> = None;
        /// What a line of the trace is, if it has no `column`.
        pub format: Option<TraceFormat> = None;
        /// The operations that count as requests in the log of a web server or in a trace of Twitter, such as `["GET"]`.
        /// Default: all.
        pub operations: Vec<String> = Vec::new(), in 0..=20;
        /// Whether the same path on two sites is two objects. Needed if names in a log may or may not be those of sites.
        pub sites: Option<bool> = None;
    }
}

seedbed_contract::choice! {
    /// What a line of a trace is.
    pub(super) enum TraceFormat {
        /// One key, whatever signs it has.
        Lines,
        /// `START COUNT IGNORED REQUEST`, as in the traces of ARC: requests for COUNT blocks, beginning at START.
        Arc,
        /// An entry of a web server's log, in the common, combined or W3C format, or in JSON. The key is the target of the request.
        AccessLog,
        /// `TIME,KEY,KEY SIZE,VALUE SIZE,CLIENT,OPERATION,TTL`, as in the traces of Twitter.
        Twitter,
    }
}

/// A line that is neither empty nor a comment.
#[derive(Clone, Copy, Debug)]
struct Line<'a> {
    /// From 1.
    number: u32,
    text: &'a str,
}

/// A trace that has been read.
pub(super) struct Trace {
    /// The keys of all requests, in order. A key that is not an integer becomes one by a hash.
    pub(super) keys: Vec<u64>,
    /// The size in each request, if there is a `size_column`.
    pub(super) sizes: Vec<u64>,
    pub(super) reading: Reading,
}

impl Trace {
    fn new(form: &str, keys: Vec<u64>) -> Self {
        Self {
            reading: Reading::new(form, keys.len(), "request").with_use(RowsUsed::Commands),
            keys,
            sizes: Vec::new(),
        }
    }
}

pub(super) fn read(text: &str, keys: &TraceKeys) -> Result<Trace, String> {
    let mut notes = Notes::default();
    let mut lines = margins::lines(text, &mut notes)?;
    if lines.is_empty() {
        return Err("the trace has no requests".into());
    }
    let mut trace = if let Some(trace) = fields::read(text, &lines, keys) {
        trace?
    } else if let Some(log) = log_of(&lines, keys) {
        if log == Log::Twitter {
            margins::trim(text, &mut lines, keys, &mut notes)?;
        }
        let has_header = keys.header.unwrap_or_else(|| !log.has(lines[0].text) && has_key_title(lines[0]));
        log.read(&lines[usize::from(has_header)..], keys)?
    } else {
        if keys.format != Some(TraceFormat::Lines) {
            margins::trim(text, &mut lines, keys, &mut notes)?;
        }
        without_operations(text, &lines, keys, &notes)?
    };
    notes.add_to(&mut trace.reading);
    if keys.size_column.is_some() && trace.sizes.len() != trace.keys.len() {
        return Err(
            "`size_column` is for tables: also give the position of the keys, as in `column = 2`".into()
        );
    }
    match trace.keys.len() as u64 {
        0 => Err("the trace has no requests".into()),
        1..=REQUESTS_MAX => Ok(trace),
        _ => Err(too_many()),
    }
}

/// The form of a trace that is to be read as a log.
fn log_of(lines: &[Line<'_>], keys: &TraceKeys) -> Option<Log> {
    match keys.format {
        _ if keys.column.is_some() => None,
        Some(TraceFormat::AccessLog) => Some(Log::Access),
        Some(TraceFormat::Twitter) => Some(Log::Twitter),
        None if keys.separator.is_none() => Log::of(lines),
        _ => None,
    }
}

fn has_key_title(line: Line<'_>) -> bool {
    column_of_keys(&Separator::Signs(",").cells(line.text)).is_some()
}

/// Reads a trace that is not a log.
fn without_operations(
    text: &str,
    lines: &[Line<'_>],
    keys: &TraceKeys,
    notes: &Notes,
) -> Result<Trace, String> {
    if !keys.operations.is_empty() {
        return Err(
            "`operations` is for the logs of web servers and the traces of Twitter, without a `column`"
                .into(),
        );
    }
    let comment =
        text.lines().take(lines[0].number as usize - 1).filter_map(|line| line.strip_prefix('#')).last();
    match (keys.format, &keys.column) {
        (Some(_), Some(_)) => Err("`format` is for traces without a `column`: leave one of them out".into()),
        (Some(TraceFormat::Arc), None) => blocks(&lines[usize::from(keys.header == Some(true))..]),
        (Some(_), None) => Ok(whole_lines(lines, keys)),
        (None, Some(_)) => table(lines, comment, keys, notes),
        (None, None) if keys.separator.is_some() || keys.size_column.is_some() => {
            table(lines, comment, keys, notes)
        }
        (None, None) if is_arc(lines) => blocks(lines),
        (None, None) if has_columns(lines) => table(lines, comment, keys, notes),
        (None, None) => refuse_stray_rows(lines)
            .and_then(|()| refuse_unknown_log(lines))
            .map(|()| whole_lines(lines, keys)),
    }
}

fn too_many() -> String {
    format!("the trace has more than {REQUESTS_MAX} requests")
}

/// Also `7.0`, as pandas writes a column that has had a missing value. But `7.000` may be seven thousand.
fn integer(text: &str) -> Option<u64> {
    let text = text.trim();
    let is_zero =
        |fraction: &str| !matches!(fraction.len(), 0 | 3) && fraction.bytes().all(|digit| digit == b'0');
    text.parse()
        .ok()
        .or_else(|| text.split_once('.').filter(|(_, fraction)| is_zero(fraction))?.0.parse().ok())
}

/// A whole number in any form of tables, such as `1200,0`, `1.2E+03` or `1,200`.
fn bytes(text: &str) -> Option<u64> {
    let whole = |decimal| match cell(text, Some(decimal)) {
        Cell::Number(value, None) if value >= 0.0 && value.fract() == 0.0 => Some(value as u64),
        _ => None,
    };
    integer(text).or_else(|| match (whole(Decimal::Point), whole(Decimal::Comma)) {
        (Some(one), Some(other)) => (one == other).then_some(one),
        // `1.234` may be a size in another unit.
        (None, Some(_)) if !text.contains(',') => None,
        (one, other) => one.or(other),
    })
}

fn is_known_title(cell: &str) -> bool {
    let lists = [&KEY_TITLES[..], &OTHER_KEY_TITLES, &VAGUE_KEY_TITLES, &OTHER_TITLES];
    lists.iter().any(|titles| has_any(&[cell], titles))
}

fn is_number(text: &str) -> bool {
    text.contains(|letter: char| letter.is_ascii_digit()) && text.parse::<f64>().is_ok()
}

/// Whether something is true of most of the first lines.
fn mostly(lines: &[Line<'_>], is_true: impl Fn(&str) -> bool) -> bool {
    lines.iter().take(SAMPLE).filter(|line| is_true(line.text)).count() * 2 > lines.len().min(SAMPLE)
}

fn are_mostly_integers(lines: &[Line<'_>]) -> bool {
    mostly(lines, |line| integer(line).is_some())
}

fn key(text: &str) -> u64 {
    integer(text).unwrap_or_else(|| crate::hash(text.trim().as_bytes()))
}

/// The key in a cell. Unlike a whole line, a cell such as `7,0` is not two numbers.
fn key_in_cell(text: &str) -> u64 {
    let number = text.contains(',').then(|| integer(&text.replace(',', ".")));
    number.flatten().unwrap_or_else(|| key(text))
}

/// A warning if a spreadsheet seems to have written this in place of a key. Different objects may then pass for one.
fn doubt_of_key(text: &str) -> Option<String> {
    const ERRORS: [&str; 5] = ["#N/A", "#VALUE!", "#REF!", "NaN", "nan"];
    let text = text.trim();
    let is_rounded = || {
        let (mantissa, exponent) = text.split_once('+')?;
        let mantissa = mantissa.strip_suffix('E')?;
        let is_short = mantissa.len() <= "1.23457".len() && is_number(&mantissa.replace(',', "."));
        // A smaller exponent, as in `1.2E+02`, leaves no digits out.
        Some(is_short && integer(exponent)? >= mantissa.len() as u64)
    };
    (ERRORS.contains(&text) || is_rounded() == Some(true)).then(|| {
        format!("{text:?} counts as one key, but may stand for several whose text a spreadsheet has lost: export the keys as text")
    })
}

/// Each line is one key.
fn whole_lines(lines: &[Line<'_>], keys: &TraceKeys) -> Trace {
    let sample: Vec<Vec<&str>> =
        lines.iter().take(SAMPLE).map(|line| vec![line.text.trim().trim_matches('"')]).collect();
    // A word that comes again is a key, even if it could be a title.
    let comes_again = || lines[1..].iter().any(|line| line.text == lines[0].text);
    let has_header = keys.header.unwrap_or_else(|| has_titles(&sample) && !comes_again());
    let requests = lines[usize::from(has_header)..].iter().map(|line| line.text);
    let mut trace = Trace::new("list of keys", requests.clone().map(key).collect());
    trace.reading = trace.reading.with_first_rows(requests.map(excerpt));
    if has_header {
        trace.reading.remarks.push(format!("below the header {:?}", excerpt(lines[0].text.trim())));
    } else if keys.header.is_none() {
        trace.reading.doubts.extend(margins::doubt_of_title(lines));
    }
    trace.reading.doubts.extend(lines.iter().find_map(|line| doubt_of_key(line.text)));
    trace
}

/// Refuses a log of an unknown form: with the time in its key, hardly any request would be a hit.
fn refuse_unknown_log(lines: &[Line<'_>]) -> Result<(), String> {
    const CLOCK: &[u8] = b"00:00:00";
    let is_clock = |bytes: &[u8]| {
        bytes.iter().zip(CLOCK).all(|(byte, form)| byte == form || byte.is_ascii_digit() && *form == b'0')
    };
    let is_entry =
        |line: &str| line.trim().contains([' ', '\t']) && line.as_bytes().windows(CLOCK.len()).any(is_clock);
    if !mostly(lines, is_entry) {
        return Ok(());
    }
    Err(format!(
        "this seems to be a log of an unknown form: {}",
        ask_for_column(lines[0], &Separator::Blanks.cells(lines[0].text))
    ))
}

/// Refuses a line with several cells among lines with one integer each.
fn refuse_stray_rows(lines: &[Line<'_>]) -> Result<(), String> {
    let is_row = |line: &&Line<'_>| line.text.trim().contains([' ', '\t', ',', ';', '|']);
    match lines.iter().find(is_row).filter(|_| are_mostly_integers(lines)) {
        None => Ok(()),
        Some(line) => Err(format!(
            "line {} has several columns, and most lines are one number: remove it, or say `format = \"lines\"` if {:?} is a \
             key",
            line.number,
            excerpt(line.text)
        )),
    }
}

/// One column has the keys. `comment` is the last one above the table, which may have its titles.
fn table(
    lines: &[Line<'_>],
    comment: Option<&str>,
    keys: &TraceKeys,
    notes: &Notes,
) -> Result<Trace, String> {
    let separator = keys.separator.as_deref().map_or_else(|| Separator::find(lines), Separator::named);
    let sample: Vec<Vec<&str>> = lines.iter().take(SAMPLE).map(|line| separator.cells(line.text)).collect();
    let first = &sample[0];
    let commented =
        comment.map(|comment| separator.cells(comment)).filter(|cells| cells.len() == first.len());
    // A sentence may have as many words as there are columns.
    let are_titles = |cells: &Vec<&str>| {
        keys.column.is_some() || cells.iter().filter(|cell| is_known_title(cell)).count() >= 2
    };
    let commented = commented.filter(are_titles).unwrap_or_default();
    let is_in_first_line =
        |title: &str| titled(&commented, title).is_none() || titled(first, title).is_some();
    let is_named = matches!(
        &keys.column,
        Some(ColumnName::Title(title)) if integer(title).is_none() && is_in_first_line(title)
    );
    let has_header = keys.header.unwrap_or_else(|| is_named || has_titles(&sample));
    let titles = if has_header { first } else { &commented };
    let has_units = has_header && has_units(&sample);
    let rows = &lines[usize::from(has_header) + usize::from(has_units)..];
    let may_be_key = titles.get(1).is_none_or(|title| has_any(&[title], &VAGUE_KEY_TITLES));
    let by_values = || (may_be_key && is_time_key_and_size(rows, separator)).then_some(1);
    let position = |name: &ColumnName| match name {
        ColumnName::Position(position) => Ok(*position as usize - 1),
        ColumnName::Title(title) => titled(titles, title).ok_or_else(|| {
            format!("there is no column {:?}: line {} has {}", excerpt(title), lines[0].number, listed(first))
        }),
    };
    let column = match &keys.column {
        Some(name) => position(name)?,
        None => column_of_keys(titles).or_else(by_values).ok_or_else(|| ask_for_column(lines[0], first))?,
    };
    let size_column = keys.size_column.as_ref().map(position).transpose()?;
    let mut sizes = Vec::new();
    let fields = Fields::around(column, titles, keys);
    let mut requests = Requests::default();
    let units = if has_units { &sample[1][..] } else { &[] };
    let unit = size_column
        .and_then(|column| size_unit(units.get(column)?.trim_matches(['(', ')', '[', ']'])))
        .unwrap_or(Bytes(1));
    for line in rows {
        let cells = separator.cells(line.text);
        if cells.get(column).is_none_or(|cell| cell.is_empty() && notes.nameless_sum != Some(line.number)) {
            return Err(format!(
                "line {} has no key in column {}: it has {}; `separator` can say what stands between the columns",
                line.number,
                column + 1,
                listed(&cells)
            ));
        }
        fields.add(&cells, &mut requests, keys);
        if let Some(column) = size_column {
            sizes.push(size(*line, &cells, column, unit)?);
        }
    }
    let mut trace = requests.finish("table", keys)?;
    trace.reading = fields.describe(trace.reading, titles, first.len(), size_column);
    trace
        .reading
        .details
        .extend(size_column.map(|column| format!("sizes: column {} times {unit}", column + 1)));
    Ok(Trace { sizes, ..trace })
}

/// Whether the second row has the units of the numbers below it.
fn has_units(rows: &[Vec<&str>]) -> bool {
    matches!(rows, [_, units, next, ..] if units.len() > 1 && are_units(units.iter().copied()) && next.iter().any(|cell| is_number(cell)))
}

fn size(line: Line<'_>, cells: &[&str], column: usize, unit: Bytes) -> Result<u64, String> {
    let size = cells.get(column).and_then(|cell| bytes(cell)?.checked_mul(unit.0));
    size.filter(|size| *size <= SIZE_MAX.0).ok_or_else(|| {
        format!(
            "line {} has no number of bytes up to {SIZE_MAX} in column {}: it has {}",
            line.number,
            column + 1,
            listed(cells)
        )
    })
}

/// Whether the first row has titles: a known one, or a word above a column of numbers.
fn has_titles(rows: &[Vec<&str>]) -> bool {
    let Some((first, rest)) = rows.split_first() else { return false };
    let rest = &rest[usize::from(has_units(rows))..];
    // Files that were joined repeat their header. Unless it stands out from the other rows, it may as well be a request.
    let known = first.iter().filter(|cell| is_known_title(cell)).count();
    let others_have_numbers = rest.iter().all(|row| row == first || row.iter().any(|cell| is_number(cell)));
    let may_repeat = known > 1 || others_have_numbers && (known == 1 || first.len() > 1);
    let rest: Vec<&Vec<&str>> = rest.iter().filter(|row| !(may_repeat && *row == first)).collect();
    let is_title = |(column, title): (usize, &&str)| {
        let mut below = rest.iter().filter_map(|row| row.get(column));
        match is_known_title(title) {
            true => below.all(|cell| cell != title),
            false => {
                title.starts_with(char::is_alphabetic)
                    && !rest.is_empty()
                    && below.all(|cell| is_number(cell))
            }
        }
    };
    !first.iter().any(|cell| is_number(cell)) && first.iter().enumerate().any(is_title)
}

/// The column with this title, or at the position that the title is.
fn titled(titles: &[&str], title: &str) -> Option<usize> {
    let exact = titles.iter().position(|known| *known == title);
    let alike = || titles.iter().position(|known| known.eq_ignore_ascii_case(title));
    exact.or_else(alike).or_else(|| title.parse::<usize>().ok()?.checked_sub(1))
}

/// The only column whose title says that it has the keys.
fn column_of_keys(titles: &[&str]) -> Option<usize> {
    let columns = |known: &[&str]| -> Vec<usize> {
        (0..titles.len()).filter(|column| has_any(&[titles[*column]], known)).collect()
    };
    match (columns(&KEY_TITLES).as_slice(), columns(&OTHER_KEY_TITLES).as_slice()) {
        ([only], _) | ([], [only]) => Some(*only),
        _ => None,
    }
}

fn ask_for_column(line: Line<'_>, cells: &[&str]) -> String {
    let ranges = match range(line.text) {
        Some(_) => ", or `format = \"arc\"` if it is a start and a count of blocks",
        None => "",
    };
    format!(
        "line {} has several columns ({}): say which has the keys, as in `column = 2`, or `format = \"lines\"` if the whole \
         line is one key{ranges}",
        line.number,
        listed(cells)
    )
}

/// The first cells of a row with their positions, for messages.
fn listed(cells: &[&str]) -> String {
    const SHOWN: usize = 12;
    let shown =
        cells.iter().zip(1..).take(SHOWN).map(|(cell, position)| format!("{position}: {:?}", excerpt(cell)));
    shown.collect::<Vec<_>>().join(", ")
}

/// A line in the form of ARC's traces.
#[derive(Clone, Copy, Debug)]
struct BlockRange {
    start: u64,
    count: u64,
    ignored: u64,
    request: u64,
}

fn range(line: &str) -> Option<BlockRange> {
    let mut numbers = line.split_whitespace().map(integer);
    let mut next = || numbers.next().flatten();
    let range = BlockRange { start: next()?, count: next()?, ignored: next()?, request: next()? };
    numbers.next().is_none().then_some(range)
}

/// Whether all lines are ranges of blocks. Other traces have four integers, too, such as a time, an id, a size and a type.
fn is_arc(lines: &[Line<'_>]) -> bool {
    let Some(ranges) = lines.iter().map(|line| range(line.text)).collect::<Option<Vec<_>>>() else {
        return false;
    };
    let neighbours = || ranges.iter().zip(&ranges[1..]);
    let first = ranges[0];
    let is_numbered = neighbours().all(|(one, next)| one.request.checked_add(1) == Some(next.request));
    let is_unnumbered = ranges.iter().all(|range| range.ignored == 0 && range.request == 0);
    let has_ranges = ranges.iter().all(|range| range.count > 0 && range.ignored == first.ignored);
    // Times never go back. Neither do the blocks of a scan, but its ranges do not overlap.
    let may_be_times = neighbours().all(|(one, next)| one.start <= next.start)
        && neighbours().any(|(one, next)| one.count != next.count)
        && neighbours().any(|(one, next)| next.start - one.start < one.count);
    (is_numbered || is_unnumbered) && has_ranges && !may_be_times
}

/// Each line is a range of blocks.
fn blocks(lines: &[Line<'_>]) -> Result<Trace, String> {
    let mut keys = Vec::new();
    for line in lines {
        let BlockRange { start, count, .. } = range(line.text).ok_or_else(|| {
            format!("line {}: expected four integers, found {:?}", line.number, excerpt(line.text))
        })?;
        if count > REQUESTS_MAX - keys.len() as u64 {
            return Err(too_many());
        }
        keys.extend((0..count).map(|nth| start.wrapping_add(nth)));
    }
    let trace = Trace::new("ranges of blocks of ARC", keys);
    Ok(Trace { reading: trace.reading.with_first_rows(&trace.keys), ..trace })
}
