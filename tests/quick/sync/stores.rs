//! Stores that write and merge in drawn orders show what the model says, after every step.
//!
//! There is no network and no protocol here, so a case is cheap. The test itself carries each state from one store to another,
//! and therefore knows which writes each store has.
//!
//! No write here outlives a deletion of its collection that it has not seen. `histories/` has those.

use std::collections::BTreeMap;

use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::strategy::Union;
use proptest::test_runner::TestCaseResult;
use seedbed_contract::{NodeId, Time};
use seedbed_core_documents::{
    Change, Deletes, FieldKind, Limits, Receipt, Record, Refusal, Schema, Stamp, Store, Writer,
};

use crate::ground::ms;
use crate::model::{CONFLICTS, CollectionHistory, Document, Epoch, History, Origin, WriteId, Writes};
use crate::operations::{
    Edits, Focus, KEYS, Key, Mix, Operation, body, deletes, every_field, id, key, operation, schema,
};
use crate::situations::{Situations, check_cases};

const COLLECTION: &str = "people";
const REPLICAS: usize = 3;
/// More lives of one replica than a version vector lists.
const MANY_LIVES: usize = 18;

const TIE: &str = "concurrent writes have the same time";
const SLOW_CLOCK: &str = "a replica writes after it has seen a stamp from its future";
const LATE_STATE: &str = "a document arrives after a later state of it";
const UNLISTED_LIVES: &str = "a version vector no longer lists all lives";
const DELETED_COLLECTION: &str = "a document arrives after the deletion of its collection";

#[test]
fn stores_show_what_the_writes_mean() {
    let required =
        [&CONFLICTS[..], &[TIE, SLOW_CLOCK, LATE_STATE, UNLISTED_LIVES, DELETED_COLLECTION]].concat();
    check_cases(800, case(), &required, |case| {
        let mut cluster = Cluster::new(&case);
        (0..REPLICAS).try_for_each(|replica| cluster.create_collection(replica))?;
        if let Some(edits) = &case.first_put {
            KEYS.into_iter().try_for_each(|key| cluster.write(0, key, &Operation::Put(edits.clone())))?;
        }
        cluster.sync_all()?;
        case.steps.iter().try_for_each(|step| cluster.take(step))?;
        cluster.sync_all()?;
        cluster.finish()
    });
}

#[derive(Clone, Debug)]
struct Case {
    deletes: Deletes,
    clock_leads_ms: [u64; REPLICAS],
    /// The documents that all replicas have from the start.
    first_put: Option<Edits>,
    steps: Vec<Step>,
}

#[derive(Clone, Debug)]
enum Step {
    Write {
        replica: usize,
        key: Key,
        operation: Operation,
    },
    /// One replica gets all that another one has.
    Sync {
        from: usize,
        to: usize,
    },
    /// A replica gets any state that any replica has ever had: late, out of order, or once more.
    Deliver {
        message: Index,
        to: usize,
    },
    Wait {
        millis: u64,
    },
    Restart {
        replica: usize,
        is_from_snapshot: bool,
        has_earlier_lives: bool,
    },
    WriteInManyLives {
        replica: usize,
        key: Key,
        operation: Operation,
    },
    DeleteCollection {
        replica: usize,
    },
    CreateCollection {
        replica: usize,
    },
}

prop_compose! {
    fn case()(
        deletes in deletes(),
        // Equal clocks make ties.
        clock_leads_ms in prop::array::uniform(select(&[0, 0, 0, 3, 1_000][..])),
        first_put in prop_oneof![1 => Just(None), 1 => Just(Some(Edits::new())), 4 => Just(Some(every_field()))],
        steps in Union::new(Focus::ALL.map(steps)),
    ) -> Case {
        Case { deletes, clock_leads_ms, first_put, steps }
    }
}

fn steps(focus: Focus) -> impl Strategy<Value = Vec<Step>> {
    let replica = || 0..REPLICAS;
    let write = || (replica(), key(), operation(focus, Mix::Steady));
    let step = prop_oneof![
        150 => write().prop_map(|(replica, key, operation)| Step::Write { replica, key, operation }),
        60 => (replica(), replica()).prop_map(|(from, to)| Step::Sync { from, to }),
        40 => (any::<Index>(), replica()).prop_map(|(message, to)| Step::Deliver { message, to }),
        30 => (1..4_u64).prop_map(|millis| Step::Wait { millis }),
        25 => (replica(), any::<bool>(), any::<bool>()).prop_map(
            |(replica, is_from_snapshot, has_earlier_lives)| Step::Restart { replica, is_from_snapshot, has_earlier_lives }
        ),
        1 => write().prop_map(|(replica, key, operation)| Step::WriteInManyLives { replica, key, operation }),
        2 => replica().prop_map(|replica| Step::DeleteCollection { replica }),
        12 => replica().prop_map(|replica| Step::CreateCollection { replica }),
    ];
    prop::collection::vec(step, 1..50)
}

/// The stores, and the model beside them.
struct Cluster {
    deletes: Deletes,
    replicas: Vec<Replica>,
    /// Every state that any replica has had.
    messages: Vec<Message>,
    collection: CollectionHistory,
    documents: BTreeMap<Subject, History>,
    receipts: Vec<(Subject, Receipt)>,
    situations: Situations,
}

/// What a state is about.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum Subject {
    Collection,
    Document(Epoch, Key),
}

struct Replica {
    store: Store,
    log: Vec<Record>,
    wall: Time,
    has_earlier_lives: bool,
    known: BTreeMap<Subject, Writes>,
    /// The latest message of this replica on each subject.
    latest: BTreeMap<Subject, usize>,
}

#[derive(Clone)]
struct Message {
    subject: Subject,
    /// An encoded [`Change`].
    bytes: Vec<u8>,
    writes: Writes,
}

impl Replica {
    fn known(&self, subject: Subject) -> Writes {
        self.known.get(&subject).cloned().unwrap_or_default()
    }
}

impl Cluster {
    fn new(case: &Case) -> Self {
        let replica = |(node, lead_ms): (u32, u64)| Replica {
            store: Store::new(NodeId(node), Limits::default()),
            log: Vec::new(),
            wall: Time::ZERO + ms(1 + lead_ms),
            has_earlier_lives: false,
            known: BTreeMap::new(),
            latest: BTreeMap::new(),
        };
        Self {
            deletes: case.deletes,
            replicas: (0..).zip(case.clock_leads_ms).map(replica).collect(),
            messages: Vec::new(),
            collection: CollectionHistory::default(),
            documents: BTreeMap::new(),
            receipts: Vec::new(),
            situations: Situations::new(),
        }
    }

    fn take(&mut self, step: &Step) -> TestCaseResult {
        match *step {
            Step::Write { replica, key, ref operation } => self.write(replica, key, operation),
            Step::Sync { from, to } => self.sync(from, to),
            Step::Deliver { message, to } => self.deliver(message.index(self.messages.len()), to),
            Step::Wait { millis } => {
                self.replicas.iter_mut().for_each(|replica| replica.wall += ms(millis));
                Ok(())
            }
            Step::Restart { replica, is_from_snapshot, has_earlier_lives } => {
                self.replicas[replica].has_earlier_lives = has_earlier_lives;
                self.restart(replica, is_from_snapshot)
            }
            Step::WriteInManyLives { replica, key, ref operation } => (0..MANY_LIVES).try_for_each(|_| {
                self.restart(replica, true)?;
                self.write(replica, key, operation)
            }),
            Step::DeleteCollection { replica } => self.delete_collection(replica),
            Step::CreateCollection { replica } => self.create_collection(replica),
        }
    }

    fn write(&mut self, at: usize, key: Key, operation: &Operation) -> TestCaseResult {
        if self.misses_deletion(at) {
            return Ok(());
        }
        let subject = Subject::Document(self.epoch(at), key);
        let has_collection = self.schema(at).is_some();
        let history = self.documents.entry(subject).or_insert_with(|| History::new(key, self.deletes));
        let past = self.replicas[at].known(subject);
        let Replica { ref mut store, wall, has_earlier_lives, .. } = self.replicas[at];
        if has_earlier_lives {
            store.complete(&COLLECTION.parse().unwrap());
        }
        let result = match operation {
            Operation::Put(edits) => store.put(COLLECTION, id(key), &body(key, edits), None, wall),
            Operation::Patch(edits) => store.update(COLLECTION, id(key), &body(key, edits), None, wall),
            Operation::Delete => store.delete(COLLECTION, id(key), None, wall),
        };
        let existed = history.exists(&past);
        let refusal = match operation {
            _ if !has_collection => Some(Refusal::NoSuchCollection),
            Operation::Patch(_) | Operation::Delete if !existed => Some(Refusal::NoSuchDocument),
            _ => None,
        };
        prop_assert_eq!(result.as_ref().err(), refusal.as_ref());
        let Ok(written) = result else { return Ok(()) };
        prop_assert_eq!(written.is_new, !existed);
        history.record(operation, Origin { stamp: written.stamp, past, has_earlier_lives });
        self.receipts.extend(written.receipt().map(|receipt| (subject, receipt)));
        self.commit(at, subject, written.stamp, written.record)
    }

    fn create_collection(&mut self, at: usize) -> TestCaseResult {
        if self.misses_deletion(at) {
            return Ok(());
        }
        // A field that nobody writes tells the schemas of the replicas apart.
        let common = schema(self.deletes);
        let fields = common.fields().map(|(path, kind)| (path.clone(), kind));
        let mark = (format!("/of{at}").parse().unwrap(), FieldKind::Set);
        let schema = Schema::new(self.deletes, fields.chain([mark])).unwrap();

        let Replica { ref mut store, wall, .. } = self.replicas[at];
        let stamp = store.next_stamp(wall);
        let result = store.create_collection(&COLLECTION.parse().unwrap(), schema.clone(), wall);
        prop_assert_eq!(result.is_ok(), self.schema(at).is_none());
        let Ok(record) = result else { return Ok(()) };
        self.collection.record_creation(stamp.into(), self.epoch(at), schema);
        self.commit(at, Subject::Collection, stamp, record)
    }

    fn delete_collection(&mut self, at: usize) -> TestCaseResult {
        let latest = self.replicas.iter().map(|replica| replica.store.clock()).max().unwrap();
        let Replica { ref mut store, wall, .. } = self.replicas[at];
        let stamp = store.next_stamp(wall);
        if stamp.time <= latest.time {
            return Ok(());
        }
        let result = store.delete_collection(COLLECTION, wall);
        prop_assert_eq!(result.is_ok(), self.schema(at).is_some());
        let Ok(record) = result else { return Ok(()) };
        self.collection.record_deletion(stamp.into());
        self.commit(at, Subject::Collection, stamp, record)
    }

    /// Checks the stamp of a replica's own write, and adds the write to what the replica knows.
    fn commit(&mut self, at: usize, subject: Subject, stamp: Stamp, record: Record) -> TestCaseResult {
        let millis = |replica: &Replica| replica.wall.since(Time::ZERO).as_millis();
        let fastest = self.replicas.iter().map(millis).max().unwrap();
        let replica = &mut self.replicas[at];
        prop_assert!((millis(replica)..=fastest).contains(&stamp.millis()), "{stamp} strays from the clocks");
        if stamp.millis() > millis(replica) {
            self.situations.insert(SLOW_CLOCK);
        }
        let known = replica.known.entry(subject).or_default();
        prop_assert!(known.last() < Some(&stamp.into()), "{stamp} loses to a write that it has seen");
        known.insert(stamp.into());
        self.log(at, subject, record);
        self.compare(at, subject)
    }

    fn log(&mut self, at: usize, subject: Subject, record: Record) {
        let Record::Changed { change, .. } = &record else { panic!("{record:?} is not a change") };
        let replica = &mut self.replicas[at];
        replica.latest.insert(subject, self.messages.len());
        let bytes = postcard::to_vec(change).unwrap();
        self.messages.push(Message { subject, bytes, writes: replica.known(subject) });
        replica.log.push(record);
    }

    fn deliver(&mut self, message: usize, to: usize) -> TestCaseResult {
        let Message { subject, bytes, writes } = self.messages[message].clone();
        let change: Change = postcard::from_bytes(&bytes)?;
        let own_epoch = self.epoch(to);
        let replica = &mut self.replicas[to];
        let result = replica.store.apply(&change, replica.wall);
        match subject {
            Subject::Document(epoch, _) if epoch > own_epoch || replica.known.is_empty() => {
                prop_assert_eq!(result, Err(Refusal::NoSuchCollection));
                return Ok(());
            }
            Subject::Document(epoch, _) if epoch < own_epoch => {
                self.situations.insert(DELETED_COLLECTION);
                prop_assert_eq!(result, Ok(None));
                return Ok(());
            }
            _ => {}
        }
        let known = replica.known.entry(subject).or_default();
        let is_old = writes.is_subset(known);
        if is_old && writes != *known && subject != Subject::Collection {
            self.situations.insert(LATE_STATE);
        }
        known.extend(writes);
        if let Some(record) = result? {
            prop_assert!(!is_old, "a state without new writes has changed replica {to}");
            self.log(to, subject, record);
        }
        if is_old { Ok(()) } else { self.compare(to, subject) }
    }

    fn sync(&mut self, from: usize, to: usize) -> TestCaseResult {
        let messages: Vec<usize> = self.replicas[from].latest.values().copied().collect();
        messages.into_iter().try_for_each(|message| self.deliver(message, to))
    }

    fn sync_all(&mut self) -> TestCaseResult {
        (1..REPLICAS).try_for_each(|other| self.sync(other, 0))?;
        (1..REPLICAS).try_for_each(|other| self.sync(0, other))
    }

    fn restart(&mut self, at: usize, is_from_snapshot: bool) -> TestCaseResult {
        let Replica { store, log, .. } = &mut self.replicas[at];
        if is_from_snapshot {
            *log = store.snapshot().collect();
        }
        let before = std::mem::replace(store, Store::new(NodeId(at as u32), Limits::default()));
        log.iter().for_each(|record| store.restore(record));
        prop_assert!(store.snapshot().eq(before.snapshot()), "the log restores another store");
        // Lives draw their numbers, so a later one need not have a greater one.
        let life = (before.writer().life() * 5 + 3) % 1_024;
        log.push(store.resume(Writer::new(NodeId(at as u32), life)));
        Ok(())
    }

    /// Compares a replica with the model.
    fn compare(&mut self, at: usize, subject: Subject) -> TestCaseResult {
        let (store, known) = (&self.replicas[at].store, self.replicas[at].known(subject));
        let Subject::Document(_, key) = subject else {
            prop_assert_eq!(store.collections().next().map(|(_, schema)| schema), self.schema(at));
            return KEYS
                .into_iter()
                .try_for_each(|key| self.compare(at, Subject::Document(self.epoch(at), key)));
        };
        // A document may arrive before the creation of its collection.
        let has_collection = self.schema(at).is_some();
        let history = self.documents.entry(subject).or_insert_with(|| History::new(key, self.deletes));
        let expected = if has_collection { history.document(&known) } else { None };
        prop_assert_eq!(Document::read(store, COLLECTION, key), expected, "replica {}", at);

        // The property of whole replicas relies on the version vector to tell what a replica knows.
        let Some(state) = store.state(COLLECTION, id(key)) else { return Ok(()) };
        let seen = state.seen();
        let covered: Writes =
            history.stamps().filter(|stamp| seen.covers(*stamp)).map(WriteId::from).collect();
        prop_assert_eq!(&covered, &known, "the version vector of replica {}", at);
        prop_assert_eq!(Some(&state.version().into()), known.last());
        if seen.iter().any(|stamp| stamp.writer.is_unlisted()) {
            self.situations.insert(UNLISTED_LIVES);
        }

        // The probe relies on receipts to tell lost writes. Within a life, no write replaces a later one.
        let (_, receipt) = self.receipts.iter().rfind(|(other, _)| *other == subject).expect("a write");
        if receipt.epoch == state.epoch() && known.last() < Some(&receipt.stamp.into()) {
            let Some(schema) = self.schema(at) else { return Ok(()) };
            let holds = |path| state.holds(schema, receipt.epoch, path, receipt.stamp);
            prop_assert!(
                store.holds(receipt) != Some(true) && !receipt.paths.iter().any(holds),
                "replica {at} lacks {receipt:?}"
            );
        }
        Ok(())
    }

    /// Replicas that know the same writes have the same bytes, and hold every write.
    fn finish(mut self) -> Result<Situations, TestCaseError> {
        let first = &self.replicas[0].store;
        for Replica { store, .. } in &self.replicas {
            prop_assert!(store.entries(COLLECTION).eq(first.entries(COLLECTION)), "the states differ");
        }
        for (_, receipt) in &self.receipts {
            prop_assert_eq!(first.holds(receipt), Some(true), "{:?}", receipt);
        }
        for history in self.documents.values() {
            self.situations.extend(history.conflicts());
            if history.has_tie() {
                self.situations.insert(TIE);
            }
        }
        Ok(self.situations)
    }

    fn misses_deletion(&self, at: usize) -> bool {
        (0..REPLICAS).any(|other| self.epoch(other) > self.epoch(at))
    }

    fn epoch(&self, at: usize) -> Epoch {
        self.collection.epoch(&self.replicas[at].known(Subject::Collection))
    }

    fn schema(&self, at: usize) -> Option<&Schema> {
        self.collection.schema(&self.replicas[at].known(Subject::Collection))
    }
}
