//! Applies the rules of all tables for comments, rulers, titles and totals to a trace, in which any word could also be a key.
//!
//! Up to ten title rows are skipped, and so are rows of separators such as `;;`. A key such as `total` between other requests
//! stays. A first key that looks like a title gives a warning, and so do keys that a spreadsheet has damaged: `#N/A`,
//! `1.23457E+14`.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::table::margins::{drop_margins, margin_lines, table_of};
use seedbed_contract::table::notes::Notes;
use seedbed_contract::table::summary::{is_summary, is_total};
use seedbed_contract::table::{ColumnName, excerpt};

use super::columns::{Separator, has_columns};
use super::{
    Line, REQUESTS_MAX, SAMPLE, TraceKeys, are_mostly_integers, has_titles, has_units, is_known_title,
    is_number, mostly, too_many,
};

/// The maximum number of lines above the header of a table.
const MARGIN_MAX: usize = 10;
const SEPARATORS: [char; 4] = [',', ';', '|', '\t'];

/// The lines that say something.
pub(super) fn lines<'t>(text: &'t str, notes: &mut Notes) -> Result<Vec<Line<'t>>, String> {
    let last_words = text
        .lines()
        .rfind(|line| line.starts_with(char::is_alphanumeric))
        .map_or(1, |line| line.split_whitespace().count());
    let has_cells = |comment: &str| {
        let words: Vec<&str> = comment.split_whitespace().collect();
        // A directive such as `#Date: 2024-01-31` is no row.
        !words[0].ends_with(':') && ([1, last_words].contains(&words.len()) || words[0].contains(SEPARATORS))
    };
    let skipped = margin_lines(text, &has_cells, notes);
    let all = (1..).zip(text.lines()).map(|(number, text)| Line { number, text });
    let mut all = all.filter(|line| !line.text.trim().is_empty() && !skipped.contains(&line.number));
    let mut lines: Vec<Line<'_>> = all.by_ref().take(REQUESTS_MAX as usize + 1).collect();
    if all.next().is_some() {
        return Err(too_many());
    }
    drop_signs(&mut lines, notes);
    Ok(lines)
}

/// Drops rows of empty cells, and the `*` of LIRS. In a list of words, such signs may be keys.
fn drop_signs(lines: &mut Vec<Line<'_>>, notes: &mut Notes) {
    let sample: Vec<Line<'_>> =
        lines.iter().filter(|line| line.text.contains(char::is_alphanumeric)).take(SAMPLE).copied().collect();
    let are_numbers = are_mostly_integers(&sample);
    let are_rows = mostly(&sample, |line| line.contains(SEPARATORS));
    let is_sign = |line: &mut Line<'_>| {
        let text = line.text.trim();
        let is_empty = text.chars().all(|sign| "\" ".contains(sign) || SEPARATORS.contains(&sign));
        is_empty && (are_numbers || are_rows) || text == "\"\"" || are_numbers && text == "*"
    };
    lines
        .extract_if(.., is_sign)
        .for_each(|line| notes.skip("separator lines", line.number, Some(line.text)));
}

/// Leaves only the header, its units and the requests.
pub(super) fn trim(
    text: &str,
    lines: &mut Vec<Line<'_>>,
    keys: &TraceKeys,
    notes: &mut Notes,
) -> Result<(), String> {
    let middle = &lines[MARGIN_MAX.min(lines.len() / 2)..];
    let separator = keys.separator.as_deref().map_or_else(|| Separator::find(middle), Separator::named);
    let (titles, rows) =
        lines.split_at(count_titles(lines, &separator.cells(middle[0].text), separator, keys));
    let end = rows.iter().rposition(|line| !is_summary(label(line, separator))).map_or(1, |last| last + 1);
    let is_titled = is_known_title(rows[0].text.trim().trim_matches('"'))
        && rows[1..].iter().all(|row| row.text != rows[0].text);
    let has_numbers = are_mostly_integers(&rows[..end]);
    // In a list of names, nothing tells a title or a total from a key.
    if !(is_titled || keys.column.is_some() || has_numbers || has_columns(&rows[..end])) {
        return Ok(());
    }
    titles.iter().for_each(|line| notes.skip("title rows", line.number, Some(line.text)));
    // Keys repeat, and are alike. So a last total that has not come before, or any summary below digits, needs no further proof.
    let is_below_digits = label(&rows[end - 1], separator).starts_with(char::is_numeric);
    let is_new_total = |word| is_total(word) && rows[..end].iter().all(|row| label(row, separator) != word);
    let footer = (end..rows.len()).find(|at| is_below_digits || is_new_total(label(&rows[*at], separator)));
    let (rows, totals) = rows.split_at(footer.unwrap_or(rows.len()));
    totals.iter().for_each(|line| notes.skip("summary rows", line.number, Some(label(line, separator))));
    let sample: Vec<Vec<&str>> =
        rows[..end].iter().take(SAMPLE).map(|line| separator.cells(line.text)).collect();
    let has_header = keys
        .header
        .unwrap_or_else(|| has_titles(&sample) || sample[0].iter().any(|cell| is_named(cell, keys)));
    let first = if has_header { 1 + usize::from(has_units(&sample)) } else { 0 };
    // Splitting all lines once more would double the time for a long trace, and most have no line that could be dropped.
    let is_plain = |line: &Line<'_>| {
        line.text.starts_with(|sign: char| sign.is_ascii_digit() || sign.is_ascii_lowercase() || sign == '/')
            && rows[..first].iter().all(|title| title.text != line.text)
    };
    if end > SAMPLE && end == rows.len() && rows[first..].iter().all(is_plain) {
        let kept = titles.len()..titles.len() + rows.len();
        lines.truncate(kept.end);
        lines.drain(..kept.start);
        return Ok(());
    }
    // Among the requests, only its capital letter tells a subtotal from the keys around it.
    let is_capital = |word: &str| word.starts_with(char::is_uppercase);
    let labels = || rows[..end].iter().skip(first).map(|line| label(line, separator));
    let has_capitals =
        labels().take(SAMPLE).any(|label| is_capital(label) && !is_summary(label) && label != sample[0][0]);
    let words: OrderedSet<&str> = labels().filter(|label| is_summary(label)).collect();
    let footer: Vec<&str> = rows[end..].iter().map(|line| label(line, separator)).collect();
    let is_key = |word: &str| {
        if words.contains(word) { has_capitals || !is_capital(word) } else { !footer.contains(&word) }
    };

    let mut cells = rows.iter().map(|line| (line.number, separator.cells(line.text)));
    let mut table = table_of(text, &mut cells).map_err(|error| error.to_string())?;
    drop_margins(&mut table, first, &is_key, notes);
    let mut kept = (0..table.rows()).map(|row| table.line(row)).peekable();
    lines.retain(|line| kept.next_if_eq(&line.number).is_some());
    if lines.is_empty() { Err("the trace has no requests".into()) } else { Ok(()) }
}

/// The first cell of a line that is not empty.
fn label<'t>(line: &Line<'t>, separator: Separator<'_>) -> &'t str {
    separator.cells(line.text).into_iter().find(|cell| !cell.is_empty()).unwrap_or_default()
}

/// Whether a cell is the title that `column` names.
fn is_named(cell: &str, keys: &TraceKeys) -> bool {
    matches!(&keys.column, Some(ColumnName::Title(title)) if title.eq_ignore_ascii_case(cell) && !is_number(cell))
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
    let known =
        |at: &usize| rows[*at].iter().filter(|cell| is_known_title(cell) || is_named(cell, keys)).count();
    let is_header = |at: usize| {
        let fits = filled(&rows[at]) >= filled(typical) && (known(&at) > 0 || lacks_numbers(at));
        let is_evident = known(&at) > 1 || rows[at].iter().any(|cell| is_named(cell, keys));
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
        // Joined files repeat their header, and the requests between both are no titles.
        return rows.iter().position(|row| *row == rows[header]).unwrap_or(header);
    }
    let is_title = |at: &usize| {
        let is_short = filled(&rows[*at]) == 1 && filled(typical) > 1;
        let is_other = keys.header != Some(true) && rows[*at].len() != typical.len()
            || filled(typical) == 1 && keys.header.is_none();
        is_sentence(*at) && lacks_numbers(*at) && (is_short || is_other)
    };
    (0..most).take_while(is_title).count()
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
