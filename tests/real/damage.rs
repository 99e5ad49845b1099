//! What the store tells of files that cannot be read, and of disks that have lost chunks.

use std::fs;
use std::os::unix::fs::FileExt;

use serde_json::{Value, json};

use crate::cloud::{ADMIN, Client};
use crate::fixture::{Fixture, within};

const SEGMENT: &str = "data/chunks/0000000001.pack";

fn up(name: &str, nodes: u32) -> Fixture {
    let file =
        format!("protocol = 'files'\nnodes = {nodes}\nparams = {{ copies = {nodes}, timeout = '4s' }}");
    Fixture::up_with(name, "cloud", &file, &[])
}

fn put(fixture: &Fixture, name: &str, size: usize) {
    let (status, answer) =
        Client::of(fixture, 0, ADMIN).send(&format!("PUT /api/v1/files/{name}"), &"x".repeat(size));
    assert_eq!(status, 201, "{answer}");
}

fn health_when(fixture: &Fixture, what: &str, holds: impl Fn(&Value) -> bool) {
    within(what, || holds(&fixture.ask(0, "/api/v1/storage/health")?).then_some(()));
}

#[test]
fn fresh_copies_are_no_alarm_and_damage_from_before_the_start_is_one() {
    let mut fixture = up("damage-start", 3);
    let are_all_up = |health: &Value| (0..3).all(|node| health["nodes"][node]["state"] == "up");
    health_when(&fixture, "three nodes", are_all_up);
    for name in ["a", "b", "c"] {
        put(&fixture, name, 5000);
        Client::of(&fixture, 0, ADMIN).done("files health");
    }
    health_when(&fixture, "all copies", |health| health["chunks_by_copies"][3] == 3);

    // One chunk rots at n1. At n2, the segment cannot even be opened.
    fixture.kill(1);
    fixture.kill(2);
    let segment = fs::File::options().write(true).open(fixture.path(&format!("cloud/n1/{SEGMENT}")));
    segment.unwrap().write_all_at(b"rotten", 64 << 10).unwrap();
    let segment = fixture.path(&format!("cloud/n2/{SEGMENT}"));
    fs::remove_file(&segment).unwrap();
    fs::create_dir(&segment).unwrap();
    for (node, damaged) in [(1, 1), (2, 3)] {
        fixture.restart(node);
        let (metric, warning) =
            (format!("seedbed_files_damaged_total {damaged}\n"), format!("its start: {damaged};"));
        within("the metric", || fixture.text(node, "/metrics")?.contains(&metric).then_some(()));
        within("the warning", || {
            fixture.read(&format!("cloud/n{node}/log")).contains(&warning).then_some(())
        });
    }
    assert!(fixture.read("cloud/n2/log").contains("0000000001.unreadable"));
    health_when(&fixture, "the repair", |health| are_all_up(health) && health["chunks_by_copies"][3] == 3);
}

#[test]
fn files_that_cannot_be_read_are_listed_with_the_reason() {
    let mut fixture = up("damage-list", 1);
    put(&fixture, "lost", 5000);
    put(&fixture, "small", 10);
    fixture.kill(0);
    fs::remove_file(fixture.path(&format!("cloud/n0/{SEGMENT}"))).unwrap();
    fixture.restart(0);
    health_when(&fixture, "the loss", |health| health["nodes"][0]["state"] == "up");
    put(&fixture, "whole", 5000);
    let listed = Client::of(&fixture, 0, ADMIN).run("files health --damaged");
    let end = "files that cannot be read: 1\nlost: no node has a copy of a chunk\n";
    assert!(listed.code == Some(1) && listed.out.ends_with(end), "{listed:?}");
    Client::of(&fixture, 0, ADMIN).done("files rm lost");
    Client::of(&fixture, 0, ADMIN).done("files rm whole");

    fixture.kill(0);
    let key = fixture.read("cloud/cluster-key");
    fixture.write(
        "cloud/n0/NODE.toml",
        &fixture.read("cloud/n0/NODE.toml").replace(key.trim(), &"n".repeat(32)),
    );
    fixture.restart(0);
    health_when(&fixture, "the count", |health| {
        health["undecryptable_files"] == 1 && health["state"] == "unavailable"
    });
    let page = fixture.ask(0, "/api/v1/storage/damaged").unwrap();
    assert_eq!(
        page,
        json!({ "files": [{ "name": "small", "damage": "undecryptable", "nodes": [] }], "next": null })
    );
}
