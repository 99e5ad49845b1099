//! The probe for all elections. It measures time without a leader and the cost in messages, and checks the
//! safety properties.
//!
//! A leader *reaches* a node that follows it in the same term, if messages pass between them both ways: neither is paused, and
//! no link is cut or loses everything. Partial loss and slow links do not count. The *effective leader* is a live leader that
//! reaches a majority of all nodes, itself included. `Leadership` turns its changes into metrics.

use std::hash::{Hash, Hasher};
use std::marker::PhantomData;

use seedbed_contract::cached_condition::{CachedCondition, Scan, Summary};
use seedbed_contract::leadership::census::{Census, Claimant};
use seedbed_contract::leadership::conditions::{ELECTION_CONDITIONS, Successors};
use seedbed_contract::leadership::terms::Terms;
use seedbed_contract::leadership::{Leadership, has_degraded_link, is_linked};
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{
    Check, Duration, Findings, Metric, NodeId, Observation, Probe, RunEvent, Time, View, all_follow_one_liar,
    unknown_condition,
};

use super::{Class, Command, Elector, Notice, belief_of};

const fn check(name: &'static str, about: &'static str) -> Check {
    Check { name, about }
}

/// The metrics of every election, apart from the counts of its messages by kind.
pub const METRICS: &[Metric] = &[
    Leadership::UNAVAILABLE,
    Leadership::UNAVAILABLE_TOTAL,
    Leadership::FAILOVER,
    Leadership::ELECTION,
    Leadership::FIRST_LEADER,
    Leadership::SPLIT_BRAIN,
    Leadership::SPLIT_BRAIN_TOTAL,
    Leadership::CAMPAIGNS,
    Leadership::LEADER_CHANGES,
    Metric::total("messages", "", "election messages sent, including answers"),
    Metric::total("heartbeats", "", "heartbeats, pings and answers to pings sent"),
    Leadership::LEADERS,
    Leadership::OUTCOME,
    Leadership::SETTLED,
    Leadership::AVAILABILITY,
];

/// The additional metrics of an election that [counts its terms](crate::Elector::COUNTS_TERMS).
pub const TERM_METRICS: &[Metric] = Terms::METRICS;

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
pub const CONDITIONS: &[Check] = ELECTION_CONDITIONS;

/// In a smaller cluster, a look at all nodes is faster than a census.
const CENSUS_NODES_MIN: usize = 64;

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
    successors: Successors,
    /// The node whose present step has sent more requests than the campaigns so far explain.
    suspect: Option<NodeId>,
    /// The requests of steps that a crash has cut short, perhaps before the notice of their campaign.
    excused_asks: u64,
    warning_of_node: Option<&'static str>,
    leases: u64,
    /// The messages with a term whose sender had sent a term before.
    repeated_terms: u64,
    /// Whether the probe gets [`RunEvent`]s.
    sees_pauses: bool,
    /// Whether followers have left an effective leader that had a slow or lossy link.
    has_lost_degraded_leader: bool,
    leader_of: OrderedMap<u64, NodeId>,
    vote_of: OrderedMap<(NodeId, u64), NodeId>,
    terms: Terms,
    nodes: Vec<NodeRecord>,
    leadership: Leadership,
    leaders: u32,
    /// Only in a large cluster whose engine reports each step. A change of links discards it.
    census: Option<Box<Census>>,
    one_leader: CachedCondition,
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
            successors: Successors::default(),
            suspect: None,
            excused_asks: 0,
            warning_of_node: None,
            leases: 0,
            repeated_terms: 0,
            sees_pauses: false,
            has_lost_degraded_leader: false,
            leader_of: OrderedMap::new(),
            vote_of: OrderedMap::new(),
            terms: Terms::default(),
            nodes: vec![unseen; nodes as usize],
            leadership: Leadership::default(),
            leaders: 0,
            census: None,
            one_leader: CachedCondition::default(),
            protocol: PhantomData,
        }
    }

    #[inline]
    fn note_step(&mut self, node: NodeId) {
        let nodes = self.nodes.len();
        if nodes >= CENSUS_NODES_MIN {
            self.census.get_or_insert_with(|| Box::new(Census::new(nodes))).outdate(node);
        }
    }

    fn observe(&mut self, what: Observation<'_, P>, view: &dyn View<P>, findings: &mut Findings) {
        if matches!(what, Observation::Links | Observation::Healed) {
            self.census = None;
        }
        self.leadership.begin(findings);
        if self.suspect.is_some() {
            self.judge_asks(Some(&what), view.now(), findings);
        }
        if matches!(what, Observation::Up { .. } | Observation::Down { .. } | Observation::Links) {
            self.successors = Successors::default();
        }
        match what {
            Observation::Sent { from, to, message } if from != to => {
                self.count(from, to, message, view, findings);
            }
            Observation::Notice { node, notice } => {
                self.noticed(node, *notice, view, findings);
                self.successors.note_change(view);
                let before = self.leadership.effective();
                self.look(node, view, findings);
                if let Some((leader, _)) = before
                    && self.leadership.effective() != before
                    && !self.has_lost_degraded_leader
                {
                    self.has_lost_degraded_leader = has_degraded_link(leader, view);
                }
            }
            Observation::Up { node, .. } => {
                if P::COUNTS_TERMS && view.lost_data(node) {
                    self.terms.note_lost_disk(node);
                }
                self.told(node);
                self.look(node, view, findings);
            }
            Observation::Down { node } => {
                // A crash also ends a pause.
                if let Some(census) = &mut self.census {
                    census.outdate_with_followers(node);
                }
                let led = self.nodes.get(node.0 as usize).is_some_and(|watched| watched.state == LEADER);
                if led {
                    self.leadership.note_crash_of_leader(view.now(), findings);
                }
                self.look(node, view, findings);
                self.leadership.note_failure(view.now(), findings);
            }
            Observation::Command { node, command: Command::Campaign, .. } => self.told(node),
            Observation::Links => {
                self.leadership.note_links(view);
                self.find_leader(view, findings);
                self.leadership.note_failure(view.now(), findings);
            }
            Observation::Healed => {
                self.leadership.report_outcome(view.now(), findings);
                // Healing opens the links without an event of its own.
                self.find_leader(view, findings);
            }
            Observation::End => self.finish(view, findings),
            _ => {}
        }
    }

    #[inline]
    fn on_event(&mut self, event: RunEvent<'_, P>, view: &dyn View<P>, findings: &mut Findings) {
        match event {
            RunEvent::Began { measured_from, .. } => {
                self.sees_pauses = true;
                self.terms.measured_from = measured_from;
            }
            RunEvent::Stepped { .. } if self.suspect.is_some() => self.judge_asks(None, view.now(), findings),
            RunEvent::Paused { node } | RunEvent::Resumed { node } => {
                self.paused_or_resumed(node, view, findings)
            }
            _ => {}
        }
    }

    fn not_judged(&self, check: &str, _: &dyn View<P>) -> Option<String> {
        let (cases, missing) = self.cases_and_reason(check)?;
        (cases == 0).then(|| missing.into())
    }

    fn cases(&self, check: &str) -> Option<u64> {
        match check {
            // Both fail without a leader, so each run is a case.
            "one-leader" | "majority-led" => Some(1),
            _ => self.cases_and_reason(check).map(|(cases, _)| cases),
        }
    }

    fn warnings(&self) -> Vec<String> {
        let warning = if !self.sees_pauses {
            "the time without a leader was not measured: the probe around `ElectionProbe` must pass on `on_event`"
        } else if self.has_lost_degraded_leader {
            Leadership::DEGRADED_WARNING
        } else {
            return Vec::from_iter(self.warning_of_node.map(String::from));
        };
        [warning].into_iter().chain(self.warning_of_node).map(String::from).collect()
    }

    fn holds(&self, condition: &str, view: &dyn View<P>) -> bool {
        match condition {
            "one-leader" => has_one_leader(view),
            "majority-led" => self.leadership.effective().is_some(),
            "settles" => self.successors.settles(),
            "steady" => self.successors.is_steady(),
            other => unknown_condition(other),
        }
    }

    fn holds_again(
        &mut self,
        condition: &str,
        stepped: Option<&[NodeId]>,
        view: &dyn View<P>,
    ) -> Option<bool> {
        let summary = |node| {
            let state = view.state(node)?;
            let leader = state.leader().map_or(u64::MAX, |leader| leader.0.into());
            Some(Summary { leads: state.leads(), values: [state.term(), leader, 0] })
        };
        (condition == "one-leader")
            .then(|| self.one_leader.holds(view.nodes(), stepped, summary, |_| scan_for_one_leader(view)))
    }
}

const DOWN: &str = "down";
/// The role of a leader in every election.
const LEADER: &str = "leader";
const CANDIDATE: &str = "candidate";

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
        self.leadership.effective()
    }

    /// How often a check could have failed, and what was missing if it never could.
    fn cases_and_reason(&self, check: &str) -> Option<(u64, &'static str)> {
        const NO_LEADER: &str = "no node became leader";
        Some(match check {
            "bounded-messages" => (self.campaigns + self.polls + self.asks, "no node has campaigned"),
            "one-leader-per-term" | "settles" | "steady" => (self.leaderships, NO_LEADER),
            "one-vote-per-term" => (self.vote_of.len() as u64, "no node has sent a vote or asked for one"),
            "terms-never-go-back" => (self.repeated_terms, "no node has sent its term twice"),
            "no-two-leases" if self.leaderships == 0 => (self.leases, NO_LEADER),
            "no-two-leases" => (self.leases, "no leader got a lease, which needs `lease = true`"),
            _ => return None,
        })
    }

    #[cold]
    fn paused_or_resumed(&mut self, node: NodeId, view: &dyn View<P>, findings: &mut Findings) {
        if let Some(census) = &mut self.census {
            census.outdate_with_followers(node);
        }
        self.find_leader(view, findings);
        if view.is_frozen(node) {
            self.leadership.note_failure(view.now(), findings);
        }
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
            self.repeated_terms += u64::from(watched.term > 0);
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
            if self.asks > self.allowed_asks() {
                self.suspect = Some(from);
            }
        }
    }

    const fn allowed_asks(&self) -> u64 {
        self.asks_max.saturating_mul(self.campaigns + self.polls).saturating_add(self.excused_asks)
    }

    /// Judges the requests of a step once it is over. A protocol that embeds an election sends them before it reports the campaign.
    #[cold]
    fn judge_asks(&mut self, next: Option<&Observation<'_, P>>, now: Time, findings: &mut Findings) {
        let (asks, allowed) = (self.asks, self.allowed_asks());
        match next {
            Some(
                Observation::Sent { from: node, .. }
                | Observation::Notice { node, .. }
                | Observation::Reply { node, .. },
            ) if self.suspect == Some(*node) => return,
            Some(Observation::Down { node }) if self.suspect == Some(*node) => {
                self.excused_asks += asks.saturating_sub(allowed)
            }
            _ if asks > allowed => {
                let text =
                    || format!("nodes sent {asks} requests, but their campaigns explain only {allowed}");
                findings.violation("bounded-messages", now, text);
            }
            _ => {}
        }
        self.suspect = None;
    }

    fn noticed(&mut self, node: NodeId, notice: Notice, view: &dyn View<P>, findings: &mut Findings) {
        match notice {
            Notice::Polling { .. } => {
                self.polls += 1;
                self.check_gap(node, |watched| &mut watched.polled, view, findings);
            }
            Notice::Campaigning { term } => {
                self.campaigns += 1;
                if P::COUNTS_TERMS {
                    self.terms.note_campaign(node, term, view.now());
                }
                self.check_gap(node, |watched| &mut watched.campaigned, view, findings);
            }
            Notice::Leading { term } => {
                self.leaderships += 1;
                self.successors.add();
                self.terms.note_victory(term);
                self.leadership.note_victory(view.now(), findings);
                if term > 0
                    && let Some(first) = self.leader_of.insert(term, node)
                {
                    let text = || format!("{first} and then {node} became leader in term {term}");
                    findings.violation("one-leader-per-term", view.now(), text);
                }
            }
            Notice::Leased { .. } => {
                self.leases += 1;
                check_leases(node, view, findings);
            }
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
        self.warning_of_node = self.warning_of_node.or_else(|| view.state(node)?.warning());
        let state = view.state(node).map_or(DOWN, P::role);
        if let Some(watched) = self.nodes.get_mut(node.0 as usize)
            && watched.state != state
        {
            findings.span(node, watched.state, watched.since, view.now());
            (watched.state, watched.since) = (state, view.now());
            // A node may campaign and win in one step. It then leads at its first notice, and must not pass for an earlier leader.
            if state == LEADER {
                self.leadership.note_victory(view.now(), findings);
            }
        }
        self.find_leader(view, findings);
    }

    fn find_leader(&mut self, view: &dyn View<P>, findings: &mut Findings) {
        let now = view.now();
        let claimants = self.census.as_mut().map_or_else(
            || claimants(view),
            |census| census.claimants(view, |node| view.state(node).map(belief_of)),
        );
        let leaders = claimants.len() as u32;
        let with_majority = claimants.iter().filter(|claimant| claimant.reached > view.nodes() as usize / 2);
        let effective = with_majority.map(|claimant| (claimant.term, claimant.node)).max();
        if leaders != self.leaders {
            self.leaders = leaders;
            findings.series("leaders", now, f64::from(leaders));
        }
        let effective = effective.map(|(term, node)| (node, term));
        self.leadership.update(claimants.len(), effective, now, findings);
    }

    fn finish(&mut self, view: &dyn View<P>, findings: &mut Findings) {
        let now = view.now();
        for (node, watched) in (0..).map(NodeId).zip(&self.nodes) {
            findings.span(node, watched.state, watched.since, now);
        }
        self.warning_of_node =
            self.warning_of_node.or_else(|| live(view).find_map(|(_, state)| state.warning()));
        self.leadership.finish(now, findings);
        self.leadership.report_first_leader(now, findings);
        findings.number("elections", self.campaigns as f64);
        findings.number("leader_changes", self.leaderships.saturating_sub(1) as f64);
        findings.number("messages", self.sent_of(&[Class::Ask, Class::Answer]) as f64);
        findings.number("heartbeats", self.sent_of(&[Class::Heartbeat]) as f64);
        for (kind, &count) in P::KINDS.iter().zip(&self.sent) {
            findings.number(kind.metric.name, count as f64);
        }
        if P::COUNTS_TERMS && declares_term_metrics(findings) {
            let candidates = live(view).filter(|(_, state)| state.role() == CANDIDATE);
            let contested: Vec<u64> = candidates.map(|(_, state)| state.term()).collect();
            self.terms.report(&contested, findings);
        }
        if !self.sees_pauses {
            Leadership::OF_REACH.into_iter().for_each(|metric| findings.withhold(metric.name));
        }
    }
}

/// A protocol that wraps Raft and its probe may lack these metrics, or have its own of the same names.
fn declares_term_metrics(findings: &Findings) -> bool {
    let declared = findings.declared.as_ref();
    declared.is_none_or(|declared| TERM_METRICS.iter().all(|metric| declared.metrics.contains(metric)))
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

fn has_one_leader<P: Elector>(view: &dyn View<P>) -> bool {
    let mut leaders = live(view).filter(|(_, state)| state.leads());
    match (leaders.next(), leaders.next()) {
        (Some(leader), None) => {
            !view.is_frozen(leader.0)
                && live(view).all(|other| !is_linked(view, leader.0, other.0) || follows(leader, other))
        }
        (None, _) => all_follow_one_liar(view, P::leader),
        (Some(_), Some(_)) => false,
    }
}

fn scan_for_one_leader<P: Elector>(view: &dyn View<P>) -> Scan {
    if has_one_leader(view) {
        return Scan::Holds;
    }
    match live(view).find(|(_, state)| state.leads()) {
        Some(leader) => {
            let astray =
                live(view).filter(|&other| !follows(leader, other) && is_linked(view, leader.0, other.0));
            Scan::FailsAt(Vec::from_iter(astray.last().map(|(node, _)| node)))
        }
        // All may come to follow a leader that the probe cannot see.
        None if (0..view.nodes()).any(|node| view.is_byzantine(NodeId(node))) => Scan::Fails,
        None => Scan::FailsAt(Vec::new()),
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
