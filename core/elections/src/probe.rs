//! The probe for all elections. It measures time without a leader and the cost in messages, and checks the
//! safety properties.
//!
//! A leader *reaches* a node that follows it in the same term, if the links between them are open both ways.
//! The *effective leader* is a live leader that reaches a majority of all nodes, itself included. Any time
//! without one counts as unavailable, from the start of the run on. Such an interval is a *failover* if a crash
//! or a link failure begins it. Time in which two nodes believe that they lead counts as split-brain, whatever
//! their terms.

use std::hash::{Hash, Hasher};
use std::marker::PhantomData;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{
    ActiveFault, Check, Duration, FaultKind, Findings, Metric, NodeId, Observation, Probe, Stopwatch, Time,
    View, all_follow_one_liar, unknown_condition,
};

use super::census::{self, Census, Claimant};
use super::trial::{Leader, Trial};
use super::{Class, Command, Elector, Notice};

const fn check(name: &'static str, about: &'static str) -> Check {
    Check { name, about }
}

/// The metrics of every election, apart from the counts of its messages by kind.
pub const METRICS: &[Metric] = &[
    Metric::samples(
        "unavailable_ms",
        "ms",
        "each interval without a leader that reaches a majority, the one before the first leader included",
    ),
    Metric::total(
        "unavailable_total_ms",
        "ms",
        "total time without a leader that reaches a majority, the time before the first leader included",
    ),
    Metric::samples(
        "failover_ms",
        "ms",
        "each interval without a leader that reaches a majority, if a crash or a link failure began it",
    ),
    Metric::samples("election_ms", "ms", "from the crash of a leader until the next node becomes leader"),
    Metric::number("first_leader_ms", "ms", "time until the first leader reaches a majority"),
    Metric::samples(
        "split_brain_ms",
        "ms",
        "each interval in which two or more nodes believe that they lead",
    ),
    Metric::total(
        "split_brain_total_ms",
        "ms",
        "total time in which two or more nodes believe that they lead",
    ),
    Metric::total("elections", "", "campaigns that nodes started"),
    Metric::total("leader_changes", "", "how often a node became leader, not counting the first time"),
    Metric::total("messages", "", "election messages sent, including answers"),
    Metric::total("heartbeats", "", "heartbeats, pings and answers to pings sent"),
    Metric::series("leaders", "", "nodes that believe that they lead"),
    Metric::word(
        "outcome",
        "what follows the first link failure, until healing: stable (the leader stays), live (a leader \
         settles in the first half of that time), stuck (no leader reaches a majority in the second half) or \
         unstable (the leader changes in the second half)",
    ),
    Metric::number(
        "settled_ms",
        "ms",
        "from the first link failure to the last change of the leader that reaches a majority; censored if \
         the outcome is stuck or unstable",
    ),
];

/// The checks of every election.
pub const PROMISES: &[Check] = &[check(
    "bounded-messages",
    "no node starts two campaigns, or two polls, within half of its shortest timeout, unless it restarts or \
     a client asks for one; and nodes send no more requests than their campaigns can explain",
)];

/// The additional checks of an election with terms.
pub const TERM_PROMISES: &[Check] = &[
    check("one-leader-per-term", "in each term, at most one node becomes leader, and only once"),
    check(
        "one-vote-per-term",
        "no node votes for two candidates in the same term, even if it crashes in between",
    ),
    check("terms-never-go-back", "no node sends an earlier term than it sent before, even after a crash"),
    check("no-two-leases", "no two nodes hold a valid lease at the same time"),
];

/// The conditions of every election.
pub const CONDITIONS: &[Check] = &[
    check(
        "one-leader",
        "exactly one node leads, and every live node that can exchange messages with it follows it",
    ),
    check("majority-led", "a leader reaches a majority of all nodes"),
    check("settles", "there were at most five new leaders since the last crash, restart or change of links"),
    check(
        "steady",
        "like settles, but the count also begins anew when a node campaigns under any fault but a crash or a cut",
    ),
];

/// The new leaders that one fault can explain.
const SUCCESSORS_MAX: u32 = 5;

const fn is_crash_or_cut(fault: &ActiveFault) -> bool {
    matches!(fault, ActiveFault::Down(_) | ActiveFault::Links { kind: FaultKind::Cut, .. })
}

/// Measures and checks an election.
#[derive(Clone, Debug)]
pub struct ElectionProbe<P> {
    /// The number of messages of each kind.
    sent: Vec<u64>,
    asks: u64,
    asks_max: u64,
    campaign_gap: Duration,
    campaigns: u64,
    polls: u64,
    leaderships: u64,
    /// Those since the last fault.
    successors: u32,
    /// Those of them that no lasting fault explains. A slow link or a hanging disk may depose any number of leaders.
    unexplained: u32,
    /// The node that last became leader.
    newest: Option<NodeId>,
    /// Runs since that node crashed while it led.
    election: Stopwatch<()>,
    leader_of: OrderedMap<u64, NodeId>,
    vote_of: OrderedMap<(NodeId, u64), NodeId>,
    nodes: Vec<NodeRecord>,
    effective: Option<Leader>,
    first_leader: Option<Time>,
    unavailable: Stretches,
    failover: Stretches,
    split_brain: Stretches,
    leaders: u32,
    trial: Option<Trial>,
    /// Only in a large cluster whose engine reports each step. A change of links discards it.
    census: Option<Box<Census>>,
    protocol: PhantomData<fn() -> P>,
}

#[derive(Clone, Copy, Debug)]
struct NodeRecord {
    state: &'static str,
    since: Time,
    /// The latest term that the node has sent.
    term: u64,
    /// The time of its last poll in this life, by its own clock. Cleared when a client asks for a campaign.
    polled: Option<Time>,
    /// The time of its last campaign, kept in the same way.
    campaigned: Option<Time>,
}

/// The intervals in which a condition holds.
#[derive(Clone, Debug)]
struct Stretches {
    stopwatch: Stopwatch<()>,
    total_ms: f64,
}

impl<P: Elector> Probe<P> for ElectionProbe<P> {
    fn memory(&self, mut hasher: &mut dyn Hasher) {
        (&self.leader_of, &self.vote_of).hash(&mut hasher);
        self.nodes.iter().for_each(|node| hasher.write_u64(node.term));
    }

    fn new(config: &P::Config, nodes: u32) -> Self {
        let unseen = NodeRecord { state: DOWN, since: Time::ZERO, term: 0, polled: None, campaigned: None };
        Self {
            sent: vec![0; P::KINDS.len()],
            asks: 0,
            asks_max: P::asks_max(config, nodes.into()),
            campaign_gap: P::campaign_gap(config),
            campaigns: 0,
            polls: 0,
            leaderships: 0,
            successors: 0,
            unexplained: 0,
            newest: None,
            election: Stopwatch::new("election_ms"),
            leader_of: OrderedMap::new(),
            vote_of: OrderedMap::new(),
            nodes: vec![unseen; nodes as usize],
            effective: None,
            first_leader: None,
            unavailable: Stretches::new("unavailable_ms"),
            failover: Stretches::new("failover_ms"),
            split_brain: Stretches::new("split_brain_ms"),
            leaders: 0,
            trial: None,
            census: None,
            protocol: PhantomData,
        }
    }

    #[inline]
    fn note_step(&mut self, node: NodeId) {
        let nodes = self.nodes.len();
        if nodes >= census::NODES_MIN {
            self.census.get_or_insert_with(|| Box::new(Census::new(nodes))).outdate(node);
        }
    }

    fn observe(&mut self, what: Observation<'_, P>, view: &dyn View<P>, findings: &mut Findings) {
        if matches!(what, Observation::Links | Observation::Healed) {
            self.census = None;
        }
        if self.first_leader.is_none() {
            self.unavailable.mark(true, Time::ZERO, findings);
        }
        if matches!(what, Observation::Up { .. } | Observation::Down { .. } | Observation::Links) {
            (self.successors, self.unexplained) = (0, 0);
        }
        let may_depose =
            self.effective.is_some() && matches!(what, Observation::Down { .. } | Observation::Links);
        match what {
            Observation::Sent { from, to, message } if from != to => {
                self.count(from, to, message, view, findings);
            }
            Observation::Notice { node, notice } => {
                self.noticed(node, *notice, view, findings);
                if self.unexplained > 0 && !view.faults().iter().all(is_crash_or_cut) {
                    self.unexplained = 0;
                }
                self.look(node, view, findings);
            }
            Observation::Up { node, .. } => {
                self.told(node);
                self.look(node, view, findings);
            }
            Observation::Down { node } => {
                let led = self.nodes.get(node.0 as usize).is_some_and(|watched| watched.state == LEADER);
                if led && self.newest == Some(node) {
                    self.election.begin((), view.now(), findings);
                }
                self.look(node, view, findings);
            }
            Observation::Command { node, command: Command::Campaign, .. } => self.told(node),
            Observation::Links => {
                let (cut, before) = (view.now(), self.effective);
                self.trial.get_or_insert(Trial { cut, before, changes: Vec::new(), is_over: false });
                self.find_leader(view, findings);
            }
            Observation::Healed => self.judge(view.now(), findings),
            Observation::End => self.finish(view, findings),
            Observation::Sent { .. } | Observation::Command { .. } | Observation::Reply { .. } => {}
        }
        if may_depose && self.effective.is_none() {
            self.failover.mark(true, view.now(), findings);
        }
    }

    fn not_judged(&self, check: &str, _: &dyn View<P>) -> Option<String> {
        let needs_leader = matches!(check, "one-leader-per-term" | "no-two-leases");
        (needs_leader && self.leaderships == 0).then(|| "no node became leader".into())
    }

    fn holds(&self, condition: &str, view: &dyn View<P>) -> bool {
        match condition {
            "one-leader" => has_one_leader(view),
            "majority-led" => self.effective.is_some(),
            "settles" => self.successors <= SUCCESSORS_MAX,
            "steady" => self.unexplained <= SUCCESSORS_MAX,
            other => unknown_condition(other),
        }
    }
}

const DOWN: &str = "down";
/// The role of a leader in every election.
const LEADER: &str = "leader";

impl<P: Elector> ElectionProbe<P> {
    /// How many messages of a kind were sent. `metric` is the name of the kind's metric.
    #[must_use]
    pub fn sent(&self, metric: &str) -> u64 {
        let counts = P::KINDS.iter().zip(&self.sent);
        counts.filter(|(kind, _)| kind.metric.name == metric).map(|(_, count)| count).sum()
    }

    /// How many campaigns were started.
    #[must_use]
    pub fn campaigns(&self) -> u64 {
        self.campaigns
    }

    /// How many messages of these classes were sent.
    #[must_use]
    pub fn sent_of(&self, classes: &[Class]) -> u64 {
        let counts = P::KINDS.iter().zip(&self.sent);
        counts.filter(|(kind, _)| classes.contains(&kind.class)).map(|(_, count)| count).sum()
    }

    /// The effective leader and its term: a live leader that reaches a majority.
    #[must_use]
    pub fn effective_leader(&self) -> Option<(NodeId, u64)> {
        self.effective
    }

    fn count(
        &mut self,
        from: NodeId,
        to: NodeId,
        message: &P::Message,
        view: &dyn View<P>,
        findings: &mut Findings,
    ) {
        let kind = P::kind(message);
        self.sent[kind] += 1;
        if let Some(term) = P::spoken_term(message)
            && let Some(watched) = self.nodes.get_mut(from.0 as usize)
        {
            if term < watched.term {
                let before = watched.term;
                let text = || format!("{from} sends term {term} after term {before}");
                findings.violation("terms-never-go-back", view.now(), text);
            }
            watched.term = watched.term.max(term);
        }
        if P::KINDS[kind].class == Class::Heartbeat {
            return;
        }
        if let Some((term, candidate)) = P::vote(from, to, message) {
            let first = *self.vote_of.entry((from, term)).or_insert(candidate);
            if first != candidate {
                let text = || format!("{from} votes for {first} and for {candidate} in term {term}");
                findings.violation("one-vote-per-term", view.now(), text);
            }
        }
        if P::KINDS[kind].class == Class::Ask {
            self.asks += 1;
            let allowed = self.asks_max.saturating_mul(self.campaigns + self.polls);
            if self.asks > allowed {
                let asks = self.asks;
                let text =
                    || format!("nodes sent {asks} requests, but their campaigns explain only {allowed}");
                findings.violation("bounded-messages", view.now(), text);
            }
        }
    }

    fn noticed(&mut self, node: NodeId, notice: Notice, view: &dyn View<P>, findings: &mut Findings) {
        match notice {
            Notice::Polling { .. } => {
                self.polls += 1;
                self.check_gap(node, |watched| &mut watched.polled, view, findings);
            }
            Notice::Campaigning { .. } => {
                self.campaigns += 1;
                self.check_gap(node, |watched| &mut watched.campaigned, view, findings);
            }
            Notice::Leading { term } => {
                self.leaderships += 1;
                self.successors += 1;
                self.unexplained += 1;
                self.newest = Some(node);
                self.election.end(&(), view.now(), findings);
                if term > 0
                    && let Some(first) = self.leader_of.insert(term, node)
                {
                    let text = || format!("{first} and then {node} became leader in term {term}");
                    findings.violation("one-leader-per-term", view.now(), text);
                }
            }
            Notice::Leased { .. } => check_leases(node, view, findings),
            Notice::Following { .. } | Notice::SteppedDown { .. } => {}
        }
    }

    /// Allows the node to campaign at once: it has restarted, or a client asked for a campaign.
    fn told(&mut self, node: NodeId) {
        if let Some(watched) = self.nodes.get_mut(node.0 as usize) {
            (watched.polled, watched.campaigned) = (None, None);
        }
    }

    fn check_gap(
        &mut self,
        node: NodeId,
        last: impl Fn(&mut NodeRecord) -> &mut Option<Time>,
        view: &dyn View<P>,
        findings: &mut Findings,
    ) {
        let (gap, now) = (self.campaign_gap, view.clock(node));
        let Some(watched) = self.nodes.get_mut(node.0 as usize) else { return };
        if let Some(last) = last(watched).replace(now)
            && now.since(last) + now.since(last) < gap
        {
            // Half of the gap, because the rate of the node's clock may have changed in the meantime.
            let text =
                || format!("{node} campaigns again after {}, but the minimum is {gap}", now.since(last));
            findings.violation("bounded-messages", view.now(), text);
        }
    }

    /// Updates the timeline and the effective leader after an event at a node.
    fn look(&mut self, node: NodeId, view: &dyn View<P>, findings: &mut Findings) {
        if let Some(census) = &mut self.census {
            census.outdate(node);
        }
        let state = view.state(node).map_or(DOWN, P::role);
        if let Some(watched) = self.nodes.get_mut(node.0 as usize)
            && watched.state != state
        {
            findings.span(node, watched.state, watched.since, view.now());
            (watched.state, watched.since) = (state, view.now());
        }
        self.find_leader(view, findings);
    }

    fn find_leader(&mut self, view: &dyn View<P>, findings: &mut Findings) {
        let now = view.now();
        let claimants = self.census.as_mut().map_or_else(|| claimants(view), |census| census.claimants(view));
        let leaders = claimants.len() as u32;
        let with_majority = claimants.iter().filter(|claimant| claimant.reached > view.nodes() as usize / 2);
        let effective = with_majority.map(|claimant| (claimant.term, claimant.node)).max();
        if leaders != self.leaders {
            self.leaders = leaders;
            findings.series("leaders", now, f64::from(leaders));
        }
        self.split_brain.mark(leaders > 1, now, findings);
        let effective = effective.map(|(term, node)| (node, term));
        if effective.is_some() {
            self.first_leader.get_or_insert(now);
            self.failover.mark(false, now, findings);
        }
        self.unavailable.mark(effective.is_none(), now, findings);
        if effective != self.effective {
            self.effective = effective;
            if let Some(trial) = self.trial.as_mut().filter(|trial| !trial.is_over) {
                trial.changes.push((now, effective));
            }
        }
    }

    /// Reports how the first link failure ended. Does so once, at healing or at the end of the run.
    fn judge(&mut self, now: Time, findings: &mut Findings) {
        if let Some(trial) = self.trial.as_mut().filter(|trial| !trial.is_over) {
            trial.is_over = true;
            findings.word("outcome", trial.outcome(now));
            let last = trial.changes.last().map_or(trial.cut, |&(at, _)| at);
            match self.effective {
                Some(_) if trial.is_settled(now) => {
                    findings.number("settled_ms", last.since(trial.cut).as_millis_f64())
                }
                Some(_) => findings.unfinished("settled_ms", last.since(trial.cut).as_millis_f64()),
                // The change to the next leader is still to come.
                None => findings.unfinished("settled_ms", now.since(trial.cut).as_millis_f64()),
            }
        }
    }

    fn finish(&mut self, view: &dyn View<P>, findings: &mut Findings) {
        let now = view.now();
        self.judge(now, findings);
        for (node, watched) in (0..).map(NodeId).zip(&self.nodes) {
            findings.span(node, watched.state, watched.since, now);
        }
        self.unavailable.cut_off(now, findings);
        self.failover.cut_off(now, findings);
        // After a split brain, the other leader continues, and nobody waits for an election.
        if self.effective.is_some() {
            self.election.cancel(&(), findings);
        }
        self.election.give_up_all(now, findings);
        self.split_brain.cut_off(now, findings);
        findings.number("unavailable_total_ms", self.unavailable.total_ms);
        findings.number("split_brain_total_ms", self.split_brain.total_ms);
        match self.first_leader {
            Some(first) => findings.number("first_leader_ms", first.since(Time::ZERO).as_millis_f64()),
            None => findings.unfinished("first_leader_ms", now.since(Time::ZERO).as_millis_f64()),
        }
        findings.number("elections", self.campaigns as f64);
        findings.number("leader_changes", self.leaderships.saturating_sub(1) as f64);
        findings.number("messages", self.sent_of(&[Class::Ask, Class::Answer]) as f64);
        findings.number("heartbeats", self.sent_of(&[Class::Heartbeat]) as f64);
        for (kind, &count) in P::KINDS.iter().zip(&self.sent) {
            findings.number(kind.metric.name, count as f64);
        }
    }
}

impl Stretches {
    fn new(metric: &'static str) -> Self {
        Self { stopwatch: Stopwatch::new(metric), total_ms: 0.0 }
    }

    fn mark(&mut self, holds: bool, now: Time, findings: &mut Findings) {
        if holds {
            self.stopwatch.begin((), now, findings);
        } else if self.stopwatch.began(&()) == Some(now) {
            self.stopwatch.cancel(&(), findings);
        } else if let Some(length) = self.stopwatch.end(&(), now, findings) {
            self.total_ms += length.as_millis_f64();
        }
    }

    /// The run is over, and nobody knows how long the interval would have been.
    fn cut_off(&mut self, now: Time, findings: &mut Findings) {
        if let Some(since) = self.stopwatch.began(&()) {
            self.total_ms += now.since(since).as_millis_f64();
            self.stopwatch.give_up(&(), now, findings);
        }
    }
}

fn live<P: Elector>(view: &dyn View<P>) -> impl Iterator<Item = (NodeId, &P)> {
    (0..view.nodes()).map(NodeId).filter_map(|node| view.state(node).map(|state| (node, state)))
}

/// Looks at all nodes.
fn claimants<P: Elector>(view: &dyn View<P>) -> Vec<Claimant> {
    let leaders = live(view).filter(|(_, state)| state.leads());
    leaders
        .map(|(node, leader)| {
            let reached = live(view).filter(|&other| is_led_well(view, (node, leader), other)).count();
            Claimant { node, term: leader.term(), reached }
        })
        .collect()
}

fn is_led_well<P: Elector>(view: &dyn View<P>, leader: (NodeId, &P), other: (NodeId, &P)) -> bool {
    follows(leader, other) && is_linked(view, leader.0, other.0)
}

fn follows<P: Elector>((leader, leading): (NodeId, &P), (_, following): (NodeId, &P)) -> bool {
    following.leader() == Some(leader) && following.term() == leading.term()
}

pub(super) fn is_linked<P: Elector>(view: &dyn View<P>, one: NodeId, other: NodeId) -> bool {
    one == other || view.linked(one, other) && view.linked(other, one)
}

fn has_one_leader<P: Elector>(view: &dyn View<P>) -> bool {
    let mut leaders = live(view).filter(|(_, state)| state.leads());
    match (leaders.next(), leaders.next()) {
        (Some(leader), None) => {
            live(view).all(|other| !is_linked(view, leader.0, other.0) || follows(leader, other))
        }
        (None, _) => all_follow_one_liar(view, P::leader),
        (Some(_), Some(_)) => false,
    }
}

/// Checks the other leases when a lease becomes valid: two leases overlap if and only if one is valid when
/// the other begins.
fn check_leases<P: Elector>(node: NodeId, view: &dyn View<P>, findings: &mut Findings) {
    let holds = |(other, state): &(NodeId, &P)| *other != node && state.holds_lease(view.clock(*other));
    if let Some((other, _)) = live(view).find(holds) {
        findings.violation("no-two-leases", view.now(), || {
            format!("{node} gets a lease while {other} holds one")
        });
    }
}
