//! The columns of `runs.csv` that list checks. They carry outcomes through journals, shards and folders that grow.

use seedbed_contract::Metric;
use seedbed_reports::Value;

use super::runs::{FinishedRun, value_columns};
use crate::experiment::Experiment;
use crate::plan::metrics::free_name;

/// A column of `runs.csv` whose cells list the labels of checks, separated by `;`.
pub(super) struct CheckList {
    index: Option<usize>,
}

impl CheckList {
    pub(super) fn of(experiment: &Experiment, column: Metric) -> Self {
        let name = free_name(column, &experiment.columns);
        Self { index: value_columns(experiment).iter().position(|other| other == name) }
    }

    pub(super) fn set_checks(&self, run: &mut FinishedRun, labels: &[&str]) {
        if let Some(value) = self.index.and_then(|index| run.run.values.get_mut(index)) {
            *value = if labels.is_empty() { Value::Empty } else { Value::Text(labels.join(";")) };
        }
    }

    pub(super) fn contains(&self, run: &FinishedRun, label: &str) -> bool {
        self.index.and_then(|index| run.run.values.get(index)).is_some_and(|list| is_listed(list, label))
    }
}

/// Whether a `;`-separated list contains the label. A label may itself contain the separator.
pub(super) fn is_listed(list: &Value, label: &str) -> bool {
    *list != Value::Empty && format!(";{list};").contains(&format!(";{label};"))
}
