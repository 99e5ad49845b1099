//! Collects a run's requests for the report: why they failed, and when each was sent and ended.

use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{RequestOutcome, Time};
use seedbed_reports::Chart;
use seedbed_reports::requests::{RequestResult, RequestTables, TimedRequest};

use crate::common::monitor::RequestDetail;
use crate::plan::Plan;
use crate::workload::ended::Ended;

/// Maximum number of failure reasons that are counted separately. A protocol may put names or numbers into its reasons.
const DISTINCT_REASONS_MAX: usize = 32;
const OTHER_REASONS: &str = "one of many different reasons";
const REASON_BYTES_MAX: usize = 200;

#[derive(Clone, Default)]
pub(crate) struct RequestLog {
    detail: RequestDetail,
    charts: Arc<[Chart]>,
    counts: Vec<OutcomeCounts>,
    requests: Vec<TimedRequest>,
}

/// The outcomes of the measured requests of one workload and kind.
#[derive(Clone, Default)]
struct OutcomeCounts {
    workload: u32,
    kind: &'static str,
    not_failed: u64,
    failures: OrderedMap<String, u64>,
}

impl RequestLog {
    pub(crate) fn new(plan: &Plan, detail: RequestDetail) -> Self {
        Self { detail, charts: plan.request_charts.clone(), ..Self::default() }
    }

    pub(crate) fn record(&mut self, Ended { request, kind, reason }: &Ended) {
        if self.detail >= RequestDetail::Reasons && request.is_measured {
            let counts = self.counts_mut(request.workload, kind);
            if request.outcome.is_failure() {
                counts.count_failure(
                    request.outcome,
                    reason.as_deref().filter(|text| !text.is_empty()).unwrap_or(OTHER_REASONS),
                );
            } else {
                counts.not_failed += 1;
            }
        }
        if self.detail == RequestDetail::Charts {
            self.requests.push(TimedRequest {
                kind,
                result: match request.outcome {
                    RequestOutcome::Succeeded => RequestResult::Succeeded,
                    RequestOutcome::Open => RequestResult::Open,
                    RequestOutcome::TimedOut => RequestResult::TimedOut,
                    _ => RequestResult::Failed,
                },
                t_s: request.began.since(Time::ZERO).as_secs_f64(),
                latency_ms: request.ended.since(request.began).as_millis_f64(),
            });
        }
    }

    /// Discards the counts of the warm-up. When those requests ended, it was not known that they would be left out.
    pub(crate) fn end_warm_up(&mut self) {
        self.counts.clear();
    }

    fn counts_mut(&mut self, workload: u32, kind: &'static str) -> &mut OutcomeCounts {
        let known = self.counts.iter().position(|counts| counts.workload == workload && counts.kind == kind);
        let place = known.unwrap_or_else(|| {
            self.counts.push(OutcomeCounts { workload, kind, ..OutcomeCounts::default() });
            self.counts.len() - 1
        });
        &mut self.counts[place]
    }

    /// The request tables of a run that ended at `end`.
    pub(crate) fn finish(self, end: Time) -> RequestTables {
        let mut tables = RequestTables::default();
        for OutcomeCounts { workload, kind, not_failed, failures } in self.counts {
            for (reason, count) in [(String::new(), not_failed)].into_iter().chain(failures) {
                tables.add_count(workload, kind, reason, count);
            }
        }
        if !self.requests.is_empty() {
            tables.add_charts(&self.requests, &self.charts, end.since(Time::ZERO).as_secs_f64());
        }
        tables
    }
}

impl OutcomeCounts {
    fn count_failure(&mut self, outcome: RequestOutcome, reason: &str) {
        let shortened = (reason.len() > REASON_BYTES_MAX)
            .then(|| crate::common::text::cut(reason.into(), REASON_BYTES_MAX));
        let reason = shortened.as_deref().unwrap_or(reason);
        if let Some(count) = self.failures.get_mut(reason) {
            *count += 1;
            return;
        }
        // The protocol's many reasons must not crowd out Seedbed's few, such as a timeout.
        let has_room = self.failures.len() < DISTINCT_REASONS_MAX || outcome != RequestOutcome::Failed;
        let reason = if has_room { reason } else { OTHER_REASONS };
        *self.failures.entry(reason.into()).or_default() += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reasons_are_limited_in_length_and_number_but_hide_no_timeout() {
        let mut counts = OutcomeCounts::default();
        counts.count_failure(RequestOutcome::Failed, &"€".repeat(1_000));
        for key in 0..40 {
            counts.count_failure(RequestOutcome::Failed, &format!("no key {key}"));
        }
        counts.count_failure(RequestOutcome::TimedOut, "timed out");
        // The euro sign has three bytes.
        assert_eq!(counts.failures[&("€".repeat(66) + "…")], 1);
        assert_eq!(counts.failures[OTHER_REASONS], 9);
        assert_eq!(counts.failures["timed out"], 1);
    }
}
