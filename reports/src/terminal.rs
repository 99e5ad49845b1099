//! What a terminal shows when a run is over.

use crate::checks;
use crate::grid::{Grid, terminal_line, wrapped};
use crate::{Experiment, Verdicts};

const POINTS_MAX: usize = 40;

pub(crate) fn print(
    experiment: &Experiment,
    verdicts: &Verdicts,
    results: &Grid,
    failures: Option<&str>,
    matrices: &[Grid],
    width: usize,
) -> String {
    let mut text = results.clone().limited(POINTS_MAX, "summary.csv").columns(width);
    if let Some(failures) = failures {
        text += &format!("\n{}", wrapped(&terminal_line(failures), width));
    }
    for matrix in matrices {
        text += &format!("\n{}", matrix.clone().limited(POINTS_MAX, "runs.csv").columns(width));
    }
    text += &checks::lines(experiment, verdicts);
    let inputs: String = experiment.inputs().map(|it| format!("input: {}\n", terminal_line(it))).collect();
    if !inputs.is_empty() {
        text += &format!("\n{inputs}");
    }
    let warnings: String =
        experiment.warnings().map(|it| format!("warning: {}\n", terminal_line(it))).collect();
    if !warnings.is_empty() {
        text += &format!("\n{warnings}");
    }
    text
}
