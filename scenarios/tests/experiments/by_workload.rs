//! The scheduler's metrics by workload and by class, against queueing theory and figures that follow by hand.

use std::path::Path;

use seedbed_reports::Direction;
use seedbed_runner::experiment::source::Source;
use seedbed_runner::experiment::{Experiment, Request};
use seedbed_runner::format::Document;

use crate::machines::{assert_near, mean};
use crate::probes::{experiment, findings};

/// One worker runs the three tasks of `bags` from 10 s to 40 s, and the one of `single`, which arrives at 15 s, until 44 s.
const TWO_JOBS: &str = r#"
protocol = "tasks"
cluster.nodes = 2
network.latency = "1us"
disk.sync = "0s"
run = { duration = "100s", seeds = 1 }
policy.trust = "none"
workload = [
    { name = "bags", kind = "constant", every = "10s", count = 1, command = { tasks = 3, work = "10s", deadline = "15s" } },
    { name = "single", kind = "constant", every = "15s", count = 1, command = { work = "4s", deadline = "30s" } },
]
"#;
const PARTS: [&str; 5] = ["submitted", "late", "wait_s", "response_s", "job_response_s"];

fn naming_all_parts() -> String {
    let charts = ["bags", "single"].map(|workload| {
        PARTS
            .map(|whole| format!("{{ name = '{workload}-{whole}', kind = 'cdf', y = '{workload}_{whole}' }}"))
    });
    format!("{TWO_JOBS}chart = [{}]", charts.concat().join(", "))
}

#[track_caller]
fn assert_seconds(values: Option<&Vec<f64>>, expected: &[f64]) {
    let rounded: Vec<f64> = values.into_iter().flatten().map(|value| (value * 1e3).round() / 1e3).collect();
    assert_eq!(rounded, expected);
}

/// Cobham (1954): without preemption, a class waits for the residual work, over (1 - the load of the classes above it) and
/// (1 - that load with its own).
#[test]
fn two_priority_classes_wait_as_in_cobhams_formula() {
    let scenario = r#"
        protocol = "tasks"
        cluster.nodes = 2
        network.latency = "1us"
        run = { duration = "4h", warmup = "2min", seeds = 1 }
        policy = { trust = "none", queue = "priority" }
        params = { aging = "100h", heartbeat = "1h", silence = "1d" }
        chart = [{ name = "classes", kind = "scatter", x = "normal_wait_s", y = "urgent_wait_s" }]
        workload = [
            { name = "urgent", kind = "poisson", every = "5s", command = { work = "1s", fixed_priority = 1 } },
            { name = "normal", kind = "poisson", every = "2500ms", command.work = "1s" },
        ]
    "#;
    let findings = findings(scenario, &[]);
    let (urgent_load, load) = (0.2, 0.6);
    let residual = load / 2.0;
    assert_near(mean(&findings, "urgent_wait_s"), residual / (1.0 - urgent_load), 0.05);
    assert_near(mean(&findings, "normal_wait_s"), residual / (1.0 - urgent_load) / (1.0 - load), 0.1);
}

#[test]
fn each_workload_has_its_own_figures() {
    let findings = findings(&naming_all_parts(), &[]);
    for (metric, expected) in [
        ("bags_wait_s", &[0.0, 10.0, 20.0][..]),
        ("bags_response_s", &[10.0, 20.0, 30.0]),
        ("bags_job_response_s", &[30.0]),
        ("single_wait_s", &[25.0]),
        ("single_response_s", &[29.0]),
        ("single_job_response_s", &[29.0]),
    ] {
        assert_seconds(findings.samples.get(metric), expected);
        assert_seconds(findings.unfinished.get(metric), &[]);
    }
    let counts = ["bags_submitted", "bags_late", "single_submitted", "single_late"];
    assert_eq!(counts.map(|name| findings.numbers[name]), [3.0, 2.0, 1.0, 0.0]);
}

#[test]
fn only_the_workload_with_open_tasks_is_censored() {
    let waiting = findings(&naming_all_parts(), &[("run.duration", "35s")]);
    assert_seconds(waiting.unfinished.get("single_wait_s"), &[20.0]);
    assert_seconds(waiting.unfinished.get("bags_wait_s"), &[]);
    assert_seconds(waiting.unfinished.get("bags_job_response_s"), &[25.0]);

    let running = findings(&naming_all_parts(), &[("run.duration", "42s")]);
    assert_seconds(running.unfinished.get("single_response_s"), &[27.0]);
    assert_eq!(running.unfinished["single_late"], [0.0]);
    assert!(running.unfinished.keys().all(|metric| !metric.starts_with("bags_")));
}

#[test]
fn the_warm_up_is_left_out() {
    let findings = findings(&naming_all_parts(), &[("run.warmup", "12s")]);
    assert_seconds(findings.samples.get("bags_wait_s"), &[10.0, 20.0]);
    assert_eq!(["bags_submitted", "single_submitted"].map(|name| findings.numbers[name]), [0.0, 1.0]);
}

#[test]
fn each_class_has_its_own_utilisation() {
    let scenario = r#"
        protocol = "tasks"
        cluster.nodes = 4
        network.latency = "1us"
        disk.sync = "0s"
        run = { duration = "100s", seeds = 1 }
        policy = { trust = "none", node = "round-robin" }
        class = [{ name = "hub", count = 1 }, { name = "slow", count = 2 }, { name = "fast-ones", speed = 4.0 }]
        workload = { kind = "constant", every = "10s", count = 1, command = { tasks = 3, work = "40s" } }
        chart = [{ name = "classes", kind = "scatter", x = "slow_utilisation", y = "fast_ones_utilisation" }]
        check = [{ metric = "slow_utilisation <= 1" }]
    "#;
    for (warm_up, slow, fast) in [("0s", 40.0 / 100.0, 10.0 / 100.0), ("15s", 35.0 / 85.0, 5.0 / 85.0)] {
        let findings = findings(scenario, &[("run.warmup", warm_up)]);
        assert_near(findings.numbers["slow_utilisation"], slow, 1e-4);
        assert_near(findings.numbers["fast_ones_utilisation"], fast, 1e-4);
        assert!(!findings.numbers.contains_key("hub_utilisation"));
    }
}

#[test]
fn a_part_wins_a_comparison_as_its_whole_does() {
    let scenario = format!(
        "{TWO_JOBS}sweep = [{{ name = 'queue', key = 'policy.queue', values = ['fifo', 'sjf'] }}]
        comparison = [{{ axis = 'queue', metric = ['single_wait_s.p95', 'bags_late', 'bags_submitted'] }}]"
    );
    let directions: Vec<_> = experiment(&scenario, &[]).comparisons().iter().map(|row| row.better).collect();
    assert_eq!(directions, [Some(Direction::Lower), Some(Direction::Lower), None]);
}

#[test]
fn an_axis_keeps_a_name_that_a_part_could_have() {
    let scenario = format!(
        "{TWO_JOBS}sweep = [{{ name = 'bags_submitted', key = 'workload.bags.count', values = [1, 2] }}]
        chart = [{{ name = 'late', kind = 'line', x = 'bags_submitted', y = 'late' }}]"
    );
    assert_eq!(experiment(&scenario, &[]).points.len(), 2);
}

#[test]
fn a_misspelt_name_is_refused_with_the_right_one() {
    for (reader, meant) in [
        ("chart = [{ name = 'waits', kind = 'cdf', y = 'singel_wait_s' }]", "single_wait_s"),
        ("check = [{ metric = 'bag_late <= 2' }]", "bags_late"),
        ("check = [{ metric = 'bags_lat <= 2' }]", "bags_late"),
    ] {
        let document = Document::parse("scenario", &format!("{TWO_JOBS}{reader}")).expect("TOML");
        let source = Source::of(document, Path::new("scenario"));
        let Err(report) = Experiment::read(&source, &seedbed_full::protocols::built_in(), Request::default())
        else {
            panic!("`{reader}` is accepted");
        };
        assert!(report.to_string().contains(&format!("did you mean `{meant}`")), "{report}");
    }
}
