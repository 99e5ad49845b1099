//! The probe's record of lost disks, from which it tells what a group still guarantees.
//!
//! An entry that a voter still has on an intact disk must survive any wipe or restore. Only two cases may fork the history, because no node
//! can recognise them: an old copy that was put back by hand while other nodes fail, and a new log after all disks with the first one are lost.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Machine, NodeId, Time, View};
use seedbed_core_elections::raft::Position;

use super::disk_trust::{DiskTrust, VOTE_FLOOR_DURATION};
use super::group::Group;
use super::members::Membership;

/// The probe's record of each node's durable state, of lost data, and of the forks that the losses excuse.
#[derive(Clone, Debug)]
pub(super) struct DiskLosses {
    disks: Vec<DurableState>,
    /// The committed members of the latest leader.
    members: Membership,
    /// The nodes whose own logs make them the only voter. A change counts from its entry on, and so before it is committed.
    sole_voters: OrderedSet<NodeId>,
    /// The initial members, the only ones that a node with an empty disk knows.
    founders: Membership,
    /// The nodes that have lost data, and have not stored as much again.
    unrepaired: OrderedMap<NodeId, DataLoss>,
    /// Whether an old copy of a disk or a new log has forked the history. Raft guarantees nothing across a fork.
    is_forked: bool,
    /// The checks whose violations the fork has excused.
    excused: OrderedSet<&'static str>,
}

/// The last entry and the term that a node's disk is known to hold.
#[derive(Clone, Copy, Debug, Default)]
struct DurableState {
    last: Position,
    term: u64,
}

#[derive(Clone, Copy, Debug)]
struct DataLoss {
    before: DurableState,
    is_old_copy: bool,
    /// Whether another node or a link has failed before the node has heard from the others.
    is_disturbed: bool,
    /// Whether a majority of the disks was empty at some time since the loss.
    was_majority_empty: bool,
    /// Whether the node has taken part without having heard of a log.
    is_founder: bool,
    rejoined_at: Option<Time>,
}

impl DataLoss {
    /// Whether the node may contradict its earlier votes or acknowledgements without a fault of the protocol.
    fn is_excused(&self, now: Time) -> bool {
        let has_waited = self.rejoined_at.is_some_and(|at| now.since(at) >= VOTE_FLOOR_DURATION);
        self.is_old_copy && (self.is_disturbed || has_waited) || self.is_founder && self.was_majority_empty
    }
}

impl DiskLosses {
    pub(super) fn new(nodes: u32, members: Membership) -> Self {
        let disks = vec![DurableState::default(); nodes as usize];
        Self {
            disks,
            founders: members.clone(),
            sole_voters: OrderedSet::new(),
            members,
            unrepaired: OrderedMap::new(),
            is_forked: false,
            excused: OrderedSet::new(),
        }
    }

    /// Returns whether a fork that the group cannot prevent excuses a violation of `check`, and records the excuse.
    pub(super) fn excuse_if_forked(&mut self, check: &'static str, now: Time) -> bool {
        self.is_forked |= self.unrepaired.values().any(|loss| loss.is_excused(now));
        if self.is_forked {
            self.excused.insert(check);
        }
        self.is_forked
    }

    pub(super) fn has_excused(&self, check: &str) -> bool {
        self.excused.contains(check)
    }

    /// Whether this node commits entries by itself, so that no other disk need have them.
    ///
    /// The only voter sends nothing when it commits, so the probe may never see the commit of the change that has left it alone.
    pub(super) fn is_only_voter(&self, node: NodeId) -> bool {
        self.members.electorate().ids() == [node] || self.sole_voters.contains(&node)
    }

    pub(super) fn any_voter_stores_index(&self, index: u64) -> bool {
        self.voter_disks().any(|disk| disk.last.index >= index)
    }

    /// Whether a leader may still count on entries that this node has lost.
    pub(super) fn has_unrepaired_loss(&self, node: NodeId) -> bool {
        self.unrepaired.contains_key(&node)
    }

    pub(super) fn set_members(&mut self, members: &Membership) {
        if self.members != *members {
            self.members = members.clone();
        }
    }

    /// Records the members of the last change in a node's own log.
    pub(super) fn set_own_members(&mut self, node: NodeId, members: &Membership) {
        if members.voters.len() == 1 && !members.is_joint() && members.is_voter(node) {
            self.sole_voters.insert(node);
        } else {
            self.sole_voters.remove(&node);
        }
    }

    /// Records that a node's disk holds this term, and that its log reaches this position.
    pub(super) fn on_stored(&mut self, node: NodeId, term: u64, last: Position) {
        let Some(disk) = self.disks.get_mut(node.0 as usize) else { return };
        *disk = DurableState { last: disk.last.max(last), term: disk.term.max(term) };
        // The founders of a new log may hold the election of a forgotten term once more.
        let safe_term =
            |loss: &DataLoss| loss.before.term + u64::from(loss.is_founder && loss.was_majority_empty);
        let has_all = |loss: &DataLoss| disk.last >= loss.before.last && disk.term >= safe_term(loss);
        if self.unrepaired.get(&node).is_some_and(has_all) {
            self.unrepaired.remove(&node);
        }
    }

    /// Records that a node starts with an empty disk, a backup or an old copy.
    pub(super) fn on_data_lost<M: Machine>(&mut self, node: NodeId, view: &dyn View<Group<M>>) {
        // Nodes that are down may have lost their disks, too.
        for other in (0..view.nodes()).map(NodeId).filter(|other| view.lost_data(*other)) {
            let Some(disk) = self.disks.get_mut(other.0 as usize) else { continue };
            let mut before = std::mem::take(disk);
            if let Some(earlier) = self.unrepaired.get(&other) {
                before = DurableState {
                    last: before.last.max(earlier.before.last),
                    term: before.term.max(earlier.before.term),
                };
            }
            let is_old_copy = view.has_old_copy(other);
            let loss = DataLoss {
                before,
                is_old_copy,
                is_disturbed: false,
                was_majority_empty: false,
                is_founder: false,
                rejoined_at: None,
            };
            self.unrepaired.insert(other, loss);
        }
        let is_well = |other: NodeId| {
            let takes_part =
                view.state(other).is_some_and(|state| matches!(state.standing, DiskTrust::Sound));
            other == node || takes_part && view.linked(node, other) && view.linked(other, node)
        };
        if !self.members.electorate().ids().iter().copied().all(is_well) {
            self.on_node_or_link_fault(None);
        }
        let is_empty =
            |voter: NodeId| self.disks.get(voter.0 as usize).is_none_or(|disk| disk.last.index == 0);
        if [&self.members, &self.founders].iter().any(|members| members.electorate().is_quorum(is_empty)) {
            self.unrepaired.values_mut().for_each(|loss| loss.was_majority_empty = true);
        }
    }

    /// Records that the node `stopped` has stopped or, with `None`, that links have changed. Either may disturb a rejoin.
    pub(super) fn on_node_or_link_fault(&mut self, stopped: Option<NodeId>) {
        let is_voter = stopped.is_none_or(|stopped| self.members.is_voter(stopped));
        for (node, loss) in self.unrepaired.iter_mut() {
            // A node that stops itself forgets what the others have told it, and asks them again.
            if Some(*node) == stopped {
                loss.is_disturbed |= loss.rejoined_at.is_some();
            } else {
                loss.is_disturbed |= is_voter && loss.rejoined_at.is_none();
            }
        }
    }

    pub(super) fn on_rejoined(&mut self, node: NodeId, has_seen_log: bool, now: Time) {
        if let Some(loss) = self.unrepaired.get_mut(&node) {
            loss.is_founder |= !has_seen_log;
            loss.rejoined_at.get_or_insert(now);
        }
    }

    pub(super) fn any_voter_holds(&self, entry: Position) -> bool {
        self.voter_disks().any(|disk| disk.last.index >= entry.index && disk.last.term >= entry.term)
    }

    /// The latest term that a node has stored since it last lost data.
    pub(super) fn stored_term(&self, node: NodeId) -> u64 {
        self.disks.get(node.0 as usize).map_or(0, |disk| disk.term)
    }

    /// The latest term on the disk of a voter.
    pub(super) fn latest_term(&self) -> u64 {
        self.voter_disks().map(|disk| disk.term).max().unwrap_or_default()
    }

    fn voter_disks(&self) -> impl Iterator<Item = &DurableState> {
        let disks = (0..).map(NodeId).zip(&self.disks);
        disks.filter(|(node, _)| self.members.is_voter(*node)).map(|(_, disk)| disk)
    }
}
