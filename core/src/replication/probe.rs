//! Watches a group from outside: the promises of Raft (paper, figure 3), and how long it cannot write.

use std::sync::Arc;

use super::entry::Shared;
use super::follower::Standing;
use super::group::Group;
use super::log::Log;
use super::messages::{Command, Message, Notice, Outcome};
use super::subject::MachineSubject;
use crate::contract::{
    Check, CommandId, Findings, Machine, Metric, NodeId, Observation, Probe, Time, View, unknown_condition,
};
use crate::election;
use crate::election::raft::{self, Position};
use crate::ordered::{OrderedMap, OrderedSet};

/// The entries that the probe remembers, to compare them.
const ENTRIES_MAX: usize = 100_000;

/// The metrics of every group.
pub const METRICS: &[Metric] = &[
    Metric::samples("election_ms", "ms", "from the crash of a leader until the next node becomes leader"),
    Metric::samples("unavailable_ms", "ms", "each interval without a leader, after the first one"),
    Metric::total("elections", "", "campaigns that nodes started"),
    Metric::total("leader_changes", "", "how often a node became leader, not counting the first time"),
    Metric::total("messages", "", "messages sent between nodes"),
    Metric::number("committed", "", "entries of the log that are committed at the end"),
    Metric::total("checkpoints", "", "checkpoints that nodes have written"),
    Metric::total("installed", "", "how often a node got the state of its leader instead of entries"),
];

const fn check(name: &'static str, about: &'static str) -> Check {
    Check { name, about }
}

/// The promises of every group.
pub const PROMISES: &[Check] = &[
    check("election-safety", "in each term, at most one node becomes leader"),
    check("one-vote", "no node votes for two candidates in the same term, even if it crashes in between"),
    check("append-only", "a leader never changes or removes entries of its log"),
    check(
        "log-matching",
        "if two logs have an entry of the same index and term, they are the same up to there",
    ),
    check("leader-completeness", "each leader has all committed entries in its log"),
    check("state-machine-safety", "no two nodes apply different entries at the same index"),
    check("nothing-lost", "what a client was told is committed, and stays so"),
    check("successor-caught-up", "a leader hands the lead only to a node that has all its entries"),
];

/// The conditions of every group.
pub const CONDITIONS: &[Check] = &[
    check("has-leader", "a node leads, and all live members that can reach it follow it"),
    check("caught-up", "all live members have applied the same entries"),
];

/// Measures and checks a group.
#[derive(Clone, Debug)]
pub struct GroupProbe<M: Machine> {
    nodes: Vec<Seen>,
    leaders: OrderedMap<u64, NodeId>,
    /// The candidate that each node has voted for, by term.
    votes: OrderedMap<(u64, NodeId), NodeId>,
    /// All entries in any log, by index and term, each with the term of the entry before it.
    entries: OrderedMap<(u64, u64), Known<M::Entry>>,
    /// The terms of committed entries, by index, each with the term of the node that was the first to commit it.
    committed: OrderedMap<u64, (u64, u64)>,
    /// The last entry that a client knows of.
    told: u64,
    /// Nodes that have lost data and are not brought up to date yet.
    behind: OrderedSet<NodeId>,
    /// More disks have lost data than a group can tolerate, so nothing is promised any more.
    is_void: bool,
    /// Nodes that have ever lost data: a leader may count on entries that they had before.
    forgetful: OrderedSet<NodeId>,
    /// The questions that have no answer yet, if the machine makes promises about its answers.
    queries: OrderedMap<CommandId, M::Query>,
    leader: Option<NodeId>,
    lost_leader: Option<Time>,
    bereft: Option<Time>,
}

/// An entry, and the term of the one before it.
type Known<E> = (Shared<E>, u64);

/// What the probe last saw of a node.
#[derive(Clone, Copy, Debug, Default)]
struct Seen {
    last: Position,
    committed: u64,
    /// The term in which the node leads.
    leads: Option<u64>,
}

impl<M: MachineSubject> Probe<Group<M>> for GroupProbe<M> {
    fn new(config: &super::Config<M::Rules>, nodes: u32) -> Self {
        Self::of(config, nodes)
    }

    fn observe(
        &mut self,
        what: Observation<'_, Group<M>>,
        view: &dyn View<Group<M>>,
        findings: &mut Findings,
    ) {
        match what {
            Observation::Command {
                id, command: Command::Query(query) | Command::ReadLocal(query), ..
            } if !M::PROMISES.is_empty() && self.queries.len() < ENTRIES_MAX => {
                self.queries.insert(id, query.clone());
            }
            Observation::Reply { node, id, reply } => {
                let query = self.queries.remove(&id);
                let Outcome::Done { index, answer } = reply else { return self.look(node, view, findings) };
                self.answered(node, *index, view, findings);
                if let Some((check, wrong)) = query.and_then(|query| M::judge(&query, answer)) {
                    findings.violation(check, view.now(), || format!("{node} {wrong}"));
                }
            }
            other => self.watch(other, view, findings),
        }
    }

    fn holds(&self, condition: &str, view: &dyn View<Group<M>>) -> bool {
        Self::is_met(condition, view)
    }
}

/// What holds for any machine. [`LogProbe`](super::LogProbe) calls these methods for a log inside another protocol.
impl<M: Machine> GroupProbe<M> {
    pub(super) fn of(_: &super::Config<M::Rules>, nodes: u32) -> Self {
        Self {
            nodes: vec![Seen::default(); nodes as usize],
            leaders: OrderedMap::new(),
            votes: OrderedMap::new(),
            entries: OrderedMap::new(),
            committed: OrderedMap::new(),
            told: 0,
            behind: OrderedSet::new(),
            is_void: false,
            forgetful: OrderedSet::new(),
            queries: OrderedMap::new(),
            leader: None,
            lost_leader: None,
            bereft: None,
        }
    }

    /// Handles all events but commands and replies.
    pub(super) fn watch(
        &mut self,
        what: Observation<'_, Group<M>>,
        view: &dyn View<Group<M>>,
        findings: &mut Findings,
    ) {
        match what {
            Observation::Sent { from, to, message } => {
                if from != to {
                    findings.add("messages", 1.0);
                }
                match message {
                    Message::Election { message: raft::Message::Vote { term, granted: true }, .. } => {
                        self.vote(*term, from, to, view.now(), findings);
                    }
                    Message::Election { .. } => {}
                    Message::TakeOver { term } => self.hand_over(from, to, *term, view, findings),
                    _ => self.look(from, view, findings),
                }
            }
            Observation::Notice { node, notice } => {
                self.notice(node, notice, view, findings);
                self.look(node, view, findings);
            }
            Observation::Up { node, .. } => self.up(node, view),
            Observation::Down { node } => self.down(node, view.now()),
            Observation::Links if !self.behind.is_empty() => self.is_void = true,
            Observation::End => self.finish(view, findings),
            Observation::Command { .. }
            | Observation::Reply { .. }
            | Observation::Links
            | Observation::Healed => {}
        }
    }

    /// A node has given an answer that names this entry.
    pub(super) fn answered(
        &mut self,
        node: NodeId,
        index: u64,
        view: &dyn View<Group<M>>,
        findings: &mut Findings,
    ) {
        self.look(node, view, findings);
        self.reply(index, view, findings);
    }

    /// Whether one of the [`CONDITIONS`] holds.
    pub(super) fn is_met(condition: &str, view: &dyn View<Group<M>>) -> bool {
        match condition {
            "has-leader" => has_leader(view),
            "caught-up" => latest_leader(view).is_some_and(|(_, leading)| {
                live(view)
                    .filter(|(node, _)| leading.members().contains(*node))
                    .all(|(_, state)| state.applied() == leading.applied())
            }),
            other => unknown_condition(other),
        }
    }
}

impl<M: Machine> GroupProbe<M> {
    fn notice(&mut self, node: NodeId, notice: &Notice, view: &dyn View<Group<M>>, findings: &mut Findings) {
        match notice {
            Notice::Election(election::Notice::Leading { term }) => self.lead(node, *term, view, findings),
            Notice::Election(election::Notice::SteppedDown { .. }) => self.lose(node, view.now()),
            Notice::Election(election::Notice::Campaigning { .. }) => findings.add("elections", 1.0),
            Notice::Checkpoint { .. } => findings.add("checkpoints", 1.0),
            Notice::Installed { .. } => findings.add("installed", 1.0),
            Notice::Back => {
                self.behind.remove(&node);
            }
            _ => {}
        }
    }

    fn lead(&mut self, node: NodeId, term: u64, view: &dyn View<Group<M>>, findings: &mut Findings) {
        let now = view.now();
        if let Some(other) = self.leaders.insert(term, node)
            && !self.is_void
        {
            findings.violation("election-safety", now, || {
                format!("{node} becomes leader in term {term}, as {other} did")
            });
        }
        if self.leaders.len() > 1 {
            findings.add("leader_changes", 1.0);
        }
        if let Some(since) = self.lost_leader.take() {
            findings.sample("unavailable_ms", now.since(since).as_millis_f64());
        }
        if let Some(since) = self.bereft.take() {
            findings.sample("election_ms", now.since(since).as_millis_f64());
        }
        self.leader = Some(node);
        let Some(state) = view.state(node).filter(|_| !self.is_void) else { return };
        // A leader of an earlier term, whose votes arrive late, need not have them.
        let is_earlier = |(_, (_, in_term)): &(&u64, &(u64, u64))| *in_term < term;
        let earlier = self.committed.iter().rfind(is_earlier).map(|(index, (of_term, _))| (*index, *of_term));
        if let Some((index, committed)) = earlier
            && index > state.log.base().index
            && state.log.term(index) != Some(committed)
        {
            findings.violation("leader-completeness", now, || {
                format!("{node} leads in term {term} without the committed entry {index} of term {committed}")
            });
        }
    }

    fn vote(&mut self, term: u64, node: NodeId, to: NodeId, now: Time, findings: &mut Findings) {
        let first = *self.votes.entry((term, node)).or_insert(to);
        if first != to && !self.is_void {
            findings
                .violation("one-vote", now, || format!("{node} votes for {first} and {to} in term {term}"));
        }
        if self.votes.len() > ENTRIES_MAX {
            self.votes.pop_first();
        }
    }

    /// A successor that lacks entries loses its election, and the group is without a leader for a timeout.
    fn hand_over(
        &self,
        from: NodeId,
        to: NodeId,
        term: u64,
        view: &dyn View<Group<M>>,
        findings: &mut Findings,
    ) {
        if let (Some(leader), Some(successor)) = (view.state(from), view.state(to))
            && let (last, has) = (leader.log.last(), successor.log.last())
            && successor.term() == term
            && has < last
            && !(self.is_void || self.forgetful.contains(&to))
        {
            findings.violation("successor-caught-up", view.now(), || {
                format!(
                    "{from} hands the lead to {to}, which has {} of its {} entries",
                    has.index, last.index
                )
            });
        }
    }

    fn lose(&mut self, node: NodeId, now: Time) {
        if self.leader == Some(node) {
            self.leader = None;
            self.lost_leader.get_or_insert(now);
        }
    }

    fn up(&mut self, node: NodeId, view: &dyn View<Group<M>>) {
        if let Some(seen) = self.nodes.get_mut(node.0 as usize) {
            *seen = Seen::default();
        }
        if view.lost_data(node) {
            // One old copy is repaired by the others, if they are all there.
            let is_well = |other: NodeId| {
                other == node
                    || view.state(other).is_some_and(|state| matches!(state.standing, Standing::Sound))
                        && view.linked(node, other)
                        && view.linked(other, node)
            };
            self.is_void |= !(0..view.nodes()).map(NodeId).all(is_well);
            self.behind.insert(node);
            self.forgetful.insert(node);
        }
    }

    fn down(&mut self, node: NodeId, now: Time) {
        self.is_void |= self.behind.iter().any(|behind| *behind != node);
        if self.leader == Some(node) {
            self.bereft = Some(now);
        }
        self.lose(node, now);
    }

    /// Compares the log of a node with all others, as far as it has changed.
    fn look(&mut self, node: NodeId, view: &dyn View<Group<M>>, findings: &mut Findings) {
        let Some(state) = view.state(node) else { return };
        let Some(&seen) = self.nodes.get(node.0 as usize) else { return };
        let now = Seen {
            last: state.log.last(),
            committed: state.committed,
            leads: state.leads().then(|| state.term()),
        };
        if seen.last == now.last && seen.committed == now.committed && seen.leads == now.leads {
            return;
        }
        let keeps = state.log.has(seen.last) || seen.last.index <= state.log.base().index;
        if now.leads.is_some() && seen.leads == now.leads && !keeps {
            findings.violation("append-only", view.now(), || {
                format!(
                    "{node} leads and no longer has its entry {} of term {}",
                    seen.last.index, seen.last.term
                )
            });
        }
        self.match_entries(node, if keeps { seen.last.index } else { 0 }, state, view, findings);
        self.match_committed(node, seen.committed, state, view, findings);
        self.nodes[node.0 as usize] = now;
    }

    /// Compares the entries after `from` with those of the same index and term in other logs.
    fn match_entries(
        &mut self,
        node: NodeId,
        from: u64,
        state: &Group<M>,
        view: &dyn View<Group<M>>,
        findings: &mut Findings,
    ) {
        let log: &Log<M::Entry> = &state.log;
        for index in from.max(log.base().index) + 1..=log.last().index {
            let (Some(entry), Some(before)) = (log.get(index), log.term(index - 1)) else { continue };
            let known = self.entries.entry((index, entry.term)).or_insert_with(|| (entry.clone(), before));
            let is_same = Arc::ptr_eq(&known.0, entry) || known.0 == *entry;
            if !(is_same && known.1 == before || self.is_void) {
                findings.violation("log-matching", view.now(), || {
                    format!("the entry {index} of term {} at {node} differs from that of another node, or the one before it", entry.term)
                });
            }
            if self.entries.len() > ENTRIES_MAX {
                self.entries.pop_first();
            }
        }
    }

    fn match_committed(
        &mut self,
        node: NodeId,
        from: u64,
        state: &Group<M>,
        view: &dyn View<Group<M>>,
        findings: &mut Findings,
    ) {
        for index in from.max(state.log.base().index) + 1..=state.committed {
            let Some(term) = state.log.term(index) else { continue };
            let (known, _) = *self.committed.entry(index).or_insert((term, state.term()));
            if known != term && !self.is_void {
                findings.violation("state-machine-safety", view.now(), || {
                    format!(
                        "{node} commits an entry of term {term} at index {index}, others one of term {known}"
                    )
                });
            }
            if self.committed.len() > ENTRIES_MAX {
                self.committed.pop_first();
            }
        }
    }

    /// A client was told of an entry: it must be committed.
    fn reply(&mut self, index: u64, view: &dyn View<Group<M>>, findings: &mut Findings) {
        self.told = self.told.max(index);
        let committed = self.committed.last_key_value().map_or(0, |(index, _)| *index);
        if index > committed && !self.is_void {
            findings.violation("nothing-lost", view.now(), || {
                format!("a client was told of entry {index}, but only {committed} are committed")
            });
        }
    }

    fn finish(&mut self, view: &dyn View<Group<M>>, findings: &mut Findings) {
        let committed = self.committed.last_key_value().map_or(0, |(index, _)| *index);
        findings.number("committed", committed as f64);
        if let Some(since) = self.lost_leader {
            findings.unfinished("unavailable_ms", view.now().since(since).as_millis_f64());
        }
        // A leader of an earlier term, whose votes have arrived late, need not have them.
        let latest = self.leaders.last_key_value().and_then(|(term, node)| Some((*term, view.state(*node)?)));
        if let Some((_, leader)) =
            latest.filter(|(term, it)| it.leads() && it.term() == *term && !self.is_void)
            && leader.log.last().index < self.told
        {
            let (last, told) = (leader.log.last().index, self.told);
            findings.violation("nothing-lost", view.now(), || {
                format!("a client was told of entry {told}, but the log of the leader ends at {last}")
            });
        }
    }
}

fn live<M: Machine>(view: &dyn View<Group<M>>) -> impl Iterator<Item = (NodeId, &Group<M>)> {
    (0..view.nodes()).map(NodeId).filter_map(|node| view.state(node).map(|state| (node, state)))
}

fn latest_leader<M: Machine>(view: &dyn View<Group<M>>) -> Option<(NodeId, &Group<M>)> {
    live(view).filter(|(_, state)| state.leads()).max_by_key(|(_, state)| state.term())
}

fn has_leader<M: Machine>(view: &dyn View<Group<M>>) -> bool {
    latest_leader(view).is_some_and(|(leader, leading)| {
        live(view)
            .filter(|(node, _)| {
                leading.members().contains(*node) && view.linked(leader, *node) && view.linked(*node, leader)
            })
            .all(|(_, state)| state.leader() == Some(leader) && state.term() == leading.term())
    })
}
