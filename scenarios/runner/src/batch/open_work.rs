//! Advises on how to let work finish that was still in progress when a run ended.

use seedbed_reports::Value;

use super::runs::{FinishedRun, value_columns};
use crate::experiment::{Experiment, Point};

/// Advice on how to let work finish, from the first run that ended with work in progress. Reports show it with censored values.
pub(super) fn unfinished_work_advice(experiment: &Experiment, runs: &[FinishedRun]) -> Option<&'static str> {
    let columns = value_columns(experiment);
    runs.iter().find_map(|run| advice_for_run(run, &experiment.points[run.run.point as usize], &columns))
}

fn advice_for_run(run: &FinishedRun, point: &Point, columns: &[String]) -> Option<&'static str> {
    let scenario = &point.scenario;
    // With `run.end_when`, a separate warning covers this.
    if scenario.workload.is_empty() || scenario.run.end_when.is_some() {
        return None;
    }
    let count =
        |name: &str| match columns.iter().position(|column| column == name).map(|at| &run.run.values[at]) {
            Some(Value::Number(number)) => *number as u64,
            _ => 0,
        };
    let end = scenario.duration_max() + scenario.run.heal;
    let commands_max = scenario.workload.iter().map(|it| it.count).fold(0, u64::saturating_add);
    let never_stops = scenario.workload.iter().any(|it| match scenario.is_open_ended() {
        true => !it.is_finite(),
        false => it.stop.is_none_or(|stop| stop >= end),
    });
    let sends_to_the_end = never_stops && (1..commands_max).contains(&count("commands"));
    // A write may still spread although it has its reply. A timeout is censored, too, but no more time would end it.
    let is_spreading = sends_to_the_end
        && !point.can_end_when_done
        && run.samples.iter().any(|sample| sample.censored && !sample.metric.ends_with("latency_ms"));
    if count("open") == 0 && !is_spreading {
        return None;
    }
    Some(match (scenario.run.duration, sends_to_the_end) {
        // A write needs time to spread after the last reply.
        (_, true) if !point.can_end_when_done => {
            "To let open work finish, set `workload.stop` to a time well before the end of the run."
        }
        (None, true) => "To let open work finish, set `workload.stop` or `workload.count`.",
        (Some(_), true) => {
            "To let open work finish, set `workload.stop` or `workload.count`, and remove `run.duration`."
        }
        (Some(_), false) => "To let open work finish, raise or remove `run.duration`.",
        (None, false) => "To let open work finish, end the faults that hold it up, or set `run.duration`.",
    })
}
