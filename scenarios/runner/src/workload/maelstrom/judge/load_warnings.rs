//! Warnings of what spoils the figures or the checks of servers, if neither a fault nor their start explains it.
//!
//! A warning names the commonest exception if 5 % of the requests fail. A recovery explains no failures that last through all
//! of it although other requests succeed, unless they are much rarer at calm times.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Findings, Time};

use super::Judge;
use crate::common::remarks::warn_of_results;
use crate::workload::maelstrom::operation::{Operation, Outcome};

/// Up to N requests are never worth a warning.
const FEW: usize = 3;
/// A warning names the highest of these percentages that is reached. Equal warnings count once, so most seeds share one.
const PERCENTAGES: [usize; 11] = [90, 80, 70, 60, 50, 40, 30, 20, 10, 5, 1];
/// Sound servers fail now and then, for example while a leader changes without a fault.
const FAILURES_PERCENT_MIN: usize = 5;
/// The troubles of a recovery pass. Those that each of N parts of the requests has, in the order of time, do not.
const PARTS: usize = 3;
/// Minimum number of requests at calm times that can show that a trouble has come only with a fault.
const CALM_MIN: usize = 10;

/// A request that no fault has met.
#[derive(Clone, Copy)]
struct Case<'a> {
    began: Time,
    /// Whether the servers serve again after a fault, but may not have recovered fully.
    is_in_recovery: bool,
    /// The reason, if the request has the trouble in question.
    trouble: Option<&'a str>,
}

impl Judge {
    pub(super) fn warn_of_load(&self, findings: &mut Findings) {
        let sent = self.sent_load();
        let successes: Vec<&Operation> =
            sent.iter().copied().filter(|it| it.is_served(self.workload())).collect();
        let Some(ready) = successes.iter().filter_map(|it| it.end).min() else { return };
        let case = |began: Time, ended: Time| {
            let serves_since = match self.outages.last_before(ended) {
                Some(outage) if self.outages.overlap(began, ended) => {
                    let next = successes.partition_point(|it| it.call.time < outage.silent_until());
                    successes.get(next)?.end?.time
                }
                _ => ready.time,
            };
            let is_in_recovery = self.outages.overlap(began, ended);
            (began >= serves_since).then_some(Case { began, is_in_recovery, trouble: None })
        };
        let sent_cases = |trouble: fn(&Operation) -> Option<&str>| -> Vec<Case<'_>> {
            let cases = sent
                .iter()
                .filter_map(|it| Some(Case { trouble: trouble(it), ..case(it.call.time, it.end?.time)? }));
            cases.collect()
        };
        let mut warn = |text| warn_of_results(findings, text);

        let failed = sent_cases(failure);
        if let Some(percent) = unexplained_percentage(&failed, FAILURES_PERCENT_MIN) {
            let reason = commonest_trouble(&failed);
            warn(format!(
                "at least {percent} % of the requests fail at times without a fault, so they test nothing (most often: {reason})"
            ));
        }
        let mut due = sent_cases(|_| None);
        let unsent = self.unsent_load().into_iter().filter_map(|it| case(it.due, it.given_up));
        due.extend(unsent.map(|case| Case { trouble: Some("not sent"), ..case }));
        due.sort_by_key(|case| case.began);
        if let Some(percent) = unexplained_percentage(&due, 1) {
            warn(format!(
                "at least {percent} % of the load is never sent, because all clients still wait for replies. That counts as \
                 failed: raise `maelstrom.clients_per_node`, or lower `maelstrom.rate`"
            ));
        }
        let queued = sent_cases(|it| it.remarks.queued_because.as_deref());
        if let Some(percent) = unexplained_percentage(&queued, 1) {
            let reason = commonest_trouble(&queued);
            warn(format!(
                "at least {percent} % of the requests queue within the client program, so the servers' latency is unknown: {reason}"
            ));
            findings.withhold("latency_ms");
        }
    }
}

/// A definite error is no failure but an answer of the servers, such as the abort of a transaction.
fn failure(operation: &Operation) -> Option<&str> {
    let by_default = match operation.outcome {
        Outcome::Unknown => "an indefinite error",
        Outcome::Unanswered => "no reply",
        Outcome::Failed { .. } | Outcome::Ok(_) => return None,
    };
    Some(operation.remarks.error.as_deref().unwrap_or(by_default))
}

/// The share of the cases with a trouble, if it reaches `least`, and no recovery explains it. They are in the order of time.
fn unexplained_percentage(cases: &[Case<'_>], least: usize) -> Option<usize> {
    let calm: Vec<Case<'_>> = cases.iter().copied().filter(|case| !case.is_in_recovery).collect();
    let is_enough = |percent: &usize| *percent >= least;
    percentage(&calm).filter(is_enough).or_else(|| {
        // After an early fault, most of a short run is a recovery. A trouble that lasts through all of it has another cause.
        let part = |index: usize| &cases[cases.len() * index / PARTS..cases.len() * (index + 1) / PARTS];
        let lasting = (0..PARTS).map(|index| percentage(part(index))).min()?.filter(is_enough)?;
        let is_rarer_when_calm = calm.len() >= CALM_MIN && 2 * 100 * troubles(&calm) < lasting * calm.len();
        (!is_rarer_when_calm).then_some(lasting)
    })
}

fn troubles(cases: &[Case<'_>]) -> usize {
    cases.iter().filter(|case| case.trouble.is_some()).count()
}

/// `None` if the troubles are too few for a warning.
fn percentage(cases: &[Case<'_>]) -> Option<usize> {
    let troubles = troubles(cases);
    PERCENTAGES.into_iter().find(|percent| troubles > FEW && 100 * troubles >= percent * cases.len())
}

fn commonest_trouble<'a>(cases: &[Case<'a>]) -> &'a str {
    let mut counts: OrderedMap<&str, usize> = OrderedMap::new();
    cases.iter().filter_map(|case| case.trouble).for_each(|text| *counts.entry(text).or_default() += 1);
    counts.into_iter().max_by_key(|(_, count)| *count).map_or("", |(text, _)| text)
}
