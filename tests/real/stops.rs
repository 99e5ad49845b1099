//! An orderly stop ends the runs of a node and cleans up after them. What is cut off, the next life makes up for.

use std::fs;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::cloud::{ADMIN, Client};
use crate::fixture::{Fixture, within};
use crate::programs::{FARM, TOKEN, files, up, workers};

/// Like many that save a checkpoint, it succeeds on SIGTERM. It takes its time for that. Each event is a line of `held/events`.
const PROGRAM: &str = r#"
[program.save]
command = ["/bin/sh", "-c", '''
    trap '[ -e FOLDER/quick ] || sleep 0.3; echo saved >>FOLDER/held/events; exit 0' TERM
    echo began >>FOLDER/held/events
    until [ -e FOLDER/open ]; do sleep 0.05 & wait; done
    echo ended >>FOLDER/held/events''']
cleanup = ["/bin/sh", "-c", "echo cleaned $WORD {index} >>FOLDER/held/events"]
env.WORD = "up"
"#;
const SUBMIT: &str = "task submit --program save --value index=7";

fn farm(name: &str) -> Fixture {
    let fixture = up(name, "farm", &format!("{}{PROGRAM}", FARM.replace("nodes = 3", "nodes = 2")));
    workers(&Client::of(&fixture, 0, TOKEN), 1);
    Client::of(&fixture, 0, TOKEN).done(SUBMIT);
    await_runs(&fixture, 1);
    fixture
}

fn events(fixture: &Fixture) -> String {
    let text = fs::read_to_string(fixture.path("held/events")).unwrap_or_default();
    text.lines().collect::<Vec<_>>().join(", ")
}

fn await_runs(fixture: &Fixture, count: usize) {
    within(&format!("run {count}"), || (events(fixture).matches("began").count() == count).then_some(()));
}

/// Lets the task end, and returns its status.
fn finish(fixture: &Fixture, client: &Client<'_>) -> Value {
    fixture.write("open", "");
    client.done("task progress --wait");
    client.send("GET /api/v1/tasks/0", "").1
}

/// A node, and then all that it has started. A service manager signals them in this order.
fn processes(fixture: &Fixture, node: u32) -> Vec<Pid> {
    let mut all = vec![fixture.process(node).expect("it runs").pid().to_string()];
    let mut next = 0;
    while let Some(parent) = all.get(next) {
        let threads = fs::read_dir(format!("/proc/{parent}/task")).into_iter().flatten().flatten();
        let children: String =
            threads.filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok()).collect();
        all.extend(children.split_whitespace().map(String::from));
        next += 1;
    }
    assert!(all.len() > 3, "the node has two guardians and a program: {all:?}");
    all.iter().filter_map(|pid| Pid::from_raw(pid.parse().ok()?)).collect()
}

fn signal_all(fixture: &Fixture, node: u32, signals: &[Signal]) {
    let (process, all) = (fixture.process(node).expect("it runs"), processes(fixture, node));
    for signal in signals {
        all.iter().for_each(|pid| _ = kill_process(*pid, *signal));
    }
    within("the end of the node", || (!process.is_alive()).then_some(()));
}

#[test]
fn a_task_outlasts_restarts_of_its_worker_and_of_the_whole_cluster() {
    let mut fixture = farm("stops-restarts");
    for restarts in 1..=8 {
        // Without its hub, the worker can tell only after its start that it has stopped in order.
        let nodes: &[u32] = if restarts <= 4 { &[1] } else { &[0, 1] };
        nodes.iter().for_each(|node| fixture.stop(*node));
        assert_eq!(events(&fixture), ["began, saved, cleaned up 7"].repeat(restarts).join(", "));
        nodes.iter().for_each(|node| fixture.restart(*node));
        await_runs(&fixture, restarts + 1);
    }
    let status = finish(&fixture, &Client::of(&fixture, 0, TOKEN));
    assert_eq!((&status["stage"], &status["warning"]), (&"validated".into(), &Value::Null));
    assert_eq!(events(&fixture).matches("cleaned").count(), 9);
}

#[cfg(target_os = "linux")]
#[test]
fn a_run_that_gets_the_signal_of_its_node_is_not_validated() {
    let mut fixture = farm("stops-group");
    fixture.write("quick", "");
    for stops in 1..=5 {
        signal_all(&fixture, 1, &[Signal::TERM]);
        fixture.restart(1);
        await_runs(&fixture, stops + 1);
    }
    assert_eq!(finish(&fixture, &Client::of(&fixture, 0, TOKEN))["stage"], "validated");
    assert!(events(&fixture).ends_with("began, ended, cleaned up 7"));
}

#[cfg(target_os = "linux")]
#[test]
fn a_cleanup_that_died_with_its_node_is_made_up_once_as_it_was_recorded() {
    let mut fixture = farm("stops-killed");
    signal_all(&fixture, 1, &[Signal::STOP, Signal::KILL]);
    let list = fixture.read("farm/n1/programs.toml");
    fixture.write("farm/n1/programs.toml", &list.replace("echo cleaned", "echo tidied"));
    fixture.restart(1);
    await_runs(&fixture, 2);
    assert_eq!(events(&fixture), "began, cleaned up 7, began");

    // Here, the guardian survives, and does the work.
    fixture.kill(1);
    within("the cleanup", || events(&fixture).contains("tidied").then_some(()));
    fixture.restart(1);
    await_runs(&fixture, 3);
    finish(&fixture, &Client::of(&fixture, 0, TOKEN));
    assert_eq!(events(&fixture), "began, cleaned up 7, began, tidied up 7, began, ended, tidied up 7");
    assert!(files(&fixture, "farm/n1/data/programs/cleanups", "").is_empty());
}

#[cfg(target_os = "linux")]
#[test]
fn a_cleanup_that_gets_the_signal_just_before_its_node_is_made_up() {
    let signalled_once =
        "if [ ! -e FOLDER/held/signalled ]; then touch FOLDER/held/signalled; kill $$; fi; echo cleaned";
    let farm = FARM.replace("nodes = 3", "nodes = 2") + &PROGRAM.replace("echo cleaned", signalled_once);
    let mut fixture = up("stops-early-signal", "farm", &farm);
    workers(&Client::of(&fixture, 0, TOKEN), 1);
    fixture.write("open", "");
    Client::of(&fixture, 0, TOKEN).done(SUBMIT);
    within("the signal", || fixture.path("held/signalled").exists().then_some(()));
    fixture.stop(1);
    fixture.restart(1);
    within("the cleanup", || events(&fixture).starts_with("began, ended, cleaned up 7").then_some(()));
}

#[test]
fn a_retirement_ends_the_runs_of_its_machine_first() {
    let cloud = "nodes = 5\nvoters = [0, 1, 2]\n[service.access]\n[service.tasks]\nreplicas = 3\nheartbeat = '200ms'\n";
    let fixture = up("stops-retired", "cloud", &format!("{cloud}{PROGRAM}"));
    let admin = Client::of(&fixture, 0, ADMIN);
    workers(&admin, 2);
    within("the submission", || (admin.run(SUBMIT).code == Some(0)).then_some(()));
    await_runs(&fixture, 1);
    let worker = admin.send("GET /api/v1/tasks/0", "").1["workers"][0].clone();
    admin.done(&format!("cloud retire n{worker}"));
    await_runs(&fixture, 2);
    assert_eq!(finish(&fixture, &admin)["warning"], Value::Null);
    assert_eq!(events(&fixture), "began, saved, cleaned up 7, began, ended, cleaned up 7");
}

#[test]
fn both_units_stop_a_node_alike() {
    let stop = |unit: &'static str| -> Vec<&str> {
        unit.lines()
            .filter(|line| ["Kill", "TimeoutStop", "OOM"].iter().any(|key| line.starts_with(key)))
            .collect()
    };
    let of_cloud = stop(include_str!("../../examples/deploy/seedbed-cloud.service"));
    assert_eq!(stop(include_str!("../../examples/deploy/seedbed.service")), of_cloud);
    assert!(of_cloud.contains(&"KillMode=mixed"));
}
