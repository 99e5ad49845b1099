//! After a start, a replica first asks the other voters what it may have forgotten.
//!
//! A node with an empty or restored disk [recovers](super::recovery). Any other disk may still be an old copy that was put back by hand.
//! Its node cannot wait for all who might know better, or no group could start while a voter is down. So it asks those that answer in time.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{Duration, Machine, NodeId, Time};
use seedbed_core_elections::Voters;
use seedbed_core_elections::raft::{Position, Raft};
use serde::Serialize;

use super::group::{Cx, Group};
use super::members::{Membership, MembershipLog};
use super::messages::{Message, Notice};
use super::notes::RecordedTrust;
use super::parameters::Flaw;
use super::recovery::{Recovery, RecoveryReport};
use super::stamp::{LogStamp, StampDetail};

/// The time for which a restarted node votes only for candidates that have all entries which it may have had itself. Afterwards,
/// their holders are taken to be permanently gone, and only entries that are known to be committed count.
pub(super) const VOTE_FLOOR_DURATION: Duration = Duration::from_secs(4);

/// The entries that a node may have acknowledged before its disk was replaced by an older copy.
///
/// A leader may have counted the node's copy of them towards a commit. The node's own log would have kept it from electing a
/// candidate without them (paper 5.4.1). The floor stands in for the lost part of that log.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(super) struct VoteFloor {
    /// The last entry that the node may have acknowledged, as the other voters report it.
    pub(super) last: Position,
    pub(super) until: Time,
}

impl VoteFloor {
    /// Raises the floor to a voter's answer, and restarts its duration.
    fn raise(&mut self, last: Position, now: Time) {
        self.last = self.last.max(last);
        self.until = now + VOTE_FLOOR_DURATION;
    }
}

/// How far a node trusts its disk, which decides whether it votes and whether its acknowledgements count.
#[derive(Clone, Debug, Serialize)]
pub(super) enum DiskTrust {
    /// The node trusts its disk, and takes part fully.
    Sound,
    /// The disk looks intact, but may be an old copy. The node waits for the other voters to tell it what it must have had.
    Restarted { since: Time, answered: OrderedSet<NodeId> },
    /// The disk was empty or restored, so the node [recovers](super::recovery).
    Recovering(Box<Recovery>),
}

/// The content of [`Message::Seen`].
pub(super) struct RecoveryReply {
    pub(super) term: u64,
    pub(super) committed: Position,
    pub(super) had: Position,
    pub(super) members: Option<Box<Membership>>,
}

impl RecoveryReply {
    /// Derives a report from an answer without a stamp. A sender that knows of no entry may have lost its disk, too.
    fn to_report(&self) -> RecoveryReport {
        let last = self.committed.max(self.had);
        RecoveryReport {
            is_recovering: last.index == 0,
            has_seen_log: last.index > 0,
            last,
            members: self.members.as_deref().cloned(),
            restore_floor: None,
        }
    }
}

impl<M: Machine> Group<M> {
    /// Suspends voting after a start, and asks the voters which entries this node had. A sole voter usually resumes at once.
    /// A non-voter also asks, because it may have lost the entry that made it a voter.
    pub(super) fn begin_rejoin(&mut self, cx: &mut Cx<'_, M>) {
        let may_have_grown = matches!(self.history.trust, RecordedTrust::Recovering { .. })
            && self.other_cluster_nodes().next().is_some();
        let is_only_voter =
            self.recovery_peers().others(self.me).next().is_none() && !may_have_grown && !self.is_restoring();
        if is_only_voter || self.has_flaw(Flaw::TrustsDisk) || self.has_flaw(Flaw::VoteBeforeDisk) {
            self.trust_own_disk(cx);
            return self.resume_voting(cx);
        }
        self.standing = match self.history.trust {
            RecordedTrust::Whole { .. } => {
                DiskTrust::Restarted { since: cx.now, answered: OrderedSet::new() }
            }
            RecordedTrust::Recovering { .. } => DiskTrust::Recovering(Box::new(Recovery {
                since: cx.now,
                wall: cx.wall,
                ..Recovery::default()
            })),
        };
        self.raft.bar(true);
        self.query_recovery_peers(cx);
        self.set_retry_timer(cx);
    }

    /// Ends a recovery without asking anybody: without other voters, nobody knows more than this disk.
    fn trust_own_disk(&mut self, cx: &mut Cx<'_, M>) {
        if let RecordedTrust::Recovering { .. } = self.history.trust {
            self.history.trust = RecordedTrust::default();
            self.persist_disk_history(cx);
            self.raise_version_floor(self.occasion.restore.map_or(0, |restore| restore.version_floor), cx);
        }
    }

    /// Whether this node knows only the voter with which the log began. The others may have got their votes since this disk was
    /// copied or lost.
    fn knows_only_first_voter(&self) -> bool {
        self.raft.voters().ids().len() == 1 && self.config.hosts.contains(self.me)
    }

    /// The nodes that this one asks after a start, because they know which entries it must have had.
    fn recovery_peers(&self) -> &Voters {
        if self.knows_only_first_voter() { &self.config.hosts } else { self.raft.voters() }
    }

    pub(super) fn recovery_peers_of(&self, members: &Membership) -> Voters {
        let voters = members.electorate();
        let is_first_voter_alone = voters.ids().len() == 1 && self.config.hosts.contains(self.me);
        if is_first_voter_alone { self.config.hosts.clone() } else { voters }
    }

    /// Trusts the disk again, and lets the node vote and campaign. The only voter leads at once.
    fn resume_voting(&mut self, cx: &mut Cx<'_, M>) {
        self.standing = DiskTrust::Sound;
        self.raft.bar(false);
        if self.raft.voters().ids() == [self.me] {
            self.step_election(Raft::take_over, cx);
        }
    }

    /// Resumes voting after the others have answered, and tells the leader that this node's acknowledgements count again.
    pub(super) fn rejoin(&mut self, cx: &mut Cx<'_, M>) {
        self.resume_voting(cx);
        cx.notify(Notice::Back);
        if let Some(leader) = self.leader().filter(|_| self.leader_match.index > 0) {
            self.acknowledge_entries(leader, self.leader_match.index, cx);
        }
    }

    /// Sends [`Message::Returned`] to the nodes whose answer is missing, and rejoins if the answers suffice.
    pub(super) fn query_recovery_peers(&mut self, cx: &mut Cx<'_, M>) {
        let nodes = match &self.standing {
            DiskTrust::Sound => return,
            DiskTrust::Restarted { answered, .. } => {
                self.recovery_peers().others(self.me).filter(|voter| !answered.contains(voter)).collect()
            }
            DiskTrust::Recovering(recovery) => self.nodes_to_ask(recovery),
        };
        // Such a node needs no report. If it asked for one, the others would take this for its first start.
        let is_earlier_founder = matches!(self.standing, DiskTrust::Restarted { .. }) && !self.has_seen_log();
        for node in nodes {
            let detail = if is_earlier_founder {
                StampDetail::None
            } else {
                StampDetail::Question(self.requests.incarnation())
            };
            self.send_stamped(node, Message::Returned, &[], detail, cx);
        }
        self.rejoin_if_answered(cx);
        self.advance_recovery(cx);
    }

    /// Rejoins once all other voters have answered, or a majority after an election timeout. Only the leader may know this node's last
    /// acknowledgement, so the others do not suffice while the leader may still answer. The [`VoteFloor`] then limits its votes.
    fn rejoin_if_answered(&mut self, cx: &mut Cx<'_, M>) {
        let DiskTrust::Restarted { since, answered } = &self.standing else { return };
        let has_answered = |node: NodeId| node == self.me || answered.contains(&node);
        let is_late = cx.now.since(*since) >= self.config.parameters.timeout_max;
        let voters = self.recovery_peers();
        if voters.ids().iter().all(|voter| has_answered(*voter)) || is_late && voters.is_quorum(has_answered)
        {
            self.rejoin(cx);
        }
    }

    /// Answers a [`Message::Returned`]: tells a restarted node which term and entries it may have forgotten.
    pub(super) fn on_recovery_request(&mut self, from: NodeId, stamp: Option<&LogStamp>, cx: &mut Cx<'_, M>) {
        // An empty node of a growing group knows only the configured voters. The only voter must not take them for those of its log.
        let knows_members = !self.is_host_of_growing_group() || self.log.last().index > 0;
        let members =
            Some(self.members.current()).filter(|members| knows_members && members.is_voter(self.me));
        // The other nodes' memory of the entries would hide this bug.
        let is_hiding = self.has_flaw(Flaw::Unsynced);
        let had = match self.leading {
            // This node has no vote, so its copies of entries have counted towards no commit.
            _ if members.is_none() => None,
            Some(_) => self.highest_acknowledged_by(from),
            // An earlier leader may have counted any of these entries as stored by the receiver.
            None if self.leader().is_none() && !is_hiding => Some(self.log.last()),
            // A leader may have counted its own copy of whatever it has sent.
            None if self.leader_match.leader == from => self
                .log
                .term(self.leader_match.index)
                .map(|term| Position { term, index: self.leader_match.index }),
            None => None,
        };
        let (term, committed, had) = (self.term(), self.cluster_commit, had.unwrap_or_default());
        let members = members.map(|members| Box::new(members.clone()));
        let detail = match stamp.map(|stamp| &stamp.detail) {
            Some(StampDetail::Question(question)) => {
                if !self.has_seen_log()
                    && let DiskTrust::Recovering(recovery) = &mut self.standing
                {
                    recovery.fellow_founders.insert(from);
                }
                StampDetail::Answer { question: *question, report: Box::new(self.recovery_report()) }
            }
            _ => StampDetail::None,
        };
        self.send_stamped(from, Message::Seen { term, committed, had, members }, &[], detail, cx);
        self.on_follower_restarted(from, cx);
    }

    /// Handles a [`Message::Seen`], which answers this node's [`Message::Returned`].
    pub(super) fn on_recovery_reply(
        &mut self,
        from: NodeId,
        seen: RecoveryReply,
        stamp: Option<LogStamp>,
        cx: &mut Cx<'_, M>,
    ) {
        let mut is_first_answer = true;
        match &mut self.standing {
            DiskTrust::Sound => return,
            DiskTrust::Restarted { answered, .. } => {
                answered.insert(from);
                self.vote_floor.raise(seen.had, cx.now);
            }
            DiskTrust::Recovering(recovery) => {
                let report = match stamp.map(|stamp| stamp.detail) {
                    Some(StampDetail::Answer { question, report })
                        if question == self.requests.incarnation() =>
                    {
                        *report
                    }
                    // The answer is for an earlier incarnation, which may have voted or acknowledged afterwards.
                    Some(_) => return,
                    None => seen.to_report(),
                };
                is_first_answer = recovery.answers.insert(from, report).is_none();
            }
        }
        self.cluster_commit = self.cluster_commit.max(seen.committed);
        let knows_one = self.knows_only_first_voter();
        if let Some(members) = seen.members.filter(|members| knows_one && members.voters.len() > 1) {
            // This node must not decide without the others.
            self.members = MembershipLog::starting_at(0, *members);
            self.update_electorate(cx);
        }
        if is_first_answer {
            // The node may have voted in that term.
            self.step_election(|raft, cx| raft.spend_vote(seen.term, cx), cx);
        }
        self.rejoin_if_answered(cx);
        self.advance_recovery(cx);
    }
}
