//! What a terminal shows when a run is over.

use crate::answer::AnswerText;
use crate::figures::ESTIMATES;
use crate::grid::{terminal_line, wrapped};
use crate::preview::Preview;
use crate::{Experiment, Rendered, checks};

const POINTS_MAX: usize = 40;

pub(crate) fn print(rendered: &Rendered, width: usize) -> String {
    let Rendered { experiment, verdicts, results, failures, matrices, answer, chart_warning, .. } = rendered;
    let mut text = results.clone().limited(POINTS_MAX, "summary.csv").columns(width);
    if let Some(failures) = failures {
        text += &format!("\n{}", wrapped(&terminal_line(failures), width));
    }
    for matrix in matrices {
        text += &format!("\n{}", matrix.clone().limited(POINTS_MAX, "runs.csv").columns(width));
    }
    text += &checks::lines(experiment, verdicts);
    text += &answer_lines(experiment, answer, &results.note, width);
    let inputs: String = experiment.inputs().map(|it| format!("input: {}\n", terminal_line(it))).collect();
    if !inputs.is_empty() {
        text += &format!("\n{inputs}");
    }
    let notes: String =
        crate::model_notes::of_model(experiment).map(|it| format!("note: {}\n", terminal_line(it))).collect();
    if !notes.is_empty() {
        text += &format!("\n{notes}");
    }
    let warnings = experiment.warnings().chain(chart_warning.as_deref());
    let warnings: String = warnings.map(|it| format!("warning: {}\n", terminal_line(it))).collect();
    if !warnings.is_empty() {
        text += &format!("\n{warnings}");
    }
    if let Some(preview) = Preview::of(experiment) {
        let sentences = terminal_line(&format!("Preview: {}", preview.sentences()));
        text += &format!("\n{}  {}\n", wrapped(&sentences, width), terminal_line(preview.whole_command));
    }
    text
}

/// The scenario's own answer, with all that qualifies it.
fn answer_lines(experiment: &Experiment, answer: &AnswerText, table_note: &str, width: usize) -> String {
    if answer.parts.is_empty() {
        return String::new();
    }
    // The note below the table has explained the intervals.
    let notes = answer.notes.iter().filter(|note| *note != ESTIMATES && !table_note.contains(*note));
    let caveats = experiment.about.iter().filter(|row| row.is_caveat()).map(|row| &row.value);
    let mut text = String::from("\nAnswer\n");
    for paragraph in answer.parts.iter().chain(notes).chain(caveats) {
        text += &wrapped(&terminal_line(paragraph.trim()), width);
    }
    text
}
