//! Whole replicas in simulated worlds show what the model says, through restarts, absences and the removal of tombstones.

mod case;
mod disks;
mod witness;

use proptest::prelude::*;
use proptest::sample::Index;
use proptest::test_runner::TestCaseResult;
use seedbed_contract::{CommandId, Duration, NodeId, Time, View};
use seedbed_core_documents::Store;
use seedbed_core_documents::replica::{Command, Replica, Tombstones};
use seedbed_sim::fault::{Action, Schedule};
use seedbed_sim::{JobRunner, Loss, World};

use self::case::{
    Case, DELAY_MAX_MS, Request, RequestKind, START_MS, STORM_MS, case, case_with_removed_fields,
    case_with_replaced_disks,
};
use self::witness::{Intent, Witness};
use crate::ground::{ms, secs};
use crate::model::CONFLICTS;
use crate::operations::{Operation, body, id, schema};
use crate::situations::{Situations, check_cases};

const COLLECTION: &str = "people";

const DELETION_IN_ABSENCE: &str = "a replica that has a document is down or cut off during its deletion";
const TOMBSTONE_REMOVED: &str = "a replica removes a tombstone";
const RESTART_AFTER_REMOVAL: &str = "a replica restarts after it has removed a tombstone";
const CREATION_AFTER_REMOVAL: &str = "a name is used again after its tombstone was removed";
const LATE_DOCUMENT: &str = "a document arrives after its tombstone was removed";
const COLLECTION_DELETED: &str = "a collection with documents is deleted";
const OLD_DISK: &str = "a replica starts with a document whose tombstone was removed";
const WRITE_ON_OLD_DISK: &str = "a client changes such a document";
const OLD_DISK_MERGED: &str = "a merged disk has a document whose tombstone another disk has removed";
const FIELD_COLLECTED: &str = "a patch collects a removed field";
const OLD_FIELD: &str = "a replica starts with a field whose removal was collected";
const PATCH_BESIDE_OLD_FIELD: &str = "a client patches a document with such a field";
const OLD_FIELD_MERGED: &str = "a merged disk has such a field";
const LATE_PATCH: &str = "a collected removal has defeated a concurrent patch";

#[test]
fn replicas_show_what_the_writes_mean() {
    let deletions = [
        DELETION_IN_ABSENCE,
        TOMBSTONE_REMOVED,
        RESTART_AFTER_REMOVAL,
        CREATION_AFTER_REMOVAL,
        LATE_DOCUMENT,
        COLLECTION_DELETED,
        OLD_DISK_MERGED,
    ];
    let cases = (case(), disks::orders());
    check_cases(250, cases, &[&CONFLICTS[..], &deletions].concat(), |(case, orders)| {
        Run::through_and_merge(&case, &orders)
    });
}

#[test]
fn old_and_empty_disks_bring_no_deleted_document_back() {
    let required = [OLD_DISK, WRITE_ON_OLD_DISK, LATE_DOCUMENT, CREATION_AFTER_REMOVAL];
    check_cases(300, case_with_replaced_disks(), &required, |case| Ok(Run::through(&case)?.situations));
}

#[test]
fn the_collection_of_removed_fields_changes_nothing_for_readers() {
    let required = [FIELD_COLLECTED, OLD_FIELD, PATCH_BESIDE_OLD_FIELD, LATE_PATCH, OLD_FIELD_MERGED];
    check_cases(60, (case_with_removed_fields(), disks::orders()), &required, |(case, orders)| {
        Run::through_and_merge(&case, &orders)
    });
}

struct Run {
    world: World<Replica>,
    witness: Witness,
}

impl Run {
    fn through_and_merge(case: &Case, orders: &[Vec<Index>]) -> Result<Situations, TestCaseError> {
        let witness = Self::through(case)?;
        let mut situations = witness.situations.clone();
        for order in orders {
            situations.extend(disks::merge(&witness, order)?);
        }
        Ok(situations)
    }

    fn through(case: &Case) -> Result<Witness, TestCaseError> {
        let witness = Witness::new(case);
        let world = World::new(witness.config.clone(), case.setup(), JobRunner::registered());
        let mut run = Self { world, witness };
        run.world.start(&mut run.witness);
        run.world.set_faults(Schedule::concrete(case.faults()));
        run.plan(case);
        run.run_for(ms(START_MS + STORM_MS))?;

        // After a last blackout, each replica has only what its log restores.
        for node in (0..case.nodes).map(NodeId) {
            run.world.act(Action::Crash { node, loss: Loss::Unsynced }, &mut run.witness);
        }
        run.world.heal(&mut run.witness);
        run.run_for(ms(DELAY_MAX_MS))?;
        run.wait_until("the replicas never agree", Self::is_converged)?;
        if case.tombstones == Tombstones::Acknowledged {
            let has_no_tombstones = |store: &Store| {
                store.collections().next().is_none() || store.tombstones(COLLECTION).next().is_none()
            };
            run.wait_until("a tombstone stays for ever", |run| run.stores().all(has_no_tombstones))?;
        }
        run.witness.finish(&run.world)?;
        Ok(run.witness)
    }

    fn plan(&mut self, case: &Case) {
        let collection = || COLLECTION.parse().unwrap();
        let create = || Command::CreateCollection { collection: collection(), schema: schema(case.deletes) };
        for node in (0..case.nodes).map(NodeId) {
            self.send(0, node, create(), Intent::CreateCollection);
        }
        for Request { at_ms, node, kind } in case.requests() {
            let (at_ms, node) = (START_MS + at_ms, case.node(*node));
            let RequestKind::Write(key, operation) = kind else {
                self.send(
                    at_ms,
                    node,
                    Command::DeleteCollection { collection: collection() },
                    Intent::DeleteCollection,
                );
                self.send(at_ms + 1, node, create(), Intent::CreateCollection);
                continue;
            };
            let (collection, id, expected) = (collection(), id(key), None);
            let command = match operation {
                Operation::Put(edits) => {
                    Command::PutDocument { collection, id, document: body(key, edits), expected }
                }
                Operation::Patch(edits) => {
                    Command::UpdateDocument { collection, id, patch: body(key, edits), expected }
                }
                Operation::Delete => Command::DeleteDocument { collection, id, expected },
            };
            self.send(at_ms, node, command, Intent::Write(operation.clone()));
        }
    }

    fn send(&mut self, at_ms: u64, node: NodeId, command: Command, intent: Intent) {
        let id = CommandId(self.witness.intents.len() as u64);
        self.witness.intents.push(intent);
        self.world.command(Time::ZERO + ms(at_ms), node, id, command);
    }

    fn run_for(&mut self, time: Duration) -> TestCaseResult {
        self.world.run_until(self.world.now() + time, &mut self.witness);
        self.witness.verdict.clone()
    }

    fn wait_until(&mut self, failure: &str, is_done: impl Fn(&Self) -> bool) -> TestCaseResult {
        let deadline = self.world.now() + secs(60);
        while !is_done(self) {
            prop_assert!(self.world.now() < deadline, "{failure}");
            self.run_for(ms(100))?;
        }
        Ok(())
    }

    fn stores(&self) -> impl Iterator<Item = &Store> {
        (0..self.world.nodes()).map(|node| store(&self.world, NodeId(node)))
    }

    fn is_converged(&self) -> bool {
        let first = store(&self.world, NodeId(0));
        // Documents that have outlived their collection spread only when it is created again.
        let is_deleted = first.collections().next().is_none();
        self.stores().all(|other| {
            other.collection_states().eq(first.collection_states())
                && (is_deleted || other.entries(COLLECTION).eq(first.entries(COLLECTION)))
        })
    }
}

fn replica(world: &World<Replica>, node: NodeId) -> &Replica {
    View::state(world, node).expect("the node is up")
}

fn store(world: &World<Replica>, node: NodeId) -> &Store {
    replica(world, node).store()
}
