//! What a reader has changed or guessed while it prepared a table.

use crate::distribution::Reading;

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
}

impl Notes {
    /// Appends the remarks and the doubts to a reading.
    pub fn add_to(self, reading: &mut Reading) {
        reading.remarks.extend(self.remarks);
        reading.doubts.extend(self.doubts);
    }
}
