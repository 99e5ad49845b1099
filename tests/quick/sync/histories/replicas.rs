//! Histories of whole replicas, which remove tombstones and markers. The specification forgets nothing, so its result is the one
//! without any removal.

use seedbed_contract::NodeId;
use seedbed_core_documents::replica::{Command, Parameters, Reply};
use seedbed_sim::fault::Action;

use super::spec::{Kind, Known, Op, Spec};
use super::{COLLECTION, ID, body, extra_depth, is_left_out, schema, shown};
use crate::cluster::Cluster;
use crate::ground::ms;

const ALL: [u32; 3] = [0, 1, 2];

/// What happens once in a history, before a write and to the replica that makes it.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Event {
    /// All sync until they have removed the tombstones, and may drop the markers.
    Settling,
    /// The same, and then the replica gets the disk that it had before the first write of the history.
    OldDisk,
    EmptyDisk,
}

#[derive(Clone)]
struct History {
    cluster: Cluster,
    spec: Spec,
    known: [Known; 3],
    /// What the backups have.
    backup: Known,
    /// The replica whose disk was replaced. It is another writer since.
    replaced: Option<u32>,
    has_had_event: bool,
    used: u32,
    steps: Vec<String>,
}

impl History {
    fn new(kinds: &[Kind]) -> Self {
        let cluster = Cluster::isolated(1, Parameters { every: ms(100), ..Parameters::default() }, 3);
        let (spec, known, backup, steps) = Default::default();
        let mut history =
            Self { cluster, spec, known, backup, replaced: None, has_had_event: false, used: 0, steps };
        (0..).zip(kinds).for_each(|(node, kind)| history.write(node, Op::Create(*kind)));
        history.write(0, Op::Put);
        history.sync(ms(500));
        ALL.into_iter().for_each(|node| history.cluster.act(Action::DiskCopy { node: NodeId(node) }));
        history.backup = history.known[0].clone();
        history
    }

    fn write(&mut self, node: u32, op: Op) {
        let (collection, id, expected) = (COLLECTION.parse().unwrap(), ID, None);
        let body = body(op, self.spec.next());
        let command = match op {
            Op::Create(kind) => Command::CreateCollection { collection, schema: schema(kind) },
            Op::Drop => Command::DeleteCollection { collection },
            Op::Put => Command::PutDocument { collection, id, document: body, expected },
            Op::Delete => Command::DeleteDocument { collection, id, expected },
            _ => Command::UpdateDocument { collection, id, patch: body, expected },
        };
        self.steps.push(format!("n{node} {op:?}"));
        let reply = self.cluster.ask(node, command);
        assert!(!matches!(reply, Reply::Refused(_)), "{reply:?} in {:?}", self.steps);
        let writer = node as usize + if self.replaced == Some(node) { 3 } else { 0 };
        self.spec.write(&mut self.known[node as usize], writer, op);
        self.used = self.used.max(node + 1);
        self.cluster.run_for(ms(10));
    }

    /// Connects all replicas for a while, and compares them with the specification.
    fn sync(&mut self, time: seedbed_contract::Duration) {
        self.cluster.connect_all();
        self.cluster.run_for(time);
        let known: Known = self.known.iter().flatten().copied().collect();
        let schema = self.spec.schema(&known);
        for node in ALL {
            let (found, document) = shown(self.cluster.store(node));
            let expected = schema.map(|kind| (kind, self.spec.document(&known)));
            assert_eq!(found.map(|kind| (kind, document)), expected, "n{node} after {:?}", self.steps);
            self.cluster.isolate(node);
            self.known[node as usize].extend(&known);
        }
    }

    fn suffer(&mut self, node: u32, event: Event) {
        self.steps.push(format!("{event:?}"));
        self.has_had_event = true;
        self.sync(ms(2_500));
        match event {
            Event::Settling => return,
            Event::OldDisk => {
                self.cluster.kill(node);
                self.cluster.act(Action::DiskRestore { node: NodeId(node) });
                self.known[node as usize].clone_from(&self.backup);
            }
            Event::EmptyDisk => {
                self.cluster.wipe(node);
                self.known[node as usize].clear();
            }
        }
        self.replaced = Some(node);
        self.cluster.start(node, &ALL);
        self.cluster.run_for(ms(1_100));
    }

    fn explore(&self, ops: &[Op], events: &[Event], writes_left: usize) -> u64 {
        if writes_left == 0 || is_left_out(&self.steps, writes_left) {
            return 0;
        }
        let mut count = 0;
        for node in 0..3.min(self.used + 1) {
            for event in events.iter().filter(|_| !self.has_had_event).map(Some).chain([None]) {
                let mut before = self.clone();
                event.into_iter().for_each(|event| before.suffer(node, *event));
                for &op in ops.iter().filter(|op| before.spec.accepts(&before.known[node as usize], **op)) {
                    let mut next = before.clone();
                    next.write(node, op);
                    next.clone().sync(ms(800));
                    count += 1 + next.explore(ops, events, writes_left - 1);
                }
            }
        }
        count
    }
}

fn explore(kinds: &[Kind], ops: &[Op], events: &[Event]) {
    let count = History::new(kinds).explore(ops, events, 2 + extra_depth());
    println!("{count} histories");
    // A seed keeps only a few of the first writes.
    assert!(count > 50 || std::env::var_os("PROPTEST_RNG_SEED").is_some());
}

#[test]
fn if_deletions_win() {
    let ops = [Op::Put, Op::Patch, Op::Null, Op::Add, Op::Delete, Op::Drop, Op::Create(Kind::Counting)];
    explore(&[Kind::Counting], &ops, &[Event::Settling, Event::OldDisk, Event::EmptyDisk]);
}

/// An update on an old disk brings back only the fields that it knew, as the manual says. That is not the result with a tombstone.
#[test]
fn if_updates_win() {
    let ops = [Op::Put, Op::Patch, Op::Null, Op::Add, Op::Delete, Op::Drop, Op::Create(Kind::Yielding)];
    explore(&[Kind::Yielding], &ops, &[Event::Settling, Event::EmptyDisk]);
}

#[test]
fn after_conflicting_schemas() {
    for kinds in [[Kind::Yielding, Kind::Counting], [Kind::Counting, Kind::Yielding]] {
        explore(&kinds, &[Op::Put, Op::Patch, Op::Add, Op::Delete], &[Event::Settling]);
    }
}

/// `PROPTEST_RNG_SEED=441645412` drew the history with the empty disk.
#[test]
fn a_put_after_the_deletion_of_its_collection_is_synced_before_the_next_creation() {
    for event in [Event::Settling, Event::EmptyDisk] {
        let mut history = History::new(&[Kind::Yielding]);
        history.write(1, Op::Drop);
        history.write(0, Op::Put);
        history.suffer(0, event);
        history.write(0, Op::Create(Kind::Yielding));
        history.sync(ms(800));
        assert!(shown(history.cluster.store(2)).1.is_some());
    }
}
