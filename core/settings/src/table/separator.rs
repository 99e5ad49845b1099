//! What stands between the cells of a table: found in its first lines.

use super::aligned::HEAD_LINES;
use super::date::is_moment;
use super::margins::is_margin;
use super::number::split;
use super::{Cell, Columns, Decimal, cell};

/// What stands between cells.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Separator {
    Sign(u8),
    /// Any number of blanks and tabs.
    Blanks,
    /// Nothing: each line is one cell.
    Nothing,
}

/// The lines that are looked at.
const LINES: usize = 1_000;
/// The bytes that are looked at.
const BYTES: usize = 1 << 20;

impl Separator {
    /// Finds what separates the cells.
    ///
    /// # Errors
    /// A line that may be one cell or two.
    pub(super) fn find<'t>(text: &'t str, keys: &Columns, has_columns: bool) -> Result<Self, &'t str> {
        let lines = first_lines(text);
        if let Some(sign) = lines.first().and_then(|line| directive(line)) {
            return Ok(Self::Sign(sign));
        }
        if !has_columns && is_one_column(&lines, keys)? {
            return Ok(Self::Nothing);
        }
        // Some logs write a comma before the milliseconds.
        if lines.iter().filter(|line| is_log(line)).count() * 2 > lines.len() {
            return Ok(Self::Blanks);
        }
        if has_titles_between_bars(&lines) {
            return Ok(Self::Sign(b'|'));
        }
        // In the order in which they win a tie: names and decimal numbers can contain commas.
        let mut best = (0, Self::Nothing);
        for sign in *b"\t;|," {
            let counts: Vec<usize> =
                lines.iter().map(|line| places(line, sign).count()).filter(|count| *count > 0).collect();
            let alike =
                counts.iter().map(|count| counts.iter().filter(|other| *other == count).count()).max();
            if counts.len() * 2 >= lines.len() && alike.unwrap_or(0) > best.0 {
                best = (alike.unwrap_or(0), Self::Sign(sign));
            }
        }
        let is_worded = |line: &&&str| line.split_whitespace().nth(1).is_some();
        Ok(match best.1 {
            Self::Nothing
                if !lines.is_empty() && lines.iter().filter(is_worded).count() * 2 >= lines.len() =>
            {
                Self::Blanks
            }
            Self::Sign(sign @ (b',' | b';')) if only_blanks_give_values(&lines, char::from(sign)) => {
                Self::Blanks
            }
            found => found,
        })
    }
}

/// Whether only bars separate the titles, and most lines have at least as many. `sacct` does not quote the bars within its cells, so
/// its lines may agree better in their commas.
fn has_titles_between_bars(lines: &[&str]) -> bool {
    let bars = |line: &str| places(line, b'|').count();
    let mut head = lines.iter().take(HEAD_LINES);
    head.find(|line| bars(line) > 1 && !line.contains(['\t', ';', ',', ' '])).is_some_and(|titles| {
        let least = bars(titles);
        lines.iter().filter(|line| bars(line) >= least).count() * 2 > lines.len()
    })
}

/// Whether blanks split most lines into cells with a number, and `sign` gives no number or date at all. Then the sign is a part of
/// names, as in Rocketfuel's `Oslo,+Norway Lund,+Sweden 4`.
pub fn only_blanks_give_values(lines: &[&str], sign: char) -> bool {
    let is_value = |text: &str| {
        let text = text.trim().trim_matches('"');
        matches!(cell(text, None), Cell::Number(..) | Cell::Ambiguous) || is_moment(text)
    };
    // In `Jan 31,job 7`, the numbers belong to the names. So the sign must be in some first word, and no line may be like `from,to`.
    let rows = || lines.iter().filter(|line| line.split_whitespace().any(is_value));
    !lines.iter().any(|line| line.split(sign).any(is_value))
        && lines.iter().all(|line| !line.contains(sign) || line.trim().contains(char::is_whitespace))
        && rows()
            .filter_map(|line| line.split_whitespace().next())
            .any(|word| word.trim_end_matches(sign).contains(sign))
        && rows().count() * 2 > lines.len()
}

/// Whether a line begins with a point in time such as `2024-01-31 10:54:00,250`.
fn is_log(line: &str) -> bool {
    let start = line.match_indices(' ').nth(1).map_or("", |(end, _)| &line[..end]);
    start.contains(',') && is_moment(start)
}

/// The separator that Excel reads in a first line such as `sep=;`.
pub(super) fn directive(line: &str) -> Option<u8> {
    match line.trim_end_matches(['\r', '\n']).trim_matches('"').as_bytes() {
        [b's' | b'S', b'e' | b'E', b'p' | b'P', b'=', sign] => Some(*sign),
        _ => None,
    }
}

/// The first lines that are neither empty, nor margins, nor repeated titles. Line ends in quotes do not count.
fn first_lines(text: &str) -> Vec<&str> {
    let (mut lines, mut start, mut is_quoted) = (Vec::new(), 0, false);
    for (at, byte) in text.bytes().enumerate().take(BYTES).chain([(text.len(), b'\n')]) {
        match byte {
            b'"' => is_quoted = !is_quoted,
            b'\n' if !is_quoted => {
                let line = text.get(start..at).unwrap_or_default().trim_end_matches('\r');
                let says_something = line.chars().any(char::is_alphanumeric);
                let is_repeated = lines.first() == Some(&line) && !line.contains(char::is_numeric);
                if says_something && !is_margin(line) && !is_repeated {
                    lines.push(line);
                }
                start = at + 1;
            }
            _ => {}
        }
        if lines.len() == LINES {
            break;
        }
    }
    lines
}

/// Where a sign stands in a line, outside of quotes.
pub(super) fn places(line: &str, sign: u8) -> impl Iterator<Item = usize> {
    let mut is_quoted = false;
    line.bytes().enumerate().filter_map(move |(at, byte)| {
        is_quoted ^= byte == b'"';
        (byte == sign && !is_quoted).then_some(at)
    })
}

/// Whether each line is a single number, also with a decimal comma and a unit, or a single date.
///
/// `80,9` can also be two cells. It is one number if something speaks for that: a single title, another number without a
/// comma, or what only fractions have. It is two if something speaks for them: a title with a comma, a first number that
/// counts the lines, a point in time, or second numbers that are not fractions. Otherwise the first such line is an error.
fn is_one_column<'t>(lines: &[&'t str], keys: &Columns) -> Result<bool, &'t str> {
    let is_data =
        |line: &&str| line.trim().starts_with(|first: char| first.is_ascii_digit() || "+-.,".contains(first));
    let titles = lines.iter().take_while(|line| !is_data(line)).count();
    let (titles, data) = lines.split_at(titles);
    // A comma in a sentence is followed by a blank.
    let has_titles =
        titles.last().is_some_and(|title| places(title, b',').count() > 0 && !title.contains(", "));
    // Who names a column knows of several.
    let is_named = keys.column.is_some() && titles.is_empty();
    if !data.is_empty() && data.iter().all(|line| is_moment(line.trim())) {
        return are_dates(titles, data, keys).map(|is_one| is_one && !has_titles && !is_named);
    }
    let Some(pairs) = data.iter().map(|line| single(line)).collect::<Option<Vec<_>>>() else {
        return Ok(false);
    };
    let pairs: Vec<(&str, &str)> = pairs.into_iter().flatten().collect();
    if pairs.is_empty() {
        return Ok(!data.is_empty() && !has_titles);
    }
    let is_number = keys.decimal.is_some() || !are_cells(&pairs, data.len());
    if !is_number || has_titles || is_named {
        return Ok(false);
    }
    let is_open = keys.decimal.is_none() && titles.is_empty() && pairs.len() == data.len();
    if is_open && may_be_cells(&pairs) { Err(data[0]) } else { Ok(true) }
}

/// Whether dates have one column, although there is a comma, as in `2024-01-31 10:54:00,250`.
fn are_dates<'t>(titles: &[&str], data: &[&'t str], keys: &Columns) -> Result<bool, &'t str> {
    let ends: Vec<&str> = data.iter().filter_map(|line| Some(line.trim().rsplit_once(',')?.1)).collect();
    let length = ends.first().map_or(3, |end| end.len());
    let may_be_fractions = [3, 6, 9].contains(&length) && ends.iter().all(|end| end.len() == length);
    match keys.decimal {
        Some(decimal) => Ok(ends.is_empty() || decimal == Decimal::Comma),
        None if ends.len() < data.len() => Ok(true),
        None if !may_be_fractions => Ok(false),
        None if !titles.is_empty() || ends.iter().any(|end| end.starts_with('0')) => Ok(true),
        None if keys.column.is_some() => Ok(false),
        None => Err(data[0]),
    }
}

/// Whether the numbers before and after the commas of `lines` lines are surely cells of their own.
fn are_cells(pairs: &[(&str, &str)], lines: usize) -> bool {
    let first = value(pairs[0].0);
    let counts = pairs.len() == lines
        && (lines > 2 && first <= 1.0 || lines > 1 && first == 0.0)
        && pairs.windows(2).all(|pair| value(pair[1].0) == value(pair[0].0) + 1.0);
    let is_moment = pairs.iter().all(|(whole, _)| value(whole) >= 1e9);
    let is_fraction =
        is_fixed(pairs) || !pairs.iter().any(|(_, fraction)| fraction.len() > 1 && fraction.ends_with('0'));
    counts || is_moment || !is_fraction
}

/// Whether they may be cells of their own: the first numbers of rows often go up, and those of measurements seldom do.
/// Only fractions begin with 0.
fn may_be_cells(pairs: &[(&str, &str)]) -> bool {
    let ascends = pairs.len() > 1 && pairs.windows(2).all(|pair| value(pair[0].0) < value(pair[1].0));
    let has_zeros = pairs.iter().any(|(_, fraction)| fraction.len() > 1 && fraction.starts_with('0'));
    ascends && !has_zeros && (is_fixed(pairs) || pairs.len() > 2)
}

/// Whether all fractions have the same length.
fn is_fixed(pairs: &[(&str, &str)]) -> bool {
    pairs.iter().all(|(_, fraction)| fraction.len() == pairs[0].1.len())
}

fn value(whole: &str) -> f64 {
    whole.parse().unwrap_or(0.0)
}

/// If the line can be one number: what stands before and after its comma, if there is one.
fn single(line: &str) -> Option<Option<(&str, &str)>> {
    let line = line.trim();
    let (number, _) = split(line).filter(|_| !line.ends_with('.'))?;
    let number = number.trim_start_matches(['+', '-']);
    let is_number = |text: &str, signs: &str| {
        text.chars().all(|letter| letter.is_ascii_digit() || signs.contains(letter))
    };
    match number.split_once(',') {
        None => is_number(number, ".eE+-'\u{a0}\u{202f}").then_some(None),
        Some((whole, fraction)) => (is_number(whole, "") && !whole.is_empty() && is_number(fraction, ""))
            .then_some(Some((whole, fraction))),
    }
}

#[cfg(test)]
mod tests {
    use super::super::ColumnName;
    use super::*;

    #[test]
    fn cells_are_told_apart_by_what_the_lines_share() {
        for (text, separator) in [
            ("x,a,b\na,0,1\nb,1,0", Separator::Sign(b',')),
            ("x;a;b\na;0;1,5\nb;1,5;0", Separator::Sign(b';')),
            ("x\ta, b\n1\t2", Separator::Sign(b'\t')),
            ("\"a;b\",1\n\"c;d\",2", Separator::Sign(b',')),
            ("sep=|\r\na|b", Separator::Sign(b'|')),
            ("time rtt\n0.1  80\n0.2  81", Separator::Blanks),
            ("4 a\n 2 b\n1\tc\n", Separator::Blanks),
            ("a,+x b,+y 4\nb,+y c 7", Separator::Blanks),
            ("time,name\nJan 31,job 7\nFeb 1,job 8", Separator::Sign(b',')),
            ("rtt\n80\n81", Separator::Nothing),
            ("80,9\n81\n79,25", Separator::Nothing),
            ("Latency, in ms\n80,9\n81,2", Separator::Nothing),
            ("12 us\n1.5 ms", Separator::Nothing),
            ("2024-01-31 10:54\n2024-01-31 10:55", Separator::Nothing),
            ("2024-01-31 10:54:00,000\n2024-01-31 10:54:05,250", Separator::Nothing),
            ("2024-01-31 10:54:00,1\n2024-01-31 10:54:05,12", Separator::Sign(b',')),
            ("2024-01-31 10:54:00,123 INFO a, b\n2024-01-31 10:54:05,250 INFO c", Separator::Blanks),
            ("80,05\n81,25", Separator::Nothing),
            (",rtt\n0,80\n1,81", Separator::Sign(b',')),
            ("0,80\n1,81\n2,79", Separator::Sign(b',')),
            ("1700000000,80\n1700000001,81", Separator::Sign(b',')),
            ("80,100\n81,64", Separator::Sign(b',')),
            ("", Separator::Nothing),
        ] {
            assert_eq!(Separator::find(text, &Columns::default(), false), Ok(separator), "{text:?}");
        }
        let named = Columns { column: Some(ColumnName::Position(1)), ..Columns::default() };
        assert_eq!(Separator::find("80,9\n81,2", &named, false), Ok(Separator::Sign(b',')));
        assert_eq!(Separator::find("rtt\n80,9\n81,2", &named, false), Ok(Separator::Nothing));
    }
    #[test]
    fn two_columns_without_titles_are_no_decimal_numbers() {
        for text in [
            "17,80\n18,81\n19,79\n20,82",
            "10,80\n20,81",
            "64,8\n128,12\n256,9",
            "1,250\n2,300",
            "9:00:01,125",
        ] {
            let open = text.lines().next().unwrap_or_default();
            assert_eq!(Separator::find(text, &Columns::default(), false), Err(open), "{text:?}");
            let by = |keys: Columns| Separator::find(text, &keys, false);
            let comma = Columns { decimal: Some(Decimal::Comma), ..Columns::default() };
            assert_eq!(by(comma), Ok(Separator::Nothing), "{text:?}");
            let second = Columns { column: Some(ColumnName::Position(2)), ..Columns::default() };
            assert_eq!(by(second), Ok(Separator::Sign(b',')), "{text:?}");
        }
    }
}
