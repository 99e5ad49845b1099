//! Messages that travel as another variant are counted by both kinds.

use seedbed_core::contract::Findings;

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
    assert_eq!(["quorum_read", "quorum_answer", "open", "step"].map(|kind| sent(&quiet, kind)), [100.0; 4]);
    let gossiping = findings(READS, &[("params.every", "1s")]);
    assert_eq!(sent(&gossiping, "quorum_read"), 100.0);
    assert!(sent(&gossiping, "open") > 110.0);
}

#[test]
fn a_scripted_loss_finds_a_message_by_either_kind() {
    for kind in ["Open", "QuorumRead"] {
        let text =
            format!(r#"{READS}message = [{{ from = 0, to = 1, kind = "{kind}", nth = 3, fate = "lose" }}]"#);
        assert_eq!(sent(&findings(&text, &[]), "quorum_answer"), 99.0, "{kind}");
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
    assert_eq!(
        sent(&findings, "store") - sent(&findings, "marker"),
        2.0,
        "the copies for the other two nodes"
    );
}
