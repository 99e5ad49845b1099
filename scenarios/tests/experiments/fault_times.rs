//! Scenarios whose faults overlap, touch, or begin at 0. Each expected figure follows from the times in its scenario.

use crate::probes::{findings, outcome};

#[test]
fn erasing_all_disks_under_churn_loses_all_files() {
    let scenario = r#"protocol = "files"
cluster.nodes = 7
run.duration = "11s"
params = { voters = 1, node = [{ weight = 0 }] }
workload = { kind = "constant", every = "1s", start = "2s", count = 1, to = "0", command = { files = 20, sizes = ["100kB"], stored = true } }
fault = [
  { kind = "churn", target = "1..3", start = "3s", up = "6s", down = "2s" },
  { kind = "crash", target = "1..6", disk = "everything", at = "10s" },
]"#;
    assert_eq!(findings(scenario, &[]).numbers["files_with_lost_chunks"], 1.0);
}

#[test]
fn a_majority_is_missing_for_the_union_of_its_faults() {
    const ELECTIONS: f64 = 0.02;
    for faults in [
        "{ kind = 'pause', target = '0+1', at = ['10s', '30s'], lasts = '20s' }",
        "{ kind = 'crash', target = '0+1', every = '10s', count = 4, lasts = '10s' }",
        "{ kind = 'pause', target = '0+1', at = '10s', lasts = '40s' }, { kind = 'crash', target = '0', at = '20s', lasts = '1s' }",
        "{ kind = 'crash', target = '0+1', at = '20s' }, { kind = 'crash', target = '0', at = '19s', lasts = '2s' }",
    ] {
        let scenario = format!("protocol = 'raft'\ncluster.nodes = 3\nfault = [{faults}]");
        let availability = findings(&scenario, &[]).numbers["leader_availability"];
        assert!((0.0..ELECTIONS).contains(&(20.0 / 60.0 - availability)), "{faults}: {availability}");
    }
}

#[test]
fn a_worker_that_is_stopped_from_the_start_is_as_good_as_absent() {
    let scenario = r#"protocol = "tasks"
run.duration = "3min"
policy.trust = "none"
workload = { kind = "constant", every = "1s", count = 1, command = { tasks = 12, work = "1s" } }"#;
    for fault in [
        "'crash', target = '4'",
        "'pause', target = '4'",
        "'lossy', from = '4', loss = 1.0",
        "'pause', target = 'worker'",
    ] {
        let makespan = findings(scenario, &[("fault", &format!("[{{ at = '0s', kind = {fault} }}]"))])
            .numbers["makespan_s"];
        assert!((4.0..4.1).contains(&makespan), "{fault}: {makespan}");
    }
}

#[test]
fn the_first_messages_cross_a_slow_link() {
    let scenario =
        "protocol = 'bully'\nrun.duration = '1s'\nfault = [{ kind = 'slow', by = '40ms', at = '0s' }]";
    assert_eq!(findings(scenario, &[]).numbers["first_leader_ms"], 41.0);
}

#[test]
fn selectors_find_nodes_before_the_start() {
    // In bully, the last node leads from its first step on, and the others campaign.
    for (target, count) in [("leader", 1), ("role(candidate)", 4), ("random(2)", 2), ("any", 1)] {
        let fault = format!("[{{ kind = 'crash', target = '{target}', at = '0s' }}]");
        let outcome = outcome("protocol = 'bully'\nrun.duration = '1s'", &[("fault", &fault)]);
        assert_eq!(outcome.findings.numbers["crashes"], f64::from(count), "{target}");
    }
}

#[test]
fn paused_workers_do_not_compute() {
    let scenario = r#"protocol = "tasks"
run = { duration = "2h", end_when = "all-done" }
policy.trust = "none"
fault = [{ kind = "pause", target = "1..4", every = "100s", lasts = "50s" }]
workload = { kind = "constant", every = "1s", start = "1s", count = 1, command = { tasks = 8, work = "1000s" } }"#;
    // Each worker has 2,000 s of work from 2 s on, and 39 pauses fall into it.
    let makespan = findings(scenario, &[]).numbers["makespan_s"];
    assert!((3_950.0..3_951.0).contains(&makespan), "{makespan}");
}

#[test]
fn a_node_sends_nothing_if_it_crashes_as_it_joins() {
    let scenario = "protocol = 'bully'\nrun.duration = '2s'
fault = [{ kind = 'join', target = 'all', at = '1s' }, { kind = 'crash', target = 'all', at = '1s' }]";
    assert_eq!(findings(scenario, &[]).numbers["sent"], 0.0);
}

#[test]
fn the_order_of_simultaneous_faults_in_the_file_does_not_matter() {
    let scenario = r#"protocol = "tasks"
cluster.nodes = 2
run.duration = "3min"
policy.trust = "none"
workload = { kind = "constant", every = "1s", start = "19s", count = 1, command.work = "1s" }"#;
    let during = |fault: &str| format!("{{ at = '0s', lasts = '20s', kind = {fault} }}");
    let numbers = |one: &str, other: &str| {
        let [numbers, reversed] = [[one, other], [other, one]]
            .map(|faults| findings(scenario, &[("fault", &format!("[{}]", faults.join(", ")))]).numbers);
        assert_eq!(numbers, reversed, "{one} {other}");
        numbers
    };
    for stop in ["'crash', target = '1'", "'pause', target = '1'"] {
        for links in ["'partition', sides = ['1']", "'lossy', loss = 1.0", "'slow', by = '5s'"] {
            let makespan = numbers(&during(stop), &during(links))["makespan_s"];
            assert!((1.0..1.1).contains(&makespan), "{stop} {links}: {makespan}");
        }
    }
    let join = "{ kind = 'join', target = '1', at = '10s' }";
    assert_eq!(numbers(join, "{ kind = 'lossy', from = '1', loss = 1.0, at = '10s' }")["open"], 1.0);
}

/// From `LAW_SEED=559229372`.
#[test]
fn a_node_that_joins_between_two_touching_faults_meets_only_one() {
    let numbers = |slow: &str| {
        let faults = format!(
            "[{{ kind = 'join', target = '4', at = '2500ms' }}, {{ kind = 'slow', from = '0', by = '25ms', {slow} }}]"
        );
        findings("protocol = 'ring'\ncluster.nodes = 5\nrun.duration = '5s'", &[("fault", &faults)]).numbers
    };
    assert_eq!(numbers("at = ['2s', '2500ms'], lasts = '500ms'"), numbers("at = '2s', lasts = '1s'"));
}

#[test]
fn the_news_of_a_crash_at_the_start_spreads_to_all_other_nodes() {
    let scenario = "protocol = 'swim'\nfault = [{ kind = 'crash', target = '0', at = '0s' }]";
    let samples = findings(scenario, &[]).samples;
    assert!(samples["dissemination_ms"][0] > samples["detection_ms"][0]);
}
