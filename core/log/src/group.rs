//! A replica: its state, and the `step` that passes each input to its handler.

use std::sync::Arc;

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::refusal::Refusal;
use seedbed_contract::{
    Context, Embeds, Following, Input, InputOf, Lifted, Machine, Members, Never, NodeId, Occasion, Protocol,
    Tag, Time,
};
use seedbed_core_elections as election;
use seedbed_core_elections::Elector;
use seedbed_core_elections::raft::{self, Position, Raft};
use serde::Serialize;

use super::apply::LocalReads;
use super::deferred_drops::DeferredDrops;
use super::disk::Disk;
use super::disk_trust::{DiskTrust, RecoveryReply, VoteFloor};
use super::follower::{AppendArgs, IncomingSnapshot, LeaderMatch};
use super::leader::{LeaderState, OfferedSnapshot};
use super::lineage::Lineage;
use super::log::Log;
use super::members::{Membership, MembershipLog};
use super::messages::{Command, Message, Notice, Outcome, Record, Timer, Tip};
use super::notes::DiskHistory;
use super::parameters::{Config, Flaw};
use super::requests::ClientRequests;
use super::signals::{LongAnswers, RequestSignal};
use super::stamp::{CachedStamp, LogStamp};
use super::state::State;

/// A node that replicates a machine, or forwards the requests of its clients to those that do.
#[derive(Clone, Debug, Serialize)]
#[serde(bound = "")]
pub struct Group<M: Machine> {
    #[serde(skip)]
    pub(super) config: Arc<Config<M::Rules>>,
    pub(super) me: NodeId,
    pub(super) raft: Raft,
    pub(super) log: Log<M::Entry>,
    pub(super) members: MembershipLog,
    /// The nodes of the cluster, if the driver has named them. Only these can become members.
    pub(super) nodes: OrderedSet<NodeId>,
    /// The paper's `commitIndex`: the last entry that this node has, and has learnt since its start to be committed.
    /// The node applies entries up to here. At a start, it is the index of the last checkpoint.
    pub(super) commit_index: u64,
    /// The last committed entry that the node had noted on disk before its start.
    ///
    /// The paper keeps no such note. The node uses it to [defend](super::commit_guard) these entries against a leader that lacks
    /// them. It applies them only when a leader has confirmed them.
    pub(super) remembered_commit: Position,
    /// The last entry that this node has heard to be committed anywhere. Its own log may end before it.
    ///
    /// The paper's election restriction (5.4.1) compares a candidate's log with that of the voter. This node compares it with
    /// this position, too, because a voter that has lost entries would otherwise elect a leader without them.
    pub(super) cluster_commit: Position,
    /// A committed entry that no voter holds any more. No candidate can ever reach it, so neither `cluster_commit` nor
    /// `vote_floor` keeps anybody from leading as long as it is at or before this entry.
    pub(super) lost_commit: Position,
    /// The state after the last entry that this node has applied. Its position is the paper's `lastApplied`.
    pub(super) state: State<M>,
    pub(super) clock: LogClock,
    /// The latest time at which this node heard from a leader, led or started. A new leader takes the time since then out of the
    /// log's clock, because nobody could renew a lease meanwhile.
    pub(super) leader_seen_at: Time,
    pub(super) disk: Disk<M>,
    pub(super) leader_match: LeaderMatch,
    /// The entry that a candidate's log must hold for a while after this node has started.
    pub(super) vote_floor: VoteFloor,
    /// Whether the node can rely on its disk. Until it can, its acknowledgements do not count.
    pub(super) standing: DiskTrust,
    pub(super) history: DiskHistory,
    /// The circumstances of this start, such as a restore from a backup.
    pub(super) occasion: Occasion,
    pub(super) lineage: Lineage,
    /// A node of another log that has sent a message to this one since it last had a leader.
    pub(super) foreigner: Option<NodeId>,
    #[serde(skip)]
    pub(super) last_stamp: Option<CachedStamp>,
    /// The leader's state, while this node leads.
    pub(super) leading: Option<Box<LeaderState<M>>>,
    /// The snapshot that this node is receiving or storing.
    pub(super) installing: Option<Box<IncomingSnapshot<M>>>,
    pub(super) requests: ClientRequests<M>,
    #[serde(skip)]
    pub(super) long_answers: LongAnswers,
    pub(super) local_reads: LocalReads<M>,
    /// The reason why the node has halted, if it has.
    pub(super) halted: Option<Refusal>,
    /// Tells whether the replicas compare the hashes of their checkpoints of a given state.
    #[serde(skip)]
    pub(super) is_compared: fn(&M) -> bool,
    /// The discarded states and log, which later steps free incrementally so that no step takes long.
    #[serde(skip)]
    pub(super) retired: DeferredDrops<M>,
    /// The machine's outputs that the embedding protocol has not taken yet, each with the origin of its entry.
    #[serde(skip)]
    pub(super) outputs: Vec<(Origin, M::Output)>,
    /// The index of the last entry that the disk had at the node's start.
    ///
    /// The node may have reported the outputs of the entries up to here before: see [`Origin::Restored`]. The index falls when a
    /// leader replaces some of them.
    pub(super) last_index_at_start: u64,
    /// When [`Timer::Wake`] fires for the machine's next deadline.
    pub(super) wake_at: Option<Time>,
    /// When the node last asked whether it is [still a member](super::removal).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) asked_if_removed_at: Option<Time>,
    /// The snapshot that this node was sending when it stepped down. If it leads next again, the transfer resumes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) interrupted_offer: Option<Box<OfferedSnapshot<M>>>,
    /// The version that all members read of the protocol around this log, if there is one.
    #[serde(skip)]
    pub(super) embedder_version: Option<u16>,
}

/// The source of the entry that has caused an output of the machine.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Origin {
    /// This node leads, and has written the entry in its term. So it acts on the output.
    Own,
    /// Another leader has written the entry.
    Other,
    /// This node had the entry before its last start, and may have reported the output.
    Restored,
}

pub(super) type Cx<'a, M> = Context<'a, Group<M>>;

/// This node's estimate of the log's clock: the time of an entry, plus the steady time since.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(super) struct LogClock {
    base: Time,
    since: Time,
}

impl LogClock {
    pub(super) fn time_at(self, now: Time) -> Time {
        self.base + now.since(self.since)
    }

    /// Takes the time since `from` out of the clock. Nobody led in it, so leases on this clock could not be renewed.
    pub(super) fn skip_leaderless_time(&mut self, from: Time, now: Time) {
        self.since = (self.since + now.since(from)).min(now);
    }

    /// Sets the clock to `at`, the time of the latest entry.
    pub(super) fn reset_to(&mut self, at: Time, now: Time) {
        *self = Self { base: at, since: now };
    }
}

impl<M: Machine> Protocol for Group<M> {
    const VERSION: u16 = M::VERSION;
    const OLDEST: u16 = M::OLDEST;
    type Config = Config<M::Rules>;
    type Message = Message<M::Entry, M::Query, M::Answer>;
    type Timer = Timer;
    type Command = Command<M::Entry, M::Query>;
    type Reply = Outcome<M::Answer>;
    type Record = Record<M::Entry>;
    type Notice = Notice;
    type Job = Never;
    type Outcome = Never;

    fn boot(config: &Arc<Self::Config>, me: NodeId) -> Self {
        Self {
            config: Arc::clone(config),
            me,
            raft: Raft::boot(&config.election, me),
            log: Log::empty_after(Position::default()),
            members: MembershipLog::starting_at(0, Membership::of(config.voters.iter().copied())),
            nodes: OrderedSet::new(),
            commit_index: 0,
            remembered_commit: Position::default(),
            cluster_commit: Position::default(),
            lost_commit: Position::default(),
            state: State::of_replica(config),
            clock: LogClock::default(),
            leader_seen_at: Time::ZERO,
            disk: Disk::default(),
            leader_match: LeaderMatch { index: 0, term: 0, leader: me },
            vote_floor: VoteFloor::default(),
            standing: DiskTrust::Sound,
            history: DiskHistory::default(),
            occasion: Occasion::default(),
            lineage: Lineage::default(),
            foreigner: None,
            last_stamp: None,
            leading: None,
            installing: None,
            requests: ClientRequests::default(),
            long_answers: LongAnswers::default(),
            local_reads: LocalReads::default(),
            halted: None,
            is_compared: |_| true,
            retired: DeferredDrops::new(),
            outputs: Vec::new(),
            last_index_at_start: 0,
            wake_at: None,
            asked_if_removed_at: None,
            interrupted_offer: None,
            embedder_version: None,
        }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        let before = self.asserts_invariants().then(|| self.watermarks());
        self.disk.has_voted = false;
        self.retired.free_some();
        match input {
            Input::Start { log } => self.on_start(log, cx),
            Input::Command { id, .. } if self.halted.is_some() => self.refuse_if_halted(id, cx),
            Input::Command { id, command } => self.on_command(id, command, cx),
            _ if self.halted.is_some() => {}
            Input::Members(members) => self.on_members(&members, cx),
            Input::Message { from, message, blob } => match blob.as_ref().and_then(RequestSignal::decode) {
                Some(signal) => self.on_signal(from, signal, cx),
                None => self.on_message(from, message, blob.as_ref().and_then(LogStamp::decode), cx),
            },
            Input::Timer { timer: Timer::Election(timer) } => {
                self.step_election(|raft, cx| raft.step(Input::Timer { timer }, cx), cx);
                match timer {
                    raft::Timer::Heartbeat => self.on_heartbeat_timer(cx),
                    raft::Timer::Election => self.ask_if_removed(cx),
                }
            }
            Input::Timer { timer: Timer::Retry } => self.on_retry_timer(cx),
            Input::Timer { timer: Timer::Linger } if self.leads() => self.replicate(cx),
            Input::Timer { timer: Timer::Linger } => {}
            Input::Timer { timer: Timer::Wake } => {
                self.wake_at = None;
                self.on_wake_timer(cx);
            }
            Input::Full { record } => self.on_disk_full(record, cx),
            Input::Link { .. } | Input::Blob(_) | Input::Ran { .. } => {}
        }
        if let Some(before) = before {
            self.assert_invariants(before);
        }
    }

    fn role(&self) -> &'static str {
        match self.raft.role() {
            _ if self.halted.is_some() => "halted",
            _ if !self.members.current().is_voter(self.me) => "observer",
            role => role,
        }
    }

    fn is_lazy(record: &Self::Record) -> bool {
        record.is_note()
    }

    fn start_record(occasion: Occasion) -> Option<Self::Record> {
        Record::of_occasion(occasion)
    }
}

/// The roles of a node in every group.
pub const ROLES: &[&str] = &["leader", "candidate", "follower", "observer", "halted"];

pub(super) const NO_MAJORITY_REASON: &str = "there is no leader: no majority of the voters can be reached";

pub(super) const VOTE_TAG: Tag = Tag(1);

impl<M: Machine> Embeds<Raft> for Group<M> {
    type Slot = Tip;
    fn message(tip: Tip, message: raft::Message) -> Self::Message {
        Message::Election { message, tip }
    }
    fn timer(_: Tip, timer: raft::Timer) -> Timer {
        Timer::Election(timer)
    }
    fn record(_: Tip, record: raft::Record) -> Self::Record {
        Record::Vote(record)
    }
    fn job(_: Tip, job: Never) -> Never {
        job
    }
    fn tag(_: Tip, _: Tag) -> Tag {
        VOTE_TAG
    }
}

impl<M: Machine> Group<M> {
    #[cfg(test)]
    pub(super) fn role_name(&self) -> &'static str {
        self.role()
    }

    /// The machine, as this replica knows it.
    #[must_use]
    pub const fn machine(&self) -> &M {
        &self.state.machine
    }

    /// The rules of the machine.
    #[must_use]
    pub fn rules(&self) -> &Arc<M::Rules> {
        &self.config.rules
    }

    /// The leader that this node knows.
    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        self.raft.leader()
    }

    /// Whether this node leads.
    #[must_use]
    pub fn leads(&self) -> bool {
        self.leading.is_some()
    }

    /// The latest term that this node knows.
    #[must_use]
    pub fn term(&self) -> u64 {
        self.raft.term()
    }

    /// The latest members in this node's log, whether or not their entry is committed.
    #[must_use]
    pub fn members(&self) -> &Membership {
        self.members.current()
    }

    /// The last committed entry that this node has, as the machine numbers it: see [`Moment::index`](seedbed_contract::Moment).
    #[must_use]
    pub const fn committed(&self) -> u64 {
        self.state.version_of(self.commit_index)
    }

    /// The last entry that this node has applied, as the machine numbers it.
    #[must_use]
    pub const fn applied(&self) -> u64 {
        self.state.version_of(self.state.at.index)
    }

    /// Names and values for the status of the node.
    #[must_use]
    pub fn group_facts(&self) -> Vec<(&'static str, String)> {
        let voters: Vec<String> = self.members().voters.iter().map(ToString::to_string).collect();
        vec![
            ("leader", self.leader().map_or_else(|| "none".into(), |leader| leader.to_string())),
            ("term", self.term().to_string()),
            ("committed", self.committed().to_string()),
            ("voters", voters.join(" ")),
        ]
    }

    /// The reason why the node should get no requests, or `None` if it is ready.
    #[must_use]
    pub fn unready(&self) -> Option<String> {
        if let Some(refusal) = self.halted {
            return Some(refusal.to_string());
        }
        if self.disk.is_full {
            return Some("the disk is full".into());
        }
        if let Some(status) = self.growth_unready_reason().or_else(|| self.recovery_unready_reason()) {
            return Some(status);
        }
        if self.leader().is_some() || !self.members().contains(self.me) {
            return None;
        }
        Some(match self.foreigner {
            Some(node) => format!(
                "there is no leader, and {node} holds a log of another identity: see \"Two histories\" in docs/cloud/troubleshooting.md"
            ),
            None => NO_MAJORITY_REASON.into(),
        })
    }

    /// Takes the machine's outputs. The embedding protocol calls this after each step.
    pub(crate) fn take_outputs(&mut self) -> Vec<(Origin, M::Output)> {
        std::mem::take(&mut self.outputs)
    }

    /// Whether a majority has followed this leader within an election timeout. A node that was paused may have been replaced.
    #[must_use]
    pub fn is_followed(&self, now: Time) -> bool {
        self.raft.is_followed(now)
    }

    /// Whether the disk refuses records.
    #[must_use]
    pub const fn is_full(&self) -> bool {
        self.disk.is_full
    }

    /// The reason why the node has halted, if it has.
    #[must_use]
    pub const fn halted(&self) -> Option<Refusal> {
        self.halted
    }

    /// The log's time when the node's steady clock shows `now`.
    #[must_use]
    pub fn clock(&self, now: Time) -> Time {
        self.clock.time_at(now).max(self.state.now)
    }

    /// Whether a node belongs to the cluster. Any node does until the driver has named them.
    pub(super) fn is_cluster_node(&self, node: NodeId) -> bool {
        self.nodes.is_empty() || self.nodes.contains(&node)
    }

    pub(super) fn has_flaw(&self, flaw: Flaw) -> bool {
        self.config.parameters.flaw == flaw
    }

    /// Whether the node recovers from lost disks, and defends its committed entries. These precautions would hide planted bugs,
    /// and a volatile log has no disk to lose.
    pub(super) fn handles_disk_loss(&self) -> bool {
        self.has_flaw(Flaw::None) && !self.config.is_volatile
    }

    /// Whether all members have the [revised](Config::revised_in) log.
    pub(super) fn is_revised(&self, cx: &Cx<'_, M>) -> bool {
        self.embedder_version.unwrap_or(cx.version) >= self.config.revised_in
    }

    /// Runs a step of the election, and reacts to the changes of role that it reports.
    pub(super) fn step_election(
        &mut self,
        run: impl FnOnce(&mut Raft, &mut Context<'_, Raft>),
        cx: &mut Cx<'_, M>,
    ) {
        let last = self.log.last();
        self.raft.set_log(self.last_entry_for_votes(), self.min_candidate_position(cx.now));
        let tip = Tip { last, committed: self.committed_position() };
        let (raft, effects_before) = (&mut self.raft, cx.effect_count());
        let Lifted { notices, .. } = cx.embed(tip, |cx| run(raft, cx));
        self.stamp_election_messages(effects_before, cx);
        if let Some(record) = self.disk.update_vote(self.raft.saved()) {
            cx.send(cx.me, Message::Kept(record));
        }
        for notice in notices {
            cx.notify(Notice::Election(notice));
            match notice {
                election::Notice::Leading { .. } => self.become_leader(cx),
                election::Notice::Following { leader, .. } => {
                    self.foreigner = None;
                    let offer = self.leading.take().and_then(|leading| leading.into_offer());
                    let offer = offer.or(self.interrupted_offer.take().map(|offer| *offer));
                    self.retired.push_state(offer.map(|offer| offer.state));
                    self.leader_seen_at = cx.now;
                    let is_new_term = self.leader_match.term != self.term();
                    // After an old copy was put back, a term may have two leaders.
                    let is_second_leader = self.handles_disk_loss() && self.leader_match.leader != leader;
                    if is_new_term || is_second_leader {
                        // Only committed entries are sure to be in the log of another leader.
                        self.leader_match.index = self.commit_index;
                    }
                    self.resend_requests(cx);
                }
                election::Notice::SteppedDown { .. } if self.leading.is_some() => {
                    let offer = self.leading.take().and_then(|leading| leading.into_offer());
                    match self.is_revised(cx) {
                        true => self.interrupted_offer = offer.map(Box::new),
                        false => self.retired.push_state(offer.map(|offer| offer.state)),
                    }
                    self.leader_seen_at = cx.now;
                }
                _ => {}
            }
        }
    }

    /// The position that this node takes as the end of its log when it compares logs with a candidate (paper 5.4.1).
    ///
    /// The entry that takes a node's vote may be in its log alone. The node then does not campaign, while the others still need
    /// its vote (thesis 4.2.2). If it refused them for that entry, nobody could ever lead again. No leader has counted this node
    /// for that entry or a later one, so the election restriction does not need them.
    ///
    /// Entries between the joint configuration and that one may be in this log alone, too. A candidate that ends among them has the
    /// joint configuration. So it needs a majority of the new voters, one of which has each committed entry.
    fn last_entry_for_votes(&self) -> Position {
        let since = self.members.current_index();
        if since > self.commit_index && !self.members.current().is_voter(self.me) {
            let index = since - 1;
            let before = self.members.at(index);
            if before.is_joint()
                && before.is_voter(self.me)
                && let Some(term) = self.log.term(index)
            {
                return Position { term, index: self.members.entry_index_at(index).max(self.commit_index) };
            }
        }
        self.log.last()
    }

    /// The entry that a candidate must hold to get this node's vote, apart from those in the node's own log.
    pub(super) fn min_candidate_position(&self, now: Time) -> Position {
        let mut least = self.cluster_commit;
        if now < self.vote_floor.until {
            least = least.max(self.vote_floor.last);
        }
        // The knowledge of committed entries would hide these bugs.
        let would_hide_flaw = self.has_flaw(Flaw::OldTerms) || self.has_flaw(Flaw::SingleChanges);
        if would_hide_flaw || least <= self.lost_commit {
            least = Position::default();
        }
        match &self.standing {
            DiskTrust::Recovering(recovery) => least.max(recovery.target),
            DiskTrust::Sound | DiskTrust::Restarted { .. } => least,
        }
    }

    /// Takes the cluster's nodes from the driver, and also its voters as long as the log names no members.
    fn on_members(&mut self, members: &Members, cx: &mut Cx<'_, M>) {
        self.nodes = members.voters.iter().chain(&*members.others).copied().collect();
        if self.members.current_index() == 0 && !members.voters.is_empty() {
            self.members = MembershipLog::starting_at(0, Membership::of(members.voters.iter().copied()));
            self.update_electorate(cx);
            self.begin_rejoin(cx);
        } else if self.is_restoring() {
            self.query_recovery_peers(cx);
        }
    }

    pub(super) fn update_electorate(&mut self, cx: &mut Cx<'_, M>) {
        let members = match self.has_flaw(Flaw::LateMembers) {
            true => self.members.at(self.state.at.index),
            false => self.members.current(),
        };
        let electorate = members.electorate();
        self.step_election(|raft, cx| raft.set_voters(electorate, cx), cx);
    }

    fn on_message(
        &mut self,
        from: NodeId,
        message: <Self as Protocol>::Message,
        stamp: Option<LogStamp>,
        cx: &mut Cx<'_, M>,
    ) {
        if let Some(stamp) = &stamp {
            if self.is_from_other_log(stamp) {
                return self.on_other_log_message(from, &message, cx);
            }
            self.raise_version_floor(stamp.version_floor, cx);
            self.lost_commit = self.lost_commit.max(stamp.lost_commit);
        }
        if !self.admit_stale_leader_or_halt(from, &message, stamp.as_ref(), cx) {
            return;
        }
        self.record_liveness(from, &message, cx);
        match message {
            Message::Election { message, tip } => {
                self.on_election_message(from, message, tip, stamp.as_ref(), cx)
            }
            Message::Append { term, after, entries, committed } => {
                self.on_append(from, AppendArgs { term, after, entries, committed }, stamp.as_ref(), cx);
            }
            Message::Appended { term, matched, counts } => {
                self.on_append_accepted(from, term, matched, counts, cx)
            }
            Message::Lacking { term, after, common } => {
                self.on_append_rejected(from, term, after, common, cx)
            }
            Message::Stored { term, last } if from == cx.me => self.on_entries_stored(term, last, cx),
            Message::Kept(record) if from == cx.me => {
                self.raft.keep(record);
                self.on_disk_has_room(cx);
            }
            Message::Apply if from == cx.me => self.apply_committed(cx),
            Message::Save if from == cx.me => self.save_next_page(cx),
            Message::Install(at) if from == cx.me => self.install_snapshot(at, cx),
            Message::TakeOver { term } if term == self.term() => self.step_election(Raft::take_over, cx),
            Message::Request { number, ask } => self.on_request(from, number, ask, cx),
            Message::Answer { number, outcome } => self.on_answer(from, number, outcome, cx),
            Message::Elsewhere { number, leader } => self.on_redirect(from, number, leader, cx),
            Message::Offer { term, at, members } => {
                self.on_snapshot_offer(from, term, at, members, stamp, cx)
            }
            Message::Fetch { at, place } => self.on_page_request(from, at, &place, cx),
            Message::Page { at, place, page } => self.on_snapshot_page(from, at, &place, page, cx),
            Message::FetchPiece { at, place, offset } => self.on_piece_request(from, at, &place, offset, cx),
            Message::Piece { at, place, piece } => self.on_page_piece(from, at, &place, *piece, cx),
            Message::Leaderless { node } => self.on_leaderless_node(from, node, cx),
            Message::Checked { index, hash } => self.on_state_hash(from, index, hash, cx),
            Message::Diverged { index, hash } => self.on_diverged(index, hash, cx),
            Message::Returned => self.on_recovery_request(from, stamp.as_ref(), cx),
            Message::Seen { term, committed, had, members } => {
                self.on_recovery_reply(from, RecoveryReply { term, committed, had, members }, stamp, cx);
            }
            Message::Stored { .. }
            | Message::Kept(_)
            | Message::Apply
            | Message::Save
            | Message::Install(_)
            | Message::TakeOver { .. } => {}
        }
    }

    /// Counts requests and replies as signs of life. On a narrow link, heartbeats and their answers may queue behind them.
    fn record_liveness(&mut self, from: NodeId, message: &<Self as Protocol>::Message, cx: &mut Cx<'_, M>) {
        match message {
            Message::Request { .. }
            | Message::Appended { .. }
            | Message::Election { message: raft::Message::HeartbeatAck { .. }, .. } => {
                self.raft.hear_member(from, cx.now);
            }
            Message::Answer { .. } if self.raft.misses_heartbeat(from, cx.now) => {
                self.step_election(|raft, cx| raft.excuse_heartbeat(from, cx), cx);
            }
            _ => {}
        }
    }

    fn on_election_message(
        &mut self,
        from: NodeId,
        message: raft::Message,
        tip: Tip,
        stamp: Option<&LogStamp>,
        cx: &mut Cx<'_, M>,
    ) {
        self.cluster_commit = self.cluster_commit.max(tip.committed);
        if let DiskTrust::Recovering(recovery) = &mut self.standing {
            recovery.contact = Some(from);
        }
        let is_heartbeat = matches!(message, raft::Message::Heartbeat { .. });
        self.step_election(|raft, cx| raft.step(Input::Message { from, message, blob: None }, cx), cx);
        if is_heartbeat && self.leader() == Some(from) {
            let is_current = matches!(message, raft::Message::Heartbeat { term, .. } if term == self.term());
            if is_current && !self.adopt_stamp_or_halt(from, stamp, cx) {
                return;
            }
            self.leader_seen_at = cx.now;
            self.commit_upto(tip.committed.index.min(self.leader_match.index), cx);
        }
        if matches!(message, raft::Message::HeartbeatAck { .. }) {
            self.on_heartbeat_ack(from, tip, cx);
            self.answer_confirmed_reads(cx);
        }
    }

    /// Whether a replica has, or has had, any entry.
    #[must_use]
    #[doc(hidden)]
    pub fn has_entries(&self) -> bool {
        self.log.last().index > 0
    }

    /// Whether the log has entries that the machine has not applied yet.
    #[must_use]
    #[doc(hidden)]
    pub fn has_unapplied_entries(&self) -> bool {
        self.log.last().index > self.state.at.index
    }

    /// The index of the last committed entry in the log. After a loss of writes, [`Group::committed`] is higher.
    #[must_use]
    #[doc(hidden)]
    pub const fn commit_index(&self) -> u64 {
        self.commit_index
    }

    /// The leader and term that a voter follows, for the metrics of elections. During a change of members, the new voters count.
    #[must_use]
    #[doc(hidden)]
    pub fn followed_leader(&self) -> Option<Following> {
        let voters = &self.members().voters;
        let mut following = Following::new(self.leader().filter(|_| self.halted.is_none()), self.term());
        following.voters = Some(voters.len() as u32);
        (self.leads() || voters.contains(&self.me)).then_some(following)
    }
}
