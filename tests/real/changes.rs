//! `seedbed up` with a file or a folder that has changed: what it refuses, and what it warns of.

use std::fs;

use crate::cloud::{ADMIN, Client};
use crate::fixture::{CommandOutput, Fixture, within, within_showing};

const FILE: &str = "nodes = 3\n[service.access]\n[service.files]\ncopies = 1\n[service.kv]";
const SERVICES: [&str; 3] = ["access", "files", "kv"];

fn up(fixture: &Fixture, sets: &[&str]) -> CommandOutput {
    let sets = sets.iter().flat_map(|set| ["--set", set]);
    fixture.seedbed(["up", "cloud.toml", "--dir", "cloud", "--detach"].into_iter().chain(sets))
}

fn down(fixture: &Fixture) {
    fixture.succeed(&["down", "--dir", "cloud"]);
}

/// Returns what the command has printed as warnings.
#[track_caller]
fn starts(fixture: &Fixture, sets: &[&str]) -> String {
    let output = up(fixture, sets);
    assert_eq!(output.code, Some(0), "{sets:?}: {output:?}");
    output.err.split_inclusive('\n').filter(|line| !line.starts_with("note: ")).collect()
}

#[track_caller]
fn is_refused(fixture: &Fixture, sets: &[&str], reason: &str) {
    let before = fixture.read("cloud/n0/NODE.toml");
    let output = up(fixture, sets);
    assert!(output.code == Some(2) && output.err.contains(reason), "{sets:?}: {output:?}");
    assert_eq!(fixture.read("cloud/n0/NODE.toml"), before);
}

/// For a command that does no harm twice. On a busy machine, elections may outlast the patience of a node.
#[track_caller]
fn repeat_until_done(client: &Client<'_>, line: &str) {
    within_showing(line, || {
        let output = client.run(line);
        if output.code == Some(0) { Ok(()) } else { Err(output) }
    });
}

#[test]
fn voters_and_nodes_change_in_the_file_only_after_they_have_in_the_logs() {
    let fixture = Fixture::up_with("changes-nodes", "cloud", FILE, &[]);
    fixture.ready(&[0, 1, 2]);
    down(&fixture);
    is_refused(&fixture, &["nodes=4", "epoch=2"], "the log of `kv` has n0 n1 n2");
    assert!(!fixture.path("cloud/n3").exists());

    let with_fourth = ["nodes=4", "voters=[0, 1, 2]"];
    assert_eq!(starts(&fixture, &with_fourth), "");
    let admin = Client::of(&fixture, 0, ADMIN);
    let health = || admin.send("GET /api/v1/storage/health", "").1;
    for service in SERVICES {
        repeat_until_done(&admin, &format!("members add n3 --service {service}"));
    }
    within("the new node in the store", || (health()["nodes"][3]["state"] == "up").then_some(()));
    // So the only copy is on the new node, and stays there.
    for node in 0..3 {
        repeat_until_done(&admin, &format!("files node n{node} --weight 0"));
    }
    within("a written file", || (admin.send("PUT /api/v1/files/a", &"a".repeat(5000)).0 < 300).then_some(()));
    within("chunks on the new node alone", || {
        let health = health();
        (0..4).all(|node| (health["nodes"][node]["chunks"] == 0) == (node < 3)).then_some(())
    });
    down(&fixture);
    is_refused(&fixture, &[], "the log of `access` has n0 n1 n2 n3");
    assert!(starts(&fixture, &with_fourth).contains("but the file names n0 n1 n2: the log decides"));
    down(&fixture);

    let four = ["nodes=4", "epoch=2"];
    assert_eq!(starts(&fixture, &four), "");
    for service in SERVICES {
        repeat_until_done(&admin, &format!("members remove n3 --service {service}"));
    }
    down(&fixture);
    is_refused(&fixture, &["epoch=3"], r#"without n3, 1 file ("a") would lose the last copy"#);

    starts(&fixture, &four);
    repeat_until_done(&admin, "files node n0 --weight 1");
    repeat_until_done(&admin, "files node n3 --weight 0");
    within("an empty node", || (health()["nodes"][3]["chunks"] == 0).then_some(()));
    down(&fixture);
    assert_eq!(starts(&fixture, &["epoch=3"]), "");
    within("the file", || (admin.send("GET /api/v1/files/a", "").1 == "a".repeat(5000)).then_some(()));
}

#[test]
fn secrets_that_the_data_need_are_never_replaced() {
    let fixture = Fixture::up_with("changes-secrets", "cloud", FILE, &["--set", "nodes=1"]);
    let admin = Client::of(&fixture, 0, ADMIN);
    assert_eq!(admin.send("PUT /api/v1/files/a", "text").0, 201);
    down(&fixture);
    for (name, reason) in
        [("cloud/secret", "the secret of the members is missing"), ("cloud/cluster-key", "key is missing")]
    {
        let kept = fixture.read(name);
        fs::remove_file(fixture.path(name)).unwrap();
        is_refused(&fixture, &["nodes=1"], reason);
        assert!(!fixture.path(name).exists());
        fixture.write(name, "\n");
        is_refused(&fixture, &["nodes=1"], reason);
        fixture.write(name, &kept);
    }
    let (old, new) = (fixture.read("cloud/cluster-key"), "n".repeat(32));
    fixture.write("cloud/cluster-key", &new);
    is_refused(&fixture, &["nodes=1"], r#"without which 1 file ("a") cannot be read"#);
    fixture.write("cloud/cluster-key", &format!("{new}\n{old}"));
    starts(&fixture, &["nodes=1"]);
    admin.done("files rekey");
    down(&fixture);
    fixture.write("cloud/cluster-key", &new);
    fixture.write("cloud/secret", &"s".repeat(32));
    assert!(starts(&fixture, &["nodes=1"]).contains("the keys of all users are invalid"));
    assert_eq!(admin.send("GET /api/v1/files/a", "").1, "text");
}

#[test]
fn the_number_of_hubs_is_not_lowered() {
    let file = "nodes = 3\nreplicas = 2\nservice.tasks.protocol = 'scheduler'";
    let fixture = Fixture::up_with("changes-hubs", "cloud", file, &[]);
    within("two hubs", || {
        let status = fixture.status(0)?;
        (status["services"][0]["facts"]["committed"].as_str()? != "0").then_some(())
    });
    down(&fixture);
    is_refused(&fixture, &["replicas=1"], "set `replicas = 2`");
}

#[test]
fn a_planted_flaw_is_told_by_up_the_log_and_status() {
    let fixture = Fixture::of("changes-flaw", "cloud", seedbed::protocols::built_in());
    for (file, told) in [
        ("protocol = 'kv'\nparams.flaw = 'unsynced'", "unsynced"),
        ("service.kv.flaw = 'none'\nservice.files = { copies = 1, log.flaw = 'repeats' }", "log.repeats"),
    ] {
        fixture.write_cluster("cloud.toml", &format!("nodes = 1\n{file}"));
        let warnings = starts(&fixture, &[]);
        let status = Client::of(&fixture, 0, ADMIN).done("status");
        for text in [warnings, fixture.read("cloud/n0/log"), status] {
            let lines: Vec<&str> = text.lines().filter(|line| line.contains("deliberate bug")).collect();
            assert!(matches!(lines[..], [line] if line.contains(told)), "{text}");
        }
        down(&fixture);
        fs::remove_dir_all(fixture.path("cloud")).unwrap();
    }
}

#[test]
fn a_removed_voter_is_ready_and_the_last_spare_one_goes_only_by_force() {
    const LOGS: [&str; 5] = ["access", "cache", "files", "kv", "services"];
    let file = "nodes = 4\nvoters = [0, 1, 2, 3]\n[service.access]\n[service.files]\n[service.kv]\n[service.services]\n\
                [service.cache]\norigin = 'files:site'\nlisten = '127.0.0.1:0'";
    let mut fixture = Fixture::up_with("removed-voters", "cloud", file, &[]);
    fixture.ready(&[0, 1, 2, 3]);
    fixture.kill(3);
    let admin = Client::of(&fixture, 0, ADMIN);
    let is_refused = |change: &str, service: &str, left: &str| {
        within_showing("the refusal", || {
            let output = admin.run(&format!("members {change} --service {service}"));
            if output.code == Some(0) {
                // On a busy machine, n2 may seem to have failed for a moment, and then the guard lets it go.
                repeat_until_done(&admin, &format!("members add n2 --service {service}"));
            }
            if output.err.contains(left) && output.err.contains("--force") { Ok(()) } else { Err(output) }
        });
    };
    for service in LOGS {
        within("the leader to miss n3", || {
            admin.run(&format!("members list --service {service}")).out.contains("unknown").then_some(())
        });
        is_refused("remove n2", service, "2 of 3 voters");
        repeat_until_done(&admin, &format!("members remove n3 --service {service}"));
        is_refused("add n2 --learner", service, "2 of 2 voters");
        repeat_until_done(&admin, &format!("members remove n2 --force --service {service}"));
    }
    fixture.kill(2);
    for node in [2, 3] {
        fixture.restart(node);
    }
    fixture.ready(&[0, 1, 2, 3]);
}
