//! The cells of a table of latencies: without the markup of web pages, and with the marks for pairs that nobody measured.

use crate::table::{self, Cell, Table};

/// Words for a missing latency, in addition to those that all tables know.
const MISSING_WORDS: [&str; 11] = [
    "inf",
    "infinity",
    "n.a.",
    "n.a",
    "n/d",
    "k.a.",
    "missing",
    "timeout",
    "timed out",
    "unreachable",
    "undefined",
];
/// Numbers for a missing latency. The King data have -1.
const MISSING_NUMBERS: [f64; 6] = [-1.0, -9.0, -99.0, -999.0, -9_999.0, -99_999.0];
/// What stands before and after emphasized text in Markdown and HTML.
const MARKUP: [(&str, &str); 10] = [
    ("**", "**"),
    ("__", "__"),
    ("*", "*"),
    ("_", "_"),
    ("`", "`"),
    ("<b>", "</b>"),
    ("<strong>", "</strong>"),
    ("<i>", "</i>"),
    ("<em>", "</em>"),
    ("<code>", "</code>"),
];

/// What a cell says, without markup.
pub(super) fn text<'t>(table: &'t Table<'_>, row: usize, column: usize) -> &'t str {
    let mut text = table.text(row, column);
    while let Some(inner) = without_markup(text) {
        text = inner.trim();
    }
    text
}

/// What a cell holds.
pub(super) fn cell(table: &Table<'_>, row: usize, column: usize) -> Cell {
    let found = match table.cell(row, column) {
        Cell::Text => {
            let text = text(table, row, column);
            if is_mark(text) { Cell::Missing } else { table::cell(text, table.decimal()) }
        }
        other => other,
    };
    match found {
        Cell::Number(value, _) if MISSING_NUMBERS.contains(&value) => Cell::Missing,
        other => other,
    }
}

pub(super) fn is_number(table: &Table<'_>, row: usize, column: usize) -> bool {
    matches!(cell(table, row, column), Cell::Number(..) | Cell::Ambiguous)
}

pub(super) fn is_text(table: &Table<'_>, row: usize, column: usize) -> bool {
    cell(table, row, column) == Cell::Text
}

/// What is left of a name without its case and punctuation: R writes `us.east.1` above the column of `us-east-1`.
pub(super) fn folded(name: &str) -> String {
    let words = name.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
    words.collect::<Vec<_>>().join(" ").to_lowercase()
}

/// The text within the outermost markup or link, if there is any.
fn without_markup(text: &str) -> Option<&str> {
    let emphasized = MARKUP.iter().find_map(|(open, close)| text.strip_prefix(open)?.strip_suffix(close));
    let linked = || Some(text.strip_prefix('[')?.strip_suffix(')')?.split_once("](")?.0);
    emphasized.or_else(linked)
}

/// Whether a text stands for a missing latency: a known word, or signs alone.
fn is_mark(text: &str) -> bool {
    !text.contains(char::is_alphanumeric) || MISSING_WORDS.iter().any(|word| word.eq_ignore_ascii_case(text))
}
