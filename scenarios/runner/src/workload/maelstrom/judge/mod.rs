//! Keeps the operations of a run, and judges them: some as their replies come, and the history at the end.

mod events;
mod load;
mod load_warnings;
mod registers;

use seedbed_contract::history::{Isolation, Object, Verdict, Violation};
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Check, Duration, Findings, Time};
use serde_json::Value;

use super::backlog::Unsent;
use super::final_requests::Ending;
use super::json::Body;
use super::operation::{Moment, Operation, Outcome, Remarks, shortened};
use super::outages::Outages;
use super::request_id::Purpose;
use crate::common::description::Nature;
use crate::common::remarks::unjudged;
use crate::common::run_context::{note_anomaly, offer_history, warn};
use crate::common::run_failure::{RunFailure, RunGuarantee};
use crate::plan::maelstrom::MaelstromPlan;
use crate::plan::maelstrom::checks::{
    ECHO, FINAL_READS, ISOLATION, LOGS_AGREE, NO_WRITE_CYCLES, NOTHING_LOST, RIGHT_SUM, SERVED,
    STABLE_LATENCY, UNIQUE_IDS, WELL_FORMED, WRITTEN_VALUES, checks_with, of_workload,
};
use crate::scenario::{MaelstromSpec, MaelstromWorkload as Workload};
use crate::workload::ended::Ended;

/// The requests whose answers can show a violation. The client of a server may support none of them.
const OBSERVING: [&str; 6] = ["cas", "echo", "generate", "poll", "read", "txn"];

/// Maximum number of operations in a run.
const OPERATIONS_MAX: usize = 1_000_000;
/// Maximum size of the results of all operations, in bytes.
const RESULTS_MAX: usize = 256 << 20;
const SHORTEN: &str = "Shorten the run, or lower its rate";
const COPIES: &str = ". The clients of a node have run in several processes. If those can make equal IDs, as from the host name and a \
                      counter, pass `concurrency=\"none\"` to `serve`";

#[derive(Clone, Debug)]
pub(super) struct Judge {
    spec: MaelstromSpec,
    /// In the order of their calls.
    pub(super) operations: Vec<Operation>,
    /// For servers: the requests that were due and not sent, the times of the faults, and what the final requests have shown.
    unsent: Vec<Unsent>,
    pub(super) outages: Outages,
    pub(super) ending: Option<Ending>,
    /// For servers: whether the final reads have left out some acknowledged data.
    pub(super) has_unread_data: bool,
    /// Only from the beginning of an overtime on.
    pub(super) load_at_planned_end: Option<Vec<Ended>>,
    /// The bytes of the results of the operations.
    results: usize,
    /// For each id that a node has returned, the place of its operation.
    ids: OrderedMap<String, usize>,
    /// The messages between nodes, and to and from services.
    pub(super) messages: u64,
    /// The end of the warm-up.
    pub(super) measured_from: Time,
    /// Whether each kind of request must succeed at least once.
    pub(super) needs_successes: bool,
    /// Whether the run has come to its proper end. The history of any other run proves nothing.
    pub(super) is_complete: bool,
    /// Whether the final polls of each node have stopped before the end of some log.
    pub(super) has_unread_logs: bool,
    /// Whether the nodes are programs, which Maelstrom could run, too.
    has_programs: bool,
    /// Whether the nodes are the clients of servers, which need not offer each kind of request.
    has_servers: bool,
    /// Whether any reply has reached a client.
    has_replies: bool,
    /// As in the plan.
    names_isolation_alone: bool,
    /// The kinds of requests whose replies have had a field too many.
    with_extra_fields: OrderedSet<String>,
}

/// What Maelstrom says of an anomaly.
#[derive(Clone, Copy)]
enum Maelstrom {
    Refuses,
    Accepts,
}

/// Notes that those of these checks which are not violated were not judged.
fn leave_unjudged(checks: &[Check], reason: &str, findings: &mut Findings) {
    for check in checks {
        if !findings.violated.contains_key(check.name) {
            unjudged::note(findings, check.name, reason);
        }
    }
}

/// The first anomaly of a history ends its judgement.
fn cut_off(checks: &[Check], violated: Check, findings: &mut Findings) {
    leave_unjudged(
        checks,
        &format!("the judgement has ended at the violation of `{}`", violated.name),
        findings,
    );
}

/// Notes a violation that these operations show.
fn violate(check: Check, at: Time, why: &str, shown_by: &[&Operation], findings: &mut Findings) {
    let operations: Vec<String> = shown_by.iter().map(ToString::to_string).collect();
    findings.violation(check.name, at, || format!("{why}: {}", operations.join("; ")));
    // Shrinking renames the clients, so it must compare the reason alone.
    note_anomaly(check.name, &Violation { why: why.into(), at, ..Violation::default() });
    findings
        .evidence
        .entry(check.name)
        .or_insert_with(|| shown_by.iter().map(|it| it.id.command()).collect());
}

impl Judge {
    pub(super) fn new(plan: &MaelstromPlan, nature: Nature) -> Self {
        let spec = &plan.spec;
        Self {
            spec: spec.clone(),
            operations: Vec::new(),
            unsent: Vec::new(),
            outages: Outages::default(),
            ending: None,
            has_unread_data: false,
            load_at_planned_end: None,
            results: 0,
            ids: OrderedMap::new(),
            messages: 0,
            measured_from: Time::ZERO,
            needs_successes: spec.rate > 0.0,
            is_complete: false,
            has_unread_logs: false,
            has_programs: matches!(nature, Nature::Processes | Nature::RealTimeProcesses),
            has_servers: nature == Nature::Servers,
            has_replies: false,
            names_isolation_alone: plan.names_isolation_alone,
            with_extra_fields: OrderedSet::new(),
        }
    }

    fn workload(&self) -> Workload {
        self.spec.workload.value
    }

    const fn is_full(&self) -> bool {
        self.operations.len() + self.unsent.len() >= OPERATIONS_MAX || self.results > RESULTS_MAX
    }

    /// Returns the place of the operation, unless the history is full.
    pub(super) fn add(&mut self, operation: Operation) -> Option<usize> {
        (!self.is_full()).then(|| {
            self.operations.push(operation);
            self.operations.len() - 1
        })
    }

    pub(super) fn add_unsent(&mut self, unsent: Unsent) {
        if !self.is_full() {
            self.unsent.push(unsent);
        }
    }

    /// What a reply means. Nobody knows that of a malformed one.
    pub(super) fn outcome_of(
        &mut self,
        place: usize,
        reply: &Body,
        now: Time,
        findings: &mut Findings,
    ) -> Outcome {
        self.has_replies = true;
        if self.has_servers {
            self.operations[place].remarks = Remarks::of(reply);
        }
        let operation = &self.operations[place];
        let outcome = operation.outcome_of(self.workload(), reply).unwrap_or_else(|why| {
            let [request, reply] = [operation.request.to_string(), Value::from(reply.clone()).to_string()]
                .map(|it| shortened(&it));
            let node = operation.node;
            findings.violation(WELL_FORMED.name, now, || {
                format!("a reply is malformed, because {why}: {node} answers {request} with {reply}")
            });
            findings.evidence.entry(WELL_FORMED.name).or_insert_with(|| vec![operation.id.command()]);
            Outcome::Unknown
        });
        if self.has_programs && matches!(outcome, Outcome::Ok(_)) {
            self.warn_of_extra_fields(place, reply);
        }
        outcome
    }

    /// The fields `msg_id` and `in_reply_to` of a program do not come as far as here.
    fn warn_of_extra_fields(&mut self, place: usize, reply: &Body) {
        let operation = &self.operations[place];
        let result = operation.result_field(self.workload());
        let extra = reply.keys().filter(|name| *name != "type" && Some(name.as_str()) != result);
        let names: Vec<String> = extra.map(|name| format!("`{name}`")).collect();
        if !names.is_empty() && self.with_extra_fields.insert(operation.kind().into()) {
            warn(format!(
                "`{}_ok` has a field that its schema lacks: {}. Maelstrom refuses such a reply",
                operation.kind(),
                shortened(&names.join(", "))
            ));
        }
    }

    pub(super) fn end(&mut self, place: usize, at: Moment, outcome: Outcome, findings: &mut Findings) {
        let operation = &mut self.operations[place];
        (operation.end, operation.outcome) = (Some(at), outcome);
        let operation = &self.operations[place];
        let Outcome::Ok(result) = &operation.outcome else { return };
        self.results += result.len();
        match (self.workload(), operation.kind()) {
            (Workload::Echo, "echo")
                if serde_json::from_str::<Value>(result).ok().as_ref() != operation.request.get("echo") =>
            {
                violate(ECHO, at.time, "a reply differs from its request", &[operation], findings);
            }
            (Workload::UniqueIds, "generate") => {
                if let Some(first) = self.ids.insert(result.clone(), place) {
                    violate(
                        UNIQUE_IDS,
                        at.time,
                        "an id is returned twice",
                        &[&self.operations[first], operation],
                        findings,
                    );
                }
            }
            _ => {}
        }
    }

    /// The operations of clients, without the topologies.
    pub(super) fn requests(&self) -> impl Iterator<Item = &Operation> + Clone {
        self.operations.iter().filter(|operation| operation.id.purpose != Purpose::Setup)
    }

    pub(super) fn finish(self, end: Time, open: &'static str, findings: &mut Findings) -> Option<RunFailure> {
        self.measure(end, open, findings);
        offer_history(|| events::lines(self.requests()));
        let all_checks = checks_with(&self.spec, Vec::new());
        let why = if self.is_full() {
            leave_unjudged(&all_checks, "the history is too long", findings);
            format!(
                "the run has more than {OPERATIONS_MAX} operations, or more than {} MiB of results. {SHORTEN}",
                RESULTS_MAX >> 20
            )
        } else if self.is_complete {
            if !self.has_replies {
                leave_unjudged(&[WELL_FORMED], "no node has replied", findings);
            }
            self.check_availability(end, findings);
            self.check_successes(end, findings);
            let verdict = self.check_history(end, findings);
            self.mention_copies(findings);
            if verdict.is_ok() {
                self.doubt_unread_data(findings);
            }
            let why = verdict.err()?;
            leave_unjudged(of_workload(self.workload()), &why, findings);
            why
        } else {
            leave_unjudged(&all_checks, "the run has ended early", findings);
            return None;
        };
        let message = format!("the workload has no verdict: {why}");
        Some(RunFailure { owed: RunGuarantee::BoundedRun, at: None, message })
    }

    /// The reads of the load may all have come before a loss.
    fn doubt_unread_data(&self, findings: &mut Findings) {
        let reason = match &self.ending {
            _ if !self.has_unread_data => return,
            Some(Ending::Unjudged(reason)) => reason,
            _ => "the final reads have failed",
        };
        let reason = format!("acknowledged data was not read again: {reason}");
        leave_unjudged(of_workload(self.workload()), &reason, findings);
    }

    /// Copies of a client that count their requests make equal IDs. Sound servers then take a new request for a repeated one.
    fn mention_copies(&self, findings: &mut Findings) {
        if !self.operations.iter().any(|operation| operation.remarks.is_from_copy) {
            return;
        }
        let checks = of_workload(self.workload());
        for violation in &mut findings.violations {
            if checks.iter().any(|check| check.name == violation.check) {
                violation.message.push_str(COPIES);
            }
        }
    }

    fn check_successes(&self, end: Time, findings: &mut Findings) {
        for kind in self.left_out_kinds() {
            warn(format!("the client does not support `{kind}`, so no check has judged it"));
        }
        if self.needs_successes {
            self.demand_successes(end, findings);
        }
        if self.has_servers {
            self.check_ending(end, findings);
        } else if !self.needs_successes {
            self.excuse_failures(end, findings);
        }
    }

    /// Servers must serve again once their faults are over, also in a hunt.
    fn check_ending(&self, end: Time, findings: &mut Findings) {
        match &self.ending {
            None | Some(Ending::Served) => {}
            Some(Ending::Unjudged(reason)) => leave_unjudged(&[SERVED], reason, findings),
            Some(Ending::Unserved { failure }) => {
                let last = &self.operations[*failure];
                let (check, what) = match last.is_ok() {
                    true => (ISOLATION, "each final read lacks an acknowledged write"),
                    false => (SERVED, "a final request has failed each time"),
                };
                let although = match self.outages.last() {
                    Some(outage) => {
                        format!("the faults have been over since {}", outage.until.since(Time::ZERO))
                    }
                    None => "no fault has struck".into(),
                };
                if !findings.violated.contains_key(check.name) {
                    violate(check, end, &format!("{what}, although {although}. The last"), &[last], findings);
                }
            }
        }
    }

    fn excuse_failures(&self, end: Time, findings: &mut Findings) {
        let mut excused = Findings::default();
        self.demand_successes(end, &mut excused);
        if !excused.violated.is_empty() {
            leave_unjudged(&[SERVED], "requests need not succeed in a hunt, or with `rate = 0`", findings);
        }
    }

    fn demand_successes(&self, end: Time, findings: &mut Findings) {
        if self.requests().all(Operation::is_final) {
            return findings.violation(SERVED.name, end, || {
                "no client has sent a request: raise the rate or the duration".into()
            });
        }
        let mut ordinary = self.requests().filter(|operation| !operation.is_final());
        if !ordinary.clone().any(|operation| operation.is_served(self.workload()))
            && let Some(first) = ordinary.next()
        {
            return violate(SERVED, end, "no request has succeeded. The first", &[first], findings);
        }
        // For each kind, its first operation, as long as none has succeeded.
        let mut unserved: OrderedMap<&str, Option<&Operation>> = OrderedMap::new();
        // `check_ending` judges the failures of the final requests to servers.
        let is_judged_apart =
            |it: &Operation| self.has_servers && it.is_final() && !it.is_served(self.workload());
        let counts = |it: &&Operation| !it.is_excused && it.end.is_some() && !is_judged_apart(it);
        for operation in self.operations.iter().filter(counts) {
            let first = unserved.entry(operation.kind()).or_insert(Some(operation));
            *first = first.filter(|_| !operation.is_served(self.workload()));
        }
        let left_out = self.left_out_kinds();
        for first in unserved.into_values().flatten().filter(|first| !left_out.contains(first.kind())) {
            violate(
                SERVED,
                end,
                &format!("no `{}` has succeeded. The first", first.kind()),
                &[first],
                findings,
            );
        }
    }

    /// # Errors
    /// Why there is no verdict.
    fn check_history(&self, end: Time, findings: &mut Findings) -> Result<(), String> {
        let checks = of_workload(self.workload());
        // Registers and lists are judged at each read, so their verdict needs no final one.
        let needs_final_read = self.workload().has_final_reads();
        let mut final_reads =
            self.requests().filter(|it| needs_final_read && it.is_final() && OBSERVING.contains(&it.kind()));
        // The final requests to servers may fail before they come to a read.
        let lacks_final_read = needs_final_read
            && (self.has_servers || final_reads.clone().next().is_some())
            && !final_reads.clone().any(Operation::is_ok);
        if let Some(first) = final_reads.next().filter(|_| lacks_final_read && !self.has_servers) {
            violate(SERVED, end, "no final read has succeeded. The first", &[first], findings);
        }
        if !self.requests().any(Operation::is_ok) {
            leave_unjudged(checks, "no request has succeeded", findings);
            return Ok(());
        }
        let observes = |operation: &Operation| {
            OBSERVING.contains(&operation.kind()) && operation.is_served(self.workload())
        };
        if self.has_servers && !self.requests().any(observes) {
            leave_unjudged(checks, "no request has read anything", findings);
            return Ok(());
        }
        let (object, check) = match self.workload() {
            Workload::Echo | Workload::UniqueIds => return Ok(()),
            Workload::LinKv => return registers::check(self, findings),
            Workload::Broadcast | Workload::GSet => (Some(Object::Set), NOTHING_LOST),
            Workload::GCounter | Workload::PnCounter => (Some(Object::Counter), RIGHT_SUM),
            Workload::Kafka => (Some(Object::Log), LOGS_AGREE),
            Workload::TxnListAppend => (None, ISOLATION),
            Workload::TxnRwRegister => (Some(Object::Registers), ISOLATION),
        };
        // The last probe of servers adds an element that no read can have. Its stable latency would count as censored.
        let last_read = self.requests().filter(|it| it.kind() == "read").filter_map(|it| it.end).max();
        let is_unread_probe = |it: &Operation| {
            self.has_servers && object == Some(Object::Set) && it.is_final() && Some(it.call) > last_read
        };
        let history = self.requests().filter(|operation| !is_unread_probe(operation));
        let judged = match events::judge(history, object, self.spec.isolation) {
            Ok(Some(judged)) => judged,
            Ok(None) => {
                leave_unjudged(checks, "no request has read or written anything", findings);
                return Ok(());
            }
            Err(events::Malformed { operation, why }) => {
                let at = operation.end.map_or(end, |end| end.time);
                violate(
                    WELL_FORMED,
                    at,
                    &format!("a reply is malformed, because {why}"),
                    &[operation],
                    findings,
                );
                cut_off(checks, WELL_FORMED, findings);
                return Ok(());
            }
        };
        for latency in judged.stable_latencies.into_iter().map(Duration::as_millis_f64) {
            findings.sample(STABLE_LATENCY, latency);
        }
        for latency in judged.censored_latencies.into_iter().map(Duration::as_millis_f64) {
            findings.unfinished(STABLE_LATENCY, latency);
        }
        match judged.verdict {
            // Earlier reads may be stale, so they prove no loss.
            _ if lacks_final_read => leave_unjudged(checks, "no final read has succeeded", findings),
            Verdict::Linearizable => self.check_final_polls(end, findings)?,
            // Sets and logs need no search, so they are undecided only if their operations tell too little.
            Verdict::Undecided { why } if matches!(object, Some(Object::Set | Object::Log)) => {
                self.check_final_polls(end, findings)?;
                leave_unjudged(checks, &why, findings);
            }
            Verdict::Undecided { why } => return Err(format!("{why}. {SHORTEN}")),
            Verdict::Violation(violation) => self.report_anomaly(object, check, violation, findings),
        }
        Ok(())
    }

    /// Gives the first anomaly of a history to its checks. `main` is the check for Maelstrom's own verdict.
    fn report_anomaly(
        &self,
        object: Option<Object>,
        main: Check,
        mut violation: Violation,
        findings: &mut Findings,
    ) {
        let checks = of_workload(self.workload());
        let anomaly = violation.anomaly().unwrap_or_default().to_owned();
        // The name of the check says as much as these.
        if matches!(anomaly.as_str(), "lost" | "missing" | "wrong-sum") {
            violation.why = violation.why[anomaly.len() + ": ".len()..].into();
        }
        let mut report = |check, maelstrom| self.report(check, &violation, maelstrom, findings);
        match (object, anomaly.as_str()) {
            // Lost elements are looked for first, so `nothing-lost` has held.
            (Some(Object::Set), "unexpected" | "missing") => report(FINAL_READS, Maelstrom::Accepts),
            (Some(Object::Log), "unseen") => {
                report(main, Maelstrom::Refuses);
                report(FINAL_READS, Maelstrom::Refuses);
            }
            // Cycles are looked for last, so they cut nothing off.
            (Some(Object::Registers), "G0") if self.spec.isolation == Isolation::ReadUncommitted => {
                report(NO_WRITE_CYCLES, Maelstrom::Accepts);
            }
            // On registers, such a cycle is also one of reads, which Maelstrom does find.
            (Some(Object::Registers), "G0") => {
                report(NO_WRITE_CYCLES, Maelstrom::Refuses);
                report(main, Maelstrom::Refuses);
            }
            (Some(Object::Registers), "unexpected") => {
                report(WRITTEN_VALUES, Maelstrom::Accepts);
                if self.names_isolation_alone {
                    report(main, Maelstrom::Accepts);
                }
                cut_off(checks, WRITTEN_VALUES, findings);
            }
            _ => {
                report(main, Maelstrom::Refuses);
                cut_off(checks, main, findings);
            }
        }
    }

    /// Nobody knows whether a log has lost its last messages, unless some poll has reached its end.
    fn check_final_polls(&self, end: Time, findings: &mut Findings) -> Result<(), String> {
        if !self.has_unread_logs {
            return Ok(());
        }
        if !self.has_servers {
            let polls = self.requests().filter(|operation| operation.is_final());
            let Some(last) = polls.clone().last().filter(|_| polls.clone().all(|poll| poll.end.is_some()))
            else {
                return Err("the final polls have not reached the end of each log. Raise `run.heal`".into());
            };
            violate(
                SERVED,
                end,
                "the final polls have failed before the end of a log. The last",
                &[last],
                findings,
            );
        }
        leave_unjudged(
            of_workload(self.workload()),
            "the final polls have failed before the end of a log",
            findings,
        );
        Ok(())
    }

    /// Notes the violation of a history, with the commands of its operations.
    fn report(&self, check: Check, violation: &Violation, maelstrom: Maelstrom, findings: &mut Findings) {
        let is_shown = |operation: &&Operation| {
            let (client, call) = (operation.client(), format!("{}s", operation.call.time));
            violation.operations.iter().any(|shown| shown.client == client && shown.call == call)
        };
        let shown: Vec<&Operation> = self.requests().filter(is_shown).collect();
        let at = shown
            .iter()
            .map(|operation| operation.end.unwrap_or(operation.call).time)
            .max()
            .unwrap_or_default();
        findings.violation(check.name, at, || match maelstrom {
            Maelstrom::Accepts if !self.has_servers => {
                format!("{}. Maelstrom accepts this", violation.line())
            }
            _ => violation.line(),
        });
        note_anomaly(check.name, violation);
        findings.evidence.insert(check.name, shown.iter().map(|operation| operation.id.command()).collect());
    }
}
