//! The same mishaps as for [documents](super::mishaps), for a hub and its workers. Whatever was accepted is computed, once.
//!
//! Clients repeat a submission with the same key until it is accepted, so its number of tasks is known to the last one.

use std::collections::BTreeSet;
use std::thread;
use std::time::Duration;

use serde_json::{Value, json};

use crate::fixture::{Fixture, agent, within};
use crate::load::{Load, rounds, storm};

const FILE: &str = r#"
name = "hub"
protocol = "scheduler"
nodes = 4
faults = true

[params]
heartbeat = "100ms"
silence = "1s"
patience = "500ms"
backoff = "200ms"
backoff_max = "1s"
validation = "none"
worker = [{ cores = 2, ram = "1GiB" }]
"#;

const HUB: u32 = 0;
const WORKERS: u32 = 3;
const CLIENTS: u32 = 4;
/// Mishaps in a storm.
const ROUNDS: u32 = 12;
/// Accepted submissions between two mishaps, at least.
const BURST: u64 = 20;
const BATCH: u64 = 5;
const HOUR_MS: i64 = 3_600_000;

/// Submits tasks to these hubs in turn until it is over. Returns the first number of each accepted submission.
fn submit(client: u32, apis: &[String], token: &str, load: &Load) -> Vec<u64> {
    let task = json!({ "service": "primes", "argument": "100", "retries": 100 });
    let body = Value::from(vec![task; BATCH as usize]).to_string();
    let (mut accepted, mut turns) = (Vec::new(), apis.iter().cycle());
    while load.goes_on() {
        let key = format!("{client}-{}", accepted.len());
        let first = within("the hub to accept tasks", || {
            let api = turns.next()?;
            let request = agent().post(format!("http://{api}/api/v1/tasks")).header("Authorization", token);
            let request = request.header("Content-Type", "application/json").header("Idempotency-Key", &key);
            let answer = request.send(&body).ok()?.body_mut().read_to_string().ok()?;
            serde_json::from_str::<Value>(&answer).ok()?["first"].as_u64()
        });
        accepted.push(first);
        load.count(true);
    }
    accepted
}

fn mishap(fixture: &mut Fixture, round: u32) {
    let worker = 1 + round % WORKERS;
    let pause = |millis| thread::sleep(Duration::from_millis(millis));
    let jump = |fixture: &Fixture, node, hours: i64| {
        fixture.fault(node, &json!({ "clock_jump_ms": hours * HOUR_MS }));
    };
    match round % 6 {
        0 => {
            fixture.kill(HUB);
            fixture.restart(HUB);
        }
        1 => {
            fixture.kill(worker);
            fixture.restart(worker);
        }
        2 => {
            jump(fixture, HUB, 2);
            pause(300);
            jump(fixture, HUB, -2);
        }
        3 => {
            fixture.fault(HUB, &json!({ "disk_full": true }));
            pause(300);
            fixture.fault(HUB, &json!({ "disk_full": false }));
        }
        4 => {
            fixture.cut(worker, &[HUB]);
            pause(1_200);
            fixture.cut(worker, &[]);
        }
        _ => {
            // A clock that is behind, also for the next life of the hub.
            jump(fixture, HUB, -2);
            fixture.kill(HUB);
            fixture.restart(HUB);
        }
    }
    within("the nodes to run", || {
        [HUB, worker]
            .iter()
            .all(|node| fixture.status(*node).is_some_and(|it| it["up"] == true))
            .then_some(())
    });
}

#[test]
fn a_hub_computes_what_it_accepted_once() {
    let mut fixture = Fixture::up_with("hub", "hub", FILE, &[]);
    submit_during(&mut fixture, &[HUB], mishap);
}

/// Lets clients submit tasks during mishaps. Whatever the hubs accepted must be computed, once.
pub(crate) fn submit_during(fixture: &mut Fixture, hubs: &[u32], mishap: fn(&mut Fixture, u32)) {
    let apis: Vec<String> = hubs.iter().filter_map(|hub| fixture.api(*hub)).collect();
    let token = format!("Bearer {}", fixture.token());
    let load = Load::default();
    let accepted: Vec<u64> = thread::scope(|scope| {
        let clients: Vec<_> = (0..CLIENTS)
            .map(|client| {
                scope.spawn({
                    let (apis, token, load) = (&apis, &token, &load);
                    move || submit(client, apis, token, load)
                })
            })
            .collect();
        load.end_after(|| {
            for round in rounds(ROUNDS, storm()) {
                load.burst(BURST);
                mishap(fixture, round);
            }
        });
        clients.into_iter().flat_map(|client| client.join().expect("a client")).collect()
    });
    let tasks = accepted.len() as u64 * BATCH;
    println!("{tasks} tasks");
    assert!(tasks > 100, "{tasks}");
    let numbers: BTreeSet<u64> = accepted.iter().flat_map(|first| *first..*first + BATCH).collect();
    assert_eq!(numbers, (0..tasks).collect(), "each task belongs to one submission");
    let summary = within("all tasks to end", || {
        hubs.iter().find_map(|hub| fixture.ask(*hub, "/api/v1/summary")).filter(|it| it["open"] == 0)
    });
    assert_eq!([&summary["submitted"], &summary["validated"]], [tasks, tasks]);
}
