//! `status`, `events` and `ask` against the HTTP API of a node.

use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::process::{Child, ChildStdout, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use seedbed::contract::{Life, NodeId};
use seedbed_transport::http::events::{EventDetails, EventLog, Kind};
use seedbed_transport::http::{
    BoxFuture, Figure, HttpServer, LinkStatus, Node, NodeError, Settings, Status, Token,
};
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use crate::fixture::{CommandOutput, Fixture, closed_address};

const TOKEN: &str = "sesame-sesame-sesame";

/// A node that does what the test says.
#[derive(Debug)]
struct Puppet {
    node: NodeId,
    log: EventLog,
    up: AtomicBool,
}

impl Node for Puppet {
    fn status(&self) -> Status {
        Status {
            node: self.node,
            name: "anna".into(),
            up: self.up.load(Ordering::Relaxed),
            life: Life(2),
            since: Some("2026-11-21T09:33:00.123Z".into()),
            role: "leader".into(),
            facts: [("leader".into(), "n0".into()), ("term".into(), "3".into())].into(),
            links: [(8, true), (9, false)]
                .map(|(peer, up)| LinkStatus { peer: NodeId(peer), up, ..LinkStatus::default() })
                .into(),
            events: self.log.last(10),
            ..Status::default()
        }
    }

    fn unready(&self) -> Option<String> {
        (!self.up.load(Ordering::Relaxed)).then(|| "down".into())
    }

    fn events(&self) -> &EventLog {
        &self.log
    }

    fn figures(&self) -> Vec<Figure> {
        Vec::new()
    }

    fn command(&self, command: Value) -> BoxFuture<'_, Result<Value, NodeError>> {
        Box::pin(async move {
            match command.as_str() {
                Some("Die") => Err(NodeError::Down),
                Some(word) => Ok(json!({ "Echo": word })),
                None => Err(NodeError::Unreadable("expected a word".into())),
            }
        })
    }
}

/// An HTTP server in this process.
struct Stand {
    puppet: Arc<Puppet>,
    server: Option<HttpServer>,
    address: SocketAddr,
    runtime: Runtime,
}

impl Stand {
    fn new(node: u32) -> Self {
        Self::with(node, EventLog::new(), "127.0.0.1:0")
    }

    fn with(node: u32, log: EventLog, listen: &str) -> Self {
        let runtime = Runtime::new().expect("threads");
        let puppet = Arc::new(Puppet { node: NodeId(node), log, up: true.into() });
        let mut settings = Settings::new(listen.parse().expect("an address"))
            .with_token(Token::new(TOKEN).expect("long enough"));
        // These tests are about what the commands print. Off loopback, reads still need the token.
        settings.has_open_reads = true;
        let server = runtime
            .block_on(HttpServer::start(settings, Arc::clone(&puppet) as Arc<dyn Node>))
            .expect("somewhere to listen");
        let address = SocketAddr::from(([127, 0, 0, 1], server.address().port()));
        Self { puppet, server: Some(server), address, runtime }
    }

    fn api(&self) -> String {
        format!("http://{}", self.address)
    }

    fn happens(&self, number: u64) {
        self.puppet.log.append(EventDetails {
            service: None,
            node: self.puppet.node,
            life: Life(2),
            step: number,
            wall: "2026-11-21T09:34:00.123456789Z".into(),
            steady_ns: number,
            kind: Kind::Notice,
            what: json!({ "Leading": { "term": number } }),
        });
    }

    /// Stops the server; its events, for the next one.
    fn close(mut self) -> EventLog {
        let server = self.server.take().expect("open so far");
        self.runtime.block_on(server.close());
        self.puppet.log.clone()
    }
}

fn refused(told: &CommandOutput, words: &[&str]) {
    assert_eq!((told.code, told.out.as_str()), (2, ""), "{}", told.err);
    assert!(told.err.starts_with("error: "), "{}", told.err);
    for word in words {
        assert!(told.err.contains(word), "{word} is not in {}", told.err);
    }
}

#[test]
fn status_shows_a_node_in_a_line_with_its_last_events() {
    let (fixture, stand) = (Fixture::new("status"), Stand::new(0));
    (1..=7).for_each(|number| stand.happens(number));
    let told = fixture.seedbed(["status", "--api", &stand.api()]);
    let line = |number| format!("  09:34:00.123 notice Leading term {number}\n");
    let table = "node     role    leader  term  life  up since              links  last event\n\
                 n0 anna  leader  n0      3     2     2026-11-21 09:33:00Z  1/2    09:34:00.123 notice Leading term 7\n";
    let events: String = (3..=7).map(line).collect();
    assert_eq!(
        (told.code, told.out),
        (0, format!("{table}The node is ready.\n\nlast events\n{events}")),
        "{}",
        told.err
    );
}

#[test]
fn status_of_several_nodes_is_that_of_the_worst() {
    let (fixture, first, second) = (Fixture::new("statuses"), Stand::new(0), Stand::new(1));
    let both = [first.api(), second.api()];
    let ask = |more: &[&str]| {
        let apis = both.iter().flat_map(|api| ["--api", api]);
        fixture.seedbed(["status"].into_iter().chain(apis).chain(more.iter().copied()))
    };
    assert_eq!(ask(&[]).code, 0);
    second.puppet.up.store(false, Ordering::Relaxed);
    let told = ask(&[]);
    assert_eq!((told.code, told.out.lines().count()), (1, 4), "{}", told.err);
    assert!(told.out.lines().nth(2).unwrap().starts_with("n1 anna  down"), "{}", told.out);

    second.close();
    let told = ask(&[]);
    assert_eq!(told.code, 2);
    assert!(told.out.contains("n0 anna") && told.out.contains("unreachable"), "{}", told.out);
    assert!(told.err.contains(&both[1]) && told.err.contains("check that the node runs"), "{}", told.err);

    let told = ask(&["--json"]);
    assert_eq!(told.code, 2);
    let lines: Vec<Value> = told.out.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!((&lines[0]["api"], &lines[0]["facts"]["term"]), (&json!(both[0]), &json!("3")));
    assert!(lines[1]["error"].as_str().unwrap().contains("cannot be reached"));
}

#[test]
fn another_server_is_told_from_a_node() {
    let fixture = Fixture::new("no-api");
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let stranger = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = stream.unwrap();
            let _ = std::io::Read::read(&mut stream, &mut [0; 4096]);
            let _ = std::io::Write::write_all(&mut stream, b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nhi");
        }
    });
    refused(
        &fixture.seedbed(["status", "--api", &stranger]),
        &["not the HTTP API of a node", "check the port"],
    );
    let (closed, _held) = closed_address();
    for command in ["status", "events"] {
        refused(
            &fixture.seedbed([command, "--api", &closed]),
            &[&format!("{closed} cannot be reached"), "[api]"],
        );
        refused(
            &fixture.seedbed([command, "--api", "https://127.0.0.1", "--ca-file", "none.pem"]),
            &["none.pem"],
        );
        refused(&fixture.seedbed([command, "--api", "http:///"]), &["http://HOST:PORT"]);
    }
}

#[test]
fn a_public_server_asks_for_the_token() {
    let (fixture, stand) = (Fixture::new("token"), Stand::with(0, EventLog::new(), "0.0.0.0:0"));
    let api = stand.api();
    for command in ["status", "events"] {
        refused(&fixture.seedbed([command, "--api", &api]), &["--token-file"]);
        fixture.write("wrong", "open-open-open-open");
        refused(&fixture.seedbed([command, "--api", &api, "--token-file", "wrong"]), &["--token-file"]);
        fixture.write("right", format!("{TOKEN}\n"));
        let told = fixture.seedbed([command, "--api", &api, "--token-file", "right"]);
        assert_eq!(told.code, 0, "{}", told.err);
        // Where no option says otherwise, the environment does.
        let mut asked = fixture.command([command]);
        asked.env("SEEDBED_API", &api).env("SEEDBED_TOKEN_FILE", "right");
        assert!(asked.output().expect("the command runs").status.success());
        asked.args(["--token-file", "wrong"]);
        assert_eq!(asked.output().expect("the command runs").status.code(), Some(2));
    }
    refused(
        &fixture.seedbed(["status", "--api", &api, "--token-file", "none"]),
        &["cannot read the token file none"],
    );
    fixture.write("empty", "\n");
    refused(&fixture.seedbed(["status", "--api", &api, "--token-file", "empty"]), &["contains no token"]);
}

#[test]
fn events_are_lines_from_where_one_asks() {
    let (fixture, stand) = (Fixture::new("events"), Stand::new(0));
    (1..=9).for_each(|number| stand.happens(number));
    let api = stand.api();
    let told = fixture.seedbed(["events", "--api", &api, "--after", "7"]);
    assert_eq!(
        (told.code, told.out.as_str()),
        (
            0,
            "    8  2026-11-21T09:34:00.123456Z  n0  life 2  step 8       notice      Leading term 8\n    \
             9  2026-11-21T09:34:00.123456Z  n0  life 2  step 9       notice      Leading term 9\n"
        ),
        "{}",
        told.err
    );
    let told = fixture.seedbed(["events", "--api", &api, "--json"]);
    let seqs: Vec<Value> =
        told.out.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()["seq"].clone()).collect();
    assert_eq!(json!(seqs), json!([1, 2, 3, 4, 5, 6, 7, 8, 9]));
    let told = fixture.seedbed(["events", "--api", &api, "--after", "99"]);
    assert_eq!((told.code, told.out.lines().count()), (0, 9));
    assert_eq!(told.err, "(the node has started a new event log)\n");
}

/// The command, as it follows a node; it ends with the test.
struct Follower {
    child: Child,
    out: Option<BufReader<ChildStdout>>,
}

impl Follower {
    fn new(fixture: &Fixture, api: &str) -> Self {
        let mut command = fixture.command(["events", "--api", api, "--follow", "--json"]);
        let mut child = command.stdout(Stdio::piped()).spawn().expect("the command runs");
        let out = child.stdout.take().map(BufReader::new);
        Self { child, out }
    }

    fn next(&mut self) -> u64 {
        let mut line = String::new();
        self.out.as_mut().expect("piped").read_line(&mut line).expect("a line");
        serde_json::from_str::<Value>(&line).expect("JSON")["seq"].as_u64().expect("a number")
    }
}

impl Drop for Follower {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[test]
fn who_follows_hears_each_event_once_even_if_the_node_goes_away_for_a_while() {
    let (fixture, stand) = (Fixture::new("follow"), Stand::new(0));
    stand.happens(1);
    let mut follower = Follower::new(&fixture, &stand.api());
    assert_eq!(follower.next(), 1);
    stand.happens(2);
    assert_eq!(follower.next(), 2);
    let address = stand.address.to_string();
    let log = stand.close();
    let again = Stand::with(0, log, &address);
    again.happens(3);
    assert_eq!(follower.next(), 3);
    // And ends when nobody listens.
    follower.out = None;
    while follower.child.try_wait().expect("a child").is_none() {
        again.happens(4);
        std::thread::yield_now();
    }
    assert_eq!(follower.child.wait().expect("ended").code(), Some(0));
}

#[test]
fn ask_prints_the_reply_or_why_there_is_none() {
    let (fixture, stand) = (Fixture::new("ask"), Stand::new(0));
    fixture.write("token", TOKEN);
    let api = stand.api();
    let ask = |command| fixture.seedbed(["ask", "--api", &api, "--token-file", "token", command]);
    let told = ask("\"Hello\"");
    assert_eq!((told.code, told.out.as_str()), (0, "{\"Echo\":\"Hello\"}\n"), "{}", told.err);
    refused(&ask("Hello"), &["`Hello` is not valid JSON", "in double quotes"]);
    refused(&ask("{}"), &["expected a word"]);
    refused(&fixture.seedbed(["ask", "--api", &api, "\"Hello\""]), &["--token-file"]);
    let told = ask("\"Die\"");
    assert_eq!((told.code, told.out.as_str()), (1, ""));
    assert!(told.err.contains("is down"), "{}", told.err);
}

#[test]
fn help_has_examples() {
    let fixture = Fixture::new("http-help");
    for (command, port) in [("status", 7200), ("events", 7200), ("ask", 7100)] {
        let told = fixture.seedbed([command, "--help"]);
        assert_eq!(told.code, 0);
        assert!(
            told.out.contains(&format!("seedbed {command} --api http://127.0.0.1:{port}")),
            "{}",
            told.out
        );
        assert!(told.out.contains("Exit codes"), "{}", told.out);
    }
}

#[test]
fn the_views_of_the_built_in_services_load_nothing_from_elsewhere() {
    let views = [
        seedbed_system_cache::VIEWS,
        seedbed_system_documents::VIEWS,
        seedbed_system_files::VIEWS,
        seedbed_system_functions::VIEWS,
        seedbed_system_kv::VIEWS,
        seedbed_system_tasks::VIEWS,
        seedbed_system_users::VIEWS,
    ];
    let script = views.concat().replace("http://www.w3.org/2000/svg", "");
    assert!(script.contains("X-Share-Secret"), "the views of `files` are missing");
    for reference in ["http://", "https://", "@import", "url("] {
        assert!(!script.contains(reference), "{reference}");
    }
}
