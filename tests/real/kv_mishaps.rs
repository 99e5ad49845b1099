//! The same mishaps as for [documents](super::mishaps), for replicated keys and values: nodes are killed, paused and cut off
//! while clients read and write. `seedbed judge` then finds an order that explains every answer.

use std::fmt::Write as _;
use std::process::Command;
use std::sync::Mutex;
use std::thread;
use std::time::Duration;

use serde_json::{Value, json};
use ureq::Agent;

use crate::fixture::{Fixture, within};
use crate::load::{Load, rounds, storm};

const FILE: &str = r#"
name = "kv"
protocol = "kv"
nodes = 3
faults = true

[params]
checkpoint = "64KiB"
"#;

const NODES: u32 = 3;
const CLIENTS: u32 = 6;
/// Mishaps in a storm.
const ROUNDS: u32 = 9;
/// Answers between two mishaps, at least.
const BURST: u64 = 300;
const KEYS: u64 = 5;

/// What clients asked and were told, in order.
type History = Mutex<String>;

struct Client<'a> {
    agent: Agent,
    apis: &'a [String],
    token: String,
    history: &'a History,
    number: u32,
    /// A client that has got no answer goes on under another name: its request may still be carried out.
    name: u64,
    /// The version of each key that the client saw last.
    versions: [u64; KEYS as usize],
}

/// What is asked of a key.
struct Operation {
    method: &'static str,
    value: Option<String>,
    expected: Option<u64>,
}

impl Client<'_> {
    fn record(&self, event: &Value) {
        let mut history = self.history.lock().expect("nobody panics with it");
        writeln!(history, "{event}").expect("memory");
    }

    fn operation(&self, round: u64, key: usize) -> Operation {
        let value = Some(format!("{}-{round}", self.number));
        let expected = (round % 7 == 3).then_some(self.versions[key]).filter(|version| *version > 0);
        match round % 5 {
            0 | 2 | 4 => Operation { method: "GET", value: None, expected: None },
            _ if round % 11 == 1 => Operation { method: "DELETE", value: None, expected: None },
            _ => Operation { method: "PUT", value, expected },
        }
    }

    /// Asks one of the nodes, and records what came of it.
    fn ask(&mut self, round: u64, load: &Load) {
        let key = (round.wrapping_mul(0x9E37_79B9) >> 7) % KEYS;
        let Operation { method, value, expected } = self.operation(round, key as usize);
        let f = match method {
            "GET" => "read",
            "PUT" => "write",
            _ => "delete",
        };
        let process = format!("{}.{}", self.number, self.name);
        let event = |kind: &str, value: &Value, version: Option<u64>| {
            let mut event =
                json!({ "process": process, "type": kind, "f": f, "key": key.to_string(), "value": value });
            for (name, number) in [("if", expected), ("version", version)] {
                if let Some(number) = number {
                    event[name] = number.into();
                }
            }
            event
        };
        let asked = value.clone().map_or(Value::Null, Value::from);
        self.record(&event("invoke", &asked, None));
        let api = &self.apis[(round + u64::from(self.number)) as usize % self.apis.len()];
        let mut request = ureq::http::Request::builder()
            .method(method)
            .uri(format!("http://{api}/api/v1/kv/{key}"))
            .header("Authorization", &self.token);
        if let Some(version) = expected {
            request = request.header("If-Match", format!("\"{version}\""));
        }
        let answer = self.agent.run(request.body(value.unwrap_or_default()).expect("a request"));
        let (status, version, text) = answer.map_or((0, None, String::new()), |mut answer| {
            let tag = answer
                .headers()
                .get("etag")
                .and_then(|tag| tag.to_str().ok()?.trim_matches('"').parse().ok());
            match answer.body_mut().read_to_string() {
                Ok(text) => (answer.status().as_u16(), tag, text),
                Err(_) => (0, None, String::new()),
            }
        });
        let told = if method == "GET" && status == 200 { Value::from(text.as_str()) } else { asked };
        self.record(&match status {
            200..=299 => event("ok", &told, version),
            404 if method == "GET" => event("ok", &Value::Null, None),
            412 => event("refused", &told, version),
            // Nothing was changed, for certain.
            503 => event("fail", &told, None),
            _ => event("info", &told, None),
        });
        load.count((200..300).contains(&status));
        match status {
            200..=299 => self.versions[key as usize] = version.unwrap_or_default(),
            404 | 412 => {}
            503 => thread::sleep(Duration::from_millis(20)),
            _ => {
                self.name += 1;
                thread::sleep(Duration::from_millis(20));
            }
        }
    }
}

/// A node is killed, paused or cut off, the leader as often as the others together.
fn mishap(fixture: &mut Fixture, round: u32) -> &'static str {
    let leader =
        (0..NODES).find(|node| fixture.status(*node).is_some_and(|status| status["role"] == "leader"));
    let victim = leader.filter(|_| round.is_multiple_of(2)).unwrap_or(round / 2 % NODES);
    let pause = || thread::sleep(Duration::from_millis(400));
    match round % 8 {
        3 => {
            let process = fixture.process(victim).expect("it runs").to_string();
            let id = process.split_whitespace().next().expect("its number").to_owned();
            let signal = |name: &str| Command::new("kill").args([name, &id]).status().expect("`kill` runs");
            signal("-STOP");
            pause();
            signal("-CONT");
            "pause"
        }
        6 => {
            let others: Vec<u32> = (0..NODES).filter(|node| *node != victim).collect();
            fixture.cut(victim, &others);
            pause();
            fixture.cut(victim, &[]);
            "cut"
        }
        _ => {
            fixture.kill(victim);
            fixture.restart(victim);
            within("the killed node to answer", || fixture.status(victim));
            "kill"
        }
    }
}

#[test]
fn every_answer_fits_one_order_whatever_happens_to_the_nodes() {
    let mut fixture = Fixture::up_with("kv-mishaps", "kv", FILE, &[]);
    let apis: Vec<String> = (0..NODES).filter_map(|node| fixture.api(node)).collect();
    let history = History::default();
    let load = Load::default();
    let mut mishaps = std::collections::BTreeMap::new();
    thread::scope(|scope| {
        for number in 0..CLIENTS {
            let limit = Some(Duration::from_secs(12));
            let agent = Agent::config_builder().proxy(None).http_status_as_error(false).timeout_global(limit);
            let mut client = Client {
                agent: agent.build().into(),
                apis: &apis,
                token: format!("Bearer {}", fixture.token()),
                history: &history,
                number,
                name: 0,
                versions: [0; KEYS as usize],
            };
            let load = &load;
            scope.spawn(move || {
                (0..).take_while(|_| load.goes_on()).for_each(|round| client.ask(round, load))
            });
        }
        load.end_after(|| {
            load.burst(BURST);
            for round in rounds(ROUNDS, storm()) {
                *mishaps.entry(mishap(&mut fixture, round)).or_insert(0) += 1;
                // Otherwise, the nodes would do nothing but elect.
                load.burst(BURST);
            }
        });
    });
    let history = history.into_inner().expect("nobody panicked with it");
    let answered = history.lines().filter(|line| line.contains(r#""type":"ok""#)).count();
    println!("{mishaps:?}, {answered} answers");
    assert!(answered > 500, "{answered} answers");
    fixture.write("history.json", &history);
    let verdict = fixture.seedbed(["judge", "history.json", "--model", "kv"]);
    assert_eq!(verdict.code, Some(0), "{verdict:?}");
}
