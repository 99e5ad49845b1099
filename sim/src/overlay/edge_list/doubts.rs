//! Texts that could be split like a list of edges, and would then give another graph than they mean.

use std::collections::BTreeSet;

use seedbed_contract::import::{ImportError, excerpt};
use seedbed_contract::table::words;

use super::{GraphFile, Row, SEPARATORS, is_number};

const EXPECTED: &str = "expected one edge on each line";
/// What a user can do about a wrong doubt.
const REMEDY: &str = "if it is a list of edges, add a line of titles with `source` and `target`";

/// Refuses formats that are known by their beginning.
pub(super) fn check_start(text: &str) -> Result<(), ImportError> {
    const FORMATS: [(&str, &[&str]); 7] = [
        ("JSON or a list of Python", &["{\"", "{'", "{0:", "{1:", "[[", "[{", "[("]),
        ("GDF", &["nodedef>"]),
        ("the DL of UCINET", &["dln="]),
        ("LEDA", &["leda.graph"]),
        ("Tulip", &["(tlp"]),
        ("VNA", &["*nodedata", "*tiedata"]),
        ("graph6 or sparse6", &[">>graph6", ">>sparse6"]),
    ];
    const START: usize = 20;
    let start =
        text.chars().filter(|letter| !letter.is_whitespace()).take(START).collect::<String>().to_lowercase();
    match FORMATS.iter().find(|(_, marks)| marks.iter().any(|mark| start.starts_with(mark))) {
        Some((name, _)) => Err(ImportError::text(
            1,
            1,
            format!(
                "this is {name}, expected a list of edges, GraphML, GML, DOT, Matrix Market, Pajek or DIMACS"
            ),
        )),
        None => Ok(()),
    }
}

/// For rows without titles that name the ends.
pub(super) fn check_rows(text: &str, rows: &[Row<'_>], ends: [usize; 2]) -> Result<(), ImportError> {
    let Some(first) = rows.first() else { return Ok(()) };
    let other = if is_matrix(rows) {
        Some("an adjacency matrix")
    } else if is_multiline(rows) {
        Some("a multiline adjacency list")
    } else if has_nodes_first(text, rows) {
        Some("the Trivial Graph Format")
    } else {
        None
    };
    if let Some(other) = other {
        return Err(first.wrong(format!("this seems to be {other}, {EXPECTED}: {REMEDY}")));
    }
    if begins_with_counts(rows) {
        return Err(
            first.wrong(format!("this line seems to count the nodes or links: remove it, or {REMEDY}"))
        );
    }
    for row in rows {
        for cell in ends.map(|column| row.cell(column)) {
            if let Some(what) = no_node(cell) {
                return Err(row.wrong(format!(
                    "{} is {what}, expected two nodes with only a blank or a comma between them",
                    excerpt(cell)
                )));
            }
        }
    }
    Ok(())
}

/// What a cell is, if it is hardly the name of a node.
fn no_node(cell: &str) -> Option<&'static str> {
    let is_sign = |letter: char| {
        letter.is_ascii_punctuation() || "\u{2013}\u{2014}\u{2190}\u{2192}\u{2194}".contains(letter)
    };
    if cell.is_empty() {
        None
    } else if cell.chars().all(is_sign) || cell.contains("->") {
        Some("an arrow or another sign")
    } else if cell.ends_with(':') && !cell.ends_with("::") || cell.contains(": ") {
        Some("the head of an adjacency list")
    } else if cell.matches(['(', '[']).count() != cell.matches([')', ']']).count() {
        Some("a part of a tuple")
    } else if cell.contains(' ') && cell.split_whitespace().all(is_number) {
        Some("several numbers")
    } else if cell.contains('.') && cell.parse::<f64>().is_ok_and(|number| libm::trunc(number) != number) {
        Some("a fraction, such as a weight")
    } else {
        None
    }
}

fn is_matrix(rows: &[Row<'_>]) -> bool {
    let is_square = rows.len() > 2 && rows.iter().all(|row| row.cells.len() == rows.len());
    let is_in = |cell: &str, values: &[f64]| cell.parse().is_ok_and(|number| values.contains(&number));
    let is_binary = || rows.iter().flat_map(|row| &row.cells).all(|cell| is_in(cell, &[0.0, 1.0]));
    is_square && (is_binary() || rows.iter().enumerate().all(|(place, row)| is_in(row.cell(place), &[0.0])))
}

/// Each node stands beside its degree N, and above N lines with a neighbour each.
fn is_multiline(mut rows: &[Row<'_>]) -> bool {
    let mut heads = 0;
    let mut neighbours = 0;
    while let Some((head, rest)) = rows.split_first() {
        match head.integer(1).and_then(|degree| rest.split_at_checked(degree)) {
            Some((own, later)) if own.iter().all(|row| row.cell(1).is_empty()) => {
                heads += 1;
                neighbours += own.len();
                rows = later;
            }
            _ => return false,
        }
    }
    heads > 1 && neighbours > 0
}

/// A lone `#` separates nodes with labels from the edges between them.
fn has_nodes_first(text: &str, rows: &[Row<'_>]) -> bool {
    let Some((_, mark)) = text.lines().zip(1..).skip(rows[0].line).find(|(line, _)| line.trim() == "#")
    else {
        return false;
    };
    let (nodes, edges) = rows.split_at(rows.partition_point(|row| row.line < mark));
    let ids = column(nodes, 0);
    let has_labels = nodes.iter().any(|row| row.cells.len() > 1 && !ids.contains(row.cell(1)));
    has_labels
        && ids.len() == nodes.len()
        && !edges.is_empty()
        && (0..2).all(|end| column(edges, end).is_subset(&ids))
}

/// The different cells of a column.
fn column<'a>(rows: &[Row<'a>], column: usize) -> BTreeSet<&'a str> {
    rows.iter().map(|row| row.cell(column)).filter(|cell| !cell.is_empty()).collect()
}

/// `NODES LINKS` in either order, `NODES NODES LINKS`, or such numbers on lines of their own.
fn begins_with_counts(rows: &[Row<'_>]) -> bool {
    let first = &rows[0];
    let lone = rows.iter().take_while(|row| row.cells.len() == 1).count();
    let rest = &rows[lone.max(1)..];
    if lone > 2 || rest.len() < 2 {
        return false;
    }
    let nodes = || -> BTreeSet<&str> { &column(rest, 0) | &column(rest, 1) };
    if lone > 0 {
        let nodes = nodes();
        // A number that is also a node adds nothing to the graph.
        let is_count = |row: &Row<'_>| {
            [Some(nodes.len()), Some(rest.len())].contains(&row.integer(0)) && !nodes.contains(row.cell(0))
        };
        return rows[..lone].iter().any(is_count);
    }
    let (Some(one), Some(other)) = (first.integer(0), first.integer(1)) else { return false };
    let counts_nodes = |count: usize| count >= nodes().len();
    // A file may list each link in both directions. METIS has a line for each node.
    (other == rest.len() || other.checked_mul(2) == Some(rest.len())) && counts_nodes(one)
        || one == rest.len()
            && (other == nodes().len() || rest.iter().map(|row| row.cells.len()).sum::<usize>() / 2 == other)
        || one == other && first.integer(2) == Some(rest.len())
}

/// Refuses rows whose third column seems to hold nodes, and not weights.
pub(super) fn check_third_column(rows: &[Row<'_>], ends: [usize; 2]) -> Result<(), ImportError> {
    let third = column(rows, ends[1] + 1);
    if third.is_empty() {
        return Ok(());
    }
    let [first, second] = ends.map(|end| column(rows, end));
    let nodes = third.iter().filter(|cell| first.contains(*cell) || second.contains(*cell)).count();
    let edges = rows.iter().filter(|row| !row.cell(ends[1]).is_empty()).count();
    // In an adjacency list, no two lines begin with the same node. Neither do numbered edges.
    let problem = if nodes * 2 > third.len() && first.len() == rows.len() {
        "this may be an adjacency list or have numbers before its edges"
    // Times before the ends, or relations between them, are never nodes.
    } else if edges > 1
        && first.is_disjoint(&second)
        && (nodes > 0 && third.len() > 1 || second.len() == 1 && !third.iter().any(|cell| is_number(cell)))
    {
        "the third column seems to hold nodes"
    } else {
        return Ok(());
    };
    Err(rows[0].wrong(format!(
        "{problem}, {EXPECTED}: add a title for each column, such as `source`, `target` and `weight`"
    )))
}

/// Refuses titles such as `user_id` and `item_id` above the same numbers: user 1 need not be item 1.
pub(super) fn check_kinds(titles: &Row<'_>, rows: &[Row<'_>], ends: [usize; 2]) -> Result<(), ImportError> {
    let names_kind =
        |end: usize| matches!(words(titles.cell(end))[..], [_, id] if id.eq_ignore_ascii_case("id"));
    let [first, second] = ends.map(|end| column(rows, end));
    if ends.into_iter().all(names_kind) && !first.is_disjoint(&second) {
        return Err(titles.wrong(
            "the columns may number two kinds of nodes: replace the titles by the line `% bip` if they do, or else by `source` and `target`",
        ));
    }
    Ok(())
}

/// A matrix in long form has a row for each pair of nodes, with the weight 0 where there is no link.
pub(super) fn of_weights(titles: &Row<'_>, rows: &[Row<'_>]) -> Option<String> {
    let is_weight = |title: &&str| ["weight", "value"].iter().any(|known| known.eq_ignore_ascii_case(title));
    let weights = titles.cells.iter().position(is_weight)?;
    let zeros = rows.iter().filter(|row| row.cell(weights).parse() == Ok(0.0_f64)).count();
    (zeros > 0).then(|| {
        format!(
            "rows with the weight 0 count as links ({zeros} of {}): remove them if they are none",
            rows.len()
        )
    })
}

/// Refuses lines with a single cell that is rather an edge, and a single word among numbers.
pub(super) fn check_stray_lines(
    rows: &[Row<'_>],
    ends: [usize; 2],
    file: &GraphFile,
) -> Result<(), ImportError> {
    for row in rows.iter().filter(|row| row.cell(ends[1]).is_empty()) {
        let cell = row.cell(ends[0]);
        let parts: Vec<&str> = cell
            .split(|letter| SEPARATORS.contains(&letter) || " ->".contains(letter))
            .filter(|part| !part.is_empty())
            .collect();
        let is_edge =
            parts.len() > 1 && parts.iter().all(|part| is_number(part) || file.find(part).is_some());
        if is_edge || file.links.is_empty() && file.nodes() > 1 {
            return Err(row.wrong(format!(
                "{} would be one node without a link, expected two nodes on each line, and between them always a blank, a tab, `,`, `;` or `|`",
                excerpt(cell)
            )));
        }
    }
    // A caption, a total or repeated titles.
    let has_word =
        |row: &&Row<'_>| ends.iter().any(|end| !row.cell(*end).is_empty() && !is_number(row.cell(*end)));
    let mut worded = rows.iter().filter(has_word);
    match (worded.next(), worded.next()) {
        (Some(row), None) if rows.len() > 3 && !is_number(row.cell(ends[0])) => Err(row.wrong(format!(
            "{} is not a number, unlike all other nodes: remove the line, or give the node a number",
            excerpt(row.cell(ends[0]))
        ))),
        _ => Ok(()),
    }
}

/// Pandas writes `3.0` in a column that has gaps, and R writes `1e+05` and `NA`. Each would be one more node.
pub(super) fn check_numbers(rows: &[Row<'_>], ends: [usize; 2], file: &GraphFile) -> Result<(), ImportError> {
    const MISSING: [&str; 6] = ["NA", "N/A", "#N/A", "NaN", "null", "None"];
    for row in rows {
        let cells = ends.map(|end| row.cell(end));
        for cell in cells {
            if MISSING.iter().any(|word| word.eq_ignore_ascii_case(cell)) && cells.into_iter().any(is_number)
            {
                return Err(row.wrong(format!("{} is a missing value, expected a node", excerpt(cell))));
            }
            if cell.contains(['.', '+'])
                && let Ok(number) = cell.parse::<f64>()
                && libm::trunc(number) == number
                && file.find(&number.to_string()).is_some()
            {
                return Err(row.wrong(format!(
                    "{} and `{number}` are two spellings of one node: write integers",
                    excerpt(cell)
                )));
            }
        }
    }
    Ok(())
}
