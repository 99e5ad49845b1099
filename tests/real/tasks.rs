//! A hub and workers as processes: tasks are computed, and none is lost or done twice, whoever is killed.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use crate::fixture::{CommandOutput, Fixture, agent, within};

const COMPUTE: &str = r#"
name = "compute"
protocol = "scheduler"
nodes = 5

[params]
heartbeat = "100ms"
silence = "1s"
patience = "500ms"
backoff = "200ms"
backoff_max = "1s"
validation = "m-first"
matches = 2
worker = [{ cores = 2, ram = "1GiB" }]
"#;

const TASKS: usize = 2_000;
/// The number of tasks that are submitted at the start. The others are submitted before the last kill.
const EARLY_TASKS: usize = 1_900;
const HUB: u32 = 0;
const WORKERS: usize = 4;

fn post(fixture: &Fixture, body: &Value) -> Value {
    let answer = agent()
        .post(format!("http://{}/api/v1/tasks", fixture.api(HUB).expect("an HTTP API")))
        .header("Authorization", format!("Bearer {}", fixture.token()))
        .header("Content-Type", "application/json")
        .send(body.to_string());
    let text = answer.expect("the hub takes them").body_mut().read_to_string().expect("an answer");
    serde_json::from_str(&text).expect("JSON")
}

fn summary(fixture: &Fixture) -> Option<Value> {
    fixture.ask(HUB, "/api/v1/summary")
}

fn wait_for_workers(fixture: &Fixture) {
    within("all workers", || {
        let known = fixture.ask(HUB, "/api/v1/workers")?;
        (known["workers"].as_array()?.len() == WORKERS).then_some(())
    });
}

/// Waits until `count` tasks are validated.
fn validated(fixture: &Fixture, count: u64) {
    within(&format!("{count} tasks to be validated"), || {
        summary(fixture).filter(|summary| summary["validated"].as_u64() >= Some(count))
    });
}

/// How many primes there are up to a number.
fn primes(to: usize) -> usize {
    (2..=to).filter(|n| (2..*n).take_while(|d| d * d <= *n).all(|d| n % d != 0)).count()
}

/// What nodes are told of a kind of notice.
fn notices<'e>(events: &'e [Value], kind: &'e str) -> impl Iterator<Item = (u64, &'e Value)> {
    let of_kind = move |event: &'e Value| Some((event["life"].as_u64()?, event["what"].get(kind)?));
    events.iter().filter_map(of_kind)
}

#[test]
fn every_task_is_validated_once_whoever_is_killed() {
    let mut fixture = Fixture::up_with("tasks", "compute", COMPUTE, &[]);
    let task = |n: usize| match n % 2 {
        0 => json!({ "service": "primes", "argument": n.to_string(), "retries": 100 }),
        _ => json!({ "service": "stand-in", "argument": n.to_string(), "work": "5ms", "retries": 100 }),
    };
    let tasks: Vec<Value> = (0..TASKS).map(task).collect();
    let taken = post(&fixture, &tasks[..EARLY_TASKS].into());
    assert_eq!(taken, json!({ "first": 0, "count": EARLY_TASKS }));

    validated(&fixture, 100);
    fixture.kill(1);
    fixture.restart(1);
    validated(&fixture, 300);
    fixture.kill(HUB);
    fixture.restart(HUB);
    validated(&fixture, 500);
    // One worker alone validates nothing, so tasks are open at the last kill, however fast the nodes are.
    (2..5).for_each(|node| fixture.kill(node));
    post(&fixture, &tasks[EARLY_TASKS..].into());
    fixture.kill(HUB);
    fixture.restart(HUB);
    let open = within("the hub", || summary(&fixture))["open"].as_u64().expect("a number");
    assert!(open > 0, "all is done before the last kill");
    (2..5).for_each(|node| fixture.restart(node));
    validated(&fixture, TASKS as u64);

    let summary = summary(&fixture).expect("the hub");
    let counts = ["submitted", "validated", "failed", "cancelled", "open"].map(|key| summary[key].clone());
    assert_eq!(counts, [TASKS, TASKS, 0, 0, 0].map(Value::from));
    let mut seen = BTreeSet::new();
    for from in (0..TASKS).step_by(1_000) {
        let page = fixture.ask(HUB, &format!("/api/v1/tasks?from={from}&limit=1000")).expect("a page");
        for task in page["tasks"].as_array().expect("tasks") {
            assert_eq!(task["stage"], "validated", "{task}");
            seen.insert(task["task"].as_u64().expect("a number"));
        }
    }
    assert_eq!(seen.len(), TASKS);
    for n in (0..TASKS).step_by(50) {
        let task = fixture.ask(HUB, &format!("/api/v1/tasks/{n}")).expect("a task");
        assert_eq!(task["answer"], primes(n).to_string(), "{task}");
    }
    // No life of the hub tells twice that a task is validated.
    let events = fixture.events();
    let mut told = BTreeMap::new();
    for (life, notice) in notices(&events[&HUB], "Task") {
        if !notice["stage"]["Validated"].is_null() {
            *told.entry((life, notice["task"].as_u64())).or_insert(0) += 1;
        }
    }
    assert!(told.len() > TASKS / 2 && told.values().all(|times| *times == 1), "{} told", told.len());
}

#[test]
fn a_saboteur_is_found_out_and_a_killed_workers_tasks_go_to_others() {
    let file = COMPUTE.replace("m-first", "credibility")
        + "spot_checks = 0.3\nsaboteur = [{ kind = \"independent\", rate = 1.0, nodes = [4] }]\n";
    let mut fixture = Fixture::up_with("saboteur", "compute", &file, &[]);
    // Otherwise, all tasks could be done before the saboteur has come.
    wait_for_workers(&fixture);
    let tasks: Vec<Value> =
        (0..300).map(|n| json!({ "argument": n.to_string(), "work": "2ms", "retries": 100 })).collect();
    post(&fixture, &tasks.into());
    fixture.kill(3);
    within("the saboteur to be found out", || {
        let events = fixture.text(HUB, "/api/v1/events?follow=false")?;
        events.contains(r#""Blacklisted":{"worker":4}"#).then_some(())
    });
    fixture.restart(3);
    validated(&fixture, 300);
    let workers = fixture.ask(HUB, "/api/v1/workers").expect("the hub");
    let lying: Vec<_> = workers["workers"]
        .as_array()
        .expect("workers")
        .iter()
        .map(|worker| worker["is_blacklisted"] == true)
        .collect();
    assert_eq!(lying, [false, false, false, true]);
}

/// `seedbed task` as a user types it.
fn tasks(fixture: &Fixture, node: u32, arguments: &[&str]) -> CommandOutput {
    let api = fixture.api(node).expect("an HTTP API");
    let endpoint = ["--api", &api, "--token-file", "compute/token"];
    fixture.seedbed(["task"].iter().chain(arguments).chain(&endpoint))
}

#[test]
fn the_command_gives_tasks_and_reads_what_came_of_them() {
    // These tasks would fail if the workers came late, or passed for dead.
    let mut fixture = Fixture::up_with("task", "compute", COMPUTE, &["--set", "params.silence=60s"]);
    wait_for_workers(&fixture);
    let done = |told: CommandOutput| {
        assert_eq!(told.code, Some(0), "{told:?}");
        told.out
    };
    let primes = ["submit", "--program", "primes", "--argument", "1000", "--wait"];
    assert_eq!(done(tasks(&fixture, HUB, &primes)), "168\n");
    assert_eq!(done(tasks(&fixture, HUB, &["result", "0"])), "168");
    assert_eq!(
        done(tasks(&fixture, HUB, &["status", "0"]))
            .lines()
            .filter(|line| *line == "stage validated")
            .count(),
        1
    );
    fixture
        .write("two.json", r#"[{"name": "second", "after": ["first"]}, {"name": "first", "work": "10ms"}]"#);
    assert_eq!(done(tasks(&fixture, HUB, &["submit", "--file", "two.json"])), "1 to 2\n");
    done(tasks(&fixture, HUB, &["status", "1", "--wait"]));
    let listed = done(tasks(&fixture, HUB, &["list", "--from", "1"]));
    assert_eq!(listed, "1 validated second\n2 validated first\n");
    let json: Value =
        serde_json::from_str(&done(tasks(&fixture, HUB, &["list", "--limit", "1", "--json"]))).expect("JSON");
    assert_eq!(json["task"], 0);
    let long = done(tasks(&fixture, HUB, &["submit", "--program", "stand-in", "--work", "20s"]));
    done(tasks(&fixture, HUB, &["cancel", long.trim()]));
    let workers = done(tasks(&fixture, HUB, &["workers"]));
    assert!(workers.lines().count() == 4 && workers.contains("cores free"), "{workers}");
    fixture.write(
        "flow.json",
        r#"{"schemaVersion": "1.5", "workflow": {
            "specification": {"tasks": [
                {"id": "a", "parents": [], "children": ["b"]}, {"id": "b", "parents": ["a"], "children": []}]},
            "execution": {"tasks": [{"id": "a", "runtimeInSeconds": 1}, {"id": "b", "runtimeInSeconds": 2}]}}}"#,
    );
    let flow = ["submit", "--workflow", "flow.json", "--scale", "0.01", "--wait"];
    assert_eq!(done(tasks(&fixture, HUB, &flow)), "4 validated a\n5 validated b\n");
    fixture.write("no.wasm", "this is no module");
    let write_module = |name: &str, imports: &str, result: &str| {
        let text = format!(
            r#"(module {imports} (memory (export "memory") 1) (func (export "alloc") (param i32) (result i32) unreachable)
               (func (export "run") (param i32 i32) (result {result}) unreachable))"#
        );
        std::fs::write(fixture.path(name), wat::parse_str(text).expect("a module")).expect("its file");
    };
    write_module("traps.wasm", "", "i64");
    write_module("imports.wasm", r#"(import "env" "now" (func))"#, "i64");
    write_module("mistyped.wasm", "", "i32");
    let module = done(tasks(&fixture, HUB, &["module", "traps.wasm"]));
    fixture.write("long.wasm", &"x".repeat((4 << 20) + 1));
    let run = ["submit", "--program", "wasm", "--module", module.trim(), "--wait"];
    let broken = tasks(&fixture, HUB, &run);
    assert!(broken.code == Some(1) && broken.out.contains("failed"), "{broken:?}");
    for (node, arguments, code, told) in [
        (HUB, &["status", "77"][..], 1, "there is no task 77"),
        (HUB, &["result", long.trim()], 1, "is cancelled"),
        (HUB, &["submit"], 2, "--program"),
        (HUB, &["submit", "--program", "prime"], 2, "primes"),
        (HUB, &["submit", "--program", "wasm"], 2, "needs a module"),
        (HUB, &["module", "no.wasm"], 2, "binary format"),
        (HUB, &["module", "imports.wasm"], 2, "imports `now` of `env`"),
        (HUB, &["module", "mistyped.wasm"], 2, "`run(i32, i32) -> i64`"),
        (HUB, &["module", "long.wasm"], 2, "at most 4 MiB"),
        (HUB, &["submit", "--file", "nothing.json"], 2, "cannot read nothing.json"),
        (HUB, &["submit", "--workflow", "two.json"], 2, "cannot convert the workflow"),
        (1, &["list"], 2, "ask a hub"),
    ] {
        let refused = tasks(&fixture, node, arguments);
        assert!(refused.code == Some(code) && refused.err.contains(told), "{arguments:?}: {refused:?}");
    }
    fixture.kill(HUB);
    let gone = tasks(&fixture, HUB, &["list"]);
    assert!(gone.code == Some(2) && gone.err.contains("cannot be reached"), "{gone:?}");
}

#[test]
fn compute_goes_on_with_an_old_copy_of_the_hub_and_a_repeated_submission_counts_once() {
    let mut fixture = Fixture::up_with("old-hub", "compute", COMPUTE, &[]);
    let fifty = vec![json!({ "service": "primes", "argument": "100", "retries": 100 }); 50];
    fixture.write("fifty.json", &Value::from(fifty).to_string());
    let submit = |fixture: &Fixture, key: &str| {
        let told = tasks(fixture, HUB, &["submit", "--file", "fifty.json", "--key", key]);
        assert_eq!(told.code, Some(0), "{told:?}");
        told.out
    };
    let first = submit(&fixture, "monday");
    validated(&fixture, 50);
    let made = fixture.seedbed(["backup", "compute/n0", "old.tar"]);
    assert_eq!(made.code, Some(0), "{made:?}");
    submit(&fixture, "tuesday");
    validated(&fixture, 100);

    fixture.kill(HUB);
    std::fs::remove_dir_all(fixture.path("compute/n0")).expect("the folder of the hub");
    let restored = fixture.seedbed(["restore", "old.tar", "compute/n0"]);
    assert_eq!(restored.code, Some(0), "{restored:?}");
    fixture.restart(HUB);
    // The copy knows Monday's tasks. Tuesday's are new to it, and the workers compute them again.
    within("the hub", || summary(&fixture));
    assert_eq!(submit(&fixture, "monday"), first);
    submit(&fixture, "tuesday");
    submit(&fixture, "wednesday");
    validated(&fixture, 150);
    assert_eq!(summary(&fixture).expect("the hub")["submitted"], 150);
}

#[test]
fn a_real_program_has_its_recorded_answer_in_other_futures() {
    let fixture = Fixture::up_with("tasks-whatif", "compute", COMPUTE, &["--set", "record=true"]);
    wait_for_workers(&fixture);
    post(&fixture, &json!({ "service": "primes", "argument": "100000" }));
    within("the answer", || fixture.text(HUB, "/api/v1/tasks/0").filter(|task| task.contains("\"9592\"")));
    fixture.succeed(&["down", "--dir", "compute"]);
    fixture.succeed(&["whatif", "compute", "--at", "1ms", "--seeds", "1", "--out", "futures"]);
    let log = fixture.succeed(&["replay", "futures/scenario.toml", "--seed", "0", "--log", "-"]);
    assert!(log.contains("Answered(b\"9592\")"));
}
