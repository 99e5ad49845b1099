//! The scheduler on the machines of a scenario, in cases whose figures follow by hand.

use seedbed_contract::Findings;
use seedbed_runner::batch::run_all;

use crate::probes::{experiment, findings};

const BAG: &str = r#"
protocol = "tasks"
cluster.nodes = 2
run = { duration = "30d", seeds = 1, end_when = "all-done" }
policy.trust = "none"
params = { heartbeat = "1h", silence = "1d" }
workload = { kind = "constant", every = "1s", count = 1, command = { tasks = 4, work = "10s" } }
"#;
const SHARING: (&str, &str) = ("cpu.discipline", "processor-sharing");

pub(crate) fn mean(findings: &Findings, metric: &str) -> f64 {
    findings.samples[metric].iter().sum::<f64>() / findings.samples[metric].len() as f64
}

#[track_caller]
pub(crate) fn assert_near(value: f64, expected: f64, tolerance: f64) {
    assert!((value / expected - 1.0).abs() <= tolerance, "{value} is not {expected}");
}

/// The rows of `about.csv` with this key.
pub(crate) fn told(key: &str, scenario: &str, sets: &[(&str, &str)]) -> String {
    let about = run_all(&experiment(scenario, sets), &|_| ()).tables.about;
    about.into_iter().filter(|row| row.key == key).map(|row| row.value).collect()
}

#[test]
fn min_min_plans_with_the_speed_of_a_class() {
    let sets = [
        ("cluster.nodes", "3"),
        ("class", "[{ name = 'usual', count = 2 }, { name = 'fast', speed = 4.0 }]"),
        ("workload.command", "{ tasks = 20, work = '40s' }"),
        ("policy.batch", "min-min"),
    ];
    assert_near(findings(BAG, &sets).numbers["makespan_s"], 20.0 * 40.0 / (1.0 + 4.0), 1e-3);
    assert_eq!(told("warning", BAG, &sets), "");
}

#[test]
fn the_input_of_a_task_takes_the_time_of_its_link() {
    for (bandwidth, seconds) in [("10Mbit/s", 81.0), ("100Mbit/s", 9.0), ("10Gbit/s", 1.08)] {
        let sets = [("network.bandwidth", bandwidth), ("workload.command", "{ input = '100MB' }")];
        assert_near(mean(&findings(BAG, &sets), "response_s"), seconds, 3e-3);
        assert_eq!(told("warning", BAG, &sets), "");
    }
}

#[test]
fn one_core_counts_as_written() {
    for (cores, seconds) in [("1", 40.0), ("2", 20.0), ("4", 10.0)] {
        let sets = [("cpu.cores", cores), SHARING, ("params.worker", "[{ cores = 4 }]")];
        assert_near(mean(&findings(BAG, &sets), "response_s"), seconds, 1e-3);
        assert_eq!(told("warning", BAG, &sets), "");
    }
}

/// Kleinrock (1967): the mean response is the mean work over 1 - load, whatever its distribution. In order of arrival, it would be
/// 24.75 s for constant work.
#[test]
fn processor_sharing_meets_the_formula_of_m_g_1() {
    for work in ["'16500ms'", "{ distribution = 'uniform', from = '0s', to = '33s' }"] {
        let workload = format!("{{ kind = 'poisson', every = '33s', count = 5000, command.work = {work} }}");
        let findings = findings(BAG, &[SHARING, ("workload", &workload)]);
        assert_near(mean(&findings, "response_s"), 16.5 / (1.0 - 0.5), 0.1);
        assert_near(findings.numbers["utilisation"], 0.5, 0.05);
        assert_eq!(mean(&findings, "wait_s"), 0.0);
    }
}

#[test]
fn no_lease_ends_because_tasks_share_a_core() {
    let numbers =
        findings(BAG, &[SHARING, ("cluster.nodes", "3"), ("workload.command.tasks", "400")]).numbers;
    assert_eq!(numbers["jobs_per_task"], 1.0);
    assert_near(numbers["makespan_s"], 2000.0, 1e-4);
}

#[test]
fn the_report_names_the_limits_of_the_model_that_bear_on_it() {
    let data = ("workload.command.input", "10MB");
    let uplink = ("network.uplink", "10Mbit/s");
    assert_eq!(told("warning", BAG, &[data, uplink, ("cluster.nodes", "3")]), "");
    assert!(
        told("warning", BAG, &[data, uplink, ("params.worker", "[{ rate = '1Gbit/s' }]")])
            .contains("faster than their link")
    );
    assert_eq!(told("model", BAG, &[data, uplink]), "");
    assert!(told("model", BAG, &[("policy.node", "random")]).contains("Late binding"));
    assert_eq!(told("model", BAG, &[uplink, ("policy.node", "random"), ("params.binding", "push")]), "");
}

#[test]
fn the_first_worker_to_register_does_not_take_all_shared_tasks() {
    let sets = [
        SHARING,
        ("cluster.nodes", "5"),
        ("network.latency", "5ms"),
        ("workload.every", "1ms"),
        ("workload.to", "'0'"),
        ("workload.command.tasks", "8"),
    ];
    assert_near(findings(BAG, &sets).numbers["makespan_s"], 20.0, 2e-3);
}

#[test]
fn time_sharing_tells_a_slow_worker_from_a_shared_one() {
    let healthy =
        [SHARING, ("cluster.nodes", "3"), ("params.stragglers", "2"), ("workload.command.tasks", "8")];
    assert_near(findings(BAG, &healthy).numbers["makespan_s"], 40.0, 1e-3);
    // The lease of 60 s ends, and the other worker needs 10 s.
    let slow = [
        SHARING,
        ("cluster.nodes", "3"),
        ("params.saboteur", "[{ kind = 'slow', nodes = [1], times = 1000 }]"),
        ("workload.command.tasks", "2"),
    ];
    assert_near(findings(BAG, &slow).numbers["makespan_s"], 70.0, 1e-3);
}

#[test]
fn an_input_has_the_rate_of_the_leading_hub() {
    for (dead, alive, seconds) in [("1Gbit/s", "10Mbit/s", 81.0), ("10Mbit/s", "1Gbit/s", 1.8)] {
        let classes =
            format!("[{{ name = 'a', count = 1, uplink = '{dead}' }}, {{ name = 'b', uplink = '{alive}' }}]");
        let sets = [
            ("cluster.nodes", "4"),
            ("params.replicas", "3"),
            ("class", &classes),
            ("fault", "[{ kind = 'crash', target = 'a', at = '1s' }]"),
            ("workload.start", "10s"),
            ("workload.to", "'1'"),
            ("workload.command", "{ input = '100MB' }"),
        ];
        assert_near(mean(&findings(BAG, &sets), "response_s"), seconds, 1e-2);
    }
}

#[test]
fn the_worker_inside_a_hub_needs_no_link() {
    let sets = [
        ("cluster.nodes", "1"),
        ("params.hubs_compute", "true"),
        ("network.bandwidth", "10Mbit/s"),
        ("workload.command", "{ input = '100MB' }"),
    ];
    assert_near(mean(&findings(BAG, &sets), "response_s"), 1.8, 1e-2);
}

#[test]
fn a_parallel_job_waits_for_its_slowest_worker() {
    let file = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("parallel-job.csv");
    std::fs::write(&file, "submit,duration,cores\n0,10,2\n").unwrap();
    let workload = format!("{{ kind = 'trace', start = '2s', file = {file:?}, command.jobs = {file:?} }}");
    for workers in ["[{ speed = 1.0 }, { speed = 4.0 }]", "[{ speed = 4.0 }, { speed = 1.0 }]"] {
        let sets = [("cluster.nodes", "3"), ("params.worker", workers), ("workload", &workload)];
        assert_near(findings(BAG, &sets).numbers["makespan_s"], 10.0, 1e-3);
    }
}

#[test]
fn without_contention_the_data_of_one_copy_share_its_rate() {
    // The last task gets 1 s of data from each of three other workers.
    let command = "{ work = '1s', workflow = { shape = 'fork-join', width = 4, data = '1MB' } }";
    let sets = [
        ("cluster.nodes", "5"),
        ("params.worker", "[{ rate = '8Mbit/s' }]"),
        ("workload.start", "1s"),
        ("workload.command", command),
    ];
    assert_near(findings(BAG, &sets).numbers["makespan_s"], 1.0 + (1.0 + 1.0) + (3.0 + 1.0), 2e-3);
}

#[test]
fn late_binding_warns_if_round_trips_cost_a_tenth_of_the_capacity() {
    let warning = |work, more: &[(&str, &str)]| {
        told(
            "warning",
            BAG,
            &[&[("workload.command.tasks", "200"), ("workload.command.work", work)], more].concat(),
        )
    };
    // A round trip takes 2 ms.
    assert!(warning("17ms", &[("disk.sync", "0s")]).contains("round trips to the hub"));
    assert_eq!(warning("19ms", &[("disk.sync", "0s")]), "");
    assert!(warning("19ms", &[]).contains("round trips to the hub"));
    assert_eq!(warning("1ms", &[("params.binding", "push")]), "");
}

#[test]
fn a_task_runs_beside_its_input_as_often_as_chance_or_its_policy_says() {
    let local_share = |policy| {
        let workload = "{ kind = 'constant', every = '5s', start = '1s', count = 600, command = { input = '100MB', holders = 3 } }";
        findings(BAG, &[("cluster.nodes", "11"), ("policy.node", policy), ("workload", workload)]).numbers["local_share"]
    };
    assert_near(local_share("random"), 3.0 / 10.0, 0.15);
    assert_eq!(local_share("locality"), 1.0);
}

#[test]
fn tasks_whose_holder_is_away_leave_the_workers_to_others() {
    let run = |outage: &str| {
        let sets = [
            ("cluster.nodes", "4"),
            ("params", "{ heartbeat = '1s', silence = '5s', patience = '1h' }"),
            ("fault", &*format!("[{{ kind = 'crash', target = '1', at = '1s'{outage} }}]")),
            ("workload.start", "10s"),
            ("workload.command", "{ tasks = 30, work = '10s', input = '1MB', holders = 1 }"),
        ];
        findings(BAG, &sets)
    };
    let (returned, gone) = (run(", lasts = '1000s'"), run(""));
    let early = returned.samples["response_s"].iter().filter(|response| **response < 160.0).count() as f64;
    assert_eq!((returned.numbers["validated"], gone.numbers["validated"]), (30.0, early));
    assert!((10.0..30.0).contains(&early) && gone.numbers["failed_tasks"] == 30.0 - early, "{early}");
    assert_near(gone.numbers["makespan_s"], 3_600.0, 1e-3);
}

#[test]
fn an_unfinished_transfer_counts_with_the_bytes_that_it_has_sent() {
    // The task arrives at 2 s, one interval after the start.
    let sets = [
        ("run", "{ duration = '12s', seeds = 1 }"),
        ("network.uplink", "8Mbit/s"),
        ("workload.start", "1s"),
        ("workload.command.input", "1GB"),
    ];
    assert_near(findings(BAG, &sets).numbers["traffic_bytes_data"], 10e6, 1e-3);
}

#[test]
fn a_thousand_transfers_share_one_link() {
    let sets = [
        ("cpu.cores", "1000"),
        ("network.bandwidth", "8Mbit/s"),
        ("workload.start", "1s"),
        ("workload.command", "{ tasks = 1000, work = '1s', input = '1MB' }"),
    ];
    let findings = findings(BAG, &sets);
    assert_near(mean(&findings, "response_s"), 1001.0, 0.01);
    assert_near(findings.numbers["makespan_s"], 1001.0, 0.01);
}

#[test]
fn the_data_of_a_lost_worker_are_computed_again() {
    // The workflow arrives at 2 s, and its first task ends at 12 s. Its worker stops for good while it sends the data.
    let command = "{ work = '10s', workflow = { shape = 'chain', length = 2, data = '1GB' } }";
    let sets = [
        ("cluster.nodes", "3"),
        ("policy.node", "round-robin"),
        ("params", "{ heartbeat = '100ms', silence = '5s' }"),
        ("fault", "[{ kind = 'crash', target = '1', at = '13s' }]"),
        ("workload.start", "1s"),
        ("workload.command", command),
    ];
    let numbers = findings(BAG, &sets).numbers;
    assert_eq!(numbers["recomputed_tasks"], 1.0);
    // Until the crash, the silence, and both tasks.
    assert_near(numbers["makespan_s"], 11.0 + 5.0 + 10.0 + 10.0, 0.01);
}

#[test]
fn an_offloaded_task_that_the_hub_computes_itself_leaves_the_times_empty() {
    let offloaded = [
        ("cluster.nodes", "4"),
        ("workload.command", "{ tasks = 40, work = '1s', input = '1MB', offload = true }"),
        ("workload.to", "'1'"),
    ];
    assert_eq!(findings(BAG, &offloaded).samples["response_s"].len(), 40);
    let checked = findings(BAG, &[&offloaded[..], &[("policy.trust", "credibility")]].concat());
    assert!(checked.remarks.warnings.iter().any(|it| it.contains("spot-checks")), "{:?}", checked.remarks);
    assert!(!checked.samples.contains_key("response_s") && !checked.numbers.contains_key("makespan_s"));
    assert_eq!(checked.numbers["validated"], 40.0);
}

/// The hub stores each assignment before it sends it, and the only worker waits for that.
#[test]
fn the_default_disk_adds_a_millisecond_to_each_task_of_a_single_worker() {
    for tasks in [1, 4, 9] {
        let count = tasks.to_string();
        let bag = [("workload.start", "5s"), ("workload.command.tasks", count.as_str())];
        let makespan = |disk: &[(&str, &str)]| findings(BAG, &[&bag, disk].concat()).numbers["makespan_s"];
        assert_near(makespan(&[]) - makespan(&[("disk.sync", "0s")]), 0.001 * f64::from(tasks), 1e-6);
    }
}
