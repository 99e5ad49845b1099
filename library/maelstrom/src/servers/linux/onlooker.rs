//! Follows the roles of the nodes, for the timeline, the metrics and the checks.

use std::collections::BTreeSet;
use std::hash::Hasher;
use std::sync::Arc;

use seedbed_contract::ready::ONE_LEADER_PER_TERM;
use seedbed_contract::{
    Check, Duration, Findings, Metric, NodeId, Observation, Protocol, RunEvent, Time, View, unknown_condition,
};
use seedbed_library::library::Reply;
use seedbed_library::opaque::{Notice, Onlooker, Opaque};
use seedbed_runner::common::program_event::BETWEEN_CHANGES;
pub(super) use seedbed_runner::common::program_event::{EXITED, STARTED};
use seedbed_runner::common::remarks::warn_of_omission;
use seedbed_runner::common::run_context::warn;
use seedbed_runner::registry::servers::{self, READY_METRIC};
use seedbed_runner::workload::maelstrom::is_definite;

use super::cluster::{Cluster, LEADER};
use super::elections::CANDIDATE;
use super::http::{SERVED, Successes};
use super::meters::Meters;
use super::node::ServerNode;
use super::{detours, machines};

pub(super) const NEVER_PRINTED: Check =
    Check { name: servers::NEVER_PRINTED, about: "no program prints a pattern of `never`" };
pub(super) const SCRIPTS_PASS: Check =
    Check { name: servers::SCRIPTS_PASS, about: "each script exits with 0" };
pub(super) const ONE_LEADER: Check =
    Check { name: "one-leader", about: "exactly one node that is up has the role `leader`" };

const FIRST_LEADER: &str = "first_leader_ms";
const LEADERLESS: &str = "leaderless_ms";
const LEADER_CHANGES: &str = "leader_changes";
const LEADERS: &str = "leaders";
const FOLLOWER: &str = "follower";
/// The states of the timeline besides the roles.
const DOWN: &str = "down";
const WITHOUT_ROLE: &str = "up";
/// Minimum time that a client must have had before its silence ends a run.
const SILENCE_MIN: Duration = Duration::from_secs(1);

pub(super) const METRICS: [Metric; 5] = [
    Metric::number(
        READY_METRIC,
        "ms",
        "time until the first answer to a client, or without one the first leader",
    ),
    Metric::number(FIRST_LEADER, "ms", "time until the first node takes the role `leader`"),
    Metric::samples(LEADERLESS, "ms", "each time without a leader, after the first one"),
    Metric::total(LEADER_CHANGES, "", "how often a node became leader, not counting the first time"),
    Metric::series(LEADERS, "", "nodes that have the role `leader`"),
];

#[derive(Clone)]
pub(super) struct Watcher {
    cluster: Arc<Cluster>,
    nodes: Vec<Watched>,
    /// Only with an HTTP load.
    successes: Option<Successes>,
    meters: Meters,
    /// The roles that some node has taken.
    seen: BTreeSet<&'static str>,
    is_ready: bool,
    /// How often a program with `never` has started.
    starts_with_never: u64,
    has_unknown_outcomes: bool,
    leaders: usize,
    /// When the last leader has gone, while there is none.
    leaderless_since: Option<Time>,
    /// Whether two nodes have had the role `leader` at once.
    has_seen_rivals: bool,
}

#[derive(Clone, Copy)]
struct Watched {
    /// Its role, [`DOWN`] or [`WITHOUT_ROLE`].
    state: &'static str,
    since: Time,
    started: Time,
    has_answered_init: bool,
    has_exited: bool,
}

impl Watcher {
    pub(super) fn new(cluster: Arc<Cluster>) -> Self {
        let node = Watched {
            state: DOWN,
            since: Time::ZERO,
            started: Time::ZERO,
            has_answered_init: false,
            has_exited: false,
        };
        let last_start = cluster.nodes().map(|node| cluster.server(node).start).max().unwrap_or_default();
        Self {
            successes: cluster.has_http_clients().then(|| Successes::new(last_start)),
            nodes: cluster.nodes().map(|_| node).collect(),
            meters: Meters::new(cluster.clone()),
            cluster,
            seen: BTreeSet::new(),
            is_ready: false,
            starts_with_never: 0,
            has_unknown_outcomes: false,
            leaders: 0,
            leaderless_since: None,
            has_seen_rivals: false,
        }
    }

    fn node(&mut self, node: NodeId) -> &mut Watched {
        &mut self.nodes[node.0 as usize]
    }

    fn enter(&mut self, node: NodeId, state: &'static str, now: Time, findings: &mut Findings) {
        let watched = self.node(node);
        if watched.state == state {
            return;
        }
        findings.span(node, watched.state, watched.since, now);
        watched.state = state;
        watched.since = now;
        let leaders = self.nodes.iter().filter(|node| node.state == LEADER).count();
        if std::mem::replace(&mut self.leaders, leaders) == leaders {
            return;
        }
        findings.series(LEADERS, now, leaders as f64);
        self.has_seen_rivals |= leaders > 1;
        if let Some(since) = std::mem::replace(&mut self.leaderless_since, (leaders == 0).then_some(now)) {
            findings.sample(LEADERLESS, milliseconds(now.since(since)));
        }
    }

    fn take_role(&mut self, node: NodeId, role: &'static str, now: Time, findings: &mut Findings) {
        let is_first = self.seen.insert(role);
        if role == LEADER {
            findings.add(LEADER_CHANGES, if is_first { 0.0 } else { 1.0 });
            if is_first {
                findings.number(FIRST_LEADER, milliseconds(now.since(Time::ZERO)));
            }
        }
        let has_requests = self.successes.is_some()
            || self.cluster.nodes().any(|node| self.cluster.server(node).takes_requests);
        if !has_requests && (role == LEADER || !self.cluster.has_leaders()) {
            self.become_ready(now, findings);
        }
        self.enter(node, role, now, findings);
    }

    fn become_ready(&mut self, now: Time, findings: &mut Findings) {
        if !std::mem::replace(&mut self.is_ready, true) {
            findings.number(READY_METRIC, milliseconds(now.since(Time::ZERO)));
        }
    }

    fn end(&mut self, view: &dyn View<Opaque>, findings: &mut Findings) {
        let now = view.now();
        let whole_run = milliseconds(now.since(Time::ZERO));
        for (node, watched) in self.cluster.nodes().zip(&self.nodes) {
            findings.span(node, watched.state, watched.since, now);
            let server = self.cluster.server(node);
            let instance =
                view.state(node).and_then(|state| state.instance()?.as_any()?.downcast_ref::<ServerNode>());
            let Some(instance) = instance.filter(|_| server.takes_requests) else { continue };
            let has_had_time =
                now.since(watched.started) >= server.start + SILENCE_MIN && view.faults().is_empty();
            if !watched.has_answered_init && has_had_time {
                instance.miss_init();
            }
            if !self.is_ready && self.has_unknown_outcomes {
                let text = format!(
                    "no request has succeeded. The last output of {}: {}",
                    server.name,
                    instance.last_line()
                );
                warn_of_omission(findings, text);
            }
        }
        if let Some(since) = self.leaderless_since {
            findings.unfinished(LEADERLESS, milliseconds(now.since(since)));
        }
        if self.cluster.has_leaders() && !self.seen.contains(LEADER) {
            findings.unfinished(FIRST_LEADER, whole_run);
        }
        let can_be_ready = !self.cluster.roles.is_empty()
            || self.successes.is_some()
            || self.nodes.iter().any(|node| node.has_answered_init);
        if can_be_ready && !self.is_ready {
            findings.unfinished(READY_METRIC, whole_run);
        }
        if let Some(network) = machines::network() {
            detours::warnings(&network, &self.cluster).into_iter().for_each(warn);
        }
        for role in self.unseen_roles() {
            warn_of_omission(findings, format!("no line of output matches a pattern of the role `{role}`"));
        }
    }

    fn unseen_roles(&self) -> impl Iterator<Item = &'static str> {
        self.cluster.roles.iter().copied().filter(|role| !self.seen.contains(role))
    }

    /// A wrong pattern for another role would leave a deposed leader in its role.
    fn doubt_about_leaders(&self) -> Option<String> {
        // No pattern can hide a leader once that of `leader` is known to match. A leader steps down to a follower, and not to
        // a candidate.
        let is_leaderless = self.leaders == 0 && self.seen.contains(LEADER);
        let is_harmless = |role: &str| is_leaderless || (role == CANDIDATE && self.seen.contains(FOLLOWER));
        let unseen = self.unseen_roles().find(|role| !is_harmless(role)).map(never_matched);
        let is_endless = self.has_seen_rivals && self.cluster.roles == [LEADER];
        unseen.or_else(|| {
            is_endless.then(|| "no pattern shows that a leader steps down: add one for `follower`".into())
        })
    }
}

fn never_matched(role: &str) -> String {
    format!("no pattern of the role `{role}` has matched")
}

fn milliseconds(duration: Duration) -> f64 {
    duration.as_nanos() as f64 / Duration::from_millis(1).as_nanos() as f64
}

impl Onlooker for Watcher {
    fn observe(&mut self, what: &Observation<'_, Opaque>, view: &dyn View<Opaque>, findings: &mut Findings) {
        self.meters.observe(what, view, findings);
        if let Some(successes) = &mut self.successes {
            successes.observe(what, view, findings);
        }
        let now = view.now();
        match *what {
            Observation::Up { node, .. } => {
                self.node(node).started = now;
                self.node(node).has_exited = false;
                self.enter(node, WITHOUT_ROLE, now, findings);
            }
            Observation::Down { node } => self.enter(node, DOWN, now, findings),
            Observation::Notice { node, notice: Notice::Initialised } => {
                self.node(node).has_answered_init = true
            }
            Observation::Notice { node, notice: Notice::Event { name, .. } } if name.as_str() == STARTED => {
                self.starts_with_never += u64::from(!self.cluster.server(node).never.is_empty());
            }
            Observation::Notice { node, notice: Notice::Event { name, .. } } if name.as_str() == EXITED => {
                self.node(node).has_exited = true;
                self.enter(node, WITHOUT_ROLE, now, findings);
            }
            Observation::Notice { node, notice: Notice::Event { name, .. } }
                if name.as_str() != BETWEEN_CHANGES =>
            {
                self.take_role(node, name.as_str(), now, findings);
            }
            Observation::Reply { reply: Reply::Data(data), .. }
                if !self.is_ready && data.value()["type"] != "topology_ok" =>
            {
                self.become_ready(now, findings);
            }
            Observation::Reply { reply: Reply::Error(error), .. } => {
                self.has_unknown_outcomes |= !error.value()["code"].as_i64().is_some_and(is_definite);
            }
            Observation::End => self.end(view, findings),
            _ => {}
        }
    }

    fn on_event(&mut self, event: RunEvent<'_, Opaque>, view: &dyn View<Opaque>, findings: &mut Findings) {
        self.meters.on_event(event, view, findings);
    }

    fn holds(&self, condition: &str, view: &dyn View<Opaque>) -> bool {
        if condition != ONE_LEADER.name {
            unknown_condition(condition);
        }
        self.cluster
            .nodes()
            .filter_map(|node| view.state(node))
            .filter(|state| state.role() == LEADER)
            .count()
            == 1
    }

    fn not_judged(&self, check: &str, _: &dyn View<Opaque>) -> Option<String> {
        if check == ONE_LEADER.name {
            self.doubt_about_leaders()
        } else if check == ONE_LEADER_PER_TERM.name {
            (!self.seen.contains(LEADER)).then(|| never_matched(LEADER))
        } else if check == SERVED.name {
            self.successes.as_ref()?.doubt()
        } else if check == NEVER_PRINTED.name {
            (self.starts_with_never == 0).then(|| "no program with `never` has started".into())
        } else if check == SCRIPTS_PASS.name {
            let servers = self.cluster.nodes().map(|node| self.cluster.server(node));
            let (script, _) =
                servers.zip(&self.nodes).find(|(server, watched)| server.is_script && !watched.has_exited)?;
            Some(format!("the script of {} has not ended", script.name))
        } else {
            None
        }
    }

    fn cases(&self, check: &str) -> Option<u64> {
        if check == SERVED.name {
            self.successes.as_ref().map(Successes::cases)
        } else if check == NEVER_PRINTED.name {
            Some(self.starts_with_never)
        } else if check == SCRIPTS_PASS.name {
            Some(self.cluster.nodes().filter(|node| self.cluster.server(*node).is_script).count() as u64)
        } else {
            // It is false until a node leads, so each run can violate it.
            (check == ONE_LEADER.name).then_some(1)
        }
    }

    fn memory(&self, _: &mut dyn Hasher) {}

    fn copy(&self) -> Box<dyn Onlooker> {
        Box::new(self.clone())
    }
}
