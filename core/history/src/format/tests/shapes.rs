//! Files of many shapes: each is judged rightly, or refused with its line.

use crate::{Hints, Judged, Model, Pairs, Problem, Reader, Verdict};

/// Reads a file byte by byte, as a slow pipe gives it.
fn judge_with(text: &str, hints: Hints) -> Result<Judged, Problem> {
    let (mut reader, mut used) = (Reader::with(hints), 0);
    for end in 1..=text.len() {
        used += reader.read(&text.as_bytes()[used..end], end == text.len())?;
    }
    reader.judge()
}

/// "good", "bad", "undecided", or the problem.
fn told_with(text: &str, hints: Hints) -> String {
    match judge_with(text, hints).map(|judged| judged.verdict) {
        Ok(Verdict::Linearizable) => "good".into(),
        Ok(Verdict::Violation(_)) => "bad".into(),
        Ok(Verdict::Undecided { .. }) => "undecided".into(),
        Err(problem) => problem.to_string(),
    }
}

#[track_caller]
fn expect(text: &str, beginning: &str) {
    let told = told_with(text, Hints::default());
    assert!(told.starts_with(beginning), "expected {beginning}, and not {told}, for\n{text}");
}

/// Events in EDN from a short form: `0 invoke write 1; 0 ok write 1 :node 3`.
fn events(short: &str) -> String {
    let event = |short: &str| {
        let words: Vec<&str> = short.trim().splitn(4, ' ').collect();
        let value = words.get(3).map(|value| format!(" :value {value}")).unwrap_or_default();
        format!("{{:process {} :type :{} :f :{}{value}}}\n", words[0], words[1], words[2])
    };
    short.split(';').map(event).collect()
}

/// Operations of one client, one after the other, as events: `write 1; read nil > 1`. What follows `>` is the value
/// of the answer.
fn calls(short: &str) -> String {
    let operation = |short: &str| {
        let (function, values) = short.trim().split_once(' ').unwrap();
        let (asked, told) = values.split_once(" > ").unwrap_or((values, values));
        events(&format!("0 invoke {function} {asked}; 0 ok {function} {told}"))
    };
    short.split(';').map(operation).collect()
}

/// Whole operations in JSON, one after the other: `write 1; read 1, "key": "x"`.
fn whole(short: &str) -> String {
    let operation = |(at, short): (usize, &str)| {
        let (function, value) = short.trim().split_once(' ').unwrap();
        let (call, end) = (2 * at, 2 * at + 1);
        format!(
            "{{\"client\": 0, \"f\": \"{function}\", \"value\": {value}, \"call\": {call}, \"return\": {end}}}\n"
        )
    };
    short.split(';').enumerate().map(operation).collect()
}

const STALE: &str = "write 1; write 2; read nil > 1";

#[test]
fn fields_that_may_matter_are_refused() {
    let stale = whole("write 1; write 2; read 1");
    expect(&stale, "bad");
    for (known, unknown) in
        [("return", "end"), ("return", "finishedAt"), ("value", "val"), ("value", "payload")]
    {
        expect(&stale.replace(known, unknown), &format!("line 1: the field `{unknown}` is unknown"));
    }
    expect(&stale.replace("return", "latency_ms"), "line 1: the field `latency_ms`");
    expect(&stale.replace("return", "note"), "line 1: no operation has the field `return`");
    expect(&stale.replace("call", "start"), "line 1: an event needs a `type`");
    expect(&whole(r#"write 1; write 2, "error": "timeout"; read 1"#), "line 2: the field `error`");
    expect(&whole(r#"write 1; write 2, "code": 503; read 1"#), "line 2: the field `code`");
    expect(&whole(r#"write 1, "value": 2"#), "line 1: the field `value` occurs twice");
    expect(&calls("write 1; cas [5 6] > [5 6] :swapped false"), "line 4: the field `swapped`");
    expect(&calls("write 1 :cell 1; write 2 :cell 2; read nil :cell 1 > 1"), "line 3: the field `cell`");
    expect(&calls("write 1 :id :x; read nil :id :y"), "line 3: the field `id`");
    expect(&calls("write 1; read nil > nil :seen 1"), "line 4: the field `seen`");
    expect(&calls("read nil > nil :rev 0; write 1; read nil > 1 :rev 1"), "good");
    expect(&calls("write 1 :expected 0"), "line 1: the field `expected`");
    expect(&calls("read nil :if 1"), "line 1: only a write or a delete");
    expect(&calls("write 1 :if 3"), "line 1: this operation needs a `version`");
    expect(&calls("write 1 :position 3 > 1"), "line 2: `version` and `position` belong in the answer");
    expect(&calls("txn [[:append 1 1]] :position 3"), "line 1: `position` cannot be judged on lists");
    let hints = Hints { ignored: vec!["code".into()], ..Hints::default() };
    assert_eq!(told_with(&whole(r#"write 1; write 2, "code": 200; read 1"#), hints), "bad");
}

#[test]
fn the_reading_names_all_that_is_left_aside() {
    let text = events(
        ":nemesis info start nil; 0 invoke write [:x 1] :index 1 :time 5; 0 ok write [:x 1] :time 6 :node \"n1\" :rev 7;
         :nemesis info start \"cut\"; :clock info bump 3; 1 invoke write [:y 2]; 1 info write nil :error :timeout;
         2 invoke cas [:y [2 3]]; 2 fail cas nil; 3 invoke read [:x nil]; 3 ok read [:x 1]; 4 fail read nil",
    );
    let Judged { verdict, reading, .. } = judge_with(&text, Hints::default()).unwrap();
    assert_eq!(verdict, Verdict::Linearizable);
    assert_eq!((reading.format.as_str(), reading.model), ("events in EDN", Model::Register));
    assert_eq!((reading.operations, reading.failed, reading.unanswered), (4, 1, 1));
    assert_eq!((reading.keys, reading.initial.as_str()), (2, "nil"));
    assert_eq!(reading.unused_fields, ["error", "index", "node", "rev", "time"]);
    assert_eq!(reading.left_aside, ["1 event of :clock", "2 events of :nemesis", "1 failure without a call"]);
}

#[test]
fn every_client_counts_and_every_answer_needs_its_call() {
    let writes = calls("write 1; write 2");
    for name in [":final-reader", "reader", "\"nemesis\"", ":nemesis", "-1"] {
        expect(&(writes.clone() + &events(&format!("{name} invoke read nil; {name} ok read 1"))), "bad");
    }
    for (rest, problem) in [
        ("1 ok read 1", "line 5: this answer has no call"),
        ("1 info write 3", "line 5: this answer has no call"),
        (":monitor invoke scan nil", "line 5: the operation `scan` is unknown"),
        ("1 invoke read nil; 1 ok write 3", "line 6: this answer does not fit"),
        ("1 invoke read nil; 1 ok read", "line 6: this read has succeeded"),
        ("1 invoke write; 1 ok write", "line 5: this write has no `value`"),
        ("1 invoke write 3 :key 1", "line 5: this event has a `key`"),
    ] {
        expect(&(writes.clone() + &events(rest)), problem);
    }
    let nameless = events("0 invoke write 1; 0 invoke write 2").replace(":process", ":thread");
    expect(&nameless, "line 2: calls overlap");
    expect(&format!("[{writes}]\n[{writes}]"), "line 6: a second list");
    expect(&format!("{{:a [{writes}] :b [{writes}]}}"), "line 5: a second list");
    expect(&format!("{{:initial 5 :history [{writes}]}}"), "line 1: the field `initial`");
}

#[test]
fn the_answer_to_a_write_agrees_with_its_call() {
    expect(&calls("write nil > 7; read nil > 7"), "good");
    expect(&calls("write nil > 7; write nil > 8; read nil > 7"), "bad");
    expect(&calls("write 7 > nil; write 8 > \"OK\"; cas [8 9] > true; read nil > 9"), "good");
    expect(&calls("write 1 > 7; read nil > 7"), "line 2: this answer has a different value");
    expect(&calls("write 1; cas [5 6] > false"), "line 4: this answer has a different value");
    expect(&(calls("write nil > 7") + &events("1 invoke write nil")), "line 3: this write has no `value`");
    expect(&calls("txn [[:append 1 1]] > [[:append 1 2]]"), "line 2: this answer has different steps");
}

#[test]
fn pairs_are_keys_only_if_the_history_shows_it() {
    expect(&calls("write [1 2]; write [3 4]; read [1 nil] > [1 2]"), "good");
    expect(&calls("write [1 2]; write [3 4]; read nil > [3 4]"), "good");
    expect(&calls("write [1 2]; write [1 4]; read nil > [1 2]"), "bad");
    expect(&calls("write [1 2]; write [3 4]; write [5 6 7]; read nil > [3 4]"), "bad");
    expect(&calls("write [1 2]; cas [[1 2] [3 4]]; read nil > [3 4]"), "good");
    expect(&calls("cas [1 [0 2]]; cas [3 [0 4]]"), "good");
    expect(&calls("read [1 nil] > [1 nil]; write 3"), "line 3: this operation names no key");
    expect(&calls("write [1 2]; read [1 nil] > [3 2]"), "line 4: this answer does not fit");
    expect(&calls("write [1 2]; read 1 > 2"), "line 3: all writes have lists");
    expect(&calls("write 1; write 2; read nil > #{1 2}"), "line 5: all reads return lists");
    expect(&whole(r#"write [1, 2], "key": 0; write [3, 4], "key": 0; read [1, 2], "key": 0"#), "bad");
    expect(&whole(r#"write 1, "key": 0; read 1"#), "line 2: this operation has no `key`");
    for doubtful in [
        calls("write [1 2]; write [3 4]; read nil > [1 2]"),
        whole("write [1, 2]; write [3, 4]; read [1, 2]"),
    ] {
        expect(&doubtful, "line 1: this list of two may be");
        for (pairs, verdict) in [(Pairs::Keys, "good"), (Pairs::Values, "bad")] {
            assert_eq!(told_with(&doubtful, Hints { pairs: Some(pairs), ..Hints::default() }), verdict);
        }
    }
}

#[test]
fn the_model_follows_from_all_operations() {
    let reads = "txn [[:r 1 nil] [:r 2 nil]]; ".repeat(20);
    expect(
        &calls(&format!("{reads}txn [[:r 1 nil] [:append 1 1]]; txn [[:r 1 nil]] > [[:r 1 [1]]]")),
        "good",
    );
    expect(&calls("write [[:w 1 5]]; write [[:w 2 6]]; read [[:r 1 nil]] > [[:r 1 5]]"), "good");
    expect(&calls("write [[:w 1 5] [:w 2 6]]"), "line 1: a transaction of several steps");
    expect(&calls("append \"a\"; append \"b\"; read nil > [\"a\" \"b\"]"), "good");
    expect(&calls("append \"a\"; append \"b\"; read nil > \"ab\""), "good");
    expect(&calls("append [:x 1]; append [:x 2]; read [:x nil] > [:x [2 1]]"), "bad");
    expect(&calls("put 1; append \"2\"; get nil > 12"), "line 1: texts are appended to this key");
    expect(&calls("txn [[:append 1 1]]; txn [[:r 1 nil]] > [[:r 1 #{1}]]"), "line 4: a read returns a list");
}

#[test]
fn a_missing_key_reads_as_nil_or_as_an_empty_value() {
    for (history, verdict) in [
        ("cas [0, 3]; read 3", "good"),
        (r#"cas ["", "a"]; read "a""#, "good"),
        ("cas [null, 0]; read 0", "good"),
        ("cas [1, 3]; read 3", "bad"),
        ("read null; cas [0, 3]", "bad"),
        ("write 1; cas [0, 3]", "bad"),
        (r#"read 0, "key": 1; read "", "key": 2"#, "bad"),
        (r#"put "a"; delete "a"; get null"#, "good"),
        (r#"put "a"; delete "a"; get "a""#, "bad"),
        (r#"put "a"; delete null; get """#, "good"),
        ("get 0; put 0; delete null; cas [0, 1]", "good"),
        ("get null; put 0; delete null; get 0", "bad"),
        ("put 0; delete null; get 0", "line 3: 0 may be a written value"),
    ] {
        expect(&whole(history), verdict);
    }
    let from = |initial: &str, history| {
        told_with(&whole(history), Hints { initial: Some(initial.into()), ..Hints::default() })
    };
    assert_eq!(from("5", "cas [5, 6]; delete null; read null"), "good");
    assert_eq!(from("nil", "cas [0, 3]"), "bad");
    assert!(from("1 2", "read 1").starts_with("the initial value is not one value"));
}

#[test]
fn positions_are_compared_across_keys() {
    let write = |key, position| format!(r#"write 1, "key": "{key}", "position": {position}"#);
    expect(&whole(&[write("x", 3), write("y", 7)].join(";")), "good");
    expect(&whole(&[write("x", 7), write("y", 3)].join(";")), "bad");
    expect(&whole(&[write("x", 7), write("y", 7)].join(";")), "bad");
    // Both writes are under way. Whoever has seen the later one must see the earlier one.
    let seen = |last: &str| {
        events(&format!(
            "0 invoke write [:x 1]; 1 invoke write [:y 1]; 2 invoke read [:x nil]; 2 ok read [:x 1];
             2 invoke read [:y nil]; 2 ok read [:y {last}]; 0 ok write [:x 1] :position 7; 1 ok write [:y 1] :position 3"
        ))
    };
    expect(&seen("1"), "good");
    expect(&seen("nil"), "bad");
    // Versions must rise even if a write lacks one.
    expect(&whole(r#"write 1, "version": 5; write 2; write 3, "version": 4"#), "bad");
}

#[test]
fn conditions_are_judged_although_deletes_tell_no_version() {
    let history = |rest: &str| whole(&format!(r#"write "a", "version": 1; delete null; {rest}"#));
    for (rest, verdict) in [
        (r#"write "b", "if": 1, "type": "refused"; read null"#, "good"),
        (r#"write "b", "if": 1, "version": 3"#, "bad"),
        (r#"write "b", "if": 0, "version": 3"#, "good"),
        (r#"write "b", "if": 2, "version": 3"#, "good"),
        (r#"write "b", "if": 2, "version": 3; delete null; write "c", "if": 2, "version": 5"#, "bad"),
        (r#"write "b", "version": 3; write "c", "if": 0, "version": 4"#, "bad"),
        (r#"write "b", "version": 3; write "c", "if": 3, "type": "refused""#, "bad"),
    ] {
        expect(&history(rest), verdict);
    }
}

#[test]
fn times_that_contradict_the_file_are_refused_if_they_matter() {
    let by_client = |read| {
        events(&format!(
            "0 invoke write 1 :time 0; 0 ok write 1 :time 1; 0 invoke write 2 :time 6; 0 ok write 2 :time 7;
             1 invoke read nil :time 3; 1 ok read {read} :time 4"
        ))
    };
    expect(&by_client(1), "line 5: `time` decreases here");
    expect(&by_client(2).replace(":time", ":index"), "line 5: `index` decreases here");
    expect(&by_client(3), "bad");
    assert_eq!(told_with(&by_client(2), Hints { ignored: vec!["time".into()], ..Hints::default() }), "good");
    expect(
        &calls("write 1 :time 1 > 1 :time 1.5; write 2 :time 2 > 2 :time 2.5; read nil :time 3 > 1 :time 4"),
        "bad",
    );
}

#[test]
fn comments_and_fences_are_passed() {
    for before in ["; a", "// a {b}", "# a [b]", "#a", "/* a\n b */", "```edn", "#_ {:a 1}", "[ // a"] {
        expect(&format!("{before}\n{}```\n", calls(STALE)), "bad");
    }
    expect(&calls(STALE).replace('{', "#jepsen.history.Op{"), "bad");
    expect(&format!("A history\n{}", calls(STALE)), "line 1: there are no operations");
    expect(&format!("/* a\n{}", calls(STALE)), "line 1: ");
}

#[test]
fn logs_are_read_whatever_stands_before_their_events() {
    let log = |prefix: &str| {
        let events =
            ["0\t:invoke\t:write\t1", "0\t:ok\t:write\t1", ":nemesis\t:info\t:kill\t{\"n1\" ("].into_iter();
        let events = events.chain(["1\t:invoke\t:write\t2", "1\t:ok\t:write\t2", "2   :invoke :read  nil"]);
        events.chain(["2\t:ok\t:read\t1"]).map(|event| format!("{prefix}{event}\n")).collect::<String>()
    };
    let today = log("2026-01-05 10:00:00,000{GMT}\tINFO\t[jepsen worker 0] jepsen.print: ");
    for prefix in [
        "",
        "INFO  jepsen.util - ",
        "INFO [2026-01-05 10:00:00,000] jepsen worker 0 - jepsen.print ",
        "[jepsen worker 0] jepsen.util: [ 1500 ] ",
        "\u{1b}[34mINFO\u{1b}[0m j.print \u{1b}[1m",
        "17\t",
    ] {
        expect(&log(prefix), "bad");
        expect(&log(prefix).replace('\n', "\r"), "bad");
        expect(&log(prefix).replace(":read\t1", ":read\t2\t:slow"), "good");
    }
    expect(&format!("{today}INFO jepsen.core: {{:type :ok :f :read}}\n3\t:ok\t:read\t9\n"), "bad");
    for (rest, problem) in [
        ("3\t:invoke\t:read\tnil\n", "line 8: this event has a different prefix"),
        ("jepsen.print: 3\t:done\t:read\t1\n", "line 8: the type `done` is unknown"),
        ("jepsen.print: 3\t:invoke\t:write\t[1\n", "line 8: the value of this event cannot be read"),
        ("jepsen.print: 3\t:invoke\t:write\ta b\n", "line 8: the value of this event is not one value"),
        (
            "jepsen.print: 3\t:invoke\t:read\tnil\njepsen.print: 3\t:ok\t:read",
            "line 9: this read has succeeded",
        ),
        ("jepsen.core: Running test\njepsen.print: 3\t:invoke\t:read\tnil\n", "line 9: a second test"),
    ] {
        expect(&format!("{today}{rest}"), problem);
    }
}

#[test]
fn a_cas_may_have_its_key_before_both_values() {
    expect(&calls("write [:a 1]; write [:b 5]; cas [:a 1 2]; read [:a nil] > [:a 2]"), "good");
    expect(&calls("cas [:a nil 1]; cas [:a [1 2]]; read [:a nil] > [:a 2]"), "good");
    expect(&calls("write [:a 1]; cas [:a 1 2]; read [:a nil] > [:a 1]"), "bad");
    expect(&calls("write [:a 1]; write [:b 5]; cas [:b 1 2]"), "bad");
    expect(&calls("write [:a 1]; cas [:a 1 2] > [:a 1 nil]"), "line 4: this answer has a different value");
    expect(&calls("write 1; cas [:a 1 2]"), "line 3: the value of a cas is [expected new]");
}
