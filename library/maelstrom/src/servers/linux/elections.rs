//! The metrics of the built-in elections, from the roles that programs print.
//!
//! Output does not say whom a node follows. So a leader *reaches* each running program with roles to which it has a link, unless
//! that leads itself or has printed a later term. Of several leaders that reach a majority, the one with the latest term is
//! effective, or else the one that has won last.

use seedbed_contract::leadership::terms::Terms;
use seedbed_contract::leadership::{Leader, Leadership, by_roles, has_degraded_link, is_linked};
use seedbed_contract::{Findings, Metric, NodeId, Observation, RunEvent, Time, View};
use seedbed_library::opaque::Opaque;
use seedbed_runner::common::remarks::warn_of_results;

use super::cluster::{Cluster, LEADER};
use super::meters::{ProgramEvent, nodes_under_test};

/// With terms in its patterns, this role shows the campaigns.
pub(super) const CANDIDATE: &str = "candidate";

const METRICS: [Metric; 9] = [
    Leadership::UNAVAILABLE,
    Leadership::UNAVAILABLE_TOTAL,
    Leadership::FAILOVER,
    Leadership::ELECTION,
    Leadership::SPLIT_BRAIN,
    Leadership::SPLIT_BRAIN_TOTAL,
    Leadership::OUTCOME,
    Leadership::SETTLED,
    Leadership::AVAILABILITY,
];

#[derive(Clone)]
pub(super) struct Elections {
    /// The nodes of which a leader needs a majority.
    members: Vec<Member>,
    leadership: Leadership,
    /// Only if the output shows them.
    terms: Option<Terms>,
    campaigns: u64,
    /// Whether a node can lose the role `leader` while its program runs.
    can_step_down: bool,
    has_seen_rivals: bool,
    has_lost_degraded_leader: bool,
}

#[derive(Clone, Copy)]
struct Member {
    node: NodeId,
    is_running: bool,
    /// Empty if it has none.
    role: &'static str,
    /// 0 if it is not known.
    term: u64,
    since: Time,
}

impl Member {
    const fn without_program(node: NodeId) -> Self {
        Self { node, is_running: false, role: "", term: 0, since: Time::ZERO }
    }

    fn leads(&self) -> bool {
        self.role == LEADER
    }

    fn reaches(&self, other: &Self, view: &dyn View<Opaque>) -> bool {
        let has_moved_on = self.term > 0 && other.term > self.term;
        let may_follow = other.node == self.node || !(other.leads() || has_moved_on);
        other.is_running && may_follow && is_linked(view, self.node, other.node)
    }
}

impl Elections {
    pub(super) fn metrics(cluster: &Cluster) -> Vec<Metric> {
        let mut metrics = Vec::new();
        if cluster.has_leaders() {
            metrics.extend(METRICS.map(by_roles));
        }
        if cluster.is_for_listing() || shows_campaigns(cluster) {
            metrics.push(Leadership::CAMPAIGNS);
            metrics.extend(Terms::METRICS);
        }
        metrics
    }

    pub(super) fn new(cluster: &Cluster) -> Self {
        let members = nodes_under_test(cluster, |server| !server.roles.is_empty());
        Self {
            members: members.into_iter().map(Member::without_program).collect(),
            leadership: Leadership::default(),
            terms: shows_campaigns(cluster).then(Terms::default),
            campaigns: 0,
            can_step_down: cluster.roles != [LEADER],
            has_seen_rivals: false,
            has_lost_degraded_leader: false,
        }
    }

    pub(super) fn observe(
        &mut self,
        what: &Observation<'_, Opaque>,
        of_program: Option<(NodeId, ProgramEvent)>,
        view: &dyn View<Opaque>,
        findings: &mut Findings,
    ) {
        self.leadership.begin(findings);
        if let Some((node, event)) = of_program {
            return self.follow_program(node, event, view, findings);
        }
        match *what {
            Observation::Up { node, .. } if view.lost_data(node) => {
                self.terms.iter_mut().for_each(|terms| terms.note_lost_disk(node));
            }
            Observation::Links => {
                self.leadership.note_links(view);
                self.update(view, findings);
                self.leadership.note_failure(view.now(), findings);
            }
            Observation::Healed => {
                self.leadership.report_outcome(view.now(), findings);
                // Healing opens the links without an event of its own.
                self.update(view, findings);
            }
            Observation::End => self.finish(view.now(), findings),
            _ => {}
        }
    }

    pub(super) fn on_event(
        &mut self,
        event: RunEvent<'_, Opaque>,
        view: &dyn View<Opaque>,
        findings: &mut Findings,
    ) {
        match event {
            RunEvent::Began { measured_from } => {
                self.terms.iter_mut().for_each(|terms| terms.measured_from = measured_from);
            }
            RunEvent::Paused { .. } => {
                self.update(view, findings);
                self.leadership.note_failure(view.now(), findings);
            }
            RunEvent::Resumed { .. } => self.update(view, findings),
            _ => {}
        }
    }

    fn follow_program(
        &mut self,
        node: NodeId,
        event: ProgramEvent,
        view: &dyn View<Opaque>,
        findings: &mut Findings,
    ) {
        let now = view.now();
        let Some(member) = self.members.iter_mut().find(|member| member.node == node) else { return };
        match event {
            ProgramEvent::Started => {
                member.is_running = true;
                self.update(view, findings);
            }
            ProgramEvent::TookRole { role, term } => {
                *member = Member { role, term, since: now, ..*member };
                self.note_role(node, role, term, now, findings);
                let before = self.leadership.effective();
                self.update(view, findings);
                if let Some((deposed, _)) = before.filter(|_| self.leadership.effective() != before) {
                    self.has_lost_degraded_leader |= has_degraded_link(deposed, view);
                }
            }
            // For its peers, a program that exits has crashed.
            ProgramEvent::Exited | ProgramEvent::Crashed => {
                if std::mem::replace(member, Member::without_program(node)).leads() {
                    self.leadership.note_crash_of_leader(now, findings);
                }
                self.update(view, findings);
                self.leadership.note_failure(now, findings);
            }
        }
    }

    fn note_role(&mut self, node: NodeId, role: &str, term: u64, now: Time, findings: &mut Findings) {
        if role == LEADER {
            self.leadership.note_victory(now, findings);
            self.terms.iter_mut().for_each(|terms| terms.note_victory(term));
        } else if role == CANDIDATE {
            self.campaigns += 1;
            self.terms.iter_mut().for_each(|terms| terms.note_campaign(node, term, now));
        }
    }

    fn update(&mut self, view: &dyn View<Opaque>, findings: &mut Findings) {
        let leaders = || self.members.iter().filter(|member| member.leads());
        let with_majority = leaders().filter(|leader| self.has_majority(leader, view));
        let effective: Option<Leader> = with_majority
            .max_by_key(|leader| (leader.term, leader.since))
            .map(|leader| (leader.node, leader.term));
        let count = leaders().count();
        self.has_seen_rivals |= count > 1;
        self.leadership.update(count, effective, view.now(), findings);
    }

    fn has_majority(&self, leader: &Member, view: &dyn View<Opaque>) -> bool {
        let reached = self.members.iter().filter(|other| leader.reaches(other, view)).count();
        // A primary and its backup could never fail over if each needed the other.
        let is_out = |member: &Member| !member.is_running || view.is_frozen(member.node);
        let is_last_of_pair = self.members.len() == 2 && reached == 1 && self.members.iter().any(is_out);
        reached > self.members.len() / 2 || is_last_of_pair
    }

    fn finish(&mut self, now: Time, findings: &mut Findings) {
        self.leadership.finish(now, findings);
        if let Some(terms) = &self.terms {
            findings.number(Leadership::CAMPAIGNS.name, self.campaigns as f64);
            let candidates = self.members.iter().filter(|member| member.role == CANDIDATE);
            terms.report(&candidates.map(|member| member.term).collect::<Vec<_>>(), findings);
        }
        if self.has_lost_degraded_leader {
            warn_of_results(findings, Leadership::DEGRADED_WARNING.into());
        }
        if self.has_seen_rivals && !self.can_step_down {
            let text = "no pattern shows that a leader steps down, so the times with two leaders or none are unknown: add \
                        one for `follower`";
            warn_of_results(findings, text.into());
            let spoilt = METRICS.into_iter().filter(|metric| *metric != Leadership::ELECTION);
            spoilt.for_each(|metric| findings.withhold(metric.name));
        }
    }
}

/// Without its term, a second campaign of a candidate would go unseen.
fn shows_campaigns(cluster: &Cluster) -> bool {
    let signs = cluster.nodes().flat_map(|node| &cluster.server(node).roles);
    let mut of_elections = signs.filter(|sign| [LEADER, CANDIDATE].contains(&sign.role));
    cluster.has_leaders()
        && cluster.roles.contains(&CANDIDATE)
        && of_elections.all(|sign| sign.pattern.has_term())
}
