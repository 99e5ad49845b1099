//! Built-in probes censor what has not ended, and say what they could not judge.

use std::path::Path;

use seedbed_contract::Findings;
use seedbed_runner::batch::supervise::{Replay, replay};
use seedbed_runner::common::remarks::unjudged;
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_runner::experiment::source::Source;
use seedbed_runner::experiment::{Experiment, Request};
use seedbed_runner::format::Document;
use seedbed_runner::registry::Registry;

pub(crate) fn experiment(text: &str, sets: &[(&str, &str)]) -> Experiment {
    experiment_with(&seedbed_full::protocols::built_in(), text, sets)
}

pub(crate) fn experiment_with(registry: &Registry, text: &str, sets: &[(&str, &str)]) -> Experiment {
    let source = Source::of(Document::parse("scenario", text).expect("TOML"), Path::new("scenario"));
    let sets = sets.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect();
    let experiment = Experiment::read(&source, registry, Request { sets, ..Request::default() });
    experiment.unwrap_or_else(|report| panic!("{report}"))
}

/// The run of a scenario with the seed 0.
pub(crate) fn outcome(text: &str, sets: &[(&str, &str)]) -> RunOutcome {
    let experiment = experiment(text, sets);
    let (outcome, _) = replay(&experiment.points[0], 0, Replay::default());
    assert!(outcome.failure.is_none(), "{:?}", outcome.failure);
    outcome
}

pub(crate) fn findings(text: &str, sets: &[(&str, &str)]) -> Findings {
    outcome(text, sets).findings
}

fn not_judged(outcome: &RunOutcome) -> Vec<String> {
    unjudged::of(&outcome.findings).into_keys().collect()
}

/// The number of values of a metric, finished or censored.
fn count(findings: &Findings, metric: &str) -> f64 {
    [&findings.samples, &findings.unfinished].iter().filter_map(|all| all.get(metric)).flatten().count()
        as f64
}

const OVERLOAD: &str = r#"
protocol = "scheduler"
run.duration = "5min"
cluster.nodes = 2
params.validation = "none"
workload = { kind = "constant", every = "10s", count = 20, to = "hub", command = { deadline = "1min", work = "40s" } }
"#;

#[test]
fn each_task_has_a_slowdown() {
    let findings = findings(OVERLOAD, &[]);
    assert_eq!(count(&findings, "slowdown"), 20.0);
    assert_eq!(findings.unfinished["slowdown"].len() as f64, findings.numbers["open"]);
    assert_eq!(findings.unfinished["makespan_s"], [findings.numbers["makespan_s"]]);
}

#[test]
fn fairness_is_censored_with_the_slowdowns() {
    let findings = findings(OVERLOAD, &[("workload.command.users", "2")]);
    assert_eq!(findings.unfinished["jain"], [0.5]);
    assert_eq!(findings.numbers.get("jain"), None);
}

#[test]
fn an_overdue_task_is_late_before_it_ends() {
    let whole = findings(OVERLOAD, &[("run.duration", "20min")]);
    assert!(!whole.unfinished.contains_key("late"));
    assert_eq!(findings(OVERLOAD, &[]).unfinished["late"], [whole.numbers["late"]]);
}

#[test]
fn without_a_hub_tasks_are_censored_and_its_state_is_not_judged() {
    let outcome = outcome(OVERLOAD, &[("fault", "[{ kind = 'crash', target = '0', at = '4min' }]")]);
    assert_eq!(count(&outcome.findings, "response_s"), 20.0);
    // No task has a dependency or a program, and the log has only one member.
    let without_case = [
        "dependencies-are-respected",
        "leader-completeness",
        "log-matching",
        "one-run-at-a-time",
        "state-machine-safety",
        "successor-caught-up",
    ];
    let mut in_doubt = not_judged(&outcome);
    in_doubt.retain(|check| !without_case.contains(&check.as_str()));
    assert_eq!(in_doubt, ["no-stuck-task", "nothing-acknowledged-is-lost", "the-hub-is-sound"]);
}

#[test]
fn an_open_workflow_censors_all_its_figures() {
    let findings = findings(OVERLOAD, &[("workload.command.workflow", "{ shape = 'chain', length = 2 }")]);
    for metric in ["workflow_makespan_s", "slr", "speedup", "efficiency"] {
        assert_eq!(count(&findings, metric), 20.0, "{metric}");
    }
    assert!(!findings.samples.contains_key("speedup"));
}

const REPAIR: &str = r#"
protocol = "files"
run.duration = "20s"
cluster.nodes = 4
params.repair_after = "5s"
workload = { kind = "constant", every = "200ms", start = "2s", count = 4, command.sizes = ["4MiB"] }
fault = [{ kind = "crash", target = "3", at = "5s" }]
"#;

#[test]
fn a_repair_is_censored_until_it_ends() {
    assert_eq!(findings(REPAIR, &[("params.repair_rate", "100kB/s")]).unfinished["repair_ms"], [15_000.0]);
    let fast = findings(REPAIR, &[]);
    assert_eq!(fast.samples["repair_ms"].len(), 1);
    assert!(!fast.unfinished.contains_key("repair_ms"));
}

#[test]
fn a_node_that_returns_with_its_chunks_needs_no_repair() {
    let findings = findings(REPAIR, &[("fault.0.lasts", "100ms")]);
    assert_eq!(count(&findings, "repair_ms"), 0.0);
    assert_eq!(findings.unfinished["detection_ms"], [100.0]);
}

#[test]
fn files_without_bytes_say_nothing_about_encryption() {
    assert!(not_judged(&outcome(REPAIR, &[("run.duration", "6s")])).contains(&"encrypted-at-rest".into()));
}

#[test]
fn purges_that_fail_or_wait_are_censored() {
    let scenario = r#"
        protocol = "cache"
        run.duration = "20s"
        cluster.nodes = 3
        workload = { kind = "constant", every = "1s", start = "3s", count = 15, to = "0", command.purges = 1.0 }
        fault = [{ kind = "crash", target = "1+2", at = "3s" }]
    "#;
    assert_eq!(findings(scenario, &[]).unfinished["purge_ms"].len(), 15);
}

#[test]
fn each_write_has_a_time_to_settle() {
    let scenario = r#"
        protocol = "documents"
        run.duration = "1min"
        cluster.nodes = 3
        params = { push = 0, every = "5s" }
        workload = { kind = "poisson", every = "2s", command = { puts = 1.0, updates = 0.0 } }
    "#;
    let findings = findings(scenario, &[]);
    assert_eq!(count(&findings, "settle_ms"), findings.numbers["writes"]);
}

/// Node 0 writes a document at 3 s and deletes it at 5 s, while it is cut off.
const LONE_WRITER: &str = r#"
protocol = "documents"
run = { duration = "10s", heal = "20s" }
cluster.nodes = 3
network.latency = "3ms"
workload = { kind = "closed", clients = 1, start = "1s", think = "2s", to = "0", command.script = ["put", "delete"] }
fault = [
    { kind = "partition", sides = ["0"], at = "1s", lasts = "8s" },
    { kind = "old-copy", target = "0", at = "4s", lasts = "4s" },
]
"#;

#[test]
fn a_deletion_may_be_lost_with_its_only_disk() {
    let outcome = outcome(LONE_WRITER, &[]);
    assert_eq!(outcome.findings.numbers["documents"], 1.0);
    assert_eq!(outcome.findings.violations, []);
}

#[test]
fn a_write_that_only_an_absent_replica_may_hold_is_not_judged() {
    let crash = ("fault.1", "{ kind = 'crash', target = '0', at = '4s' }");
    let alone = outcome(LONE_WRITER, &[crash, ("run.heal", "0s")]);
    // No client reads or updates, and no other replica has got the deletion.
    assert_eq!(
        not_judged(&alone),
        ["monotone-reads", "no-resurrection", "nothing-acknowledged-is-lost", "writes-exceed-reads"]
    );
    assert_eq!(alone.findings.numbers.get("lost"), None);
    let copied = outcome(LONE_WRITER, &[crash, ("run.heal", "0s"), ("fault.0.lasts", "1s")]);
    assert_eq!(copied.findings.numbers["lost"], 0.0);
}

#[test]
fn a_run_in_which_nothing_happens_proves_nothing() {
    let scenario = r#"
        protocol = "raft"
        run.duration = "1s"
        cluster.nodes = 3
        network.loss = 1.0
    "#;
    for (protocol, check) in [
        ("raft", "one-leader-per-term"),
        ("kv", "nothing-lost"),
        ("files", "no-file-lost"),
        ("documents", "nothing-acknowledged-is-lost"),
        ("scheduler", "accepted-once"),
        ("cache", "purged-is-gone"),
        ("services", "at-most-once"),
        ("chunks", "downloads-are-right"),
        ("districloud", "only-right-answers"),
    ] {
        let checks = not_judged(&outcome(scenario, &[("protocol", protocol)]));
        assert!(checks.contains(&check.into()), "{protocol}: {checks:?}");
    }
}

#[test]
fn nothing_holds_after_the_loss_of_all_disks() {
    let scenario = r#"
        protocol = "kv"
        run.duration = "7s"
        cluster.nodes = 3
        workload = { kind = "constant", every = "100ms", start = "2s", stop = "3s" }
        fault = [{ kind = "crash", target = "all", disk = "everything", at = "4s", lasts = "100ms" }]
    "#;
    for (protocol, check) in
        [("kv", "nothing-lost"), ("files", "no-file-lost"), ("documents", "nothing-acknowledged-is-lost")]
    {
        let reasons = unjudged::of(&outcome(scenario, &[("protocol", protocol)]).findings);
        assert!(
            reasons.get(check).is_some_and(|reason| !reason.ends_with("acknowledged")),
            "{protocol}: {reasons:?}"
        );
    }
}

#[test]
fn repair_is_not_judged_if_too_few_nodes_can_take_chunks() {
    let text = r#"protocol = "files"
cluster.nodes = 4
params = { timeout = "500ms", repair_after = "1s" }
run = { duration = "2s", heal = "20s", leave_down = "1" }
command = [
    { at = "1s", to = 0, what = '{"Upload":["b/f",1,65536]}' },
    { at = "1500ms", to = 0, what = '{"Log":{"Change":{"entry":{"Assign":[3,{"capacity":null,"weight":0,"zone":"z"}]},"key":null}}}' },
]
check = [{ eventually = "repaired" }]"#;
    let is_judged = |nodes| {
        let findings = findings(text, &[("cluster.nodes", nodes)]);
        assert!(findings.violations.is_empty(), "{:?}", findings.violations);
        !unjudged::of(&findings).contains_key("repaired")
    };
    assert_eq!(["4", "5"].map(is_judged), [false, true]);
}

#[test]
fn acknowledged_tasks_outlive_two_empty_hubs() {
    let text = r#"protocol = "scheduler"
params.replicas = 3
network.latency = "1ms"
run.duration = "3s"
workload = { kind = "constant", every = "1s", start = "10ms", count = 1, to = "1" }
fault = [
    { kind = "partition", sides = ["0"], at = "0s", lasts = "1700ms" },
    { kind = "crash", target = "1", disk = "everything", at = "1500ms", lasts = "10ms" },
    { kind = "partition", sides = ["2"], at = "1500ms" },
]"#;
    let is_judged = |disk| {
        let findings = findings(text, &[("fault.1.disk", disk)]);
        assert!(findings.violations.is_empty(), "{:?}", findings.violations);
        !unjudged::of(&findings).contains_key("nothing-acknowledged-is-lost")
    };
    assert_eq!(["everything", "unsynced"].map(is_judged), [true, true]);
}

#[test]
fn an_offloaded_task_ends_although_the_receipt_of_its_output_is_lost() {
    let text = r#"protocol = "scheduler"
cluster.nodes = 2
policy.trust = "none"
run.duration = "1min"
network = { latency = "5ms", bandwidth = "100Mbit/s" }
workload = { kind = "constant", every = "1s", count = 1, to = "0", command = { offload = true, input = "100kB", output = "100kB" } }
message = [{ from = 0, to = 1, kind = "Returned", nth = 1, fate = "lose" }]"#;
    let findings = findings(text, &[]);
    assert_eq!(["dropped", "validated"].map(|name| findings.numbers[name]), [1.0, 1.0]);
}

/// The capacity holds all images, so the misses depend on the requests alone.
#[test]
fn belady_gets_the_requests_of_the_other_policies_also_after_a_later_draw() {
    let text = "protocol = 'edges'\ncluster.nodes = 3\nrun.duration = '5s'\nparams.capacity = 100000\n\
                workload = { kind = 'constant', every = '10ms', start = '1s', command = { keys = 500, requests = 400 } }\n";
    let fetches = |draw: &str, policy| {
        findings(&format!("{text}{draw}"), &[("params.policy", policy)]).numbers["origin_fetches"]
    };
    let later = "draw = [{ at = '2s', seed = 8 }]";
    assert_ne!(fetches("", "lru"), fetches(later, "lru"));
    assert_eq!(fetches("", "belady"), fetches("", "lru"));
    assert_eq!(fetches(later, "belady"), fetches(later, "lru"));
}
