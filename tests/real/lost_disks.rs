//! Voters with empty, restored and copied disks, as processes.

use std::fs;

use crate::cloud::Client;
use crate::fixture::{Fixture, within, within_showing};

const FILE: &str = "name = 'kv'\nnodes = 3\n[service.kv]\n[service.files]\n";
const TOKEN: &str = "kv/token";

/// A node is ready once it knows a leader. These tests also need the log on all of them.
fn up(name: &str) -> Fixture {
    let fixture = Fixture::up_with(name, "kv", FILE, &[]);
    fixture.ready(&[0, 1, 2]);
    put(&fixture, 0, "white");
    (0..3).for_each(|node| await_replica(&fixture, node, "white"));
    fixture
}

/// Waits until a node knows that a write is committed. A follower learns that with the next heartbeat.
fn await_replica(fixture: &Fixture, node: u32, value: &str) {
    let client = Client::of(fixture, node, TOKEN);
    within_showing(&format!("{value} in the replica of n{node}"), || {
        let (_, held) = client.send("GET /api/v1/kv/colour?stale=true", "");
        if held == value { Ok(()) } else { Err(held) }
    });
}

/// Writes a key, and returns its version.
fn put(fixture: &Fixture, node: u32, value: &str) -> u64 {
    let answer = Client::of(fixture, node, TOKEN).open("PUT /api/v1/kv/colour", value);
    assert!(answer.status().is_success(), "{answer:?}");
    answer.headers()["etag"].to_str().unwrap().trim_matches('"').parse().unwrap()
}

fn get(fixture: &Fixture, node: u32) -> String {
    Client::of(fixture, node, TOKEN).done("kv get colour")
}

/// While n2 is away, n0 and n1 acknowledge a write. Then all stop, and n1 loses its data.
fn lose_disk(fixture: &mut Fixture) {
    fixture.stop(2);
    put(fixture, 0, "blue");
    await_replica(fixture, 0, "blue");
    fixture.succeed(&["down", "--dir", "kv"]);
    fs::remove_dir_all(fixture.path("kv/n1/data")).unwrap();
}

#[test]
fn a_wiped_voter_says_whom_it_waits_for_and_loses_nothing() {
    let mut fixture = up("wiped");
    lose_disk(&mut fixture);
    fixture.restart(1);
    fixture.restart(2);
    fixture.unready(1, "kv", "waits for n0.");
    fixture.restart(0);
    fixture.ready(&[0, 1, 2]);
    assert_eq!(get(&fixture, 1), "blue");
}

#[test]
fn two_empty_voters_wait_for_the_third_and_no_version_goes_back() {
    let mut fixture = up("two-empty");
    let version = put(&fixture, 0, "blue");
    await_replica(&fixture, 0, "blue");
    fixture.succeed(&["down", "--dir", "kv"]);
    for node in [1, 2] {
        fs::remove_dir_all(fixture.path(&format!("kv/n{node}/data"))).unwrap();
        fixture.restart(node);
    }
    let reason = "waits for n0, which may hold a log";
    for node in [1, 2] {
        fixture.unready(node, "kv", reason);
        within("the reason in the status", || {
            fixture.status(node)?["unready"].as_str()?.contains(reason).then_some(())
        });
        within_showing("the reason in the log", || {
            let log = fixture.read(&format!("kv/n{node}/log"));
            if log.contains(reason) { Ok(()) } else { Err(log) }
        });
    }
    // The refusal takes longer than a majority would need to found a log.
    assert_eq!(Client::of(&fixture, 1, TOKEN).status("GET /api/v1/kv/colour"), 503);
    fixture.restart(0);
    fixture.ready(&[0, 1, 2]);
    assert_eq!(get(&fixture, 1), "blue");
    assert!(put(&fixture, 2, "red") > version, "fencing tokens are versions");
}

#[test]
fn alone_goes_on_with_a_warning_and_the_holder_keeps_its_write() {
    let mut fixture = up("alone");
    lose_disk(&mut fixture);
    fixture.restart(2);
    fixture.restart_with(1, &["--alone"]);
    fixture.ready(&[1, 2]);
    within_showing("the warning", || {
        let log = fixture.read("kv/n1/log");
        if log.contains("Acknowledged writes that only they hold are then lost") { Ok(()) } else { Err(log) }
    });
    assert!(put(&fixture, 1, "red") > 1 << 50, "the version of the lost write is not used again");
    fixture.restart(0);
    fixture.unready(0, "kv", "has stopped and keeps its data");
    assert_eq!(get(&fixture, 2), "red", "the others go on");
}

#[test]
fn after_an_old_copy_the_holder_stops_and_the_manual_brings_its_write_back() {
    let mut fixture = up("old-copy");
    put(&fixture, 0, "red");
    fixture.stop(1);
    let copied = std::process::Command::new("cp")
        .arg("-a")
        .args([fixture.path("kv/n1/data"), fixture.path("copy")])
        .status();
    assert!(copied.unwrap().success());
    fixture.restart(1);
    fixture.ready(&[0, 1, 2]);
    lose_disk(&mut fixture);
    fs::rename(fixture.path("copy"), fixture.path("kv/n1/data")).unwrap();
    fixture.restart(1);
    fixture.restart(2);
    fixture.ready(&[1, 2]);
    assert_eq!(get(&fixture, 1), "red");
    fixture.restart(0);
    fixture.unready(0, "kv", "has stopped and keeps its data");
    fixture.succeed(&["down", "--dir", "kv"]);
    for node in [1, 2] {
        fs::rename(fixture.path(&format!("kv/n{node}/data")), fixture.path(&format!("moved{node}"))).unwrap();
    }
    fixture.succeed(&["up", "kv.toml", "--dir", "kv", "--detach"]);
    fixture.ready(&[0, 1, 2]);
    assert_eq!(get(&fixture, 2), "blue");
}

#[test]
fn one_backup_restored_twice_hands_out_no_version_twice() {
    let fixture = up("restored-twice");
    put(&fixture, 0, "red");
    fixture.back_up();
    let mut last = put(&fixture, 0, "blue");
    for _ in 0..2 {
        fixture.restore();
        fixture.ready(&[0, 1, 2]);
        assert_eq!(get(&fixture, 1), "red");
        let version = put(&fixture, 2, "green");
        assert!(last < version && version < 1 << 53, "{version} after {last}");
        last = version;
    }
    fixture.succeed(&["down", "--dir", "kv"]);
    fs::remove_dir_all(fixture.path("kv")).unwrap();
    let restore =
        |floor: u64| fixture.seedbed(["restore", "copy.tar", "kv", "--version-floor", &floor.to_string()]);
    assert_eq!(restore(1 << 53).code, Some(2));
    assert_eq!(restore(1 << 52).code, Some(0));
    fixture.succeed(&["up", "kv.toml", "--dir", "kv", "--detach"]);
    fixture.ready(&[0, 1, 2]);
    assert!(put(&fixture, 0, "grey") > 1 << 52);
}

#[test]
fn a_backup_follows_an_interrupted_one_and_that_of_a_node_warns() {
    let fixture = up("node-backup");
    fs::create_dir_all(fixture.path("n.tar.partial/files/data")).unwrap();
    fixture.write("n.tar.partial/unfinished", "half of an archive");
    let told = fixture.seedbed(["backup", "kv/n0", "n.tar"]);
    assert_eq!(told.code, Some(0), "{told:?}");
    assert!(told.out.contains("the cluster key") && told.err.contains("do not restore a cloud"), "{told:?}");
    assert!(!fixture.path("n.tar.partial").exists());
    fs::create_dir(fixture.path("m.tar.partial")).unwrap();
    fixture.write("m.tar.partial/notes", "not of a backup");
    assert_eq!(fixture.seedbed(["backup", "kv/n0", "m.tar"]).code, Some(2));
    assert!(fixture.path("m.tar.partial/notes").exists() && !fixture.path("m.tar").exists());
}
