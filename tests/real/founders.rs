//! The only voter of a cluster of `documents` loses its data, after other machines have joined it.

use std::fs;

use seedbed_real::deploy::NodePlan;

use crate::cloud::Client;
use crate::fixture::{CommandOutput, Fixture, within, within_showing};

const DESK: &str =
    "name = 'desk'\nprotocol = 'documents'\nnodes = 1\nparams = { every = '200ms', collections = [] }\n";
const STOCK: &str = "/api/v1/collections/items/documents/stock";

fn founder(fixture: &Fixture) -> Client<'_> {
    Client::of(fixture, 0, "desk/token")
}

fn up(name: &str) -> Fixture {
    let fixture = Fixture::up_with(name, "desk", DESK, &[]);
    fixture.ready(&[0]);
    founder(&fixture).done(r#"docs create items --schema {"fields":{"/n":"counter"}}"#);
    founder(&fixture).done(r#"docs put items stock {"n":1000}"#);
    fixture
}

/// Returns the number of the process, once it has the document.
fn join(fixture: &mut Fixture, folder: &str) -> usize {
    let token = fixture.succeed(&["token", "new", "desk/n0/NODE.toml"]);
    let process = fixture.spawn(["join", token.trim(), "--dir", folder], &format!("{folder}.log"));
    within("the document", || (ask(fixture, folder, "docs get items stock")?.code == Some(0)).then_some(()));
    process
}

fn stop(fixture: &mut Fixture, process: usize) {
    fixture.child(process).ask_to_stop();
    assert_eq!(fixture.end(process), Some(0));
}

fn start(fixture: &mut Fixture, folder: &str) -> usize {
    fixture.spawn(["node", &format!("{folder}/NODE.toml")], &format!("{folder}.log"))
}

fn plan(fixture: &Fixture, folder: &str) -> Option<NodePlan> {
    NodePlan::load(&fixture.path(&format!("{folder}/NODE.toml")), &seedbed::protocols::built_in()).ok()
}

fn ask(fixture: &Fixture, folder: &str, line: &str) -> Option<CommandOutput> {
    let api = format!("http://{}", plan(fixture, folder)?.file.api.listen?);
    Some(fixture.seedbed(line.split(' ').chain(["--api", &api, "--token-file", &format!("{folder}/token")])))
}

fn add_one(fixture: &Fixture, copies: u32) {
    founder(fixture).done(&format!(r#"docs patch items stock {{"n":{{"$add":1}}}} --copies {copies}"#));
}

fn await_stock(fixture: &Fixture, count: u64) {
    within_showing("the stock", || {
        let (_, stock) = founder(fixture).send(&format!("GET {STOCK}"), "");
        if stock["n"] == count { Ok(()) } else { Err(stock) }
    });
}

#[test]
fn a_founder_with_an_empty_disk_waits_for_its_members() {
    let mut fixture = up("founder-empty");
    let laptop = join(&mut fixture, "laptop");
    stop(&mut fixture, laptop);
    fixture.stop(0);
    fs::remove_dir_all(fixture.path("desk/n0/data")).unwrap();
    fixture.restart(0);
    fixture.await_readiness(0, "/readyz", "not synced");
    start(&mut fixture, "laptop");
    fixture.ready(&[0]);
    await_stock(&fixture, 1000);
}

#[test]
fn a_founder_with_a_backup_from_before_its_members_counts_right_and_keeps_out_a_revoked_one() {
    let mut fixture = up("founder-restored");
    fixture.back_up();
    let [laptop, thief] = ["laptop", "thief"].map(|folder| join(&mut fixture, folder));
    stop(&mut fixture, thief);
    founder(&fixture).done(&format!("key revoke n{}", *plan(&fixture, "thief").unwrap().file.node));
    add_one(&fixture, 2);
    within("the revocation at the laptop", || {
        let roster: serde_json::Value =
            serde_json::from_str(&fixture.read("laptop/data/roster.json")).ok()?;
        roster["revoked"].get(0).map(drop)
    });
    stop(&mut fixture, laptop);

    fixture.restore();
    fixture.ready(&[0]);
    add_one(&fixture, 1);
    // Both are calling when the founder starts.
    fixture.stop(0);
    start(&mut fixture, "thief");
    start(&mut fixture, "laptop");
    within("the laptop", || (ask(&fixture, "laptop", "docs get items stock")?.code == Some(0)).then_some(()));
    fixture.restart(0);
    fixture.ready(&[0]);
    await_stock(&fixture, 1002);
    within_showing("the refusal", || {
        let log = fixture.read("thief.log");
        if log.contains("revoked") { Ok(()) } else { Err(log) }
    });
    assert!(ask(&fixture, "thief", "docs get items stock").unwrap().out.contains("1000"));
    // The two that are left are all members.
    assert_eq!(founder(&fixture).send(&format!("PATCH {STOCK}?copies=3"), "{}").0, 400);
    add_one(&fixture, 2);
}
