//! The version of the tables in a result folder, which `run.json` has as `results`.

use std::path::Path;

/// The version that this release writes. A change of the columns, or of the form of cells, raises it.
pub const RESULTS_VERSION: u64 = 7;
/// From this version on, a text that a spreadsheet could take for a formula has a guard.
const FIRST_WITH_GUARDS: u64 = 7;

/// Whether the texts in the tables of a folder have guards. In an older folder, each apostrophe belongs to its text.
pub(crate) fn has_guards(dir: &Path) -> bool {
    let note = std::fs::read_to_string(dir.join("run.json")).unwrap_or_default();
    match serde_json::from_str::<serde_json::Value>(note.trim_start_matches('\u{feff}')) {
        // The first releases wrote no number.
        Ok(note) => note["results"].as_u64().unwrap_or(0) >= FIRST_WITH_GUARDS,
        // `Experiment::write` writes the tables alone.
        Err(_) => true,
    }
}
