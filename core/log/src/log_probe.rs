//! Checks the safety properties of Raft for a log inside another protocol.

use seedbed_contract::{Findings, Machine, NodeCpu, NodeId, Observation, Time, View};
use seedbed_core_elections as election;

use super::case_counts::CaseCounts;
use super::conditions::{self, CachedConditions};
use super::embedding::EmbedsLog;
use super::group::Group;
use super::messages::Notice;
use super::probe::GroupProbe;

/// Watches the [`Embedded`](super::Embedded) log of a protocol, as a part of that protocol's probe.
///
/// The protocol declares [`PROMISES`](super::PROMISES) among its checks and [`CONDITIONS`](super::CONDITIONS) among its
/// conditions. Its probe passes on every observation, every condition that it does not know, `cases` and `not_judged`. The
/// metrics of the log are left out, because the protocol has its own. So it needs no `RunEvent`.
///
/// A [volatile](super::Config::volatile) log is not judged: it has neither a second replica nor a disk.
#[derive(Clone, Debug)]
pub struct LogProbe<M: Machine> {
    /// The checks of the log, or `None` until the first node with a durable log is seen.
    watched: Option<WatchedLog<M>>,
    conditions: CachedConditions,
}

#[derive(Clone, Debug)]
struct WatchedLog<M: Machine> {
    probe: GroupProbe<M>,
    /// The number of nodes that have a log, from node 0 on.
    hosts: u32,
    /// For each node with a log, the highest index that its answers have named since its start.
    answered: Vec<u64>,
    /// For each node with a log, the term in which the probe knows it to lead.
    leading: Vec<Option<u64>>,
    /// The findings of the inner probe. Its metrics are not passed on.
    findings: Findings,
}

impl<M: Machine> Default for LogProbe<M> {
    fn default() -> Self {
        Self { watched: None, conditions: CachedConditions::default() }
    }
}

impl<M: Machine> LogProbe<M> {
    /// Checks one event of the protocol: see [`Probe::observe`](seedbed_contract::Probe::observe).
    pub fn observe<P: EmbedsLog<Machine = M>>(
        &mut self,
        what: &Observation<'_, P>,
        view: &dyn View<P>,
        findings: &mut Findings,
    ) {
        if self.watched.is_none() {
            self.watched = acting_node(what).and_then(|node| WatchedLog::try_new(node, view));
        }
        if let Some(watched) = &mut self.watched {
            watched.observe(what, view);
            watched.forward_findings(findings);
        }
    }

    /// The reason why a check of the log could not be judged: see [`Probe::not_judged`](seedbed_contract::Probe::not_judged).
    #[must_use]
    pub fn not_judged(&self, check: &str) -> Option<String> {
        match &self.watched {
            Some(watched) => watched.probe.why_not_judged(check),
            None => super::PROMISES
                .iter()
                .any(|own| own.name == check)
                .then(|| "no node has kept a log on disk".into()),
        }
    }

    /// How often a check could have failed, or `None` if the log lacks it: see [`Probe::cases`](seedbed_contract::Probe::cases).
    #[must_use]
    pub fn cases(&self, check: &str) -> Option<u64> {
        match &self.watched {
            Some(watched) => watched.probe.log_case_count(check),
            None => CaseCounts::default().count_of(check),
        }
    }

    /// Whether a condition of the log holds or is waived: see [`Probe::holds`](seedbed_contract::Probe::holds).
    #[must_use]
    pub fn holds<P: EmbedsLog<Machine = M>>(&self, condition: &str, view: &dyn View<P>) -> bool {
        self.watched.as_ref().is_some_and(|watched| watched.probe.is_waived(condition))
            || conditions::is_met(condition, &LogView { view, hosts: view.nodes() })
    }

    /// Evaluates a condition with a cache of the last verdict: see [`Probe::holds_again`](seedbed_contract::Probe::holds_again).
    pub fn holds_again<P: EmbedsLog<Machine = M>>(
        &mut self,
        condition: &str,
        stepped: Option<&[NodeId]>,
        view: &dyn View<P>,
    ) -> bool {
        let scan = |hosts| conditions::evaluate_with_blockers(condition, &LogView { view, hosts });
        self.conditions.holds(condition, stepped, &LogView { view, hosts: view.nodes() }, scan)
            || self.watched.as_ref().is_some_and(|watched| watched.probe.is_waived(condition))
    }
}

impl<M: Machine> WatchedLog<M> {
    /// Creates the checks for the log of this node, unless it has none or a volatile one.
    fn try_new<P: EmbedsLog<Machine = M>>(node: NodeId, view: &dyn View<P>) -> Option<Self> {
        let config = &view.state(node)?.embedded_log()?.group().config;
        if config.is_volatile {
            return None;
        }
        let hosts = match config.hosts.ids().len() {
            _ if config.is_on_all_nodes => view.nodes(),
            0 => view.nodes(),
            hosts => hosts as u32,
        };
        Some(Self {
            probe: GroupProbe::for_nodes(config, hosts),
            hosts,
            answered: vec![0; hosts as usize],
            leading: vec![None; hosts as usize],
            findings: Findings::default(),
        })
    }

    fn observe<P: EmbedsLog<Machine = M>>(&mut self, what: &Observation<'_, P>, view: &dyn View<P>) {
        let node = acting_node(what);
        if node.is_some_and(|node| node.0 >= self.hosts) {
            return;
        }
        let logs = LogView { view, hosts: self.hosts };
        if let Some(node) = node {
            self.announce_leader(node, &logs);
        }
        match as_log_event(what) {
            Some(Observation::Notice {
                node,
                notice: Notice::Election(election::Notice::Leading { term }),
            }) if self.leading[node.0 as usize] == Some(*term) => {}
            Some(of_log) => self.probe.on_event(of_log, &logs, &mut self.findings),
            None => {}
        }
        // The log answers the protocol, not the client. So its answers are not events of the run, and the node's state tells them.
        let Some(node) = node else { return };
        let answered = view
            .state(node)
            .and_then(|state| state.embedded_log())
            .map_or(0, super::Embedded::last_answered_index);
        let before = std::mem::replace(&mut self.answered[node.0 as usize], answered);
        if answered > before {
            self.probe.on_answer(node, answered, &logs, &mut self.findings);
        }
    }

    /// Tells the probe of a new leader at the first event of its step, in the place of the node's own notice. That notice comes
    /// after the step's messages, but the probe must judge a new leader before it sees what that leader stores.
    fn announce_leader(&mut self, node: NodeId, logs: &dyn View<Group<M>>) {
        let term = logs.state(node).filter(|group| group.leads()).map(Group::term);
        let before = std::mem::replace(&mut self.leading[node.0 as usize], term);
        if let Some(term) = term.filter(|term| Some(*term) != before) {
            let notice = Notice::Election(election::Notice::Leading { term });
            self.probe.on_event(Observation::Notice { node, notice: &notice }, logs, &mut self.findings);
        }
    }

    fn forward_findings(&mut self, findings: &mut Findings) {
        findings.remarks.has_erased_only_copy |= self.findings.remarks.has_erased_only_copy;
        if self.findings.violations.is_empty() {
            return;
        }
        self.findings.violated.clear();
        for violation in self.findings.violations.drain(..) {
            findings.violation(violation.check, violation.at, || violation.message);
        }
    }
}

const fn acting_node<P: EmbedsLog>(what: &Observation<'_, P>) -> Option<NodeId> {
    match *what {
        Observation::Sent { from: node, .. }
        | Observation::Notice { node, .. }
        | Observation::Command { node, .. }
        | Observation::Reply { node, .. }
        | Observation::Up { node, .. }
        | Observation::Down { node } => Some(node),
        _ => None,
    }
}

/// Converts an event of the protocol into an event of its log, if it is one.
fn as_log_event<'a, P: EmbedsLog>(what: &Observation<'a, P>) -> Option<Observation<'a, Group<P::Machine>>> {
    Some(match *what {
        Observation::Sent { from, to, message } => {
            Observation::Sent { from, to, message: P::log_message(message)? }
        }
        Observation::Notice { node, notice } => Observation::Notice { node, notice: P::log_notice(notice)? },
        Observation::Command { .. } | Observation::Reply { .. } => return None,
        Observation::Up { node, life } => Observation::Up { node, life },
        Observation::Down { node } => Observation::Down { node },
        Observation::Links => Observation::Links,
        Observation::Healed => Observation::Healed,
        Observation::End => Observation::End,
        _ => return None,
    })
}

/// A view of a simulated system that shows only the embedded log of each node.
struct LogView<'a, P: EmbedsLog> {
    view: &'a dyn View<P>,
    hosts: u32,
}

impl<P: EmbedsLog> View<Group<P::Machine>> for LogView<'_, P> {
    fn now(&self) -> Time {
        self.view.now()
    }

    fn nodes(&self) -> u32 {
        self.hosts
    }

    fn state(&self, node: NodeId) -> Option<&Group<P::Machine>> {
        Some(self.view.state(node)?.embedded_log()?.group())
    }

    fn clock(&self, node: NodeId) -> Time {
        self.view.clock(node)
    }

    fn linked(&self, from: NodeId, to: NodeId) -> bool {
        self.view.linked(from, to)
    }

    fn delivers(&self, from: NodeId, to: NodeId) -> bool {
        self.view.delivers(from, to)
    }

    fn is_frozen(&self, node: NodeId) -> bool {
        self.view.is_frozen(node)
    }

    fn node_cpu(&self, node: NodeId) -> Option<NodeCpu> {
        self.view.node_cpu(node)
    }

    fn lost_data(&self, node: NodeId) -> bool {
        self.view.lost_data(node)
    }

    fn is_left_down(&self, node: NodeId) -> bool {
        self.view.is_left_down(node)
    }

    fn has_old_copy(&self, node: NodeId) -> bool {
        self.view.has_old_copy(node)
    }

    fn is_byzantine(&self, node: NodeId) -> bool {
        self.view.is_byzantine(node)
    }
}
