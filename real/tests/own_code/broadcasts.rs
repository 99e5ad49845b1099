//! Crashes between sends, and the fault model crash-stop, on the broadcasts of the textbooks.

use seedbed::library::*;
use seedbed_runner::common::engine::Engine;
use seedbed_runner::common::remarks::unjudged;
use seedbed_runner::hunt::{Search, shrink, try_crashpoints};

use crate::fixture::{Setting, violations};

seedbed::settings! {
    /// The variant.
    struct Variant {
        /// A message is passed on N times, which tolerates as many crashes.
        relays: u8 = 0;
        /// The sender writes a record first, so its messages wait for the disk.
        logs: bool = false;
    }
}

/// Each node's view says whether it has delivered the only message.
struct Broadcast<const IS_CRASH_STOP: bool> {
    variant: Variant,
    has_delivered: bool,
}

impl<const IS_CRASH_STOP: bool> Library for Broadcast<IS_CRASH_STOP> {
    type Settings = Variant;
    const DESCRIPTION: Description = {
        let plain = Description::new("broadcasts").checks(&[ready::AGREEMENT]);
        if IS_CRASH_STOP { plain.crash_stop(|nodes| nodes / 4) } else { plain }
    };

    fn start(variant: &Variant, _: Vec<Vec<u8>>, io: &mut Io) -> Self {
        io.view_value("nothing");
        if !IS_CRASH_STOP && io.me != NodeId(0) {
            io.set("compare", Duration::from_millis(200));
        }
        Self { variant: variant.clone(), has_delivered: false }
    }

    fn step(&mut self, event: Event, io: &mut Io) {
        let hops = match event {
            Event::Command { .. } => self.variant.relays + 1,
            Event::Message { bytes, .. } if !self.has_delivered => bytes[0],
            Event::Timer { .. } => return io.agree_value("delivery", 0, &self.has_delivered),
            _ => return,
        };
        self.has_delivered = true;
        if hops > 0 {
            if self.variant.logs {
                io.persist(Vec::new());
            }
            for offset in 1..io.nodes {
                io.send(NodeId((io.me.0 + offset) % io.nodes), vec![hops - 1]);
            }
        }
        io.view_value("the message");
    }
}

const SCENARIO: &str = r#"
    cluster.nodes = 4
    network.latency = "1ms"
    disk.sync = "5ms"
    hunt.params = false
    command = [{ at = "10ms", to = 0, what.Read.key = 0 }]
"#;

/// The run is so short that a node that restarts does not compare.
fn with_restarts(more: &str) -> Setting {
    let run = r#"
        run.duration = "200001us"
        hunt.faults = ["crash", "crash-in-step", "disk-stall"]
    "#;
    Setting::of::<Broadcast<false>>(&[SCENARIO, run, more].concat())
}

fn crash_stop(more: &str) -> Setting {
    let run = r#"
        run = { duration = "100ms", heal = "100ms" }
        check = [{ eventually = "converged" }]
    "#;
    Setting::of::<Broadcast<true>>(&[SCENARIO, run, more].concat())
}

fn searched(setting: &Setting, runs: u64) -> Search {
    let mut search = Search::new(&setting.target(), 0);
    while search.advance(runs) {}
    search
}

#[test]
fn a_hunt_crashes_a_node_between_two_sends_whether_or_not_they_wait_for_a_disk() {
    for logs in [false, true] {
        let found = with_restarts(&format!("params.logs = {logs}")).hunt(300).expect("nobody relays");
        let message = found.failure.message;
        assert!(message.starts_with("delivery 0 is false at n"), "{message}");
    }
}

#[test]
fn crash_stop_has_no_restart_no_lost_link_and_no_more_crashes_than_it_allows() {
    assert!(crash_stop("params.relays = 1").hunt(600).is_none());
    assert!(crash_stop("params.relays = 1\nhunt.crash_stop = 2").hunt(3000).is_some());
    assert!(crash_stop("params.relays = 2\nhunt.crash_stop = 2").hunt(600).is_none());
    assert!(crash_stop("hunt.crash_stop = 0").hunt(50).is_none());
}

#[test]
fn a_shrunk_file_of_crash_stop_leaves_the_crashed_node_down_and_shows_the_views() {
    for logs in [false, true] {
        let setting = crash_stop(&format!("params.logs = {logs}"));
        let found = setting.hunt(300).expect("nobody relays");
        let text = shrink(&setting.target(), &found.case, &found.failure, &Default::default(), &|_| ()).text;
        assert!(text.contains(r#"leave_down = "0""#), "{text}");
        let outcome =
            Setting::of::<Broadcast<true>>(&text.replace(r#"protocol = "it""#, "")).run(Engine::Sim);
        assert!(violations(&outcome).concat().contains(r#"has the view "nothing""#), "{text}");
    }
}

#[test]
fn shrinking_a_saved_file_does_not_keep_the_losses_of_a_crash_without_the_crash() {
    let setting = crash_stop(
        r#"fault = [
            { kind = "cut", from = "0", to = "except(1)", both = false, at = "10ms", lasts = "1ns" },
            { kind = "crash", target = "0", at = "10000001ns" },
        ]"#,
    );
    let case = setting.target().seed(0);
    let text = shrink(&setting.target(), &case, &case.failure().unwrap(), &Default::default(), &|_| ()).text;
    assert!(text.contains(r#"kind = "crash""#), "{text}");
}

#[test]
fn crash_points_follow_crash_stop() {
    for (relays, findings) in [(0, 1), (1, 0)] {
        let setting = crash_stop(&format!("params.relays = {relays}"));
        let time = Duration::from_millis(50);
        let crashed = try_crashpoints(&setting.target().seed(0), time, time, &mut |_, _| ()).unwrap();
        assert_eq!(crashed.findings.len(), findings);
    }
}

#[test]
fn the_summary_tells_the_fault_kinds_that_struck_from_those_that_did_not() {
    let setting = with_restarts("");
    let search = searched(&setting, 40);
    assert!((1..40).contains(&search.tally().struck(FaultKind::CrashInStep)));
    let lines = search.tally().faults(&setting.target());
    assert_eq!(lines[1], "never struck: disk-stall (no node uses its disk)");
    assert!(lines[2].starts_with("never struck: pause, partition, "), "{lines:?}");
}

#[test]
fn a_ready_check_without_a_claim_is_not_exercised() {
    let setting = crash_stop("params.relays = 1");
    assert_eq!(unjudged::of(&setting.run(Engine::Sim).findings)["agreement"], "no node has named a value");
    let gaps = searched(&setting, 8).tally().gaps(&setting.target());
    let general = "no safety check was judged, so a wrong state would go unnoticed";
    assert_eq!(gaps, [general], "the file does not ask for `agreement`");
    assert_eq!(setting.target().explore().unwrap().checks, [""; 0]);
}
