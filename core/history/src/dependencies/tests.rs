//! The levels of isolation, for lists and for registers.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use crate::Isolation::{self, *};
use crate::{Hints, Judged, Model, Object, ObjectReader, Reader, Verdict};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Data {
    Lists,
    Registers,
}

/// Judges transactions in a short form: `wx1` writes or appends 1 to x, and `ry12` reads [1 2] from y, or the last of them. `!` marks a
/// failure, and `?` a transaction without an answer. Those on one line overlap.
fn judge(data: Data, isolation: Isolation, lines: &str) -> Judged {
    let mut events = String::new();
    for line in lines.lines() {
        let mut ends = String::new();
        for (process, told) in line.split(';').map(str::trim).enumerate() {
            let stage = if told.starts_with('!') {
                "fail"
            } else if told.starts_with('?') {
                "info"
            } else {
                "ok"
            };
            let step = |step: &str, is_answer: bool| {
                let (key, digits) = (&step[1..2], step[2..].chars().map(String::from).collect::<Vec<_>>());
                match (step.starts_with('w'), data) {
                    (true, Data::Lists) => format!("[:append :{key} {}]", digits[0]),
                    (true, Data::Registers) => format!("[:w :{key} {}]", digits[0]),
                    (false, Data::Lists) if is_answer => format!("[:r :{key} [{}]]", digits.join(" ")),
                    (false, _) => {
                        format!("[:r :{key} {}]", digits.last().filter(|_| is_answer).map_or("nil", |it| it))
                    }
                }
            };
            let event = |stage: &str| {
                let steps: String = told
                    .trim_start_matches(['!', '?'])
                    .split(' ')
                    .map(|it| step(it, stage == "ok"))
                    .collect();
                format!("{{:process {process}, :type :{stage}, :f :txn, :value [{steps}]}}\n")
            };
            events += &event("invoke");
            ends += &event(stage);
        }
        events += &ends;
    }
    let hints = Hints { model: Some(Model::ListAppend), isolation: Some(isolation), ..Hints::default() };
    match data {
        Data::Lists => {
            let mut reader = Reader::with(hints);
            reader.read(events.as_bytes(), true).unwrap();
            reader.judge().unwrap()
        }
        Data::Registers => {
            let mut reader = ObjectReader::new(Some(Object::Registers), hints);
            reader.read(events.as_bytes(), true).unwrap();
            reader.judge().unwrap()
        }
    }
}

/// The anomalies are those of Adya (1999), chapter 3, and of Berenson et al., "A Critique of ANSI SQL Isolation Levels" (1995).
#[test]
fn each_anomaly_is_named_from_the_level_on_that_forbids_it() {
    const BOTH: &[Data] = &[Data::Lists, Data::Registers];
    for (name, forbidden_from, kinds, history) in [
        ("G0", ReadUncommitted, &[Data::Lists][..], "wx1 wy1; wx2 wy2; rx12 ry21"),
        ("G0", ReadUncommitted, BOTH, "wx1 ry2 wy1; wy2 rx1 wx2\nrx12 ry21"),
        ("internal", ReadUncommitted, BOTH, "wx1; wx2 rx1"),
        ("internal", ReadUncommitted, &[Data::Lists], "wx1 wx2\nrx2"),
        ("unexpected", ReadUncommitted, BOTH, "wx1; rx2"),
        ("G1a", ReadCommitted, BOTH, "!wx1\nrx1"),
        ("G1b", ReadCommitted, BOTH, "wx1 wx2; rx1"),
        ("G1c", ReadCommitted, BOTH, "wx1 ry1; wy1 rx1"),
        ("incompatible-order", ReadCommitted, &[Data::Lists], "!wx1; wx2; rx2; rx1"),
        ("internal", SnapshotIsolation, BOTH, "wx1; rx rx1"),
        // Read skew, and two lost updates.
        ("G-single", SnapshotIsolation, BOTH, "wx1 wy1; rx ry1"),
        ("G-single", SnapshotIsolation, BOTH, "rx wx1; rx wx2"),
        ("G-single", SnapshotIsolation, BOTH, "rx wx1; rx wx2\nrx1"),
        // Only the reader tells in which order the writers came, and it contradicts itself.
        ("G-single", SnapshotIsolation, &[Data::Registers], "wx1 wy1\nwx2 wy2\nrx1 ry2"),
        ("G-single-realtime", StrictSerializable, &[Data::Registers], "wx1; wx2\nrx1\nrx2"),
        // A failed append excuses the order of x, and nothing else.
        ("incompatible-order", ReadUncommitted, &[Data::Lists], "?wx1; wx2 wy1; wy2; rx1; rx2; ry12; ry21"),
        // A long fork has two anti-dependencies that are not adjacent.
        ("G2", SnapshotIsolation, BOTH, "wx1; wy1; rx1 ry; rx ry1"),
        // Write skew.
        ("G2", Serializable, BOTH, "rx wy1; ry wx1"),
        ("G-single-realtime", StrictSerializable, BOTH, "wx1\nwx2\nrx1\nrx12"),
        ("G1c-realtime", StrictSerializable, BOTH, "rx1\nwx1"),
    ] {
        for (data, level) in
            kinds.iter().flat_map(|data| Isolation::ALL.iter().map(move |level| (*data, *level)))
        {
            let verdict = judge(data, level, history).verdict;
            let case = format!("{history:?} on {data:?} at {level}: {verdict:?}");
            match verdict {
                Verdict::Violation(violation) => {
                    assert!(level >= forbidden_from && violation.anomaly() == Some(name), "{case}");
                    assert!(violation.reasons.iter().all(|reason| !reason.ends_with(": ")), "{case}");
                }
                other => assert!(level < forbidden_from && other == Verdict::Linearizable, "{case}"),
            }
        }
    }
}

#[test]
fn an_order_of_versions_that_nobody_knows_proves_nothing() {
    assert!(judge(Data::Lists, Serializable, "wx1\nrx1 wx2\nrx12").is_proven);
    assert!(!judge(Data::Registers, Serializable, "wx1\nrx1 wx2\nrx12").is_proven);
    assert!(matches!(judge(Data::Registers, Serializable, "wx1; wx1").verdict, Verdict::Undecided { .. }));
}

/// A step on one of the keys x and y. A read has its result, and a write its element.
#[derive(Clone, Debug)]
enum Step {
    Write { key: usize, element: u8 },
    Read { key: usize, seen: Vec<u8> },
}

type State = [Vec<u8>; 2];

/// Does a transaction on a state. Returns whether its reads see what they have returned.
fn apply(data: Data, steps: &[Step], state: &mut State) -> bool {
    steps.iter().all(|step| match step {
        Step::Write { key, element } => {
            state[*key].push(*element);
            true
        }
        Step::Read { key, seen } if data == Data::Lists => state[*key] == *seen,
        Step::Read { key, seen } => state[*key].last() == seen.last(),
    })
}

/// Tries each order of commits. With snapshots, a transaction may read any earlier state in which its own keys are the newest.
fn has_execution(data: Data, has_snapshots: bool, left: &[&Vec<Step>], states: &[State]) -> bool {
    let newest = states.last().unwrap();
    left.is_empty()
        || (0..left.len()).any(|next| {
            let writes: Vec<Step> =
                left[next].iter().filter(|step| matches!(step, Step::Write { .. })).cloned().collect();
            let is_possible = |snapshot: &State| {
                let has_no_conflict =
                    |step: &Step| matches!(*step, Step::Write { key, .. } if snapshot[key] == newest[key]);
                writes.iter().all(has_no_conflict) && apply(data, left[next], &mut snapshot.clone())
            };
            let mut after = newest.clone();
            apply(data, &writes, &mut after);
            (if has_snapshots { states.iter().any(is_possible) } else { is_possible(newest) })
                && has_execution(
                    data,
                    has_snapshots,
                    &[&left[..next], &left[next + 1..]].concat(),
                    &[states, &[after]].concat(),
                )
        })
}

/// A store that is read committed: each read may be behind, by up to two commits.
fn transactions() -> impl Strategy<Value = Vec<Vec<Step>>> {
    let step = (any::<bool>(), 0..2_usize, 0..3_usize);
    prop::collection::vec(prop::collection::vec(step, 1..4), 2..5).prop_map(|drawn| {
        let (mut states, mut written) = (vec![State::default()], [0; 2]);
        let transact = |steps: Vec<(bool, usize, usize)>| {
            let mut own = State::default();
            let step = |(is_write, key, behind): (bool, usize, usize)| match is_write && written[key] < 9 {
                true => {
                    written[key] += 1;
                    own[key].push(written[key]);
                    Step::Write { key, element: written[key] }
                }
                false => {
                    let state = if own[key].is_empty() {
                        states.len().saturating_sub(behind + 1)
                    } else {
                        states.len() - 1
                    };
                    Step::Read { key, seen: [&states[state][key][..], &own[key]].concat() }
                }
            };
            let steps = steps.into_iter().map(step).collect();
            states.push([0, 1].map(|key| [&states.last().unwrap()[key][..], &own[key]].concat()));
            steps
        };
        drawn.into_iter().map(transact).collect()
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 3000, rng_seed: RngSeed::Fixed(36), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn the_verdicts_agree_with_a_search_through_all_executions(all in transactions()) {
        let step = |step: &Step| match step {
            Step::Write { key, element } => format!("w{}{element}", ["x", "y"][*key]),
            Step::Read { key, seen } => format!("r{}{}", ["x", "y"][*key], seen.iter().map(u8::to_string).collect::<String>()),
        };
        let lines: Vec<String> = all.iter().map(|steps| steps.iter().map(step).collect::<Vec<_>>().join(" ")).collect();
        for data in [Data::Lists, Data::Registers] {
            prop_assert_eq!(judge(data, ReadCommitted, &lines.join(";")).verdict, Verdict::Linearizable);
            let exists = |has_snapshots| has_execution(data, has_snapshots, &Vec::from_iter(&all), &[State::default()]);
            let mut state = State::default();
            let is_strict = all.iter().all(|steps| apply(data, steps, &mut state));
            for (level, between, holds) in
                [(SnapshotIsolation, ";", exists(true)), (Serializable, ";", exists(false)), (StrictSerializable, "\n", is_strict)]
            {
                match judge(data, level, &lines.join(between)) {
                    Judged { verdict: Verdict::Violation(violation), .. } => {
                        prop_assert!(!holds, "{data:?} at {level}: {violation}");
                        prop_assert!(violation.reasons.iter().all(|reason| !reason.ends_with(": ")), "{violation}");
                    }
                    Judged { is_proven, .. } => prop_assert!(holds || !is_proven, "{data:?} at {level}: {lines:?}"),
                }
            }
        }
    }
}
