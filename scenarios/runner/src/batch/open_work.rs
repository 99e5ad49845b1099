//! Says how to let the work finish that was open when a run ended.

use seedbed_reports::Value;

use super::runs::{FinishedRun, value_columns};
use crate::experiment::Experiment;

/// The advice for the first run with open work. The report shows it if its table has censored values.
pub(super) fn advice(experiment: &Experiment, runs: &[FinishedRun]) -> Option<&'static str> {
    let columns = value_columns(experiment);
    let number = |run: &FinishedRun, name: &str| match columns
        .iter()
        .position(|column| column == name)
        .map(|at| &run.run.values[at])
    {
        Some(Value::Number(number)) => *number,
        _ => 0.0,
    };
    runs.iter().find_map(|run| {
        let point = &experiment.points[run.run.point as usize];
        let scenario = &point.scenario;
        let end = scenario.run.duration + scenario.run.heal;
        let sent = number(run, "commands") as u64;
        let sends_to_the_end = scenario.workload.iter().any(|it| (1..it.count).contains(&sent) && it.stop.is_none_or(|stop| stop >= end));
        // A write may still spread although it has its reply. A timeout is censored, too, but no more time would end it.
        let is_spreading = || sends_to_the_end && run.samples.iter().any(|sample| sample.censored && !sample.metric.ends_with("latency_ms"));
        let has_open_work = number(run, "open") > 0.0 || !point.can_end_when_done && is_spreading();
        // With `run.end_when`, a warning says it.
        if !has_open_work || scenario.workload.is_empty() || point.ready.additions().end_when.is_some() {
            return None;
        }
        Some(match (point.can_end_when_done, sends_to_the_end) {
            (true, true) => "To let open work finish, set `workload.stop` and `run.end_when = \"all-done\"`, and raise `run.duration`.",
            (true, false) => "To let open work finish, set `run.end_when = \"all-done\"`, and raise `run.duration`.",
            (false, true) => "To let open work finish, set `workload.stop` to a time well before the end of the run.",
            (false, false) => "To let open work finish, raise `run.duration`.",
        })
    })
}
