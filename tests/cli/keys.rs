//! Keys and tokens as a user makes them.

use std::os::unix::fs::PermissionsExt;

use crate::fixture::{Fixture, closed_address};

const NODE: &str = r#"
cluster = "elections"
epoch = 1
node = 0
protocol = "raft"
listen = "127.0.0.1:7100"

[[member]]
index = 0
address = "ADDRESS"
keys = ["KEY"]
"#;

/// The folder of a node that has a key, with the address at which it is reached.
fn node(name: &str, address: &str) -> Fixture {
    let fixture = Fixture::new(name);
    let made = fixture.seedbed(["key", "new"]);
    assert_eq!((made.code, made.err.as_str()), (0, ""));
    let text = NODE.replace("KEY", made.out.trim()).replace("ADDRESS", address);
    fixture.write("NODE.toml", text);
    fixture
}

/// A line of standard output, and nothing else.
fn line(fixture: &Fixture, arguments: &[&str]) -> String {
    let told = fixture.seedbed(arguments.iter().copied());
    assert_eq!((told.code, told.err.as_str(), told.out.lines().count()), (0, "", 1), "{told:?}");
    told.out.trim().into()
}

fn refused(fixture: &Fixture, arguments: &[&str], why: &str) {
    let told = fixture.seedbed(arguments.iter().copied());
    assert_eq!((told.code, told.out.as_str()), (2, ""), "{told:?}");
    assert!(told.err.contains(why), "{why}: {told:?}");
}

#[test]
fn a_key_is_made_once_and_its_public_half_shown() {
    let fixture = Fixture::new("keys");
    let public = line(&fixture, &["key", "new", "my.key"]);
    assert_eq!(line(&fixture, &["key", "show", "my.key"]), public);
    assert!(!fixture.read("my.key").contains(&public));
    refused(&fixture, &["key", "new", "my.key"], "my.key");
    assert_eq!(line(&fixture, &["key", "show", "my.key"]), public);
    let open = std::fs::Permissions::from_mode(0o640);
    std::fs::set_permissions(fixture.path("my.key"), open).unwrap();
    refused(&fixture, &["key", "show", "my.key"], "chmod 600 my.key");
}

#[test]
fn a_token_is_one_line_and_shows_nothing_of_the_key() {
    let fixture = node("tokens", "127.0.0.1:7100");
    let (one, other) = (
        line(&fixture, &["token", "new"]),
        line(&fixture, &["token", "new", "NODE.toml", "--lifetime", "5m"]),
    );
    assert!(one.starts_with("seedbed1-") && one != other);
    let secret = fixture.read("key");
    let secret = secret.trim().rsplit(' ').next().unwrap();
    assert!(!one.contains(&secret[..20]));
    refused(&fixture, &["token", "new", "NODE.toml", "--lifetime", "soon"], "--lifetime");
    for lifetime in ["0s", "8d"] {
        refused(&fixture, &["token", "new", "NODE.toml", "--lifetime", lifetime], "from 1 s to 7 days");
    }
}

#[test]
fn a_machine_that_cannot_join_is_told_why() {
    let (closed, _held) = closed_address();
    let fixture = node("strangers", &closed);
    let token = line(&fixture, &["token", "new"]);
    refused(&fixture, &["join", &token[..token.len() - 1], "--dir", "new"], "not a complete join token");
    assert!(!fixture.has("new"));
    refused(&fixture, &["join", &token, "--dir", "new"], &format!("{closed}: "));
    assert!(!fixture.has("new/NODE.toml"));
    fixture.write("new/NODE.toml", "");
    refused(&fixture, &["join", &token, "--dir", "new"], "exists already");
}
