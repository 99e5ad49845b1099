//! Raft's leader election.
//!
//! Sources: D. Ongaro and J. Ousterhout, "In Search of an Understandable Consensus Algorithm", 2014, section
//! 5.2; and D. Ongaro, "Consensus: Bridging Theory and Practice", 2014 ("thesis"), for the four switches:
//! pre-vote (9.6), check quorum (6.2), stickiness (4.2.3) and leases (6.4.1). Under partial partitions, Raft
//! needs the first three together.
//!
//! Time is divided into terms. Each node votes once per term, and a candidate with a majority of the votes
//! becomes leader. A node syncs its term and vote to disk before it sends a message that relies on them: all
//! such messages go through one method, `save_and_send`.
//!
//! Requests carry the [`Position`] of the candidate's last log entry, and a voter refuses a candidate whose log is behind
//! its own (5.4.1). The replicated log contains this election, and adds the log. As a protocol of its own,
//! the election has no log; with `log_lag`, nodes take part as if the last entries of their leader had reached only some of
//! them.
//!
//! Deviations from the papers:
//!
//! - A node does not repeat a lost request. It asks again after the next timeout.
//! - A voter answers with a refusal even where the thesis lets it stay silent.
//! - Leaders number their rounds of heartbeats. An answer thus shows when the follower still followed.
//! - A node that restarts with a log refuses its vote for a while, as if it had just received a heartbeat. It
//!   may have received one in its last life, and a lease may rely on that.
//!
//! A member without a vote (4.2.1: a non-voting member) receives heartbeats, follows the leader and answers.
//! Leaders do not count its answers. If its leader falls silent, it waits for another.
//!
//! Raft does not tolerate a lost disk: a node that forgets its vote may vote twice.

pub(crate) mod distance;
pub(crate) mod embedded;
mod leadership;
mod messages;
mod parameters;
pub(crate) mod queueing;
mod subject;
#[cfg(test)]
mod tests;
mod timeouts;

use std::sync::Arc;

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{CommandId, Context, Input, InputOf, Never, NodeId, Protocol, Time};
use serde::Serialize;

use super::{Command, Elector, Notice, Reply, Voters};
use distance::Distance;
use leadership::Leadership;
use timeouts::CustomTimeouts;

pub use messages::{Message, Position, Record, Timer};
pub use parameters::{Config, Flaw, Parameters};

/// A node that takes part in elections.
#[derive(Clone, Debug, Serialize)]
pub struct Raft {
    #[serde(skip)]
    config: Arc<Config>,
    voters: Voters,
    term: u64,
    voted_for: Option<NodeId>,
    /// The last record that the node asked the disk to keep; none after the disk refused it.
    saved: Option<Record>,
    /// The number of records in the log.
    records: u32,
    /// The position of the last entry of the log.
    last: Position,
    leader: Option<NodeId>,
    /// When the node last received a heartbeat in this life. After a restart with a log, the time of the
    /// restart.
    heard: Option<Time>,
    role: Role,
    /// What the replicated log around the election says.
    #[serde(skip_serializing_if = "embedded::Around::is_nothing")]
    around: embedded::Around,
    /// How far away a majority of the voters is. It changes only the lengths of timeouts.
    #[serde(skip)]
    distance: Distance,
    #[serde(skip_serializing_if = "Option::is_none")]
    custom_timeouts: Option<Box<CustomTimeouts>>,
}

#[derive(Clone, Debug, Serialize)]
enum Role {
    Follower,
    /// The node asks whether it could win. Holds the nodes that said yes.
    PreCandidate(OrderedSet<NodeId>),
    /// The node asks for votes. Holds the nodes that voted for it.
    Candidate(OrderedSet<NodeId>),
    Leader(Leadership),
}

/// The number of records at which the log is replaced by its last record.
const RECORDS_MAX: u32 = 64;
/// The round in an answer that proves nothing: no leader reaches this round.
const NO_ROUND: u64 = u64::MAX;

impl Protocol for Raft {
    const VERSION: u16 = 1;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Command = Command;
    type Reply = Reply;
    type Record = Record;
    type Notice = Notice;
    type Job = Never;
    type Outcome = Never;

    fn boot(config: &Arc<Config>, _: NodeId) -> Self {
        Self {
            config: config.clone(),
            voters: Voters::of(config.voters.clone()),
            term: 0,
            voted_for: None,
            saved: Some(Record::default()),
            records: 0,
            last: Position::default(),
            leader: None,
            heard: None,
            role: Role::Follower,
            around: embedded::Around::default(),
            distance: Distance::default(),
            custom_timeouts: config.timeout_policy.as_ref().map(CustomTimeouts::new),
        }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Start { log } => self.start(&log, cx),
            Input::Message { from, message, .. }
                if from != cx.me || matches!(message, Message::Vote { .. }) =>
            {
                self.receive(from, message, cx);
            }
            Input::Timer { timer: Timer::Election } => self.on_election_timeout(cx),
            Input::Timer { timer: Timer::Heartbeat } => self.send_heartbeats(cx),
            Input::Command { id, command } => self.command(id, command, cx),
            Input::Members(members) => {
                let was_alone = self.voters.is_alone(cx.me);
                if self.voters.update(&members) {
                    self.on_new_members(was_alone, cx);
                }
            }
            Input::Full { .. } => self.on_disk_full(cx),
            // A link event is only a hint: votes must not depend on it.
            Input::Message { .. } | Input::Link { .. } | Input::Blob(_) | Input::Ran { .. } => {}
        }
    }

    fn role(&self) -> &'static str {
        match self.role {
            Role::Follower => "follower",
            Role::PreCandidate(_) | Role::Candidate(_) => "candidate",
            Role::Leader(_) => "leader",
        }
    }
}

impl Raft {
    fn start(&mut self, log: &[Record], cx: &mut Context<'_, Self>) {
        // Votes counted before the start belong to another term than the log's.
        (self.role, self.leader) = (Role::Follower, None);
        if let Some(&record) = log.last() {
            (self.term, self.voted_for, self.saved) = (record.term, record.voted_for, Some(record));
            self.records = u32::try_from(log.len()).unwrap_or(u32::MAX);
            let origin = if self.has(Flaw::TimeAcrossLives) { Time::ZERO } else { cx.now };
            self.heard = Some(origin);
        }
        self.reset_election_timer(cx);
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::RequestPreVote { term, last } => self.on_request_pre_vote(from, term, last, cx),
            Message::PreVote { term, granted } => self.on_pre_vote(from, term, granted, cx),
            Message::RequestVote { term, last } => self.on_request_vote(from, term, last, cx),
            Message::Vote { term, granted } => self.on_vote(from, term, granted, cx),
            Message::Heartbeat { term, round } => self.on_heartbeat(from, term, round, cx),
            Message::HeartbeatAck { term, round } => self.on_heartbeat_ack(from, term, round, cx),
            Message::TakeOver { term, last } => self.vote(from, term, last, false, cx),
        }
    }

    /// Handles an election timeout: no leader and no majority of votes in time.
    fn on_election_timeout(&mut self, cx: &mut Context<'_, Self>) {
        if !self.start_election(cx) && !self.leads() {
            self.step_down(self.term, cx);
            self.reset_election_timer(cx);
        }
    }

    /// Starts an election, or a poll before it, if the node may. Returns whether it has.
    fn start_election(&mut self, cx: &mut Context<'_, Self>) -> bool {
        // A candidate votes for itself, so stickiness applies to it, too: a lease may rely on that.
        if !self.may_campaign(cx.me) || self.is_sticky(cx.now) {
            return false;
        }
        self.leader = None;
        self.custom_timeouts
            .iter_mut()
            .for_each(|custom| custom.campaigns = custom.campaigns.saturating_add(1));
        if self.config.parameters.pre_vote {
            self.become_pre_candidate(cx)
        } else {
            self.become_candidate(cx)
        }
        true
    }

    fn may_campaign(&self, me: NodeId) -> bool {
        self.voters.contains(me) && !self.leads() && self.term != u64::MAX && self.around.allows(self.last)
    }

    fn become_pre_candidate(&mut self, cx: &mut Context<'_, Self>) {
        let term = self.term + 1;
        self.role = Role::PreCandidate(OrderedSet::from([cx.me]));
        cx.notify(Notice::Polling { term });
        self.reset_election_timer(cx);
        self.ask_others(Message::RequestPreVote { term, last: self.last }, cx);
        self.count_votes(cx);
    }

    fn become_candidate(&mut self, cx: &mut Context<'_, Self>) {
        self.campaign(|term, last| Message::RequestVote { term, last }, cx);
    }

    fn campaign(&mut self, request: fn(u64, Position) -> Message, cx: &mut Context<'_, Self>) {
        self.distance.on_campaign(cx.now);
        self.term += 1;
        self.voted_for = Some(cx.me);
        self.role = Role::Candidate(OrderedSet::from([cx.me]));
        cx.notify(Notice::Campaigning { term: self.term });
        self.reset_election_timer(cx);
        self.save(cx);
        self.ask_others(request(self.term, self.last), cx);
        // The other voters can rely on the candidate's own vote being on disk. Without other voters, the
        // candidate sends the vote to itself.
        if self.voters.is_quorum(|voter| voter == cx.me) {
            self.save_and_send(cx.me, Message::Vote { term: self.term, granted: true }, cx);
        }
    }

    fn ask_others(&mut self, question: Message, cx: &mut Context<'_, Self>) {
        for voter in self.voters.others(cx.me) {
            self.save_and_send(voter, question, cx);
        }
    }

    fn count_votes(&mut self, cx: &mut Context<'_, Self>) {
        match &self.role {
            Role::PreCandidate(votes) if self.voters.is_quorum_of(votes) => self.become_candidate(cx),
            Role::Candidate(votes) if self.voters.is_quorum_of(votes) => self.become_leader(cx),
            _ => {}
        }
    }

    fn become_leader(&mut self, cx: &mut Context<'_, Self>) {
        self.role = Role::Leader(Leadership::new(cx.now));
        self.distance.on_victory(cx.now, &self.config.parameters);
        self.custom_timeouts.iter_mut().for_each(|custom| custom.campaigns = 0);
        self.leader = Some(cx.me);
        self.replicate(0);
        cx.cancel(Timer::Election);
        cx.notify(Notice::Leading { term: self.term });
        self.send_heartbeats(cx);
    }

    /// Sends the next round of heartbeats, or steps down if no majority has answered for too long.
    fn send_heartbeats(&mut self, cx: &mut Context<'_, Self>) {
        let Role::Leader(leadership) = &self.role else { return };
        let parameters = &self.config.parameters;
        let is_alone = self.voters.is_alone(cx.me);
        let mut memory = self.answer_timeout();
        let silence = cx.now.since(leadership.heard_majority());
        if parameters.check_quorum && !is_alone && silence >= memory {
            if !self.is_in_contact(cx.me, cx.now) {
                return self.step_down(self.term, cx);
            }
            // The answers to all rounds since then may still come.
            memory = silence;
        }
        let Role::Leader(leadership) = &mut self.role else { return };
        let round = leadership.begin_round(cx.now, memory);
        self.distance.on_round();
        let heartbeat = Message::Heartbeat { term: self.term, round };
        for member in self.voters.audience(cx.me) {
            cx.send_now(member, heartbeat);
        }
        if !is_alone {
            cx.set(Timer::Heartbeat, parameters.heartbeat);
        }
        self.update_lease(cx);
    }

    /// Counts the answers to heartbeats. Answers of a majority prove that this node leads, and renew its
    /// lease.
    fn update_lease(&mut self, cx: &mut Context<'_, Self>) {
        let Role::Leader(leadership) = &mut self.role else { return };
        let parameters = &self.config.parameters;
        if !parameters.check_quorum && !parameters.lease {
            return;
        }
        let had_lease = leadership.is_leased(cx.now, self.config.lease);
        let majority_before = leadership.majority();
        leadership.update_majority(&self.voters, cx.me);
        if leadership.majority() > majority_before {
            self.distance.on_majority(cx.now.since(leadership.heard_majority()), parameters);
        }
        if parameters.lease && !had_lease && leadership.is_leased(cx.now, self.config.lease) {
            cx.notify(Notice::Leased { term: self.term });
        }
    }

    fn on_request_pre_vote(&mut self, from: NodeId, term: u64, last: Position, cx: &mut Context<'_, Self>) {
        if self.has(Flaw::PreVoteContact) {
            self.heard = self.heard.map(|_| cx.now);
        }
        // Thesis 9.6: a voter that hears from a leader refuses. Unlike stickiness, this leaves real votes alone.
        let has_leader = self.leader.is_some() && self.has_heard_leader(cx.now);
        let granted = !has_leader && !self.is_sticky(cx.now) && self.would_vote(from, term, last);
        // The requested term is hypothetical: no node adopts it.
        let term = if granted { term } else { self.term };
        self.save_and_send(from, Message::PreVote { term, granted }, cx);
    }

    fn on_pre_vote(&mut self, from: NodeId, term: u64, granted: bool, cx: &mut Context<'_, Self>) {
        if !granted && term > self.term {
            return self.step_down(term, cx);
        }
        if let Role::PreCandidate(votes) = &mut self.role
            && granted
            && self.term.checked_add(1) == Some(term)
            && self.voters.contains(from)
        {
            votes.insert(from);
            self.count_votes(cx);
        }
    }

    fn on_request_vote(&mut self, from: NodeId, term: u64, last: Position, cx: &mut Context<'_, Self>) {
        self.vote(from, term, last, self.is_sticky(cx.now), cx);
    }

    fn vote(&mut self, from: NodeId, term: u64, last: Position, is_sticky: bool, cx: &mut Context<'_, Self>) {
        if term > self.term && !is_sticky {
            self.step_down(term, cx);
        }
        let granted = !is_sticky && term == self.term && self.would_vote(from, term, last);
        if granted {
            self.voted_for = Some(from);
            self.reset_election_timer(cx);
        }
        let vote = Message::Vote { term: self.term, granted };
        if self.has(Flaw::VoteBeforeDisk) {
            self.save(cx);
            return cx.send_now(from, vote);
        }
        self.save_and_send(from, vote, cx);
    }

    fn would_vote(&self, candidate: NodeId, term: u64, last: Position) -> bool {
        let is_free = self.voted_for.is_none_or(|voted_for| voted_for == candidate) && self.leader.is_none();
        last >= self.last && self.around.allows(last) && (term > self.term || term == self.term && is_free)
    }

    fn on_vote(&mut self, from: NodeId, term: u64, granted: bool, cx: &mut Context<'_, Self>) {
        if term > self.term {
            return self.step_down(term, cx);
        }
        if term == self.term && matches!(self.role, Role::PreCandidate(_)) {
            self.distance.on_late_vote(term);
        }
        let is_current = term == self.term || self.has(Flaw::TermUnchecked);
        if let Role::Candidate(votes) = &mut self.role
            && granted
            && is_current
            && self.voters.contains(from)
        {
            votes.insert(from);
            self.count_votes(cx);
        }
    }

    fn on_heartbeat(&mut self, from: NodeId, term: u64, round: u64, cx: &mut Context<'_, Self>) {
        if term >= self.term {
            if term == self.term && self.leads() {
                // There cannot be two leaders in one term, so the sender is faulty.
                return;
            }
            self.become_follower(from, term, cx);
        }
        // The answer carries this node's term. The sender of an old heartbeat may lead again in that term, and would take the
        // old number for one of its new rounds, which this node may never have heard.
        let round = if term == self.term { round } else { NO_ROUND };
        if !self.around.is_barred {
            self.save_and_send(from, Message::HeartbeatAck { term: self.term, round }, cx);
        }
    }

    fn on_heartbeat_ack(&mut self, from: NodeId, term: u64, round: u64, cx: &mut Context<'_, Self>) {
        if term > self.term {
            return self.step_down(term, cx);
        }
        if let Role::Leader(leadership) = &mut self.role
            && term == self.term
        {
            leadership.acknowledge(from, round);
            self.update_lease(cx);
        }
    }

    fn become_follower(&mut self, leader: NodeId, term: u64, cx: &mut Context<'_, Self>) {
        let is_new = (self.leader, self.term) != (Some(leader), term);
        self.advance_term(term);
        self.give_up_role(cx);
        self.leader = Some(leader);
        self.heard = Some(cx.now);
        self.distance.on_leader();
        self.custom_timeouts.iter_mut().for_each(|custom| custom.on_heartbeat(term, cx.now));
        self.reset_election_timer(cx);
        if is_new {
            let lag = self.config.parameters.log_lag;
            if lag > 0 {
                self.replicate(cx.dice.below(u64::from(lag) + 1));
            }
            cx.notify(Notice::Following { leader, term });
        }
    }

    /// Ends the log `lag` entries before that of this term's leader, who writes `log_lag` of them.
    fn replicate(&mut self, lag: u64) {
        let written = u64::from(self.config.parameters.log_lag);
        if written > 0 {
            self.last = Position { term: self.term, index: written - lag };
        }
    }

    /// Stops leading, campaigning or following, in this term or a later one.
    fn step_down(&mut self, term: u64, cx: &mut Context<'_, Self>) {
        let is_change = !matches!(self.role, Role::Follower) || self.leader.is_some();
        self.advance_term(term);
        self.give_up_role(cx);
        self.leader = None;
        if is_change {
            cx.notify(Notice::SteppedDown { term: self.term });
        }
    }

    fn advance_term(&mut self, term: u64) {
        if term > self.term {
            (self.term, self.voted_for) = (term, None);
        }
    }

    fn give_up_role(&mut self, cx: &mut Context<'_, Self>) {
        if let Role::Leader(_) = std::mem::replace(&mut self.role, Role::Follower) {
            cx.cancel(Timer::Heartbeat);
            self.reset_election_timer(cx);
        }
    }

    fn on_new_members(&mut self, was_alone: bool, cx: &mut Context<'_, Self>) {
        if !self.voters.contains(cx.me) && !matches!(self.role, Role::Follower) {
            return self.step_down(self.term, cx);
        }
        if let Role::PreCandidate(votes) | Role::Candidate(votes) = &mut self.role {
            votes.retain(|voter| self.voters.contains(*voter));
            self.count_votes(cx);
        }
        if let Role::Leader(leadership) = &mut self.role
            && was_alone
        {
            // Until now, it sent no heartbeats, and had its own majority.
            leadership.follow_itself(cx.now);
            self.send_heartbeats(cx);
        }
    }

    /// Handles a full disk. Messages that rely on the record were not sent; the next such message tries to
    /// save it again.
    fn on_disk_full(&mut self, cx: &mut Context<'_, Self>) {
        self.saved = None;
        // A candidate's own vote counts only if it is on disk, as all votes do.
        if !matches!(self.role, Role::Follower) {
            self.step_down(self.term, cx);
        }
    }

    fn command(&mut self, id: CommandId, command: Command, cx: &mut Context<'_, Self>) {
        let reply = match command {
            Command::WhoLeads => Reply::Leader(self.leader),
            Command::Campaign => Reply::Campaigning(self.start_election(cx)),
        };
        cx.reply_now(id, reply);
    }

    /// Whether the node received a heartbeat so recently that it must not help to replace the leader.
    fn is_sticky(&self, now: Time) -> bool {
        self.config.parameters.stickiness && self.has_heard_leader(now)
    }

    fn has_heard_leader(&self, now: Time) -> bool {
        self.leads() || self.heard.is_some_and(|heard| now.since(heard) < self.config.parameters.timeout_min)
    }

    /// Sends a message that relies on term and vote. It leaves after both are on disk.
    fn save_and_send(&mut self, to: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        self.save(cx);
        if self.around.has_kept(self.saved) {
            return cx.send_now(to, message);
        }
        cx.send(to, message);
    }

    fn save(&mut self, cx: &mut Context<'_, Self>) {
        let record = Record { term: self.term, voted_for: self.voted_for };
        if self.saved == Some(record) {
            return;
        }
        self.saved = Some(record);
        if self.records >= RECORDS_MAX {
            self.records = 1;
            cx.checkpoint(vec![record]);
        } else {
            self.records += 1;
            cx.persist(record);
        }
    }

    fn has(&self, flaw: Flaw) -> bool {
        self.config.parameters.flaw == flaw
    }
}
