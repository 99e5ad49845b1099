//! What all pages share: the document around them, tables, charts and marks. A page is one file that fetches nothing.

use crate::chart::{Figure, Words};
use crate::grid::{Cell, Grid, length};
use crate::markup::{Markup, put};

/// A longer name of a row wraps, so that the figures stay in sight.
const UNBROKEN_NAME_MAX: usize = 24;
/// The letters on a printed line of a table, and those that the gap between columns takes.
const PAPER_LETTERS: usize = 110;
const COLUMN_GAP: usize = 2;

/// A whole page. `parts` are its sections, each with the id and the name under which the navigation lists it.
pub(crate) fn document(title: &str, head: &Markup, parts: &[Part]) -> String {
    let shown = || parts.iter().filter(|part| !part.body.is_empty());
    let (mut links, mut sections) = (Markup::default(), Markup::default());
    for Part { id, name, body } in shown() {
        put!(links, "<a href=\"#{}\">{}</a>\n", id, name);
        put!(sections, "\n<section id=\"{}\">\n<h2>{}</h2>\n{}</section>\n", id, name, body);
    }
    let mut page = Markup::default();
    put!(
        page,
        r#"<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>{}</title>
<style>
{}</style>
</head>
<body>
<header>
<h1>{}</h1>
{}<nav>
{}</nav>
</header>
{}</body>
</html>
"#,
        title.replace('`', ""),
        Markup::constant(include_str!("style.css")),
        prose(title),
        head,
        links,
        sections
    );
    page.into_string()
}

/// A section of a page; without a body it is left out.
pub(crate) struct Part {
    pub(crate) id: &'static str,
    pub(crate) name: &'static str,
    pub(crate) body: Markup,
}

/// A table in a box of its own, which scrolls if the table is wider than the page. On a telephone, each row becomes
/// a list, so each cell carries the name of its column.
pub(crate) fn table(grid: &Grid) -> Markup {
    let numeric: Vec<&'static str> =
        (0..grid.header.len()).map(|at| if grid.is_numeric(at) { " class=\"n\"" } else { "" }).collect();
    let class = |at: usize| Markup::constant(numeric[at]);
    let mut table = Markup::default();
    put!(
        table,
        "<div class=\"scroll{}\" role=\"region\" tabindex=\"0\" aria-label=\"{}\"><table>\n",
        if least_width(grid) > PAPER_LETTERS { " beyond-paper" } else { "" },
        grid.title
    );
    put!(table, "<thead><tr>");
    for (at, name) in grid.header.iter().enumerate() {
        put!(table, "<th scope=\"col\"{}>{}</th>", class(at), name);
    }
    put!(table, "</tr></thead>\n<tbody>\n");
    for row in &grid.rows {
        put!(table, "<tr>");
        for (at, Cell { text, is_right }) in row.iter().enumerate() {
            let (open, close) = match at < grid.keys {
                true if length(text) > UNBROKEN_NAME_MAX => {
                    (Markup::constant("<th scope=\"row\" class=\"long\""), Markup::constant("</th>"))
                }
                true => (Markup::constant("<th scope=\"row\""), Markup::constant("</th>")),
                false => (Markup::constant("<td"), Markup::constant("</td>")),
            };
            let text = if grid.is_numeric(at) { unbroken(text) } else { text.clone() };
            let mark = mark(*is_right);
            put!(
                table,
                "{} data-column=\"{}\"{}>{}{}{}",
                open,
                grid.header[at],
                class(at),
                text,
                mark,
                close
            );
        }
        put!(table, "</tr>\n");
    }
    put!(table, "</tbody></table></div>\n");
    if !grid.note.is_empty() {
        put!(table, "<p class=\"small\">{}</p>\n", grid.note);
    }
    table
}

/// About how many letters wide a table is if all its cells wrap.
fn least_width(grid: &Grid) -> usize {
    let of_column = |at: usize| {
        let is_numeric = grid.is_numeric(at);
        let cells = grid.rows.iter().filter_map(|row| row.get(at));
        let texts = cells.map(|cell| if is_numeric { unbroken(&cell.text) } else { cell.text.clone() });
        let longest_word = |text: String| text.split(' ').map(length).max();
        texts.chain([grid.header[at].clone()]).filter_map(longest_word).max().unwrap_or(0) + COLUMN_GAP
    };
    (0..grid.header.len()).map(of_column).sum()
}

/// A figure that can wrap only before its interval or its number of runs.
fn unbroken(figure: &str) -> String {
    let mut text = String::with_capacity(figure.len());
    let mut letters = figure.chars().peekable();
    while let Some(letter) = letters.next() {
        text.push(match letter {
            ' ' if !matches!(letters.peek(), Some('[' | '(')) => '\u{a0}',
            '\u{2009}' => '\u{202f}',
            letter => letter,
        });
    }
    text
}

/// A table that is closed at first, because few readers need it.
pub(crate) fn folded(grid: &Grid) -> Markup {
    let mut details = Markup::default();
    put!(details, "<details><summary>{}</summary>\n{}</details>\n", grid.title, table(grid));
    details
}

/// A tick or a cross, if something was expected.
pub(crate) fn mark(is_right: Option<bool>) -> Markup {
    Markup::constant(match is_right {
        None => "",
        Some(true) => " <span class=\"yes\" role=\"img\" aria-label=\"as expected\">✓</span>",
        Some(false) => " <span class=\"no\" role=\"img\" aria-label=\"not as expected\">✗</span>",
    })
}

/// Prose of a scenario or a protocol, which may hold `code`.
pub(crate) fn prose(text: &str) -> Markup {
    let mut prose = Markup::default();
    let parts: Vec<&str> = text.split('`').collect();
    if parts.len().is_multiple_of(2) {
        put!(prose, "{}", text);
        return prose;
    }
    for (at, part) in parts.into_iter().enumerate() {
        match at % 2 {
            0 => put!(prose, "{}", part),
            _ => put!(prose, "<code>{}</code>", part),
        }
    }
    prose
}

/// A command to copy. It wraps between words only: a browser would break `--seed` after its dashes.
pub(crate) fn command(text: &str) -> Markup {
    let mut command = Markup::default();
    put!(command, "<pre class=\"scroll\" tabindex=\"0\"><code>");
    for (at, word) in text.split(' ').enumerate() {
        put!(command, "{}<span>{}</span>", if at > 0 { " " } else { "" }, word);
    }
    put!(command, "</code></pre>\n");
    command
}

/// Charts, each with its title and notes as text of the page.
pub(crate) fn charts<'f>(figures: impl IntoIterator<Item = &'f Figure>) -> Markup {
    let mut charts = Markup::default();
    for Figure { name, words: Words { title, caption, notes }, wide, narrow, .. } in figures {
        put!(charts, "<figure id=\"chart-{}\">\n<h3>{}</h3>\n", name, title);
        match narrow {
            Some(narrow) => put!(
                charts,
                "<div class=\"sheet wide\">{}</div>\n<div class=\"sheet narrow\">{}</div>\n",
                wide,
                narrow
            ),
            None => put!(
                charts,
                "<div class=\"sheet scroll\" role=\"region\" tabindex=\"0\" aria-label=\"{}\">{}</div>\n",
                title,
                wide
            ),
        }
        put!(charts, "<figcaption>");
        if !caption.is_empty() {
            put!(charts, "<p>{}</p>\n", prose(caption));
        }
        put!(
            charts,
            "<p class=\"small\">{} As a file: <a href=\"charts/{}.svg\">SVG</a>, <a href=\"charts/{}.png\">PNG</a>, \
             <a href=\"charts/{}.pdf\">PDF</a> for a paper.</p>",
            notes,
            name,
            name,
            name
        );
        put!(charts, "</figcaption>\n</figure>\n");
    }
    charts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_figure_wraps_before_its_interval_only() {
        assert_eq!(
            unbroken("13\u{2009}274 [6531, 13\u{2009}383]"),
            "13\u{202f}274 [6531,\u{a0}13\u{202f}383]"
        );
        assert_eq!(unbroken("13 (3 runs)"), "13 (3\u{a0}runs)");
        assert_eq!(unbroken("1524 ± 912"), "1524\u{a0}±\u{a0}912");
    }
}
