//! `seedbed diff`: two folders of results side by side.

use crate::fixture::{Fixture, SMALL};

#[test]
fn two_runs_of_a_scenario_are_compared_point_by_point() {
    let fixture = Fixture::new("diff");
    fixture.write("small.toml", SMALL);
    for (out, seeds) in [("a", "0..4"), ("b", "4..9")] {
        let told = fixture.seedbed(["run", "small.toml", "--seeds", seeds, "--out", out]);
        assert_eq!(told.code, 0, "{}", told.err);
    }
    let told = fixture.seedbed(["diff", "a", "b", "--out", "d"]);
    assert_eq!(told.code, 0, "{}", told.err);
    assert!(
        told.out.starts_with(
            "A  a: 12 runs; checks: 4 held, 1 not exercised\nB  b: 15 runs; checks: 4 held, 1 not exercised\n"
        ),
        "{}",
        told.out
    );
    assert!(told.out.ends_with("d/diff.html\n"), "{}", told.out);
    for file in ["diff.csv", "diff.html", "tables.md", "run.json", "charts/unavailable_ms-2.png"] {
        assert!(fixture.has(&format!("d/{file}")), "{file}");
    }
    let table = fixture.read("d/diff.csv");
    assert!(table.starts_with("heartbeat,metric,unit,a_runs"), "{table}");
    for heartbeat in ["50ms", "100ms", "150ms"] {
        assert!(table.contains(&format!("\n{heartbeat},unavailable_ms,ms,4,")), "{heartbeat}: {table}");
    }

    assert_eq!(fixture.seedbed(["diff", "a", "b"]).code, 0);
    assert!(fixture.has("results/diff/latest/diff.html"));
}

#[test]
fn what_cannot_be_compared_is_refused_and_nothing_is_written() {
    let fixture = Fixture::new("diff-refused");
    fixture.write("small.toml", SMALL);
    let told = fixture.seedbed(["run", "small.toml", "--quick", "--out", "a"]);
    assert_eq!(told.code, 0, "{}", told.err);
    let before = fixture.read("a/run.json");
    for (arguments, message) in [
        (["diff", "a", "absent", "--out", "d"], "absent is not a result folder, as it has no runs.csv"),
        (["diff", ".", "a", "--out", "d"], ". is not a result folder"),
        (["diff", "a", "a", "--out", "a"], "--out a has the results of a run"),
    ] {
        let told = fixture.seedbed(arguments);
        assert_eq!((told.code, told.out.as_str()), (2, ""), "{arguments:?}");
        assert!(told.err.contains(message), "{}", told.err);
    }
    std::fs::create_dir(fixture.path("damaged")).expect("a folder");
    for file in ["about.csv", "columns.csv", "runs.csv"] {
        fixture.write(&format!("damaged/{file}"), fixture.read(&format!("a/{file}")));
    }
    fixture.write("damaged/runs.csv", "point,seed\n0,0\n");
    let told = fixture.seedbed(["diff", "a", "damaged", "--out", "d"]);
    assert_eq!(told.code, 2);
    assert!(told.err.contains("runs.csv, line 1: expected the header"), "{}", told.err);
    assert!(!fixture.has("d") && fixture.read("a/run.json") == before);
}

#[test]
fn the_median_stands_in_for_a_mean_that_is_open() {
    let scenario = r#"protocol = "kv"
run = { duration = "5s", heal = "11s", seeds = 6 }
network.latency = { distribution = "uniform", from = "9ms", to = "11ms" }
workload = { kind = "poisson", every = "50ms", start = "1s", stop = "5s", to = "leader", loss = 0.03 }"#;
    let fixture = Fixture::new("diff-median");
    fixture.write("lossy.toml", scenario).run("lossy.toml", "a", &["--no-report"]);
    fixture.run("lossy.toml", "b", &["--no-report", "--set", "network.latency=20ms"]);
    let told = fixture.seedbed(["diff", "a", "b", "--out", "d"]).out;
    let row =
        |start: &str| told.lines().find(|line| line.starts_with(start)).unwrap_or_else(|| panic!("{told}"));
    assert!(row("latency (ms)").contains("open") && row("latency, median").contains(" ["), "{told}");
    assert!(fixture.read("d/diff.html").contains("] ms. B: distance"));
}
