//! Graphs as lists of edges: two nodes on each line.
//!
//! Almost any text has two cells on each line. So `titles` looks for the columns of the ends, and `doubts` refuses what is
//! more likely another format.

mod doubts;
mod titles;

use std::collections::BTreeSet;

use seedbed_contract::import::ImportError;
use seedbed_contract::table::separator::only_blanks_give_values;
use seedbed_contract::table::summary::is_total;

use super::GraphFile;

/// The first of these that most lines have separates the cells. Without any, spaces do.
const SEPARATORS: [char; 4] = ['\t', ';', ',', '|'];
/// The lines from which the separator is told.
const SAMPLE: usize = 1_000;

/// A line with at least one cell that is not empty.
struct Row<'a> {
    line: usize,
    cells: Vec<&'a str>,
    /// Whether it begins with a quote.
    is_quoted: bool,
    is_indented: bool,
}

impl<'a> Row<'a> {
    fn cell(&self, column: usize) -> &'a str {
        self.cells.get(column).copied().unwrap_or_default()
    }

    fn integer(&self, column: usize) -> Option<usize> {
        self.cell(column).parse().ok()
    }

    fn wrong(&self, problem: impl Into<String>) -> ImportError {
        ImportError::text(self.line, 1, problem)
    }
}

fn is_number(cell: &str) -> bool {
    cell.parse::<f64>().is_ok_and(f64::is_finite)
}

pub(super) fn read(text: &str) -> Result<GraphFile, ImportError> {
    doubts::check_start(text)?;
    let lines = text.lines().map(content).zip(1..).filter(|(line, _)| !line.trim().is_empty());
    let separator = separator(lines.clone().map(|(line, _)| line.trim()));
    let rows = lines.map(|(text, line)| Row {
        line,
        cells: cells(text, separator),
        is_quoted: text.starts_with('"'),
        is_indented: text.starts_with([' ', '\t']),
    });
    let rows: Vec<Row<'_>> = rows.filter(|row| row.cells.iter().any(|cell| !cell.is_empty())).collect();
    let Some(first) = rows.first() else { return Err(ImportError::text(1, 1, "the file has no edges")) };
    let comment = text.lines().take(first.line - 1).filter_map(|line| line.strip_prefix(['#', '%'])).last();
    let layout = titles::find(&rows, &cells(comment.unwrap_or_default(), separator))?;
    let titles = rows[..layout.first].last();
    let rows = &rows[layout.first..];
    // KONECT names the kind of a graph in its first line.
    let kind = text.trim_start().strip_prefix('%').and_then(|rest| rest.split_whitespace().next());
    if kind == Some("bip") {
        return bipartite(rows);
    }
    let is_certain = layout.is_certain || matches!(kind, Some("sym" | "asym"));
    if !is_certain {
        doubts::check_rows(text, rows, layout.ends)?;
    }
    let mut file = graph(rows, layout.ends)?;
    if !is_certain {
        doubts::check_third_column(rows, layout.ends)?;
        titles.map_or(Ok(()), |titles| doubts::check_kinds(titles, rows, layout.ends))?;
    }
    doubts::check_stray_lines(rows, layout.ends, &file)?;
    doubts::check_numbers(rows, layout.ends, &file)?;
    file.doubts.extend(titles.and_then(|titles| doubts::of_weights(titles, rows)));
    if let [others @ .., last] = rows
        && is_total(last.cell(0))
        && others.iter().all(|row| !row.cells.contains(&last.cell(0)))
    {
        file.doubts.push(format!("line {} counts as the others do: remove it if it sums them up", last.line));
    }
    file.columns = layout.names.into();
    Ok(file)
}

fn graph(rows: &[Row<'_>], ends: [usize; 2]) -> Result<GraphFile, ImportError> {
    let mut file = GraphFile::default().in_form("list of edges");
    let mut width = None;
    for row in rows {
        match ends.map(|column| row.cell(column)) {
            ["", _] => return Err(row.wrong("the first cell is empty, expected a node")),
            [alone, ""] => _ = file.add(alone),
            nodes => {
                let found = row.cells.len();
                // Lines of different lengths are an adjacency list, whose further cells are nodes and not weights.
                if let Some(before) = width.replace(found).filter(|before| *before != found) {
                    return Err(row.wrong(format!(
                        "{found} cells after lines with {before}, expected one edge on each line, and no adjacency list"
                    )));
                }
                let link = nodes.map(|node| file.add(node));
                file.links.push(link);
            }
        }
    }
    Ok(file)
}

/// Each side numbers its own nodes. Those of the right side come after all of the left one.
fn bipartite(rows: &[Row<'_>]) -> Result<GraphFile, ImportError> {
    let ends = |row: &Row<'_>| match [0, 1].map(|column| row.cell(column).parse::<u32>()) {
        [Ok(left), Ok(right)] => Ok([left, right].map(u64::from)),
        _ => Err(row.wrong("expected two numbers, as a bipartite graph of KONECT has them")),
    };
    let edges = rows.iter().map(ends).collect::<Result<Vec<_>, _>>()?;
    let offset = edges.iter().map(|[left, _]| left + 1).max().unwrap_or(0);
    let mut file = GraphFile::default().in_form("bipartite list of edges of KONECT");
    for [left, right] in edges {
        let link = [left, offset + right].map(|node| file.add(&node.to_string()));
        file.links.push(link);
    }
    Ok(file)
}

/// A line without its comment, and without the attributes that NetworkX writes in braces. Names may have both signs.
fn content(line: &str) -> &str {
    if line.trim_start().starts_with(['#', '%']) || line.starts_with("//") || line.starts_with("sep=") {
        return "";
    }
    let mut is_quoted = false;
    // Whether the word so far is empty or a number.
    let mut is_nameless = true;
    for (at, letter) in line.char_indices() {
        let rest = &line[at + letter.len_utf8()..];
        match letter {
            '"' => is_quoted = !is_quoted,
            _ if is_quoted => {}
            '#' if is_nameless
                && !line[..at].ends_with([',', ';', '|'])
                && !rest.starts_with(char::is_numeric) =>
            {
                return &line[..at];
            }
            '{' if rest.starts_with(['}', '\'', '"']) => return &line[..at],
            _ => {
                is_nameless =
                    letter == ' ' || SEPARATORS.contains(&letter) || is_nameless && letter.is_ascii_digit()
            }
        }
    }
    line
}

fn separator<'a>(lines: impl Iterator<Item = &'a str>) -> char {
    let sample: Vec<&str> =
        lines.filter(|line| line.contains(SEPARATORS) || line.contains(' ')).take(SAMPLE).collect();
    let splits_most = |separator: &char| {
        let split = sample.iter().filter(|line| cells(line, *separator).len() > 1).count();
        split > 0 && split * 2 >= sample.len() && !is_within_names(&sample, *separator)
    };
    SEPARATORS.into_iter().find(splits_most).unwrap_or(' ')
}

/// Whether spaces separate the cells, although the lines have this sign, as in Rocketfuel's `Oslo,+Norway Lund,+Sweden 4`.
fn is_within_names(lines: &[&str], sign: char) -> bool {
    let rows: Vec<Vec<&str>> = lines.iter().map(|line| cells(line, ' ')).collect();
    let width = rows.last().map_or(0, Vec::len);
    if sign == '\t' || width < 2 || rows.iter().skip(1).any(|row| row.len() != width) {
        return false;
    }
    let names = |column: usize| -> BTreeSet<&str> {
        rows.iter()
            .filter_map(|row| row.get(column).copied())
            .filter(|name| name.trim_matches(sign).contains(sign))
            .collect()
    };
    // `Hub,Big Router 2` has a number after a space, too, but its second word is no such name.
    let has_weights = width > 2 && !names(1).is_empty() && only_blanks_give_values(lines, sign);
    has_weights || !names(0).is_disjoint(&names(1))
}

/// The cells of a line, without their quotes. A separator within quotes belongs to its cell.
fn cells(line: &str, separator: char) -> Vec<&str> {
    let mut is_quoted = false;
    let cells = line.trim().split(|letter: char| {
        is_quoted ^= letter == '"';
        !is_quoted && (letter == separator || separator == ' ' && letter.is_whitespace())
    });
    cells
        .filter(|cell| separator != ' ' || !cell.is_empty())
        .map(|cell| cell.trim().trim_matches('"'))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_may_have_commas_or_spaces() {
        for (text, expected) in [
            ("a,+x b,+y 4\na,+x c 7", ' '),
            ("a,x b,y\nb,y c,z", ' '),
            ("Node 1,Node 2\nNode 2,Node 3", ','),
            ("Hub,Big Router 2\nHub,Big Router 3", ','),
            ("a, b, 4\nb, c, 7", ','),
        ] {
            assert_eq!(separator(text.lines()), expected, "{text:?}");
        }
    }
}
