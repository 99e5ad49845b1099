//! The probe of a simulated group: it checks Raft's safety properties (paper, figure 3), and measures how long it cannot write.

use std::sync::Arc;

use seedbed_contract::leadership::Leadership;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{
    Check, CommandId, Findings, Machine, Metric, NodeId, Observation, Probe, Stopwatch, Time, View,
};
use seedbed_core_elections as election;
use seedbed_core_elections::raft::{self, Position};

use super::case_counts::CaseCounts;
use super::conditions::{self, CachedConditions};
use super::disk::CheckpointHash;
use super::disk_losses::DiskLosses;
use super::embedding::MessageOf;
use super::entry::SharedEntry;
use super::group::Group;
use super::lineage::TermMark;
use super::log::Log;
use super::members::Membership;
use super::messages::{Command, Message, Notice, Outcome};
use super::subject::MachineSubject;

/// The maximum number of entries, votes, checkpoints or queries that the probe remembers for its checks.
const TRACKED_ENTRIES_MAX: usize = 100_000;

/// The metrics of every group.
pub const METRICS: &[Metric] = &[
    Metric::samples("election_ms", "ms", "from the crash of a leader until the next node becomes leader"),
    // The runner measures this metric, together with `unavailable_total_ms`.
    Leadership::UNAVAILABLE,
    Metric::total("elections", "", "campaigns that nodes started"),
    Metric::total("leader_changes", "", "how often a node became leader, not counting the first time"),
    Metric::total("messages", "", "messages sent between nodes"),
    Metric::number(
        "committed",
        "",
        "entries of the log that are committed at the end, with those of a warm-up",
    ),
    Metric::total("checkpoints", "", "checkpoints that nodes have written"),
    Metric::total("installed", "", "how often a node got the state of its leader instead of entries"),
];

const fn check(name: &'static str, about: &'static str) -> Check {
    Check { name, about }
}

/// The safety properties of every group.
pub const PROMISES: &[Check] = &[
    check("election-safety", "in each term, at most one node becomes leader"),
    check(
        "one-vote",
        "no node votes for two candidates in the same term, and no crash makes it forget a term",
    ),
    check("append-only", "a leader never changes or removes entries of its log"),
    check(
        "log-matching",
        "if two logs have an entry of the same index and term, they are the same up to there",
    ),
    check("leader-completeness", "each leader has all committed entries in its log"),
    check(
        "state-machine-safety",
        "no two nodes apply different entries at the same index, or save different states",
    ),
    check(
        "nothing-lost",
        "what a client was told is committed, and no node drops what it knows as committed",
    ),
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
    nodes: Vec<LastObservedReplica>,
    leaders: OrderedMap<u64, NodeId>,
    /// The candidate that each node has voted for, by term.
    votes: OrderedMap<(u64, NodeId), NodeId>,
    /// All entries in any log, by index and term, each with the term of the entry before it.
    entries: OrderedMap<(u64, u64), ObservedEntry<M::Entry>>,
    /// The terms of committed entries, by index, each with the term of the node that was the first to commit it.
    committed: OrderedMap<u64, (u64, u64)>,
    /// The hash of the state at each checkpoint, by its index, with the node that was the first to save it.
    state_hashes: OrderedMap<u64, (NodeId, [u8; 32])>,
    /// The highest index that an answer to a client has named.
    acknowledged: u64,
    /// The highest index that was ever committed. Its entry may have been lost with all its disks.
    ever_committed: u64,
    /// The largest offset that any node adds to an index to get the version in an answer.
    version_offset: u64,
    pub(super) losses: DiskLosses,
    /// For each node, the last entry that it knows to be committed, and so must keep.
    known_commits: Vec<Option<KnownCommit<M::Entry>>>,
    /// For each node, the commit that it must still know after a restart.
    commit_notes: Vec<CommitNotes<M::Entry>>,
    /// The reads that have no answer yet, if the machine has safety properties for its answers.
    queries: OrderedMap<CommandId, M::Query>,
    leader: Option<NodeId>,
    cases: CaseCounts,
    /// The number of answers that each safety property of the machine has judged.
    judged_answers: OrderedMap<&'static str, u64>,
    /// Whether a minority of the nodes was left down when the faults of the run ended.
    is_minority_down: bool,
    waiver_inputs: Vec<Option<WaiverInputs>>,
    conditions: CachedConditions,
    election: Stopwatch<()>,
    /// The checks that could not be judged, each with the reason.
    unjudged: OrderedMap<&'static str, &'static str>,
}

#[derive(Clone, Debug)]
struct ObservedEntry<E> {
    entry: SharedEntry<E>,
    term_before: u64,
}

#[derive(Clone, Debug)]
struct KnownCommit<E> {
    position: Position,
    /// The entry itself, or `None` if a checkpoint has replaced it.
    entry: Option<SharedEntry<E>>,
    mark: Option<TermMark>,
}

/// A node's notes of commits: the last durable one, and one in flight. A note is durable when a later entry is.
#[derive(Clone, Debug)]
struct CommitNotes<E> {
    durable: Option<KnownCommit<E>>,
    /// A commit that the node has noted, and the end of its log at that time.
    in_flight: Option<(KnownCommit<E>, u64)>,
}

/// The largest group in which the probe rereads the [`WaiverInputs`] of all nodes at each event, and not just the acting node's.
const FULL_SCAN_NODES_MAX: u32 = 16;

/// The parts of a node's state that decide whether the group's conditions are waived.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
struct WaiverInputs {
    is_awaiting_recovery: bool,
    members_since: u64,
}

#[derive(Clone, Copy, Debug, Default)]
struct LastObservedReplica {
    last: Position,
    committed: u64,
    /// The term in which the node leads.
    leads: Option<u64>,
}

impl<M: MachineSubject> Probe<Group<M>> for GroupProbe<M> {
    fn new(config: &super::Config<M::Rules>, nodes: u32) -> Self {
        Self::for_nodes(config, nodes)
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
            } if !M::PROMISES.is_empty() => {
                if self.queries.len() < TRACKED_ENTRIES_MAX {
                    self.queries.insert(id, query.clone());
                } else {
                    let reason = "too many queries were open at once";
                    self.unjudged.extend(M::PROMISES.iter().map(|check| (check.name, reason)));
                }
            }
            Observation::Reply { node, id, reply } => {
                let query = self.queries.remove(&id);
                let Outcome::Done { index, answer } = reply else {
                    return self.check_log(node, view, findings);
                };
                self.on_answer(node, *index, view, findings);
                if let Some(query) = query {
                    self.judge_answer(node, &query, answer, view.now(), findings);
                }
            }
            other => self.on_event(other, view, findings),
        }
    }

    fn not_judged(&self, check: &str, _: &dyn View<Group<M>>) -> Option<String> {
        match self.machine_case_count(check) {
            Some(0) if self.ever_committed == 0 => Some("no entry was committed".into()),
            Some(0) => Some("no query that it judges was answered".into()),
            _ => self.why_not_judged(check),
        }
    }

    fn cases(&self, check: &str) -> Option<u64> {
        self.machine_case_count(check).or_else(|| self.log_case_count(check))
    }

    fn holds(&self, condition: &str, view: &dyn View<Group<M>>) -> bool {
        self.is_waived(condition) || conditions::is_met(condition, view)
    }

    fn holds_again(
        &mut self,
        condition: &str,
        stepped: Option<&[NodeId]>,
        view: &dyn View<Group<M>>,
    ) -> Option<bool> {
        let is_met = self
            .conditions
            .holds(condition, stepped, view, |_| conditions::evaluate_with_blockers(condition, view));
        Some(is_met || self.is_waived(condition))
    }
}

impl<M: MachineSubject> GroupProbe<M> {
    fn judge_answer(
        &mut self,
        node: NodeId,
        query: &M::Query,
        answer: &M::Answer,
        now: Time,
        findings: &mut Findings,
    ) {
        for check in M::PROMISES.iter().filter(|check| M::is_case(check.name, query)) {
            *self.judged_answers.entry(check.name).or_insert(0) += 1;
        }
        if let Some((check, wrong)) = M::judge(query, answer) {
            findings.violation(check, now, || format!("{node} {wrong}"));
        }
    }

    fn machine_case_count(&self, check: &str) -> Option<u64> {
        let answers = if self.ever_committed == 0 { None } else { self.judged_answers.get(check) };
        M::PROMISES.iter().any(|own| own.name == check).then(|| answers.copied().unwrap_or(0))
    }
}

/// The checks for any machine. [`LogProbe`](super::LogProbe) calls these methods for a log inside another protocol.
impl<M: Machine> GroupProbe<M> {
    pub(super) fn for_nodes(config: &super::Config<M::Rules>, nodes: u32) -> Self {
        Self {
            nodes: vec![LastObservedReplica::default(); nodes as usize],
            leaders: OrderedMap::new(),
            votes: OrderedMap::new(),
            entries: OrderedMap::new(),
            committed: OrderedMap::new(),
            state_hashes: OrderedMap::new(),
            acknowledged: 0,
            ever_committed: 0,
            version_offset: 0,
            losses: DiskLosses::new(nodes, Membership::of(config.voters.iter().copied())),
            known_commits: vec![None; nodes as usize],
            commit_notes: vec![CommitNotes { durable: None, in_flight: None }; nodes as usize],
            queries: OrderedMap::new(),
            leader: None,
            cases: CaseCounts::default(),
            judged_answers: OrderedMap::new(),
            is_minority_down: false,
            waiver_inputs: vec![None; nodes as usize],
            conditions: CachedConditions::default(),
            election: Stopwatch::new("election_ms"),
            unjudged: OrderedMap::new(),
        }
    }

    /// Handles all events but commands and replies.
    pub(super) fn on_event(
        &mut self,
        what: Observation<'_, Group<M>>,
        view: &dyn View<Group<M>>,
        findings: &mut Findings,
    ) {
        let actor = match what {
            Observation::Sent { from: node, .. }
            | Observation::Notice { node, .. }
            | Observation::Command { node, .. } => Some(node),
            _ => None,
        };
        match what {
            Observation::Sent { from, to, message } => {
                if matches!(message, Message::Returned) {
                    self.check_term_is_kept(from, view, findings);
                }
                if from != to {
                    findings.add("messages", 1.0);
                }
                self.record_durable_state(from, message, view);
                match message {
                    Message::Election { message: raft::Message::Vote { term, granted: true }, .. } => {
                        self.on_vote(*term, from, to, view.now(), findings);
                    }
                    Message::Election { .. } => {}
                    Message::TakeOver { term } => {
                        self.on_leadership_transfer(from, to, *term, view, findings)
                    }
                    _ => self.check_log(from, view, findings),
                }
            }
            Observation::Notice { node, notice } => {
                self.on_notice(node, notice, view, findings);
                self.check_log(node, view, findings);
            }
            Observation::Up { node, .. } => self.on_node_up(node, view, findings),
            Observation::Down { node } => self.on_node_down(node, view.now(), findings),
            Observation::Links => self.losses.on_node_or_link_fault(None),
            Observation::End => self.on_end(view, findings),
            Observation::Healed => self.is_minority_down = is_minority_down(view),
            _ => {}
        }
        if self.is_minority_down {
            let is_small = view.nodes() <= FULL_SCAN_NODES_MAX;
            self.update_waivers(if is_small { None } else { actor }, view);
        }
    }

    /// Waives the conditions if the group cannot meet them. Does nothing if `actor` is given and its [`WaiverInputs`] are unchanged.
    fn update_waivers(&mut self, actor: Option<NodeId>, view: &dyn View<Group<M>>) {
        if let Some(node) = actor
            && let Some(known) = self.waiver_inputs.get_mut(node.0 as usize)
        {
            let now = waiver_inputs_of(node, view);
            if std::mem::replace(known, now) == now {
                return;
            }
        } else {
            (0..)
                .map(NodeId)
                .zip(&mut self.waiver_inputs)
                .for_each(|(node, known)| *known = waiver_inputs_of(node, view));
        }
        if lacks_quorum(view) {
            self.waive_conditions("too many voters are left down or recovering");
        }
    }

    fn waive_conditions(&mut self, reason: &'static str) {
        self.unjudged.extend(CONDITIONS.iter().map(|condition| (condition.name, reason)));
    }

    /// Whether the group need not meet this condition in this run. The condition is then reported as not judged.
    pub(super) fn is_waived(&self, condition: &str) -> bool {
        self.unjudged.contains_key(condition)
    }

    /// Checks the log of a node that has given an answer, and that the entry which the answer names is committed.
    pub(super) fn on_answer(
        &mut self,
        node: NodeId,
        index: u64,
        view: &dyn View<Group<M>>,
        findings: &mut Findings,
    ) {
        self.check_log(node, view, findings);
        self.check_answered_entry(index, view, findings);
    }

    pub(super) fn why_not_judged(&self, check: &str) -> Option<String> {
        if self.losses.has_excused(check) {
            return Some("an old copy of a disk, or the loss of all copies, has forked the log".into());
        }
        self.cases.why_no_cases(check).or_else(|| self.unjudged.get(check).copied()).map(String::from)
    }

    pub(super) fn log_case_count(&self, check: &str) -> Option<u64> {
        self.cases.count_of(check)
    }
}

impl<M: Machine> GroupProbe<M> {
    fn on_notice(
        &mut self,
        node: NodeId,
        notice: &Notice,
        view: &dyn View<Group<M>>,
        findings: &mut Findings,
    ) {
        match notice {
            Notice::Election(election::Notice::Leading { term }) => {
                self.on_leader_elected(node, *term, view, findings)
            }
            Notice::Election(election::Notice::SteppedDown { .. }) if self.leader == Some(node) => {
                self.leader = None
            }
            Notice::Election(election::Notice::Campaigning { .. }) => findings.add("elections", 1.0),
            Notice::Checkpoint { .. } => {
                findings.add("checkpoints", 1.0);
                self.check_state_hash(node, view, findings);
            }
            Notice::Installed { .. } => findings.add("installed", 1.0),
            // No fault changes a record in silence, so the node itself has left its log in this state.
            Notice::Unreadable => {
                findings.violation("nothing-lost", view.now(), || format!("{node} cannot read its own log"))
            }
            // The disk may have dropped notes.
            Notice::Full => self.commit_notes[node.0 as usize].in_flight = None,
            Notice::Back => {
                let has_seen_log = view.state(node).is_some_and(Group::has_seen_log);
                self.losses.on_rejoined(node, has_seen_log, view.now());
            }
            _ => {}
        }
    }

    fn on_leader_elected(
        &mut self,
        node: NodeId,
        term: u64,
        view: &dyn View<Group<M>>,
        findings: &mut Findings,
    ) {
        let now = view.now();
        if let Some(other) = self.leaders.insert(term, node)
            && !self.losses.excuse_if_forked("election-safety", now)
        {
            findings.violation("election-safety", now, || {
                format!("{node} becomes leader in term {term}, as {other} did")
            });
        }
        self.cases.leaders += 1;
        if self.cases.leaders > 1 {
            findings.add("leader_changes", 1.0);
        }
        self.election.end(&(), now, findings);
        self.leader = Some(node);
        let Some(state) = view.state(node) else { return };
        // A leader of an earlier term, whose votes arrive late, need not have them.
        let is_earlier = |(_, (_, in_term)): &(&u64, &(u64, u64))| *in_term < term;
        let earlier = self.committed.iter().rfind(is_earlier).map(|(index, (of_term, _))| (*index, *of_term));
        self.cases.later_leaders += u64::from(earlier.is_some());
        if let Some((index, committed)) = earlier
            && index > state.log.base().index
            && state.log.term(index) != Some(committed)
            && !self.losses.excuse_if_forked("leader-completeness", now)
        {
            findings.violation("leader-completeness", now, || {
                format!("{node} leads in term {term} without the committed entry {index} of term {committed}")
            });
        }
    }

    fn on_vote(&mut self, term: u64, node: NodeId, to: NodeId, now: Time, findings: &mut Findings) {
        self.cases.votes += 1;
        let first = *self.votes.entry((term, node)).or_insert(to);
        if first != to && !self.losses.excuse_if_forked("one-vote", now) {
            findings
                .violation("one-vote", now, || format!("{node} votes for {first} and {to} in term {term}"));
        }
        if self.votes.len() > TRACKED_ENTRIES_MAX {
            self.votes.pop_first();
        }
    }

    /// Checks that a node does not start in an earlier term than it has stored, which would leave it free to vote again.
    fn check_term_is_kept(&mut self, node: NodeId, view: &dyn View<Group<M>>, findings: &mut Findings) {
        let Some(state) = view.state(node).filter(|state| !state.config.is_volatile) else { return };
        let (term, stored) = (state.term(), self.losses.stored_term(node));
        self.cases.votes += u64::from(stored > 0);
        if term < stored {
            findings.violation("one-vote", view.now(), || {
                format!("{node} starts in term {term}, and has forgotten its vote of term {stored}")
            });
        }
    }

    /// Checks that a successor has all entries. Otherwise it loses its election, and the group has no leader for a timeout.
    fn on_leadership_transfer(
        &mut self,
        from: NodeId,
        to: NodeId,
        term: u64,
        view: &dyn View<Group<M>>,
        findings: &mut Findings,
    ) {
        self.cases.handovers += 1;
        if let (Some(leader), Some(successor)) = (view.state(from), view.state(to))
            && let (last, has) = (leader.log.last(), successor.log.last())
            && successor.term() == term
            && has < last
        {
            if self.losses.has_unrepaired_loss(to) {
                self.unjudged
                    .insert("successor-caught-up", "a successor had lost data that its leader counted on");
                return;
            }
            if self.losses.excuse_if_forked("successor-caught-up", view.now()) {
                return;
            }
            findings.violation("successor-caught-up", view.now(), || {
                format!(
                    "{from} hands the lead to {to}, which has {} of its {} entries",
                    has.index, last.index
                )
            });
        }
    }

    fn on_node_up(&mut self, node: NodeId, view: &dyn View<Group<M>>, findings: &mut Findings) {
        if let Some(seen) = self.nodes.get_mut(node.0 as usize) {
            *seen = LastObservedReplica::default();
        }
        if let Some(noted) = self.commit_notes.get_mut(node.0 as usize) {
            noted.in_flight = None;
            noted.durable.take_if(|_| view.lost_data(node));
            self.known_commits[node.0 as usize] = noted.durable.clone();
        }
        if view.lost_data(node) {
            self.on_data_lost(node, view, findings);
        }
    }

    fn on_data_lost(&mut self, node: NodeId, view: &dyn View<Group<M>>, findings: &mut Findings) {
        findings.remarks.has_erased_only_copy |= self.losses.is_only_voter(node);
        self.losses.on_data_lost(node, view);
        self.forget_lost_entries_and_votes();
    }

    /// Forgets the entries and votes that faults have destroyed on the disks of all voters, since no protocol can keep them.
    fn forget_lost_entries_and_votes(&mut self) {
        while let Some((&index, &(term, _))) = self.committed.last_key_value()
            && !self.losses.any_voter_holds(Position { term, index })
        {
            self.committed.remove(&index);
            self.unjudged.insert("nothing-lost", "faults have destroyed all copies of a committed entry");
            self.acknowledged = self.acknowledged.min(index - 1);
        }
        self.state_hashes
            .retain(|index, _| self.committed.last_key_value().is_some_and(|(last, _)| index <= last));
        let latest = self.losses.latest_term();
        self.leaders.retain(|term, _| *term <= latest);
        self.votes.retain(|(term, _), _| *term <= latest);
        self.entries.retain(|(_, term), _| *term <= latest);
    }

    /// Infers a node's durable term and entries from a message that is sent only after they are on disk.
    fn record_durable_state(&mut self, node: NodeId, message: &MessageOf<M>, view: &dyn View<Group<M>>) {
        let (term, index) = match *message {
            Message::Appended { term, matched: index, .. } | Message::Stored { term, last: index } => {
                (term, index)
            }
            Message::Kept(record) => (record.term, 0),
            _ => return,
        };
        let Some(state) = view.state(node) else { return };
        // In a later term, the node may have other entries at that index.
        let of_entry = state.log.term(index).filter(|_| state.term() == term);
        let last = of_entry.map_or_else(Position::default, |term| Position { term, index });
        self.losses.on_stored(node, term, last);
        if let Some(noted) = self.commit_notes.get_mut(node.0 as usize)
            && let Some((kept, _)) = noted.in_flight.take_if(|(_, end)| last.index > *end)
        {
            noted.durable = Some(kept);
        }
    }

    fn on_node_down(&mut self, node: NodeId, now: Time, findings: &mut Findings) {
        self.losses.on_node_or_link_fault(Some(node));
        if self.leader == Some(node) {
            self.election.begin((), now, findings);
            self.leader = None;
        }
    }

    /// Compares the log of a node with all others, as far as it has changed.
    fn check_log(&mut self, node: NodeId, view: &dyn View<Group<M>>, findings: &mut Findings) {
        let Some(state) = view.state(node) else { return };
        let Some(&seen) = self.nodes.get(node.0 as usize) else { return };
        self.version_offset = self.version_offset.max(state.state.version_of(0));
        self.check_commit_is_kept(node, state, view.now(), findings);
        let now = LastObservedReplica {
            last: state.log.last(),
            committed: state.commit_index,
            leads: state.leads().then(|| state.term()),
        };
        if seen.last == now.last && seen.committed == now.committed && seen.leads == now.leads {
            return;
        }
        if now.leads.is_some() && now.leads == self.leaders.last_key_value().map(|(term, _)| *term) {
            self.losses.set_members(state.members.at(state.commit_index));
        }
        self.losses.set_own_members(node, state.members.current());
        let keeps = state.log.contains(seen.last) || seen.last.index <= state.log.base().index;
        let still_leads = now.leads.is_some() && seen.leads == now.leads;
        self.cases.appends += u64::from(still_leads);
        if still_leads && !keeps {
            findings.violation("append-only", view.now(), || {
                format!(
                    "{node} leads and no longer has its entry {} of term {}",
                    seen.last.index, seen.last.term
                )
            });
        }
        self.check_log_matching(node, if keeps { seen.last.index } else { 0 }, state, view, findings);
        self.check_committed_entries(node, seen.committed, state, view, findings);
        self.nodes[node.0 as usize] = now;
        if state.config.packs_entries {
            self.forget_entries_upto(state.log.last_packed_index());
        }
    }

    /// Forgets the observed entries up to the index `last`, which a node has packed. Only a single replica that never restarts
    /// packs entries, so no check needs them again.
    fn forget_entries_upto(&mut self, last: u64) {
        while self.entries.first_key_value().is_some_and(|((index, _), _)| *index <= last) {
            self.entries.pop_first();
        }
        while self.committed.first_key_value().is_some_and(|(index, _)| *index < last) {
            self.committed.pop_first();
        }
    }

    /// Checks that a node keeps what it knows as committed, also across a fork: it halts instead of following the other history.
    fn check_commit_is_kept(&mut self, node: NodeId, state: &Group<M>, now: Time, findings: &mut Findings) {
        let kept = &mut self.known_commits[node.0 as usize];
        if let Some(KnownCommit { position, entry, mark }) = kept {
            let is_kept = match state.log.get(position.index) {
                Some(held) => entry.as_ref().is_none_or(|entry| Arc::ptr_eq(entry, held) || entry == held),
                None => {
                    position.index <= state.log.base().index
                        && !state.lineage.has_conflicting_entry(*position, *mark)
                }
            };
            if !is_kept {
                let Position { term, index } = *position;
                findings.violation("nothing-lost", now, || {
                    format!("{node} has dropped the entry {index} of term {term}, which it knew as committed")
                });
            } else if *position >= state.known_commit() {
                return;
            }
        }
        let position = state.known_commit();
        let (entry, mark) =
            (state.log.get(position.index).cloned(), state.lineage.mark_of_term(position.term));
        let known = KnownCommit { position, entry, mark };
        // The step that commits may store entries before its note, so only those after the present end of the log count.
        if state.handles_disk_loss() && !state.is_full() {
            self.commit_notes[node.0 as usize]
                .in_flight
                .get_or_insert_with(|| (known.clone(), state.log.last().index));
        }
        *kept = Some(known);
    }

    /// Compares the entries after `from` with those of the same index and term in other logs.
    fn check_log_matching(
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
            let entries_before = self.entries.len();
            let known = self
                .entries
                .entry((index, entry.term))
                .or_insert_with(|| ObservedEntry { entry: entry.clone(), term_before: before });
            let is_same = Arc::ptr_eq(&known.entry, entry) || known.entry == *entry;
            if !(is_same && known.term_before == before
                || self.losses.excuse_if_forked("log-matching", view.now()))
            {
                findings.violation("log-matching", view.now(), || {
                    format!("the entry {index} of term {} at {node} differs from that of another node, or the one before it", entry.term)
                });
            }
            self.cases.matched_entries += u64::from(self.entries.len() == entries_before);
            if self.entries.len() > TRACKED_ENTRIES_MAX {
                self.entries.pop_first();
            }
        }
    }

    fn check_committed_entries(
        &mut self,
        node: NodeId,
        from: u64,
        state: &Group<M>,
        view: &dyn View<Group<M>>,
        findings: &mut Findings,
    ) {
        for index in from.max(state.log.base().index) + 1..=state.commit_index {
            let Some(term) = state.log.term(index) else { continue };
            let (known, _) = *self.committed.entry(index).or_insert((term, state.term()));
            self.cases.commits += 1;
            self.cases.matched_commits += u64::from(index <= self.ever_committed);
            self.ever_committed = self.ever_committed.max(index);
            if known != term && !self.losses.excuse_if_forked("state-machine-safety", view.now()) {
                findings.violation("state-machine-safety", view.now(), || {
                    format!(
                        "{node} commits an entry of term {term} at index {index}, others one of term {known}"
                    )
                });
            }
            if self.committed.len() > TRACKED_ENTRIES_MAX {
                self.committed.pop_first();
            }
        }
    }

    /// Compares the checkpoint that a node has just saved with those of others. The replicas do that, too, but they halt only a node
    /// that differs from a majority.
    fn check_state_hash(&mut self, node: NodeId, view: &dyn View<Group<M>>, findings: &mut Findings) {
        let Some(CheckpointHash { index, hash }) = view.state(node).and_then(|state| state.disk.checked)
        else {
            return;
        };
        let (first, known) = *self.state_hashes.entry(index).or_insert((node, hash));
        if known != hash && !self.losses.excuse_if_forked("state-machine-safety", view.now()) {
            findings.violation("state-machine-safety", view.now(), || {
                format!("{node} has diverged from {first}: their states differ after entry {index}")
            });
        }
        if self.state_hashes.len() > TRACKED_ENTRIES_MAX {
            self.state_hashes.pop_first();
        }
    }

    /// Checks that the entry which an answer to a client names is committed.
    fn check_answered_entry(&mut self, version: u64, view: &dyn View<Group<M>>, findings: &mut Findings) {
        let index = version.saturating_sub(self.version_offset);
        // An answer may still be on its way when the last disk with its entry is lost.
        self.acknowledged =
            self.acknowledged.max(index.min(self.committed.last_key_value().map_or(0, |(index, _)| *index)));
        let committed = self.ever_committed;
        // A Byzantine leader commits before any correct node does, and the probe does not see that.
        let has_liars = || (0..view.nodes()).any(|node| view.is_byzantine(NodeId(node)));
        if index > committed && !self.losses.excuse_if_forked("nothing-lost", view.now()) {
            if has_liars() {
                self.unjudged.insert(
                    "nothing-lost",
                    "a client was told of an entry that only a Byzantine node may have committed",
                );
                return;
            }
            findings.violation("nothing-lost", view.now(), || {
                format!("a client was told of entry {index}, but only {committed} are committed")
            });
        }
    }

    fn on_end(&mut self, view: &dyn View<Group<M>>, findings: &mut Findings) {
        let committed = self.committed.last_key_value().map_or(0, |(index, _)| *index);
        findings.number("committed", committed as f64);
        self.election.give_up_all(view.now(), findings);
        for total in METRICS.iter().filter(|metric| metric.is_total) {
            findings.add(total.name, 0.0);
        }
        // An erased node need not have started again.
        if let Some(erased) =
            (0..view.nodes()).map(NodeId).find(|node| view.lost_data(*node) && !view.has_old_copy(*node))
        {
            self.on_data_lost(erased, view, findings);
        }
        if !self.losses.any_voter_stores_index(self.acknowledged)
            && live_replicas(view).all(|(_, state)| state.log.last().index < self.acknowledged)
        {
            self.unjudged.insert(
                "nothing-lost",
                "only nodes that are down at the end may have the last acknowledged entry",
            );
        }
        // A leader of an earlier term, whose votes have arrived late, need not have them.
        let latest = self.leaders.last_key_value().and_then(|(term, node)| Some((*term, view.state(*node)?)));
        if let Some((_, leader)) = latest.filter(|(term, it)| it.leads() && it.term() == *term)
            && leader.log.last().index < self.acknowledged
            && !self.losses.excuse_if_forked("nothing-lost", view.now())
        {
            let (last, told) = (leader.log.last().index, self.acknowledged);
            findings.violation("nothing-lost", view.now(), || {
                format!("a client was told of entry {told}, but the log of the leader ends at {last}")
            });
        }
    }
}

pub(super) fn live_replicas<M: Machine>(
    view: &dyn View<Group<M>>,
) -> impl DoubleEndedIterator<Item = (NodeId, &Group<M>)> {
    (0..view.nodes()).map(NodeId).filter_map(|node| view.state(node).map(|state| (node, state)))
}

fn waiver_inputs_of<M: Machine>(node: NodeId, view: &dyn View<Group<M>>) -> Option<WaiverInputs> {
    let state = view.state(node)?;
    Some(WaiverInputs {
        is_awaiting_recovery: is_awaiting_recovery(state),
        members_since: state.members.current_index(),
    })
}

fn is_awaiting_recovery<M: Machine>(state: &Group<M>) -> bool {
    state.is_recovering() || state.needs_all_voters()
}

fn is_minority_down<M: Machine>(view: &dyn View<Group<M>>) -> bool {
    let nodes = (0..view.nodes()).map(NodeId);
    let down = nodes.filter(|node| view.is_left_down(*node) && !view.is_byzantine(*node)).count();
    down > 0 && 2 * down < view.nodes() as usize
}

/// Whether a live node's voters lack a quorum that can vote. A minority of the nodes can cause that: not all nodes vote, and a
/// voter that has missed the founding of the log recovers before it votes.
fn lacks_quorum<M: Machine>(view: &dyn View<Group<M>>) -> bool {
    let can_vote = |node| !view.is_left_down(node) && !view.state(node).is_some_and(is_awaiting_recovery);
    live_replicas(view).any(|(_, state)| !state.raft.voters().is_quorum(can_vote))
}
