//! Tracks the role, term and leader that each node reports, and derives the election metrics and conditions from them.

use std::collections::BTreeMap;

use seedbed_contract::leadership::census::{Belief, Census};
use seedbed_contract::leadership::conditions::Successors;
use seedbed_contract::leadership::terms::Terms;
use seedbed_contract::leadership::{Leader, Leadership, has_degraded_link, is_linked};
use seedbed_contract::{Duration, Findings, NodeId, Time, unknown_condition};

use super::erased_view::QuorumViewRef;
use super::metric_set::ElectionMetricSet;
use super::{MAJORITY_LED, ONE_LEADER};
use crate::common::remarks::warn_of_results;
use crate::plan::metrics::THROUGHPUT;

const CANDIDATE_ROLE: &str = "candidate";
const DOWN_ROLE: &str = "down";

const NO_FOLLOWER_WARNING: &str = "nodes have led, but no other node has ever named a leader, so availability and failover are unknown: report whom each node follows";

/// The time within which a follower is expected to name its leader, unless a fault prevents it.
const LEADER_DISCOVERY_TIME: Duration = Duration::from_secs(1);

const NO_MAJORITY_WARNING: &str = "a node has won a term without reaching a majority at any time of its campaign, but availability and failover \
    count only leaders with a majority: if that is meant, declare the quorums (docs/simulate/property-tests.md)";

/// The role, term, leader and voting state that a running node reports.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) struct NodeStatus {
    pub(super) belief: Belief,
    pub(super) is_voter: bool,
    pub(super) voters: Option<u32>,
}

#[derive(Clone, Copy)]
struct TrackedNode {
    status: Option<NodeStatus>,
    role_since: Time,
    /// When the node started, or last changed its term. No campaign for a later victory begins before this.
    term_since: Time,
    /// When the node went down or was paused. `None` while it runs.
    absent_since: Option<Time>,
    /// The last reported term. Like `is_voter`, it is kept while the node is down.
    term: u64,
    is_voter: bool,
}

impl TrackedNode {
    fn belief(&self) -> Option<Belief> {
        self.status.map(|status| status.belief)
    }

    fn role(&self) -> &'static str {
        self.belief().map_or(DOWN_ROLE, |belief| belief.role)
    }

    fn leads(&self) -> bool {
        self.belief().is_some_and(|belief| belief.leads)
    }
}

#[derive(Clone)]
pub(super) struct ElectionTracker {
    members: Vec<TrackedNode>,
    voters: usize,
    up: usize,
    /// The nodes that believe that they lead, in the order of their victories.
    leaders: Vec<NodeId>,
    /// The count of each leader's followers. `None` if the nodes do not say whom they follow.
    census: Option<Census>,
    leadership: Leadership,
    terms: Terms,
    campaigns: u64,
    pub(super) elections_won: u64,
    has_seen_candidate: bool,
    pub(super) has_served_client: bool,
    successors: Successors,
    has_seen_follower: bool,
    /// Since when some leader has had a healthy link to another node. It is updated only until the first follower appears.
    reachable_since: Option<Time>,
    was_long_reachable: bool,
    has_lost_degraded_leader: bool,
    has_won_without_majority: bool,
    links_changed_at: Option<Time>,
    /// The cached verdict on `one-leader`, which is valid until the leadership is next updated.
    cached_one_leader: Option<bool>,
    /// The election metrics so far. They are kept apart until the end, because the protocol may have metrics of the same names.
    measured: Findings,
}

impl ElectionTracker {
    pub(super) fn new(nodes: u32, knows_followers: bool, measured_from: Time) -> Self {
        let nodes = nodes as usize;
        let unstarted = TrackedNode {
            status: None,
            role_since: Time::ZERO,
            term_since: Time::ZERO,
            absent_since: Some(Time::ZERO),
            term: 0,
            is_voter: true,
        };
        let mut tracker = Self {
            members: vec![unstarted; nodes],
            voters: nodes,
            up: 0,
            leaders: Vec::new(),
            census: knows_followers.then(|| Census::new(nodes)),
            leadership: Leadership::default(),
            terms: Terms::default(),
            campaigns: 0,
            elections_won: 0,
            has_seen_candidate: false,
            has_served_client: false,
            successors: Successors::default(),
            has_seen_follower: false,
            reachable_since: None,
            was_long_reachable: false,
            has_lost_degraded_leader: false,
            has_won_without_majority: false,
            links_changed_at: None,
            cached_one_leader: None,
            measured: Findings::default(),
        };
        tracker.terms.measured_from = measured_from;
        tracker.leadership.begin(&mut tracker.measured);
        tracker
    }

    pub(super) fn on_up(&mut self, node: NodeId, has_lost_data: bool) {
        self.successors = Successors::default();
        if has_lost_data {
            self.terms.note_lost_disk(node);
            self.members[node.0 as usize].term = 0;
        }
    }

    /// Updates a node's status and the metrics after it has taken a step, or has gone down (`None`).
    pub(super) fn set_status(&mut self, node: NodeId, status: Option<NodeStatus>, view: QuorumViewRef<'_>) {
        let member = &mut self.members[node.0 as usize];
        if member.status == status {
            // Any step of a leader may change its quorums.
            if member.leads() && view.has_quorums() {
                self.update_leadership(view);
            }
            return;
        }
        let before = *member;
        member.status = status;
        if let Some(status) = status {
            if before.status.is_none() || status.belief.term != before.term {
                member.term_since = view.now();
            }
            member.term = status.belief.term;
            member.is_voter = status.is_voter;
        }
        member.absent_since = status.is_none().then(|| before.absent_since.unwrap_or(view.now()));
        if member.role() != before.role() {
            member.role_since = view.now();
            add_role_span(node, &before, view.now(), &mut self.measured);
        }
        self.voters = self.voters + usize::from(member.is_voter) - usize::from(before.is_voter);
        self.up = self.up + usize::from(status.is_some()) - usize::from(before.status.is_some());
        match status {
            Some(status) => self.on_belief_change(node, &before, status.belief, view),
            None => self.on_down(node, &before, view),
        }
    }

    fn on_belief_change(
        &mut self,
        node: NodeId,
        before: &TrackedNode,
        belief: Belief,
        view: QuorumViewRef<'_>,
    ) {
        let now = view.now();
        self.has_seen_follower |= !belief.leads && belief.leader.is_some();
        self.has_seen_candidate |= belief.role == CANDIDATE_ROLE;
        // A node may campaign and win in one step.
        if belief.term > before.term && (belief.leads || belief.role == CANDIDATE_ROLE) {
            self.campaigns += 1;
            self.terms.note_campaign(node, belief.term, now);
        }
        if belief.leads && (!before.leads() || belief.term != before.term) {
            self.elections_won += 1;
            self.successors.add();
            self.terms.note_victory(belief.term);
            self.leadership.note_victory(now, &mut self.measured);
            self.has_won_without_majority =
                self.has_won_without_majority || belief.term > 0 && self.lacked_majority(node, before, view);
        }
        // Inspecting the faults takes time for each node, so it is skipped for new followers.
        if belief.leads || belief.role == CANDIDATE_ROLE {
            self.successors.note_change(view);
        }
        let effective = self.leadership.effective();
        let has_latest_majority = effective.is_some_and(|(leader, _)| self.leaders.last() == Some(&leader));
        if belief.leads != before.leads() {
            self.set_leading(node, belief.leads, now);
        } else if self.census.is_none() && (before.status.is_some() || has_latest_majority) {
            // By roles alone, such a change cannot make another leader effective.
            return;
        }
        self.census.iter_mut().for_each(|census| census.outdate(node));
        self.update_leadership(view);
        if let Some((deposed, _)) = effective.filter(|_| self.leadership.effective() != effective) {
            self.has_lost_degraded_leader = self.has_lost_degraded_leader || has_degraded_link(deposed, view);
        }
    }

    /// Whether a winner certainly could not reach a majority during its campaign. Voters may come and go, so each one counts that was
    /// reachable at any time of the campaign.
    fn lacked_majority(&self, winner: NodeId, before: &TrackedNode, view: QuorumViewRef<'_>) -> bool {
        // A node that states its number of voters changes its members, and counts its own majority.
        let Some(NodeStatus { voters: None, .. }) = before.status.filter(|_| !view.has_quorums()) else {
            return false;
        };
        let is_in_campaign = |time: Time| time >= before.term_since;
        let was_in_reach = |(node, member): &(NodeId, &TrackedNode)| match member.absent_since {
            _ if *node == winner || view.is_byzantine(*node) => true,
            Some(since) => is_in_campaign(since),
            None => self.links_changed_at.is_some_and(is_in_campaign) || is_linked(view, winner, *node),
        };
        (0..).map(NodeId).zip(&self.members).filter(was_in_reach).count() <= self.voters / 2
    }

    fn on_down(&mut self, node: NodeId, before: &TrackedNode, view: QuorumViewRef<'_>) {
        self.successors = Successors::default();
        if before.leads() {
            self.set_leading(node, false, view.now());
            self.leadership.note_crash_of_leader(view.now(), &mut self.measured);
        }
        self.census.iter_mut().for_each(|census| census.outdate_with_followers(node));
        self.update_leadership(view);
        self.leadership.note_failure(view.now(), &mut self.measured);
    }

    fn set_leading(&mut self, node: NodeId, leads: bool, now: Time) {
        if leads {
            self.leaders.push(node);
        } else {
            self.leaders.retain(|leader| *leader != node);
        }
        self.measured.series(Leadership::LEADERS.name, now, self.leaders.len() as f64);
    }

    pub(super) fn on_pause_change(&mut self, node: NodeId, view: QuorumViewRef<'_>) {
        let member = &mut self.members[node.0 as usize];
        if member.status.is_some() {
            member.absent_since = view.is_frozen(node).then(|| view.now());
        }
        self.census.iter_mut().for_each(|census| census.outdate_with_followers(node));
        self.update_leadership(view);
        if view.is_frozen(node) {
            self.leadership.note_failure(view.now(), &mut self.measured);
        }
    }

    pub(super) fn on_links_changed(&mut self, view: QuorumViewRef<'_>) {
        self.successors = Successors::default();
        self.leadership.note_links(view);
        self.recount_followers(view);
        self.leadership.note_failure(view.now(), &mut self.measured);
    }

    pub(super) fn on_healed(&mut self, view: QuorumViewRef<'_>) {
        self.leadership.report_outcome(view.now(), &mut self.measured);
        // Healing opens the links without an event of its own.
        self.recount_followers(view);
    }

    fn recount_followers(&mut self, view: QuorumViewRef<'_>) {
        self.links_changed_at = Some(view.now());
        self.census.iter_mut().for_each(|census| *census = Census::new(self.members.len()));
        self.update_leadership(view);
    }

    fn update_leadership(&mut self, view: QuorumViewRef<'_>) {
        self.cached_one_leader = None;
        let effective = self.effective_leader(view);
        self.leadership.update(self.leaders.len(), effective, view.now(), &mut self.measured);
        if self.census.is_some() && !self.has_seen_follower {
            self.update_reachability(view);
        }
    }

    fn update_reachability(&mut self, view: QuorumViewRef<'_>) {
        let is_in_reach = |&leader: &NodeId| {
            let hears = |(node, member): (NodeId, &TrackedNode)| {
                node != leader && member.status.is_some() && is_linked(view, leader, node)
            };
            !has_degraded_link(leader, view) && (0..).map(NodeId).zip(&self.members).any(hears)
        };
        let since = self.leaders.iter().any(is_in_reach).then(|| self.reachable_since.unwrap_or(view.now()));
        self.was_long_reachable = self.had_time_to_discover_leader(view.now());
        self.reachable_since = since;
    }

    fn had_time_to_discover_leader(&self, now: Time) -> bool {
        self.was_long_reachable
            || self.reachable_since.is_some_and(|since| now.since(since) >= LEADER_DISCOVERY_TIME)
    }

    /// The leader of the highest term whose followers form a declared quorum. It scans all nodes, because a census has only counts.
    fn leader_with_quorum(&self, view: QuorumViewRef<'_>) -> Option<Leader> {
        let with_term = |leader: &NodeId| (*leader, self.members[leader.0 as usize].term);
        let has_quorum = |&(leader, term): &Leader| {
            let follows = |belief: Belief| match self.census {
                Some(_) => belief.leader == Some(leader) && belief.term == term,
                None => !belief.leads || belief.leader == Some(leader),
            };
            let is_reached = |node: &NodeId| {
                self.members[node.0 as usize].belief().is_some_and(follows) && is_linked(view, leader, *node)
            };
            let reached: Vec<NodeId> = (0..view.nodes()).map(NodeId).filter(is_reached).collect();
            !view.is_frozen(leader) && view.is_quorum(leader, &reached)
        };
        // Of equal terms, the latest victory counts.
        self.leaders.iter().map(with_term).filter(has_quorum).max_by_key(|(_, term)| *term)
    }

    fn effective_leader(&mut self, view: QuorumViewRef<'_>) -> Option<Leader> {
        if view.has_quorums() {
            return self.leader_with_quorum(view);
        }
        let member = |node: NodeId| &self.members[node.0 as usize];
        let Some(census) = &mut self.census else {
            let others_needed = self.voters / 2;
            if self.up - self.leaders.len() < others_needed {
                return None;
            }
            let has_majority = |leader: &&NodeId| {
                let may_follow = |node: &NodeId| {
                    member(*node).status.is_some()
                        && !member(*node).leads()
                        && is_linked(view, **leader, *node)
                };
                !view.is_frozen(**leader)
                    && (0..view.nodes()).map(NodeId).filter(may_follow).take(others_needed).count()
                        == others_needed
            };
            return self.leaders.iter().rfind(has_majority).map(|leader| (*leader, 0));
        };
        let voters_of =
            |node| member(node).status.and_then(|it| it.voters).map_or(self.voters, |voters| voters as usize);
        let claimants = census.claimants(view, |node| member(node).belief());
        let with_majority =
            claimants.iter().filter(|claimant| claimant.reached > voters_of(claimant.node) / 2);
        with_majority
            .max_by_key(|claimant| (claimant.term, claimant.node))
            .map(|claimant| (claimant.node, claimant.term))
    }

    pub(super) fn holds(&self, condition: &str, view: QuorumViewRef<'_>) -> bool {
        match condition {
            ONE_LEADER => self.has_one_leader(view),
            MAJORITY_LED => self.leadership.effective().is_some(),
            "settles" => self.successors.settles(),
            "steady" => self.successors.is_steady(),
            other => unknown_condition(other),
        }
    }

    pub(super) fn holds_cached(&mut self, condition: &str, view: QuorumViewRef<'_>) -> bool {
        // Without a leader, the verdict also depends on who has become Byzantine.
        if condition != ONE_LEADER || self.leaders.is_empty() {
            return self.holds(condition, view);
        }
        let holds = self.cached_one_leader.unwrap_or_else(|| self.has_one_leader(view));
        *self.cached_one_leader.insert(holds)
    }

    fn has_one_leader(&self, view: QuorumViewRef<'_>) -> bool {
        let voters = self.members.iter().enumerate().rev().filter(|(_, member)| member.is_voter);
        let mut beliefs = voters.filter_map(|(node, member)| Some((NodeId(node as u32), member.belief()?)));
        match self.leaders[..] {
            [leader] => {
                let term = self.members[leader.0 as usize].term;
                let follows = |belief: Belief| belief.leader == Some(leader) && belief.term == term;
                !view.is_frozen(leader)
                    && (self.census.is_none()
                        || beliefs.all(|(node, belief)| follows(belief) || !is_linked(view, leader, node)))
            }
            // The state of a Byzantine leader is hidden, so only its followers show that it leads.
            [] => {
                let first = beliefs.next().and_then(|(_, belief)| belief.leader);
                first.is_some_and(|leader| leader.0 < view.nodes() && view.is_byzantine(leader))
                    && beliefs.all(|(_, belief)| belief.leader == first)
            }
            _ => false,
        }
    }

    /// Discards the samples of the warm-up, which the observer has not seen yet. The observer subtracts the totals itself.
    pub(super) fn end_warm_up(&mut self) {
        self.measured.samples.clear();
        self.measured.unfinished.clear();
    }

    /// Adds the metrics of `metric_set`, and any warnings about them, to the findings of the run.
    pub(super) fn finish(
        &mut self,
        metric_set: &ElectionMetricSet,
        has_clients: bool,
        now: Time,
        findings: &mut Findings,
    ) {
        let mut measured = std::mem::take(&mut self.measured);
        self.leadership.finish(now, &mut measured);
        self.leadership.report_first_leader(now, &mut measured);
        measured.number(Leadership::LEADER_CHANGES.name, self.elections_won.saturating_sub(1) as f64);
        // Only a rising term shows the second campaign of a candidate. So without terms, these metrics have no value.
        if self.campaigns > 0 {
            measured.number(Leadership::CAMPAIGNS.name, self.campaigns as f64);
            let candidates = self.members.iter().filter(|member| member.role() == CANDIDATE_ROLE);
            self.terms.report(&candidates.map(|member| member.term).collect::<Vec<_>>(), &mut measured);
        }
        if findings.spans.is_empty() {
            (0..)
                .map(NodeId)
                .zip(&self.members)
                .for_each(|(node, member)| add_role_span(node, member, now, &mut measured));
            findings.spans = measured.spans;
        }
        // A store in which no node has ever campaigned is leaderless and gets no metrics, unless it has failed all its clients.
        let is_idle_store =
            !has_clients && !metric_set.fills_unavailable && metric_set.metrics.contains(&THROUGHPUT);
        if (self.has_served_client || is_idle_store) && self.elections_won == 0 && !self.has_seen_candidate {
            return;
        }
        merge_metrics(measured.numbers, &mut findings.numbers, metric_set);
        merge_metrics(measured.ratios, &mut findings.ratios, metric_set);
        merge_metrics(measured.words, &mut findings.words, metric_set);
        merge_metrics(measured.samples, &mut findings.samples, metric_set);
        merge_metrics(measured.unfinished, &mut findings.unfinished, metric_set);
        merge_metrics(measured.series, &mut findings.series, metric_set);
        if self.census.is_some() && metric_set.has_metric(Leadership::UNAVAILABLE.name) {
            if self.has_lost_degraded_leader && !has_clients {
                warn_of_results(findings, Leadership::DEGRADED_WARNING.into());
            }
            if self.has_won_without_majority {
                warn_of_results(findings, NO_MAJORITY_WARNING.into());
            }
            if self.elections_won > 0
                && self.voters > 1
                && !self.has_seen_follower
                // Faults may have cut off each leader before anybody heard of it.
                && (self.links_changed_at.is_none() || self.had_time_to_discover_leader(now))
                && self.leadership.effective().is_none()
            {
                warn_of_results(findings, NO_FOLLOWER_WARNING.into());
                let measured = Leadership::OF_REACH.into_iter().filter(|it| metric_set.has_metric(it.name));
                measured.for_each(|metric| findings.withhold(metric.name));
            }
        }
    }
}

fn add_role_span(node: NodeId, member: &TrackedNode, end: Time, measured: &mut Findings) {
    if !member.role().is_empty() {
        measured.span(node, member.role(), member.role_since, end);
    }
}

fn merge_metrics<T>(
    from: BTreeMap<&'static str, T>,
    to: &mut BTreeMap<&'static str, T>,
    set: &ElectionMetricSet,
) {
    let is_wanted =
        |name: &str| set.has_metric(name) || set.fills_unavailable && name == Leadership::UNAVAILABLE.name;
    to.extend(from.into_iter().filter(|(name, _)| is_wanted(name)));
}
