//! Tables whose ruler marks the width of each column, as `sacct` and `sqlite3` print them. Their cells may be empty or have blanks.

use super::margins::is_margin;
use super::summary::is_total;

/// The lines in which the titles and their ruler are sought. A prompt or a heading may stand above them.
pub(super) const HEAD_LINES: usize = 5;

/// The characters at which the columns begin, if there is such a ruler below the titles, and all rows keep to it.
pub(super) fn column_starts(text: &str) -> Option<Vec<usize>> {
    let mut lines = text.lines().filter(|line| !line.trim().is_empty() && !line.starts_with('#'));
    let is_ruler = |line: &str| line.contains("- ") && line.chars().all(|sign| "- ".contains(sign));
    let above = lines.clone().take(HEAD_LINES).position(is_ruler)?.checked_sub(1)?;
    let titles = lines.nth(above).filter(|line| !line.contains([',', ';', '|', '\t']))?;
    let ruler = lines.next()?;
    let gaps: Vec<usize> = ruler.match_indices(" -").map(|(gap, _)| gap).collect();
    let last_gap = *gaps.last()?;
    let fits = |line: &str| {
        line.chars().enumerate().all(|(at, sign)| sign == ' ' || gaps.binary_search(&at).is_err())
    };
    let mut rows = lines.filter(|line| !is_margin(line));
    let is_aligned = titles.split_whitespace().count() == gaps.len() + 1
        && fits(titles)
        && rows.clone().all(|line| fits(line) || is_total(line))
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
