//! The figures of the load: which requests count, what has become of them, and whether enough have succeeded.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{Findings, RequestOutcome, Time};

use super::{Judge, leave_unjudged, violate};
use crate::plan::maelstrom::checks::{AVAILABLE, MESSAGES_PER_OPERATION};
use crate::plan::maelstrom::kinds::{self, MetricNames};
use crate::workload::ended::Ended;
use crate::workload::maelstrom::backlog::Unsent;
use crate::workload::maelstrom::operation::Operation;

impl Judge {
    /// The kinds of requests for which the client of the servers has no function.
    pub(super) fn left_out_kinds(&self) -> OrderedSet<&str> {
        let unsupported = self.operations.iter().filter(|it| self.has_servers && it.is_unsupported());
        let mut kinds: OrderedSet<&str> = unsupported.map(Operation::kind).collect();
        for served in self.operations.iter().filter(|it| it.is_served(self.workload())) {
            kinds.remove(served.kind());
        }
        kinds
    }

    /// The operations that count. The final requests to servers are a check and no load, and may be repeated many times.
    pub(super) fn sent_load(&self) -> Vec<&Operation> {
        let left_out = self.left_out_kinds();
        let counts = |it: &&Operation| !(self.has_servers && it.is_final() || left_out.contains(it.kind()));
        self.requests().filter(counts).collect()
    }

    pub(super) fn unsent_load(&self) -> Vec<&Unsent> {
        let left_out = self.left_out_kinds();
        self.unsent.iter().filter(|unsent| !left_out.contains(unsent.kind)).collect()
    }

    /// All requests that count, for a run that is over at `end`.
    pub(in crate::workload::maelstrom) fn load(&self, end: Time) -> Vec<Ended> {
        let sent = self.sent_load().into_iter().map(|it| {
            // The wait for a client counts only if a fault may have caused it, as below.
            let began = if self.outages.overlap(it.due, it.call.time) { it.due } else { it.call.time };
            it.as_request(self.workload(), began, self.measured_from, end)
        });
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
        let mut load = self.load_at_planned_end.clone().unwrap_or_else(|| self.load(end));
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
