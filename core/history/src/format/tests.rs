mod orders;
mod shapes;

use proptest::prelude::*;

use crate::{History, Model, Problem, Reader, Recorded, Verdict};

/// Reads a text in pieces of this size.
fn read_by(text: &str, size: usize, model: Option<Model>) -> Result<(Model, Recorded), Problem> {
    let mut reader = Reader::new(model);
    let (mut used, mut end) = (0, 0);
    while end < text.len() {
        end = (end + size).min(text.len());
        used += reader.read(&text.as_bytes()[used..end], end == text.len())?;
    }
    assert_eq!(used, text.len());
    Ok((reader.model(), reader.finish()?))
}

fn read(text: &str) -> (Model, Recorded) {
    let whole = read_by(text, usize::MAX - text.len(), None).unwrap();
    let pieces = read_by(text, 7, None).unwrap();
    assert_eq!(format!("{:?}", pieces.1), format!("{:?}", whole.1));
    whole
}

fn judge(text: &str) -> Verdict {
    match read(text).1 {
        Recorded::Cells(cells) => cells.judge(),
        Recorded::Lists(lists) => lists.judge(),
    }
}

fn is_violation(text: &str) -> bool {
    matches!(judge(text), Verdict::Violation(_))
}

fn cells(text: &str) -> History {
    let Recorded::Cells(cells) = read(text).1 else { panic!("expected registers: {text}") };
    cells
}

/// `data/cas-register/bad/rethink-fail-minimal.edn` of jepsen-io/knossos: nobody wrote 3.
const RETHINK: &str = "({:type :invoke, :f :write, :value 0, :process 0}
 {:type :ok, :f :write, :value 0, :process 0}
 ; Value is 0, then 4 is written while 3 is read.
 {:type :invoke, :f :read, :value nil, :process 1}
 {:type :invoke, :f :write, :value 4, :process 2}
 {:type :ok, :f :read, :value 3, :process 1}
 {:type :ok, :f :write, :value 4, :process 2}
 {:type :invoke, :f :read, :value nil, :process 3}
 {:type :ok, :f :read, :value 4, :process 3}
)
";

#[test]
fn histories_of_knossos_have_their_published_verdicts() {
    assert!(is_violation(RETHINK));
    assert!(!is_violation(&RETHINK.replace("read, :value 3", "read, :value 0")));
    // `bad/immediate-failure.edn`: a write that failed was read.
    assert!(is_violation(
        "[{:type :invoke, :process 1, :f :read, :value nil}
          {:type :invoke, :process 101, :f :write, :value 3}
          {:type :fail, :process 101, :f :write, :value 3, :error [:temporarily-unavailable nil]}
          {:type :ok, :process 1, :f :read, :value 3}]"
    ));
    // `good/cas-register-bug.edn`: process 6 has no answer.
    let event = |(process, stage, what, value)| {
        format!("{{:process {process}, :type :{stage}, :f :{what}, :value {value}}}\n")
    };
    let good = [
        (4, "invoke", "write", "2"),
        (4, "ok", "write", "2"),
        (6, "invoke", "read", "nil"),
        (1, "invoke", "write", "4"),
        (1, "ok", "write", "4"),
        (14, "invoke", "read", "4"),
        (14, "ok", "read", "4"),
        (9, "invoke", "write", "0"),
        (9, "ok", "write", "0"),
        (19, "invoke", "read", "0"),
        (19, "ok", "read", "0"),
    ];
    assert_eq!(judge(&good.map(event).concat()), Verdict::Linearizable);
}

#[test]
fn logs_of_jepsen_are_read_among_other_lines() {
    // The end of `test_data/jepsen/etcd_006.log` of anishathalye/porcupine, shortened.
    let log = "lein test jepsen.system.etcd-test
INFO  jepsen.os.debian - :n4 setting up debian
INFO  jepsen.util - 0\t:invoke\t:write\t3
INFO  jepsen.util - 0\t:ok\t:write\t3
INFO  jepsen.util - :nemesis\t:info\t:start\t\"Cut off {:n1 #{:n3 :n4}}\"
INFO  jepsen.util - 4\t:invoke\t:write\t1
INFO  jepsen.util - 4\t:ok\t:write\t1
INFO  jepsen.util - 2\t:invoke\t:cas\t[3 2]
INFO  jepsen.util - 2\t:info\t:cas\t:timed-out
INFO  jepsen.util - 12\t:invoke\t:read\tnil
INFO  jepsen.util - 12\t:ok\t:read\t3
World with fixed history:
1\t:invoke\t:read\t4
";
    assert!(is_violation(log));
    assert_eq!(cells(log).len(), 4);
    assert!(!is_violation(&log.replace(":ok\t:read\t3", ":ok\t:read\t1")));
    // `history.txt` of a test has the lines alone.
    assert_eq!(cells("0\t:invoke\t:read\tnil\n0\t:ok\t:read\tnil\n1\t:invoke\t:write\t[3 4]\n").len(), 2);
}

#[test]
fn the_store_of_porcupine_appends_texts() {
    // As in `test_data/kv/c01-bad.txt` of anishathalye/porcupine: the second append is not read.
    let event = |stage, what, value| {
        format!("{{:process 0, :type :{stage}, :f :{what}, :key \"7\", :value {value}}}\n")
    };
    let history = |last| {
        let steps = [("append", "\"x 0 0 y\""), ("append", "\"x 0 3 y\""), ("get", last)];
        let events = steps.map(|(what, value)| {
            let asked = if what == "get" { "nil" } else { value };
            event("invoke", what, asked) + &event("ok", what, value)
        });
        events.concat()
    };
    assert_eq!(read(&history("\"\"")).0, Model::Kv);
    assert!(is_violation(&history("\"x 0 0 y\"")));
    assert_eq!(judge(&history("\"x 0 0 yx 0 3 y\"")), Verdict::Linearizable);
}

#[test]
fn keys_stand_in_the_value_or_beside_it() {
    let tuples = "{:process 0 :type :invoke :f :cas :value [5 [0 3]]}
                  {:process 1 :type :invoke :f :read :value [6 nil]}
                  {:process 0 :type :ok :f :cas :value [5 [0 3]]}
                  {:process 1 :type :ok :f :read :value [6 0]}
                  {:process 2 :type :invoke :f :read :value [5 nil]}
                  {:process 2 :type :ok :f :read :value [5 3]}";
    assert_eq!(cells(tuples).keys(), 2);
    assert_eq!(judge(tuples), Verdict::Linearizable);
    assert!(is_violation(&tuples.replace("[5 3]}", "[5 0]}")));
    let fields = r#"[{"process": 0, "type": "invoke", "f": "write", "key": "a", "value": "x"},
                     {"process": 0, "type": "ok", "f": "write", "key": "a", "value": "x"},
                     {"process": 0, "type": "invoke", "f": "read", "key": "b", "value": null},
                     {"process": 0, "type": "ok", "f": "read", "key": "b", "value": null}]"#;
    assert_eq!(cells(fields).keys(), 2);
    assert_eq!(judge(fields), Verdict::Linearizable);
    let object = format!("{{\"test\": \"two keys\", \"history\": {fields}}}\n");
    assert_eq!(cells(&object).keys(), 2);
}

/// The two examples of a register that begins with 0, from `porcupine_test.go` of anishathalye/porcupine.
#[test]
fn whole_operations_have_their_own_times() {
    let history = |write, first: [i32; 3], second: [i32; 3]| {
        let read = |client, [value, call, end]: [i32; 3]| {
            format!(
                r#"{{"client": {client}, "f": "read", "value": {value}, "call": {call}, "return": {end}}}"#
            )
        };
        let write = format!(r#"{{"client": 0, "f": "write", "value": {write}, "call": 0, "return": 100}}"#);
        // In no order.
        [read(2, second), write, read(1, first)].join("\n")
    };
    assert_eq!(judge(&history(100, [100, 25, 75], [0, 30, 60])), Verdict::Linearizable);
    assert!(is_violation(&history(200, [200, 10, 30], [0, 40, 90])));
    // Operations that touch overlap, and fractions count.
    assert_eq!(judge(&history(200, [200, 10, 30], [0, 30, 90])), Verdict::Linearizable);
    let fractions =
        history(200, [200, 10, 30], [0, 30, 90]).replace("\"call\": 30", "\"call\": 30.000000001");
    assert!(is_violation(&fractions));
}

#[test]
fn versions_and_conditions_are_fields() {
    let history = r#"{"client": "a", "f": "write", "key": 1, "value": "x", "if": 0, "version": 1, "call": 0, "return": 1}
        {"client": "b", "f": "write", "key": 1, "value": "y", "if": 1, "type": "refused", "call": 2, "return": 3}
        {"client": "b", "f": "read", "key": 1, "value": "x", "version": 1, "call": 4, "return": 5}"#;
    assert!(is_violation(history));
    assert_eq!(judge(&history.replace("\"if\": 1", "\"if\": 7")), Verdict::Linearizable);
}

#[test]
fn the_operations_tell_what_they_are_about() {
    for (value, function, model) in [
        ("[[:append 1 2] [:r 1 nil]]", "txn", Model::ListAppend),
        ("[1 2]", "append", Model::ListAppend),
        ("\"ab\"", "append", Model::Kv),
        ("[1 2]", "cas", Model::Register),
        ("3", "write", Model::Register),
    ] {
        let reads = "{:process 1, :type :invoke, :f :read, :value nil}\n".repeat(3);
        let reads = if value.starts_with('[') && function != "cas" { "" } else { &reads };
        let text = format!("{reads}{{:process 0, :type :invoke, :f :{function}, :value {value}}}");
        assert_eq!(read(&text).0, model, "{text}");
    }
}

#[test]
fn problems_name_their_line() {
    let line = "{:process 0, :type :invoke, :f :read, :value nil}\n";
    for (wrong, message) in [
        ("{:process 0, :type :invoke, :f :jump}", "line 3: the operation `jump` is unknown"),
        ("{:process 0, :f :read}", "line 3: an event needs a `type`"),
        ("{:process 0, :type :done, :f :read}", "line 3: the type `done` is unknown"),
        ("{:process 0, :type :invoke, :f :cas, :value 3}", "line 3: the value of a cas is [expected new]"),
        ("{:process 0, :type :invoke, :f :read", "line 3: the file ends within an event"),
        ("7", "line 3: the file ends within an event"),
        ("7 ", "line 3: expected an event"),
        ("{:process 0 :type :ok :f :read :value 1 :version :x}", "line 3: `version` is not a whole number"),
        ("{:process 0 :f :read :value 1 :call 3 :return 1}", "line 3: this operation has its own times"),
        (
            "{:process 0 :type :invoke :f :txn :value [[:r 1 nil] [:r 2 nil]]}",
            "line 3: a transaction of several steps",
        ),
    ] {
        let text = format!("{line}\n{wrong}");
        let problem = read_by(&text, 1000, Some(Model::Register)).unwrap_err().to_string();
        assert!(problem.starts_with(message), "{wrong}: {problem}");
    }
    for empty in ["", "[]", "{:process :nemesis, :type :info, :f :start}"] {
        assert_eq!(read_by(empty, 1000, None).unwrap_err().to_string(), "there are no operations", "{empty}");
    }
}

/// One of each form.
const FORMS: [&str; 5] = [
    RETHINK,
    "INFO  jepsen.util - 0\t:invoke\t:cas\t[1 2]\nINFO  jepsen.util - 0\t:fail\t:cas\t[1 2]\n",
    r#"{"client": "a", "f": "write", "key": 1, "value": "x\u00e4", "if": 0, "version": 1, "call": 0.5, "return": 1e3}"#,
    "{:type :invoke :f :txn :value [[:append 3 1] [:r 4 nil]]}{:type :ok :f :txn :value [[:append 3 1] [:r 4 [1 2]]]}",
    "{:process 0, :type :invoke, :f :append, :key \"7\", :value \"x\"}{:process 0 :type :ok :f :get :value \"x\"}",
];

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2_000))]

    #[test]
    fn damaged_histories_are_judged_or_refused(
        form in 0..FORMS.len(),
        changes in prop::collection::vec((any::<prop::sample::Index>(), 0..128_u8, 0..3_u8), 1..6),
        model in prop::sample::select(vec![None, Some(Model::Register), Some(Model::ListAppend)]),
    ) {
        let mut bytes = FORMS[form].repeat(2).into_bytes();
        for (place, byte, kind) in changes {
            let at = place.index(bytes.len());
            match kind {
                0 => bytes[at] = byte,
                1 => bytes.insert(at, byte),
                _ => drop(bytes.drain(at..(at + usize::from(byte) / 4).min(bytes.len() - 1))),
            }
        }
        let mut reader = Reader::new(model);
        if let Ok(used) = reader.read(&bytes, true) {
            prop_assert_eq!(used, bytes.len());
            match reader.finish() {
                Ok(Recorded::Cells(cells)) => drop(cells.judge()),
                Ok(Recorded::Lists(lists)) => drop(lists.judge()),
                Err(problem) => prop_assert!(!problem.message.is_empty()),
            }
        }
    }
}
