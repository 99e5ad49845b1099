//! `judge`: the verdict on a history is its exit code, and its output shows why.

use serde_json::Value;

use crate::fixture::Fixture;

/// A write, and a read of this value after it.
fn history(read: &str) -> String {
    let event = |client, stage, what, value: &str| {
        format!("{{:process {client}, :type :{stage}, :f :{what}, :value {value}, :time 1500000000}}\n")
    };
    [
        event(0, "invoke", "write", "1"),
        event(0, "ok", "write", "1"),
        event(1, "invoke", "write", "2"),
        event(1, "ok", "write", "2"),
        event(2, "invoke", "read", "nil"),
        event(2, "ok", "read", read),
    ]
    .concat()
}

#[test]
fn the_exit_code_is_the_verdict() {
    let fixture = Fixture::new("judge");
    fixture.write("good.edn", history("2")).write("bad.edn", history("1"));
    let good = fixture.seedbed(["judge", "good.edn"]);
    assert!(good.code == 0 && good.out.starts_with("linearizable\n3 operations on 1 key"), "{good:?}");
    let bad = fixture.seedbed(["judge", "bad.edn", "--model", "register"]);
    assert!(bad.code == 1 && bad.out.starts_with("not linearizable: "), "{bad:?}");
    assert!(bad.out.contains("  2       1.500000000s  1.500000000s  read \u{2192} 1\n"), "{}", bad.out);
    let told: Value =
        serde_json::from_str(&fixture.seedbed(["judge", "bad.edn", "--json"]).out).expect("JSON");
    assert_eq!((&told["verdict"], &told["operations"]), (&"violation".into(), &3.into()));
    assert_eq!(told["contradiction"][2]["operation"], "read \u{2192} 1");
    // Nobody can tell which of the two appends was read.
    let twice = "{:type :invoke :value [[:append 1 2]]}\n{:type :ok :value [[:append 1 2]]}\n".repeat(2);
    fixture.write("twice.edn", twice);
    assert_eq!(fixture.seedbed(["judge", "twice.edn"]).code, 3);
}

#[test]
fn histories_are_read_as_windows_saves_them() {
    let fixture = Fixture::new("judge-encodings");
    let text = history("1").replace('\n', "\r\n");
    let marked = format!("\u{feff}{text}");
    let utf16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
    fixture.write("utf8.edn", &marked).write("utf16.edn", utf16);
    for name in ["utf8.edn", "utf16.edn"] {
        let told = fixture.seedbed(["judge", name]);
        assert_eq!(told.code, 1, "{name}: {told:?}");
    }
}

#[test]
fn what_cannot_be_read_is_told_with_its_line() {
    let fixture = Fixture::new("judge-wrong");
    fixture.write("wrong.edn", history("1").replace(":ok, :f :read", ":ok, :f :read, :version x"));
    fixture.write("empty.edn", "");
    for (name, message) in [
        ("wrong.edn", "error: wrong.edn: line 6: `version` is not a whole number: x\n"),
        ("empty.edn", "error: empty.edn: there are no operations\n"),
        ("none.edn", "error: cannot read none.edn: "),
    ] {
        let told = fixture.seedbed(["judge", name]);
        assert!(told.code == 2 && told.err.starts_with(message) && told.out.is_empty(), "{told:?}");
    }
}

/// One whole operation after the other.
fn operations(all: &[(&str, &str)]) -> String {
    let line = |(at, (function, rest)): (usize, &(&str, &str))| {
        format!("{{\"client\": {at}, \"f\": \"{function}\", {rest}, \"call\": {at}.1, \"return\": {at}.9}}\n")
    };
    all.iter().enumerate().map(line).collect()
}

#[test]
fn the_output_tells_how_the_file_was_read() {
    let fixture = Fixture::new("judge-reading");
    let history = operations(&[("cas", r#""value": [0, 3], "node": "n1""#), ("read", r#""value": 3.0"#)]);
    fixture.write("cas.jsonl", history + r#"{"client": "nemesis", "f": "kill", "type": "info"}"#);
    let told = fixture.seedbed(["judge", "cas.jsonl"]);
    let reading = "
  format         whole operations in JSON
  model          register
  clients        2
  keys           1
  initial value  0
  outcomes       2 answered, 0 failed, 0 unknown
  unused fields  node
  left aside     1 event of nemesis
";
    assert!(told.code == 0 && told.out.ends_with(reading), "{told:?}");
    let told: Value =
        serde_json::from_str(&fixture.seedbed(["judge", "cas.jsonl", "--json"]).out).expect("JSON");
    let expected = serde_json::json!({
        "format": "whole operations in JSON",
        "model": "register",
        "clients": 2,
        "keys": 1,
        "initial": "0",
        "unused_fields": ["node"],
        "left_aside": ["1 event of nemesis"],
    });
    for (name, value) in expected.as_object().expect("an object") {
        assert_eq!(&told[name], value, "{name}");
    }
    assert_eq!(fixture.seedbed(["judge", "cas.jsonl", "--initial", "-1"]).code, 1);
}

#[test]
fn options_say_what_the_file_does_not() {
    let fixture = Fixture::new("judge-options");
    let [first, second] = [r#""value": [1, 2]"#, r#""value": [3, 4], "status": 200"#];
    fixture.write("pairs.jsonl", operations(&[("write", first), ("write", second), ("read", first)]));
    let unknown = fixture.seedbed(["judge", "pairs.jsonl"]);
    assert!(
        unknown.code == 2 && unknown.err.contains("line 2: the field `status` is unknown"),
        "{unknown:?}"
    );
    let doubtful = fixture.seedbed(["judge", "pairs.jsonl", "--ignore", "status"]);
    assert!(doubtful.code == 2 && doubtful.err.contains("line 1: this list of two"), "{doubtful:?}");
    for (pairs, code) in [("keys", 0), ("values", 1)] {
        assert_eq!(
            fixture.seedbed(["judge", "pairs.jsonl", "--ignore", "status", "--pairs", pairs]).code,
            code
        );
    }
}

#[test]
fn a_history_without_a_success_is_undecided() {
    let fixture = Fixture::new("judge-no-success");
    fixture.write("failed.edn", history("1").replace(":ok", ":fail"));
    assert_eq!(fixture.seedbed(["judge", "failed.edn"]).code, 3);
}
