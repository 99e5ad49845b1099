//! Names the figures that include the warm-up.

use seedbed_contract::leadership::Leadership;
use seedbed_contract::ordered::OrderedSet;
use seedbed_reports::model_notes::model_note;
use seedbed_reports::ranking::listed;
use seedbed_reports::{About, Value};

use super::runs::{FinishedRun, value_columns};
use crate::experiment::{Experiment, Point};
use crate::plan::metrics::JUDGED_OPERATIONS;

const COMMON_WHOLE_RUN_METRICS: [&str; 2] = [Leadership::SETTLED.name, JUDGED_OPERATIONS.name];

/// A note that lists the figures which include the warm-up. Figures that are always 0 or empty are left out.
pub(super) fn warm_up_note(experiment: &Experiment, runs: &[FinishedRun]) -> Option<About> {
    let columns = value_columns(experiment);
    let of_point = |point: &Point| match point.scenario.run.warmup.is_zero() {
        true => Vec::new(),
        false => [point.ready.model_remarks().whole_run_metrics, &COMMON_WHOLE_RUN_METRICS].concat(),
    };
    let by_point: Vec<Vec<&str>> = experiment.points.iter().map(of_point).collect();
    let mut names = OrderedSet::new();
    for FinishedRun { run, .. } in runs {
        for &name in &by_point[run.point as usize] {
            let column = columns.iter().position(|column| column.trim_end_matches(".max") == name);
            if column.is_some_and(|column| matches!(run.values[column], Value::Number(value) if value != 0.0))
            {
                names.insert(name);
            }
        }
    }
    let names: Vec<String> = names.into_iter().map(|name| format!("`{name}`")).collect();
    (!names.is_empty()).then(|| {
        model_note(&format!("The whole run, with its warm-up, counts for {}.", listed(&names, "and")))
    })
}
