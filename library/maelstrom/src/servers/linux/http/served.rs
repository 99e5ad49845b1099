//! The check `served` for the HTTP load. Figures of a run in which requests never succeed say nothing of the servers.

use std::collections::BTreeMap;

use seedbed_contract::{Check, CommandId, Duration, Findings, NodeId, Observation, Time, View};
use seedbed_library::library::{Command, Reply};
use seedbed_library::opaque::Opaque;

use super::request::Request;

pub(crate) const SERVED: Check =
    Check { name: "served", about: "each kind of request succeeds, and does so again after the last fault" };

/// How long servers may take after their start, and after a fault, before failures count against them.
const START_TIME: Duration = Duration::from_secs(1);
const RECOVERY_TIME: Duration = Duration::from_secs(5);
/// After a fault, a single request may fail on a connection from before it.
const FAILURES_AFTER_FAULT_MIN: u64 = 3;

/// Follows the requests and the faults of a run.
#[derive(Clone, Debug)]
pub(crate) struct Successes {
    /// By the method and the path with its placeholders.
    kinds: BTreeMap<String, Kind>,
    open: BTreeMap<CommandId, Open>,
    /// When a fault was last seen to hold, or to end.
    last_fault: Option<Time>,
    is_faulty: bool,
    /// The first change of links since there was no fault.
    links_fault_since: Option<Time>,
    /// Requests from this time on must succeed, unless a fault follows.
    due_from: Time,
}

#[derive(Clone, Debug)]
struct Open {
    kind: String,
    sent: Time,
}

#[derive(Clone, Debug, Default)]
struct Kind {
    last_sent: Option<Time>,
    /// When its latest successful request was sent.
    last_success: Option<Time>,
    /// The failed requests that were sent from `due_from` on.
    late_failures: u64,
    last_failure: Option<Failure>,
}

#[derive(Clone, Debug)]
struct Failure {
    id: CommandId,
    reason: String,
}

impl Successes {
    /// `last_start` is when the last server starts.
    pub(crate) fn new(last_start: Duration) -> Self {
        Self {
            kinds: BTreeMap::new(),
            open: BTreeMap::new(),
            last_fault: None,
            is_faulty: false,
            links_fault_since: None,
            due_from: Time::ZERO + last_start + START_TIME,
        }
    }

    pub(crate) fn observe(
        &mut self,
        what: &Observation<'_, Opaque>,
        view: &dyn View<Opaque>,
        findings: &mut Findings,
    ) {
        let now = view.now();
        match *what {
            Observation::Command { id, command, .. } => {
                self.look_for_faults(view);
                self.begin(id, command, now);
            }
            Observation::Reply { id, reply, .. } => self.conclude(id, reply),
            Observation::Links => {
                // TCP doubles its timeout during a partition. So afterwards, a connection can stall for as long again.
                let lasted = now.since(*self.links_fault_since.get_or_insert(now));
                self.due_from = self.due_from.max(now + lasted);
                self.is_faulty = true;
                self.look_for_faults(view);
            }
            Observation::Down { .. } => self.is_faulty = true,
            Observation::Up { .. } | Observation::Healed if self.is_faulty => self.look_for_faults(view),
            Observation::End => {
                self.look_for_faults(view);
                self.judge(now, findings);
            }
            _ => {}
        }
    }

    fn look_for_faults(&mut self, view: &dyn View<Opaque>) {
        let is_faulty =
            !view.faults().is_empty() || (0..view.nodes()).any(|node| view.is_left_down(NodeId(node)));
        if std::mem::replace(&mut self.is_faulty, is_faulty) || is_faulty {
            self.last_fault = Some(view.now());
            self.due_from = self.due_from.max(view.now() + RECOVERY_TIME);
            self.kinds.values_mut().for_each(|kind| kind.late_failures = 0);
        }
        self.links_fault_since.take_if(|_| !is_faulty);
    }

    fn begin(&mut self, id: CommandId, command: &Command, now: Time) {
        let Ok((request, url)) = Request::of(command) else { return };
        let kind = format!("{} {}", request.method, request.route.unwrap_or(url.target).escape_debug());
        self.kinds.entry(kind.clone()).or_default().last_sent = Some(now);
        self.open.insert(id, Open { kind, sent: now });
    }

    fn conclude(&mut self, id: CommandId, reply: &Reply) {
        let Some(Open { kind, sent }) = self.open.remove(&id) else { return };
        let kind = self.kinds.get_mut(&kind).expect("its request has begun");
        if let Reply::Error(reason) = reply {
            kind.late_failures += u64::from(sent >= self.due_from);
            kind.last_failure =
                Some(Failure { id, reason: reason.value().as_str().unwrap_or_default().into() });
        } else {
            kind.last_success = kind.last_success.max(Some(sent));
        }
    }

    /// Whether it has succeeded since the last fault.
    fn is_served(&self, kind: &Kind) -> bool {
        kind.last_success > self.last_fault
    }

    fn judge(&self, end: Time, findings: &mut Findings) {
        let failures_min = if self.last_fault.is_some() { FAILURES_AFTER_FAULT_MIN } else { 1 };
        for (name, kind) in &self.kinds {
            let is_violated = !self.is_served(kind) && kind.late_failures >= failures_min;
            let Some(Failure { id, reason }) = kind.last_failure.as_ref().filter(|_| is_violated) else {
                continue;
            };
            let when = match self.last_fault.filter(|_| kind.last_success.is_some()) {
                Some(fault) => format!(" since the last fault has ended at {}", fault.since(Time::ZERO)),
                None => String::new(),
            };
            findings.violation(SERVED.name, end, || {
                format!("no `{name}` has succeeded{when}. The last one: {reason}")
            });
            findings.evidence.entry(SERVED.name).or_insert_with(|| vec![*id]);
        }
    }

    /// Why the run shows nothing of the check.
    pub(crate) fn doubt(&self) -> Option<String> {
        if let Some((name, kind)) = self.kinds.iter().find(|(_, kind)| kind.last_success.is_none()) {
            let last = kind.last_failure.as_ref().map_or("no response yet", |failure| &failure.reason);
            return Some(format!(
                "no `{name}` has succeeded, but the servers have had too little time without a fault. The last one: {last}"
            ));
        }
        let is_unserved = |kind: &Kind| !self.is_served(kind);
        // A workload that has stopped before the last fault has no say, but one that still fails has.
        let is_failing = |kind: &Kind| is_unserved(kind) && kind.last_sent > self.last_fault;
        match self.kinds.is_empty() {
            true => Some("no request was sent".into()),
            false => (self.kinds.values().all(is_unserved) || self.kinds.values().any(is_failing))
                .then(|| "the requests end too soon after the last fault: raise `run.heal`".into()),
        }
    }

    /// Many experiments end with their faults on purpose. If all kinds have succeeded before, that deserves no warning.
    pub(crate) fn cases(&self) -> u64 {
        let ends_in_fault = self.is_faulty && self.kinds.values().all(|kind| kind.last_success.is_some());
        if ends_in_fault { 0 } else { self.kinds.len() as u64 }
    }
}
