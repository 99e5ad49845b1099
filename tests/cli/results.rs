//! A folder of results grows, goes on after an interruption, reproduces itself, and is merged from parts.

use crate::fixture::{Fixture, SMALL};

/// What `interrupt` must leave for a later command.
const LONG: &str = r#"
protocol = "raft"
run = { duration = "20min", seeds = 200 }
cluster.nodes = 3
"#;

#[test]
fn more_seeds_are_added_and_nothing_is_replaced() {
    let fixture = Fixture::new("more-seeds");
    fixture.write("small.toml", SMALL);
    fixture.run("small.toml", "whole", &["--seeds", "0..5"]);
    fixture.run("small.toml", "grown", &["--seeds", "0..2"]);
    let told = fixture.run("small.toml", "grown", &["--seeds", "2..5"]);
    assert!(told.out.contains("9 runs in ") && told.out.contains("(6 more were there)"), "{}", told.out);
    assert!(fixture.files("grown") == fixture.files("whole"), "as if all seeds had run at once");
    let told = fixture.run("small.toml", "grown", &["--seeds", "1..3"]);
    assert!(told.out.contains("0 runs in "), "{}", told.out);
    assert!(fixture.files("grown") == fixture.files("whole"));

    for (arguments, message) in [
        (vec!["run", "small.toml", "--out", "grown", "--seeds", "9..12"], "do not follow them"),
        (vec!["run", "small.toml", "--out", "grown", "--quick"], "are not replaced"),
        (vec!["run", "quickstart", "--out", "grown", "--quick"], "are not replaced"),
    ] {
        let told = fixture.seedbed(arguments.iter().copied());
        assert_eq!(told.code, 2, "{arguments:?}");
        assert!(told.err.contains(message), "{}", told.err);
    }
    assert!(fixture.files("grown") == fixture.files("whole"));
}

#[test]
#[cfg(feature = "real")]
fn an_interrupted_experiment_goes_on_where_it_stopped() {
    use rustix::process::{Pid, Signal, kill_process};
    use std::time::Duration;

    let fixture = Fixture::new("interrupted");
    fixture.write("long.toml", LONG);
    let run = ["run", "long.toml", "--jobs", "1"];
    let mut child = fixture.command(run).stderr(std::process::Stdio::piped()).spawn().expect("it starts");
    let journal = || {
        let folders = std::fs::read_dir(fixture.path("results/long")).ok()?;
        let journals = folders.filter_map(|folder| Some(folder.ok()?.path().join("runs.journal")));
        journals.filter_map(|path| path.metadata().ok()).map(|file| file.len()).max()
    };
    while journal().is_none_or(|bytes| bytes < 2_000) {
        std::thread::sleep(Duration::from_millis(5));
        assert!(child.try_wait().expect("a child").is_none(), "it is to be interrupted");
    }
    kill_process(Pid::from_child(&child), Signal::INT).expect("a signal");
    let ended = child.wait_with_output().expect("it ends");
    let told = String::from_utf8_lossy(&ended.stderr).into_owned();
    assert_eq!(ended.status.code(), Some(130), "{told}");
    assert!(told.contains("Repeat the command to continue."), "{told}");
    let told = fixture.seedbed(["report", "results/long/latest"]);
    assert!(told.err.contains("is not finished"), "{}", told.err);

    let told = fixture.seedbed(run);
    assert_eq!(told.code, 0, "{}", told.err);
    assert!(told.out.contains("more were there)"), "{}", told.out);
    assert!(!fixture.has("results/long/latest/runs.journal"));
    fixture.run("long.toml", "whole", &[]);
    assert!(fixture.files("results/long/latest") == fixture.files("whole"));
}

#[test]
fn results_reproduce_themselves() {
    let fixture = Fixture::new("reproduce");
    fixture.write("times.txt", "1\n2.5\n4\n");
    let workload = "[workload]\nkind = \"trace\"\nfile = \"times.txt\"\n";
    fixture.write("small.toml", format!("{SMALL}{workload}"));
    let arguments = ["--quick", "--seeds", "3..5", "--set", "cluster.nodes=4"];
    fixture.run("small.toml", "first", &arguments);
    // The copy needs neither the scenario nor its files.
    for file in ["small.toml", "times.txt"] {
        std::fs::remove_file(fixture.path(file)).expect("a file of the test");
    }
    fixture.run("first/scenario.toml", "again", &[]);
    assert_eq!(fixture.read("again/runs.csv"), fixture.read("first/runs.csv"));
    let settings = fixture.read("first/settings.csv");
    assert!(settings.contains("\n1,params.heartbeat,\"\"\"100ms\"\"\"\n"), "{settings}");

    let copies = std::fs::read_dir(fixture.path("first/files")).expect("the copies");
    for copy in copies {
        std::fs::write(copy.expect("a copy").path(), "1\n").expect("a file");
    }
    let told = fixture.seedbed(["run", "first/scenario.toml", "--out", "changed"]);
    assert!(told.code == 2 && told.err.contains("it has changed"), "{}", told.err);
}

#[test]
fn parts_of_an_experiment_are_merged_to_the_same_bytes() {
    let fixture = Fixture::new("merge");
    fixture.write("small.toml", SMALL);
    fixture.run("small.toml", "whole", &["--seeds", "4"]);
    for part in ["1/3", "2/3", "3/3"] {
        assert_eq!(fixture.seedbed(["run", "small.toml", "--seeds", "4", "--shard", part]).code, 0);
    }
    for (out, seeds) in [("a", "0..1"), ("b", "1..4")] {
        fixture.run("small.toml", out, &["--seeds", seeds]);
    }
    for heartbeat in ["50ms", "100ms", "150ms"] {
        let set = format!("heartbeat={heartbeat}");
        fixture.run("small.toml", heartbeat, &["--seeds", "4", "--set", &set]);
    }
    let shards = ["results/small/shard-2-of-3", "results/small/shard-0-of-3", "results/small/shard-1-of-3"];
    let ways: [(&str, &[&str]); 3] =
        [("by-shards", &shards), ("by-seeds", &["b", "a"]), ("by-points", &["100ms", "50ms", "150ms"])];
    for (out, parts) in ways {
        let told = fixture.seedbed(["merge"].into_iter().chain(parts.iter().copied()).chain(["--out", out]));
        assert_eq!(told.code, 0, "{out}: {}", told.err);
        let names =
            |folder: &str| fixture.files(folder).into_iter().map(|(name, _)| name).collect::<Vec<_>>();
        assert_eq!(names(out), names("whole"));
        for ((name, merged), (_, whole)) in fixture.files(out).into_iter().zip(fixture.files("whole")) {
            assert!(merged == whole, "{out}: {name} differs");
        }
    }

    for (parts, message) in [
        (["a", "50ms"], "6 of 12 runs are missing: heartbeat = 100ms, seed 1"),
        (["a", "absent"], "absent is not a result folder"),
    ] {
        let told = fixture.seedbed(["merge", parts[0], parts[1], "--out", "none"]);
        assert!(told.code == 2 && told.err.contains(message), "{}", told.err);
        assert!(!fixture.has("none"));
    }
}

#[test]
fn seeds_are_added_until_an_interval_is_narrow() {
    let fixture = Fixture::new("until");
    fixture.write("small.toml", SMALL);
    let arguments = ["--set", "heartbeat=100ms", "--until", "unavailable_ms = 8%"];
    let told = fixture.run("small.toml", "until", &arguments);
    let runs = fixture.table("until/runs.csv").len();
    assert!([45, 68, 102, 153].contains(&runs) && told.err.contains("the interval is too wide"), "{runs}");
    let row = fixture.table("until/summary.csv");
    let row = row.iter().find(|row| row.get("metric") == "unavailable_ms").expect("the metric");
    let number = |name: &str| row.get(name).parse::<f64>().expect("a number");
    assert!(number("mean_high") - number("mean") <= 0.08 * number("mean"));
    let told = fixture.seedbed(["run", "small.toml", "--until", "unavailable = 8%"]);
    assert!(told.code == 2 && told.err.contains("unknown metric `unavailable`"), "{}", told.err);
}

#[test]
fn an_experiment_in_which_nothing_happens_fails() {
    let fixture = Fixture::new("idle");
    let workload = "[workload]\nkind = \"constant\"\nevery = \"1h\"\n";
    fixture.write("small.toml", format!("{SMALL}{workload}"));
    let told = fixture.seedbed(["run", "small.toml", "--quick"]);
    assert_eq!(told.code, 1, "{}", told.err);
    assert!(told.out.contains("no client sent a command in 1 runs of 5s"), "{}", told.out);
}
