//! Commands on a machine with low limits or a slow start, and under `nohup`.

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use rustix::process::Signal;

use crate::command::signal;
use crate::fixture::{FIVE, Fixture, within};

/// Sixteen nodes need 480 sockets. No check depends on the machine's speed.
const MANY: &str = "protocol = 'raft'\ncluster.nodes = 16\nrun = { seeds = 1, duration = '2s' }\n";
const RUN_MANY: &str = "run many.toml --engine real --no-report --out out";

/// Starts `seedbed` from a shell that has run `setup`. All that it prints goes to the file `shown`.
fn start_after(fixture: &mut Fixture, setup: &str, arguments: &str) -> usize {
    fixture.write("shown", "");
    let mut shell = Command::new("bash");
    shell.args(["-c", &format!("{setup} && exec \"$0\" {arguments}"), env!("CARGO_BIN_EXE_seedbed")]);
    shell.current_dir(fixture.path(""));
    fixture.launch(shell, "shown")
}

#[track_caller]
fn run_after(fixture: &mut Fixture, setup: &str, arguments: &str, code: i32) -> String {
    let child = start_after(fixture, setup, arguments);
    assert_eq!(fixture.end(child), Some(code), "{}", fixture.read("shown"));
    fixture.read("shown")
}

#[test]
fn a_low_soft_limit_on_open_files_is_raised() {
    let mut fixture = Fixture::new("soft-limit");
    fixture.write("many.toml", MANY);
    fixture.write_cluster("five.toml", FIVE);
    for arguments in [RUN_MANY, "up five.toml --dir five --only --set nodes=16"] {
        run_after(&mut fixture, "ulimit -Sn 24", arguments, 0);
    }
}

#[test]
fn a_low_hard_limit_on_open_files_is_named() {
    let mut fixture = Fixture::new("hard-limit");
    fixture.write("many.toml", MANY);
    fixture.write_cluster("five.toml", FIVE);
    fixture.succeed(&["up", "five.toml", "--dir", "five", "--only"]);
    for arguments in [RUN_MANY, "calibrate", "up five.toml --dir five --detach", "node five/n0/NODE.toml"] {
        let shown = run_after(&mut fixture, "ulimit -n 40", arguments, 2);
        assert!(shown.contains("allows only 40") && !shown.contains("violated"), "{arguments}: {shown}");
    }
}

#[test]
fn a_run_that_runs_out_of_sockets_has_no_verdict() {
    let mut fixture = Fixture::new("no-sockets");
    fixture.write("many.toml", &MANY.replace("'2s'", "'60s'"));
    // The limit would do, but inherited files take a part of it.
    let setup = r#"ulimit -n 700 && for file in {10..250}; do eval "exec $file<many.toml"; done"#;
    let shown = run_after(&mut fixture, setup, RUN_MANY, 2);
    assert!(shown.contains("Too many open files") && !shown.contains("violated"), "{shown}");
}

#[test]
fn a_run_that_the_machine_freezes_violates_no_bound_and_no_condition() {
    let mut fixture = Fixture::new("frozen");
    let runs = [("bound", "metric = 'elections < 0'"), ("condition", "always = 'one-leader'")].map(
        |(name, check)| {
            let scenario = MANY.replace("16", "3").replace("'2s'", "'6s'");
            fixture.write(&format!("{name}.toml"), &format!("{scenario}check = [{{ {check} }}]\n"));
            let arguments =
                format!("run {name}.toml --engine real --no-report --out {name} >{name}.log 2>&1");
            (
                name,
                start_after(
                    &mut fixture,
                    &format!("mkdir {name}.tmp && export TMPDIR=$PWD/{name}.tmp"),
                    &arguments,
                ),
            )
        },
    );
    let entries =
        |folder: PathBuf| std::fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path());
    let store_of =
        |name: &str| entries(fixture.path(&format!("{name}.tmp"))).flat_map(entries).flat_map(entries).next();
    for (name, _) in runs {
        within("the store of a node", || store_of(name));
    }
    // A freeze before the time zero is no overload, so they repeat until the runs have removed their stores.
    while runs.iter().any(|(name, _)| store_of(name).is_some()) {
        runs.iter().for_each(|(_, run)| signal(&fixture, *run, Signal::STOP));
        std::thread::sleep(Duration::from_millis(1_500));
        runs.iter().for_each(|(_, run)| signal(&fixture, *run, Signal::CONT));
        std::thread::sleep(Duration::from_millis(500));
    }
    for (name, run) in runs {
        let code = fixture.end(run);
        let shown = fixture.read(&format!("{name}.log"));
        assert_eq!(code, Some(2), "{shown}");
        assert!(shown.contains("this machine is overloaded") && !shown.contains("violated"), "{shown}");
    }
}

#[test]
fn a_node_that_cannot_accept_connections_logs_why() {
    let mut fixture = Fixture::new("no-accept");
    fixture.write_cluster("five.toml", FIVE);
    fixture.succeed(&["up", "five.toml", "--dir", "five", "--only", "--set", "nodes=1"]);
    start_after(&mut fixture, "ulimit -n 64", "node five/n0/NODE.toml");
    fixture.leader(&[0], |_, _| true);
    let api = fixture.api(0).unwrap();
    let _clients: Vec<_> = (0..64).map(|_| std::net::TcpStream::connect(&api).unwrap()).collect();
    let warning = "cannot accept connections of HTTP clients: Too many open files";
    within(warning, || fixture.read("shown").contains(warning).then_some(()));
}

#[test]
fn a_run_under_nohup_outlives_a_hangup() {
    let mut fixture = Fixture::new("nohup");
    for engine in ["sim", "real"] {
        let arguments = format!("run quickstart --seeds 100000 --jobs 1 --engine {engine} --out {engine}");
        let run = start_after(&mut fixture, "trap '' HUP", &arguments);
        within("the journal", || fixture.path(&format!("{engine}/runs.journal")).exists().then_some(()));
        // The exit code names the first signal that the command has heard.
        signal(&fixture, run, Signal::HUP);
        signal(&fixture, run, Signal::TERM);
        assert_eq!(fixture.end(run), Some(128 + Signal::TERM.as_raw()), "{}", fixture.read("shown"));
    }
}

#[test]
fn a_cluster_under_nohup_outlives_a_hangup() {
    let mut fixture = Fixture::new("nohup-up");
    fixture.write_cluster("five.toml", FIVE);
    let up = start_after(&mut fixture, "trap '' HUP", "up five.toml --dir five --restart --set nodes=1");
    within("the node", || fixture.status(0));
    signal(&fixture, up, Signal::HUP);
    fixture.kill(0);
    within("its next life", || fixture.status(0).filter(|status| status["life"] == 1));
    signal(&fixture, up, Signal::TERM);
    assert_eq!(fixture.end(up), Some(0), "{}", fixture.read("shown"));
}

#[test]
fn the_first_commands_of_a_run_find_their_nodes() {
    let mut fixture = Fixture::new("first-commands");
    let workload = "workload = { kind = 'poisson', every = '5ms', stop = '100ms' }";
    let run = "run = { seeds = 1, duration = '1s' }";
    fixture.write("many.toml", &format!("protocol = 'documents'\ncluster.nodes = 8\n{run}\n{workload}\n"));
    let shown = run_after(&mut fixture, "true", RUN_MANY, 0);
    assert!(!shown.contains("commands failed") && !shown.contains("had no effect"), "{shown}");
}
