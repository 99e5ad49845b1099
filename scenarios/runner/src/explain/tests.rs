//! The rules of arrows, causes, saved traces and `diverge`.

use std::borrow::Cow;

use seedbed_contract::{NodeId, Time};
use serde_json::json;

use super::event::{Event, Sort};
use super::{RecordedRun, Side, Trace, diverge};
use crate::execution::trial::{Happening, Listener, Stepped};
use crate::testing::Command::{self, Count, Hide, Promise, Take, TakeLater, Tell};
use crate::testing::target;

/// The starts of the three nodes come before all other events.
const STARTS: usize = 3;

fn run(forbidden: &[u32], commands: &[(u64, u32, Command)], more: &str) -> Side<'static> {
    Side::Run(target(forbidden, commands, more).seed(0))
}

fn trace(forbidden: &[u32], commands: &[(u64, u32, Command)], more: &str) -> Trace {
    run(forbidden, commands, more).end().unwrap()
}

fn at_ms(event: &Event) -> u64 {
    event.at / 1_000_000
}

/// For each message that arrives: its receiver, and the time in milliseconds of the step that sent it.
fn arrows(trace: &Trace) -> Vec<(usize, Option<u64>)> {
    let arrivals = trace.events.iter().filter(|event| event.sort == Sort::Message);
    arrivals.map(|event| (event.node, event.origin.map(|origin| at_ms(&trace.events[origin])))).collect()
}

/// The times in milliseconds of the causes after the starts.
fn causes(trace: &Trace) -> Vec<u64> {
    trace.events[STARTS..].iter().filter(|event| event.is_cause).map(at_ms).collect()
}

#[test]
fn equal_messages_that_wait_for_the_disk_keep_the_order_of_their_steps() {
    let promise = Promise { to: 1, mark: 7 };
    assert_eq!(arrows(&trace(&[], &[(1, 0, promise), (2, 0, promise)], "")), [(1, Some(1)), (1, Some(2))]);
}

#[test]
fn an_arrow_begins_at_the_step_with_the_same_receiver_and_the_same_message() {
    // Both later messages overtake the first one, which waits for the disk.
    let commands = [
        (1, 0, Promise { to: 1, mark: 7 }),
        (2, 0, Tell { to: 2, mark: 7 }),
        (3, 0, Tell { to: 1, mark: 8 }),
    ];
    assert_eq!(arrows(&trace(&[], &commands, "")), [(2, Some(2)), (1, Some(3)), (1, Some(1))]);
}

#[test]
fn a_message_that_a_crash_has_lost_gets_no_arrow_of_a_later_life() {
    let promise = Promise { to: 1, mark: 7 };
    let crash = r#"fault = [{ kind = "crash", target = "n0", at = "5ms", lasts = "5ms" }]"#;
    assert_eq!(arrows(&trace(&[], &[(1, 0, promise), (50, 0, promise)], crash)), [(1, Some(50))]);
}

#[test]
fn the_end_of_a_fault_points_at_its_beginning() {
    let trace = trace(&[], &[], r#"fault = [{ kind = "pause", target = "n2", at = "5ms", lasts = "5ms" }]"#);
    let [beginning, end] = &trace.events[STARTS..] else { panic!("{:?}", trace.events) };
    assert_eq!(beginning.role, "lasting");
    assert_eq!((end.origin, end.node, end.text.as_str()), (Some(STARTS), 2, "end of pause"));
}

#[test]
fn causes_follow_a_message_back_to_the_past_of_its_sender() {
    // Neither n2 nor what n0 does after the sending can matter to n1.
    let commands = [(1, 0, Hide(1)), (2, 2, Hide(2)), (3, 0, Promise { to: 1, mark: 7 }), (4, 0, Hide(3))];
    assert_eq!(causes(&trace(&[7], &commands, "")), [1, 3, 14]);
}

#[test]
fn a_node_that_the_violation_names_is_a_cause_up_to_its_last_notice() {
    let commands = [(1, 0, Hide(5)), (2, 0, Take(1)), (3, 0, TakeLater(6)), (4, 2, Take(9)), (5, 1, Take(2))];
    assert_eq!(causes(&trace(&[1, 2], &commands, "")), [1, 2, 5]);
}

#[test]
fn a_node_that_the_violation_names_is_a_cause_up_to_its_last_reply() {
    let commands = [(1, 0, Take(1)), (2, 0, Count), (3, 0, Hide(5)), (4, 1, Take(2))];
    assert_eq!(causes(&trace(&[1, 2], &commands, "")), [1, 2, 4]);
}

#[test]
fn a_fault_is_a_cause_at_any_node() {
    let pause = r#"fault = [{ kind = "pause", target = "n2", at = "2ms", lasts = "1ms" }]"#;
    assert_eq!(causes(&trace(&[1], &[(1, 2, Hide(5)), (9, 0, Take(1))], pause)), [2, 3, 9]);
}

#[test]
fn the_story_tells_the_causes_in_their_order_and_ends_with_the_violation() {
    let crash = r#"fault = [{ kind = "crash", target = "n0", at = "20ms", lasts = "5ms" }]"#;
    let trace = trace(&[1], &[(1, 0, Command::Write(1)), (2, 2, Hide(2))], crash);
    let expected = [
        "At 1ms, n0 gets the command Write(1), and writes 1.",
        "At 20ms, n0 crashes, and loses what it has not synced; it starts again at 25ms.",
        "At 25ms, n0 starts, and reports Mark(1).",
        "This violates not-all-marks: reported by n0.",
    ];
    assert_eq!(trace.story().collect::<Vec<_>>(), expected);
    assert_eq!(trace.focus, Some(trace.events.len() - 1));
}

#[test]
fn the_story_tells_that_a_crash_has_struck_within_a_step() {
    let crash = r#"crash = [{ target = 0, at = "1ms", effects = 1, disk = "nothing", lasts = "5ms" }]"#;
    let story: Vec<_> =
        trace(&[1], &[(1, 0, Command::Write(1))], crash).story().map(|it| it.to_string()).collect();
    assert_eq!(story[1], "At 1ms, n0 crashes during that step; it starts again at 6ms.");
}

fn story(commands: &[(u64, u32, Command)], more: &str) -> Vec<String> {
    trace(&[1], commands, more).story().map(String::from).collect()
}

#[test]
fn a_fault_that_the_healing_ends_says_so_and_shades_only_the_smaller_side() {
    let partition = r#"run.heal = "1s"
        fault = [{ kind = "partition", sides = ["n1"], at = "1ms" }]"#;
    let trace = trace(&[1], &[(999, 0, TakeLater(1))], partition);
    let told = "At 1ms, the links from n1 to n0, n2 are cut, as are those back, until the run heals at 1s.";
    assert_eq!(trace.story().next(), Some(told));
    let faults = trace.events.iter().filter(|event| event.sort == Sort::Fault);
    assert_eq!(faults.map(|event| &event.band[..]).collect::<Vec<_>>(), [[1], [1]]);
}

#[test]
fn an_old_copy_of_a_disk_is_no_crash() {
    for kind in ["restore", "old-copy"] {
        let fault = format!(r#"fault = [{{ kind = "{kind}", target = "n0", at = "20ms", lasts = "5ms" }}]"#);
        let expected = [
            "At 20ms, the disk of n0 is copied.",
            "At 25ms, n0 gets back the old copy of its disk, and starts again.",
        ];
        assert_eq!(story(&[(1, 0, Command::Write(1))], &fault)[1..3], expected);
    }
}

#[test]
fn a_lost_message_stays_with_the_step_that_has_sent_it() {
    let faults = r#"fault = [{ kind = "crash", target = "n2", at = "1ms" }, { kind = "cut", from = "n0", to = "n1", at = "5ms" }]"#;
    let commands = [
        (2, 0, Tell { to: 2, mark: 1 }),
        (3, 0, Tell { to: 1, mark: 2 }),
        (4, 0, Promise { to: 1, mark: 3 }),
    ];
    let trace = trace(&[], &commands, faults);
    let lost =
        |event: &Event| Some((at_ms(event), event.deeds.iter().find(|deed| deed.to.is_some())?.text.clone()));
    let expected = [
        (2, "sends Mark(1) to n2, which is dropped: that node is down"),
        (4, "sends Mark(3) to n1, which is dropped: the link is cut"),
    ];
    assert_eq!(
        trace.events.iter().filter_map(lost).collect::<Vec<_>>(),
        expected.map(|(at, text)| (at, text.to_owned()))
    );
}

#[test]
fn frequent_steps_are_routine_unless_they_change_something_unusual() {
    let tick = |paths: &[&str]| Event {
        sort: Sort::Timer,
        kind: "Tick".into(),
        changes: paths.iter().map(|path| ((*path).into(), None)).collect(),
        ..Event::default()
    };
    let mut events = vec![tick(&["heard.1"]); 9];
    events.extend([
        tick(&["heard.2"]),
        tick(&["heard.1", "leader"]),
        Event { kind: "Election".into(), ..tick(&[]) },
    ]);
    super::routine::mark(&mut events);
    assert_eq!(
        events[8..].iter().map(|event| event.is_routine).collect::<Vec<_>>(),
        [true, true, false, false]
    );
}

#[test]
fn a_saved_event_keeps_its_keys_and_its_words() {
    let commands = [
        (1, 0, Promise { to: 1, mark: 7 }),
        (2, 0, Tell { to: 2, mark: 8 }),
        (4, 0, Count),
        (5, 0, TakeLater(9)),
    ];
    let saved = serde_json::to_value(trace(&[], &commands, "")).unwrap();
    let events = saved["events"].as_array().unwrap();
    let arrival = json!({
        "at": 3_000_000, "node": 2, "sort": "message", "text": "Mark(8)", "role": "", "from": 0, "origin": STARTS + 1,
        "effects": ["notice: Mark(8)"], "changes": { "taken": null, "taken.0": "8" }, "is_cause": false,
        "deeds": [{ "kind": "notice", "text": "reports Mark(8)" }],
    });
    assert_eq!(events[STARTS + 2], arrival);
    let told: Vec<_> =
        events[STARTS - 1..].iter().map(|event| json!([event["sort"], event["effects"]])).collect();
    let expected = json!([
        ["input", []],
        ["command", ["write 7", "send to n1: Mark(7)"]],
        ["command", ["send at once to n2: Mark(8)"]],
        ["message", ["notice: Mark(8)"]],
        ["command", ["reply at once: 0"]],
        ["command", ["set 9 to 5ms"]],
        ["timer", ["notice: Mark(9)"]],
        ["message", ["notice: Mark(7)"]],
    ]);
    assert_eq!(json!(told), expected);
}

#[test]
fn a_run_does_not_diverge_from_its_saved_trace() {
    let run = run(&[], &[(1, 0, Tell { to: 1, mark: 7 })], "");
    let saved = serde_json::from_str(&serde_json::to_string(&run.end().unwrap()).unwrap()).unwrap();
    assert_eq!(diverge(&run, &Side::Saved(Cow::Owned(saved))), Ok((STARTS + 2, None)));
}

#[test]
fn a_trace_of_another_format_is_refused_for_its_format_also_if_it_has_new_sorts() {
    let run = run(&[], &[], "");
    let mut saved = serde_json::to_value(run.end().unwrap()).unwrap();
    saved["format"] = json!(2);
    saved["events"][0]["sort"] = json!("new");
    let saved = Side::Saved(Cow::Owned(serde_json::from_value(saved).unwrap()));
    assert_eq!(diverge(&run, &saved).unwrap_err(), "the trace has format 2, and this version reads format 1");
}

#[test]
fn diverge_shows_the_first_event_that_differs_with_the_values_that_differ() {
    let hiding = |mark| run(&[], &[(1, 0, Hide(1)), (2, 0, Hide(mark)), (3, 0, Hide(mark + 2))], "");
    let (equal, text) = diverge(&hiding(2), &hiding(3)).unwrap();
    let text = text.unwrap();
    assert_eq!(equal, STARTS + 1);
    assert!(text.contains("n0 command: Hide(2)\nB: "), "{text}");
    assert!(text.ends_with("1 values differ\n    taken.1: 2 | 3\n"), "{text}");
}

#[test]
fn a_run_that_ends_earlier_diverges_at_its_end() {
    let (equal, text) = diverge(&run(&[], &[], ""), &run(&[], &[(1, 0, Hide(1))], "")).unwrap();
    assert_eq!(equal, STARTS);
    assert!(text.unwrap().starts_with("A: the run has ended\nB: "));
}

/// Recordings of steps without effects. Each step has its node, its sort and its input.
struct Recordings(Vec<(u32, &'static str, u32)>);

impl RecordedRun for Recordings {
    fn nodes(&self) -> u32 {
        2
    }

    fn replay(&self, listener: &mut dyn Listener) -> Result<(), String> {
        for ((node, sort, input), now) in self.0.iter().zip(0..) {
            listener.hear(Time(now), NodeId(*node), Happening::Step(sort, None, input));
            listener.hear(Time(now), NodeId(*node), Happening::Stepped(&NoEffects));
        }
        Ok(())
    }
}

struct NoEffects;

impl Stepped for NoEffects {
    fn role(&self) -> &'static str {
        ""
    }
    fn effects(&self) -> Vec<String> {
        Vec::new()
    }
    fn crash_points(&self) -> Vec<(u32, bool)> {
        Vec::new()
    }
    fn digest(&self) -> u64 {
        0
    }
    fn leaves(&self) -> std::collections::BTreeMap<String, String> {
        [].into()
    }
}

fn recorded(steps: &[(u32, &'static str, u32)]) -> Side<'static> {
    Side::Recorded(Box::new(Recordings(steps.to_vec())))
}

#[test]
fn recordings_are_compared_node_by_node() {
    let a = recorded(&[(0, "timer", 1), (0, "timer", 2), (1, "timer", 3)]);
    assert_eq!(diverge(&a, &recorded(&[(1, "timer", 3), (0, "timer", 1), (0, "timer", 2)])), Ok((3, None)));
    let (equal, text) = diverge(&a, &recorded(&[(0, "timer", 2), (0, "timer", 1), (1, "timer", 3)])).unwrap();
    assert!(equal == 0 && text.is_some());
}

#[test]
fn recordings_may_differ_in_other_inputs_that_have_no_effects() {
    let plain = recorded(&[(0, "timer", 1)]);
    assert_eq!(diverge(&plain, &recorded(&[(0, "input", 9), (0, "timer", 1)])), Ok((1, None)));
    let (_, text) = diverge(&plain, &recorded(&[(0, "command", 9), (0, "timer", 1)])).unwrap();
    assert!(text.is_some());
}
