//! Figures and verdicts say what happened: censored latencies, time without a leader, and checks that broke as expected.

use crate::fixture::{Fixture, Record};

/// One node that answers after 2 ms. It pauses from 4 s to 7 s, and from 9 s to the end.
const PAUSED: &str = r#"
protocol = "raft"
run = { duration = "10s", seeds = 2 }
cluster.nodes = 1
workload = { kind = "constant", every = "100ms", start = "950ms", access = "1ms", timeout = "2s", to = "0" }
fault = [{ kind = "pause", target = "0", at = ["4s", "9s"], lasts = "3s" }]
sweep = [{ key = "params.heartbeat", name = "heartbeat", values = ["50ms"] }]
table = [{ name = "means", rows = "heartbeat", cell = "latency_ms" }]
chart = [
    { name = "all", kind = "cdf", y = "latency_ms" },
    { name = "of-runs", kind = "bars", x = "heartbeat", y = "latency_ms.mean" },
    { name = "formula", kind = "bars", x = "heartbeat", y = "2 * latency_ms" },
]
"#;

fn number(record: &Record, name: &str) -> f64 {
    record.get(name).parse().unwrap_or_else(|_| panic!("{name} is no number: {record:?}"))
}

fn counts(run: &Record) -> [f64; 4] {
    ["commands", "answered", "failed", "open"].map(|name| number(run, name))
}

fn summary(fixture: &Fixture, folder: &str, metric: &str) -> Record {
    let rows = fixture.table(&format!("{folder}/summary.csv"));
    rows.into_iter().find(|row| row.get("metric") == metric).expect("the metric")
}

#[test]
fn commands_without_a_reply_are_censored_and_marked_everywhere() {
    let fixture = Fixture::new("censored");
    fixture.write("a.toml", PAUSED);
    let told = fixture.run("a.toml", "out", &[]);
    // Those from 4.05 s to 4.95 s time out, and those from 9.05 s on are open.
    assert_eq!(counts(&fixture.table("out/runs.csv")[0]), [90.0, 70.0, 10.0, 10.0]);
    let samples = fixture.table("out/samples.csv");
    let latencies = samples.iter().filter(|it| it.get("metric") == "latency_ms");
    let censored = latencies.filter(|it| it.get("seed") == "0" && it.get("censored") == "true");
    let censored: Vec<f64> = censored.map(|it| number(it, "value")).collect();
    let open = (0..10).map(|nth| f64::from(950 - 100 * nth));
    assert_eq!(censored, [2000.0; 10].into_iter().chain(open).collect::<Vec<_>>());
    assert_eq!(summary(&fixture, "out", "latency_ms").get("p95"), "", "it lies beyond the timeout");

    let note = "40 of 180 values of latency_ms";
    assert_eq!(told.out.replace('\n', " ").matches(note).count(), 2, "under both tables: {}", told.out);
    for (file, times) in [("tables.md", 2), ("tables.tex", 2), ("figures.tex", 3), ("report.html", 6)] {
        let text = fixture.read(&format!("out/{file}")).replace("\\_", "_");
        assert!(text.matches(note).count() >= times, "{file}: {text}");
    }
    for chart in ["all", "of-runs", "formula"] {
        assert!(fixture.read(&format!("out/charts/{chart}.svg")).contains("censored"), "{chart}");
    }
    fixture.seedbed(["diff", "out", "out", "--out", "diff"]);
    assert!(fixture.read("diff/diff.html").contains("40 of 180 values of latency_ms in A"));
}

#[test]
fn a_command_counts_by_the_time_of_its_sending() {
    let fixture = Fixture::new("sending");
    fixture.write("a.toml", PAUSED);
    // At the end of each warm-up, commands wait: some of them time out, and some get their reply.
    for (warmup, expected) in [("4.5s", [55.0, 40.0, 5.0, 10.0]), ("9.5s", [5.0, 0.0, 0.0, 5.0])] {
        fixture.run("a.toml", warmup, &["--set", &format!("run.warmup={warmup}"), "--set", "chart=[]"]);
        let run = &fixture.table(&format!("{warmup}/runs.csv"))[0];
        assert_eq!((counts(run), number(run, "latency_ms.n")), (expected, expected[0]), "{warmup}");
    }
}

#[test]
fn thinning_keeps_the_share_of_censored_values() {
    let fixture = Fixture::new("thinned");
    fixture.write("a.toml", PAUSED);
    fixture.run("a.toml", "out", &["--seeds", "1", "--set", "workload.every=400us", "--set", "chart=[]"]);
    let [commands, answered, ..] = counts(&fixture.table("out/runs.csv")[0]);
    let kept = summary(&fixture, "out", "latency_ms");
    let share = number(&kept, "censored") / number(&kept, "samples");
    assert!(number(&kept, "samples") == commands && fixture.has("out/thinned.csv") && commands > 20_000.0);
    assert!((share - (1.0 - answered / commands)).abs() < 0.001, "{share}");
}

#[test]
fn the_open_tasks_of_a_protocol_keep_their_name() {
    let fixture = Fixture::new("open-tasks");
    let workload = "workload = { kind = 'constant', every = '1s' }";
    fixture.write(
        "a.toml",
        format!("protocol = 'scheduler'\nrun = {{ duration = '3s', seeds = 1 }}\n{workload}"),
    );
    fixture.run("a.toml", "out", &[]);
    let columns = fixture.read("out/columns.csv").replace('"', "");
    assert!(columns.contains("\nopen,metric,,tasks") && columns.contains("\nopen_commands,metric,,commands"));
}

#[test]
fn the_time_before_the_first_leader_is_unavailable() {
    let fixture = Fixture::new("leaderless");
    fixture.write(
        "a.toml",
        "protocol = 'raft'\nrun = { duration = '5s', seeds = 1 }\ncluster.nodes = 3\n\
         fault = [{ kind = 'partition', sides = ['0', '1'], at = '0s' }]\n\
         sweep = [{ key = 'protocol', values = ['raft', 'bully', 'ring'] }]",
    );
    fixture.run("a.toml", "never", &[]);
    for run in fixture.table("never/runs.csv") {
        assert_eq!(number(&run, "unavailable_total_ms"), 5000.0, "{run:?}");
    }
    assert_eq!(summary(&fixture, "never", "unavailable_ms").get("censored"), "1");
    fixture.run("a.toml", "log", &["--set", "protocol=kv"]);
    assert_eq!(summary(&fixture, "log", "unavailable_ms").get("censored"), "1");
    fixture.run("a.toml", "late", &["--set", "fault.0.lasts=3s", "--set", "protocol=raft"]);
    let run = &fixture.table("late/runs.csv")[0];
    assert!(number(run, "first_leader_ms") > 3000.0);
    assert_eq!(run.get("unavailable_total_ms"), run.get("first_leader_ms"));
    assert_eq!(run.get("failover_ms.n"), "0");
}

#[test]
fn a_handover_is_no_failover() {
    let fixture = Fixture::new("handover");
    fixture.write(
        "a.toml",
        "protocol = 'bully'\nrun = { duration = '10s', seeds = 1 }\n\
         network.latency = { distribution = 'uniform', from = '1ms', to = '5ms' }\n\
         fault = [{ kind = 'crash', target = 'leader', at = '2s', lasts = '3s' }]",
    );
    fixture.run("a.toml", "out", &[]);
    let run = &fixture.table("out/runs.csv")[0];
    assert_eq!((run.get("failover_ms.n"), run.get("failover_ms.max")), ("1", run.get("unavailable_ms.max")));
    assert!(number(run, "unavailable_ms.n") >= 2.0);
}

#[test]
fn a_crash_that_nobody_detects_is_censored() {
    let fixture = Fixture::new("undetected");
    fixture.write(
        "a.toml",
        "protocol = 'swim'\nrun = { duration = '2s', seeds = 1 }\n\
         fault = [{ kind = 'crash', target = '0', at = ['1s', '1995ms'], lasts = '10ms' }]",
    );
    fixture.run("a.toml", "out", &[]);
    assert_eq!(summary(&fixture, "out", "detection_ms").get("censored"), "2");
}

/// The second check breaks at one of two points.
const FLAWED: &str = r#"
protocol = "raft"
run = { duration = "2s", seeds = 3 }
sweep = [{ key = "cluster.nodes", name = "nodes", values = [1, 3] }]
check = [{ check = "one-leader-per-term" }, { name = "silent", metric = "heartbeats == 0", expect = "violated" }]
"#;

#[test]
fn a_check_that_broke_as_expected_has_not_held() {
    let fixture = Fixture::new("broken");
    fixture.write("a.toml", FLAWED);
    let told = fixture.run("a.toml", "out", &[]);
    let flaw = &fixture.table("out/checks.csv")[1];
    assert_eq!((flaw.get("holds"), flaw.get("violated")), ("3", "3"));
    let page = fixture.read("out/report.html");
    fixture.seedbed(["diff", "out", "out", "--out", "diff"]);
    for text in [&told.out, &page, &fixture.read("diff/diff.html")] {
        assert!(
            text.contains("4 held, 1 broken as expected") && !text.contains("every check held"),
            "{text}"
        );
    }
    let told = fixture.seedbed(["run", "a.toml", "--out", "unseen", "--set", "nodes=1"]);
    assert_eq!(
        (told.code, told.out.contains("2 held, 1 expected to break but unbroken")),
        (1, true),
        "{told:?}"
    );
    let flaw = &fixture.table("unseen/checks.csv")[1];
    assert_eq!((flaw.get("holds"), flaw.get("violated")), ("3", "0"));

    // The rows that the formats 1 and 2 have.
    for (seen, counts, said) in [
        ("broken in 4 of 6 runs", "4,0", "1 broken as expected"),
        ("broken in 0 of 6 runs", "0,6", "1 expected to break but unbroken"),
        ("broken in 4 of 6 runs, as expected; see seed 0: `seedbed replay`", "4,0", "1 broken as expected"),
        ("held in all 6 runs, but was expected to be violated", "0,6", "1 expected to break but unbroken"),
    ] {
        let row =
            format!("\"silent: broken, as expected\",\"a known flaw that must be seen: {seen}\",{counts}");
        fixture.write("out/checks.csv", format!("name,about,holds,violated\n{row}\n"));
        let told = fixture.seedbed(["report", "out"]);
        assert!(told.out.contains(&format!("\n3 held, {said}\n")), "{seen}: {}", told.out);
    }
}

/// With a loss of 1, no leader is ever elected.
const LEADERLESS: &str = r#"
protocol = "raft"
question = "How long is there no leader?"
answer = "Without messages {unavailable_ms[loss = 1.0] in s}."
run = { duration = "2s", seeds = 2 }
cluster.nodes = 3
sweep = [{ key = "network.loss", name = "loss", values = [0.0, 0.001, 0.5, 1.0] }]
table = [{ name = "longest", rows = "loss", cell = "unavailable_ms.max" }]
chart = [
    { name = "bars", kind = "bars", x = "loss", y = "unavailable_ms" },
    { name = "line", kind = "line", x = "loss", y = "unavailable_ms.p95" },
    { name = "box", kind = "box", x = "loss", y = "unavailable_ms" },
    { name = "scatter", kind = "scatter", x = "elections", y = "first_leader_ms" },
]
"#;

#[test]
fn a_point_with_only_censored_values_shows_its_lower_bound() {
    let fixture = Fixture::new("lower-bound");
    fixture.write("a.toml", LEADERLESS);
    let output = fixture.run("a.toml", "out", &[]).out;
    assert!(output.contains("≥ 2000 median, 2 of 2 censored*"), "{output}");
    let report = fixture.read("out/report.md");
    assert!(report.contains("Without messages ≥ 2"), "{report}");
    for chart in ["bars", "line", "box", "scatter"] {
        assert!(fixture.read(&format!("out/charts/{chart}.svg")).contains('≥'), "{chart}");
    }
    assert!(fixture.read("out/charts/line.svg").contains(">1</text>"), "the last tick has its label");
}

#[test]
fn a_formula_is_marked_for_the_censored_values_of_another_point() {
    let fixture = Fixture::new("other-point");
    fixture.write(
        "a.toml",
        format!(
            r#"{PAUSED}
        question = "What do long pauses cost?"
        answer = "{{latency_ms[pause = 1ms] / latency_ms[pause = 3s]}}"
        "#
        ),
    );
    let sweep = "sweep=[{ key = 'fault.0.lasts', name = 'pause', values = ['1ms', '3s'] }]";
    fixture.run("a.toml", "out", &["--set", sweep, "--set", "chart=[]", "--set", "table=[]"]);
    assert!(fixture.read("out/report.md").contains("Some values are censored"));
}
