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
}

impl Notes {
    /// Appends both to a reading.
    pub fn add_to(self, reading: &mut Reading) {
        reading.remarks.extend(self.remarks);
        reading.doubts.extend(self.doubts);
    }
}
