//! Where commands go, and what a report says of those that fail.

use crate::fixture::Fixture;

/// One node that answers after 2 ms. At one point it is down from 7 s to the end, and refuses 30 of the 90 commands.
const CRASHED: &str = r#"
protocol = "raft"
answer = "It takes {latency_ms[crash = 7s]}, and else {latency_ms[crash = 9990ms]}."
run = { duration = "10s", seeds = 2 }
cluster.nodes = 1
workload = { kind = "constant", every = "100ms", start = "950ms", access = "1ms", to = "0" }
fault = [{ name = "crash", kind = "crash", target = "0", at = "7s", lasts = "3s" }]
sweep = [{ key = "fault.crash.at", name = "crash", values = ["9990ms", "7s"] }]
comparison = [{ axis = "crash", metric = "latency_ms" }]
chart = [
    { name = "bars", kind = "bars", x = "crash", y = "latency_ms" },
    { name = "failures", kind = "line", x = "t_s", y = "failed", group = "crash" },
]
"#;

#[test]
fn failures_at_one_point_are_named_marked_and_drawn() {
    let fixture = Fixture::new("failed-commands");
    fixture.write("a.toml", CRASHED);
    let told = fixture.run("a.toml", "out", &[]);
    let line = "33 % of the commands failed at crash = 7s (most often: the node was down).";
    for text in [told.out.replace('\n', " "), fixture.read("out/report.html"), fixture.read("out/report.md")]
    {
        assert!(text.replace('\\', "").contains(line), "{text}");
    }
    assert!(fixture.read("out/report.html").contains("It takes 2 ms*, and else 2 ms."));
    assert_eq!(fixture.read("out/charts/bars.svg").matches("*</text>").count(), 1);
    let latex = fixture.read("out/tables.tex");
    let (results, comparison) = latex.split_once("minus each baseline").expect("both tables");
    for table in [results, comparison] {
        assert!(table.contains("0{*}") && table.contains("of the commands failed"), "{table}");
    }
    let chart = fixture.read("out/charts/requests-over-time.svg");
    assert!(["60 succeeded", "30 failed", "fault period"].iter().all(|text| chart.contains(text)), "{chart}");
    let mut steps = fixture.table("out/request_steps.csv");
    steps.retain(|step| step.get("value") != "0");
    assert_eq!((steps.len(), steps[0].get("from_s"), steps[29].get("to_s")), (30, "7", "10"));

    // A folder that gets more seeds keeps the reasons of all runs, and the requests of the first.
    fixture.run("a.toml", "grown", &["--seeds", "1..2"]);
    fixture.run("a.toml", "grown", &[]);
    for file in ["request_counts.csv", "request_marks.csv", "request_steps.csv"] {
        assert_eq!(fixture.read(&format!("grown/{file}")), fixture.read(&format!("out/{file}")));
    }
}

#[test]
fn without_a_target_commands_reach_nodes_that_serve_them() {
    let fixture = Fixture::new("default-target");
    let failed = |protocol: &str, to: &str| {
        let workload = format!("kind = 'constant', every = '200ms', start = '3s', count = 10{to}");
        fixture.write("a.toml", format!("protocol = '{protocol}'\nrun = {{ duration = '20s', seeds = 1 }}\nworkload = {{ {workload} }}"));
        let out = format!("{protocol}-{}", to.len());
        fixture.run("a.toml", &out, &["--no-report"]);
        fixture.table(&format!("{out}/runs.csv"))[0].get("failed").to_owned()
    };
    for protocol in [
        "scheduler",
        "edges",
        "chunks",
        "distri",
        "districloud",
        "functions",
        "files",
        "documents",
        "kv",
        "cache",
    ] {
        assert_eq!(failed(protocol, ""), "0", "{protocol}");
    }
    assert_ne!(failed("scheduler", ", to = 'random(1)'"), "0");
}

#[test]
fn a_large_workload_does_not_hide_a_small_one_that_fails() {
    let fixture = Fixture::new("failed-workload");
    let scenario = r#"
        protocol = "raft"
        run = { duration = "3s", seeds = 1 }
        workload = [
            { kind = "constant", every = "1ms", start = "1s" },
            { kind = "constant", every = "1ms", count = 5, loss = 1.0, timeout = "1s" },
        ]
    "#;
    let told = fixture.write("a.toml", scenario).run("a.toml", "out", &["--no-report"]);
    assert!(told.out.contains("of `workload.1` failed (most often: timed out)."), "{}", told.out);
}

#[test]
fn failures_of_the_warm_up_are_not_counted() {
    let scenario = r#"protocol = "raft"
run = { duration = "4s", warmup = "2s", seeds = 1 }
cluster.nodes = 1
workload = { kind = "constant", every = "100ms", start = "50ms", to = "0" }
fault = [{ kind = "crash", target = "0", at = "0s", lasts = "1s" }]"#;
    let fixture = Fixture::new("failed-in-warm-up");
    let told = fixture.write("a.toml", scenario).run("a.toml", "out", &["--no-report"]);
    assert!(!told.out.contains("of the commands"), "{}", told.out);
    let counts = fixture.table("out/request_counts.csv");
    assert_eq!(
        counts.iter().map(|row| (row.get("reason"), row.get("requests"))).collect::<Vec<_>>(),
        [("", "20")]
    );
}
