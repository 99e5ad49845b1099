//! The parts of the workloads. `examples/maelstrom` tests them as a whole, with right and wrong nodes.

use std::collections::BTreeSet;

use seedbed_contract::settings::Problems;
use seedbed_contract::{CommandId, Dice, Duration, Findings, Keys, Life, NodeId, Time};
use seedbed_sim::fault::{Kind, Selector};
use serde_json::{Value, json};

use super::maelstrom_run::{MaelstromRun, Outgoing};
use super::services::Services;
use super::{Purpose, RequestId, json, topology};
use crate::common::description::Nature;
use crate::format::Document;
use crate::plan::RequestNodes;
use crate::plan::maelstrom::{MaelstromPlan, nemesis};
use crate::scenario::{Scenario, Topology};
use crate::workload::agenda::FIRST_ID;

#[test]
fn an_id_comes_back_from_its_client_and_its_number() {
    for id in [
        RequestId::new(3, 1).command(),
        RequestId::new(RequestId::FINAL_CLIENT + 999, 70_000).command(),
        CommandId(FIRST_ID + 9),
    ] {
        let RequestId { client, number, .. } = RequestId::of(id);
        assert_eq!(RequestId::of_client(client, number.into()).map(RequestId::command), Some(id));
    }
    assert_eq!(RequestId::of(RequestId::new(0, 5).command()).purpose, Purpose::Service);
    assert_eq!((RequestId::of_client(0, 1), RequestId::of_client(3, 1 << 24)), (None, None));
}

#[test]
fn a_variant_of_rust_is_a_body() {
    for (written, body) in [
        (
            json!({ "ListCommittedOffsetsOk": { "offsets": {} } }),
            json!({ "type": "list_committed_offsets_ok", "offsets": {} }),
        ),
        (json!("AddOk"), json!({ "type": "add_ok" })),
        (json!({ "value": 1 }), json!({ "value": 1 })),
        (json!({ "$class": "ReadOk", "value": 1 }), json!({ "type": "read_ok", "value": 1 })),
        (json!(null), json!({})),
    ] {
        assert_eq!(Value::from(json::body(written)), body);
    }
}

/// Maelstrom's `doc/03-broadcast/02-performance.md` counts 24 messages for a broadcast on a line or a tree of 25 nodes.
#[test]
fn topologies_have_their_links() {
    let links = |kind| {
        let request = topology::request(kind, &RequestNodes::all(25));
        request["topology"]
            .as_object()
            .unwrap()
            .values()
            .map(|it| it.as_array().unwrap().len())
            .sum::<usize>()
            / 2
    };
    assert_eq!(
        [Topology::Line, Topology::Tree4, Topology::Grid, Topology::Total].map(links),
        [24, 24, 40, 300]
    );
    assert_eq!(
        topology::request(Topology::Grid, &RequestNodes::all(5))["topology"]["n1"],
        json!(["n0", "n2", "n4"])
    );
    assert_eq!(
        topology::request(Topology::Tree3, &RequestNodes::all(9))["topology"]["n1"],
        json!(["n0", "n4", "n5", "n6"])
    );
}

#[test]
fn in_a_ring_each_node_reaches_a_majority_and_not_all() {
    for nodes in 4..30 {
        let mut reached = vec![nodes; nodes];
        for cut in nemesis::ring_of_majorities(&Vec::from_iter(0..nodes as u32)) {
            let Kind::Links(Selector::Index(node), Selector::Union(far), true, _) = cut else {
                panic!("{cut:?}")
            };
            for other in far {
                let Selector::Index(other) = other else { panic!("{other:?}") };
                [node, other].iter().for_each(|end| reached[*end as usize] -= 1);
            }
        }
        assert!(reached.iter().all(|count| nodes / 2 < *count && *count < nodes), "{reached:?}");
    }
}

struct Asker {
    services: Services,
    keys: Keys,
    asked: u64,
}

impl Asker {
    fn new(seed: u64) -> Self {
        Self { services: Services::default(), keys: Keys::from_seed(seed), asked: 0 }
    }

    fn ask(&mut self, node: u32, service: &str, mut request: Value) -> Value {
        self.asked += 1;
        request["service"] = service.into();
        self.services.answer(
            NodeId(node),
            &request,
            &mut Dice::new(&self.keys, NodeId(0), Life(0), self.asked),
        )
    }

    fn read(&mut self, node: u32, service: &str) -> Option<u64> {
        self.ask(node, service, json!({ "type": "read", "key": "k" }))["value"].as_u64()
    }

    fn write(&mut self, node: u32, service: &str, value: u64) {
        assert_eq!(
            self.ask(node, service, json!({ "type": "write", "key": "k", "value": value }))["type"],
            "write_ok"
        );
    }
}

#[test]
fn the_linearizable_services_answer_with_the_codes_of_maelstrom() {
    let mut asker = Asker::new(0);
    let mut swap = |from, creates| {
        let request = json!({ "type": "cas", "key": [1], "from": from, "to": 2, "create_if_not_exists": creates, "msg_id": 7 });
        let reply = asker.ask(0, "lin-kv", request);
        assert_eq!(reply["in_reply_to"], 7);
        reply["code"].as_i64()
    };
    assert_eq!(
        [swap(1, false), swap(1, true), swap(1, true), swap(2, false)],
        [Some(20), None, Some(22), None]
    );
    assert_eq!([0, 1].map(|node| asker.ask(node, "lin-tso", json!({ "type": "ts" }))["ts"].clone()), [0, 1]);
    assert_eq!(asker.ask(0, "lin-kv", json!({ "type": "delete" }))["code"], 10);
}

#[test]
fn the_sequential_store_may_be_behind_by_31_states_and_never_goes_back() {
    let mut first_reads = BTreeSet::new();
    for seed in 0..500 {
        let mut asker = Asker::new(seed);
        (1..=100).for_each(|value| asker.write(0, "seq-kv", value));
        assert_eq!(asker.read(0, "seq-kv"), Some(100), "a writer sees its own write");
        let reads: Vec<_> = (0..10).map(|_| asker.read(1, "seq-kv").unwrap()).collect();
        assert!(reads.is_sorted(), "seed {seed}: {reads:?}");
        first_reads.insert(reads[0]);
    }
    assert_eq!(first_reads, (69..=100).collect());
}

#[test]
fn the_replicas_of_the_last_write_differ_and_then_agree() {
    let mut has_differed = false;
    for seed in 0..20 {
        let mut asker = Asker::new(seed);
        (1..=4).for_each(|value| asker.write(0, "lww-kv", value));
        let reads: Vec<_> = (0..100).map(|_| asker.read(0, "lww-kv")).collect();
        has_differed |= reads[0] != reads[99];
        assert!(
            reads[60..].iter().all(|read| read.is_some() && *read == reads[99]),
            "seed {seed}: {reads:?}"
        );
    }
    assert!(has_differed);
}

/// Five nodes, of which n1, n3 and n4 take requests.
fn plan_for_some_nodes() -> MaelstromPlan {
    let text = r#"
        protocol = "any"
        cluster.nodes = 5
        run = { duration = "10s", heal = "20s" }
        maelstrom = { workload = "broadcast", topology = "line", clients_per_node = 2, rate = 20 }
    "#;
    let document = Document::parse("test.toml", text).unwrap_or_else(|report| panic!("{report}"));
    let scenario: Scenario = document.read().unwrap_or_else(|report| panic!("{report}"));
    let request_nodes = RequestNodes::new([4, 1, 3].map(NodeId).into());
    let no_files = |path: &str| Err::<String, String>(format!("{path} does not exist"));
    MaelstromPlan::of(&scenario, request_nodes, &no_files, &mut Problems::default()).unwrap()
}

/// The commands with this purpose in a run of that plan. All nodes are programs, and only the `initialised` answer `init`.
fn sent_to_some_nodes(purpose: Purpose, initialised: &[u32]) -> Vec<Outgoing> {
    let keys = Keys::from_seed(1);
    let mut run = MaelstromRun::new(&plan_for_some_nodes(), &keys, Nature::Processes);
    (0..5).for_each(|node| run.up(NodeId(node), Time::ZERO));
    initialised.iter().for_each(|node| run.opening.initialised(NodeId(*node)));
    let mut findings = Findings::default();
    let mut sent = Vec::new();
    let mut run_until = |run: &mut MaelstromRun, end: Time| {
        while run.next() < end {
            let now = run.next();
            if let Some(request) = run.act(now, &keys, &mut findings) {
                // This frees its client for the next request.
                run.refused(request.id.command(), now, &mut findings);
                sent.push(request);
            }
        }
    };
    let healing = Time::ZERO + Duration::from_secs(10);
    run_until(&mut run, healing);
    run.stop_clients(healing);
    run_until(&mut run, Time::MAX);
    sent.retain(|request| request.id.purpose == purpose);
    sent
}

#[test]
fn clients_are_spread_over_the_nodes_that_take_requests() {
    let requests = sent_to_some_nodes(Purpose::Request, &[1, 3, 4]);
    let client_and_node = |request: &Outgoing| (request.id.client - RequestId::FIRST_CLIENT, request.node.0);
    let pairs: BTreeSet<_> = requests.iter().map(client_and_node).collect();
    assert_eq!(pairs, BTreeSet::from([(0, 1), (1, 3), (2, 4), (3, 1), (4, 3), (5, 4)]));
}

#[test]
fn clients_wait_for_the_init_of_each_node_that_takes_requests() {
    assert!(sent_to_some_nodes(Purpose::Request, &[0, 1, 2, 3]).is_empty());
}

#[test]
fn only_nodes_that_take_requests_get_a_topology_and_a_final_read() {
    for purpose in [Purpose::Setup, Purpose::FinalRead] {
        let nodes: Vec<u32> =
            sent_to_some_nodes(purpose, &[1, 3, 4]).iter().map(|request| request.node.0).collect();
        assert_eq!(nodes, [1, 3, 4], "{purpose:?}");
    }
}

#[test]
fn a_topology_connects_the_nodes_that_take_requests() {
    let requests = sent_to_some_nodes(Purpose::Setup, &[1, 3, 4]);
    assert_eq!(requests[0].body["topology"], json!({ "n1": ["n3"], "n3": ["n1", "n4"], "n4": ["n3"] }));
}
