//! Three replicas of keys and values: any two are enough, whatever command asks any of them.

use serde_json::Value;

use crate::fixture::{CommandOutput, Fixture, within};

const THREE: &str = r#"
name = "kv"
protocol = "kv"
nodes = 3
"#;

/// A command for these nodes, in turn.
fn run(fixture: &Fixture, nodes: &[u32], arguments: &[&str]) -> CommandOutput {
    let mut all: Vec<String> = arguments[..2].iter().map(ToString::to_string).collect();
    for api in nodes.iter().filter_map(|node| fixture.api(*node)) {
        all.extend(["--api".to_owned(), api]);
    }
    all.extend(["--token-file".to_owned(), "kv/token".to_owned()]);
    all.extend(arguments[2..].iter().map(ToString::to_string));
    fixture.seedbed(all)
}

/// What a command prints that must work.
fn done(fixture: &Fixture, nodes: &[u32], arguments: &[&str]) -> String {
    let output = run(fixture, nodes, arguments);
    assert_eq!(output.code, Some(0), "{arguments:?}: {output:?}");
    output.out.trim_end().to_owned()
}

fn leader(fixture: &Fixture, nodes: &[u32]) -> u32 {
    within("a leader", || {
        let found = nodes.iter().find_map(|node| fixture.ask(*node, "/api/v1/voters"))?;
        found["leader"].as_u64().map(|leader| leader as u32)
    })
}

#[test]
fn any_node_answers_and_the_death_of_the_leader_loses_nothing() {
    let mut fixture = Fixture::up_with("kv", "kv", THREE, &[]);
    let all = [0, 1, 2];
    let first = leader(&fixture, &all);
    let version = done(&fixture, &[(first + 1) % 3], &["kv", "put", "colour", "blue"]);
    assert_eq!(done(&fixture, &[(first + 2) % 3], &["kv", "get", "colour"]), "blue");
    let stale = run(&fixture, &all, &["kv", "put", "colour", "red", "--expect", "1"]);
    assert_eq!(stale.code, Some(1), "{stale:?}");
    done(&fixture, &all, &["kv", "put", "colour", "red", "--expect", &version]);
    fixture.kill(first);
    let left: Vec<u32> = all.into_iter().filter(|node| *node != first).collect();
    // The first address belongs to nobody now: the command asks the next one.
    assert_eq!(done(&fixture, &[first, left[0], left[1]], &["kv", "get", "colour"]), "red");
    done(&fixture, &left, &["kv", "put", "shape", "round"]);
    let second = leader(&fixture, &left);
    assert_ne!(second, first);
    // The old leader catches up. Then it does without the new one.
    fixture.restart(first);
    within("the old leader to catch up", || {
        let stale = fixture.text(first, "/api/v1/kv/shape?stale=true");
        stale.filter(|shape| shape == "round")
    });
    fixture.kill(second);
    let left: Vec<u32> = all.into_iter().filter(|node| *node != second).collect();
    assert_eq!(done(&fixture, &left, &["kv", "list", "--prefix", "s"]), "shape\tround");
    // One node alone answers only what may be old.
    let last = left.iter().copied().find(|node| *node != first).unwrap_or(first);
    fixture.kill(last);
    assert_eq!(fixture.text(first, "/api/v1/kv/shape?stale=true").as_deref(), Some("round"));
}

#[test]
fn a_lock_has_one_holder_and_its_number_rises() {
    let mut fixture = Fixture::up_with("kv-lock", "kv", THREE, &[]);
    let node = leader(&fixture, &[0, 1, 2]);
    let api = fixture.api(node).expect("an address");
    let lock = |script: &str| -> Vec<String> {
        [
            "kv",
            "lock",
            "--api",
            &api,
            "--token-file",
            "kv/token",
            "--ttl",
            "5s",
            "job",
            "--",
            "sh",
            "-c",
            script,
        ]
        .map(str::to_owned)
        .to_vec()
    };
    // The command outlasts the lease, which must be renewed. The lease is long enough for several elections.
    let holder =
        fixture.spawn(lock("echo $SEEDBED_LOCK > first; sleep 6; echo $SEEDBED_LOCK >> order"), "holder");
    within("the lock to be held", || Some(()).filter(|()| !fixture.read("first").is_empty()));
    let next = fixture.seedbed(lock("echo $SEEDBED_LOCK >> order; exit 7"));
    assert_eq!(next.code, Some(7), "{next:?}");
    assert_eq!(fixture.end(holder), Some(0));
    let numbers: Vec<u64> =
        fixture.read("order").lines().map(|line| line.parse().expect("a number")).collect();
    assert!(numbers.len() == 2 && numbers[0] < numbers[1], "{numbers:?}");
}

#[test]
fn a_command_ends_when_its_lock_can_no_longer_be_renewed() {
    let mut fixture = Fixture::up_with("kv-lost-lock", "kv", THREE, &[]);
    let node = leader(&fixture, &[0, 1, 2]);
    let api = fixture.api(node).expect("an address");
    let script =
        "trap 'echo ended > ended; exit' TERM; echo $SEEDBED_LOCK > first; while :; do sleep 0.1; done";
    let arguments = ["kv", "lock", "--api", &api, "--token-file", "kv/token", "--ttl", "10s", "job", "--"];
    let holder = fixture.spawn(arguments.iter().copied().chain(["sh", "-c", script]), "holder");
    within("the lock to be held", || Some(()).filter(|()| !fixture.read("first").is_empty()));
    (0..3).for_each(|node| fixture.kill(node));
    assert_eq!(fixture.end(holder), Some(1));
    assert_eq!(fixture.read("ended").trim(), "ended");
}

#[test]
fn voters_come_and_go_while_the_cluster_runs() {
    let mut fixture =
        Fixture::up_with("kv-voters", "kv", THREE, &["--set", "nodes=4", "--set", "voters=[0, 1, 2]"]);
    leader(&fixture, &[0, 1, 2]);
    // A node without a replica forwards what it is asked.
    done(&fixture, &[3], &["kv", "put", "a", "1"]);
    done(&fixture, &[3], &["members", "add", "n3"]);
    done(&fixture, &[3], &["members", "remove", "n0"]);
    fixture.kill(0);
    let members = within("the new members", || {
        let members: Value = fixture.ask(3, "/api/v1/voters")?;
        let voters = members["members"].as_array()?.iter().map(|member| member["node"].as_u64());
        Some(voters.collect::<Option<Vec<u64>>>()?).filter(|voters| *voters == [1, 2, 3])
    });
    assert_eq!(members.len(), 3);
    fixture.kill(1);
    assert_eq!(done(&fixture, &[3, 2], &["kv", "get", "a"]), "1");
}

#[test]
fn a_backup_holds_the_log() {
    let fixture = Fixture::up_with("kv-backup", "kv", THREE, &["--set", "params.checkpoint=1KiB"]);
    leader(&fixture, &[0, 1, 2]);
    for number in 0..40 {
        done(&fixture, &[number % 3], &["kv", "put", &format!("k{number}"), &number.to_string()]);
    }
    fixture.back_up();
    done(&fixture, &[0], &["kv", "put", "k0", "later"]);
    fixture.restore();
    leader(&fixture, &[0, 1, 2]);
    assert_eq!(done(&fixture, &[1], &["kv", "list"]).lines().count(), 40);
    assert_eq!(done(&fixture, &[2], &["kv", "get", "k0"]), "0");
}
