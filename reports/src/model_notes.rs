//! Rows of `about.csv` that stand beside the figures on which they bear, and not among the other notes.

use crate::Experiment;
use crate::rows::{About, Section};

const MODEL: &str = "model";
const OPEN_WORK: &str = "open work";
const NUMBER: &str = "number";
/// Stands between the name of a number and its figure. No name contains it.
const NAME_END: &str = " = ";

/// A limit of the model. It follows the answer, in the terminal and in the report.
#[must_use]
pub fn model_note(sentences: &str) -> About {
    About { section: Section::Note, key: MODEL.into(), value: sentences.into() }
}

/// How to avoid censored values. It follows a table of results that has some.
#[must_use]
pub fn advice_on_open_work(sentence: &str) -> About {
    About { section: Section::Note, key: OPEN_WORK.into(), value: sentence.into() }
}

/// A figure, as an answer would write it between braces, whose piece has this name.
#[must_use]
pub fn named_number(name: &str, figure: &str) -> About {
    About { section: Section::Note, key: NUMBER.into(), value: format!("{name}{NAME_END}{figure}") }
}

/// The name and the figure of each [`named_number`].
pub(crate) fn named_numbers(experiment: &Experiment) -> impl Iterator<Item = (&str, &str)> {
    with_key(experiment, NUMBER).filter_map(|row| row.split_once(NAME_END))
}

pub(crate) fn has_own_place(row: &About) -> bool {
    row.section == Section::Note && [MODEL, OPEN_WORK, NUMBER].contains(&row.key.as_str())
}

pub(crate) fn of_model(experiment: &Experiment) -> impl Iterator<Item = &str> {
    with_key(experiment, MODEL)
}

pub(crate) fn of_open_work(experiment: &Experiment) -> Option<&str> {
    with_key(experiment, OPEN_WORK).next()
}

fn with_key<'e>(experiment: &'e Experiment, key: &'static str) -> impl Iterator<Item = &'e str> {
    experiment
        .about
        .iter()
        .filter(move |row| row.section == Section::Note && row.key == key)
        .map(|row| row.value.as_str())
}
