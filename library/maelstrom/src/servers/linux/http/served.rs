//! The check `served` for the HTTP load. Figures of a run in which requests never succeed say nothing of the servers.
//!
//! The check is violated if a method with its path never succeeds, never after the last fault, or no longer: its last requests,
//! at least three over 5 s, all fail. Failures count from 1 s after the start. After a fault, they count once the calm has lasted
//! as long as the fault (at most 120 s) and 5 s more, because TCP backs off. With less time, the check is not judged.
//!
//! If successes stop when latencies have reached half of `timeout`, that is overload, and a warning gives the time of the last
//! success instead. Other warnings name a host and port to which no request succeeds, or say that a quarter of the requests still
//! wait at the end.

use std::collections::BTreeMap;

use seedbed_contract::{Check, CommandId, Duration, Findings, NodeId, Observation, Time, View};
use seedbed_library::library::{Command, Reply};
use seedbed_library::opaque::Opaque;
use seedbed_runner::common::remarks::warn_of_results;

use super::request::Request;

pub(crate) const SERVED: Check = Check {
    name: "served",
    about: "each kind of request succeeds, also after the last fault and up to the end",
};

/// How long servers may take after their start, and after a fault, before failures count against them.
const START_TIME: Duration = Duration::from_secs(1);
const RECOVERY_TIME: Duration = Duration::from_secs(5);
/// The longest time between two retransmissions of TCP.
const BACKOFF_MAX: Duration = Duration::from_secs(120);
/// Single requests fail on sound servers, too: after a fault, for example, on a connection from before it.
const FAILURES_MIN: u64 = 3;
/// If one in N requests still waits at the end, the latencies of the others say little.
const WAITING_ONE_IN: u64 = 4;

/// Follows the requests and the faults of a run.
#[derive(Clone, Debug)]
pub(crate) struct Successes {
    /// By the method and the path with its placeholders.
    kinds: BTreeMap<String, Kind>,
    open: BTreeMap<CommandId, Open>,
    requests: u64,
    /// By the host and the port.
    servers: BTreeMap<String, Server>,
    outage: Option<Outage>,
    /// When a fault was last seen to begin.
    last_strike: Option<Time>,
    is_faulty: bool,
    /// When it has last looked for faults.
    looked_at: Time,
    /// Requests from this time on must succeed, unless a fault follows.
    due_from: Time,
}

/// The last stretch of time with faults. A fault that strikes during the recovery prolongs it.
#[derive(Clone, Copy, Debug)]
struct Outage {
    from: Time,
    /// When a fault was last seen to hold, or to end.
    until: Time,
}

impl Outage {
    /// TCP doubles its timeout while a peer is silent. So afterwards, a connection can stall for as long again.
    fn recovered_by(self) -> Time {
        self.until + self.until.since(self.from).min(BACKOFF_MAX) + RECOVERY_TIME
    }
}

#[derive(Clone, Debug)]
struct Open {
    kind: String,
    server: String,
    sent: Time,
    timeout: Option<Duration>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Server {
    has_succeeded: bool,
    /// The failed requests that were not sent before `due_from`.
    failures: u64,
}

#[derive(Clone, Debug, Default)]
struct Kind {
    last_sent: Option<Time>,
    /// When its latest successful request was sent.
    last_success: Option<Time>,
    /// When a request has last ended with a success.
    answered_at: Time,
    /// Whether that one has used up half of its timeout.
    was_slow: bool,
    /// The failed requests that were sent after that, and not before `due_from`.
    late_failures: Streak,
    last_failure: Option<Failure>,
}

/// Some requests, by the times at which they were sent.
#[derive(Clone, Copy, Debug, Default)]
struct Streak {
    count: u64,
    first: Time,
    last: Time,
}

impl Streak {
    fn with(self, sent: Time) -> Self {
        let first = if self.count == 0 { sent } else { self.first.min(sent) };
        Self { count: self.count + 1, first, last: self.last.max(sent) }
    }

    fn is_long(self) -> bool {
        self.count >= FAILURES_MIN && self.last.since(self.first) >= RECOVERY_TIME
    }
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
            requests: 0,
            servers: BTreeMap::new(),
            outage: None,
            last_strike: None,
            is_faulty: false,
            looked_at: Time::ZERO,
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
            Observation::Reply { id, reply, .. } => {
                self.look_for_faults(view);
                self.conclude(id, reply, now);
            }
            Observation::Links => {
                self.note_fault(now, now);
                self.look_for_faults(view);
                if self.is_faulty {
                    self.last_strike = Some(now);
                }
            }
            Observation::Down { .. } => {
                self.note_fault(now, now);
                self.last_strike = Some(now);
            }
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
        if is_faulty && !self.is_faulty {
            self.last_strike = Some(view.now());
        }
        if self.is_faulty || is_faulty {
            // A pause or a stalled disk begins without an observation, at some time since the last look.
            self.note_fault(self.looked_at, view.now());
        }
        self.is_faulty = is_faulty;
        self.looked_at = view.now();
    }

    fn note_fault(&mut self, from: Time, until: Time) {
        let prolonged = self.outage.filter(|last| self.is_faulty || from <= last.recovered_by());
        let outage = Outage { from: prolonged.map_or(from, |last| last.from), until };
        self.outage = Some(outage);
        self.is_faulty = true;
        self.due_from = self.due_from.max(outage.recovered_by());
        // A fault does not excuse servers that had stopped before it.
        for kind in self.kinds.values_mut().filter(|kind| !kind.late_failures.is_long()) {
            kind.late_failures = Streak::default();
        }
    }

    fn last_fault(&self) -> Option<Time> {
        self.outage.map(|outage| outage.until)
    }

    fn begin(&mut self, id: CommandId, command: &Command, now: Time) {
        let Ok((request, url)) = Request::of(command) else { return };
        let timeout = request.timeout_ms.map(|timeout| Duration::from_millis(timeout.into()));
        let server = url.authority();
        self.requests += 1;
        let kind = format!("{} {}", request.method, request.route.unwrap_or(url.target).escape_debug());
        self.kinds.entry(kind.clone()).or_default().last_sent = Some(now);
        self.open.insert(id, Open { kind, server, sent: now, timeout });
    }

    fn conclude(&mut self, id: CommandId, reply: &Reply, now: Time) {
        let Some(Open { kind, server, sent, timeout }) = self.open.remove(&id) else { return };
        let server = self.servers.entry(server).or_default();
        let kind = self.kinds.get_mut(&kind).expect("its request has begun");
        if let Reply::Error(reason) = reply {
            server.failures += u64::from(sent >= self.due_from);
            if sent >= self.due_from.max(kind.answered_at) {
                kind.late_failures = kind.late_failures.with(sent);
            }
            kind.last_failure =
                Some(Failure { id, reason: reason.value().as_str().unwrap_or_default().into() });
        } else {
            server.has_succeeded = true;
            kind.last_success = kind.last_success.max(Some(sent));
            kind.answered_at = now;
            kind.was_slow = timeout.is_some_and(|timeout| now.since(sent) * 2 >= timeout);
            kind.late_failures = Streak::default();
        }
    }

    /// Whether it has succeeded since the last fault.
    fn is_served(&self, kind: &Kind) -> bool {
        kind.last_success > self.last_fault()
    }

    /// Under overload, latencies grow until they reach the timeout. Servers that get stuck answer fast up to the last request.
    fn seems_overloaded(&self) -> bool {
        self.kinds.values().any(|kind| kind.was_slow)
    }

    /// For a violation, the words that say since when a kind has no success.
    fn violated_since(&self, kind: &Kind) -> Option<String> {
        let has_failures = kind.late_failures.count >= if self.outage.is_some() { FAILURES_MIN } else { 1 };
        match self.last_fault() {
            _ if kind.last_success.is_none() => has_failures.then(String::new),
            Some(fault) if !self.is_served(kind) && kind.late_failures.first > fault => has_failures
                .then(|| format!(" since the last fault has ended at {}", fault.since(Time::ZERO))),
            _ => (kind.late_failures.is_long() && !self.seems_overloaded())
                .then(|| format!(" since {}", kind.answered_at.since(Time::ZERO))),
        }
    }

    /// Whether the last requests of a kind that has once succeeded all fail, or still wait.
    fn has_stalled(&self, name: &str, kind: &Kind) -> bool {
        let from = self.due_from.max(kind.answered_at);
        let waiting = self.open.values().filter(|open| open.kind == name && open.sent >= from);
        kind.last_success.is_some()
            && waiting.fold(kind.late_failures, |streak, open| streak.with(open.sent)).is_long()
    }

    fn judge(&self, end: Time, findings: &mut Findings) {
        for (name, kind) in &self.kinds {
            if let Some((since, Failure { id, reason })) =
                self.violated_since(kind).zip(kind.last_failure.as_ref())
            {
                findings.violation(SERVED.name, end, || {
                    format!("no `{name}` has succeeded{since}. The last one: {reason}")
                });
                findings.evidence.entry(SERVED.name).or_insert_with(|| vec![*id]);
            }
        }
        self.warn_of_figures(findings);
    }

    fn warn_of_figures(&self, findings: &mut Findings) {
        // If no server has answered, the check says so.
        if self.servers.values().any(|server| server.has_succeeded) {
            let silent =
                self.servers.iter().filter(|(_, it)| !it.has_succeeded && it.failures >= FAILURES_MIN);
            for (name, _) in silent {
                warn_of_results(findings, format!("no request to {name} succeeds, although others do"));
            }
        }
        let waiting = self.open.len() as u64;
        if waiting > FAILURES_MIN && waiting * WAITING_ONE_IN >= self.requests {
            let text = "a quarter of the requests or more still wait at the end. If a queue grows, they are the slowest, so \
                        the latency is unknown: set `workload.stop` well before the end of the run";
            findings.withhold("latency_ms");
            warn_of_results(findings, text.into());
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
        if self.kinds.is_empty() {
            return Some("no request was sent".into());
        }
        if let Some((name, kind)) = self.kinds.iter().find(|(name, kind)| self.has_stalled(name, kind)) {
            // In whole seconds, so that the runs of an experiment share the reason.
            let seconds = kind.answered_at.0.div_ceil(Duration::from_secs(1).as_nanos());
            return Some(format!(
                "no `{name}` succeeds after {seconds}s: the later ones fail, or still wait at the end. The servers are overloaded or stuck"
            ));
        }
        // Replicas may serve right through a fault. A workload that has stopped before it has no say, unless all have.
        let is_unserved = |kind: &Kind| kind.last_success <= self.last_strike;
        let is_failing = |kind: &Kind| is_unserved(kind) && kind.last_sent > self.last_strike;
        let why = match self.is_faulty {
            true => "requests have not succeeded since a fault that lasts until the end",
            false => "the requests end too soon after the last fault: raise `run.heal`",
        };
        (self.kinds.values().all(is_unserved) || self.kinds.values().any(is_failing)).then(|| why.into())
    }

    pub(crate) fn cases(&self) -> u64 {
        self.kinds.len() as u64
    }
}
