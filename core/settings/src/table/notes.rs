//! What a reader has skipped, changed or guessed while it prepared a table.

use super::excerpt;
use crate::distribution::Reading;

/// The maximum number of lines of one kind that a reading lists.
const LISTED_MAX: usize = 10;

/// Remarks and doubts for a [`Reading`] that does not exist yet.
#[derive(Debug, Default)]
#[must_use]
pub struct Notes {
    /// Facts.
    pub remarks: Vec<String>,
    /// Guesses that may be wrong.
    pub doubts: Vec<String>,
    /// Whether dates were the day numbers of a spreadsheet. Their differences count days, too.
    pub has_day_numbers: bool,
    /// The columns of dates and of times of day that were joined.
    pub joined_columns: Vec<usize>,
    /// The line of a last row that has no name and seems to be a sum. Readers keep it, although they demand a name of all others.
    pub nameless_sum: Option<u32>,
    skipped: Vec<Skipped>,
}

#[derive(Debug)]
struct Skipped {
    kind: &'static str,
    lines: Vec<u32>,
    first_text: Option<String>,
}

impl Notes {
    /// Counts a skipped line. With a `text`, each run tells of it, and otherwise only `seedbed check`.
    pub fn skip(&mut self, kind: &'static str, line: u32, text: Option<&str>) {
        if let Some(known) = self.skipped.iter_mut().find(|known| known.kind == kind) {
            return known.lines.push(line);
        }
        let first_text = text.map(|text| excerpt(text.trim()).to_owned());
        self.skipped.push(Skipped { kind, lines: vec![line], first_text });
    }

    /// Appends everything to a reading.
    pub fn add_to(self, reading: &mut Reading) {
        for Skipped { kind, lines, first_text } in self.skipped {
            let count = format!("{kind} skipped: {}", lines.len());
            reading.remarks.extend(first_text.map(|text| format!("{count} ({text:?} in line {})", lines[0])));
            let listed: Vec<String> = lines.iter().take(LISTED_MAX).map(u32::to_string).collect();
            let more = if lines.len() > LISTED_MAX { ", ..." } else { "" };
            reading.details.push(format!("skipped, {kind}: line {}{more}", listed.join(", ")));
        }
        reading.remarks.extend(self.remarks);
        reading.doubts.extend(self.doubts);
    }
}
