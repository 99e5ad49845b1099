//! A replica whose disk was empty or restored *recovers*: it may have forgotten votes and entries, so it neither votes nor
//! acknowledges until it holds the entries that the other voters report. No timer ends that.
//!
//! Whatever a majority has promised is on one of any n - majority + 1 other voters, unless that one recovers, too. So the
//! node needs answers from that many voters that do not recover, or from all voters. It also needs the answer of the leader,
//! which may still count on a promise of the node for an entry that no other voter has yet. Viewstamped Replication recovers
//! in the same way (B. Liskov and J. Cowling, "Viewstamped Replication Revisited", 2012, section 4.3).
//!
//! Two cases deviate. If no majority of the voters is whole, as after the restore of a cluster, nobody could lead and hand
//! out the entries. A node that has its answers then votes, but only for a candidate that holds all that it was told of. And
//! a first start looks like a lost disk, so a node founds a new log only when all voters have answered that they know none. A
//! majority is enough if the operator says so, or if a scenario's engine knows that the node's disk was never erased. Its nodes
//! must then be at their first start together.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Machine, NodeId, Occasion, Restore, Time};
use seedbed_core_elections::Voters;
use seedbed_core_elections::raft::Position;
use serde::{Deserialize, Serialize};

use super::disk_trust::DiskTrust;
use super::group::{Cx, Group};
use super::members::Membership;
use super::messages::Notice;
use super::notes::{DiskHistory, RecordedTrust};

/// The nodes of a real cluster wait this many election timeouts for each other before they found a log. Their processes do not
/// start at the same moment, and one with a large log takes longest.
const FOUNDING_WAIT_ELECTION_TIMEOUTS: u64 = 10;

/// The state of a node's recovery from an empty or restored disk. It is kept only in memory.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Recovery {
    pub(super) since: Time,
    /// The wall clock when the recovery began.
    pub(super) wall: Time,
    pub(super) answers: OrderedMap<NodeId, RecoveryReport>,
    /// The last sender of a message of the election. That node may know voters which this one does not.
    pub(super) contact: Option<NodeId>,
    /// The end of the latest log that a voter has reported, which this node's log must reach.
    pub(super) target: Position,
    /// The nodes that have asked this one for its report while it knew of no log.
    #[serde(skip_serializing_if = "OrderedSet::is_empty")]
    pub(super) fellow_founders: OrderedSet<NodeId>,
}

impl Recovery {
    /// Whether a node has completed its first start without this incarnation. It has then agreed to found a log with others, or
    /// with an earlier incarnation. That log may exist, although the node has never received an entry of it.
    fn is_earlier_founder(&self, node: NodeId) -> bool {
        let has_started = self.answers.get(&node).is_some_and(|report| !report.is_recovering);
        has_started && !self.fellow_founders.contains(&node)
    }
}

/// A node's description of its own log, for a peer that recovers.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct RecoveryReport {
    pub(super) is_recovering: bool,
    /// Whether the sender holds a log, or has heard of one.
    pub(super) has_seen_log: bool,
    /// The end of the sender's log.
    pub(super) last: Position,
    /// The members in the sender's log.
    pub(super) members: Option<Membership>,
    /// The version floor of the sender's latest restore, or 0. `None` if its program cannot raise versions.
    pub(super) restore_floor: Option<u64>,
}

/// The quorums that a recovering node's answers reach so far. A voter is *whole* if it is not recovering itself.
struct RecoveryTally {
    /// Whether all voters have answered, and the other nodes have had time to do so.
    is_complete: bool,
    /// Whether a majority has answered, and the others have had time to do so.
    has_majority: bool,
    /// Whether the whole voters that have answered intersect every majority.
    intersects_all_quorums: bool,
    /// Whether the whole voters that have answered are a majority, and so can elect a leader without this node.
    has_whole_majority: bool,
}

impl DiskHistory {
    /// The history of a disk at a start. `noted` is the history that the disk has stored, and `last` is the end of its log.
    pub(super) fn at_start(noted: Option<Self>, is_empty: bool, last: Position, occasion: Occasion) -> Self {
        let mut history = noted.unwrap_or_default();
        let restore_id = occasion.restore.map(|restore| restore.id);
        let is_restored = restore_id.is_some() && restore_id != history.restore_id;
        let is_cut_short = matches!(history.trust, RecordedTrust::Whole { from } if last < from);
        if is_restored || is_cut_short {
            history.trust = RecordedTrust::Recovering { has_seen_log: true };
        } else if noted.is_none() && is_empty {
            history.trust = RecordedTrust::Recovering { has_seen_log: false };
        }
        history.restore_id = restore_id.or(history.restore_id);
        history
    }
}

impl<M: Machine> Group<M> {
    /// Whether the node has lost its disk or was restored, and has not caught up yet. Its machine may then lack anything. A
    /// node that has never heard of a log does not count: it may be at its first start.
    #[must_use]
    pub fn is_recovering(&self) -> bool {
        self.history.trust == RecordedTrust::Recovering { has_seen_log: true }
    }

    /// Whether the node has an empty disk, and needs the answers of all voters: it may have been erased, or others have agreed to
    /// found a log without it.
    pub(super) fn needs_all_voters(&self) -> bool {
        let DiskTrust::Recovering(recovery) = &self.standing else { return false };
        self.occasion.may_be_erased || recovery.answers.keys().any(|node| recovery.is_earlier_founder(*node))
    }

    pub(super) fn has_seen_log(&self) -> bool {
        self.is_recovering() || self.log.last().index > 0 || self.cluster_commit.index > 0
    }

    pub(super) fn recovery_report(&self) -> RecoveryReport {
        RecoveryReport {
            is_recovering: matches!(self.standing, DiskTrust::Recovering(_)),
            has_seen_log: self.has_seen_log(),
            last: self.log.last(),
            members: Some(self.members.current().clone()),
            restore_floor: Some(self.occasion.restore.map_or(0, |restore| restore.version_floor)),
        }
    }

    /// The nodes whose answer a recovering node lacks, or considers stale.
    pub(super) fn nodes_to_ask(&self, recovery: &Recovery) -> Vec<NodeId> {
        let members = self.latest_members(recovery);
        let mut nodes: OrderedSet<NodeId> = self.recovery_peers_of(members).others(self.me).collect();
        nodes.extend(self.other_cluster_nodes());
        nodes.extend(self.silent_potential_voters(recovery, members));
        let is_waiting = self.is_recovering();
        if is_waiting {
            nodes.extend(self.leader().into_iter().chain(recovery.contact).filter(|node| *node != self.me));
        }
        // Answers grow stale: a voter ends its own recovery, or loses the disk with the entries that it has told of. A leader
        // is not asked twice, because it begins its transfer anew at each question.
        let is_stale =
            |report: &RecoveryReport| is_waiting && (report.is_recovering || self.leader().is_none());
        nodes.into_iter().filter(|node| recovery.answers.get(node).is_none_or(is_stale)).collect()
    }

    /// The other nodes of the cluster, which may have become voters since this disk was lost or copied.
    pub(super) fn other_cluster_nodes(&self) -> impl Iterator<Item = NodeId> {
        self.config.voters.iter().chain(&self.nodes).copied().filter(|node| *node != self.me)
    }

    /// Lets a recovering node vote or rejoin, as far as the answers and its own log allow it.
    pub(super) fn advance_recovery(&mut self, cx: &mut Cx<'_, M>) {
        let DiskTrust::Recovering(recovery) = &self.standing else { return };
        let members = self.latest_members(recovery);
        if self.is_unconfirmed_sole_voter(recovery, members, cx.now) {
            return self.raft.bar(true);
        }
        let (is_member, is_voter) = (members.contains(self.me), members.is_voter(self.me));
        let tally = self.tally_answers(recovery, members, cx.now);
        let may_have_later_voters = !self.silent_potential_voters(recovery, members).is_empty();
        let of_voters = recovery.answers.iter().filter(|(node, _)| members.is_voter(**node));
        let target = of_voters.map(|(_, report)| report.last).max().unwrap_or_default();
        let leader_has_answered =
            self.leader().map(|leader| leader == self.me || recovery.answers.contains_key(&leader));

        if !self.is_log_known_to_exist(recovery) {
            let is_founder = |node: NodeId| {
                node == self.me || recovery.answers.contains_key(&node) && !recovery.is_earlier_founder(node)
            };
            // A node whose own start is a first one may count an erased disk here. That one still gives no vote, so no log begins.
            let has_founders = self.occasion.is_alone
                || !self.occasion.may_be_erased && self.recovery_peers_of(members).is_quorum(is_founder);
            if (tally.is_complete || tally.has_majority && has_founders) && !self.awaits_first_host(recovery)
            {
                self.end_recovery(Position::default(), cx);
            }
            return;
        }
        let is_outsider = !is_member && !self.is_host_of_growing_group();
        if is_outsider && (tally.is_complete || tally.has_majority && tally.has_whole_majority) {
            // Nobody counts on a node without a replica.
            return self.end_recovery(Position::default(), cx);
        }
        if !self.is_recovering() {
            self.history.trust = RecordedTrust::Recovering { has_seen_log: true };
            self.persist_disk_history(cx);
            cx.notify(Notice::Recovering);
        }
        if may_have_later_voters {
            return self.set_recovery_target(target, false);
        }
        let holds_target = self.log.last() >= target;
        if !is_voter {
            self.set_recovery_target(target, false);
            if is_member && holds_target && leader_has_answered == Some(true) {
                self.end_recovery(target, cx);
            }
            return;
        }
        let goes_alone = self.occasion.is_alone && tally.has_majority && !tally.is_complete;
        let has_enough_answers = tally.is_complete || tally.intersects_all_quorums || goes_alone;
        let must_vote = has_enough_answers && !tally.has_whole_majority;
        let skips_voters = goes_alone && !tally.intersects_all_quorums;
        if has_enough_answers && !tally.intersects_all_quorums {
            // Somebody has heard that an entry is committed, and nobody has it. To wait for it would stop the group for ever.
            if self.leader().is_none()
                && self.cluster_commit > target.max(self.log.last()).max(self.lost_commit)
            {
                self.lost_commit = self.cluster_commit;
                cx.notify(Notice::CommitLost { committed: self.cluster_commit.index });
            }
            self.raise_version_floor_past_lost_writes(cx);
        }
        self.set_recovery_target(target, must_vote);
        if has_enough_answers && holds_target && leader_has_answered.unwrap_or(tally.is_complete || must_vote)
        {
            if skips_voters {
                cx.notify(Notice::WentOnAlone { without: self.silent_voters() });
            }
            self.end_recovery(target, cx);
        }
    }

    /// The reason why a recovering member is not ready, with the nodes that it waits for.
    pub(super) fn recovery_unready_reason(&self) -> Option<String> {
        let DiskTrust::Recovering(recovery) = &self.standing else { return None };
        let members = self.latest_members(recovery);
        if !members.contains(self.me) {
            return None;
        }
        if self.is_unconfirmed_sole_voter(recovery, members, Time::MAX)
            || !self.silent_potential_voters(recovery, members).is_empty()
        {
            return Some(super::sole_voter::SOLE_VOTER_REASON.into());
        }
        let silent: Vec<String> = self.silent_voters().iter().map(ToString::to_string).collect();
        let silent = if silent.is_empty() { "the other nodes".into() } else { silent.join(", ") };
        if !self.is_recovering() {
            return Some(format!(
                "there is no leader. The disk is empty, and the node waits for {silent}, which may hold a log. A new cluster begins when \
                 all its voters have started. If they are permanently gone, start a majority with `seedbed node --alone`"
            ));
        }
        let tally = self.tally_answers(recovery, members, Time::MAX);
        Some(match self.leader() {
            _ if !tally.is_complete && !tally.intersects_all_quorums && members.is_voter(self.me) => format!(
                "the node is recovering from an empty or restored disk, and waits for {silent}. If they are permanently gone, \
                 start it with `seedbed node --alone`: writes that only they hold are then lost"
            ),
            Some(leader) => {
                format!(
                    "the node is recovering from an empty or restored disk, and waits for the entries of {leader}"
                )
            }
            None => "the node is recovering from an empty or restored disk, and waits for a leader".into(),
        })
    }

    pub(super) fn is_log_known_to_exist(&self, recovery: &Recovery) -> bool {
        self.has_seen_log() || recovery.answers.values().any(|report| report.has_seen_log)
    }

    fn silent_voters(&self) -> Vec<NodeId> {
        let DiskTrust::Recovering(recovery) = &self.standing else { return Vec::new() };
        let voters = self.recovery_peers_of(self.latest_members(recovery));
        voters.others(self.me).filter(|voter| !recovery.answers.contains_key(voter)).collect()
    }

    /// The members in the latest log that the node knows of. Its own log may be empty, or name members of long ago.
    fn latest_members<'a>(&'a self, recovery: &'a Recovery) -> &'a Membership {
        let later = recovery.answers.values().filter(|report| report.last > self.log.last());
        let told = later.filter_map(|report| Some((report.last, report.members.as_ref()?)));
        told.max_by_key(|(last, _)| *last).map_or_else(|| self.members.current(), |(_, members)| members)
    }

    fn tally_answers(&self, recovery: &Recovery, members: &Membership, now: Time) -> RecoveryTally {
        let voters = self.recovery_peers_of(members);
        // An answer from before the log was founded does not tell whether that voter has lost anything. It is asked again.
        let is_log_known_to_exist = self.is_log_known_to_exist(recovery);
        let is_outdated = |report: &RecoveryReport| {
            let is_of_first_start =
                report.is_recovering && !report.has_seen_log && report.restore_floor.is_some();
            is_of_first_start && is_log_known_to_exist && members.is_voter(self.me)
        };
        let has_answered = |node: NodeId| {
            node == self.me || recovery.answers.get(&node).is_some_and(|report| !is_outdated(report))
        };
        let is_whole = |node: NodeId| recovery.answers.get(&node).is_some_and(|report| !report.is_recovering);
        let is_covered = |voters: &Voters| !voters.is_quorum(|node| !is_whole(node));
        // During a change of members, a majority of the old voters or one of the new voters may have decided alone.
        let half = |ids: &OrderedSet<NodeId>| Voters::of(ids.iter().copied().collect());
        let intersects_all_quorums = match members.is_joint() {
            true => is_covered(&half(&members.voters)) && is_covered(&half(&members.outgoing)),
            false => is_covered(&voters),
        };
        let is_real_founding = !is_log_known_to_exist && !self.nodes.is_empty();
        let timeouts = if is_real_founding { FOUNDING_WAIT_ELECTION_TIMEOUTS } else { 1 };
        let patience = self.config.parameters.timeout_max.as_nanos().saturating_mul(timeouts);
        let is_late = now.since(recovery.since).as_nanos() >= patience;
        let has_heard_other_nodes =
            is_late || self.other_cluster_nodes().all(|node| recovery.answers.contains_key(&node));
        RecoveryTally {
            is_complete: has_heard_other_nodes && voters.ids().iter().all(|voter| has_answered(*voter)),
            has_majority: is_late && voters.is_quorum(has_answered),
            intersects_all_quorums,
            has_whole_majority: voters.is_quorum(is_whole),
        }
    }

    /// Lets the node vote only for candidates whose log reaches `target`, and not at all unless `votes` is set.
    fn set_recovery_target(&mut self, target: Position, votes: bool) {
        if let DiskTrust::Recovering(recovery) = &mut self.standing {
            recovery.target = target;
        }
        self.raft.bar(!votes);
    }

    /// Raises the version floor when too few whole voters have answered to rule out lost writes, whose versions must not be reused.
    fn raise_version_floor_past_lost_writes(&mut self, cx: &mut Cx<'_, M>) {
        let DiskTrust::Recovering(recovery) = &self.standing else { return };
        let floors = recovery.answers.values().map(|report| report.restore_floor);
        let floors: Option<Vec<u64>> = floors.chain([self.recovery_report().restore_floor]).collect();
        let Some(floors) = floors else { return };
        // As a restore does, the node takes the time in microseconds.
        let by_clock = recovery.wall.0 / 1_000;
        self.raise_version_floor(floors.into_iter().fold(by_clock, u64::max), cx);
    }

    /// Raises and stores the version floor. The next leader that hears from this node raises the versions above it.
    pub(super) fn raise_version_floor(&mut self, floor: u64, cx: &mut Cx<'_, M>) {
        let floor = floor.min(Restore::FLOOR_MAX);
        if floor > self.history.version_floor {
            self.history.version_floor = floor;
            self.persist_disk_history(cx);
        }
    }

    /// Records that the disk is intact as long as its log reaches `target`, and rejoins the group.
    fn end_recovery(&mut self, target: Position, cx: &mut Cx<'_, M>) {
        self.history.trust = RecordedTrust::Whole { from: target };
        self.persist_disk_history(cx);
        self.rejoin(cx);
    }
}
