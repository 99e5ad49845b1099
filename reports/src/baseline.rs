//! A table of differences from one of its own columns or rows, each with its test.

use crate::censored;
use crate::chart::Measure;
use crate::data::Data;
use crate::figures::{measured, probability};
use crate::grid::{Cell, Grid};
use crate::rows::{Run, Table};
use crate::stats::{Contrast, Evidence, Test, contrast, holm};
use crate::terms::Terms;

/// The runs of each cell, row by row.
pub(crate) type Cells<'e> = Vec<Vec<Vec<&'e Run>>>;

/// Shows in each cell how far its metric is from that of the baseline, where both have values. `levels` are the values of
/// the keys down the side and across the top.
pub(crate) fn subtract<'e>(
    grid: &mut Grid,
    table: &Table,
    measure: &Measure<'e>,
    data: &Data<'e>,
    terms: &Terms<'_, 'e>,
    cells: &Cells<'e>,
    levels: [&[(&str, Vec<&Run>)]; 2],
) {
    let in_columns = !table.columns.is_empty();
    let Some(base) = levels[usize::from(in_columns)].iter().position(|(name, _)| *name == table.baseline)
    else {
        return;
    };
    let mut found: Vec<((usize, usize), Contrast)> = Vec::new();
    let mut is_any_withheld = false;
    for (row, of_row) in cells.iter().enumerate() {
        for (column, runs) in of_row.iter().enumerate() {
            let first = if in_columns { &of_row[base] } else { &cells[base][column] };
            if (if in_columns { column } else { row }) == base {
                continue;
            }
            let is_paired = is_one_point(first) && is_one_point(runs);
            let means = |runs: &[&'e Run]| measure.means(data, terms, runs);
            let evidence =
                Evidence::new(&measure.extents(terms, first), &measure.extents(terms, runs), is_paired);
            match contrast(&means(first), &means(runs), is_paired) {
                Some(contrast) if !evidence.could_reverse(&contrast) => found.push(((row, column), contrast)),
                _ if evidence.is_censored() => {
                    grid.rows[row][column + 1] = censored::withheld(evidence.bound()).into();
                    is_any_withheld = true;
                }
                _ => {}
            }
        }
    }
    let corrected = holm(&found.iter().map(|(_, found)| found.p_value).collect::<Vec<_>>());
    for (((row, column), found), p) in found.iter().zip(&corrected) {
        let p = p.map_or_else(String::new, |p| match probability(p) {
            small if small.starts_with('<') => format!(" (p {small})"),
            p => format!(" (p = {p})"),
        });
        let difference = measured(found.difference.value, found.difference.interval).replace('-', "\u{2212}");
        let first = if in_columns { &cells[*row][base] } else { &cells[base][*column] };
        let censored = measure.censored(data, terms, &[first.as_slice(), &cells[*row][*column]].concat());
        grid.rows[*row][column + 1] = Cell::from(censored.marked(difference) + &p);
    }
    if is_any_withheld {
        grid.note = format!("{} {}", grid.note, censored::WITHHELD);
    }
    if found.is_empty() {
        if is_any_withheld {
            grid.note = format!("Differences from {}. {}", table.baseline, grid.note);
        }
        return;
    }
    let seeds = found.iter().filter_map(|(_, found)| match found.test {
        Test::Paired { seeds } => Some(seeds),
        Test::Welch => None,
    });
    let test = match seeds.clone().max() {
        Some(most) if seeds.count() == found.len() => {
            format!("Student's t-test of {most} pairs of runs with the same seed")
        }
        Some(_) => {
            "Student's t-test of pairs of runs with the same seed, or Welch's where there are none".into()
        }
        None => "Welch's t-test".into(),
    };
    let count = corrected.iter().flatten().count();
    let corrected =
        if count > 1 { format!(", corrected for {count} comparisons (Holm)") } else { String::new() };
    let note = format!("Differences from {} with 95 % intervals. p: {test}{corrected}.", table.baseline);
    grid.note = format!("{note} {}", grid.note).trim().to_owned();
}

/// Whether a seed names one run only.
fn is_one_point(runs: &[&Run]) -> bool {
    runs.windows(2).all(|pair| pair[0].point == pair[1].point)
}
