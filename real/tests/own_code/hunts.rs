//! Liveness with a minority down, and what a hunt may blame on a protocol.

use std::sync::Arc;

use seedbed::contract::*;
use seedbed_runner::common::engine::Engine;
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_runner::explain::Side;
use seedbed_runner::hunt::{Search, shrink};
use seedbed_runner::registry::Registry;

use crate::clients::registry;
use crate::fixture::{Setting, run_until, violations};

const NEEDS_ALL: &str =
    "cluster.nodes = 3\nparams.habit = 'need-all'\nworkload = { kind = 'constant', every = '150ms' }
    run.duration = '1s'\nrun.heal = '1s'\n";

#[test]
fn conditions_are_judged_without_the_nodes_that_stay_down() {
    let scenario = format!(
        "{NEEDS_ALL}check = [{{ eventually = 'progress' }}]\nfault = [{{ kind = 'crash', target = '2', at = '500ms' }}]\n"
    );
    assert_eq!(violations(&Setting::new(registry(), &scenario).run(Engine::Sim)), [""; 0]);
    let scenario = format!("{scenario}run.leave_down = '2'");
    let lacks_a_reply =
        |outcome: &RunOutcome| violations(outcome).concat().contains("has not replied to the command");
    for engine in [Engine::Sim, Engine::Real] {
        let outcome = run_until(engine, registry, &scenario, lacks_a_reply);
        assert!(lacks_a_reply(&outcome), "{outcome:?}");
    }
}

#[test]
fn a_hunt_leaves_a_minority_down_on_request_and_its_page_opens_at_the_unanswered_command() {
    let scenario = format!("{NEEDS_ALL}check = [{{ eventually = 'answered' }}]\n");
    assert!(Setting::new(registry(), &scenario).hunt(200).is_none());
    let setting = Setting::new(registry(), &format!("{scenario}hunt.faults = ['claimed', 'minority-down']"));
    let found = setting.hunt(500).expect("the protocol needs all nodes");
    let shrunk = shrink(&setting.target(), &found.case, &found.failure, &Default::default(), &|_| ());
    assert!(shrunk.text.contains("leave_down"), "{}", shrunk.text);
    let trace = serde_json::to_value(Side::Run(shrunk.case).end().unwrap()).unwrap();
    assert_eq!(trace["events"][trace["focus"].as_u64().unwrap() as usize]["sort"], "command");
}

seedbed::settings! {
    /// The only timeout.
    struct Timing {
        /// The node is done after this time.
        wait: Duration = Duration::from_millis(600);
    }
}

/// Is done when its timer fires.
#[derive(Clone, serde::Serialize)]
struct Waiter {
    wait: Duration,
    is_done: bool,
}

impl Protocol for Waiter {
    const VERSION: u16 = 1;
    type Config = Timing;
    type Message = Never;
    type Timer = ();
    type Command = Never;
    type Reply = Never;
    type Record = Never;
    type Notice = Duration;
    type Job = Never;
    type Outcome = Never;

    fn boot(timing: &Arc<Timing>, _: NodeId) -> Self {
        Self { wait: timing.wait, is_done: false }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Start { .. } => cx.set((), self.wait),
            _ => {
                self.is_done = true;
                cx.notify(self.wait);
            }
        }
    }
}

#[derive(Clone)]
struct Clock;

impl Probe<Waiter> for Clock {
    fn new(_: &Timing, _: u32) -> Self {
        Self
    }

    fn observe(&mut self, what: Observation<'_, Waiter>, view: &dyn View<Waiter>, findings: &mut Findings) {
        match what {
            Observation::Notice { notice, .. } if *notice < Duration::from_millis(500) => {
                findings.violation("not-early", view.now(), String::new)
            }
            Observation::Notice { .. } if !view.faults().is_empty() => {
                findings.violation("calm", view.now(), || format!("{:?}", view.faults()))
            }
            Observation::End if view.state(NodeId(0)).is_some_and(|it| !it.is_done) => {
                findings.violation("done", view.now(), String::new)
            }
            _ => {}
        }
    }
}

impl Subject for Waiter {
    type Settings = Timing;
    type Load = ();
    type Probe = Clock;
    const ABOUT: &'static str = "waits";

    fn config(timing: &Timing, _: u32) -> Result<Timing, String> {
        Ok(timing.clone())
    }

    fn checks() -> Vec<Check> {
        ["not-early", "done", "calm"].map(|name| Check { name, about: "" }).into()
    }
}

fn waiter(check: &str, more: &str) -> Setting {
    let scenario = format!(
        "cluster.nodes = 2\nrun.duration = '1s'\nhunt.faults = []\ncheck = [{{ check = '{check}' }}]\n{more}"
    );
    Setting::new(Registry::default().with::<Waiter>("it"), &scenario)
}

#[test]
fn a_finding_names_the_settings_that_it_needs_and_no_others() {
    let setting = waiter("not-early", "");
    let found = setting.hunt(300).expect("half of the timeout is too early");
    let changed = r#"params.wait from "600ms" to "300ms""#;
    assert!(setting.target().changes(&found.case).contains(&changed.into()));
    assert_eq!(
        shrink(&setting.target(), &found.case, &found.failure, &Default::default(), &|_| ()).changes,
        [changed]
    );
}

#[test]
fn missing_progress_does_not_count_with_a_longer_timeout_or_a_shorter_run() {
    let done = |more: &str| waiter("done", &format!("unchecked = [{{ check = 'not-early' }}]\n{more}"));
    assert!(done("").hunt(300).is_none());
    assert!(done("params.wait = '2s'").hunt(300).is_some(), "these are the file's own settings");
}

#[test]
fn an_unnamed_check_gives_a_finding_whose_file_names_it() {
    let setting = waiter("done", "params.wait = '1ms'");
    let found = setting.hunt(1).expect("that is too early");
    let text = setting.target().text(&found.case, &found.failure);
    assert!(text.ends_with("[[check]]\ncheck = \"not-early\"\n"), "{text}");
}

#[test]
fn an_earlier_violation_of_an_unnamed_check_does_not_hide_that_of_a_named_one() {
    let setting = waiter("done", "fault = [{ kind = 'crash', target = '0', at = '500ms', lasts = '200ms' }]");
    let case = setting.target().seed(0);
    assert_eq!(case.failure().unwrap().check, "done");
    assert!(Side::Run(case).end().unwrap().violation.unwrap().starts_with("done at "));
    let mut search = Search::new(&setting.target(), 0);
    search.advance(4);
    let found = |check| search.findings.iter().any(|it| it.failure.check == check);
    assert!(found("calm"));
    assert!(found("done"));
}

#[test]
fn a_probe_sees_the_faults_that_have_begun_and_not_ended() {
    let faults = "fault = [{ kind = 'crash', target = '1', at = '1ms' }, { kind = 'pause', target = '0', at = '1ms', lasts = '9ms' },
        { kind = 'disk-full', target = '0', at = '1ms' }, { kind = 'cut', from = '0', to = '1', both = false, at = '1ms' }]";
    let expected =
        "[Down(NodeId(1)), DiskFull(NodeId(0)), Links { kind: Cut, from: [NodeId(0)], to: [NodeId(1)] }]";
    assert_eq!(violations(&waiter("calm", faults).run(Engine::Sim)), [expected]);
}
