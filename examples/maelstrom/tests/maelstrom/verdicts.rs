//! A check holds only if it was judged, and a test says what its verdict rests on.

use crate::{Folder, Ran};

const SMALL: &str = "--node-count 1 --time-limit 3 --rate 10 --no-repeat";

#[track_caller]
fn expect_unjudged(ran: &Ran, check: &str) {
    let is_its_line = |line: &str| line.contains(&format!(" {check}")) && line.contains("not judged");
    assert!(ran.text.lines().any(is_its_line), "{check}:\n{}", ran.text);
}

#[test]
fn an_error_does_not_serve_a_write() {
    let code = "handle = lambda body: {'type': 'error', 'code': 20}";
    let ran = Folder::new("no-write").python(&format!("{SMALL} --availability total"), code);
    ran.expect(1, &["no `write` has succeeded", "\u{2717} available"]);
    expect_unjudged(&ran, "linearizable");
}

#[test]
fn a_finding_beyond_maelstrom_has_its_own_name_and_cuts_the_others_off() {
    let code = "handle = lambda body: {'txn': [[f, key, value or 0] for f, key, value in body['txn']]}";
    let folder = Folder::new("zero");
    let ran = folder.python(&format!("-w txn-rw-register --max-txn-length 1 {SMALL}"), code);
    ran.expect(1, &["\u{2717} written-values", "Maelstrom accepts this"]);
    expect_unjudged(&ran, "isolation");
    expect_unjudged(&ran, "no-write-cycles");
    folder.write(
        "named.toml",
        &(folder.read("store/latest/txn-rw-register.toml") + "[[check]]\ncheck = 'isolation'"),
    );
    folder.run("replay named.toml --seed 0").expect(1, &["\u{2717} isolation"]);
}

#[test]
fn an_error_that_is_not_true_is_found() {
    let code = "handle = lambda body: {} if body['type'] == 'write' else {'type': 'error', 'code': 20}";
    Folder::new("untrue").python(SMALL, code).expect(1, &["\u{2713} linearizable", "\u{2717} true-errors"]);
}

#[test]
fn lost_elements_are_censored() {
    let code = "handle = lambda body: {'messages': []} if body['type'] == 'read' else {}";
    let ran = Folder::new("censored").python(&format!("-w broadcast {SMALL}"), code);
    ran.expect(1, &["\u{2717} nothing-lost", "values are censored"]);
    expect_unjudged(&ran, "final-reads");
}

#[test]
fn a_message_that_no_poll_returns_violates_maelstroms_own_check() {
    let code = r#"
others = {"poll": {"msgs": {}}, "list_committed_offsets": {"offsets": {}}}
handle = lambda body: others.get(body["type"]) or {"offset": body["msg"]}
"#;
    Folder::new("unseen")
        .python(&format!("-w kafka {SMALL}"), code)
        .expect(1, &["\u{2717} logs-agree", "\u{2717} final-reads", "unseen"]);
}

#[test]
fn a_test_with_reads_alone_is_undecided() {
    let ran = Folder::new("undecided").test("set -w g-set --node-count 1 --time-limit 0.3 --seed 2");
    ran.expect(3, &["\nundecided\n"]);
    expect_unjudged(&ran, "nothing-lost");
}

#[test]
fn a_field_too_many_is_named() {
    let code = "handle = lambda body: {'echo': body['echo'], 'mood': 1}";
    Folder::new("extra")
        .python(&format!("-w echo {SMALL}"), code)
        .expect(0, &["warning: `echo_ok`", "`mood`"]);
}

#[test]
fn a_valid_run_that_does_not_repeat_is_noticed() {
    let folder = Folder::new("differs");
    let flags = "-w unique-ids --node-count 1 --time-limit 1";
    // Each run has a folder of its own.
    let code = "import os; handle = lambda body: {'id': [os.getcwd(), body['msg_id']]}";
    folder.python(flags, code).expect(0, &["does not repeat", "RDRAND"]);
    assert!(!folder.test(&format!("ids {flags}")).text.contains("warning"));
}

#[test]
fn the_history_of_a_test_gets_its_verdict_from_judge() {
    let folder = Folder::new("history");
    for (node, code) in [
        ("kv", 0),
        ("kv-stale", 1),
        ("logs -w kafka", 0),
        ("set-alone -w g-set", 1),
        ("transactions -w txn-list-append", 0),
    ] {
        folder.test(&format!("{node} --node-count 3 --time-limit 2 --rate 30 --no-repeat")).expect(code, &[]);
        folder.run("judge store/latest/history.jsonl").expect(code, &[]);
    }
}
