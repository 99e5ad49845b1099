//! Writes of majorities that follow each other act like those of a single store, whichever replicas they reach, and whatever the clocks
//! say. The model is a JSON value, to which RFC 7396 applies.

use proptest::prelude::*;
use proptest::test_runner::TestCaseResult;
use seedbed_contract::{Json, NodeId};
use seedbed_core_documents::replica::{Command, Parameters, Reply, Version};
use seedbed_core_documents::{Deletes, DocumentId, FieldKind, Refusal, Schema};
use seedbed_sim::fault::Action;
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::ground::{ms, secs};
use crate::situations::{Situations, check_cases};

const ID: DocumentId = DocumentId([0, 0, 0, 0, 0, 0, 0x70, 0, 0x80, 0, 0, 0, 0, 0, 0, 1]);
/// The longest round trip of the network, in microseconds.
const ROUND_TRIP: u64 = 2_400;

const REPAIRED: &str = "a write takes a second round";
const REFUSED: &str = "a write is refused for what its coordinator had not seen";
const AFTER_HEALING: &str = "a write waits until its coordinator is connected again";

#[derive(Clone, Debug)]
enum Op {
    Put(Value),
    Bulk(Value),
    Add(Value),
    Patch(Value),
    /// A put with the version that the coordinator shows.
    PutIfMatch(Value),
    Delete,
    CreateCollection,
    DeleteCollection,
}

#[derive(Clone, Debug)]
struct Request {
    /// The coordinator comes first. The first nodes that make a majority reach each other.
    order: Vec<u32>,
    op: Op,
    /// Whether the coordinator is cut off at first, and then begins a session.
    waits: bool,
}

struct Run {
    cluster: Cluster,
    nodes: u32,
    deletes: Deletes,
    has_collection: bool,
    document: Option<Value>,
    /// Whether a write with an unknown outcome may have outlived the collection.
    may_have_leftover: bool,
    situations: Situations,
}

fn patches() -> Vec<Value> {
    let of_registers = [
        json!({"a": 1}),
        json!({"a": 2}),
        json!({"a": null}),
        json!({"o": {"x": 1}}),
        json!({"o": {"y": 1}}),
        json!({"o": null}),
    ];
    let of_counter =
        [json!({"n": {"$add": 1}}), json!({"n": {"$add": 10}, "a": 3}), json!({"n": 40}), json!({"n": null})];
    let of_set = [
        json!({"s": {"$add": [1]}}),
        json!({"s": {"$remove": [1]}}),
        json!({"s": [2]}),
        json!({"m": 1}),
        json!({"m": 2}),
    ];
    [&of_registers[..], &of_counter, &of_set].concat()
}

fn apply(document: &mut Value, patch: &Value) {
    for (name, value) in patch.as_object().unwrap() {
        let old = document.as_object_mut().unwrap().remove(name);
        let list = |value: Option<&Value>| value.and_then(Value::as_array).cloned().unwrap_or_default();
        document[name] = match (name.as_str(), value) {
            (_, Value::Null) => continue,
            ("n", Value::Object(add)) => {
                (old.and_then(|old| old.as_i64()).unwrap_or(0) + add["$add"].as_i64().unwrap()).into()
            }
            ("s", Value::Object(change)) => {
                let has = |element: &Value| {
                    list(old.as_ref()).contains(element) || list(change.get("$add")).contains(element)
                };
                [json!(1), json!(2)]
                    .into_iter()
                    .filter(|it| has(it) && !list(change.get("$remove")).contains(it))
                    .collect()
            }
            (_, Value::Object(_)) => {
                let mut object = old.unwrap_or(json!({}));
                apply(&mut object, value);
                object
            }
            _ => value.clone(),
        };
    }
}

fn command(op: &Op, deletes: Deletes, expected: Option<Version>) -> Command {
    let (collection, id) = ("notes".parse().unwrap(), ID);
    let text = |value: &Value| Json::parse(&value.to_string()).unwrap();
    match op {
        Op::Put(body) => Command::PutDocument { collection, id, document: text(body), expected: None },
        Op::PutIfMatch(body) => Command::PutDocument { collection, id, document: text(body), expected },
        Op::Bulk(body) => Command::WriteDocuments { collection, documents: vec![(Some(id), text(body))] },
        Op::Add(body) => {
            let mut body = body.clone();
            body["_id"] = id.to_string().into();
            Command::AddDocument { collection, document: text(&body) }
        }
        Op::Patch(patch) => Command::UpdateDocument { collection, id, patch: text(patch), expected: None },
        Op::Delete => Command::DeleteDocument { collection, id, expected: None },
        Op::CreateCollection => {
            let kinds = [("/n", FieldKind::Counter), ("/s", FieldKind::Set), ("/m", FieldKind::MultiValue)];
            let schema =
                Schema::new(deletes, kinds.map(|(path, kind)| (path.parse().unwrap(), kind))).unwrap();
            Command::CreateCollection { collection, schema }
        }
        Op::DeleteCollection => Command::DeleteCollection { collection },
    }
}

impl Run {
    /// Without anti-entropy, a replica has only the writes in which it has taken part.
    fn new(seed: u64, deletes: Deletes, leads_s: &[i64]) -> Self {
        let nodes = leads_s.len() as u32;
        let mut cluster = Cluster::isolated(
            seed,
            Parameters { every: secs(86_400), push: 0, ..Parameters::default() },
            nodes,
        );
        cluster.let_pass(&Vec::from_iter(0..nodes));
        cluster.ask(
            0,
            Command::WriteCopies {
                command: command(&Op::CreateCollection, deletes, None).into(),
                copies: nodes,
            },
        );
        for (node, lead) in (0..).zip(leads_s) {
            cluster.act(Action::ClockJump { node: NodeId(node), by: lead * 1_000_000_000 });
        }
        Self {
            cluster,
            nodes,
            deletes,
            has_collection: true,
            document: None,
            may_have_leftover: false,
            situations: Situations::new(),
        }
    }

    fn with_majority(&self, command: Command) -> Command {
        Command::WriteCopies { command: command.into(), copies: self.nodes / 2 + 1 }
    }

    fn take(&mut self, Request { order, op, waits }: &Request) -> TestCaseResult {
        let majority: Vec<u32> = order
            .iter()
            .copied()
            .filter(|node| *node < self.nodes)
            .take(self.nodes as usize / 2 + 1)
            .collect();
        let shown = self.cluster.store(majority[0]).get("notes", ID).ok();
        let expected = Version(shown.as_ref().map_or([0; 32], |shown| shown.state.hash()));
        let command = self.with_majority(command(op, self.deletes, Some(expected)));
        // A member that lacks the collection confirms no document until a session has brought it.
        let has_collection = |node: &u32| {
            self.cluster
                .store(*node)
                .collection_states()
                .eq(self.cluster.store(majority[0]).collection_states())
        };
        let needs_session = !majority.iter().all(has_collection);
        self.cluster.let_pass(if *waits { &[] } else { &majority });
        let began = self.cluster.now();
        let id = self.cluster.send(majority[0], command);
        if *waits || needs_session {
            self.cluster.run_for(ms(100));
            majority[1..].iter().for_each(|member| self.cluster.connect(majority[0], *member));
        }
        let reply = match self.cluster.await_reply(id) {
            Reply::WrittenEach(results) => results[0].clone().map_or_else(Reply::Refused, |_| Reply::Done),
            reply => reply,
        };
        let is_slow =
            !*waits && !needs_session && self.cluster.now().since(began).as_nanos() > 1_000 * ROUND_TRIP;
        self.cluster.cut_silently();
        self.cluster.run_for(ms(5));
        self.situations.extend(is_slow.then_some(REPAIRED).into_iter().chain(waits.then_some(AFTER_HEALING)));
        match reply {
            Reply::Refused(refusal) => {
                let is_right = match (op, &refusal) {
                    (_, Refusal::NoSuchCollection) => !self.has_collection,
                    (_, Refusal::CollectionExists) => self.has_collection,
                    (_, Refusal::NoSuchDocument) => self.document.is_none(),
                    (_, Refusal::DocumentExists) => self.document.is_some(),
                    (op, refusal) => matches!((op, refusal), (Op::PutIfMatch(_), Refusal::HasChanged)),
                };
                prop_assert!(is_right, "{op:?} at {majority:?}: {refusal}");
                self.situations
                    .extend((shown.is_some() && refusal == Refusal::NoSuchDocument).then_some(REFUSED));
            }
            // The outcome is unknown, so a read tells the model.
            Reply::FewerCopies { .. } => {
                prop_assert!(*waits || needs_session, "{op:?} at {majority:?} has failed without a fault");
                self.may_have_leftover |= !self.has_collection;
                return self.learn();
            }
            _ => match op {
                Op::Put(body) | Op::Bulk(body) | Op::Add(body) | Op::PutIfMatch(body) => {
                    self.document = Some(body.clone())
                }
                // If updates win, a patch brings back a document that its coordinator still shows.
                Op::Patch(_) if self.document.is_none() && self.deletes == Deletes::YieldToUpdates => {
                    return self.learn();
                }
                Op::Patch(patch) => {
                    apply(self.document.as_mut().ok_or(TestCaseError::fail("a patch of nothing"))?, patch)
                }
                Op::Delete => self.document = None,
                Op::CreateCollection if std::mem::take(&mut self.may_have_leftover) => {
                    return self.learn();
                }
                Op::CreateCollection => self.has_collection = true,
                Op::DeleteCollection => (self.has_collection, self.document) = (false, None),
            },
        }
        // A copy is read, because a read repairs its coordinator. The last nodes share only one with the write.
        let readers: Vec<u32> =
            order.iter().rev().copied().filter(|node| *node < self.nodes).take(majority.len()).collect();
        let found = Self::read(&mut self.cluster.clone(), &readers);
        prop_assert_eq!(
            found,
            (self.has_collection, self.document.clone()),
            "after {:?} at {:?}",
            op,
            majority
        );
        Ok(())
    }

    fn learn(&mut self) -> TestCaseResult {
        self.cluster.let_pass(&Vec::from_iter(0..self.nodes));
        self.cluster.connect_all();
        self.cluster.run_for(ms(500));
        self.cluster.cut_silently();
        (self.has_collection, self.document) = Self::read(&mut self.cluster, &Vec::from_iter(0..self.nodes));
        Ok(())
    }

    fn read(cluster: &mut Cluster, nodes: &[u32]) -> (bool, Option<Value>) {
        cluster.let_pass(nodes);
        let command = Command::GetDocument { collection: "notes".parse().unwrap(), id: ID }.into();
        match cluster.ask(nodes[0], Command::WriteCopies { command, copies: nodes.len() as u32 }) {
            Reply::Document(view) => {
                let mut body = view.document.unwrap().value();
                body.as_object_mut().unwrap().remove("_id");
                assert!(
                    view.siblings.is_empty(),
                    "writes that follow each other have left {:?}",
                    view.siblings
                );
                (true, Some(body))
            }
            Reply::Refused(refusal) => (refusal != Refusal::NoSuchCollection, None),
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn each_three_writes_act_like_a_single_store() {
    let ops = [
        Op::Put(json!({"a": 0, "n": 5})),
        Op::Patch(json!({"a": 1})),
        Op::Patch(json!({"a": null})),
        Op::Patch(json!({"n": {"$add": 1}})),
        Op::Delete,
    ];
    let orders = [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]];
    let requests = |orders: &[[u32; 3]]| -> Vec<Request> {
        let with_order =
            |order: &[u32; 3]| ops.clone().map(|op| Request { order: order.into(), op, waits: false });
        orders.iter().flat_map(with_order).collect()
    };
    for leads in [[0, 0, 0], [20, 10, 0]] {
        let mut start = Run::new(1, Deletes::Win, &leads);
        start.take(&requests(&orders)[0]).unwrap();
        start.learn().unwrap();
        let after = |run: &Run, request: &Request| {
            let mut run = Run {
                cluster: run.cluster.clone(),
                document: run.document.clone(),
                situations: Situations::new(),
                ..*run
            };
            run.take(request).map(|()| run)
        };
        for first in requests(&orders[..1]) {
            let one = after(&start, &first).unwrap();
            for second in requests(&orders) {
                let two = after(&one, &second).unwrap();
                for third in requests(&orders) {
                    after(&two, &third)
                        .unwrap_or_else(|error| panic!("{error}: {leads:?} {first:?} {second:?}"));
                }
            }
        }
    }
}

#[test]
fn drawn_writes_act_like_a_single_store() {
    let body = || {
        prop::sample::select(vec![
            json!({}),
            json!({"a": 0, "n": 5, "s": [1], "m": 0}),
            json!({"o": {"z": 0}, "n": 7}),
        ])
    };
    let op = prop_oneof![
        6 => body().prop_map(Op::Put),
        1 => body().prop_map(Op::Bulk),
        1 => body().prop_map(Op::Add),
        2 => body().prop_map(Op::PutIfMatch),
        24 => prop::sample::select(patches()).prop_map(Op::Patch),
        3 => Just(Op::Delete),
        2 => Just(Op::CreateCollection),
        1 => Just(Op::DeleteCollection),
    ];
    let request = (Just(Vec::from_iter(0..5)).prop_shuffle(), op, prop::bool::weighted(0.1));
    let requests =
        prop::collection::vec(request.prop_map(|(order, op, waits)| Request { order, op, waits }), 1..25);
    let leads = prop::collection::vec(prop::sample::select(vec![0, 0, 5, 20]), 2..=5);
    let deletes = prop::sample::select(vec![Deletes::Win, Deletes::Win, Deletes::YieldToUpdates]);
    check_cases(
        500,
        (any::<u64>(), deletes, leads, requests),
        &[REPAIRED, REFUSED, AFTER_HEALING],
        |(seed, deletes, leads, requests)| {
            let mut run = Run::new(seed, deletes, &leads[..]);
            requests.iter().try_for_each(|request| run.take(request))?;
            Ok(run.situations)
        },
    );
}

#[test]
fn concurrent_additions_count_once_and_take_one_round_trip() {
    for (seed, leads) in (0..).zip([&[0, 0, 0][..], &[0, 20, 5], &[0, 5, 0, 20, 0]]) {
        let mut run = Run::new(seed, Deletes::Win, leads);
        let all = Vec::from_iter(0..run.nodes);
        run.take(&Request { order: all.clone(), op: Op::Put(json!({"n": 0})), waits: false }).unwrap();
        run.learn().unwrap();
        let add = run.with_majority(command(&Op::Patch(json!({"n": {"$add": 1}})), Deletes::Win, None));
        for _ in 0..20 {
            let began = run.cluster.now();
            let ids: Vec<_> = [0, 0, 1, 2, 2].map(|node| run.cluster.send(node, add.clone())).into();
            assert!(ids.into_iter().all(|id| matches!(run.cluster.await_reply(id), Reply::Written { .. })));
            assert!(run.cluster.now().since(began).as_nanos() <= 1_000 * ROUND_TRIP);
        }
        assert_eq!(Run::read(&mut run.cluster, &all), (true, Some(json!({"n": 100}))));
    }
}

#[test]
fn a_patch_brings_nothing_back_from_a_deleted_collection() {
    let mut run = Run::new(1, Deletes::YieldToUpdates, &[0, 0, 0]);
    let add = Op::Patch(json!({"n": {"$add": 1}}));
    for (first, op) in
        [(2, Op::Put(json!({"n": 100}))), (0, Op::DeleteCollection), (0, Op::CreateCollection), (2, add)]
    {
        run.take(&Request { order: vec![first, 1, 2 - first], op, waits: false }).unwrap();
    }
    assert_eq!(run.document, None);
}
