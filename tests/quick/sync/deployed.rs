//! Drawn clusters that run like deployed ones: a replica starts, learns its members, and reviews each one that connects.
//!
//! Members join, lose their disks, return with backups, and restart while they catch up. Clients create and delete the collection,
//! also at replicas that are cut off. Each document is put once, so the writes alone tell what must be left of it. A disk is
//! replaced only when the others have its writes, so no loss is excused.

use std::collections::BTreeMap;

use proptest::prelude::*;
use proptest::test_runner::TestCaseResult;
use seedbed_contract::{Duration, Json, NodeId, Protocol, Subject};
use seedbed_core_documents::reconcile::Method;
use seedbed_core_documents::replica::{Command, Parameters, Replica, Reply};
use seedbed_core_documents::{Deletes, DocumentId, FieldKind, Schema, Stamp};
use seedbed_sim::fault::Action;

use crate::cluster::{Cluster, install};
use crate::ground::{ms, secs};
use crate::situations::{Situations, check_cases};

const COLLECTION: &str = "orders";
const NODES: u32 = 4;
/// Five such documents need two batches.
const LARGE_BYTES: usize = 60_000;
const EVERY: Duration = Duration::from_millis(400);
/// Enough rounds for the removal of tombstones and markers.
const SETTLING: Duration = Duration::from_secs(12);

const BROKEN_CATCH_UP: &str = "a replica restarts with a collected field, and only some documents";
const BLIND_CREATION: &str = "a replica creates the collection without knowing of its deletion";
const LATER_DOCUMENT: &str = "a replica creates a document without knowing of a deletion of the collection";
const FORGOTTEN_MEMBER: &str = "a founder adds to a counter while it has forgotten a member";
const MIXED: &str = "replicas of two versions sync";

#[test]
fn deployed_replicas_lose_nothing_and_each_pair_converges() {
    let required = [BROKEN_CATCH_UP, BLIND_CREATION, LATER_DOCUMENT, FORGOTTEN_MEMBER, MIXED];
    check_cases(150, case(), &required, |case| Run::through(&case));
}

#[derive(Clone, Debug)]
struct Case {
    seed: u64,
    /// The number of nodes in the configuration.
    original: u32,
    method: Method,
    push: u32,
    /// The writes during a rolling upgrade from the previous version, if the cluster begins with one.
    upgrade: Option<Vec<(u32, Edit)>>,
    steps: Vec<Step>,
}

/// A number stands for a member or a document, and wraps around.
#[derive(Clone, Debug)]
enum Step {
    Write(u32, Edit),
    Wait(Duration),
    /// A field of the first document is removed, and its marker is dropped.
    CollectField,
    Join,
    Backup(u32),
    Restart(u32),
    Kill(u32),
    Isolate(u32),
    Connect(u32, u32),
    /// Up to two members get other disks, and write before they connect.
    Replace(Vec<(u32, Disk)>, Vec<Edit>),
    /// An empty member syncs for this time, restarts, and reaches the others one by one.
    BreakCatchUp {
        node: u32,
        after: Duration,
        first: u32,
        lead: Duration,
    },
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Disk {
    Empty,
    Backup,
}

#[derive(Clone, Copy, Debug)]
enum Edit {
    Put,
    Add(usize),
    Remove(usize),
    Delete(usize),
    CreateCollection,
    DeleteCollection,
}

fn edit() -> impl Strategy<Value = Edit> {
    prop_oneof![
        4 => Just(Edit::Put),
        5 => (0..3_usize).prop_map(Edit::Add),
        2 => (0..9_usize).prop_map(Edit::Remove),
        2 => (1..9_usize).prop_map(Edit::Delete),
        1 => Just(Edit::DeleteCollection),
        1 => Just(Edit::CreateCollection),
    ]
}

fn case() -> impl Strategy<Value = Case> {
    let node = || 0..12_u32;
    let micros = |range: std::ops::Range<u64>| range.prop_map(Duration::from_micros);
    let time = move || prop_oneof![micros(0..20_000), micros(0..3_000_000)];
    let disks = prop::collection::vec(
        (prop_oneof![Just(0), node()], prop_oneof![Just(Disk::Empty), Just(Disk::Backup)]),
        1..3,
    );
    let step = prop_oneof![
        12 => (node(), edit()).prop_map(|(node, edit)| Step::Write(node, edit)),
        2 => time().prop_map(Step::Wait),
        2 => Just(Step::CollectField),
        3 => Just(Step::Join),
        1 => node().prop_map(Step::Backup),
        2 => node().prop_map(Step::Restart),
        1 => node().prop_map(Step::Kill),
        2 => node().prop_map(Step::Isolate),
        4 => (node(), node()).prop_map(|(one, other)| Step::Connect(one, other)),
        4 => (disks, prop::collection::vec(edit(), 0..4)).prop_map(|(disks, edits)| Step::Replace(disks, edits)),
        3 => (node(), micros(4_000..13_000), node(), time())
            .prop_map(|(node, after, first, lead)| Step::BreakCatchUp { node, after, first, lead }),
    ];
    let method = prop::sample::select(vec![Method::Auto, Method::Auto, Method::Delta, Method::Range]);
    let upgrade = prop::option::weighted(0.2, prop::collection::vec((node(), edit()), 0..9));
    (
        any::<u64>(),
        1..=3_u32,
        method,
        prop_oneof![3 => Just(2), 1 => Just(0)],
        upgrade,
        prop::collection::vec(step, 0..20),
    )
        .prop_map(|(seed, original, method, push, upgrade, steps)| Case {
            seed,
            original,
            method,
            push,
            upgrade,
            steps,
        })
}

/// The acknowledged writes of a document.
#[derive(Clone, Debug)]
struct Document {
    created: Stamp,
    count: u64,
    has_field: bool,
    is_deleted: bool,
}

#[derive(Clone)]
struct Run {
    cluster: Cluster,
    /// The members are the nodes below this number.
    members: u32,
    /// The same, as each node knows it.
    known: BTreeMap<u32, u32>,
    /// The same, as each backup has it.
    backups: BTreeMap<u32, u32>,
    documents: Vec<Document>,
    /// The latest deletion of the collection.
    deleted: Stamp,
    situations: Situations,
}

impl Run {
    fn through(case: &Case) -> Result<Situations, TestCaseError> {
        let parameters =
            Parameters { every: EVERY, method: case.method, push: case.push, ..Parameters::default() };
        let cluster = Cluster::with(case.seed, parameters, case.original, NODES);
        let (known, backups, documents, deleted, situations) = Default::default();
        let mut run =
            Self { cluster, members: case.original, known, backups, documents, deleted, situations };
        run.found(case.upgrade.as_deref());
        case.steps.iter().try_for_each(|step| run.take(step))?;
        run.check_pairs()?;
        run.heal(SETTLING);
        run.write(0, Edit::CreateCollection);
        run.cluster.run_for(SETTLING);
        for node in 0..run.members {
            prop_assert_eq!(run.cluster.unready(node), None, "n{}", node);
            prop_assert_eq!(run.shown(node), run.expected(), "n{}", node);
        }
        run.check_pairs()?;
        Ok(run.situations)
    }

    fn found(&mut self, upgrade: Option<&[(u32, Edit)]>) {
        (0..self.members).filter(|_| upgrade.is_some()).for_each(|node| install(node, Replica::VERSION - 1));
        self.heal(ms(100));
        self.write(0, Edit::CreateCollection);
        (0..6).for_each(|_| self.write(0, Edit::Put));
        self.cluster.run_for(secs(2));
        for node in 0..self.members {
            // The previous version discards later documents with their collection.
            let is_kept = |(_, edit): &&(u32, Edit)| !matches!(edit, Edit::DeleteCollection);
            if let Some(writes) = upgrade {
                for (writer, edit) in writes.iter().skip(node as usize).step_by(3).filter(is_kept) {
                    self.write(writer % self.members, *edit);
                }
                self.cluster.kill(node);
                install(node, Replica::VERSION);
                self.heal(secs(1));
                self.note(MIXED, node + 1 < self.members);
            }
            self.back_up(node);
        }
    }

    fn take(&mut self, step: &Step) -> TestCaseResult {
        let members = self.members;
        match *step {
            Step::Write(node, edit) => self.write(node % members, edit),
            Step::Wait(time) => self.cluster.run_for(time),
            Step::CollectField => self.collect_field(),
            Step::Join if members == NODES => {}
            Step::Join => {
                self.heal(ms(10));
                self.members += 1;
                self.heal(ms(10));
            }
            Step::Backup(node) => self.back_up(node % members),
            Step::Restart(node) => self.restart(node % members),
            Step::Kill(node) => self.cluster.kill(node % members),
            Step::Isolate(node) => self.cluster.isolate(node % members),
            Step::Connect(one, other) => self.connect(one % members, other % members),
            Step::Replace(ref disks, ref edits) => {
                self.heal(SETTLING);
                // One member keeps its disk.
                for &(node, disk) in disks.iter().take(members as usize - 1) {
                    self.replace(node % members, disk)?;
                    self.write(node % members, Edit::CreateCollection);
                    edits.iter().for_each(|edit| self.write(node % members, *edit));
                    if !edits.is_empty() {
                        // Its writes are nowhere else.
                        break;
                    }
                }
            }
            Step::BreakCatchUp { .. } if members == 1 => {}
            Step::BreakCatchUp { node, after, first, lead } => {
                let node = node % members;
                self.collect_field();
                self.heal(secs(4));
                self.replace(node, Disk::Empty)?;
                self.connect(node, (node + 1) % members);
                self.cluster.run_for(after);
                let shown = self.shown(node);
                self.note(BROKEN_CATCH_UP, shown.contains_key(&0) && shown.len() < self.expected().len());
                self.restart(node);
                self.connect(node, first % members);
                self.cluster.run_for(lead);
            }
        }
        Ok(())
    }

    fn collect_field(&mut self) {
        self.heal(secs(4));
        self.write(0, Edit::CreateCollection);
        self.write(0, Edit::Remove(0));
        self.heal(SETTLING);
        self.write(0, Edit::Add(0));
    }

    fn back_up(&mut self, node: u32) {
        self.cluster.act(Action::DiskCopy { node: NodeId(node) });
        self.backups.insert(node, self.known[&node]);
    }

    fn replace(&mut self, node: u32, disk: Disk) -> TestCaseResult {
        if let Some(&known) = self.backups.get(&node).filter(|_| disk == Disk::Backup) {
            self.cluster.kill(node);
            self.cluster.act(Action::DiskRestore { node: NodeId(node) });
            self.known.insert(node, known);
            self.restart(node);
            return Ok(());
        }
        self.cluster.wipe(node);
        self.restart(node);
        self.cluster.run_for(ms(1));
        // A founder cannot miss the members that have joined after its backup.
        prop_assert!(
            self.known[&node] == 1 || self.cluster.unready(node).is_some(),
            "n{node} is ready without its data"
        );
        Ok(())
    }

    fn restart(&mut self, node: u32) {
        self.cluster.kill(node);
        let known = *self.known.entry(node).or_insert(self.members);
        self.cluster.start(node, &Vec::from_iter(0..known));
    }

    /// Members exchange their rosters before they connect.
    fn connect(&mut self, one: u32, other: u32) {
        if one == other || !self.cluster.is_running(one) || !self.cluster.is_running(other) {
            return;
        }
        let known = self.known[&one].max(self.known[&other]);
        for node in [one, other] {
            if self.known.insert(node, known) != Some(known) {
                self.cluster.tell_members(node, &Vec::from_iter(0..known));
            }
        }
        self.cluster.connect(one, other);
    }

    fn heal(&mut self, time: Duration) {
        for node in 0..self.members {
            if !self.cluster.is_running(node) {
                self.restart(node);
            }
        }
        for one in (0..self.members).rev() {
            (0..one).for_each(|other| self.connect(one, other));
        }
        self.cluster.run_for(time);
    }

    fn write(&mut self, node: u32, edit: Edit) {
        if !self.cluster.is_running(node) {
            return;
        }
        let (collection, expected) = (COLLECTION.parse().unwrap(), None);
        let key = match edit {
            Edit::Add(key) | Edit::Remove(key) | Edit::Delete(key) => key % self.documents.len(),
            _ => self.documents.len(),
        };
        let id = DocumentId::numbered(key as u64);
        let json = |text: &str| Json::parse(text).unwrap();
        let command = match edit {
            Edit::Put => {
                let padding = "~".repeat(if (1..6).contains(&key) { LARGE_BYTES } else { 0 });
                Command::PutDocument {
                    collection,
                    id,
                    document: json(&format!(r#"{{"n":1000,"x":1,"z":"{padding}"}}"#)),
                    expected,
                }
            }
            Edit::Add(_) => {
                Command::UpdateDocument { collection, id, patch: json(r#"{"n":{"$add":1}}"#), expected }
            }
            Edit::Remove(_) => {
                Command::UpdateDocument { collection, id, patch: json(r#"{"x":null}"#), expected }
            }
            Edit::Delete(_) => Command::DeleteDocument { collection, id, expected },
            Edit::CreateCollection => {
                let schema =
                    Schema::new(Deletes::Win, [("/n".parse().unwrap(), FieldKind::Counter)]).unwrap();
                Command::CreateCollection { collection, schema }
            }
            Edit::DeleteCollection => Command::DeleteCollection { collection },
        };
        let reply = self.cluster.ask(node, command);
        let epoch =
            self.cluster.store(node).collection_states().next().map_or(Stamp::ZERO, |(_, state)| state.epoch);
        match (edit, reply) {
            (_, Reply::Refused(_)) => {}
            (Edit::Put, Reply::Written { stamp, .. }) => {
                self.documents.push(Document {
                    created: stamp,
                    count: 1_000,
                    has_field: true,
                    is_deleted: false,
                });
                self.note(LATER_DOCUMENT, epoch < self.deleted);
            }
            (Edit::Add(_), _) => {
                self.documents[key].count += 1;
                self.note(FORGOTTEN_MEMBER, self.known[&node] == 1 && self.members > 1);
            }
            (Edit::Remove(_), _) => self.documents[key].has_field = false,
            (Edit::Delete(_), _) => self.documents[key].is_deleted = true,
            (Edit::CreateCollection, _) => self.note(BLIND_CREATION, epoch < self.deleted),
            (_, _) => self.deleted = self.deleted.max(epoch),
        }
        self.cluster.run_for(ms(2));
    }

    /// Each two replicas that are ready must converge while all others are down, also on new writes.
    fn check_pairs(&self) -> TestCaseResult {
        let is_ready = |node: &u32| self.cluster.is_running(*node) && self.cluster.unready(*node).is_none();
        let ready: Vec<u32> = (0..self.members).filter(is_ready).collect();
        for (one, other) in ready.iter().flat_map(|one| ready.iter().map(move |other| (*one, *other))) {
            if one < other {
                let mut run = self.clone();
                (0..run.members)
                    .filter(|node| ![one, other].contains(node))
                    .for_each(|node| run.cluster.kill(node));
                run.connect(one, other);
                [one, other].into_iter().for_each(|node| run.write(node, Edit::Put));
                run.cluster.run_for(SETTLING);
                prop_assert_eq!(
                    run.shown(one),
                    run.shown(other),
                    "n{} and n{} alone: {:?}",
                    one,
                    other,
                    [one, other].map(|node| run.cluster.replica(node).facts())
                );
            }
        }
        Ok(())
    }

    /// The counter of each document, and whether it has its field.
    fn shown(&self, node: u32) -> BTreeMap<usize, (u64, bool)> {
        let read = |key: usize| {
            let body = self
                .cluster
                .store(node)
                .get(COLLECTION, DocumentId::numbered(key as u64))
                .ok()?
                .body()
                .value();
            Some((key, (body["n"].as_u64()?, body.get("x").is_some())))
        };
        (0..self.documents.len()).filter_map(read).collect()
    }

    fn expected(&self) -> BTreeMap<usize, (u64, bool)> {
        let left =
            self.documents.iter().enumerate().filter(|(_, it)| !it.is_deleted && it.created > self.deleted);
        left.map(|(key, document)| (key, (document.count, document.has_field))).collect()
    }

    fn note(&mut self, situation: &'static str, has_occurred: bool) {
        self.situations.extend(has_occurred.then_some(situation));
    }
}

/// Seed 101 has found this. The restored founder took itself for alone, and dropped the marker of a field.
#[test]
fn a_restored_founder_forgets_no_removal_before_it_knows_its_members() {
    let steps = vec![
        Step::Write(0, Edit::Add(1)),
        Step::Join,
        Step::Replace(vec![(0, Disk::Empty)], vec![Edit::Put]),
        Step::Join,
        Step::Replace(vec![(0, Disk::Backup)], vec![Edit::Remove(8), Edit::Add(1)]),
    ];
    Run::through(&Case { seed: 0, original: 1, method: Method::Auto, push: 2, upgrade: None, steps })
        .unwrap();
}
