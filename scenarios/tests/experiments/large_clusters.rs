//! What only runs with many nodes, or with many idle steps, show.

use seedbed_contract::Findings;
use seedbed_runner::batch::run_some;
use seedbed_runner::batch::runs::{Runs, Shard};

use crate::probes::{experiment, findings, outcome};

const REPLICAS: &str = r#"
protocol = "documents"
cluster.nodes = 80
run = { duration = "6s", heal = "10s" }
network = { traffic = true, latency = { distribution = "uniform", from = "1ms", to = "5ms" } }
workload = { kind = "constant", every = "500ms", start = "2s", count = 6, to = "0", command = { puts = 1.0, updates = 0.0 } }
"#;

fn with_faults(faults: &str, sets: &[(&str, &str)]) -> Findings {
    let findings = findings(&format!("{REPLICAS}fault = [{faults}]"), sets);
    assert_eq!(findings.violations, []);
    findings
}

#[test]
fn above_64_members_a_replica_asks_32_for_their_clocks() {
    for (nodes, asked) in [(64, 63), (65, 32)] {
        let findings = with_faults("", &[("cluster.nodes", &nodes.to_string()), ("params.every", "24h")]);
        assert_eq!(findings.numbers["traffic_messages_clock"], f64::from(2 * nodes * asked));
    }
}

#[test]
fn a_replica_asks_all_if_too_few_of_its_sample_answer() {
    let cut = r#"{ kind = "cut", from = "0", to = "all", both = false, at = "0s" }"#;
    let findings = with_faults(cut, &[("params.every", "24h")]);
    // Node 0 gets no answer from its 32, and asks all 79. The others miss one answer at most.
    assert_eq!(findings.numbers["traffic_messages_clock"], f64::from(2 * 80 * 32 - 32 + 79));
    assert_eq!(findings.numbers["writes"], 6.0);
}

/// The clocks are wrong from the start, or only after the greeting. Node 0 writes.
#[test]
fn a_minority_whose_clocks_are_behind_goes_by_the_others() {
    for at in ["0s", "1s"] {
        let findings = with_faults(
            &format!(r#"{{ kind = "clock-jump", target = "1..30", by = "1h", back = true, at = "{at}" }}"#),
            &[],
        );
        assert_eq!(
            ["writes", "converged", "refused_from_peers"].map(|it| findings.numbers[it]),
            [6.0, 1.0, 0.0],
            "{at}"
        );
    }
}

#[test]
fn a_minority_whose_clocks_are_ahead_moves_nobody() {
    for at in ["0s", "1s"] {
        let ahead = |nodes| {
            with_faults(
                &format!(r#"{{ kind = "clock-jump", target = "{nodes}", by = "1h", at = "{at}" }}"#),
                &[],
            )
        };
        assert_eq!(ahead("0").numbers["refused"], 6.0, "{at}");
        let others = ahead("1..35");
        assert_eq!(
            ["writes", "converged", "refused_from_peers"].map(|it| others.numbers[it]),
            [6.0, 1.0, 0.0],
            "{at}"
        );
    }
}

#[test]
fn the_others_go_by_a_majority_whose_clocks_are_ahead() {
    let findings = with_faults(r#"{ kind = "clock-jump", target = "0..44", by = "1h", at = "0s" }"#, &[]);
    assert_eq!(["writes", "converged", "refused_from_peers"].map(|it| findings.numbers[it]), [6.0, 1.0, 0.0]);
}

/// Their second greeting reaches only a part of the others, who would go on stamping their writes an hour ahead.
#[test]
fn the_others_soon_learn_that_a_majority_has_corrected_its_clocks() {
    let faults = r#"
        { kind = "clock-jump", target = "1..79", by = "1h", at = "0s" },
        { kind = "crash", target = "1..79", at = "1s", lasts = "200ms" },
        { kind = "clock-jump", target = "1..79", by = "1h", back = true, at = "1100ms" },
    "#;
    let findings = with_faults(faults, &[]);
    assert_eq!(["writes", "converged", "refused_from_peers"].map(|it| findings.numbers[it]), [6.0, 1.0, 0.0]);
}

#[test]
fn a_restored_disk_catches_up_also_with_stamps_that_are_ahead() {
    let restore = r#"{ kind = "restore", target = "7", at = "1s", lasts = "4s" }"#;
    let corrected = r#"{ kind = "clock-jump", target = "all", by = "1h", back = true, at = "4s" }"#;
    for faults in [restore.to_owned(), format!("{restore}, {corrected}")] {
        let findings = with_faults(&faults, &[]);
        assert_eq!(
            ["writes", "converged", "lost"].map(|it| findings.numbers[it]),
            [6.0, 1.0, 0.0],
            "{faults}"
        );
    }
}

#[test]
fn nodes_beyond_the_limit_of_the_catalogue_give_a_warning() {
    for (nodes, is_beyond) in [("1024", false), ("1025", true)] {
        let text = "protocol = \"files\"\nrun.duration = \"35s\"\nparams.heartbeat = \"10s\"";
        let findings = outcome(text, &[("cluster.nodes", nodes)]).findings;
        assert_eq!(findings.remarks.warnings.iter().any(|text| text.contains("first 1024 nodes")), is_beyond);
    }
}

#[test]
fn only_a_long_idle_run_names_its_timers() {
    let note = |duration| {
        let experiment = experiment(
            "protocol = \"raft\"\ncluster.nodes = 10\nrun.seeds = 1",
            &[("run.duration", duration)],
        );
        let mut runs = Runs::default();
        runs.add(run_some(&experiment, &runs.missing(&experiment, Shard::WHOLE), &|_| (), &|_| ())).unwrap();
        runs.note_on_idle_timers()
    };
    assert_eq!(note("1min"), None);
    let line = note("1h").unwrap();
    assert!(line.contains("`Heartbeat`"), "{line}");
}
