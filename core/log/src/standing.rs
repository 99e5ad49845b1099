//! After a start, a replica first asks the other voters what it may have forgotten.
//!
//! A node with an empty or restored disk [recovers](super::recovery). Any other disk may still be an old copy that was put back
//! by hand. Its node cannot wait for all who might know better, or no group could start while a voter is down. So it asks
//! those that answer in time.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{Duration, Machine, NodeId, Time};
use seedbed_core_elections::Voters;
use seedbed_core_elections::raft::{Position, Raft};
use serde::Serialize;

use super::group::{Cx, Group};
use super::members::{Membership, Memberships};
use super::messages::{Message, Notice};
use super::notes::Trust;
use super::parameters::Flaw;
use super::recovery::{Recovery, Report};
use super::stamp::{Detail, Stamp};

/// For so long, a node that has started helps only candidates that have everything which it may have had itself. Afterwards,
/// whoever has it is gone for good, and only what is known to be committed counts.
pub(super) const HAD_TIME: Duration = Duration::from_secs(4);

/// Whether a node can rely on its disk.
#[derive(Clone, Debug, Serialize)]
pub(super) enum Standing {
    /// The node takes part.
    Sound,
    /// The node has started at this time, and these voters have told it what it must have had.
    Returned(Time, OrderedSet<NodeId>),
    /// The disk was empty or restored.
    Recovering(Box<Recovery>),
}

/// The content of [`Message::Seen`].
pub(super) struct Seen {
    pub(super) term: u64,
    pub(super) committed: Position,
    pub(super) had: Position,
    pub(super) members: Option<Box<Membership>>,
}

impl Seen {
    /// What an answer without a stamp tells. A sender that knows of no entry may have lost its disk, too.
    fn report(&self) -> Report {
        let last = self.committed.max(self.had);
        Report {
            is_recovering: last.index == 0,
            has_seen_log: last.index > 0,
            last,
            members: self.members.as_deref().cloned(),
            restore_floor: None,
        }
    }
}

impl<M: Machine> Group<M> {
    /// Asks the other voters what this node must have had. A node without a vote asks too, because it may have lost a log that
    /// gave it one.
    pub(super) fn ask_what_was(&mut self, cx: &mut Cx<'_, M>) {
        let may_have_grown =
            matches!(self.history.trust, Trust::Recovering { .. }) && self.bystanders().next().is_some();
        let is_only_voter = self.witnesses().others(self.me).next().is_none() && !may_have_grown;
        if is_only_voter || self.has(Flaw::TrustsDisk) || self.has(Flaw::VoteBeforeDisk) {
            self.trust_own_disk(cx);
            return self.take_part(cx);
        }
        self.standing = match self.history.trust {
            Trust::Whole { .. } => Standing::Returned(cx.now, OrderedSet::new()),
            Trust::Recovering { .. } => Standing::Recovering(Box::new(Recovery {
                since: cx.now,
                wall: cx.wall,
                ..Recovery::default()
            })),
        };
        self.raft.bar(true);
        self.repeat_returned(cx);
        self.set_retry(cx);
    }

    /// Without other voters, nobody knows more than this disk.
    fn trust_own_disk(&mut self, cx: &mut Cx<'_, M>) {
        if let Trust::Recovering { .. } = self.history.trust {
            self.history.trust = Trust::default();
            self.note_history(cx);
            self.raise_version_floor(self.occasion.restore.map_or(0, |restore| restore.version_floor), cx);
        }
    }

    /// Whether this node knows only the voter with which the log began. The others may have got their votes since this disk was
    /// copied or lost.
    fn knows_one_voter(&self) -> bool {
        self.raft.voters().ids().len() == 1 && self.config.hosts.contains(self.me)
    }

    /// The nodes that know what this one must have had.
    fn witnesses(&self) -> &Voters {
        if self.knows_one_voter() { &self.config.hosts } else { self.raft.voters() }
    }

    /// The same in a log with these members.
    pub(super) fn witnesses_of(&self, members: &Membership) -> Voters {
        let voters = members.electorate();
        let is_first_voter_alone = voters.ids().len() == 1 && self.config.hosts.contains(self.me);
        if is_first_voter_alone { self.config.hosts.clone() } else { voters }
    }

    /// The node relies on its disk again. The only voter leads at once.
    fn take_part(&mut self, cx: &mut Cx<'_, M>) {
        self.standing = Standing::Sound;
        self.raft.bar(false);
        if self.raft.voters().ids() == [self.me] {
            self.elect(Raft::take_over, cx);
        }
    }

    /// Takes part after the others have answered, and tells the leader that its acknowledgements count again.
    pub(super) fn come_back(&mut self, cx: &mut Cx<'_, M>) {
        self.take_part(cx);
        cx.notify(Notice::Back);
        if let Some(leader) = self.leader().filter(|_| self.verified > 0) {
            self.acknowledge(leader, self.verified, cx);
        }
    }

    pub(super) fn repeat_returned(&mut self, cx: &mut Cx<'_, M>) {
        let nodes = match &self.standing {
            Standing::Sound => return,
            Standing::Returned(_, seen) => {
                self.witnesses().others(self.me).filter(|voter| !seen.contains(voter)).collect()
            }
            Standing::Recovering(recovery) => self.nodes_to_ask(recovery),
        };
        for node in nodes {
            self.send_stamped(
                node,
                Message::Returned,
                &[],
                Detail::Question(self.requests.life_number()),
                cx,
            );
        }
        self.return_if_told(cx);
        self.advance_recovery(cx);
    }

    /// Takes part once all other voters have answered, or after a while a majority. Only the leader may know what this node
    /// has promised last, so the others alone are not enough as long as the leader may answer. From now on, the node helps
    /// only a candidate that has everything which it must have had itself.
    fn return_if_told(&mut self, cx: &mut Cx<'_, M>) {
        let Standing::Returned(since, seen) = &self.standing else { return };
        let has_told = |node: NodeId| node == self.me || seen.contains(&node);
        let is_late = cx.now.since(*since) >= self.config.parameters.timeout_max;
        let voters = self.witnesses();
        if voters.ids().iter().all(|voter| has_told(*voter)) || is_late && voters.is_quorum(has_told) {
            self.come_back(cx);
        }
    }

    pub(super) fn on_returned(&mut self, from: NodeId, stamp: Option<&Stamp>, cx: &mut Cx<'_, M>) {
        let members = Some(self.members.current()).filter(|members| members.is_voter(self.me));
        // What others remember would hide this bug.
        let is_hiding = self.has(Flaw::Unsynced);
        let had = match self.leading {
            // Without a vote, the node has seen entries that nobody was promised.
            _ if members.is_none() => None,
            Some(_) => self.has_promised(from),
            // Who led before may have counted any of these entries as stored by the receiver.
            None if self.leader().is_none() && !is_hiding => Some(self.log.last()),
            // A leader may have counted its own copy of whatever it has sent.
            None if self.verified_by == from => {
                self.log.term(self.verified).map(|term| Position { term, index: self.verified })
            }
            None => None,
        };
        let (term, committed, had) = (self.term(), self.floor, had.unwrap_or_default());
        let members = members.map(|members| Box::new(members.clone()));
        let detail = match stamp.map(|stamp| &stamp.detail) {
            Some(Detail::Question(question)) => {
                Detail::Answer { question: *question, report: Box::new(self.report()) }
            }
            _ => Detail::None,
        };
        self.send_stamped(from, Message::Seen { term, committed, had, members }, &[], detail, cx);
        self.has_returned(from, cx);
    }

    pub(super) fn on_seen(&mut self, from: NodeId, seen: Seen, stamp: Option<Stamp>, cx: &mut Cx<'_, M>) {
        let mut is_first_answer = true;
        match &mut self.standing {
            Standing::Sound => return,
            Standing::Returned(_, voters) => {
                voters.insert(from);
                self.had = (self.had.0.max(seen.had), cx.now + HAD_TIME);
            }
            Standing::Recovering(recovery) => {
                let report = match stamp.map(|stamp| stamp.detail) {
                    Some(Detail::Answer { question, report }) if question == self.requests.life_number() => {
                        *report
                    }
                    // It answers an earlier life, which may have made promises afterwards.
                    Some(_) => return,
                    None => seen.report(),
                };
                is_first_answer = recovery.answers.insert(from, report).is_none();
            }
        }
        self.floor = self.floor.max(seen.committed);
        let knows_one = self.knows_one_voter();
        if let Some(members) = seen.members.filter(|members| knows_one && members.voters.len() > 1) {
            // This node must not decide without the others.
            self.members = Memberships::of(0, *members);
            self.adopt_members(cx);
        }
        if is_first_answer {
            // The node may have voted in that term.
            self.elect(|raft, cx| raft.spend_vote(seen.term, cx), cx);
        }
        self.return_if_told(cx);
        self.advance_recovery(cx);
    }
}
