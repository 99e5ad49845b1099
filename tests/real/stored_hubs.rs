//! Three hubs of release 7af6e75 whose checkpoints differ. `tests/stored/README.md` says how they were made.

use std::process::Command;

use serde_json::json;

use crate::cloud::Client;
use crate::fixture::{Fixture, within};

const STORED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/stored/7af6e75/hubs.tar.xz");
const STORED_TASKS: u64 = 400;

fn unpacked(name: &str) -> Fixture {
    let fixture = Fixture::of(name, "hubs", seedbed::protocols::built_in());
    let tar = Command::new("tar").args(["-xJf", STORED, "-C"]).arg(fixture.path("")).status();
    assert!(tar.expect("tar runs").success());
    fixture.write_cluster("hubs.toml", &fixture.read("hubs.toml"));
    fixture
}

fn await_validated(fixture: &Fixture, tasks: u64) {
    for hub in 0..3 {
        within(&format!("{tasks} validated tasks at n{hub}"), || {
            let status = fixture.status(hub)?;
            assert_ne!(status["role"], "halted", "n{hub}");
            (status["facts"]["tasks validated"].as_str()?.parse() == Ok(tasks)).then_some(())
        });
    }
}

#[test]
fn each_hub_has_all_tasks() {
    let fixture = unpacked("stored-hubs");
    fixture.succeed(&["up", "hubs.toml", "--dir", "hubs", "--detach"]);
    await_validated(&fixture, STORED_TASKS);
}

/// With 7af6e75, these steps halt n1.
#[test]
fn hubs_that_differ_become_equal_and_none_halts() {
    let fixture = unpacked("stored-hubs-differ");
    // So two hubs have the same state, and would outvote the third.
    std::fs::remove_dir_all(fixture.path("hubs/n2/data")).expect("a folder of the test");
    fixture.succeed(&["up", "hubs.toml", "--dir", "hubs", "--detach"]);
    await_validated(&fixture, STORED_TASKS);
    let task =
        |name: u32| json!({ "name": name.to_string(), "service": "sha256", "argument": "a".repeat(1_000) });
    let job = json!((0..10).map(task).collect::<Vec<_>>()).to_string();
    let hub = Client::of(&fixture, 0, "hubs/token");
    for _ in 0..40 {
        let (status, answer) = hub.send("POST /api/v1/tasks", &job);
        assert_eq!(status, 201, "{answer}");
    }
    await_validated(&fixture, STORED_TASKS + 400);
}

#[test]
fn a_new_cluster_trusts_its_workers_and_an_existing_one_keeps_the_policy_of_its_log() {
    const PLAIN: &str = "name = \"c\"\nprotocol = \"tasks\"\nnodes = 2\n";
    let submit = |fixture: &Fixture| {
        let hub = Client::of(fixture, 0, "c/token");
        assert_eq!(hub.send("POST /api/v1/tasks", r#"{"service": "primes", "argument": "9"}"#).0, 201);
    };
    let task = |fixture: &Fixture| fixture.ask(0, "/api/v1/tasks/0");
    {
        let new = Fixture::up_with("trusting", "c", PLAIN, &[]);
        submit(&new);
        within("the first answer to count", || (task(&new)?["stage"] == "validated").then_some(()));
    }
    let old = Fixture::up_with("distrusting", "c", &format!("{PLAIN}policy.trust = \"credibility\""), &[]);
    old.ready(&[0, 1]);
    old.succeed(&["down", "c.toml", "--dir", "c"]);
    old.write_cluster("c.toml", PLAIN);
    old.succeed(&["up", "c.toml", "--dir", "c", "--detach"]);
    submit(&old);
    within("the wish for a second answer", || {
        task(&old)?["waits_for"].as_str()?.contains("a further worker").then_some(())
    });
}
