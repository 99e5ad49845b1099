//! What code sees on the thread of a life: clocks, random bytes, hash order, and tokio's timers and tasks.

#![cfg(all(target_os = "linux", target_env = "gnu", target_pointer_width = "64"))]

use std::collections::HashSet;
use std::path::Path;
use std::rc::Rc;
use std::time::{Instant, SystemTime};

use seedbed_library::library::*;
use seedbed_library::opaque::{Program, check_deployment};
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_runner::execution::prepared_run::Options;
use seedbed_runner::experiment::source::Source;
use seedbed_runner::experiment::{Experiment, Request};
use seedbed_runner::format::Document;
use seedbed_runner::registry::Registry;
use seedbed_tokio::{AsyncIo, AsyncLibrary};

const TOLD: Description =
    Description::new("tells what it sees").checks(&[Check { name: "told", about: "all that a node tells" }]);

fn run(program: Program, more: &str, seed: u64) -> RunOutcome {
    let registry = program.add_to(Registry::default(), "it", None);
    let text =
        format!("protocol = 'it'\ncluster.nodes = 2\nnetwork.latency = '3ms'\ndisk.sync = '20ms'\n{more}");
    let source = Source::of(Document::parse("test.toml", &text).unwrap(), Path::new("test.toml"));
    Experiment::read(&source, &registry, Request::default()).unwrap().points[0]
        .ready
        .run(seed, Options::default())
}

fn told(outcome: RunOutcome) -> Vec<String> {
    assert_eq!(outcome.failure, None);
    outcome.findings.violations.into_iter().map(|violation| violation.message).collect()
}

/// It is not `Send`.
struct Curious(Rc<Instant>);

impl Library for Curious {
    type Settings = ();
    const DESCRIPTION: Description = TOLD;

    fn start((): &(), _: Vec<Vec<u8>>, io: &mut Io) -> Self {
        io.set("later", Duration::from_secs(7));
        Self(Instant::now().into())
    }

    fn step(&mut self, _: Event, io: &mut Io) {
        assert_eq!(self.0.elapsed().as_nanos(), 7_000_000_000);
        assert_eq!(SystemTime::UNIX_EPOCH.elapsed().unwrap().as_nanos(), io.wall.0.into());
        io.assert("told", false, || format!("{:?}", HashSet::<u8>::from_iter(0..20)));
    }
}

#[test]
fn clocks_are_those_of_the_node_and_hash_order_follows_from_seed_and_node() {
    let orders = |seed| told(run(seedbed_isolate::program::<Curious>(), "", seed));
    let first = orders(1);
    assert_eq!(first, orders(1));
    assert_ne!(first, orders(2));
    assert_ne!(first[0]["n0".len()..], first[1]["n1".len()..]);
}

#[test]
fn other_threads_keep_the_real_clock_and_the_program_runs_no_deployed_node() {
    let began = Instant::now();
    std::thread::sleep(std::time::Duration::from_millis(2));
    assert!(began.elapsed().as_millis() >= 2);
    assert!(check_deployment().unwrap_err().contains("predictable"));
}

struct Caller(AsyncIo);

impl AsyncLibrary for Caller {
    type Settings = ();
    const DESCRIPTION: Description = TOLD;

    async fn start((): (), _: Vec<Vec<u8>>, io: AsyncIo) -> Self {
        tokio::time::sleep(std::time::Duration::from_secs(2)).await;
        Self(io)
    }

    async fn on_call(&self, _: NodeId, request: Vec<u8>) -> Vec<u8> {
        self.0.with(|io| io.write(Vec::new()));
        self.0.sync().await;
        request.repeat(2)
    }

    async fn on_command(&self, command: Command) -> Reply {
        let began = Instant::now();
        if command == (Command::Read { key: 1 }) {
            tokio::spawn(async { panic!("in a task") });
        }
        let response =
            tokio::time::timeout(std::time::Duration::from_secs(5), self.0.call(NodeId(1), vec![7])).await;
        let words = format!(
            "{:?} after {} s and {} ms",
            response.ok(),
            began.elapsed().as_secs(),
            began.elapsed().subsec_millis() / 2 * 2
        );
        self.0.with(|io| io.assert("told", false, || words));
        Reply::Done
    }
}

fn call(at: &str, key: u64, more: &str) -> RunOutcome {
    run(
        seedbed_tokio::program::<Caller>(),
        &format!("command = [{{ at = '{at}', to = 0, what.Read.key = {key} }}]\n{more}"),
        0,
    )
}

#[test]
fn calls_syncs_and_timeouts_take_simulated_time() {
    assert_eq!(told(call("3s", 0, "")), ["n0: Some([7, 7]) after 0 s and 26 ms"]);
    assert_eq!(
        told(call("3s", 0, "fault = [{ kind = 'crash', target = '1', at = '1s' }]")),
        ["n0: None after 5 s and 0 ms"]
    );
}

#[test]
fn a_command_waits_for_the_start() {
    let outcome = call("1s", 0, "");
    assert_eq!(outcome.findings.violations[0].at.since(Time::ZERO).as_millis() / 100, 20);
}

#[test]
fn the_panic_of_a_task_ends_the_run_and_names_its_line() {
    let failure = call("3s", 1, "").failure.unwrap();
    assert!(
        failure.message.starts_with("in a task, at library/tokio/tests/ambient.rs:"),
        "{}",
        failure.message
    );
}
