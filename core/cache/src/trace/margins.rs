//! The lines of a trace that are no requests: comments, rulers, empty rows, titles above a table, and totals below it.
//! Any of them could also be a key, so the reading counts them all.

use seedbed_contract::__private::{Notes, is_summary, is_total};
use seedbed_contract::table::{ColumnName, excerpt};

use super::columns::{Separator, has_columns};
use super::{
    Line, REQUESTS_MAX, SAMPLE, TraceKeys, are_mostly_integers, has_titles, is_known_title, is_number,
    too_many,
};

/// The most lines above the header of a table, or below its last row.
const MARGIN_MAX: usize = 10;
const SEPARATORS: [char; 4] = [',', ';', '|', '\t'];

/// The lines that say something.
pub(super) fn lines<'t>(text: &'t str, notes: &mut Notes) -> Result<Vec<Line<'t>>, String> {
    let mut lines = Vec::new();
    let mut comments = 0;
    let mut possible_key = None;
    for (number, text) in (1..).zip(text.lines()).filter(|(_, text)| !text.trim().is_empty()) {
        if let Some(comment) = text.strip_prefix('#') {
            comments += 1;
            // Unlike `#rust`, a sentence and a directive such as `#Date: 2024-01-31` have blanks.
            if !lines.is_empty() && comment.starts_with(char::is_alphanumeric) && !comment.contains(' ') {
                possible_key.get_or_insert(number);
            }
        } else if lines.len() as u64 > REQUESTS_MAX {
            return Err(too_many());
        } else {
            lines.push(Line { number, text });
        }
    }
    if comments > 0 {
        notes.remarks.push(format!("comments: {comments}"));
    }
    notes.doubts.extend(possible_key.map(|number| {
        format!("line {number} begins with `#`, so it was skipped: put keys that begin so in quotes, and a blank after the `#` of a comment")
    }));
    drop_signs(&mut lines, notes);
    if let Some(footer) = lines.pop_if(|line| is_row_count(line.text)) {
        notes.remarks.push(format!("{:?} in line {} skipped", footer.text.trim(), footer.number));
    }
    Ok(lines)
}

/// Whether a line is a footer such as `(40 rows)`, which the shells of databases print.
fn is_row_count(text: &str) -> bool {
    let inside = text.trim().strip_prefix('(').and_then(|text| text.strip_suffix(')'));
    inside.and_then(|inside| inside.split_once(' ')).is_some_and(|(count, what)| {
        count.parse::<u64>().is_ok() && ["row", "rows", "rows affected"].contains(&what)
    })
}

/// Drops rulers, code fences, rows of empty cells, and the `*` of LIRS. In a list of words, such signs may be keys.
fn drop_signs(lines: &mut Vec<Line<'_>>, notes: &mut Notes) {
    let sample: Vec<Line<'_>> =
        lines.iter().filter(|line| line.text.contains(char::is_alphanumeric)).take(SAMPLE).copied().collect();
    let are_numbers = are_mostly_integers(&sample);
    let are_rows = sample.iter().filter(|line| line.text.contains(SEPARATORS)).count() * 2 > sample.len();
    let before = lines.len();
    lines.retain(|line| {
        let text = line.text.trim();
        let has_only =
            |signs: &str| text.chars().all(|sign| signs.contains(sign) || SEPARATORS.contains(&sign));
        let is_ruler = has_only("-=:+ ") && (text.contains("---") || text.contains("==="));
        let is_empty_row = has_only("\" ") && (are_numbers || are_rows) || text == "\"\"";
        !(is_ruler || text.starts_with("```") || is_empty_row || are_numbers && text == "*")
    });
    if lines.len() < before {
        notes.remarks.push(format!("separator lines skipped: {}", before - lines.len()));
    }
}

/// The header and the rows, without the titles above them and the totals below.
pub(super) fn trim<'l, 't>(lines: &'l [Line<'t>], keys: &TraceKeys, notes: &mut Notes) -> &'l [Line<'t>] {
    let middle = &lines[MARGIN_MAX.min(lines.len() / 2)..];
    let separator = keys.separator.as_deref().map_or_else(|| Separator::find(middle), Separator::named);
    let (titles, rest) =
        lines.split_at(count_titles(lines, &separator.cells(middle[0].text), separator, keys));
    let (rows, totals) = rest.split_at(rest.len() - count_totals(rest, separator));
    if rows.len() == lines.len() {
        return lines;
    }
    // In a list of names, nothing tells a title from a key.
    let has_header = is_known_title(rows[0].text.trim().trim_matches('"'))
        && rows[1..].iter().all(|row| row.text != rows[0].text);
    if !(has_header || keys.column.is_some() || are_mostly_integers(rows) || has_columns(rows)) {
        return lines;
    }
    for (what, skipped) in [("title", titles), ("summary", totals)] {
        notes.remarks.extend(skipped.first().map(|first| {
            format!(
                "{what} rows skipped: {} ({:?} in line {})",
                skipped.len(),
                excerpt(first.text),
                first.number
            )
        }));
    }
    rows
}

/// `typical` are the cells of a request.
fn count_titles(lines: &[Line<'_>], typical: &[&str], separator: Separator<'_>, keys: &TraceKeys) -> usize {
    let rows: Vec<Vec<&str>> = lines.iter().take(SAMPLE).map(|line| separator.cells(line.text)).collect();
    let filled = |cells: &[&str]| cells.iter().filter(|cell| !cell.is_empty()).count();
    let is_sentence =
        |at: usize| lines[at].text.trim().contains(' ') && lines[at].text.contains(char::is_alphabetic);
    let lacks_numbers = |at: usize| {
        typical.iter().any(|cell| is_number(cell))
            && !typical.iter().zip(&rows[at]).any(|(usual, own)| is_number(usual) && is_number(own))
    };
    let is_named = |cell: &str| matches!(&keys.column, Some(ColumnName::Title(title)) if title.eq_ignore_ascii_case(cell));
    let known = |at: &usize| rows[*at].iter().filter(|cell| is_known_title(cell) || is_named(cell)).count();
    let is_header = |at: usize| {
        let fits = filled(&rows[at]) >= filled(typical) && (known(&at) > 0 || lacks_numbers(at));
        let is_evident = known(&at) > 1 || rows[at].iter().any(|cell| is_named(cell));
        fits && has_titles(&rows[at..])
            || is_evident && rows[at].len() == typical.len() && !rows[at].iter().any(|cell| is_number(cell))
    };
    let may_be_title =
        |at: &usize| filled(&rows[*at]) < filled(typical) || is_sentence(*at) || lacks_numbers(*at);
    let most = (0..MARGIN_MAX.min(rows.len() - 1)).take_while(may_be_title).count();
    // A usual title tells the header from a sentence above it, and from a row of units below it.
    if let Some(header) = (0..=most).filter(|at| is_header(*at)).max_by_key(known)
        && (known(&header) > 0 || filled(typical) > 1 || !is_sentence(header))
    {
        return header;
    }
    let is_title = |at: &usize| {
        let is_short = filled(&rows[*at]) == 1 && filled(typical) > 1;
        let is_other = keys.header != Some(true) && rows[*at].len() != typical.len()
            || filled(typical) == 1 && keys.header.is_none();
        is_sentence(*at) && lacks_numbers(*at) && (is_short || is_other)
    };
    (0..most).take_while(is_title).count()
}

fn count_totals(lines: &[Line<'_>], separator: Separator<'_>) -> usize {
    let label = |at: usize| {
        separator.cells(lines[at].text).into_iter().find(|cell| !cell.is_empty()).unwrap_or_default()
    };
    let count = (1..lines.len()).rev().take(MARGIN_MAX).take_while(|at| is_summary(label(*at))).count();
    let end = lines.len() - count;
    let is_among_numbers = label(end - 1).starts_with(|first: char| first.is_ascii_digit());
    // A word that has come before is a key.
    let is_first = |at: &usize| {
        is_among_numbers || is_total(label(*at)) && (0..end).all(|above| label(above) != label(*at))
    };
    (end..lines.len()).find(is_first).map_or(0, |first| lines.len() - first)
}

/// A warning if a subtotal stands among the requests. Its capital letter tells it from the keys around it.
pub(super) fn doubt_of_totals(rows: &[Line<'_>]) -> Option<String> {
    fn label<'t>(line: &Line<'t>) -> &'t str {
        let mut cells = line.text.split(SEPARATORS).map(|cell| cell.trim().trim_matches('"'));
        cells.find(|cell| !cell.is_empty()).unwrap_or_default()
    }
    let is_capital = |line: &Line<'_>| label(line).starts_with(char::is_uppercase);
    // The first row may be a header, so it is neither of a pair.
    let mut neighbours = rows.iter().skip(1).zip(rows.iter().skip(2));
    let (_, total) =
        neighbours.find(|(above, row)| is_capital(row) && !is_capital(above) && is_total(label(row)))?;
    Some(format!(
        "the row {:?} in line {} counts as a request: remove it if it sums up others",
        excerpt(label(total)),
        total.number
    ))
}

/// A warning if only the last row lacks its first cell, as the sums below a table do.
pub(super) fn doubt_of_nameless_sum(rows: &[Line<'_>]) -> Option<String> {
    let lacks_first = |line: &Line<'_>| line.text.starts_with(SEPARATORS);
    // The first row may be a header, whose first title pandas leaves out.
    let [_, above @ .., last] = rows else { return None };
    (lacks_first(last) && !above.is_empty() && !above.iter().any(lacks_first)).then(|| {
        format!(
            "line {} lacks its first cell, and counts as a request: remove it if it sums up others",
            last.number
        )
    })
}

/// A warning if a list of keys without blanks begins with a sentence.
pub(super) fn doubt_of_title(lines: &[Line<'_>]) -> Option<String> {
    let is_sentence = |line: &Line<'_>| line.text.trim().contains(' ');
    let (first, rest) = lines.split_first()?;
    (is_sentence(first) && rest.len() > 1 && !rest.iter().any(is_sentence)).then(|| {
        format!(
            "{:?} in line {} counts as a request: say `header = true` if it is a title, or else `header = false`",
            excerpt(first.text),
            first.number
        )
    })
}

/// Whether a row has only units and dashes, as in `s,-,bytes`.
pub(super) fn are_units(cells: &[&str]) -> bool {
    const UNITS: [&str; 10] = ["", "-", "ns", "us", "ms", "s", "sec", "seconds", "b", "bytes"];
    cells.len() > 1 && cells.iter().all(|cell| is_one_of(&UNITS, cell) || is_above_bytes(cell))
}

/// Whether a cell names a larger unit than the byte.
pub(super) fn is_above_bytes(cell: &str) -> bool {
    is_one_of(&["kb", "mb"], cell)
}

fn is_one_of(units: &[&str], cell: &str) -> bool {
    units.iter().any(|unit| unit.eq_ignore_ascii_case(cell.trim_matches(['(', ')', '[', ']'])))
}
