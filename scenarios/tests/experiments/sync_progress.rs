//! Anti-entropy makes progress while documents keep changing, and on links that keep breaking.

use crate::probes::findings;

/// One document changes ten times in each round trip. Only anti-entropy replicates it.
const HOT: &str = r#"
protocol = "documents"
run = { duration = "20s", heal = "5s" }
cluster.nodes = 2
network.latency = "50ms"
params.push = 0
workload = { kind = "poisson", every = "10ms", to = "0", command = { field = "register", documents = 1, puts = 0.0, updates = 1.0 } }
"#;

#[test]
fn each_method_transfers_a_document_that_keeps_changing() {
    for method in ["full-merge", "digest", "merkle", "range", "riblt", "delta", "auto"] {
        let findings = findings(HOT, &[("params.method", method)]);
        let longest = findings.samples["spread_ms"].iter().copied().fold(0.0, f64::max);
        // A round begins within 1.5 s, and a session takes a few round trips.
        assert!((50.0..2_500.0).contains(&longest), "{method}: {longest} ms");
    }
}

/// Each replica lacks 1.5 MB, and the link is up half of the time.
const FLAPPING: &str = r#"
protocol = "documents"
run = { duration = "30min", end_when = "converged" }
cluster.nodes = 2
network = { latency = "100ms", traffic = true }
params = { differ = 3000, preload_bytes = 1000 }
"#;

#[test]
fn sync_makes_progress_in_contacts_that_cannot_carry_a_full_batch() {
    for (bandwidth, up) in [("256kbit/s", 10), ("256kbit/s", 5), ("50kbit/s", 15)] {
        let fault =
            format!("[{{ kind = 'cut', from = '0', to = '1', every = '{}s', lasts = '{up}s' }}]", 2 * up);
        let findings = findings(FLAPPING, &[("network.bandwidth", bandwidth), ("fault", &fault)]);
        assert_eq!(findings.numbers["converged"], 1.0, "{bandwidth}, {up} s");
        // That is three times the documents.
        let bytes = findings.numbers["traffic_bytes"];
        assert!(bytes < 9e6, "{bandwidth}, {up} s: {bytes} bytes");
    }
}
