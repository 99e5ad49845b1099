//! The set-up of an experiment as a table for a document.

use crate::Experiment;
use crate::data::Data;
use crate::grid::{Cell, Grid};
use crate::rows::{PARAMETERS_OF, Role, Section};

/// The name of its piece.
pub(crate) const NAME: &str = "setup";
/// The rows of the set-up that say nothing to the reader of a document.
const LEFT_OUT: [&str; 4] = ["scenario", "points", crate::latex::LABEL_PREFIX, crate::checks::INAPPLICABLE];

/// What the scenario sets, and the axes of its sweep.
pub(crate) fn table(data: &Data<'_>) -> Grid {
    let experiment = data.experiment;
    let mut rows: Vec<[String; 2]> = Vec::new();
    for row in experiment.about.iter().filter(|row| row.section == Section::Setup) {
        match row.key.strip_prefix(PARAMETERS_OF) {
            // A folder of an earlier version has only this line.
            Some(protocol) if !experiment.parameters.is_empty() => {
                rows.extend(set_parameters(experiment, protocol).map(|value| [row.key.clone(), value]));
            }
            _ if LEFT_OUT.contains(&row.key.as_str()) => {}
            _ => rows.push([row.key.clone(), row.value.clone()]),
        }
    }
    let runs = Vec::from_iter(&experiment.runs);
    for key in experiment.columns_of(&[Role::Key]) {
        let levels: Vec<&str> = data.by_key(&key.name, &runs).into_iter().map(|(level, _)| level).collect();
        rows.push([format!("sweep of {}", key.name), levels.join(" / ")]);
    }
    Grid {
        title: "Set-up of the experiment".into(),
        header: vec!["setting".into(), "value".into()],
        rows: rows.into_iter().map(|row| row.map(Cell::from).into()).collect(),
        note: "The scenario file has all settings.".into(),
        keys: 1,
    }
}

/// `None` if the scenario leaves all to their defaults.
fn set_parameters(experiment: &Experiment, protocol: &str) -> Option<String> {
    let set = experiment.parameters.iter().filter(|row| row.set && row.protocol == protocol);
    let set: Vec<String> = set.map(|row| format!("{} = {}", row.name, row.value)).collect();
    (!set.is_empty()).then(|| set.join(", "))
}
