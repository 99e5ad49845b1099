//! `--array` and `--each-line`: many tasks of one program, which differ in a value.

use std::collections::BTreeSet;

use anyhow::{Context, bail, ensure};
use seedbed_core_tasks::program::{TEXT_FORM, is_text, is_value};
use seedbed_real::commands::client::plain;
use seedbed_transport::http::rest::excerpt;

use crate::rest::SUBMITTED_MAX;

/// The value that holds a line of `--each-line`.
pub(super) const LINE: &str = "line";

/// What sets one task of an array apart.
#[derive(Debug, Eq, PartialEq)]
pub(super) struct Element {
    /// Its number in the array, or that of its line.
    pub(super) index: u64,
    pub(super) line: Option<String>,
}

/// The elements of ranges such as `1-100`, `0-90:10` or `1,4,7-9`.
pub(super) fn of_ranges(text: &str) -> anyhow::Result<Vec<Element>> {
    let mut indexes = BTreeSet::new();
    for range in text.split(',') {
        let numbers = numbers(range.trim()).with_context(|| {
            format!(
                "--array {}: expected ascending ranges, such as 1-100, 0-90:10 or 1,4,7-9",
                plain(excerpt(text))
            )
        })?;
        for index in numbers {
            ensure!(indexes.insert(index), "--array has the number {index} twice");
            ensure!(
                indexes.len() <= SUBMITTED_MAX,
                "--array has more than {SUBMITTED_MAX} numbers: split it"
            );
        }
    }
    Ok(indexes.into_iter().map(|index| Element { index, line: None }).collect())
}

/// The numbers of one range.
pub(super) fn numbers(range: &str) -> Option<impl Iterator<Item = u64>> {
    let (bounds, step) = range.split_once(':').unwrap_or((range, "1"));
    let (first, last) = bounds.split_once('-').unwrap_or((bounds, bounds));
    let (first, last, step): (u64, u64, usize) =
        (first.parse().ok()?, last.parse().ok()?, step.parse().ok()?);
    (first <= last && step > 0).then(|| (first..=last).step_by(step))
}

/// An element for each line that is not blank. Spaces at its ends are dropped, unless they may belong to a text or a path.
pub(super) fn of_lines(bytes: &[u8], has_kinds: bool) -> anyhow::Result<Vec<Element>> {
    ensure!(!bytes.contains(&0), "it has null bytes, as UTF-16 does: save it as UTF-8");
    let text = std::str::from_utf8(bytes).context("save it as UTF-8")?;
    let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
    let mut elements = Vec::new();
    for (index, line) in (1..).zip(text.split(['\n', '\r'])).filter(|(_, line)| !line.trim().is_empty()) {
        let line = if !has_kinds && is_value(line.trim()) { line.trim() } else { line };
        if !is_text(line) {
            bail!("line {index} is `{}`: expected {TEXT_FORM}", plain(excerpt(line)));
        }
        ensure!(elements.len() < SUBMITTED_MAX, "it has more than {SUBMITTED_MAX} lines: split it");
        elements.push(Element { index, line: Some(line.into()) });
    }
    ensure!(!elements.is_empty(), "it has no lines");
    Ok(elements)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_expanded_or_refused() {
        let indexes = |text| of_ranges(text).map(|all| all.iter().map(|it| it.index).collect::<Vec<_>>());
        assert_eq!(indexes("1-3").unwrap(), [1, 2, 3]);
        assert_eq!(indexes("7, 0-25:10").unwrap(), [0, 7, 10, 20]);
        assert_eq!(indexes("1-10000").unwrap().len(), 10_000);
        for wrong in ["", "3-1", "1-", "-1", "1-5:0", "1..5", "1-3,2", "0-18446744073709551615"] {
            assert!(indexes(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn lines_are_read_as_editors_save_them() {
        let expected =
            [(1, "a.txt"), (3, "b")].map(|(index, line)| Element { index, line: Some(line.into()) });
        for text in ["a.txt\n\nb", "\u{feff}a.txt\r\n\r\nb \r\n", "a.txt\r\rb\r"] {
            assert_eq!(of_lines(text.as_bytes(), false).unwrap(), expected);
        }
        assert_eq!(of_lines(b" a \r\n", true).unwrap()[0].line.as_deref(), Some(" a "));
        for (bytes, told) in [
            (&b"a\nb\x1b\n"[..], "line 2 is `b"),
            (b"caf\xe9", "UTF-8"),
            (b"\xff\xfea\0", "UTF-16"),
            (b"\n", "no lines"),
        ] {
            assert!(of_lines(bytes, true).unwrap_err().to_string().contains(told), "{told}");
        }
    }
}
