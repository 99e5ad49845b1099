//! All tools on the library of the template, and what must be noticed of code that cannot be copied.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use seedbed::contract::{self, Context, Input, InputOf, Never, Protocol, Subject};
use seedbed::library::*;
use seedbed_runner::common::engine::Engine;
use seedbed_runner::common::panics::Panic;
use seedbed_runner::common::run_failure::RunGuarantee;
use seedbed_runner::explain::Side;
use seedbed_runner::hunt::{Search, crashpoints, shrink};
use seedbed_runner::registry::Registry;

use crate::fixture::{Setting, run_until, violations, with_library};
use crate::glue::Node;

const CRASHES: (Duration, Duration) = (Duration::from_millis(1), Duration::from_secs(1));

fn register(more: &str) -> Setting {
    let scenario = include_str!("../../../framework/template/library/scenario.toml");
    Setting::of::<Node>(&scenario.replace("protocol = \"register\"", more))
}

#[test]
fn the_template_holds_and_its_bug_is_found_shrunk_and_explained_at_the_stale_read() {
    assert!(register("").hunt(300).is_none());
    let setting = register("params.hasty = true");
    let found = setting.hunt(3000).expect("the bug is found");
    assert_eq!(found.failure.check, "linearizable");
    let shrunk = shrink(&setting.target(), &found.case, &found.failure, &Default::default(), &|_| ());
    assert!(shrunk.lines <= 6, "{}", shrunk.text);
    let trace = Side::Run(shrunk.case).end().unwrap();
    let story: Vec<_> = trace.story().collect();
    assert!(story.len() <= 10 && story.iter().any(|it| it.contains("replies Value(")), "{story:#?}");
}

#[test]
fn the_template_runs_on_real_sockets() {
    let scenario = "cluster.nodes = 3\nrun = { duration = '1s', heal = '1s' }\nworkload = { kind = 'poisson', every = '20ms' }
        fault = [{ kind = 'crash', target = '1', at = '300ms', lasts = '200ms' }]";
    let outcome = run_until(Engine::Real, with_library::<Node>, scenario, |outcome| {
        outcome.findings.numbers["answered"] > 10.0 || !violations(outcome).is_empty()
    });
    assert!(outcome.findings.numbers["answered"] > 10.0 && violations(&outcome).is_empty(), "{outcome:?}");
}

/// Counts its commands on its disk, and tells the count. With `hasty`, it does so before the sync.
struct Counter {
    count: u64,
    is_hasty: bool,
}

seedbed::settings! {
    /// The bug.
    struct Haste {
        /// The count leaves before it is on disk.
        hasty: bool = false;
    }
}

impl Library for Counter {
    type Settings = Haste;
    const DESCRIPTION: Description = Description::new("counts").checks(&[ready::AGREEMENT]).acts(&["count"]);

    fn start(haste: &Haste, log: Vec<Vec<u8>>, _: &mut Io) -> Self {
        Self { count: log.len() as u64, is_hasty: haste.hasty }
    }

    fn step(&mut self, event: Event, io: &mut Io) {
        match event {
            Event::Command { id, .. } => {
                self.count += 1;
                io.persist(Vec::new());
                let send = if self.is_hasty { Io::send_now } else { Io::send };
                send(io, NodeId(1), encode(&(self.count, id.0)));
            }
            Event::Message { bytes, .. } => {
                let (count, id) = decode(&bytes).unwrap();
                io.agree("command number", count, id);
            }
            _ => {}
        }
    }
}

const TWO_COMMANDS: &str = "cluster.nodes = 2\nrun.duration = '1s'\ndisk.sync = '10ms'\nexplore.crashes = 1
    command = [{ at = '100ms', to = 0, what.Read.key = 0 }, { at = '500ms', to = 0, what.Read.key = 1 }]";

#[test]
fn copies_replay_their_inputs_for_crashpoints_and_explore() {
    for is_hasty in [false, true] {
        let setting = Setting::of::<Counter>(&format!("params.hasty = {is_hasty}\n{TWO_COMMANDS}"));
        let (crashes, findings) = crashpoints(&setting.target().seed(0), CRASHES, &mut |_, _| ()).unwrap();
        assert!(crashes > 10);
        assert_eq!(findings.len(), usize::from(is_hasty));
        let explored = setting.target().explore().unwrap();
        assert_eq!((explored.counterexample.is_some(), explored.may_miss), (is_hasty, false));
    }
}

#[test]
fn an_unknown_act_parameter_or_check_is_refused() {
    for (wrong, said) in [
        ("workload = { kind = 'poisson', every = '1s', command.only = ['cuont'] }", "did you mean `count`?"),
        ("params.hastey = true", "did you mean `hasty`?"),
        ("check = [{ check = 'same-entries' }]", "unknown check"),
    ] {
        let refusal = Setting::try_new(with_library::<Counter>(), wrong).err().unwrap();
        assert!(refusal.contains(said), "{refusal}");
    }
}

/// Sends a number that no run repeats. Nothing of it stays in a state.
struct Leaky;

impl Library for Leaky {
    type Settings = ();
    const DESCRIPTION: Description = Description::new("sends a static");

    fn start((): &(), _: Vec<Vec<u8>>, io: &mut Io) -> Self {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        io.send(NodeId(0), encode(&NEXT.fetch_add(1, Ordering::Relaxed)));
        Self
    }

    fn step(&mut self, _: Event, io: &mut Io) {
        io.state_is(0);
    }
}

#[test]
fn the_contents_of_messages_must_repeat() {
    let setting = Setting::of::<Leaky>("cluster.nodes = 1\nhunt.faults = []");
    assert_eq!(setting.hunt(4).unwrap().failure.check, "deterministic");
    let refusal = crashpoints(&setting.target().seed(0), CRASHES, &mut |_, _| ()).unwrap_err();
    assert!(refusal.contains("not deterministic"), "{refusal}");
}

/// All clones share the count, and no digest sees it.
#[derive(Clone, Default, serde::Serialize)]
struct Faked(#[serde(skip)] Arc<Mutex<u64>>);

impl Protocol for Faked {
    const VERSION: u16 = 1;
    type Config = ();
    type Message = Never;
    type Timer = ();
    type Command = Never;
    type Reply = Never;
    type Record = Never;
    type Notice = u64;
    type Job = Never;
    type Outcome = Never;

    fn boot(_: &Arc<()>, _: NodeId) -> Self {
        Self::default()
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        let mut count = self.0.lock().unwrap();
        *count += u64::from(matches!(input, Input::Timer { .. }));
        cx.notify(*count);
        cx.set((), contract::Duration::from_millis(100));
    }
}

impl Subject for Faked {
    type Settings = ();
    type Load = ();
    type Probe = ();
    const ABOUT: &'static str = "shares its state";

    fn config((): &(), _: u32) -> Result<(), String> {
        Ok(())
    }
}

#[test]
fn a_faked_clone_is_refused_with_a_pointer_to_library() {
    let setting =
        Setting::new(Registry::default().with::<Faked>("it"), "cluster.nodes = 1\nrun.duration = '1s'");
    let of_crashpoints = crashpoints(&setting.target().seed(0), CRASHES, &mut |_, _| ()).unwrap_err();
    for refusal in [of_crashpoints, setting.target().explore().unwrap_err()] {
        assert!(refusal.contains("seedbed::Library"), "{refusal}");
    }
}

/// Each node decides its own name.
struct Vain<const SHOWS_VALUE: bool>;

impl<const SHOWS_VALUE: bool> Library for Vain<SHOWS_VALUE> {
    type Settings = ();
    const DESCRIPTION: Description = Description::new("decides").checks(&[ready::SAME_ENTRIES]);

    fn start((): &(), _: Vec<Vec<u8>>, io: &mut Io) -> Self {
        let name = ["Ada", "Bob"][io.me.0 as usize];
        if SHOWS_VALUE {
            io.decide_value(1, name)
        } else {
            io.decide(1, ready::fingerprint(name))
        }
        Self
    }

    fn step(&mut self, _: Event, _: &mut Io) {}
}

#[test]
fn a_violation_shows_values_and_the_digest_is_that_of_their_fingerprints() {
    let shown = Setting::of::<Vain<true>>("cluster.nodes = 2").run(Engine::Sim);
    assert_eq!(violations(&shown), [r#"entry 1 is "Bob" at n1, but was "Ada" at n0"#]);
    assert_eq!(shown.digest, Setting::of::<Vain<false>>("cluster.nodes = 2").run(Engine::Sim).digest);
}

/// The machine fails each of its runs.
struct Starved;

impl Library for Starved {
    type Settings = ();
    const DESCRIPTION: Description = Description::new("starves");

    fn start((): &(), _: Vec<Vec<u8>>, _: &mut Io) -> Self {
        Panic::new("no core").violating(RunGuarantee::Machine).raise()
    }

    fn step(&mut self, _: Event, _: &mut Io) {}
}

#[test]
fn a_failure_of_the_machine_is_an_error_and_no_finding() {
    let setting = Setting::of::<Starved>("");
    let error = "a run has no verdict: no core";
    let mut search = Search::new(&setting.target(), 0);
    assert!(!search.advance(100));
    assert!(search.findings.is_empty());
    assert_eq!(search.ensure_verdict().unwrap_err(), error);
    let case = setting.target().seed(0);
    assert_eq!(crashpoints(&case, CRASHES, &mut |_, _| ()).unwrap_err(), error);
    assert_eq!(Side::Run(case).end().unwrap_err(), error);
}
