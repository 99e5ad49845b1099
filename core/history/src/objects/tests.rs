//! Sets, counters, logs and locks. The tests of `dependencies` have the transactions on registers.

use seedbed_settings::Duration;

use crate::{Hints, Judged, ObjectReader, Problem, Verdict};

/// Reads events such as `0 invoke add 1`, one a second. `0 add 1 = 1` is a call with its success, and `!` before a name marks it final.
fn read(events: &str) -> Result<Judged, Problem> {
    let event = |line: &str| -> Vec<String> {
        let (process, rest) = line.trim().split_once(' ').unwrap();
        let map = |stage: &str, told: &str| {
            let (name, value) = told.split_once(' ').unwrap_or((told, "nil"));
            let mark = if name.starts_with('!') { ":final? true" } else { "" };
            format!(
                "{{:process {process} :type :{stage} :f :{} :value {value} {mark}",
                name.trim_start_matches('!')
            )
        };
        match rest.split_once(" = ") {
            Some((asked, told)) => {
                vec![map("invoke", asked), map("ok", &format!("{} {told}", asked.split(' ').next().unwrap()))]
            }
            None => rest.split_once(' ').map(|(stage, told)| map(stage, told)).into_iter().collect(),
        }
    };
    let maps = events
        .split(';')
        .flat_map(event)
        .zip(0_u64..)
        .map(|(map, nth)| format!("{map} :time {}}}\n", nth * 1_000_000_000));
    let text: String = maps.collect();
    assert!(ObjectReader::recognises(text.as_bytes(), &Hints::default()), "{events}");
    let mut reader = ObjectReader::new(None, Hints::default());
    reader.read(text.as_bytes(), true)?;
    reader.judge()
}

fn expect(cases: &[(&str, &str)]) {
    for (expected, events) in cases {
        let told = match read(events).map(|judged| judged.verdict) {
            Ok(Verdict::Linearizable) => "holds".into(),
            Ok(Verdict::Undecided { .. }) => "undecided".into(),
            Ok(Verdict::Violation(violation)) => violation.line(),
            Err(problem) => format!("refused: {problem}"),
        };
        assert!(told.starts_with(expected), "{events}: {told}");
    }
}

#[test]
fn a_set_may_be_stale_and_may_lose_nothing() {
    expect(&[
        ("holds", "0 add 1 = 1; 1 read = #{}; 1 read = [1]"),
        ("holds", "0 add 2 = 2; 0 invoke add 1; 0 info add 1; 1 read = [2]"),
        ("holds", "0 add 2 = 2; 1 invoke read; 0 add 1 = 1; 1 ok read [2]"),
        ("undecided", "0 invoke add 1; 0 info add 1; 1 read = []"),
        ("undecided", "1 invoke read; 0 add 1 = 1; 1 ok read []"),
        (
            "lost: the last read lacks the element 1 (and 1 more)",
            "0 add 1 = 1; 0 add 2 = 2; 1 read = [1 2]; 1 read = []",
        ),
        ("lost", "0 invoke add 1; 1 read = [1]; 1 read = []"),
        ("missing", "0 add 1 = 1; 1 !read = []; 2 !read = [1]"),
        ("unexpected", "0 add 1 = 1; 1 read = [1 2]"),
        ("unexpected", "0 invoke add 1; 0 fail add 1; 1 read = [1]"),
        ("undecided", "1 read = []; 0 add 1 = 1"),
        ("refused: line 2: this answer does not agree", "0 add 1 = 2"),
        ("refused: line 6: each read of a counter must", "0 add 1 = 1; 1 read = [1]; 1 read = 1"),
    ]);
}

#[test]
fn a_stable_latency_ends_at_the_call_of_the_last_read_without_the_element() {
    let judged = read("0 add 1 = 1; 1 read = [1]; 2 read = []; 0 add 2 = 2; 2 read = [1 2]").unwrap();
    assert_eq!(judged.stable_latencies, [Duration::from_secs(3), Duration::ZERO]);
}

#[test]
fn a_counter_reads_a_possible_sum() {
    let unknown = "0 add 1 = 1; 1 invoke add 4; 2 invoke add -2; 3 invoke add 50; 3 fail add 50";
    for count in -3..8 {
        let verdict = |is_possible| if is_possible { "holds" } else { "wrong-sum" };
        expect(&[(
            verdict([-1, 1, 3, 5].contains(&count)),
            &format!("{unknown}; 0 read = 99; 0 !read = {count}"),
        )]);
        expect(&[(verdict((-1..=5).contains(&count)), &format!("{unknown}; 0 read = {count}"))]);
    }
    expect(&[
        ("wrong-sum", "0 read = 1; 0 add 1 = 1"),
        ("undecided", "0 add 1 = 1; 0 read = 1; 0 invoke !read"),
        ("refused: line 1: a counter takes whole numbers", "0 add 1.5 = 1.5; 0 read = 1"),
    ]);
}

#[test]
fn a_lock_has_one_holder() {
    expect(&[
        ("holds", "0 acquire = nil; 1 invoke acquire; 0 release = nil; 1 ok acquire"),
        ("holds", "0 acquire = nil; 0 invoke release; 1 acquire = nil"),
        ("holds", "0 acquire [:a nil] = [:a nil]; 1 acquire [:b nil] = [:b nil]"),
        ("holds", "0 acquire = nil; 1 invoke acquire; 1 fail acquire"),
        ("no order of these operations acquires", "0 acquire = nil; 1 acquire = nil"),
        ("no order of these operations acquires", "0 release = nil"),
        ("refused", "0 acquire :a = :a"),
    ]);
}

#[test]
fn a_log_keeps_each_message_once_and_in_order() {
    let sent = "0 send [[:send :k :a]] = [[:send :k [1 :a]]]; 0 send [[:send :k :b]] = [[:send :k [5 :b]]]";
    let poll = |client, messages| format!("{client} poll [[:poll]] = [[:poll {{:k [{messages}]}}]]");
    let (first, second, both) = (poll(1, "[1 :a]"), poll(1, "[5 :b]"), poll(2, "[1 :a] [5 :b]"));
    let seek = "1 assign [:k] :seek-to-beginning? true = [:k]";
    let third = "0 send [[:send :k :c]] = [[:send :k [7 :c]]]";
    for (expected, rest) in [
        ("holds", format!("{first}; {second}")),
        ("holds", first.clone()),
        ("nonmonotonic-poll", format!("{first}; 1 assign [:k :m] = [:k :m]; {first}")),
        ("holds", format!("{first}; 1 assign [:m] = [:m]; 1 assign [:k] = [:k]; {first}")),
        ("holds", format!("{first}; 1 crash = nil; {first}")),
        ("holds", format!("{first}; {seek}; {first}; {second}")),
        ("holds", format!("{both}; {seek}; {third}")),
        ("unseen", format!("{seek}; 1 poll [[:poll]] = [[:poll {{}}]]")),
        ("undecided", "1 poll [[:poll]] = [[:poll {}]]".into()),
        ("nonmonotonic-send", "0 send [[:send :k :c]] = [[:send :k [3 :c]]]".into()),
        ("holds", format!("3 send [[:send :k :c]] = [[:send :k [3 :c]]]; {first}")),
        ("holds", format!("1 subscribe [:k] = [:k]; {first}; {first}")),
        ("holds", format!("{first}; 1 debug-topic-partitions [:k] = nil")),
        ("lost-write", second.clone()),
        ("nonmonotonic-poll", format!("{first}; {first}")),
        ("nonmonotonic-poll", poll(1, "[5 :b] [1 :a]")),
        ("poll-skip", format!("{third}; {both}; {first}; {}", poll(1, "[7 :c]"))),
        ("poll-skip", format!("{both}; 1 poll [[:poll {{:k 0}}]] = [[:poll {{:k [[5 :b]]}}]]")),
        ("inconsistent-offsets", poll(1, "[1 :b]")),
        ("duplicate", poll(1, "[1 :a] [2 :a]")),
        ("unexpected", poll(1, "[0 :z]")),
        ("G1a", format!("0 invoke send [[:send :k :c]]; 0 fail send [[:send :k :c]]; {}", poll(1, "[0 :c]"))),
        ("unseen", format!("{first}; 1 !poll [[:poll {{:k 2}}]] = [[:poll {{}}]]")),
    ] {
        expect(&[(expected, &format!("{sent}; {rest}"))]);
    }
}

#[test]
fn a_key_that_nobody_has_judged_leaves_the_verdict_undecided() {
    let added = "0 add 1 :key :a = 1; 0 add 1 :key :b = 1";
    expect(&[
        ("undecided", &format!("{added}; 0 read nil :key :a = [1]")),
        ("undecided", &format!("{added}; 0 !read nil :key :a = 1; 0 read nil :key :b = 77")),
        ("holds", &format!("{added}; 0 !read nil :key :a = 1; 0 !read nil :key :b = 1")),
    ]);
}

#[test]
fn transactions_alone_can_tell_that_a_history_is_of_logs() {
    expect(&[("holds", "0 txn [[:send 1 5] [:poll]] = [[:send 1 [0 5]] [:poll {1 [[0 5]]}]]")]);
}

#[test]
fn the_latency_of_a_lost_element_is_censored() {
    let judged = read("0 add 1 = 1; 0 add 2 = 2; 1 read = [2]").unwrap();
    assert_eq!(judged.censored_latencies, [Duration::from_secs(3)]);
}

#[test]
fn a_history_without_a_success_is_undecided() {
    expect(&[
        ("undecided", "0 invoke acquire; 0 fail acquire"),
        ("undecided", "0 invoke txn [[:w 1 2] [:r 1 nil]]"),
        ("undecided", "0 invoke send [[:send :k :a]]"),
    ]);
}
