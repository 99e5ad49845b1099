//! Messages that travel as another variant count only as their own kind.

use seedbed_contract::Findings;

use crate::probes::findings;

const READS: &str = r#"
protocol = "documents"
cluster.nodes = 3
run.duration = "10s"
network.traffic = true
params = { every = "24h", push = 0 }
workload = { kind = "constant", every = "100ms", count = 50, to = "0", command = { puts = 0.0, updates = 0.0, read_copies = 2 } }
"#;

fn sent(findings: &Findings, kind: &str) -> f64 {
    findings.numbers[format!("traffic_messages_{kind}").as_str()]
}

#[test]
fn quorum_reads_can_be_told_from_sessions() {
    let quiet = findings(READS, &[]);
    // Each read asks two members.
    assert_eq!(
        ["quorum_read", "quorum_answer", "open", "step"].map(|kind| sent(&quiet, kind)),
        [100.0, 100.0, 0.0, 0.0]
    );
    let gossiping = findings(READS, &[("params.every", "1s")]);
    assert_eq!(sent(&gossiping, "quorum_read"), 100.0);
    assert!(sent(&gossiping, "open") > 10.0);
}

#[test]
fn a_scripted_loss_finds_a_message_only_by_its_own_kind() {
    for (kind, answers) in [("Open", 100.0), ("QuorumRead", 99.0)] {
        let text =
            format!(r#"{READS}message = [{{ from = 0, to = 1, kind = "{kind}", nth = 3, fate = "lose" }}]"#);
        assert_eq!(sent(&findings(&text, &[]), "quorum_answer"), answers, "{kind}");
    }
}

#[test]
fn markers_can_be_told_from_chunks() {
    let slow = r#"
        protocol = "files"
        cluster.nodes = 3
        run.duration = "90s"
        network = { traffic = true, bandwidth = "400kbit/s" }
        workload = { kind = "constant", every = "1s", start = "5s", count = 1, timeout = "80s", command = { files = 1, sizes = ["1MB"] } }
    "#;
    let findings = findings(slow, &[]);
    assert!(sent(&findings, "marker") > 0.0);
    assert_eq!(sent(&findings, "marker_passed"), sent(&findings, "marker"));
    assert_eq!(sent(&findings, "store"), 2.0, "the copies for the other two nodes");
}

#[test]
fn the_input_of_a_task_counts_once_and_not_as_a_result() {
    let offloaded = r#"
        protocol = "tasks"
        cluster.nodes = 3
        run = { duration = "1min", end_when = "all-done" }
        policy.trust = "none"
        params.worker = [{ tags = ["device"] }, { tags = ["server"] }]
        network = { latency = "20ms", uplink = "8Mbit/s" }
        workload = { kind = "poisson", every = "1s", count = 1, to = "1", command = { offload = true, input = "9MB", tags = ["server"] } }
    "#;
    let numbers = findings(offloaded, &[]).numbers;
    assert_eq!(numbers["traffic_bytes_data"], 9e6);
    assert!(numbers["traffic_bytes_results"] < 1e3 && numbers["traffic_bytes"] < 9.01e6, "{numbers:?}");
}
