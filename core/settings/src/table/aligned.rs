//! Tables whose ruler marks the width of each column, as `sacct` and `sqlite3` print them. Their cells may be empty or have blanks.

use super::margins::is_margin;

/// The characters at which the columns begin, if there is such a ruler below the first line, and all rows keep to it.
pub(super) fn column_starts(text: &str) -> Option<Vec<usize>> {
    let mut lines = text.lines().filter(|line| !line.trim().is_empty() && !line.starts_with('#'));
    let titles = lines.next().filter(|line| !line.contains([',', ';', '|', '\t']))?;
    let ruler = lines.next().filter(|line| line.chars().all(|sign| "- ".contains(sign)))?;
    let gaps: Vec<usize> = ruler.match_indices(" -").map(|(gap, _)| gap).collect();
    let last_gap = *gaps.last()?;
    let fits = |line: &str| {
        line.chars().enumerate().all(|(at, sign)| sign == ' ' || gaps.binary_search(&at).is_err())
    };
    let mut rows = lines.filter(|line| !is_margin(line));
    let is_aligned = titles.split_whitespace().count() == gaps.len() + 1
        && fits(titles)
        && rows.clone().all(fits)
        && rows.any(|line| line.len() > last_gap);
    is_aligned.then(|| [vec![0], gaps].concat())
}

/// The cells of a line. The last one takes all that is left.
pub(super) fn cells<'l>(line: &'l str, starts: &[usize]) -> impl Iterator<Item = &'l str> {
    let offsets: Vec<usize> = line.char_indices().map(|(offset, _)| offset).collect();
    let offset = move |column: usize| {
        starts.get(column).and_then(|start| offsets.get(*start).copied()).unwrap_or(line.len())
    };
    (0..starts.len()).map(move |column| &line[offset(column)..offset(column + 1)])
}
