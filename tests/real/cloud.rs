//! The built-in cloud: several services on the same nodes.

use serde_json::Value;
use ureq::Agent;
use ureq::http::Request;

use crate::fixture::{CommandOutput, Fixture, LIMIT, within};

/// The file with the API token.
pub(crate) const ADMIN: &str = "cloud/token";

pub(crate) fn up(name: &str) -> Fixture {
    let file =
        include_str!("../../scenarios/clusters/cloud.toml").replace("api_port = 7500", "faults = true");
    let fixture = Fixture::up_with(name, "cloud", &file, &[]);
    fixture.ready(&[0, 1, 2, 3, 4]);
    within("three hubs", || {
        let (_, status) = Client::of(&fixture, 1, ADMIN).send("GET /api/v1/status", "");
        (status["services"][5]["facts"]["committed"].as_str()? != "0").then_some(())
    });
    fixture
}

/// Asks one node with one token or key.
pub(crate) struct Client<'a> {
    fixture: &'a Fixture,
    api: String,
    key_file: String,
}

impl<'a> Client<'a> {
    pub(crate) fn of(fixture: &'a Fixture, node: u32, key_file: &str) -> Self {
        Self { fixture, api: fixture.api(node).expect("an HTTP API"), key_file: key_file.into() }
    }

    /// Adds a user with a key in the file of the user's name.
    pub(crate) fn user(&self, name: &str, grants: &str) -> Self {
        self.done(&format!("user add {name} {grants}"));
        self.done(&format!("user add-key {name} {name}"));
        Self { fixture: self.fixture, api: self.api.clone(), key_file: name.into() }
    }

    fn arguments(&self, line: &str) -> Vec<String> {
        line.split_whitespace()
            .chain(["--api", &self.api, "--token-file", &self.key_file])
            .map(Into::into)
            .collect()
    }

    /// Runs a command from one file into another one.
    pub(crate) fn pipe(&self, line: &str, input: &str, output: &str) -> Result<(), String> {
        let mut command = self.fixture.command(self.arguments(line));
        let ended = command.stdin(std::fs::File::open(self.fixture.path(input)).unwrap()).output().unwrap();
        std::fs::write(self.fixture.path(output), ended.stdout).unwrap();
        if ended.status.success() { Ok(()) } else { Err(String::from_utf8_lossy(&ended.stderr).into()) }
    }

    pub(crate) fn run(&self, line: &str) -> CommandOutput {
        self.fixture.seedbed(self.arguments(line))
    }

    #[track_caller]
    pub(crate) fn done(&self, line: &str) -> String {
        let output = self.run(line);
        assert_eq!(output.code, Some(0), "{line}: {output:?}");
        output.out.trim_end().into()
    }

    /// The answer to a request such as `GET /metrics`, before its body is read.
    pub(crate) fn open(&self, line: &str, body: &str) -> ureq::http::Response<ureq::Body> {
        let (method, path) = line.split_once(' ').expect("a method and a path");
        let request = Request::builder().method(method).uri(format!("http://{}{path}", self.api));
        let request =
            request.header("Authorization", format!("Bearer {}", self.fixture.read(&self.key_file).trim()));
        let request = request.header("Content-Type", "application/json");
        let config =
            Agent::config_builder().proxy(None).http_status_as_error(false).timeout_global(Some(LIMIT));
        Agent::from(config.build()).run(request.body(body).expect("a request")).expect("an answer")
    }

    pub(crate) fn send(&self, line: &str, body: &str) -> (u16, Value) {
        let mut answer = self.open(line, body);
        let text = answer.body_mut().read_to_string().expect("a body");
        (answer.status().as_u16(), serde_json::from_str(&text).unwrap_or(text.into()))
    }

    pub(crate) fn status(&self, line: &str) -> u16 {
        self.open(line, "").status().as_u16()
    }
}

/// The status and the body of the answer to `METHOD PATH` at a server.
pub(crate) fn fetch(server: &str, line: &str, headers: &[(&str, &str)]) -> (u16, String) {
    let (method, path) = line.split_once(' ').expect("a method and a path");
    let request = headers
        .iter()
        .fold(Request::builder().method(method).uri(format!("{server}{path}")), |request, (name, value)| {
            request.header(*name, *value)
        });
    let agent = Agent::from(
        Agent::config_builder().proxy(None).http_status_as_error(false).timeout_global(Some(LIMIT)).build(),
    );
    let mut answer = agent.run(request.body(()).unwrap()).unwrap();
    (answer.status().as_u16(), answer.body_mut().read_to_string().unwrap())
}

#[test]
fn all_services_outlast_a_killed_node_and_a_restored_backup() {
    let mut fixture = up("cloud");
    let app = Client::of(&fixture, 0, ADMIN).user("app", "kv:write documents:admin tasks:write");
    app.done("kv put colour blue");
    app.done("docs create orders");
    assert_eq!(app.send("PUT /api/v1/collections/orders/documents/a?copies=5", r#"{"n":7}"#).0, 201);
    app.done("task submit --program primes --argument 100 --wait");
    let check = |fixture: &Fixture, node| {
        let app = Client::of(fixture, node, "app");
        for (line, expected) in
            [("kv get colour", "blue"), ("docs get orders a", r#""n":7"#), ("task result 0", "25")]
        {
            let read = within(line, || Some(app.run(line)).filter(|read| read.code == Some(0)));
            assert!(read.out.contains(expected), "{read:?}");
        }
    };
    fixture.back_up();
    fixture.kill(0);
    check(&fixture, 1);
    fixture.restore();
    check(&fixture, 0);
}

#[test]
fn a_full_disk_stops_one_service_and_no_other() {
    let fixture = up("cloud-full");
    let admin = Client::of(&fixture, 0, ADMIN);
    admin.done("docs create orders");
    assert_eq!(admin.send("POST /api/v1/faults?service=documents", r#"{"disk_full":true}"#).0, 200);
    assert_eq!(admin.send("PUT /api/v1/collections/orders/documents/a", "{}").0, 507);
    admin.done("kv put colour blue");
    assert_eq!(
        (admin.status("GET /readyz?service=documents"), admin.status("GET /readyz?service=kv")),
        (503, 200)
    );
    let (_, metrics) = admin.send("GET /metrics", "");
    assert!(
        metrics.as_str().is_some_and(|text| text.contains("seedbed_ready{service=\"kv\"} 1")),
        "{metrics}"
    );
}

#[test]
fn wrong_services_are_refused_with_the_reason() {
    let fixture = Fixture::new("cloud-wrong");
    for (file, reason) in [
        ("", "missing key `protocol`"),
        ("protocol = 'kv'\nservice.kv.protocol = 'kv'", "no protocol or parameters of its own"),
        ("service.'../a'.protocol = 'kv'", "cannot be called"),
        ("service.people.protocol = 'access'", "both the name and the protocol"),
        ("service.a.protocol = 'kv'\nservice.b.protocol = 'kv'", "the same routes"),
        ("service.kv = { protocol = 'kv', params.sise = 1 }", "sise"),
        ("service.access = { protocol = 'access', params.secret = 'short' }", "at least 32"),
    ] {
        fixture.write("wrong.toml", &format!("nodes = 1\n{file}"));
        let output = fixture.seedbed(["up", "wrong.toml", "--detach"]);
        assert!(output.code == Some(2) && output.err.contains(reason), "{file}: {output:?}");
    }
}

#[test]
fn a_service_whose_folder_is_gone_does_not_start_empty() {
    let mut fixture = Fixture::up_with("cloud-gone", "cloud", "nodes = 1\nservice.kv.protocol = 'kv'", &[]);
    fixture.kill(0);
    std::fs::remove_dir_all(fixture.path("cloud/n0/data/services/kv")).expect("the service's folder");
    assert!(fixture.seedbed(["node", "cloud/n0/NODE.toml"]).err.contains("its disk is mounted"));
}
