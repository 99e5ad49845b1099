//! A drawn world, with what clients ask of it, and what goes wrong in it.

use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::strategy::Union;
use seedbed_contract::NodeId;
use seedbed_core_documents::Deletes;
use seedbed_core_documents::reconcile::Method;
use seedbed_core_documents::replica::{Parameters, Tombstones};
use seedbed_sim::clock::Clocks;
use seedbed_sim::fault::{Action, Timed};
use seedbed_sim::network::{Link, Network, Reorder};
use seedbed_sim::{DiskModel, Loss, Setup};

use crate::ground::{at, cut, ms, setup, uniform};
use crate::operations::{
    Edit, Focus, KEYS, Key, Mix, Operation, deletes, edits, every_field, key, operation,
};

/// The time for the replicas to start, and to create the collection.
pub(super) const START_MS: u64 = 200;
/// Requests and outages begin within this time after that. It has room for several removals of tombstones.
pub(super) const STORM_MS: u64 = 3_000;
/// A late message takes up to this long: enough for a deletion and the removal of its tombstone.
pub(super) const DELAY_MAX_MS: u64 = 1_000;
/// In this time, a write usually reaches all replicas.
const SPREAD_MS: u64 = 150;

#[derive(Clone, Debug)]
pub(super) struct Case {
    pub(super) nodes: u32,
    pub(super) deletes: Deletes,
    pub(super) tombstones: Tombstones,
    method: Method,
    push: u32,
    seed: u64,
    late_percent: u64,
    loss_percent: u64,
    skew_ms: u64,
    outages: Vec<Outage>,
    replacements: Vec<Replacement>,
    requests: Vec<Request>,
}

#[derive(Clone, Debug)]
pub(super) struct Request {
    pub(super) at_ms: u64,
    pub(super) node: Index,
    pub(super) kind: RequestKind,
}

#[derive(Clone, Debug)]
pub(super) enum RequestKind {
    Write(Key, Operation),
    /// Deletes the collection, and creates it again.
    RenewCollection,
}

#[derive(Clone, Debug)]
struct Outage {
    kind: OutageKind,
    node: Index,
    from_ms: u64,
    lasts_ms: u64,
}

#[derive(Clone, Copy, Debug)]
enum OutageKind {
    Crash(Loss),
    Isolation,
    /// A replica then writes a snapshot in place of its log.
    FullDisk,
}

/// A replica gets an old copy of its disk, or an empty one. Random requests would hardly ever come at the times that matter, so
/// it brings its own: a put before the copy, deletions after it, and writes before the replica can catch up.
#[derive(Clone, Debug)]
struct Replacement {
    node: Index,
    is_empty: bool,
    copied_ms: u64,
    replaced_ms: u64,
    requests: Vec<Request>,
}

prop_compose! {
    /// No fault destroys synced data.
    pub(super) fn case()(
        nodes in 2..=4_u32,
        deletes in deletes(),
        tombstones in prop_oneof![7 => Just(Tombstones::Acknowledged), 1 => Just(Tombstones::Kept)],
        method in select(Method::ALL).prop_filter("it merges", |method| *method != Method::Overwrite),
        push in 0..3_u32,
        seed in any::<u64>(),
        late_percent in 0..30_u64,
        loss_percent in 0..15_u64,
        skew_ms in 0..500_u64,
        outages in prop::collection::vec(outage(), 0..5),
        requests in Union::new(Focus::ALL.map(requests)),
    ) -> Case {
        let replacements = Vec::new();
        Case {
            nodes, deletes, tombstones, method, push, seed, late_percent, loss_percent, skew_ms, outages, replacements,
            requests,
        }
    }
}

prop_compose! {
    pub(super) fn case_with_replaced_disks()(
        mut case in case(),
        replacements in prop::collection::vec(replacement(), 1..4),
    ) -> Case {
        // In a calmer world, more tombstones are gone by the time of a replacement.
        case.requests.truncate(6);
        case.outages.truncate(1);
        // A replica with an empty disk knows no stamps. If its clock is behind, a deletion beats its later creation only
        // until the tombstone is removed, so the model could not tell the outcome.
        Case { replacements, tombstones: Tombstones::Acknowledged, skew_ms: 0, ..case }
    }
}

prop_compose! {
    /// One document lives throughout, and is only patched. Old disks have the fields that were removed since.
    pub(super) fn case_with_removed_fields()(
        mut case in case(),
        mut replacements in prop::collection::vec(replacement(), 0..3),
        creator in any::<Index>(),
        patches in Union::new([Focus::Objects, Focus::Everything].map(|focus| {
            let remover = prop::option::weighted(0.3, any::<Index>());
            prop::collection::vec((0..STORM_MS, any::<Index>(), edits(focus), remover), 10..30)
        })),
    ) -> Case {
        let request = |at_ms, node, operation| Request { at_ms, node, kind: RequestKind::Write(KEYS[0], operation) };
        let mut requests = vec![request(0, creator, Operation::Put(every_field()))];
        for (at_ms, node, edits, remover) in patches {
            // Another replica removes the same fields, before it can hear of the patch.
            let removal = Operation::Patch(edits.keys().map(|path| (*path, Edit::Remove)).collect());
            requests.extend(remover.map(|remover| request(at_ms + 1, remover, removal)));
            requests.push(request(at_ms, node, Operation::Patch(edits)));
        }
        for replacement in &mut replacements {
            replacement.copied_ms = SPREAD_MS + replacement.copied_ms / 4;
            replacement.replaced_ms = STORM_MS - replacement.replaced_ms / 4;
            let patch = |path, edit| Operation::Patch([(path, edit)].into());
            replacement.requests = vec![
                request(replacement.copied_ms + 1, creator, patch("/A", Edit::Remove)),
                request(replacement.replaced_ms + 2, replacement.node, patch("/o/y", Edit::Assign("1".to_owned()))),
            ];
        }
        case.outages.truncate(2);
        // With an old disk and a slow clock, a replica stamps a write before a removal that it had acknowledged.
        let skew_ms = if replacements.is_empty() { case.skew_ms } else { 0 };
        Case { requests, replacements, skew_ms, late_percent: case.late_percent / 3, loss_percent: case.loss_percent / 3, ..case }
    }
}

prop_compose! {
    fn outage()(
        kind in select(&[
            OutageKind::Isolation,
            OutageKind::Isolation,
            OutageKind::Crash(Loss::Unsynced),
            OutageKind::Crash(Loss::Torn),
            OutageKind::FullDisk,
        ][..]),
        node in any::<Index>(),
        from_ms in 0..STORM_MS,
        lasts_ms in 1..1_500_u64,
    ) -> Outage {
        Outage { kind, node, from_ms, lasts_ms }
    }
}

prop_compose! {
    fn replacement()(
        [node, creator, deleter] in any::<[Index; 3]>(),
        is_empty in prop::bool::weighted(0.15),
        deleted_lives in select(&[0, 1, 1, 2, 2][..]),
        copied_ms in SPREAD_MS..2 * STORM_MS / 3,
        age_ms in SPREAD_MS..STORM_MS / 3 - SPREAD_MS,
        // Several replicas may get copies of different ages at once.
        is_replaced_last in any::<bool>(),
        key in key(),
        writes in prop::collection::vec((0..SPREAD_MS, any::<Index>(), operation(Focus::Counters, Mix::Churn)), 0..4),
    ) -> Replacement {
        let replaced_ms = if is_replaced_last { STORM_MS - 2 * SPREAD_MS } else { copied_ms + age_ms };
        let request = |at_ms, node, operation| Request { at_ms, node, kind: RequestKind::Write(key, operation) };
        let mut requests = vec![request(copied_ms - SPREAD_MS, creator, Operation::Put(every_field()))];
        if deleted_lives >= 1 {
            requests.push(request(copied_ms + 1, deleter, Operation::Delete));
        }
        if deleted_lives >= 2 {
            requests.push(request(copied_ms + SPREAD_MS, deleter, Operation::Put(every_field())));
            requests.push(request(copied_ms + SPREAD_MS + 1, deleter, Operation::Delete));
        }
        // Half of these come just before the replacement, and may get lost with the disk.
        let around = |(after_ms, node, operation)| request(replaced_ms - SPREAD_MS / 2 + after_ms, node, operation);
        requests.extend(writes.into_iter().map(around));
        Replacement { node, is_empty, copied_ms, replaced_ms, requests }
    }
}

fn requests(focus: Focus) -> impl Strategy<Value = Vec<Request>> {
    let requests = |mix| prop::collection::vec(request(focus, mix), 1..60);
    prop_oneof![1 => requests(Mix::Steady), 2 => requests(Mix::Churn)]
}

prop_compose! {
    fn request(focus: Focus, mix: Mix)(
        at_ms in 0..STORM_MS,
        node in any::<Index>(),
        kind in prop_oneof![
            100 => (key(), operation(focus, mix)).prop_map(|(key, operation)| RequestKind::Write(key, operation)),
            1 => Just(RequestKind::RenewCollection),
        ],
    ) -> Request {
        Request { at_ms, node, kind }
    }
}

impl Case {
    pub(super) fn parameters(&self) -> Parameters {
        let &Self { method, push, tombstones, .. } = self;
        let collections = Vec::new();
        Parameters {
            method,
            push,
            tombstones,
            collections,
            every: ms(80),
            patience: ms(100),
            ..Parameters::default()
        }
    }

    pub(super) fn setup(&self) -> Setup {
        let share = |percent: u64| u64::MAX / 100 * percent;
        let link = Link {
            loss: share(self.loss_percent),
            duplicate: share(self.late_percent),
            reorder: Some(Reorder { share: share(self.late_percent), by: uniform(0, DELAY_MAX_MS * 1_000) }),
            ..Link::new(uniform(500, 10_000))
        };
        Setup {
            network: Network::uniform(link),
            disk: DiskModel { sync: Some(uniform(100, 10_000)), ..DiskModel::default() },
            clocks: Clocks { skew: Some(uniform(0, self.skew_ms * 1_000)), ..Clocks::default() },
            ..setup(self.nodes, self.seed)
        }
    }

    pub(super) fn requests(&self) -> impl Iterator<Item = &Request> {
        self.requests.iter().chain(self.replacements.iter().flat_map(|replacement| &replacement.requests))
    }

    pub(super) fn faults(&self) -> Vec<Timed> {
        let mut faults = Vec::new();
        for (outage, number) in self.outages.iter().zip(0..) {
            let node = self.node(outage.node);
            let mut during = |begin: Action, end: Action| {
                faults.push(at(START_MS + outage.from_ms, begin));
                faults.push(at(START_MS + outage.from_ms + outage.lasts_ms, end));
            };
            match outage.kind {
                OutageKind::Crash(loss) => during(Action::Crash { node, loss }, Action::Restart { node }),
                OutageKind::Isolation => {
                    let others: Vec<u32> = (0..self.nodes).filter(|other| *other != node.0).collect();
                    // A cut has one direction.
                    let (outward, inward) = (2 * number, 2 * number + 1);
                    during(cut(outward, &[node.0], &others), Action::Calm { number: outward });
                    during(cut(inward, &others, &[node.0]), Action::Calm { number: inward });
                }
                OutageKind::FullDisk => {
                    during(Action::DiskFull { node, full: true }, Action::DiskFull { node, full: false });
                }
            }
        }
        for replacement in &self.replacements {
            let (node, replaced_ms) = (self.replaced_node(replacement), START_MS + replacement.replaced_ms);
            if replacement.is_empty {
                faults.push(at(replaced_ms, Action::Crash { node, loss: Loss::Everything }));
                faults.push(at(replaced_ms + 1, Action::Restart { node }));
            } else {
                faults.push(at(START_MS + replacement.copied_ms, Action::DiskCopy { node }));
                faults.push(at(replaced_ms, Action::DiskRestore { node }));
            }
        }
        faults
    }

    pub(super) fn node(&self, drawn: Index) -> NodeId {
        NodeId(drawn.index(self.nodes as usize) as u32)
    }

    /// The last node always keeps its disk, so that some replica remembers each deletion.
    fn replaced_node(&self, replacement: &Replacement) -> NodeId {
        NodeId(replacement.node.index(self.nodes as usize - 1) as u32)
    }

    pub(super) fn keeps_disk(&self, node: NodeId) -> bool {
        self.replacements.iter().all(|replacement| self.replaced_node(replacement) != node)
    }

    pub(super) fn keeps_all_disks(&self) -> bool {
        self.replacements.is_empty()
    }

    pub(super) fn fills_disk(&self, node: NodeId) -> bool {
        self.outages_of(node).any(|outage| matches!(outage.kind, OutageKind::FullDisk))
    }

    pub(super) fn is_absent(&self, node: NodeId, now_ms: u64) -> bool {
        self.outages_of(node).any(|Outage { kind, from_ms, lasts_ms, .. }| {
            matches!(kind, OutageKind::Crash(_) | OutageKind::Isolation)
                && (START_MS + from_ms..START_MS + from_ms + lasts_ms).contains(&now_ms)
        })
    }

    fn outages_of(&self, node: NodeId) -> impl Iterator<Item = &Outage> {
        self.outages.iter().filter(move |outage| self.node(outage.node) == node)
    }
}
