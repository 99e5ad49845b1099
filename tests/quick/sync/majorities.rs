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
    DeleteMatching(Value),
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
    /// Whether writes follow the default rule, instead of naming their copies. Their refusals are then exactly those of the model.
    is_default: bool,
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

fn without_id(document: &Json) -> Value {
    let mut body = document.value();
    body.as_object_mut().unwrap().remove("_id");
    body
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
        Op::DeleteMatching(body) => Command::DeleteMatching { collection, document: text(body) },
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
            is_default: false,
            has_collection: true,
            document: None,
            may_have_leftover: false,
            situations: Situations::new(),
        }
    }

    fn with_majority(&self, command: Command) -> Command {
        match self.is_default {
            true => Command::Majority(command.into()),
            false => Command::WriteCopies { command: command.into(), copies: self.nodes / 2 + 1 },
        }
    }

    /// Whether a single store would refuse the write. `shown` is the document whose version a conditional write names.
    fn must_refuse(&self, op: &Op, shown: Option<Json>) -> bool {
        match op {
            Op::CreateCollection => self.has_collection,
            _ if !self.has_collection => true,
            Op::Add(_) => self.document.is_some(),
            Op::Patch(_) | Op::Delete => self.document.is_none(),
            Op::PutIfMatch(_) => self.document.is_none() || shown.as_ref().map(without_id) != self.document,
            Op::Put(_) | Op::Bulk(_) | Op::DeleteMatching(_) | Op::DeleteCollection => false,
        }
    }

    fn take(&mut self, Request { order, op, waits }: &Request) -> TestCaseResult {
        let majority: Vec<u32> = order
            .iter()
            .copied()
            .filter(|node| *node < self.nodes)
            .take(self.nodes as usize / 2 + 1)
            .collect();
        let shown = self.cluster.store(majority[0]).get("notes", ID).ok();
        let expected = Version(shown.as_ref().map_or([0; 32], |shown| shown.state.tag()));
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
            Reply::FewerCopies { .. } | Reply::Unconfirmed(_) => {
                prop_assert!(*waits || needs_session, "{op:?} at {majority:?} has failed without a fault");
                self.may_have_leftover |= !self.has_collection;
                return self.learn();
            }
            _ if self.is_default && self.must_refuse(op, shown.map(|shown| shown.body())) => {
                return Err(TestCaseError::fail(format!("{op:?} at {majority:?} is not refused")));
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
                Op::DeleteMatching(body) => drop(self.document.take_if(|document| document == body)),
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
                let body = without_id(&view.document.unwrap());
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
    check_drawn_writes(false, &[REPAIRED, REFUSED, AFTER_HEALING]);
}

#[test]
fn drawn_default_writes_are_also_refused_like_those_of_a_single_store() {
    check_drawn_writes(true, &[REPAIRED, REFUSED, AFTER_HEALING]);
}

fn check_drawn_writes(is_default: bool, situations: &[&'static str]) {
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
        // With named copies, it finds only the coordinator's documents.
        3 => body().prop_map(move |body| if is_default { Op::DeleteMatching(body) } else { Op::Put(body) }),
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
        situations,
        |(seed, deletes, leads, requests)| {
            let mut run = Run { is_default, ..Run::new(seed, deletes, &leads[..]) };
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

#[test]
fn without_a_majority_a_default_write_waits_a_second_once_and_is_taken() {
    let put = |n: u32| Op::Put(json!({"a": n}));
    for first in [put(1), Op::Patch(json!({"a": 1}))] {
        let mut run = Run { is_default: true, ..Run::new(1, Deletes::Win, &[0, 0, 0]) };
        run.take(&Request { order: vec![0, 1, 2], op: put(0), waits: false }).unwrap();
        let ask = |run: &mut Run, op: &Op| {
            let began = run.cluster.now();
            let reply = run.cluster.ask(0, run.with_majority(command(op, Deletes::Win, None)));
            (matches!(reply, Reply::Written { .. }), reply, run.cluster.now().since(began))
        };
        let (_, reply, waited) = ask(&mut run, &first);
        assert!(matches!(reply, Reply::Unconfirmed(reply) if matches!(*reply, Reply::Written { .. })));
        assert!((ms(700)..ms(1_010)).contains(&waited), "{waited:?}");
        assert_eq!(without_id(&run.cluster.store(0).get("notes", ID).unwrap().body()), json!({"a": 1}));

        // The replica now knows that the others are silent.
        let (_, reply, waited) = ask(&mut run, &put(2));
        assert!(matches!(reply, Reply::Unconfirmed(_)) && waited < ms(10), "{reply:?} after {waited:?}");

        run.cluster.connect(0, 2);
        run.cluster.run_for(ms(100));
        assert!(ask(&mut run, &put(3)).0);

        // A lost connection saves even the first wait.
        run.cluster.isolate(0);
        let (_, reply, waited) = ask(&mut run, &put(4));
        assert!(matches!(reply, Reply::Unconfirmed(_)) && waited < ms(10), "{reply:?} after {waited:?}");
        run.learn().unwrap();
        assert_eq!(run.document, Some(json!({"a": 4})));
    }
}

/// Node 1 brings a match that node 0 lacks. Only node 2 knows that the document has changed since.
#[test]
fn a_deletion_by_content_checks_the_matches_that_members_bring() {
    let mut run = Run { is_default: true, ..Run::new(1, Deletes::Win, &[0; 5]) };
    let old = json!({"a": 0});
    for (order, op) in [
        ([1, 3, 4, 0, 2], Op::Put(old.clone())),
        ([2, 3, 4, 0, 1], Op::Patch(json!({"a": 1}))),
        ([0, 1, 2, 3, 4], Op::DeleteMatching(old)),
    ] {
        run.take(&Request { order: order.into(), op, waits: false }).unwrap();
    }
    assert_eq!(run.document, Some(json!({"a": 1})));
}

#[test]
fn of_concurrent_numbers_for_a_counter_one_stays() {
    for (seed, leads) in (0..30).zip([[0, 0, 0], [0, 20, 5], [5, 0, 20]].into_iter().cycle()) {
        let mut run = Run { is_default: true, ..Run::new(seed, Deletes::Win, &leads) };
        run.take(&Request { order: vec![0, 1, 2], op: Op::Put(json!({"n": 100})), waits: false }).unwrap();
        run.learn().unwrap();
        let numbers = [40, 50, 70];
        let patches =
            numbers.map(|n| run.with_majority(command(&Op::Patch(json!({"n": n})), Deletes::Win, None)));
        let ids: Vec<_> = (0..).zip(patches).map(|(node, patch)| run.cluster.send(node, patch)).collect();
        ids.into_iter().for_each(|id| drop(run.cluster.await_reply(id)));
        run.learn().unwrap();
        assert!(
            numbers.map(|n| Some(json!({"n": n}))).contains(&run.document),
            "seed {seed}: {:?}",
            run.document
        );
    }
}
