//! A machine joins a running cluster with one pasted line.

use serde_json::Value;

use crate::fixture::{Fixture, within};

const ALL: &[u32] = &[0, 1, 2, 3, 4];

fn token(fixture: &Fixture, node: u32) -> String {
    let told = fixture.seedbed(["token", "new", &format!("five/n{node}/NODE.toml")]);
    assert_eq!((told.code, told.out.lines().count()), (Some(0), 1), "{told:?}");
    told.out.trim().into()
}

/// What a node that joined in this folder says of itself.
fn status(fixture: &Fixture, folder: &str) -> Option<Value> {
    fixture.ask_joined(folder, "/api/v1/status")
}

/// Once it follows the leader of these voters. A busy machine may cause an election at any time, so each look asks them anew.
fn follows(fixture: &Fixture, folder: &str, voters: &[u32]) -> Value {
    within("the new member to follow", || {
        let (leader, term) = fixture.leader(voters, |_, _| true);
        let leader = format!("n{leader}");
        let term = term.to_string();
        let status = status(fixture, folder)?;
        let facts = &status["facts"];
        (facts["leader"] == leader && facts["term"] == term).then_some(status)
    })
}

#[test]
fn a_machine_joins_follows_and_is_remembered() {
    let mut fixture = Fixture::up("join", &[]);
    fixture.leader(ALL, |_, _| true);
    let token = token(&fixture, 0);
    let joined = fixture.spawn(["join", &token, "--dir", "new"], "log");
    let seen = follows(&fixture, "new", ALL);
    assert_eq!(seen["role"], "follower");
    assert!(seen["node"].as_u64() >= Some(1 << 16), "{seen}");

    let again = fixture.seedbed(["join", &token, "--dir", "other"]);
    assert_eq!((again.code, again.err.contains("the token has been used")), (Some(2), true), "{again:?}");

    // Without the one that let it in, and with another leader.
    let leader = fixture.leader(ALL, |_, _| true);
    fixture.kill(leader.0);
    let rest: Vec<u32> = ALL.iter().copied().filter(|node| *node != leader.0).collect();
    let next = fixture.leader(&rest, |_, term| term > leader.1);
    follows(&fixture, "new", &rest);

    // Everybody remembers it, and it remembers everybody.
    fixture.child(joined).ask_to_stop();
    assert_eq!(fixture.end(joined), Some(0), "{}", fixture.read("log"));
    fixture.seedbed(["down", "--dir", "five"]);
    let up = fixture.seedbed(["up", "five.toml", "--dir", "five", "--detach"]);
    assert_eq!(up.code, Some(0), "{up:?}");
    let file = fixture.path("new/NODE.toml").display().to_string();
    fixture.spawn(["node", &file], "log");
    fixture.leader(ALL, |_, term| term > next.1);
    follows(&fixture, "new", ALL);
}

#[test]
fn a_member_that_joined_follows_a_new_configuration() {
    let mut fixture = Fixture::up("join-epoch", &[]);
    fixture.leader(ALL, |_, _| true);
    let token = token(&fixture, 0);
    fixture.spawn(["join", &token, "--dir", "new"], "log");
    follows(&fixture, "new", ALL);

    // Three voters instead of five: another epoch, whose members talk to none of the old one.
    fixture.seedbed(["down", "--dir", "five"]);
    let file = fixture.read("five.toml").replace("nodes = 5", "nodes = 3\nepoch = 2");
    fixture.write("five.toml", &file);
    let up = fixture.seedbed(["up", "five.toml", "--dir", "five", "--detach"]);
    assert_eq!(up.code, Some(0), "{up:?}");
    follows(&fixture, "new", &[0, 1, 2]);
    assert!(fixture.read("log").contains("new configuration"), "{}", fixture.read("log"));
}
