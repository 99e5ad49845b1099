//! Fills in `latency_ms`, and its parts by kind and by workload.

use seedbed_contract::Findings;
use seedbed_contract::ordered::OrderedSet;

use crate::common::remarks::warn_of_results;
use crate::plan::latencies::{LatencyPart, Requests};
use crate::plan::network_metrics::{kept, snake_case};

/// The latencies of one workload.
#[derive(Clone, Debug, Default)]
pub(super) struct Latencies {
    pub(super) finished: Vec<Latency>,
    /// How long clients have waited for the replies that they never got.
    pub(super) censored: Vec<Latency>,
    /// The kinds of all its requests, failed ones included.
    pub(super) kinds: OrderedSet<&'static str>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Latency {
    pub(super) kind: &'static str,
    pub(super) milliseconds: f64,
}

pub(super) fn report(workloads: &[Latencies], parts: &[LatencyPart], findings: &mut Findings) {
    fill("latency_ms", workloads, None, findings);
    let seen: OrderedSet<&str> =
        workloads.iter().flat_map(|workload| workload.kinds.iter().copied()).collect();
    for LatencyPart { metric, requests } in parts {
        let metric = kept(metric.clone());
        let wanted = match requests {
            Requests::Kinds(kinds) => kinds,
            Requests::UndeclaredKind(kind) => std::slice::from_ref(kind),
            Requests::Workload(position) => {
                fill(metric, workloads.get(*position..=*position).unwrap_or_default(), None, findings);
                continue;
            }
        };
        let kinds: Vec<&str> =
            seen.iter().copied().filter(|kind| wanted.contains(&snake_case(kind))).collect();
        fill(metric, workloads, Some(&kinds), findings);
        if kinds.is_empty() && matches!(requests, Requests::UndeclaredKind(_)) {
            let names: Vec<String> = seen.iter().map(|kind| snake_case(kind)).collect();
            warn_of_results(
                findings,
                format!(
                    "`{metric}` has no value, because the only kinds of requests were: {}",
                    names.join(", ")
                ),
            );
        }
    }
}

/// Without `kinds`, all count.
fn fill(metric: &'static str, workloads: &[Latencies], kinds: Option<&[&str]>, findings: &mut Findings) {
    let value = |latency: &Latency| {
        kinds.is_none_or(|kinds| kinds.contains(&latency.kind)).then_some(latency.milliseconds)
    };
    for waited in workloads.iter().flat_map(|workload| &workload.censored).filter_map(value) {
        findings.unfinished(metric, waited);
    }
    findings
        .samples
        .insert(metric, workloads.iter().flat_map(|workload| &workload.finished).filter_map(value).collect());
}
