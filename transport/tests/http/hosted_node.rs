//! Three nodes on hosts elect a leader, and their HTTP APIs tell the truth about it.

use std::collections::BTreeMap;
use std::sync::Arc;

use seedbed_contract::{Duration, Members, NodeId, Subject};
use seedbed_core_elections::raft::{Parameters, Raft};
use seedbed_transport::Limits;
use seedbed_transport::host::{self, Handle, Setup};
use seedbed_transport::http::events::{Event, EventLog, Kind, Observer};
use seedbed_transport::http::{About, HostedNode, HttpServer, Lanes, Settings, Token, typed_api};
use seedbed_transport::link::Config;
use seedbed_transport::link::fault_injection::{Cuts, FaultyLink};
use seedbed_transport::link::memory::Net;
use seedbed_transport::store::memory::Memory;
use serde_json::Value;

use crate::fixture::{self, TOKEN, authorized, within};

const NODES: u32 = 3;
/// No node campaigns unless the test says so: on a busy machine, the leader could otherwise change between two requests.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(600);
/// Between two looks at the nodes.
const LOOK: std::time::Duration = std::time::Duration::from_millis(5);

struct TestNode {
    server: HttpServer,
    handle: Handle<Raft>,
    log: EventLog,
}

fn members() -> Members {
    Members { epoch: 1, voters: (0..NODES).map(NodeId).collect(), others: [].into() }
}

async fn start(node: NodeId, net: &Net) -> TestNode {
    let log = EventLog::new();
    let (observer, observed) = Observer::new(log.clone());
    let (lanes, cuts) = (Lanes::default(), Cuts::default());
    let opened = Memory::new().open();
    let config = Config {
        me: node,
        life: opened.life,
        cluster: "trio".into(),
        protocol: "raft".into(),
        version: 1,
        oldest: 1,
        limits: Limits::default(),
        bulk_runtime: None,
    };
    let peers = (0..NODES).map(NodeId).filter(|peer| *peer != node);
    let link = net.join(config, peers, Arc::new(lanes.clone()));
    let counters = Some(link.counters());
    let link = FaultyLink::with_cuts(link, cuts.clone());
    let parameters = Parameters {
        timeout_min: ELECTION_TIMEOUT,
        timeout_max: ELECTION_TIMEOUT + ELECTION_TIMEOUT,
        ..Parameters::default()
    };
    let config = Arc::new(Raft::config(&parameters, NODES).unwrap());
    let setup = Setup { members: Some(members()), ..Setup::<Raft>::new(node, config) };
    let handle = host::start(setup, link, opened, observer);
    let hosted = HostedNode {
        about: About { node, name: "anna".into(), cluster: "trio".into(), protocol: "raft".into() },
        life: handle.life().clone(),
        api: typed_api(handle.clone(), None),
        observed,
        events: log.clone(),
        lanes,
        counters,
        cuts: Some(cuts),
        keys: None,
        data: None,
        peers: None,
    };
    let settings = Settings::new("127.0.0.1:0".parse().unwrap()).with_token(Token::new(TOKEN).unwrap());
    TestNode { server: HttpServer::start(settings, Arc::new(hosted)).await.unwrap(), handle, log }
}

impl TestNode {
    async fn get(&self, path: &str) -> fixture::Answer {
        let request =
            format!("GET {path} HTTP/1.1\r\nHost: localhost\r\n{}Connection: close\r\n\r\n", authorized());
        fixture::send(self.server.address(), request).await
    }

    async fn post(&self, path: &str, body: &str) -> fixture::Answer {
        fixture::send(self.server.address(), fixture::posted(path, &fixture::authorized(), body)).await
    }

    async fn status(&self) -> Value {
        self.get("/api/v1/status").await.json()
    }

    async fn campaign(&self) {
        assert_eq!(self.post("/api/v1/commands", "\"Campaign\"").await.status, 200);
    }

    /// Waits for an event.
    async fn until(&self, is_it: impl Fn(&Event) -> bool) {
        let mut newest = self.log.newest();
        within(async {
            while !self.log.last(usize::MAX).iter().any(&is_it) {
                newest.changed().await.unwrap();
            }
        })
        .await;
    }
}

fn is_notice(event: &Event, name: &str) -> bool {
    event.details.kind == Kind::Notice && event.details.what.get(name).is_some()
}

/// Waits until every node follows the same leader; who that is.
async fn leader(nodes: &[TestNode]) -> usize {
    within(async {
        loop {
            let mut leaders = BTreeMap::<String, usize>::new();
            for node in nodes {
                let status = node.status().await;
                *leaders.entry(status["facts"]["leader"].as_str().unwrap().to_owned()).or_default() += 1;
            }
            if let Some((leader, _)) = leaders.iter().find(|(_, followers)| **followers == nodes.len())
                && let Some(leader) = leader.strip_prefix('n').and_then(|number| number.parse().ok())
            {
                return leader;
            }
            tokio::time::sleep(LOOK).await;
        }
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_api_tells_who_leads_and_lets_links_be_cut() {
    let net = Net::default();
    let mut nodes = Vec::new();
    for node in 0..NODES {
        nodes.push(start(NodeId(node), &net).await);
    }
    for (number, node) in (0..).zip(&nodes) {
        for peer in (0..NODES).filter(|peer| *peer != number) {
            let link_up = serde_json::json!({ "peer": peer, "up": true });
            node.until(|event| event.details.what == link_up).await;
        }
    }
    nodes[0].campaign().await;
    let first = leader(&nodes).await;
    let status = nodes[first].status().await;
    assert_eq!(
        (&status["role"], &status["up"], &status["cluster"]),
        (&"leader".into(), &true.into(), &"trio".into())
    );
    assert_eq!(status["members"]["voters"].as_array().unwrap().len(), NODES as usize);
    assert_eq!(status["links"].as_array().unwrap().len(), NODES as usize - 1);
    assert!(status["links"].as_array().unwrap().iter().all(|link| link["up"] == true), "{status}");
    assert_eq!(status["links"][0]["lanes"]["control"]["up"], true);

    let reply = nodes[first].post("/api/v1/commands", "\"WhoLeads\"").await;
    assert_eq!(reply.json(), serde_json::json!({ "Leader": first }));
    let refused = nodes[first].post("/api/v1/commands", "\"WhoLeds\"").await;
    assert!(refused.detail().contains("expected `WhoLeads` or `Campaign`"), "{refused:?}");
    let metrics = nodes[first].get("/metrics").await.body;
    for line in
        ["seedbed_up 1", "seedbed_host_total{what=\"commands\"} 2", "seedbed_link_total{what=\"connected\"}"]
    {
        assert!(metrics.contains(line), "{line}\n{metrics}");
    }

    // Cut off from both others, it does not hear that they elect another.
    let cut: Vec<String> = (0..NODES as usize)
        .filter(|peer| *peer != first)
        .map(|peer| format!("{{ \"peer\": {peer} }}"))
        .collect();
    let cuts = nodes[first].post("/api/v1/faults", &format!("{{ \"cut\": [{}] }}", cut.join(", "))).await;
    assert_eq!(cuts.json()["cuts"].as_array().unwrap().len(), 2);
    assert_eq!(nodes[first].post("/api/v1/faults", r#"{ "cut": [{ "peer": 99 }] }"#).await.status, 400);
    let others: Vec<&TestNode> =
        nodes.iter().enumerate().filter(|(at, _)| *at != first).map(|(_, node)| node).collect();
    others[0].campaign().await;
    others[0].until(|event| is_notice(event, "Leading")).await;
    assert_eq!(nodes[first].status().await["role"], "leader");
    let healed = nodes[first].post("/api/v1/faults", r#"{ "heal_all": true }"#).await;
    assert_eq!(healed.json(), serde_json::json!({ "cuts": [] }));
    leader(&nodes).await;
    check(&nodes);

    let node = nodes.remove(first);
    node.handle.stop().await;
    assert_eq!(node.get("/readyz").await.status, 503);
    assert_eq!(node.post("/api/v1/commands", "\"WhoLeads\"").await.status, 503);
    assert_eq!(node.log.last(1)[0].details.kind, Kind::Stop);
    node.server.close().await;
}

/// What anyone can check who has the logs: no term has two leaders, and nobody votes twice in one.
fn check(nodes: &[TestNode]) {
    let (mut leaders, mut votes) = (BTreeMap::new(), BTreeMap::new());
    for event in nodes.iter().flat_map(|node| node.log.last(usize::MAX)) {
        let (node, what) = (event.details.node, &event.details.what);
        match event.details.kind {
            Kind::Notice => {
                if let Some(term) = what["Leading"]["term"].as_u64() {
                    assert_eq!(*leaders.entry(term).or_insert(node), node, "two leaders in term {term}");
                }
            }
            Kind::Record if !what["voted_for"].is_null() => {
                let voted =
                    votes.entry((node, what["term"].as_u64())).or_insert_with(|| what["voted_for"].clone());
                assert_eq!(*voted, what["voted_for"], "{node} votes twice in {}", what["term"]);
            }
            _ => {}
        }
    }
    assert!(leaders.len() >= 2 && votes.len() >= 3, "{leaders:?} {votes:?}");
}
