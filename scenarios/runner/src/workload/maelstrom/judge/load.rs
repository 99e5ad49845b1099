//! The figures of the load: which requests count, what has become of them, and whether enough have succeeded.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_contract::{Findings, RequestOutcome, Time};

use super::{Judge, leave_unjudged, violate};
use crate::common::remarks::warn_of_results;
use crate::plan::maelstrom::checks::{AVAILABLE, MESSAGES_PER_OPERATION};
use crate::plan::maelstrom::kinds::{self, MetricNames};
use crate::workload::ended::Ended;
use crate::workload::maelstrom::backlog::Unsent;
use crate::workload::maelstrom::operation::{Operation, Outcome};

/// So many requests are never worth a warning.
const FEW: usize = 3;
/// A warning names the highest of these percentages that is reached. Equal warnings count once, so most seeds share one.
const PERCENTAGES: [usize; 11] = [90, 80, 70, 60, 50, 40, 30, 20, 10, 5, 1];
/// Sound servers fail now and then, for example while a leader changes without a fault.
const FAILURES_PERCENT_MIN: usize = 5;

impl Judge {
    /// The kinds of requests for which the client of the servers has no function.
    pub(super) fn left_out_kinds(&self) -> BTreeSet<&str> {
        let unsupported = self.operations.iter().filter(|it| self.has_servers && it.is_unsupported());
        let mut kinds: BTreeSet<&str> = unsupported.map(Operation::kind).collect();
        for served in self.operations.iter().filter(|it| it.is_served(self.workload())) {
            kinds.remove(served.kind());
        }
        kinds
    }

    /// The operations that count. The final requests to servers are a check and no load, and may be repeated many times.
    fn sent_load(&self) -> Vec<&Operation> {
        let left_out = self.left_out_kinds();
        let counts = |it: &&Operation| !(self.has_servers && it.is_final() || left_out.contains(it.kind()));
        self.requests().filter(counts).collect()
    }

    fn unsent_load(&self) -> Vec<&Unsent> {
        let left_out = self.left_out_kinds();
        self.unsent.iter().filter(|unsent| !left_out.contains(unsent.kind)).collect()
    }

    /// All requests that count, for a run that is over at `end`.
    pub(in crate::workload::maelstrom) fn load(&self, end: Time) -> Vec<Ended> {
        let sent =
            self.sent_load().into_iter().map(|it| it.as_request(self.workload(), self.measured_from, end));
        let unsent = self.unsent_load().into_iter().zip(1..).map(|(unsent, number)| {
            // If a fault has held up the clients, it would have held up this request, too. Otherwise there are too few clients,
            // which says nothing of the latency, and gives a warning.
            let outcome = match self.outages.overlap(unsent.due, unsent.given_up) {
                true => RequestOutcome::TimedOut,
                false => RequestOutcome::Failed,
            };
            unsent.as_request(number, outcome, self.measured_from)
        });
        sent.chain(unsent).collect()
    }

    pub(super) fn measure(&self, end: Time, open: &'static str, findings: &mut Findings) {
        let mut load = self.load(end);
        load.retain(|ended| ended.request.is_measured);
        measure(load.iter(), kinds::OF_ALL, findings);
        findings
            .number(open, load.iter().filter(|it| it.request.outcome == RequestOutcome::Open).count() as f64);
        let is_operation = |it: &&Operation| it.call.time >= self.measured_from && !it.is_follow_up;
        let operations = self.sent_load().into_iter().filter(is_operation).count();
        if operations > 0 {
            findings.number(MESSAGES_PER_OPERATION, self.messages as f64 / operations as f64);
        }
        if self.has_servers {
            for kind in kinds::of(self.workload()) {
                measure(load.iter().filter(|ended| ended.kind == kind.name), kind.metrics, findings);
            }
            self.warn_of_load(findings);
        }
    }

    pub(super) fn check_availability(&self, end: Time, findings: &mut Findings) {
        let Some(demanded) = self.spec.availability else { return };
        let mut sent = self.sent_load();
        // A request that is open at the end has had too little time, unless it is one of `[[command]]`, which never times out.
        sent.retain(|it| {
            !it.is_excused && (it.end.is_some() || end.since(it.call.time) >= self.spec.timeout)
        });
        let mut unsent = self.unsent_load();
        unsent.retain(|unsent| !unsent.is_excused);
        let all = sent.len() + unsent.len();
        if all == 0 {
            leave_unjudged(&[AVAILABLE], "no request has gone to a node that could answer it", findings);
        }
        let successes = sent.iter().filter(|it| it.is_served(self.workload())).count();
        if successes as f64 >= demanded * all as f64 {
            return;
        }
        let why = match unsent.len() {
            0 => format!("too few requests have succeeded ({successes} of {all})"),
            count => format!(
                "too few requests have succeeded ({successes} of {all}; {count} were not sent, because all clients were waiting)"
            ),
        };
        match (sent.iter().find(|it| !it.is_served(self.workload())), unsent.first()) {
            (Some(first), _) => {
                let at = first.end.map_or(end, |end| end.time);
                violate(AVAILABLE, at, &format!("{why}. The first that has not"), &[first], findings);
            }
            (None, first) => findings.violation(AVAILABLE.name, first.map_or(end, |it| it.given_up), || why),
        }
    }

    /// Warns of what spoils the figures or the checks at times at which neither a fault nor the start of the servers explains it.
    fn warn_of_load(&self, findings: &mut Findings) {
        let mut sent = self.sent_load();
        let Some(ready) =
            sent.iter().filter(|it| it.is_served(self.workload())).filter_map(|it| it.end).min()
        else {
            return;
        };
        let is_calm = |from: Time, until: Time| from >= ready.time && !self.outages.overlap(from, until);
        sent.retain(|it| it.end.is_some_and(|end| is_calm(it.call.time, end.time)));
        let mut warn = |text| warn_of_results(findings, text);

        // A definite error is an answer of the servers, such as the abort of a transaction.
        let failed = sent.iter().filter(|it| matches!(it.outcome, Outcome::Unknown | Outcome::Unanswered));
        if let Some(percent) =
            percentage(failed.clone().count(), sent.len()).filter(|it| *it >= FAILURES_PERCENT_MIN)
        {
            let reason = commonest(failed.map(|it| {
                it.remarks.error.as_deref().unwrap_or(if it.has_reply() {
                    "an indefinite error"
                } else {
                    "no reply"
                })
            }));
            warn(format!(
                "at least {percent} % of the requests fail at times without a fault, so they test nothing (most often: {reason})"
            ));
        }
        let unsent = self.unsent_load().iter().filter(|it| is_calm(it.due, it.given_up)).count();
        if let Some(percent) = percentage(unsent, unsent + sent.len()) {
            warn(format!(
                "at least {percent} % of the load is never sent, because all clients still wait for replies. That counts as \
                 failed: raise `maelstrom.clients_per_node`, or lower `maelstrom.rate`"
            ));
        }
        let queued = sent.iter().filter_map(|it| it.remarks.queued_because.as_deref());
        if let Some(percent) = percentage(queued.clone().count(), sent.len()) {
            let reason = commonest(queued);
            warn(format!(
                "at least {percent} % of the requests queue within the client program, which counts as latency: {reason}"
            ));
        }
    }
}

fn measure<'a>(load: impl Iterator<Item = &'a Ended> + Clone, names: MetricNames, findings: &mut Findings) {
    let requests = load.map(|ended| &ended.request);
    findings.number(names.commands, requests.clone().count() as f64);
    let answered = requests.clone().filter(|request| request.outcome == RequestOutcome::Succeeded);
    findings.number(names.answered, answered.count() as f64);
    findings.number(names.failed, requests.clone().filter(|it| it.outcome.is_failure()).count() as f64);
    for request in requests {
        let waited = request.ended.since(request.began).as_millis_f64();
        match request.outcome {
            RequestOutcome::Succeeded => findings.sample(names.latency, waited),
            RequestOutcome::TimedOut | RequestOutcome::Open => findings.unfinished(names.latency, waited),
            _ => {}
        }
    }
}

/// `None` if the part is too small for a warning.
fn percentage(part: usize, whole: usize) -> Option<usize> {
    PERCENTAGES.into_iter().find(|percent| part > FEW && 100 * part >= percent * whole)
}

fn commonest<'a>(texts: impl Iterator<Item = &'a str>) -> &'a str {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    texts.for_each(|text| *counts.entry(text).or_default() += 1);
    counts.into_iter().max_by_key(|(_, count)| *count).map_or("", |(text, _)| text)
}
