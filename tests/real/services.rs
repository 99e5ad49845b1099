//! Functions of users and of the program, by the command and by the client crate.

use seedbed_client::{Error, blocking};
use serde_json::json;

use crate::cloud::{ADMIN, Client, up};
use crate::fixture::{Fixture, within};

/// Answers its parameters and its input. Without an input, it never returns.
const ECHO: &str = r#"(module (memory (export "memory") 99) (global $used (mut i32) (i32.const 0))
  (func (export "alloc") (param i32) (result i32) (global.get $used))
  (func (export "configure") (param i32 i32) (global.set $used (local.get 1)))
  (func (export "run") (param i32 i32) (result i64)
    (loop (br_if 0 (i32.eqz (local.get 1))))
    (i64.extend_i32_u (i32.add (local.get 0) (local.get 1))))"#;

/// The module takes several entries of the log.
pub(crate) fn add_echo(fixture: &Fixture, admin: &Client<'_>) {
    std::fs::write(
        fixture.path("echo.wasm"),
        wat::parse_str(format!("{ECHO} (data \"{}\"))", "x".repeat(300_000))).unwrap(),
    )
    .unwrap();
    admin.done("function add echo echo.wasm --fuel 100000 --repeatable");
}

fn client(fixture: &Fixture) -> blocking::Client {
    blocking::Client::new(
        &[0, 1].map(|node| format!("http://{}", fixture.api(node).unwrap())),
        &fixture.token(),
    )
    .unwrap()
}

#[test]
fn a_function_runs_on_all_nodes_and_outlasts_a_killed_one_and_a_backup() {
    let mut fixture = up("services-calls");
    let (admin, cloud) = (Client::of(&fixture, 3, ADMIN), client(&fixture));
    add_echo(&fixture, &admin);
    within("calls on all nodes", || {
        assert_eq!(cloud.send_data_with_params("!", "echo", &[("a", "b&c")]).unwrap(), "a=b%26c!");
        (cloud.statistics().unwrap().iter().filter(|node| node.completed > 0).count() == 5).then_some(())
    });
    assert!(cloud.send_data(vec![7; 5 << 20], "echo").unwrap() == vec![7; 5 << 20]);
    let user = admin.user("app", "services:write:ec*");
    for (client, line, cause) in [
        (&user, "call echo", "fuel"),
        (&user, "call eco", "no such function"),
        (&user, "call hide to=x", "no grant"),
        (&admin, "call hide", "needs a receiver"),
        (&admin, "function add a echo.wasm --fuel 0", "no limit may be 0"),
        (&user, "function remove echo", "no grant"),
        (&admin, "function add hide echo.wasm", "has this name"),
        (&admin, "function add a/b echo.wasm", "a name"),
        (&admin, "function add a app", "binary format"),
        (&admin, "function add a echo.wasm --time 1h", "at most"),
    ] {
        assert!(client.pipe(line, "/dev/null", "out").unwrap_err().contains(cause), "{line}");
    }
    fixture.back_up();
    fixture.kill(0);
    assert_eq!(within("another node", || cloud.send_data("a", "echo").ok()), "a");
    fixture.restore();
    assert_eq!(within("the restored function", || client(&fixture).send_data("b", "echo").ok()), "b");
}

#[test]
fn only_the_receiver_reveals_a_hidden_picture() {
    let fixture =
        Fixture::up_with("services-hide", "cloud", "nodes = 1\n[service.access]\n[service.services]", &[]);
    let admin = Client::of(&fixture, 0, ADMIN);
    for name in ["shop", "other"] {
        admin.user(name, "").done(&format!("user encryption-key {name} {name}.private"));
    }
    fixture.write("plan", "the plan");
    admin.pipe("call hide --to other", "plan", "cover.png").unwrap();
    admin.pipe("call hide --to shop --cover cover.png", "plan", "card.png").unwrap();
    assert!(
        admin
            .pipe("call reveal --key other.private", "card.png", "copy")
            .unwrap_err()
            .contains("other receivers")
    );
    admin.pipe("call reveal --key shop.private", "card.png", "copy").unwrap();
    assert_eq!(fixture.read("copy"), "the plan");
}

#[test]
fn the_client_crate_handles_documents_and_files() -> Result<(), Error> {
    let fixture = up("services-client");
    let cloud = client(&fixture);
    cloud.create_collection("orders")?;
    (0..150).try_for_each(|n| cloud.put_document("orders", &format!("a/{n}"), &json!({ "n": n })))?;
    assert_eq!(cloud.get_document("orders", &cloud.add_document("orders", &json!({ "n": 1 }))?)?["n"], 1);
    cloud.delete_document("orders", "a/20")?;
    assert_eq!(
        (cloud.find_documents("orders", &["/n>=10"])?.len(), cloud.find_documents("orders", &[])?.len()),
        (139, 150)
    );
    assert_eq!(cloud.find_documents("orders", &["/n=7"])?, [json!({ "_id": "a/7", "n": 7 })]);
    cloud.delete_collection("orders")?;
    assert_eq!(vec![cloud.put_file("a/ü ?", "text")?], cloud.list_files("a/")?);
    assert_eq!(cloud.get_file("a/ü ?")?, "text");
    cloud.delete_file("a/ü ?")?;
    assert!(matches!(cloud.get_file("a/ü ?"), Err(Error::Refused { status: 404, .. })));
    Ok(())
}
