//! Latencies and counts in equal intervals of a run, for a line chart. They rest on all requests.

use super::{ANSWERED, LATENCY, RequestResult, RequestStep, TimedRequest, metric_of, window};
use crate::chart::round_step;
use crate::rows::{Chart, Statistic};
use crate::stats::Pool;

const STEPS_MAX: f64 = 100.0;
/// The share of a step by which a time may miss its beginning: in floats, 0.3 / 0.1 is below 3.
const ROUNDING: f64 = 1e-9;
const NANOS_PER_SECOND: f64 = 1e9;

/// The rows of a chart. A latency belongs to the time at which its request was sent, and an outcome to the time at which it came.
pub(super) fn of(requests: &[TimedRequest], chart: &Chart, end_s: f64) -> Vec<RequestStep> {
    let (from, limit) = window(chart).into_inner();
    let to = limit.min(end_s);
    if from >= to {
        return Vec::new();
    }
    let metric = metric_of(chart);
    let width = round_step((to - from) / STEPS_MAX);
    let count = ((to - from) / width - ROUNDING).ceil() as usize;
    let mut steps: Vec<Vec<&TimedRequest>> = vec![Vec::new(); count];
    for request in requests {
        let at = if metric == LATENCY { request.t_s } else { request.t_s + request.latency_ms / 1000.0 };
        if (from..limit).contains(&at) {
            // A reply that is on its way when the run ends counts in the last step.
            steps[(((at - from) / width + ROUNDING) as usize).min(count - 1)].push(request);
        }
    }
    let edge =
        |step: usize| (((from + step as f64 * width) * NANOS_PER_SECOND).round() / NANOS_PER_SECOND).min(to);
    let row = |(step, requests): (usize, &Vec<&TimedRequest>)| {
        let value = match metric {
            LATENCY => latency(requests, chart.statistic)?,
            ANSWERED => waits(requests, &[RequestResult::Succeeded]).len() as f64,
            _ => waits(requests, &[RequestResult::Failed, RequestResult::TimedOut]).len() as f64,
        };
        Some(RequestStep {
            point: 0,
            seed: 0,
            chart: chart.name.clone(),
            metric: metric.into(),
            statistic: chart.statistic,
            from_s: edge(step),
            to_s: edge(step + 1),
            value,
            marked: metric == LATENCY
                && requests.iter().any(|request| request.result != RequestResult::Succeeded),
        })
    };
    steps.iter().enumerate().filter_map(row).collect()
}

/// As for the metric `latency_ms`: a refusal has no latency, and a request without a reply is censored.
fn latency(requests: &[&TimedRequest], statistic: Statistic) -> Option<f64> {
    let finished = waits(requests, &[RequestResult::Succeeded]);
    let censored = waits(requests, &[RequestResult::TimedOut, RequestResult::Open]);
    let pool = Pool::censored([(finished.as_slice(), censored.as_slice())]);
    let share = statistic.share();
    share.map_or_else(|| pool.mean(), |share| pool.quantile(share)).or_else(|| pool.lower_bound(share))
}

fn waits(requests: &[&TimedRequest], results: &[RequestResult]) -> Vec<f64> {
    requests
        .iter()
        .filter(|request| results.contains(&request.result))
        .map(|request| request.latency_ms)
        .collect()
}
