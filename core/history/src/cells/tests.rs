use std::collections::BTreeSet;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use seedbed_settings::Time;

use super::search::Budget;
use super::{shrink, whole};
use crate::value::Id;
use crate::{Action, History, Operation, Outcome, Value, Verdict};

/// An operation on one register of small numbers.
#[derive(Clone, Debug)]
struct Step {
    call: u64,
    end: u64,
    /// When it really happens.
    at: u64,
    action: Action,
    outcome: Outcome,
}

/// Operations on a register that holds 0 at first; now and then it answers wrongly. The weights are those of writes,
/// compare and set, and append.
fn steps(most: usize, values: i64, weights: [u32; 3]) -> impl Strategy<Value = Vec<Step>> {
    let value = move || (0..values).prop_map(|value| Value::Text(value.to_string()));
    let action = prop_oneof![
        6 => Just(Action::Read),
        weights[0] => value().prop_map(Action::Write),
        weights[1] => (value(), value()).prop_map(|(expected, value)| Action::Swap { expected, value }),
        weights[2] => value().prop_map(Action::Append),
    ];
    let span = (0..2 * most as u64, 0..5_u64, 0..5_u64);
    let step = (span, action, value(), 0..40_u8).prop_map(|((call, before, after), action, wrong, luck)| {
        let outcome = match luck {
            0..3 => Outcome::Unknown,
            3 => Outcome::Failed,
            4 => Outcome::value(wrong),
            _ => Outcome::DONE,
        };
        Step { call, end: call + before + after, at: call + before, action, outcome }
    });
    prop::collection::vec(step, 1..=most).prop_map(answer)
}

/// Lets the operations happen, and answers them.
fn answer(mut steps: Vec<Step>) -> Vec<Step> {
    steps.sort_by_key(|step| step.at);
    let mut state = "0".to_owned();
    for step in &mut steps {
        let told = match &step.action {
            Action::Read => Outcome::value(state.clone()),
            Action::Swap { expected, .. } if text(expected) != state => Outcome::Refused,
            _ => Outcome::DONE,
        };
        // Every other operation without an answer has happened.
        let is_lost = step.outcome == Outcome::Unknown && step.call % 2 == 1;
        if step.outcome != Outcome::Failed && !is_lost {
            state = after(&step.action, &told, &state).unwrap_or(state);
        }
        let is_wrong = matches!(step.outcome, Outcome::Value { .. }) && step.action == Action::Read;
        if !is_wrong && !matches!(step.outcome, Outcome::Unknown | Outcome::Failed) {
            step.outcome = told;
        }
    }
    steps.sort_by_key(|step| step.call);
    steps
}

fn history(steps: &[Step]) -> History {
    let mut history = History::default();
    let operation = Operation::new(None::<i64>, Action::Write("0".into()));
    history.call(0_u32, Time(0), &operation);
    history.answer(0, Time(0), &operation.with(Outcome::DONE));
    for (number, step) in (1..).zip(steps) {
        let operation = Operation::new(None::<i64>, step.action.clone());
        history.call(number, Time(step.call + 1), &operation);
        history.answer(number, Time(step.end + 1), &operation.with(step.outcome.clone()));
    }
    history
}

fn text(value: &Value) -> &str {
    if let Value::Text(text) = value { text } else { "" }
}

/// What the register holds after an operation, if the operation fits.
fn after(action: &Action, outcome: &Outcome, state: &str) -> Option<String> {
    match (action, outcome) {
        (Action::Read, Outcome::Value { value, .. }) => (text(value) == state).then(|| state.to_owned()),
        (Action::Write(value), _) => Some(text(value).to_owned()),
        (Action::Append(value), _) => Some(state.to_owned() + text(value)),
        (Action::Swap { expected, .. }, Outcome::Refused) => {
            (text(expected) != state).then(|| state.to_owned())
        }
        (Action::Swap { expected, value }, _) => (text(expected) == state).then(|| text(value).to_owned()),
        _ => None,
    }
}

fn is_linearizable(steps: &[Step]) -> bool {
    has_order(steps, &["0"], &|_| true)
}

/// Follows everything that can be the case from event to event: what the register holds, and which operations have
/// happened. Writes that do not count may not have happened, and other operations that do not count are left out.
fn has_order(steps: &[Step], starts: &[&str], counts: &dyn Fn(usize) -> bool) -> bool {
    let mut events: Vec<(u64, bool, usize)> = Vec::new();
    let changes = |step: &Step| step.action != Action::Read && step.outcome != Outcome::Refused;
    let is_there = |(index, step): &(usize, &Step)| counts(*index) || changes(step);
    for (index, step) in
        steps.iter().enumerate().filter(|(_, step)| step.outcome != Outcome::Failed).filter(is_there)
    {
        events.push((step.call, false, index));
        if step.outcome != Outcome::Unknown {
            events.push((step.end, true, index));
        }
    }
    events.sort_unstable();
    let mut cases: BTreeSet<(String, u64)> = starts.iter().map(|start| ((*start).to_owned(), 0)).collect();
    let mut open = Vec::new();
    for (_, is_end, index) in events {
        if !is_end {
            open.push(index);
            continue;
        }
        let (mut seen, mut next, mut left) = (BTreeSet::new(), BTreeSet::new(), Vec::from_iter(cases));
        while let Some((state, done)) = left.pop() {
            if done & 1 << index != 0 {
                next.insert((state, done));
            } else if seen.insert((state.clone(), done)) {
                let rest = open.iter().filter(|other| done & 1 << **other == 0);
                for other in rest {
                    let Step { action, outcome, .. } = &steps[*other];
                    left.extend(after(action, outcome, &state).map(|state| (state, done | 1 << other)));
                    left.extend((!counts(*other)).then(|| (state.clone(), done | 1 << other)));
                }
            }
        }
        open.retain(|other| *other != index);
        cases = next;
    }
    !cases.is_empty()
}

/// Compares the verdict. What is said to contradict each other does so without the other operations, and each of them is
/// needed.
fn compare(steps: &[Step]) -> Result<(), TestCaseError> {
    let history = history(steps);
    let rows: Vec<u32> = (0..=steps.len() as u32).collect();
    let found = history.contradiction(Id::ABSENT, &rows, &mut Budget::of(1_000_000));
    prop_assert_eq!(found.as_ref().map(Result::is_ok), Some(is_linearizable(steps)));
    if let Some(Err(shown)) = found {
        let without = |left_out: Option<&u32>| {
            let counts =
                |index: usize| shown.contains(&(index as u32 + 1)) && left_out != Some(&(index as u32 + 1));
            has_order(steps, &["0"], &counts)
        };
        prop_assert!(!without(None), "{:?} do not contradict each other", shown);
    }
    Ok(())
}

#[test]
fn a_write_without_an_answer_happens_after_its_call() {
    let step = |call, end, action, outcome| Step { call, end, at: call, action, outcome };
    let steps = [
        step(0, 4, Action::Write("2".into()), Outcome::DONE),
        step(3, 12, Action::Read, Outcome::value("1")),
        step(10, 11, Action::Write("1".into()), Outcome::Unknown),
        step(14, 15, Action::Read, Outcome::value("2")),
    ];
    assert!(matches!(history(&steps).judge(), Verdict::Violation(_)));
    compare(&steps).unwrap();
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 500, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn short_histories_are_judged_as_by_following_every_case(all in steps(10, 3, [5, 2, 1])) {
        compare(&all)?;
    }

    #[test]
    fn registers_are_judged_as_by_following_every_case(all in steps(60, 4, [6, 0, 0])) {
        compare(&all)?;
    }

    #[test]
    fn values_that_return_are_told_apart(all in steps(60, 12, [6, 0, 0])) {
        compare(&all)?;
    }

    #[test]
    fn compare_and_set_is_judged_as_by_following_every_case(all in steps(40, 4, [4, 3, 0])) {
        compare(&all)?;
    }

    #[test]
    fn many_time_outs_are_judged_as_by_following_every_case(mut all in steps(24, 4, [4, 4, 0])) {
        for step in all.iter_mut().filter(|step| step.action != Action::Read && step.end.is_multiple_of(2)) {
            step.outcome = Outcome::Unknown;
        }
        compare(&all)?;
    }

    #[test]
    fn a_store_with_versions_is_linearizable(
        spans in prop::collection::vec((0..150_u64, 0..8_u64, 0..8_u64, 0..10_u8, 0..40_u8), 1..80),
        deletes_have_versions: bool,
    ) {
        let history = versioned(&spans, deletes_have_versions);
        prop_assert_eq!(history.judge(), Verdict::Linearizable);
        // No part of it contradicts itself either.
        let rows: Vec<u32> = (0..spans.len() as u32).collect();
        for focus in rows.iter().step_by(7) {
            prop_assert_eq!(shrink::around(&history, &whole(&rows), *focus), None);
        }
    }

    #[test]
    fn appended_texts_are_judged_as_by_following_every_case(all in steps(30, 10, [1, 0, 6])) {
        let is_good = history(&all).judge() == Verdict::Linearizable;
        prop_assert_eq!(is_good, is_linearizable(&all));
    }

    #[test]
    fn windows_of_a_good_history_have_an_order(all in steps(50, 4, [4, 1, 2])) {
        let (history, rows) = (history(&all), Vec::from_iter(0..=all.len() as u32));
        if history.judge() == Verdict::Linearizable {
            for focus in rows.iter().step_by(7) {
                prop_assert_eq!(shrink::around(&history, &whole(&rows), *focus), None);
            }
        }
    }
}

/// What a store with versions answers at the moments when the operations happen; every other operation without an answer
/// has happened.
fn versioned(spans: &[(u64, u64, u64, u8, u8)], deletes_have_versions: bool) -> History {
    let mut moments: Vec<(u64, usize)> =
        spans.iter().enumerate().map(|(index, (call, before, ..))| (call + before, index)).collect();
    moments.sort_unstable();
    let (mut value, mut version) = (Value::Absent, 0);
    let mut all = vec![None; spans.len()];
    for (_, index) in moments {
        let (call, before, after, kind, luck) = spans[index];
        let new = Value::Number(i64::from(luck % 3));
        // The client knows a version that was there lately.
        let known = version - u64::from(luck % 4 == 0 && version > 0);
        let (action, written) = match kind {
            0..4 => (Action::Read, None),
            4..7 => (Action::Write(new.clone()), Some(new)),
            7..9 => {
                (Action::WriteIf { version: known, value: new.clone() }, (known == version).then_some(new))
            }
            _ => (Action::Delete, Some(Value::Absent)),
        };
        let is_lost = luck >= 34;
        if let Some(written) = written.clone().filter(|_| !is_lost || luck % 2 == 0) {
            (value, version) = (written, version + 1);
        }
        let told = (value != Value::Absent).then_some(version);
        let outcome = match (&action, written) {
            _ if is_lost => Outcome::Unknown,
            (Action::Read, _) => Outcome::Value { value: value.clone(), version: told },
            (_, None) => Outcome::Refused,
            (Action::Delete, _) if !deletes_have_versions => Outcome::DONE,
            _ => Outcome::Done { version: Some(version) },
        };
        all[index] = Some((call, call + before + after, Operation::new("x", action).with(outcome)));
    }
    let mut all: Vec<_> = all.into_iter().flatten().collect();
    all.sort_by_key(|(call, ..)| *call);
    let mut history = History::default();
    for (number, (call, end, operation)) in (0..).zip(&all) {
        history.call(number, Time(*call), operation);
        history.answer(number, Time(*end), operation);
    }
    history
}

/// Operations on one key of a store with versions: client, call, answer, action, outcome.
type Told = (u32, u64, u64, Action, Outcome);

fn told(all: &[Told]) -> Verdict {
    let mut history = History::default();
    for (number, (client, call, end, action, outcome)) in (0..).zip(all) {
        let operation = Operation::new("x", action.clone());
        history.call(*client, Time(*call), &operation);
        history.answer(number, Time(*end), &operation.with(outcome.clone()));
    }
    history.judge()
}

fn shown(verdict: Verdict) -> Vec<String> {
    let Verdict::Violation(violation) = verdict else { panic!("expected a violation, and not {verdict:?}") };
    violation.operations.into_iter().map(|shown| shown.text).collect()
}

#[test]
fn versions_tell_the_order_of_writes() {
    let write = |value: &str| Action::Write(value.into());
    let done = |version| Outcome::Done { version: Some(version) };
    let read = |value: &str, version| Outcome::Value { value: value.into(), version: Some(version) };
    let over = |version, value: &str| Action::WriteIf { version, value: value.into() };
    // A write without an answer gets its version from a later read, and a write over that version follows.
    let lost = (1, 2, 2, write("b"), Outcome::Unknown);
    let bound = [
        (0, 0, 1, over(0, "a"), done(1)),
        lost.clone(),
        (2, 3, 4, Action::Read, read("b", 2)),
        (2, 5, 6, over(2, "c"), done(3)),
        (0, 7, 8, over(2, "d"), Outcome::Refused),
        (0, 9, 10, Action::DeleteIf { version: 3 }, done(4)),
        (0, 11, 12, Action::Read, Outcome::value(None::<i64>)),
    ];
    assert_eq!(told(&bound), Verdict::Linearizable);
    // The version was there, and nobody else has written.
    let refused = [&bound[..3], &[(2, 5, 6, over(2, "c"), Outcome::Refused)]].concat();
    assert_eq!(shown(told(&refused)).last().unwrap(), "\"x\": write \"c\" over version 2 \u{2192} refused");
    // Versions fall, or are given twice.
    for second in [1, 2] {
        let wrong = [(0, 0, 1, write("a"), done(2)), (1, 2, 3, write("b"), done(second))];
        assert_eq!(shown(told(&wrong)).len(), 2, "{second}");
    }
    // An old copy answers.
    let stale = [
        (0, 0, 1, write("a"), done(1)),
        (0, 2, 3, write("b"), done(2)),
        (1, 4, 5, Action::Read, read("a", 1)),
    ];
    assert_eq!(shown(told(&stale)).len(), 3);
}

#[test]
fn positions_must_agree_with_real_time() {
    let judge = |positions: [u64; 3]| {
        let mut history = History::default();
        let all = [(Action::Write("a".into()), 0), (Action::Write("b".into()), 1), (Action::Read, 10)];
        for ((number, (action, at)), position) in (0..).zip(all).zip(positions) {
            let outcome = if action == Action::Read { Outcome::value("b") } else { Outcome::DONE };
            let operation = Operation { position: Some(position), ..Operation::new("x", action) };
            history.call(number, Time(at), &operation);
            history.answer(number, Time(at + 5), &operation.with(outcome));
        }
        history.judge()
    };
    assert_eq!(judge([3, 5, 8]), Verdict::Linearizable);
    // The register holds `a` when it is read; the read has not seen the writes; two writes have one place.
    for wrong in [[5, 3, 8], [5, 8, 3], [5, 5, 8]] {
        assert!(matches!(judge(wrong), Verdict::Violation(_)), "{wrong:?}");
    }
}

#[test]
fn a_violation_shows_the_few_operations_that_matter() {
    let mut all: Vec<Told> = Vec::new();
    for at in 0..500 {
        let value = Value::Number(at as i64 % 7);
        all.push((0, 4 * at, 4 * at + 1, Action::Write(value.clone()), Outcome::DONE));
        all.push((1, 4 * at + 2, 4 * at + 3, Action::Read, Outcome::value(Some(at as i64 % 7))));
    }
    assert_eq!(told(&all), Verdict::Linearizable);
    all[701].4 = Outcome::value(5);
    let expected = ["write 5", "write 0", "read \u{2192} 5"].map(|text| format!("\"x\": {text}"));
    assert_eq!(shown(told(&all)), expected);
    all[701].4 = Outcome::value(9);
    assert_eq!(shown(told(&all)), ["\"x\": read \u{2192} 9"]);
}

/// Rounds of a cas and a write that time out, and of a write and a read with answers. Then the given operations.
fn after_time_outs(last: &[(Action, Outcome)]) -> Verdict {
    let mut all = Vec::new();
    for round in 0..40_i64 {
        let value = |factor: i64| Value::Number((round * factor + round / 5) % 5);
        all.push((Action::Swap { expected: value(2), value: value(3) }, Outcome::Unknown));
        all.push((
            Action::Write(if round % 2 == 0 { value(4) } else { (100 + round).into() }),
            Outcome::Unknown,
        ));
        all.push((Action::Write(value(1)), Outcome::DONE));
        all.push((Action::Read, Outcome::value(value(if round % 4 == 2 { 4 } else { 1 }))));
    }
    all.extend_from_slice(last);
    let timed =
        (0..).zip(all).map(|(at, (action, outcome))| (at as u32, 2 * at, 2 * at + 1, action, outcome));
    told(&timed.collect::<Vec<_>>())
}

#[test]
fn time_outs_do_not_hide_a_violation() {
    let write = |value: i64| (Action::Write(value.into()), Outcome::DONE);
    let read = |value: i64| (Action::Read, Outcome::value(value));
    let lost = (Action::Write(8.into()), Outcome::Unknown);
    assert_eq!(after_time_outs(&[write(8), write(9), read(9)]), Verdict::Linearizable);
    assert_eq!(shown(after_time_outs(&[write(8), write(9), read(8)])).len(), 3);
    // A write that has timed out happens at most once.
    assert_eq!(after_time_outs(&[lost.clone(), write(9), read(8)]), Verdict::Linearizable);
    assert!(shown(after_time_outs(&[lost, read(8), write(9), read(8)])).len() <= 6);
}
