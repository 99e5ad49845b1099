//! The replicas of a machine are upgraded node by node, while a client writes.

use std::marker::PhantomData;
use std::sync::Arc;
use std::thread;

use seedbed::contract::{Machine, Moment, Never, Page};
use seedbed_core_log::{MachineSubject, Parameters};
use serde::Serialize;
use serde_json::{Value, json};

use crate::fixture::{Fixture, agent, within};
use crate::upgrades::{Words, fact, first_version, upgrade};

/// With many checkpoints, so that replicas of both versions compare their states.
const FILE: &str = "name = 'numbers'\nprotocol = 'sum'\nnodes = 3\nparams.checkpoint = '1KiB'\n";

/// The same beside another service.
const CLOUD: &str =
    "name = 'numbers'\nnodes = 3\nservice.sum.protocol = 'sum'\nservice.numbers.protocol = 'numbers'\n";

/// Adds numbers up.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Sum<W>(u64, PhantomData<W>);

impl<W: Words> Machine for Sum<W> {
    const VERSION: u16 = W::VERSION;
    const OLDEST: u16 = 1;
    type Rules = ();
    type Entry = W;
    type Answer = u64;
    type Query = ();
    type Output = Never;

    fn new(_: &Arc<()>) -> Self {
        Self(0, PhantomData)
    }

    fn entry_version(entry: &W) -> u16 {
        if W::say(entry.clone().numbers(), 1).first() == Some(entry) { 1 } else { 2 }
    }

    fn apply(&mut self, _: Moment, entry: &W, _: &mut Vec<Never>) -> u64 {
        self.0 += entry.clone().numbers().iter().sum::<u64>();
        self.0
    }

    fn query(&self, (): &(), _: bool) -> Option<u64> {
        Some(self.0)
    }

    fn page(&mut self, _: &[u8]) -> Page {
        Page { bytes: self.0.to_le_bytes().to_vec().into(), next: None }
    }

    fn load(&mut self, page: &[u8]) -> bool {
        page.try_into().map(|bytes| self.0 = u64::from_le_bytes(bytes)).is_ok()
    }
}

impl<W: Words> MachineSubject for Sum<W> {
    type Settings = Parameters;
    type Load = ();
    const ABOUT: &'static str = "a replicated sum";

    fn rules(parameters: &Parameters) -> (&Parameters, ()) {
        (parameters, ())
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        vec![("sum", self.0.to_string())]
    }
}

/// Asks the nodes in turn.
struct Client {
    apis: Vec<String>,
    query: &'static str,
    token: String,
}

impl Client {
    fn of(fixture: &Fixture, query: &'static str) -> Self {
        Self {
            query,
            apis: (0..3).filter_map(|node| fixture.api(node)).collect(),
            token: format!("Bearer {}", fixture.token()),
        }
    }

    fn change(&self, node: usize, entry: &Value, key: u64) -> Option<Value> {
        let request = agent().post(format!("http://{}/api/v1/commands{}", self.apis[node % 3], self.query));
        let request = request.header("Authorization", &self.token).header("Content-Type", "application/json");
        let mut answer =
            request.send(json!({ "Change": { "entry": entry, "key": key } }).to_string()).ok()?;
        serde_json::from_str(&answer.body_mut().read_to_string().ok()?).ok()
    }

    /// Whether a change is refused as too new, and not made. Other answers, as during an election, decide nothing.
    fn is_too_new(&self, entry: &Value, key: u64) -> bool {
        within("a decision on a change", || {
            let answer = self.change(0, entry, key)?;
            let is_too_new = answer["Refused"] == "TooNew";
            (is_too_new || answer.get("Done").is_some()).then_some(is_too_new)
        })
    }

    /// Repeats a change until it is made, and returns the sum.
    fn add(&self, entry: &Value, key: u64) -> u64 {
        let mut nodes = key as usize..;
        within("a change", || self.change(nodes.next()?, entry, key)?["Done"]["answer"].as_u64())
    }
}

#[test]
fn a_log_is_upgraded_node_by_node_under_load() {
    let (mut fixture, mut children) = first_version("sum", FILE);
    let (client, one, many) = (Client::of(&fixture, ""), json!({ "One": 1 }), json!({ "Many": [10, 20] }));
    assert_eq!(client.add(&one, 1), 1);
    for node in 0..3 {
        let sums = (2 + 100 * u64::from(node)..).take(100);
        thread::scope(|scope| {
            scope.spawn(|| sums.for_each(|sum| assert_eq!(client.add(&one, sum), sum)));
            upgrade(&mut fixture, &mut children, node);
        });
        fixture.leader(&[0, 1, 2], |_, _| true);
        if node < 2 {
            assert!(client.is_too_new(&many, 1000));
        }
    }
    assert_eq!(client.add(&many, 1000), 331);
    within("equal replicas", || (0..3).all(|node| fact(&fixture, node, "sum") == Some(331)).then_some(()));
}

#[test]
fn each_service_of_a_cloud_agrees_on_its_own_version() {
    let (mut fixture, mut children) = first_version("cloud", CLOUD);
    let (client, many) = (Client::of(&fixture, "?service=sum"), json!({ "Many": [10, 20] }));
    for node in 0..3 {
        within("all nodes", || (0..3).all(|node| fixture.text(node, "/readyz").is_some()).then_some(()));
        client.add(&json!({ "One": 1 }), u64::from(node) + 1);
        if node > 0 {
            assert!(client.is_too_new(&many, 9));
        }
        upgrade(&mut fixture, &mut children, node);
    }
    assert_eq!(client.add(&many, 9), 33);
    within("the version on disk", || {
        fixture.read("numbers/n0/data/services/sum/format").ends_with("sum 2\n").then_some(())
    });
}

#[test]
fn a_panic_ends_one_service_and_no_other() {
    let (fixture, _) = first_version("panic", CLOUD);
    let client = Client::of(&fixture, "?service=sum");
    for (node, api) in (0..).zip(&client.apis) {
        within("the node", || fixture.status(node));
        let ask = [
            "ask",
            "--api",
            api,
            "--token-file",
            "numbers/token",
            "--service",
            "numbers",
            &u64::MAX.to_string(),
        ];
        assert_eq!(fixture.seedbed(ask).code, Some(1));
        within("the service to be down", || {
            fixture.status(node).filter(|it| it["facts"]["numbers"] == "down")
        });
    }
    assert_eq!(client.add(&json!({ "One": 5 }), 1), 5);
    within("the log to tell", || fixture.read("numbers/n0/log").find("numbers: the service is down"));
}

#[test]
fn users_files_shares_functions_and_the_cache_outlast_an_upgrade_node_by_node() {
    use crate::cloud::{Client, fetch};
    const ADMIN: &str = "numbers/token";
    let file = format!(
        "{CLOUD}[service.access]\n[service.files]\n[service.services]\n[service.cache]\norigin = 'files:site'\nlisten = '127.0.0.1:0'"
    );
    let (mut fixture, mut children) = first_version("all", &file);
    let ready = |fixture: &Fixture| {
        within("all nodes", || (0..3).try_for_each(|node| fixture.text(node, "/readyz").map(drop)))
    };
    ready(&fixture);
    let (admin, text) = (Client::of(&fixture, 0, ADMIN), "text".repeat(400_000));
    fixture.write("index.html", &text);
    let view = format!(
        "view {}",
        admin
            .user("app", "files:write services:write cache:write")
            .done("share index.html --as site/index.html --with app --views 3")
    );
    crate::services::add_echo(&fixture, &admin);
    for node in 0..3 {
        upgrade(&mut fixture, &mut children, node);
        ready(&fixture);
        let (app, edges) = (Client::of(&fixture, node, "app"), crate::cache::edges(&fixture, ADMIN));
        within("the key", || (app.status("GET /api/v1/whoami") == 200).then_some(()));
        app.done("cache purge /");
        assert!(app.done(&view) == text && fetch(&edges[node as usize], "GET /", &[]).1 == text);
        assert_eq!(app.send("POST /api/v1/services/echo", "7"), (200, json!(7)));
    }
    assert!(Client::of(&fixture, 0, "app").run(&view).err.contains("no views left"));
}
