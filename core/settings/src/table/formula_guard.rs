//! Keeps users' text from becoming a formula when a spreadsheet opens a CSV file.
//!
//! Every writer of CSV passes its texts through [`guarded`], and every reader through [`unguarded`].

use std::borrow::Cow;

/// A spreadsheet takes a cell that begins with this for text.
const GUARD: char = '\'';

/// The cell for a text. A number stays as it is, also with a sign.
#[must_use]
pub fn guarded(text: &str) -> Cow<'_, str> {
    if needs_guard(text) { format!("{GUARD}{text}").into() } else { text.into() }
}

/// The text of a cell: the inverse of [`guarded`]. An apostrophe that it would not have added stays, as in `'quoted'`,
/// because people and other programs write tables, too.
#[must_use]
pub fn unguarded(cell: &str) -> &str {
    cell.strip_prefix(GUARD).filter(|text| needs_guard(text)).unwrap_or(cell)
}

/// Whether a spreadsheet could take a text for a formula. A text that begins with the guard gets another one, so that no two
/// texts have the same cell.
fn needs_guard(text: &str) -> bool {
    let is_formula =
        text.trim_start().starts_with(['=', '+', '-', '@']) && !text.parse().is_ok_and(f64::is_finite);
    is_formula || text.starts_with([GUARD, '\t', '\r'])
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;
    use crate::table::{Columns, Table};

    #[test]
    fn formulas_get_a_guard_and_numbers_do_not() {
        for text in ["=1+1", "+a", "-1+1", "@SUM(A1)", " \n=1", "\t1", "\r1", "'a", "-inf"] {
            assert_eq!(guarded(text), format!("'{text}"));
        }
        for text in ["", "a=1", "-1", "+2.5", "-1e-9"] {
            assert_eq!(guarded(text), text);
        }
    }

    #[test]
    fn an_input_table_loses_guards_and_keeps_other_apostrophes() {
        let table = Table::read("user,cores\n'=a,1\n''b,2\n'c',3\n", &Columns::default(), true).unwrap();
        assert_eq!([1, 2, 3].map(|row| table.text(row, 0)), ["=a", "'b", "'c'"]);
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(0), ..ProptestConfig::default() })]

        #[test]
        fn every_text_comes_back(text in "['=+@ \t\r\n1a.-]{0,5}") {
            let cell = guarded(&text);
            prop_assert_eq!(unguarded(&cell), &text);
            prop_assert!(!cell.trim_start().starts_with(['=', '+', '-', '@']) || cell.parse::<f64>().is_ok());
        }
    }
}
