//! The commands with which the reader of a report repeats its runs.

use crate::Experiment;
use crate::preview::{ALL_RUNS, Preview};
use crate::rows::{About, Section};

const FOLDER_ALL_RUNS: &str = "in this folder: all runs";
const FOLDER_ONE_RUN: &str = "in this folder: one run, event by event";

/// The rows of `about.csv` with the commands that need only the result folder.
pub fn folder_commands(all_runs: String, one_run: Option<String>) -> impl Iterator<Item = About> {
    let rows = [(FOLDER_ALL_RUNS, Some(all_runs)), (FOLDER_ONE_RUN, one_run)].into_iter();
    rows.filter_map(|(key, value)| {
        Some(About { section: Section::Reproduce, key: key.into(), value: value? })
    })
}

/// A command, and what it repeats.
pub(crate) struct Command<'e> {
    pub(crate) what: &'e str,
    pub(crate) line: &'e str,
}

/// Those that need only the folder. An older one has only its author's commands.
pub(crate) fn commands(experiment: &Experiment) -> Vec<Command<'_>> {
    let rows = experiment.about.iter().filter(|row| row.section == Section::Reproduce);
    let is_of_folder = |row: &&About| [FOLDER_ALL_RUNS, FOLDER_ONE_RUN].contains(&row.key.as_str());
    let is_old = !rows.clone().any(|row| is_of_folder(&row));
    let is_preview = Preview::of(experiment).is_some();
    let shown = rows.filter(|row| is_old || is_of_folder(row));
    shown
        .map(|row| Command {
            what: if is_preview && row.key == ALL_RUNS { "this preview" } else { &row.key },
            line: &row.value,
        })
        .collect()
}
