//! The faults above the lanes of a timeline or a Gantt chart.
//!
//! Each fault shows its kind and its target if all have room for that. Otherwise each kind has a row with its name.

use super::font::text_width;
use super::label::shorten;
use super::palette::GREY;
use super::scene::{Align, Scene, Type};
use super::sheet::Sheet;
use super::timeline::{Across, Field, NAMES_SHARE, fault_edge};
use crate::rows::Fault;
use seedbed_sort::ColdSort;

/// The maximum number of rows of faults that show their whole names, and of faults by their kinds.
const NAMED_ROWS_MAX: usize = 3;
const KIND_ROWS_MAX: usize = 5;
const ROW: f64 = 15.0;
/// The space after a name.
const GAP: f64 = 6.0;

/// The faults, in rows.
pub(super) struct Strip<'e> {
    /// What stands before each row.
    rows: Vec<&'e str>,
    faults: Vec<Placed<'e>>,
}

struct Placed<'e> {
    fault: &'e Fault,
    row: usize,
    /// Its name and where that begins, if there is room for it.
    name: Option<(f64, String)>,
}

impl<'e> Strip<'e> {
    pub(super) fn new(faults: &'e [Fault], across: Across<'_>) -> Strip<'e> {
        let mut sorted: Vec<&Fault> = faults.iter().collect();
        sorted.cold_sort_by(|a, b| a.from_s.total_cmp(&b.from_s).then(b.to_s.total_cmp(&a.to_s)));
        Strip::named(&sorted, across).unwrap_or_else(|| Strip::by_kind(&sorted, across))
    }

    /// Where time can begin, so that the names of rows have room before it.
    pub(super) fn left_edge(faults: impl Iterator<Item = &'e Fault>, sheet: Sheet) -> f64 {
        let widths = faults.map(|fault| text_width(&fault.kind, sheet.tick().size, false));
        (sheet.margin() + widths.fold(0.0, f64::max) + 9.0).min(sheet.width * NAMES_SHARE)
    }

    /// Each fault with its whole name, in as few rows as keep them apart.
    fn named(sorted: &[&'e Fault], across: Across<'_>) -> Option<Strip<'e>> {
        let mut ends = [f64::MIN; NAMED_ROWS_MAX];
        let mut faults = Vec::new();
        for fault in sorted.iter().copied() {
            let name = format!("{} {}", fault.kind, fault.target).trim().to_owned();
            let wide = text_width(&name, across.sheet.small().size, false) + GAP;
            // A name begins where its fault does, unless it would leave the sheet.
            let start = across.at(fault.from_s).min(across.right + 8.0 - wide);
            let row = ends.iter().position(|end| *end <= start).filter(|_| start >= across.left)?;
            ends[row] = across.at(fault.to_s).max(start + wide);
            faults.push(Placed { fault, row, name: Some((start, name)) });
        }
        let count = faults.iter().map(|placed| placed.row + 1).max().unwrap_or(0);
        Some(Strip { rows: (0..count).map(|row| if row == 0 { "faults" } else { "" }).collect(), faults })
    }

    /// A row for each kind. A fault shows its target if that ends before the next fault of the row.
    fn by_kind(sorted: &[&'e Fault], across: Across<'_>) -> Strip<'e> {
        let mut rows: Vec<&str> = sorted.iter().map(|fault| fault.kind.as_str()).collect();
        rows.cold_sort();
        rows.dedup();
        if rows.len() > KIND_ROWS_MAX {
            rows.truncate(KIND_ROWS_MAX - 1);
            rows.push("others");
        }
        let row_of =
            |fault: &Fault| rows.iter().position(|kind| *kind == fault.kind).unwrap_or(rows.len() - 1);
        let place = |(at, fault): (usize, &&'e Fault)| {
            let (row, start) = (row_of(fault), across.at(fault.from_s));
            let next = sorted[at + 1..].iter().find(|next| row_of(next) == row);
            let room = next.map_or(across.right + 8.0, |next| across.at(next.from_s)) - start;
            let has_room = text_width(&fault.target, across.sheet.small().size, false) + GAP / 2.0 <= room;
            Placed { fault, row, name: has_room.then(|| (start, fault.target.clone())) }
        };
        let faults = sorted.iter().enumerate().map(place).collect();
        Strip { rows, faults }
    }

    pub(super) fn height(&self) -> f64 {
        self.rows.len() as f64 * ROW
    }

    pub(super) fn draw(&self, scene: &mut Scene, field: &Field<'_>) {
        let (across, sheet) = (field.across, field.across.sheet);
        let quiet = Type { ink: GREY, ..sheet.tick() };
        for (row, name) in self.rows.iter().enumerate() {
            let at = (across.left - 8.0, field.top + 14.0 + row as f64 * ROW);
            scene.label(at, &shorten(name, quiet.size, across.names()), Align::Right, quiet);
        }
        for Placed { fault, row, name } in &self.faults {
            let top = field.top + 3.0 + *row as f64 * ROW;
            let (from, to) = (field.across(fault.from_s), field.across(fault.to_s));
            scene.rectangle((from, top + 9.5), (to.max(from + 2.0), top + 12.5), fault_edge());
            if let Some((start, name)) = name {
                scene.text((start + 1.0, top + 7.5), name, Align::Left, sheet.small());
            }
        }
    }
}
