//! Histories of stores. Before each write, its store may merge any state that a store has had.

use seedbed_contract::{NodeId, Time};
use seedbed_core_documents::{Change, CollectionState, DocumentState, Limits, Record, Store};

use super::spec::{Kind, Known, Op, Spec};
use super::{COLLECTION, DOCUMENT_OPS, ID, KINDS, body, extra_depth, is_left_out, schema, shown};
use crate::ground::ms;

const LATE: Time = Time(1_000_000_000);

#[derive(Clone)]
struct Replica {
    store: Store,
    known: Known,
    log: Vec<Record>,
}

impl Replica {
    fn new(node: u32) -> Self {
        Self { store: Store::new(NodeId(node), Limits::default()), known: Known::new(), log: Vec::new() }
    }

    fn merge(&mut self, other: &Self) {
        let collection = |(name, state): (&_, &CollectionState)| Change::Collection {
            name: Clone::clone(name),
            state: state.clone(),
        };
        for change in other.store.collection_states().map(collection).chain(other.store.changed_since(0)) {
            self.log.extend(self.store.apply(&change, LATE).unwrap());
        }
        self.known.extend(&other.known);
    }

    fn merged(&self, other: &Self) -> Self {
        let mut merged = self.clone();
        merged.merge(other);
        merged
    }
}

#[derive(Clone)]
struct History {
    spec: Spec,
    replicas: [Replica; 3],
    /// The state after each write.
    reached: Vec<Replica>,
    /// Replicas that are alike write in the order of their numbers.
    used: usize,
    steps: Vec<String>,
}

impl History {
    fn new() -> Self {
        let replicas = [0, 1, 2].map(Replica::new);
        Self { spec: Spec::default(), replicas, reached: Vec::new(), used: 0, steps: Vec::new() }
    }

    /// All replicas have the collection and its document.
    fn shared(kind: Kind) -> Self {
        let mut history = Self::new();
        [Op::Create(kind), Op::Put].into_iter().for_each(|op| history.write(0, op));
        history.reached.remove(0);
        history.replicas.iter_mut().for_each(|replica| replica.merge(&history.reached[0]));
        history
    }

    /// Each replica has created the collection.
    fn conflicting(kinds: [Kind; 3]) -> Self {
        let mut history = Self::new();
        (0..3).for_each(|node| history.write(node, Op::Create(kinds[node])));
        history.reached.drain(..2);
        history
    }

    fn write(&mut self, node: usize, op: Op) {
        let Replica { store, known, log } = &mut self.replicas[node];
        let number = self.spec.next();
        let wall = Time::ZERO + ms(1 + number as u64);
        let record = match op {
            Op::Create(kind) => store.create_collection(&COLLECTION.parse().unwrap(), schema(kind), wall),
            Op::Drop => store.delete_collection(COLLECTION, wall),
            Op::Put => store.put(COLLECTION, ID, &body(op, number), None, wall).map(|it| it.record),
            Op::Delete => store.delete(COLLECTION, ID, None, wall).map(|it| it.record),
            _ => store.update(COLLECTION, ID, &body(op, number), None, wall).map(|it| it.record),
        };
        self.steps.push(format!("n{node} {op:?}"));
        log.push(record.unwrap_or_else(|refusal| panic!("{refusal} in {:?}", self.steps)));
        self.spec.write(known, node, op);
        self.used = self.used.max(node + 1);
        self.reached.push(self.replicas[node].clone());
    }

    fn check(&self, replica: &Replica, what: impl Fn() -> String) {
        let expected = (self.spec.schema(&replica.known), self.spec.document(&replica.known));
        let found = shown(&replica.store);
        let is_defeated =
            || found.0 == expected.0 && self.spec.documents_after_defeats(&replica.known).contains(&found.1);
        assert!(
            found == expected || is_defeated(),
            "{}: {found:?}, and not {expected:?}, after {:?}",
            what(),
            self.steps
        );
    }

    /// Checks the latest state alone, and in each order with two others.
    fn check_latest(&self) {
        let (latest, earlier) = self.reached.split_last().unwrap();
        self.check(latest, || "the writer".into());
        let mut restarted = Store::new(NodeId(0), Limits::default());
        latest.log.iter().for_each(|record| restarted.restore(record));
        assert!(
            restarted.entries(COLLECTION).eq(latest.store.entries(COLLECTION)),
            "a restart after {:?}",
            self.steps
        );
        for (nth, one) in earlier.iter().enumerate() {
            let pairs = [one.merged(latest), latest.merged(one)];
            pairs.iter().for_each(|pair| self.check(pair, || format!("the merge with state {nth}")));
            for (mth, other) in earlier.iter().enumerate().filter(|(mth, _)| *mth != nth) {
                let orders =
                    [pairs[0].merged(other), other.merged(&pairs[1]), one.merged(other).merged(latest)];
                orders
                    .iter()
                    .for_each(|all| self.check(all, || format!("the merge with states {nth} and {mth}")));
                // A store joins only documents of the same epoch of their collection.
                let epoch = |it: &Replica| it.store.collection_states().next().map(|it| it.1.epoch);
                let document = |it: &Replica| {
                    it.store.state(COLLECTION, ID).cloned().filter(|_| epoch(it) == epoch(latest))
                };
                let states = [one, other, latest].map(document);
                self.check_laws(states, |one, other| _ = DocumentState::join(one, other));
                let states =
                    [one, other, latest].map(|it| it.store.collection_states().next().map(|it| it.1.clone()));
                self.check_laws(states, |one, other| _ = CollectionState::join(one, other));
            }
        }
    }

    fn check_laws<T: Clone + std::fmt::Debug + PartialEq>(
        &self,
        states: [Option<T>; 3],
        join: impl Fn(&mut T, &T),
    ) {
        let [Some(a), Some(b), Some(c)] = states else { return };
        let join = |one: &T, other: &T| {
            let mut joined = one.clone();
            join(&mut joined, other);
            joined
        };
        assert_eq!(join(&join(&a, &c), &c), join(&a, &c), "idempotence after {:?}", self.steps);
        assert_eq!(join(&a, &c), join(&c, &a), "commutativity after {:?}", self.steps);
        assert_eq!(join(&join(&a, &b), &c), join(&a, &join(&b, &c)), "associativity after {:?}", self.steps);
    }

    /// Checks all continuations, and returns their number.
    fn explore(&self, ops: &[Op], merges_left: usize, writes_left: usize) -> u64 {
        if writes_left == 0 || is_left_out(&self.steps, writes_left) {
            return 0;
        }
        let mut count = 0;
        for node in 0..3.min(self.used + 1) {
            let is_news = |(_, state): &(_, &Replica)| {
                merges_left > 0 && !state.known.is_subset(&self.replicas[node].known)
            };
            for source in self.reached.iter().enumerate().filter(is_news).map(Some).chain([None]) {
                let mut merged = self.clone();
                if let Some((nth, state)) = source {
                    merged.replicas[node].merge(state);
                    merged.steps.push(format!("n{node} merges state {nth}"));
                }
                let replica = &merged.replicas[node];
                if shown(&replica.store).1 != merged.spec.document(&replica.known) {
                    // The specification cannot tell what further writes do after such a defeat.
                    merged.check(replica, || "the merge".into());
                    continue;
                }
                for &op in ops.iter().filter(|op| merged.spec.accepts(&merged.replicas[node].known, **op)) {
                    let mut next = merged.clone();
                    next.write(node, op);
                    next.check_latest();
                    count += 1 + next.explore(ops, merges_left - source.iter().count(), writes_left - 1);
                }
            }
        }
        count
    }
}

fn all_ops() -> Vec<Op> {
    [&DOCUMENT_OPS[..], &KINDS.map(Op::Create), &[Op::Drop]].concat()
}

fn explore(starts: impl IntoIterator<Item = History>, ops: &[Op], merges: usize, writes: usize) {
    let count: u64 = starts
        .into_iter()
        .map(|start| start.explore(ops, merges + extra_depth(), writes + extra_depth()))
        .sum();
    println!("{count} histories");
    assert!(count > 1_000);
}

#[test]
fn histories_from_nothing() {
    explore([History::new()], &all_ops(), 3, 4);
}

#[test]
fn histories_of_a_shared_document() {
    explore(KINDS.map(History::shared), &all_ops(), 3, 3);
}

#[test]
fn histories_around_a_deletion_of_the_collection() {
    let dropped = |kind| {
        let mut history = History::shared(kind);
        history.write(0, Op::Drop);
        history
    };
    explore([Kind::Counting, Kind::Yielding].map(dropped), &all_ops(), 3, 3);
}

#[test]
fn histories_after_conflicting_schemas() {
    let (win, yields) = (Kind::Counting, Kind::Yielding);
    let starts = || [[yields, yields, Kind::Plain], [Kind::Plain, win, yields]].map(History::conflicting);
    explore(starts(), &DOCUMENT_OPS, 3, 3);
    explore(starts(), &[Op::Put, Op::Patch, Op::Delete], 0, 4);
}
