//! The check `bounded-state`. The hunts in `scenarios/hunts/deployed` show that the four cores keep it.

use std::sync::Arc;

use seedbed_contract::*;
use seedbed_runner::batch::judgement::CheckOutcome;
use seedbed_runner::batch::supervise::{Replay, replay};
use seedbed_runner::experiment::source::Source;
use seedbed_runner::experiment::{Experiment, Request};
use seedbed_runner::format::Document;
use serde::Serialize;

settings! {
    /// What a node never frees.
    pub struct Leaks {
        /// Its list of ticks.
        memory: bool = false;
        /// Its records.
        log: bool = false;
        /// Its blobs.
        blobs: bool = false;
    }
}

/// Notes each tick of a timer, and forgets them after every tenth.
#[derive(Clone, Serialize)]
struct Ticker {
    #[serde(skip)]
    leaks: Arc<Leaks>,
    ticks: Vec<Time>,
}

impl Protocol for Ticker {
    const VERSION: u16 = 1;
    type Config = Leaks;
    type Message = Never;
    type Timer = ();
    type Command = Never;
    type Reply = Never;
    type Record = Time;
    type Notice = Never;
    type Job = Never;
    type Outcome = Never;

    fn boot(leaks: &Arc<Leaks>, _: NodeId) -> Self {
        Self { leaks: Arc::clone(leaks), ticks: Vec::new() }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        if !matches!(input, Input::Start { .. } | Input::Timer { .. }) {
            return;
        }
        cx.set((), Duration::from_millis(100));
        self.ticks.push(cx.now);
        cx.persist(cx.now);
        if self.leaks.blobs {
            cx.store(Blob::new(cx.now.0.to_le_bytes()));
        }
        let is_tenth = self.ticks.len().is_multiple_of(10);
        if is_tenth && !self.leaks.memory {
            self.ticks.clear();
        }
        if is_tenth && !self.leaks.log {
            cx.checkpoint(Vec::new());
        }
    }
}

impl Subject for Ticker {
    type Settings = Leaks;
    type Load = ();
    type Probe = ();
    const ABOUT: &'static str = "nodes note ticks";

    fn config(leaks: &Leaks, _: u32) -> Result<Leaks, String> {
        Ok(leaks.clone())
    }
}

const COMMON: &str = r#"
cluster.nodes = 3
run.duration = "2s"
run.heal = "30s"
"#;
const CHECK: &str = "check = [{ check = 'bounded-state' }]\n";

fn read(text: &str) -> Result<Experiment, String> {
    let source = Source::of(Document::parse("scenario", text).expect("TOML"), "scenario".as_ref());
    let registry = seedbed_full::protocols::built_in().with::<Ticker>("ticker");
    Experiment::read(&source, &registry, Request::default()).map_err(|report| report.to_string())
}

fn verdict(scenario: &str) -> CheckOutcome {
    let experiment = read(&format!("{COMMON}{CHECK}{scenario}")).unwrap();
    let (outcome, _) = replay(&experiment.points[0], 0, Replay::default());
    experiment.judge(&experiment.points[0], &outcome).checks()[0].outcome.clone()
}

#[track_caller]
fn assert_not_judged(scenario: &str, reason: &str) {
    let verdict = verdict(scenario);
    assert!(matches!(&verdict, CheckOutcome::NotJudged(why) if why.contains(reason)), "{verdict:?}");
}

#[test]
fn a_leak_in_each_part_of_a_node_is_a_violation() {
    assert_eq!(verdict("protocol = 'ticker'"), CheckOutcome::Held);
    for (leak, part) in
        [("memory", "the memory of n0"), ("log", "the log of n0"), ("blobs", "the blob store of n0")]
    {
        let verdict = verdict(&format!("protocol = 'ticker'\nparams.{leak} = true"));
        assert!(
            matches!(&verdict, CheckOutcome::Violated(seen) if seen[0].message.starts_with(part)),
            "{verdict:?}"
        );
    }
}

#[test]
fn it_applies_only_where_it_is_named_and_changes_no_digest() {
    let run = |check| {
        let experiment = read(&format!("{COMMON}{check}protocol = 'ticker'\nparams.memory = true")).unwrap();
        replay(&experiment.points[0], 0, Replay::default()).0
    };
    assert!(run("").findings.violated.is_empty());
    assert_eq!(run("").digest, run(CHECK).digest);
}

#[test]
fn it_needs_a_healing_all_nodes_and_a_lasting_load() {
    assert!(read(&format!("{CHECK}protocol = 'ticker'")).unwrap_err().contains("`run.heal` is zero"));
    assert_not_judged("protocol = 'ticker'\nrun.leave_down = '1'", "a node is down");
    let stops = "protocol = 'documents'\nworkload = { kind = 'constant', every = '500ms', stop = '20s' }";
    assert_not_judged(stops, "no command has succeeded");
}

#[test]
fn growing_data_and_filling_histories_are_not_judged() {
    for (protocol, command) in [
        ("'documents'", "documents = 100000, puts = 1"),
        ("'files'", "files = 1000, sizes = ['64KiB']"),
        ("'files'\nparams.keep_deleted = '1h'", "files = 1, sizes = ['64KiB'], uploads = 1"),
        ("'tasks'\nparams.validation = 'none'", "work = '100ms'"),
    ] {
        let workload =
            format!("workload = {{ kind = 'constant', every = '500ms', command = {{ {command} }} }}");
        assert_not_judged(&format!("protocol = {protocol}\n{workload}"), "so have the live data");
    }
}

#[test]
fn a_log_before_its_first_checkpoint_is_no_leak() {
    let overwrites = "workload = { kind = 'constant', every = '500ms', command = { files = 1, sizes = ['1kB'], uploads = 1 } }";
    assert_eq!(verdict(&format!("protocol = 'files'\n{overwrites}")), CheckOutcome::Held);
}

#[test]
fn a_map_whose_keys_change_is_bounded() {
    let target = format!("collection = 'documents', id = {:?}", [1; 16]);
    let command = |at_ms: u32, what: String| format!("[[command]]\nat = '{at_ms}ms'\nto = 0\nwhat.{what}\n");
    let mut scenario = String::from("protocol = 'documents'\nparams.every = '200ms'\n");
    scenario += &command(500, format!("PutDocument = {{ {target}, document = '{{}}' }}"));
    for key in 100..255 {
        let patch = format!(r#"{{"map":{{"{key}":null,"{}":1}}}}"#, key + 1);
        scenario += &command(200 * (key - 95), format!("UpdateDocument = {{ {target}, patch = '{patch}' }}"));
    }
    assert_eq!(verdict(&scenario), CheckOutcome::Held);
}

/// With these seeds, a node is mostly a follower at first, then now and then the leader, and at last always.
#[test]
fn a_node_that_becomes_the_leader_has_no_leak() {
    let scenario = r#"
protocol = "raft"
cluster.nodes = 5
run = { duration = "5s", heal = "20s" }
params = { heartbeat = "25ms", pre_vote = true, check_quorum = true, stickiness = true }
network = { loss = 0.6, latency = { distribution = "uniform", from = "1ms", to = "9ms" } }
disk.sync = { distribution = "uniform", from = "1ms", to = "30ms" }
"#;
    let experiment = read(&format!("{CHECK}{scenario}")).unwrap();
    for seed in [878, 938, 3435] {
        let (outcome, _) = replay(&experiment.points[0], seed, Replay::default());
        assert!(outcome.findings.violated.is_empty(), "{seed}: {:?}", outcome.findings.violations);
    }
}
