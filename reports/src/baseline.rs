//! A table of differences from one of its own columns or rows, each with its test.

use crate::censored;
use crate::chart::Measure;
use crate::data::Data;
use crate::figures::{measured, probability};
use crate::grid::{Cell, Grid};
use crate::rows::{Run, Table};
use crate::stats::Evidence;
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
    let (mut places, mut evidence) = (Vec::new(), Vec::new());
    for (row, of_row) in cells.iter().enumerate() {
        for (column, runs) in of_row.iter().enumerate() {
            let first = if in_columns { &of_row[base] } else { &cells[base][column] };
            if (if in_columns { column } else { row }) == base {
                continue;
            }
            places.push((row, column, measure.censored(data, terms, &[first.as_slice(), runs].concat())));
            evidence.push(Evidence::new(
                &measure.figures(data, terms, first),
                &measure.figures(data, terms, runs),
            ));
        }
    }
    let has_difference = evidence.iter().any(|it| it.contrast().is_some());
    for (((row, column, censored), evidence), judged) in
        places.into_iter().zip(&evidence).zip(Evidence::judge(&evidence))
    {
        let cell = &mut grid.rows[row][column + 1];
        let p = judged.p_value.map_or_else(String::new, |p| match probability(p) {
            small if small.starts_with('<') => format!(" (p {small})"),
            p => format!(" (p = {p})"),
        });
        if let Some(found) = evidence.contrast() {
            let difference =
                measured(found.difference.value, found.difference.interval).replace('-', "\u{2212}");
            *cell = Cell::from(censored.marked(difference) + &p);
        } else if evidence.is_withheld() {
            *cell = (censored::withheld(evidence.bound()) + &p).into();
        } else if has_difference {
            // Its own mean would pass for a difference.
            *cell = Cell::from(String::from("–"));
        }
    }
    if has_difference || evidence.iter().any(Evidence::is_withheld) {
        let intervals = if has_difference { " with 95 % intervals" } else { "" };
        grid.note = format!(
            "Differences from {}{intervals}.{} {}",
            table.baseline,
            Evidence::note(&evidence),
            grid.note
        );
    }
}
