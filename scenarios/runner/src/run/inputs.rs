//! How an experiment has read its input files.

use seedbed_reports as reports;

use super::copy::Remembered;
use super::plan::Experiment;
use super::runs::FinishedRun;

pub(super) struct Readings;

impl Readings {
    pub(super) fn of(_: &Remembered<'_>) -> Self {
        Self
    }
}

pub(super) fn about(experiment: &Experiment, _: &[FinishedRun]) -> Vec<reports::About> {
    let Readings = experiment.readings;
    Vec::new()
}
