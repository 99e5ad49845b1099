//! Each metric leaves out the warm-up or says otherwise, and the figures of one run agree with each other.

use seedbed_contract::{Findings, MetricKind};
use seedbed_runner::batch::run_all;

use crate::probes::{experiment, findings};

/// How a description says that its metric has the warm-up in it, or measures nothing.
const EXCUSES: [&str; 8] = [
    "a warm-up",
    "at the end",
    "start of the run",
    "since its start",
    "from healing",
    "predicts",
    "published run",
    "in figure",
];

/// The keys with which each number of a protocol gets a value.
fn busy(protocol: &str) -> &'static str {
    match protocol {
        "scheduler" => {
            "policy.trust = 'none'\nparams.binding = 'push'\nworkload.command = { work = '500ms', deadline = '1ms' }\n\
             class = [{ name = 'paid', busy_watts = 9, price = 900 }]"
        }
        "documents" => {
            "workload.command.documents = 2\nparams.push = 0\nnetwork.link = [{ from = 'all', to = '0', loss = 1.0 }]"
        }
        "files" => "params.copies = 1\nworkload.command = { files = 9, sizes = ['9kB'] }",
        "chunks" => "workload.command = { files = 2, sizes = ['9kB'] }",
        _ => "",
    }
}

fn sum(findings: &Findings, metric: &str) -> f64 {
    findings.samples.get(metric).into_iter().flatten().chain(findings.numbers.get(metric)).sum()
}

/// The warm-up ends a nanosecond before the run, so whatever remains of a metric comes from it.
#[test]
fn each_metric_leaves_out_the_warm_up_or_says_otherwise() {
    let mut faults = Vec::new();
    for (protocol, entry) in seedbed_full::protocols::built_in().entries() {
        let scenario = format!(
            "protocol = '{protocol}'\nnetwork.traffic = true\n\
             fault = [{{ kind = 'crash', target = '3..4', at = '4s', lasts = '1s' }}]\n\
             workload.kind = 'constant'\nworkload.every = '100ms'\nworkload.start = '2s'\nworkload.count = 40\n{}",
            busy(protocol)
        );
        let seconds = if protocol == "districloud" { 300 } else { 10 };
        let [warmup, duration] = [777, 778].map(|nanos| format!("{seconds}000000{nanos}ns"));
        let whole = findings(&scenario, &[("run.duration", &duration)]);
        let rest = findings(&scenario, &[("run.duration", &duration), ("run.warmup", &warmup)]);
        let declared = entry.metrics();
        let is_excused = |name: &str| {
            // The runner declares this one.
            name == "judged_operations"
                || declared.iter().any(|metric| {
                    metric.name == name && EXCUSES.iter().any(|words| metric.about.contains(words))
                })
        };
        for name in rest.numbers.keys().chain(rest.samples.keys()) {
            // That is the share of the last nanosecond.
            let remainder = if *name == "leader_availability" { 1.0 } else { 0.0 };
            if !is_excused(name) && (sum(&rest, name) - remainder).abs() > 1e-5 {
                faults.push(format!("`{name}` of {protocol} includes the warm-up"));
            }
        }
        // The runner takes the warm-up out of totals and ratios. Any other number must show that it can be more than 0.
        for metric in declared.iter().filter(|metric| metric.yields == MetricKind::Number && !metric.is_total)
        {
            if !is_excused(metric.name)
                && !whole.ratios.contains_key(metric.name)
                && sum(&whole, metric.name) == 0.0
            {
                faults.push(format!("`{}` of {protocol} is 0 anyway: extend `busy`", metric.name));
            }
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

/// Ten tasks of 4 s, at 10 s, 20 s, ... 100 s.
const TASKS: &str = r#"protocol = "tasks"
run = { duration = "2min", seeds = 1 }
policy.trust = "none"
workload = { kind = "constant", every = "10s", count = 10, command.work = "4s" }"#;

#[test]
fn rates_of_tasks_begin_with_the_end_of_the_warm_up() {
    // The warm-up ends before all tasks, within one, and between two.
    for (warmup, tasks, seconds) in [("5s", 10.0, 94.0), ("52s", 6.0, 52.0), ("58s", 5.0, 46.0)] {
        let numbers = findings(TASKS, &[("run.warmup", warmup)]).numbers;
        assert!((numbers["throughput"] - tasks / seconds).abs() < 1e-4, "{warmup}: {numbers:?}");
        assert_eq!(
            ["validated", "jobs_per_task", "jobs_with_checks_per_task"].map(|name| numbers[name]),
            [tasks, 1.0, 1.0]
        );
    }
}

#[test]
fn tasks_that_span_either_end_of_the_measured_time_have_one_copy_each() {
    let scenario = r#"protocol = "tasks"
cluster.nodes = 11
run = { duration = "605s", warmup = "305s" }
policy.trust = "none"
workload = { kind = "constant", every = "10s", command.work = "90s" }"#;
    assert_eq!(findings(scenario, &[]).numbers["jobs_per_task"], 1.0);
}

/// Found by the relations with `LAW_SEED=352121075`.
#[test]
fn a_task_whose_last_step_is_cut_off_is_not_validated() {
    let scenario = r#"protocol = "tasks"
cluster.nodes = 2
cpu.step = "10ms"
policy.trust = "none"
workload = { kind = "constant", every = "1s", count = 1, command.work = "100ms" }"#;
    let mut counts = Vec::new();
    for end_ms in (1_100..1_400).step_by(5) {
        let findings = findings(scenario, &[("run.duration", &format!("{end_ms}ms"))]);
        counts.push(findings.samples.get("response_s").map_or(0, Vec::len));
        assert_eq!(counts.last(), Some(&(findings.numbers["validated"] as usize)), "{end_ms} ms");
    }
    assert!(counts.contains(&0) && counts.contains(&1));
}

#[test]
fn a_note_names_the_figures_that_include_the_warm_up() {
    for (warmup, expected) in
        [("0s", &[][..]), ("52s", &["The whole run, with its warm-up, counts for `makespan_s`."])]
    {
        let tables = run_all(&experiment(TASKS, &[("run.warmup", warmup)]), &|_| ()).tables;
        let notes = tables.about.iter().filter(|row| row.key == "model").map(|row| row.value.as_str());
        assert_eq!(Vec::from_iter(notes), expected);
        assert_eq!(tables.warnings().count(), 0);
    }
}

#[test]
fn a_write_of_the_warm_up_that_never_arrives_is_a_warning() {
    let scenario = "protocol = 'documents'\nrun = { duration = '5s', warmup = '2s' }\n\
        workload = { kind = 'constant', every = '500ms', to = '0' }";
    for (at, expected) in [("0s", true), ("4s", false)] {
        let fault = format!("[{{ kind = 'partition', sides = ['1'], at = '{at}' }}]");
        let tables = run_all(&experiment(scenario, &[("fault", &fault)]), &|_| ()).tables;
        assert_eq!(tables.warnings().any(|it| it.contains("updates of the warm-up")), expected, "{at}");
    }
}

#[test]
fn a_task_that_a_backup_brings_back_has_one_outcome() {
    let scenario = r#"protocol = "tasks"
cluster.nodes = 2
run.duration = "2min"
params = { validation = "none", patience = "10s" }
workload = { kind = "constant", every = "1s", count = 1 }
fault = [{ kind = "join", target = "1", at = "40s" }, { kind = "restore", target = "0", at = "5s", lasts = "30s" }]"#;
    let found = findings(scenario, &[]);
    assert!(found.violated.contains_key("accepted-once"));
    assert_eq!(
        ["submitted", "failed_tasks", "validated", "open"].map(|name| found.numbers[name]),
        [1.0, 1.0, 0.0, 0.0]
    );
}

#[test]
fn the_intervals_without_a_leader_begin_with_the_run_and_add_up_to_their_total() {
    let scenario = "cluster.start = '5s'\nrun.duration = '10s'\nnetwork.latency = '20ms'\nfault = [{ kind = 'crash', target = 'leader', at = '7s' }]";
    for protocol in ["raft", "bully", "ring", "kv", "users", "files"] {
        let found = findings(&format!("protocol = '{protocol}'\n{scenario}"), &[]);
        assert!((5_000.0..7_000.0).contains(&found.samples["unavailable_ms"][0]), "{protocol}");
        assert!(
            (sum(&found, "unavailable_ms") - found.numbers["unavailable_total_ms"]).abs() < 1e-6,
            "{protocol}"
        );
    }
}

#[test]
fn rounding_keeps_a_share_between_0_and_1() {
    let leaderless =
        "protocol = 'raft'\nrun.duration = '9s'\nfault = [{ kind = 'crash', target = '0..2', at = '1s' }]";
    for step in 1..12 {
        let warmup = format!("{}ns", 2_000_000_000_u64 + step * 123_456_789);
        assert_eq!(findings(leaderless, &[("run.warmup", &warmup)]).numbers["leader_availability"], 0.0);
        let saturated = [
            ("run.warmup", warmup.as_str()),
            ("run.duration", "9s"),
            ("workload.every", "777ms"),
            ("workload.command", "{ tasks = 4, work = '1min' }"),
        ];
        assert!((0.999_999..=1.0).contains(&findings(TASKS, &saturated).numbers["utilisation"]), "{warmup}");
    }
}
