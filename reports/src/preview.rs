//! A preview is an experiment that `--quick` has shortened. Its results say so, and claim less than those of the whole one.

use crate::Experiment;
use crate::rows::{About, Section};

/// The key of the command that repeats all runs of a folder, whether they are a preview or not.
pub const ALL_RUNS: &str = "the whole experiment";
const CHANGES: &str = "preview";
const WHOLE_COMMAND: &str = "without --quick";

/// What `about.csv` says of a preview.
#[derive(Debug)]
pub struct Preview<'a> {
    /// What `--quick` has set.
    pub changes: &'a str,
    /// The command that runs the experiment in its full size.
    pub whole_command: &'a str,
}

impl<'a> Preview<'a> {
    /// Its rows in `about.csv`.
    pub fn rows(&self) -> [About; 2] {
        [
            About { section: Section::Setup, key: CHANGES.into(), value: self.changes.into() },
            About {
                section: Section::Reproduce,
                key: WHOLE_COMMAND.into(),
                value: self.whole_command.into(),
            },
        ]
    }

    pub(crate) fn of(experiment: &'a Experiment) -> Option<Self> {
        let value = |section: Section, key: &str| {
            let row = experiment.about.iter().find(|row| row.section == section && row.key == key)?;
            Some(row.value.as_str())
        };
        Some(Self {
            changes: value(Section::Setup, CHANGES)?,
            whole_command: value(Section::Reproduce, WHOLE_COMMAND)?,
        })
    }

    /// What stands between the label "Preview" and the command.
    pub(crate) fn sentences(&self) -> String {
        format!("`--quick` sets {}. For the whole experiment, run:", self.changes)
    }
}
