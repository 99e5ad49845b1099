//! The cases and their names come from the tests of Elle (`list_append_test.clj`, jepsen-io/elle).

use crate::{Model, Reader, Recorded, Verdict};

/// Judges transactions in a short form: `0 ax1 ry12` is what process 0 did, `a` an append to list x, `r` a read. `!` marks
/// a transaction that failed, `?` one without an answer. Those on one line overlap.
fn judge(lines: &str) -> Verdict {
    let mut events = String::new();
    for line in lines.lines() {
        let mut ends = String::new();
        for (process, told) in line.split(';').enumerate() {
            let (stage, told) = match told.trim().strip_prefix(['!', '?']) {
                Some(rest) if told.trim().starts_with('!') => ("fail", rest),
                Some(rest) => ("info", rest),
                None => ("ok", told.trim()),
            };
            let (mut asked, mut answered) = (String::new(), String::new());
            for step in told.split_whitespace() {
                let (kind, list, digits) = (&step[..1], &step[1..2], &step[2..]);
                let elements: Vec<String> = digits.chars().map(|digit| digit.to_string()).collect();
                if kind == "a" {
                    asked += &format!("[:append :{list} {digits}]");
                    answered += &format!("[:append :{list} {digits}]");
                } else {
                    asked += &format!("[:r :{list} nil]");
                    answered += &format!("[:r :{list} [{}]]", elements.join(" "));
                }
            }
            let event = |stage: &str, steps: &str| {
                format!("{{:process {process}, :type :{stage}, :f :txn, :value [{steps}]}}\n")
            };
            events += &event("invoke", &asked);
            ends += &event(stage, if stage == "ok" { &answered } else { &asked });
        }
        events += &ends;
    }
    let mut reader = Reader::new(Some(Model::ListAppend));
    assert_eq!(reader.read(events.as_bytes(), true), Ok(events.len()));
    match reader.finish() {
        Ok(Recorded::Lists(lists)) => lists.judge(),
        other => panic!("expected transactions, and not {other:?}"),
    }
}

#[test]
fn transactions_in_an_order_are_serializable() {
    for good in [
        "ax1\nrx1\nax2\nrx12",
        "az1 ax1 ay1; rx1 ay2; ry12 az3; rz13",
        "rx; ax1; ax2\nrx12",
        // A transaction sees its own appends, and one without an answer may have happened.
        "ax1 rx1 ax2 rx12\n?ax3\nrx123",
        "ax1\n!ax2\nrx1",
        // Nobody reads these appends, so their order does not matter.
        "ax1 ay1; ay2 ax2",
        "rx ax1 rx1; rx1 ax2\nrx12",
    ] {
        assert_eq!(judge(good), Verdict::Linearizable, "{good}");
    }
}

#[test]
fn anomalies_are_found_with_the_transactions_that_cause_them() {
    for (name, bad, count) in [
        ("G0: write cycle", "ax1 ay1; ax2 ay2; rx12 ry21", 2),
        ("G1a: aborted read", "!ax1\nrx1", 2),
        ("G1b: intermediate read", "ax1 ax2; rx1\nrx12", 2),
        ("G1c: circular information flow", "ax1 ry1; ax2 ay1; rx12 ry1", 2),
        ("G-single", "ax1 ay1; ax2 ry; rx12", 2),
        ("G2: anti-dependency cycle", "ax1 ry; ay1 rx", 2),
        ("lost update", "rx ax1; rx ax2\nrx12", 2),
        ("stale read", "ax1\nax2\nrx1\nrx12", 2),
        ("lost append", "ax1\nrx", 2),
        ("read of the future", "rx1\nax1", 2),
        ("its own future", "rx1 ax1", 1),
        ("incompatible orders", "ax1; ax2; rx12; rx21", 2),
        ("duplicates", "ax1; ax2; rx121", 2),
        ("an element from nowhere", "ax1; rx12", 1),
        ("internal", "ax1; ax2 rx1\nrx12", 1),
        ("internal: two reads", "ax1; rx rx1", 1),
    ] {
        match judge(bad) {
            Verdict::Violation(violation) => {
                assert_eq!(violation.operations.len(), count, "{name}: {violation}")
            }
            other => panic!("{name}: {other:?}"),
        }
    }
}

#[test]
fn each_step_of_a_cycle_has_its_reason() {
    let Verdict::Violation(violation) = judge("ax1\nax2\nrx1\nrx12") else { panic!() };
    assert_eq!(
        violation.reasons,
        [
            "T1 before T2: T1 had ended before T2 began",
            "T2 before T1: T2 read :x without 2, which T1 appended"
        ]
    );
}

#[test]
fn nobody_can_tell_apart_what_is_appended_twice() {
    assert!(matches!(judge("ax1\nax1"), Verdict::Undecided { .. }));
}
