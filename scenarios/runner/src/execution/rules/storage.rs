//! The check `stored-by-majority`.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use seedbed_contract::observe::LogWrites;
use seedbed_contract::ready::{Claim, STORED_BY_MAJORITY};
use seedbed_contract::{Findings, NodeId, Time};
use seedbed_reports::ranking::listed;

use crate::common::run_context::note_position;

#[derive(Clone, Copy)]
pub(super) struct ClusterView<'a> {
    pub(super) disks: &'a dyn Fn(NodeId) -> Option<LogWrites>,
    /// The protocol's quorum test. `None` if it declares no quorums.
    pub(super) is_quorum: Option<IsQuorumFn<'a>>,
}

/// Tests whether a node accepts these nodes as a quorum. Returns `None` while the node is down.
type IsQuorumFn<'a> = &'a dyn Fn(NodeId, &[NodeId]) -> Option<bool>;

#[derive(Clone, Default)]
pub(super) struct StorageChecker {
    /// Each node's entries that are written but not yet synced, in the order of its writes.
    unsynced: BTreeMap<NodeId, VecDeque<UnsyncedEntry>>,
    positions: BTreeMap<u64, LogSlot>,
    pub(super) case_count: u64,
}

#[derive(Clone, Copy)]
struct UnsyncedEntry {
    position: u64,
    value: u64,
    /// The number of the node's writes that must be synced for this entry to be durable.
    writes: u64,
}

#[derive(Clone, Default)]
struct LogSlot {
    /// Pairs of a node and a value that its disk has at this position or, after a crash, may have.
    copies: BTreeSet<(NodeId, u64)>,
    /// The first commit at this position that had its quorum.
    commit: Option<Commit>,
}

#[derive(Clone, Copy)]
struct Commit {
    value: u64,
    voters: u32,
    committer: NodeId,
}

impl LogSlot {
    /// Describes how the disks that store a committed entry fall short of a quorum. `None` if they do not, or if that is unknown.
    fn quorum_shortfall(
        &self,
        Commit { value, voters, committer }: Commit,
        cluster: ClusterView<'_>,
    ) -> Option<String> {
        let copies = self.copies.iter().filter(|(_, stored)| *stored == value);
        let holders: Vec<NodeId> = copies.map(|(holder, _)| *holder).collect();
        let Some(is_quorum) = cluster.is_quorum else {
            return (holders.len() <= voters as usize / 2)
                .then(|| format!("{} of {voters} voters have it on their disks", holders.len()));
        };
        if holders.is_empty() {
            return Some("no disk has it".into());
        }
        let names = || holders.iter().map(NodeId::to_string).collect::<Vec<_>>();
        (!is_quorum(committer, &holders)?)
            .then(|| format!("no quorum has it on disk, only {}", listed(&names(), "and")))
    }
}

impl StorageChecker {
    pub(super) fn on_claim(
        &mut self,
        node: NodeId,
        claim: &Claim,
        cluster: ClusterView<'_>,
        now: Time,
        findings: &mut Findings,
    ) {
        let Some(disk) = (cluster.disks)(node) else { return };
        match *claim {
            Claim::WithText { ref claim, .. } => self.on_claim(node, claim, cluster, now, findings),
            Claim::Stored { position, value } => {
                self.unsynced.entry(node).or_default().push_back(UnsyncedEntry {
                    position,
                    value,
                    writes: disk.made,
                });
                self.apply_synced_writes(cluster, now, findings);
            }
            Claim::Committed { position, value, voters } => {
                self.apply_synced_writes(cluster, now, findings);
                self.case_count += 1;
                let known = self.positions.entry(position).or_default();
                // The voters may have changed before a node learns of an old commit.
                if known.commit.is_some_and(|first| first.value == value) {
                    return;
                }
                let commit = Commit { value, voters, committer: node };
                match known.quorum_shortfall(commit, cluster) {
                    Some(few) => report_violation(
                        position,
                        format!("{node} commits entry {position}, but {few}"),
                        now,
                        findings,
                    ),
                    None => known.commit = Some(commit),
                }
            }
            _ => {}
        }
    }

    fn apply_synced_writes(&mut self, cluster: ClusterView<'_>, now: Time, findings: &mut Findings) {
        self.unsynced.retain(|&node, unsynced| {
            let durable = (cluster.disks)(node).map_or(0, |disk| disk.durable);
            let synced = unsynced.partition_point(|entry| entry.writes <= durable);
            for UnsyncedEntry { position, value, .. } in unsynced.drain(..synced) {
                let known = self.positions.entry(position).or_default();
                let is_replaced =
                    |commit: &Commit| commit.value != value && known.copies.contains(&(node, commit.value));
                // The quorums may have changed since the commit, so only the loss of a copy is a reason to ask again.
                let replaced = known.commit.filter(is_replaced);
                known.copies.retain(|(holder, _)| *holder != node);
                known.copies.insert((node, value));
                if let Some(few) = replaced.and_then(|commit| known.quorum_shortfall(commit, cluster)) {
                    known.commit = None;
                    let message = format!("{node} has replaced the committed entry {position}, so {few}");
                    report_violation(position, message, now, findings);
                }
            }
            !unsynced.is_empty()
        });
    }

    /// Counts a stopped node's unsynced entries as stored, beside those they overwrite. A crash may keep either version.
    pub(super) fn on_down(&mut self, node: NodeId) {
        for UnsyncedEntry { position, value, .. } in self.unsynced.remove(&node).unwrap_or_default() {
            self.add_possible_copy(node, position, value);
        }
    }

    pub(super) fn add_possible_copy(&mut self, node: NodeId, position: u64, value: u64) {
        self.positions.entry(position).or_default().copies.insert((node, value));
    }
}

fn report_violation(position: u64, message: String, now: Time, findings: &mut Findings) {
    note_position(STORED_BY_MAJORITY.name, position);
    findings.violation(STORED_BY_MAJORITY.name, now, || message);
}
