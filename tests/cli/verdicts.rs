//! A check is held, violated or not judged, and no safety check is left out in silence.

use crate::fixture::{CommandOutput, Fixture, Record};

/// A store that reads from any replica. The scenario names another check than the one which that violates.
const STALE: &str = r#"
protocol = "kv"
params.flaw = "stale-reads"
run = { duration = "4s", seeds = 4 }
cluster.nodes = 3
network.latency = { distribution = "uniform", from = "1ms", to = "9ms" }
workload = { kind = "poisson", every = "20ms", command.keys = 1 }
fault = [{ kind = "partition", sides = ["leader"], at = ["1s"], lasts = "2s" }]
check = [{ metric = "commands > 0" }]
"#;

/// No command can succeed.
const DEAD: &str = r#"
protocol = "kv"
run = { duration = "3s", seeds = 2 }
cluster.nodes = 3
network = { latency = "1ms", loss = 1.0 }
workload = { kind = "constant", every = "100ms" }
check = [{ check = "linearizable" }]
"#;

fn run(fixture: &Fixture, out: &str, more: &[&str]) -> CommandOutput {
    fixture.seedbed(["run", "a.toml", "--out", out].into_iter().chain(more.iter().copied()))
}

fn verdict(fixture: &Fixture, out: &str, check: &str, role: &str) -> Record {
    let mut rows = fixture.table(&format!("{out}/verdicts.csv")).into_iter();
    rows.find(|row| row.get("check") == check && row.get("role") == role).expect("a row for the check")
}

#[test]
fn an_unnamed_violation_fails_beside_an_unrelated_check() {
    let fixture = Fixture::new("unnamed");
    fixture.write("a.toml", STALE);
    let told = run(&fixture, "lax", &[]);
    assert_eq!(told.code, 1, "{}", told.err);
    assert!(told.out.contains("✗  linearizable"), "{}", told.out);
    assert!(!fixture.read("lax/report.html").contains("every check held"));
    let runs = fixture.table("lax/runs.csv");
    let violating = runs.iter().find(|run| run.get("also_violated").contains("linearizable")).unwrap();
    assert_eq!([violating.get("verdict"), violating.get("violated")], ["violated", "linearizable"]);
    assert_eq!(fixture.seedbed(["replay", "a.toml", "--seed", violating.get("seed")]).code, 1);

    run(&fixture, "grown", &["--seeds", "0..2"]);
    run(&fixture, "grown", &["--seeds", "2..4"]);
    assert!(fixture.files("grown") == fixture.files("lax"), "a folder keeps its verdicts when it grows");
}

#[test]
fn each_point_names_a_check_or_leaves_it_out_or_judges_it_anyway() {
    let fixture = Fixture::new("unchecked");
    let more = r#"
strict = true
sweep = [{ key = "params.flaw", name = "flaw", values = ["none", "stale-reads"] }]
"#;
    fixture.write("a.toml", format!("{STALE}{more}"));
    let expected = "check=[{check='linearizable', only.flaw='stale-reads', expect='violated'}]";
    let told = run(&fixture, "expected", &["--set", expected]);
    assert_eq!(told.code, 0, "{}{}", told.out, told.err);
    assert_eq!(verdict(&fixture, "expected", "linearizable", "unnamed").get("held"), "4");

    let told =
        run(&fixture, "out", &["--set", "unchecked=[{check='linearizable', only.flaw='stale-reads'}]"]);
    assert_eq!(told.code, 0, "{}{}", told.out, told.err);
    assert!(told.out.contains("left out of 4 runs"), "{}", told.out);
    assert_eq!(verdict(&fixture, "out", "linearizable", "unnamed").get("held"), "4");

    for wrong in
        ["unchecked=[{check='linearisable'}]", "unchecked=[{check='linearizable', only.flaw='stale'}]"]
    {
        assert_eq!(run(&fixture, "wrong", &["--set", wrong]).code, 2, "{wrong}");
    }
}

#[test]
fn a_history_without_a_success_is_not_judged() {
    let fixture = Fixture::new("dead");
    fixture.write("a.toml", DEAD);
    let told = run(&fixture, "lax", &[]);
    assert_eq!(told.code, 1, "{}", told.err);
    assert!(told.out.contains("?  linearizable"), "{}", told.out);
    assert_eq!(verdict(&fixture, "lax", "linearizable", "named").get("not_judged"), "2");
    assert_eq!(fixture.table("lax/checks.csv")[0].get("holds"), "0");
    assert!(fixture.read("lax/report.md").contains("the history has no successful operation"));
    assert_eq!(run(&fixture, "figures-alone", &["--set", "check=[]"]).code, 0);
    assert_eq!(run(&fixture, "strict", &["--set", "check=[]", "--strict"]).code, 1);
}

#[test]
fn eventually_needs_its_condition_at_the_end() {
    let fixture = Fixture::new("eventually-at-end");
    // The first leader comes after the healing at 1 s. Its messages take longer than any timeout, so it does not last.
    let scenario = r#"
        protocol = "raft"
        cluster.nodes = 3
        run = { duration = "1s", heal = "20s", seeds = 8 }
        network.latency = { distribution = "exponential", mean = "150ms" }
        params = { heartbeat = "140ms", timeout_min = "150ms", timeout_max = "300ms" }
        check = [{ eventually = "one-leader" }]
    "#;
    assert_eq!(run(fixture.write("a.toml", scenario), "out", &[]).code, 1);
    assert!(fixture.read("out/violations.csv").contains("is false at the end of the run"));
}

#[test]
fn censored_values_decide_a_bound_only_if_their_ends_cannot_change_it() {
    let fixture = Fixture::new("censored-bounds");
    let never_led = r#"
protocol = "raft"
run = { duration = "3s", seeds = 1 }
network.loss = 1.0
sweep = [{ key = "cluster.nodes", name = "size", values = [3] }]
"#;
    let bounds = [
        ("unavailable_ms.max < 2000", "violated"),
        ("unavailable_ms.mean * 2 < 4 s", "violated"),
        ("unavailable_ms.max[size = 3] < 2000", "violated"),
        ("unavailable_ms.max < 4000", "not_judged"),
        ("unavailable_ms.p50 > 4000", "not_judged"),
        ("unavailable_ms.max[size = 3] < 4000", "not_judged"),
        ("failover_ms.max < 1", "not_judged"),
        ("unavailable_ms.p95 > 2000", "held"),
        ("unavailable_ms.n == 1", "held"),
    ];
    let checks = bounds.map(|(bound, _)| format!("[[check]]\nmetric = '{bound}'\n"));
    fixture.write("a.toml", never_led.to_owned() + &checks.concat());
    let told = run(&fixture, "out", &[]);
    assert_eq!(told.code, 1, "{}", told.err);
    for (bound, outcome) in bounds {
        assert_eq!(verdict(&fixture, "out", bound, "named").get(outcome), "1", "{bound}");
    }
}

#[test]
fn retries_hide_no_stale_read_and_raise_no_false_alarm() {
    let fixture = Fixture::new("retries");
    fixture.write("a.toml", STALE);
    let retries = ["--strict", "--set", "workload.attempts=3", "--set", "workload.patience=25ms"];
    assert_eq!(run(&fixture, "stale", &retries).code, 1);
    run(&fixture, "sound", &[&retries[..], &["--set", "params.flaw=none"]].concat());
    assert_eq!(verdict(&fixture, "sound", "linearizable", "unnamed").get("held"), "4");
}

/// The writer's disk is replaced. The only other copy is in the memory of a node that crashes before it syncs.
const DESTROYED: &str = r#"
protocol = "documents"
params = { every = "150ms", patience = "300ms", method = "riblt", push = 1 }
run = { duration = "3.5s", heal = "40s", seeds = 1, dice = "staggered" }
cluster.nodes = 4
network.latency = "9ms"
fault = [
    { kind = "restore", target = "2", at = "1.9s", lasts = "400ms" },
    { kind = "disk-stall", target = "0", at = "2.2s", lasts = "300ms" },
    { kind = "crash", target = "0", at = "2.4s", lasts = "20ms" },
]

[[command]]
at = "2.2s"
to = 2
what = '{"PutDocument":{"collection":"documents","document":"{\"f0\":1}","expected":null,"id":[0,0,0,0,0,0,112,0,128,0,0,0,0,0,0,0]}}'
"#;

#[test]
fn a_write_that_no_disk_has_left_is_destroyed_and_not_lost() {
    let fixture = Fixture::new("destroyed");
    let told = run(fixture.write("a.toml", DESTROYED), "out", &[]);
    assert_eq!(told.code, 0, "{told:?}");
    let runs = fixture.table("out/runs.csv");
    assert_eq!([runs[0].get("destroyed"), runs[0].get("lost")], ["1", "0"]);
}

#[test]
fn only_writes_without_a_majority_are_overruled() {
    let scenario = r#"
        protocol = "documents"
        run = { duration = "20s", heal = "5s", seeds = 1 }
        cluster.nodes = 3
        network.latency = { distribution = "exponential", mean = "10ms" }
        workload = { kind = "closed", clients = 1, think = "1ms", stop = "20s" }
        sweep = [{ key = "workload.command.write_copies", values = [1, 2] }]
    "#;
    let command = "command = { documents = 1, fields = 1, puts = 0.35, updates = 0.0, deletes = 0.15, read_copies = 3 }";
    let fixture = Fixture::new("overruled");
    let told =
        run(fixture.write("a.toml", scenario.replace("stop =", &format!("{command}, stop ="))), "out", &[]);
    assert_eq!(told.code, 0, "{told:?}");
    let runs = fixture.table("out/runs.csv");
    // Each read asks all replicas, so only an overruled write can make it stale.
    for metric in ["overruled", "stale_reads", "missed_own_writes"] {
        assert!(runs[0].get(metric) != "0" && runs[1].get(metric) == "0", "{metric}");
    }
}
