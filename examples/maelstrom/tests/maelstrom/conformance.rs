//! Compares a simulated machine with Linux itself, in the edge cases of the folder `conformance`.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

use crate::{Folder, Ran};

const RUNNER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/maelstrom/conformance/run.py");
const MANUAL: &str = include_str!("../../../../docs/simulate/servers-model.md");
const CASES_MIN: usize = 200;
/// The outcome of a case has this word if the case itself has failed.
const BROKEN: &str = "RAISED";

/// The cases whose outcomes differ.
const DIFFERENCES: [&str; 19] = [
    "files.sendfile_to_file",
    "files.time_of_access",
    "options.control_messages",
    "options.low_water_mark",
    "options.owner",
    "options.small_buffers",
    "options.unknown",
    "processes.clock_of_computing",
    "processes.path_of_script",
    "processes.priority",
    "processes.threads_in_proc",
    "processes.time_of_computing",
    "readiness.edge_after_hundreds_of_unread_arrivals",
    "readiness.epoll_without_events",
    "tcp.splice",
    "tcp.time_wait",
    "udp.cork",
    "unix.backlog",
    "unix.name_of_sender",
];

/// The outcome of each case by its name.
fn outcomes(ran: &Ran) -> BTreeMap<&str, &str> {
    ran.text.lines().filter_map(|line| line.split_once("case ")?.1.split_once(": ")).collect()
}

fn run_on_linux() -> Ran {
    let folder = Folder::new("on-linux");
    Ran::of(Command::new("python3").args(["-B", RUNNER]).current_dir(&folder.0))
}

fn run_in_model() -> Ran {
    let folder = Folder::new("in-model");
    let scenario = format!(
        r#"
protocol = "servers"
cluster.nodes = 1
run.duration = "1000s"
params = {{ run = "python3 -B '{RUNNER}'", script = true }}
"#
    );
    folder.write("cases.toml", &scenario);
    folder.run("replay cases.toml --seed 0 --log -")
}

#[test]
fn a_machine_answers_as_linux_does() {
    let linux = std::thread::spawn(run_on_linux);
    let model = run_in_model();
    let linux = linux.join().unwrap();
    let on_linux = outcomes(linux.expect(0, &[]));
    let in_model = outcomes(model.expect(0, &["\u{2713} scripts-pass"]));
    assert!(on_linux.len() >= CASES_MIN && on_linux.keys().eq(in_model.keys()), "{}", model.text);
    assert!(DIFFERENCES.iter().all(|name| on_linux.contains_key(name)));
    let surprise = |(name, expected): (&&str, &&str)| {
        let found = in_model[name];
        let is_broken = expected.contains(BROKEN) || found.contains(BROKEN);
        let differs = found != *expected;
        (is_broken || differs != DIFFERENCES.contains(name))
            .then(|| format!("{name}\n  Linux: {expected}\n  model: {found}\n"))
    };
    let surprises: String = on_linux.iter().filter_map(surprise).collect();
    assert!(surprises.is_empty(), "broken, newly different or no longer different:\n{surprises}");
}

#[test]
fn the_manual_lists_each_difference() {
    let (_, section) = MANUAL.split_once("## Differences from Linux").unwrap();
    let listed: BTreeSet<&str> =
        section.lines().filter_map(|line| Some(line.strip_prefix("| `")?.split_once('`')?.0)).collect();
    assert_eq!(listed, DIFFERENCES.into());
}
