//! The protocols that contain a replicated log: Raft's checks run for them, and their own promises hold under faults.

use std::collections::VecDeque;
use std::sync::Arc;

use seedbed::contract::{
    Blob, CommandId, Context, Dice, Effect, EffectOf, Input, InputOf, Keys, Life, NodeId, Subject, Time,
};
use seedbed_core_cache as cache;
use seedbed_core_files as objects;
use seedbed_core_functions as services;
use seedbed_core_log::{EmbedsLog, Record, Refusal};
use seedbed_core_tasks::cluster as hubs;

use crate::fixture::Fixture;

const PROTOCOLS: [&str; 4] = ["cache", "services", "files", "scheduler"];

/// A scenario with three voters. Its clients write to the log.
fn scenario(protocol: &str, rest: &str) -> String {
    let (params, command) = match protocol {
        "cache" => ("", "keys = 5, purges = 0.5"),
        "files" => ("", "files = 4, sizes = [\"100B\", \"10kB\"], uploads = 0.5"),
        "scheduler" => ("replicas = 3", "work = \"10ms\""),
        _ => ("", ""),
    };
    let nodes = if protocol == "access" { 3 } else { 5 };
    format!(
        r#"
protocol = "{protocol}"
cluster.nodes = {nodes}
network.latency = {{ distribution = "uniform", from = "1ms", to = "3ms" }}
params = {{ {params} }}
workload = {{ kind = "poisson", every = "50ms", to = "0+1+2", command = {{ {command} }} }}
{rest}"#
    )
}

#[test]
fn each_protocol_with_a_log_lists_the_checks_of_raft() {
    let fixture = Fixture::new("embedded-list");
    for protocol in PROTOCOLS {
        let listed = fixture.seedbed(["list", protocol]).out;
        for check in seedbed_core_log::PROMISES {
            assert!(listed.contains(check.name), "{protocol} lacks {}", check.name);
        }
    }
}

/// All voters crash at once, again and again, while their disks are slow.
const POWER_CUTS: &str = r#"
run = { duration = "6s", heal = "2s", seeds = 2 }
disk.sync = "40ms"
fault = [{ kind = "crash", target = "0+1+2", first = "1500ms", every = "1500ms", lasts = "10ms" }]
sweep = [{ key = "params.log.flaw", name = "flaw", values = ["none", "unsynced"] }]
check = [
    { check = "leader-completeness", only = { flaw = "none" } },
    { check = "state-machine-safety", only = { flaw = "none" } },
    { check = "nothing-lost", only = { flaw = "none" } },
    { eventually = "has-leader", only = { flaw = "none" } },
    { name = "found", check = "leader-completeness", only = { flaw = "unsynced" }, expect = "violated" },
]
"#;

#[test]
fn a_flaw_of_the_log_breaks_a_check_of_raft_in_the_protocol_around_it() {
    let fixture = Fixture::new("embedded-flaw");
    for protocol in ["cache", "files", "scheduler"] {
        fixture.write("cuts.toml", scenario(protocol, POWER_CUTS)).seedbed([
            "run",
            "cuts.toml",
            "--out",
            protocol,
        ]);
        // The flaw may break further checks, which differ between the protocols.
        let checks = fixture.table(&format!("{protocol}/checks.csv"));
        let broken =
            checks.iter().filter(|check| check.get("violated") != "0").map(|check| check.get("name"));
        assert_eq!(broken.collect::<Vec<_>>(), ["found: broken, as expected"], "{protocol}");
        let violations = fixture.table(&format!("{protocol}/violations.csv"));
        assert!(violations.iter().all(|violation| violation.get("point") == "1"), "{protocol}");
    }
}

/// Nodes 0 and 1 acknowledge writes while node 2 is away. Then one of them loses its disk, and the other is away for a while.
const LOST_DISK: &str = r#"
run = { duration = "8s", heal = "4s", seeds = 1 }
fault = [
    { kind = "crash", target = "2", at = "2s", lasts = "2s" },
    { name = "away", kind = "crash", target = "0", at = "4s", lasts = "3s" },
    { name = "wipe", kind = "crash", target = "1", disk = "everything", at = "4s", lasts = "10ms" },
]
sweep = [{ name = "wiped", cases = [
    { label = "1", set = { fault.away.target = "0", fault.wipe.target = "1" } },
    { label = "0", set = { fault.away.target = "1", fault.wipe.target = "0" } },
] }]
check = [
    { check = "leader-completeness" },
    { check = "state-machine-safety" },
    { check = "nothing-lost" },
    { check = "OWN" },
    { eventually = "caught-up" },
]
"#;

#[test]
fn a_lost_disk_beside_an_absent_voter_loses_nothing_acknowledged() {
    let fixture = Fixture::new("embedded-lost-disk");
    for (protocol, check) in [
        ("files", "linearizable"),
        ("access", "linearizable"),
        ("scheduler", "nothing-acknowledged-is-lost"),
        ("cache", "purged-is-gone"),
    ] {
        fixture.write("lost.toml", scenario(protocol, &LOST_DISK.replace("OWN", check))).run(
            "lost.toml",
            protocol,
            &[],
        );
    }
}

/// The same with an old copy, which node 1 cannot recognise. Nodes 1 and 2 go on without the writes, and node 0 has them.
const OLD_COPY: &str = r#"
run = { duration = "8s", heal = "3s", seeds = 1 }
fault = [
    { kind = "old-copy", target = "1", at = "2s", lasts = "2s" },
    { kind = "crash", target = "2", at = "2s", lasts = "2010ms" },    # after the last message of the others
    { kind = "crash", target = "0", at = "3990ms", lasts = "3s" },    # no message of it reaches the old copy
]
check = [
    { check = "leader-completeness" },
    { eventually = "caught-up", expect = "violated" },
]
"#;

#[test]
fn the_holder_of_what_an_old_copy_lacks_keeps_it() {
    let fixture = Fixture::new("embedded-old-copy");
    for protocol in ["files", "access"] {
        fixture.write("old.toml", scenario(protocol, OLD_COPY)).run("old.toml", protocol, &[]);
    }
    // The two other hubs have forgotten tasks.
    let broken = "unchecked=[{check='accepted-once'}, {check='nothing-acknowledged-is-lost'}, {check='no-double-assignment'}]";
    fixture.write("old.toml", scenario("scheduler", OLD_COPY)).run(
        "old.toml",
        "scheduler",
        &["--set", broken],
    );
}

/// All voters go back to a time before most purges. Node 4 stays up, and knows those purges.
const FORGOTTEN_PURGES: &str = r#"
protocol = "cache"
run = { duration = "12s", seeds = 1 }
cluster.nodes = 5
network.latency = "1ms"
workload = [
    { kind = "constant", every = "50ms", to = "4", command = { keys = 1 } },
    { kind = "constant", every = "100ms", start = "2s", count = 10, to = "3", command = { keys = 1, purges = 1.0 } },
    { kind = "constant", every = "500ms", start = "8s", count = 3, to = "3", command = { keys = 1, purges = 1.0 } },
]
fault = [{ kind = "old-copy", target = "0+1+2", at = "1500ms", lasts = "3s" }]
check = [{ check = "purged-is-gone" }]
"#;

#[test]
fn a_node_follows_the_purges_of_a_log_that_has_gone_back() {
    Fixture::new("embedded-purges").write("back.toml", FORGOTTEN_PURGES).run("back.toml", "out", &[]);
}

/// Node 4 holds a lease by a slow clock, and is cut off again and again.
const SLEW: &str = r#"
protocol = "cache"
run = { duration = "20s", seeds = 2 }
cluster.nodes = 5
network.latency = "1ms"
params.origin_time = "1ms"
params.lease = "1s"
workload = [
    { kind = "poisson", every = "5ms", to = "4", command = { keys = 3 } },
    { kind = "poisson", every = "30ms", to = "0", command = { keys = 3, purges = 1.0 } },
]
fault = [
    { kind = "clock-drift", target = "4", ppm = -83333, at = "0s" },
    { kind = "clock-drift", target = "0", ppm = 0, at = "0s", name = "purger" },
    { kind = "partition", sides = ["4"], first = "1s", every = "2130ms", lasts = "1400ms" },
]
sweep = [{ key = "fault.purger.ppm", name = "purger", values = [0, 83333] }]
check = [{ check = "purged-is-gone" }]
"#;

#[test]
fn a_purge_outlasts_the_lease_of_a_node_whose_clock_chrony_slews() {
    Fixture::new("embedded-slew").write("slew.toml", SLEW).run("slew.toml", "out", &[]);
}

/// All voters go back to a time before the uploads. The other nodes hold the chunks, and stay up. Later files have no chunks.
const FORGOTTEN_FILES: &str = r#"
protocol = "files"
run = { duration = "30s", seeds = 2 }
cluster.nodes = 6
network.latency = "1ms"
params.node = [{ weight = 0 }, { weight = 0 }, { weight = 0 }]
params.timeout = "500ms"
workload = [
    { kind = "constant", every = "100ms", start = "3s", count = 4, command = { files = 4, sizes = ["10kB"] } },
    { kind = "constant", every = "100ms", start = "8s", count = 40, command = { files = 40, sizes = ["100B"] } },
]
fault = [
    { kind = "old-copy", target = "0+1+2", at = "2s", lasts = "4s" },
    { kind = "crash", target = "0+1+2", at = "5900ms", lasts = "200ms" },    # no heartbeat tells them what they have lost
]
check = [{ metric = "uploads >= 40" }, { metric = "orphans == 12" }]
"#;

#[test]
fn nodes_delete_no_chunks_for_a_catalogue_that_has_gone_back() {
    Fixture::new("embedded-behind").write("behind.toml", FORGOTTEN_FILES).run("behind.toml", "out", &[]);
}

/// Node 0 of five, whose disk says that its log has halted.
struct Halted<P>(P);

impl<P: Subject + EmbedsLog> Halted<P> {
    fn start() -> Self {
        let config = Arc::new(P::config(&P::Settings::default(), 5).expect("the defaults are valid"));
        let mut node = Self(P::boot(&config, NodeId(0)));
        node.step(Input::Start { log: vec![P::wrap_record(Record::Diverged { index: 1 })] });
        assert_eq!(node.0.role(), "halted");
        assert!(node.0.unready().is_some());
        assert!(node.0.gauges().iter().any(|gauge| gauge.name == "seedbed_log_applied"));
        node
    }

    fn step(&mut self, input: InputOf<P>) -> VecDeque<EffectOf<P>> {
        let (keys, mut effects) = (Keys::from_seed(0), VecDeque::new());
        let dice = Dice::new(&keys, NodeId(0), Life(0), 0);
        self.0.step(input, &mut Context::new(Time(1), Time(1), NodeId(0), dice, &mut effects));
        effects
    }

    fn ask(&mut self, command: P::Command) -> Option<P::Reply> {
        self.step(Input::Command { id: CommandId(1), command }).into_iter().find_map(|effect| match effect {
            Effect::Reply { reply, .. } => Some(reply),
            _ => None,
        })
    }

    /// Whether an input causes nothing but timers.
    fn ignores(&mut self, input: InputOf<P>) -> bool {
        self.step(input).iter().all(|effect| matches!(effect, Effect::SetTimer { .. }))
    }
}

#[test]
fn a_node_whose_log_has_halted_serves_nothing() {
    let (from, blob, refusal) = (NodeId(1), Blob::new([1]), Refusal::Diverged);

    let mut files = Halted::<objects::Files>::start();
    let chunk = objects::Location { id: blob.id(), length: 1, holders: Default::default() };
    assert_eq!(files.ask(objects::Command::Read(chunk)), Some(objects::Reply::Refused(refusal.into())));
    assert!(files.ignores(Input::Message { from, message: objects::Message::Fetch(blob.id()), blob: None }));
    assert!(files.ignores(Input::Timer { timer: objects::Timer::Heartbeat }));

    let mut functions = Halted::<services::FunctionNode>::start();
    let listed = services::JobOutcome::Listed(vec![("once".into(), false)]);
    functions.step(Input::Ran { job: services::Job::List, outcome: listed });
    let call = services::Call { name: "once".into(), parameters: String::new() };
    let reply = functions.ask(services::Command::Call(call, blob.clone()));
    assert_eq!(reply, Some(services::Reply::Refused(services::CallError::Log(refusal))));
    assert!(functions.ignores(Input::Timer { timer: services::Timer::Heartbeat }));

    let mut hub = Halted::<hubs::Cluster>::start();
    let reply = hub.ask(hubs::Command::Store { module: vec![1].into() });
    assert_eq!(reply, Some(hubs::Reply::Refused(refusal.into())));
    assert!(hub.ignores(Input::Message {
        from,
        message: hubs::Message::Want { module: blob.id() },
        blob: None
    }));

    let mut edge = Halted::<cache::Cache>::start();
    edge.step(Input::Timer { timer: cache::Timer::Heartbeat });
    let reply = edge.ask(cache::Command::Poll(cache::Status { leased: true, ..cache::Status::default() }));
    assert!(matches!(reply, Some(cache::Reply::News(news)) if news.lease.is_zero()));
}
