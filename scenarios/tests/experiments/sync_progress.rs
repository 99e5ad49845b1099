//! Anti-entropy makes progress while documents keep changing, and on links that keep breaking. Reads go on without it.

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

#[test]
fn each_method_makes_progress_in_contacts_that_are_shorter_than_its_reconciliation() {
    // The last contacts carry two documents.
    for (bandwidth, up, down, differ) in
        [("50kbit/s", 3_000, 3_000, "1000"), ("20kbit/s", 1_300, 4_000, "100")]
    {
        let fault = format!(
            "[{{ kind = 'cut', from = '0', to = '1', every = '{}ms', lasts = '{down}ms' }}]",
            up + down
        );
        for method in ["digest", "merkle", "riblt", "delta", "auto"] {
            let link = [("network.bandwidth", bandwidth), ("fault", &fault)];
            let data = [("params.method", method), ("params.differ", differ), ("params.preload", "1000")];
            let findings = findings(FLAPPING, &[&link[..], &data].concat());
            assert_eq!(findings.numbers["converged"], 1.0, "{method}, {bandwidth}");
        }
    }
}

/// One replica has a full disk, and clients read there.
const FULL: &str = r#"
protocol = "documents"
run = { duration = "20s", heal = "5s" }
cluster.nodes = 3
disk.sync = "5ms"
fault = [{ kind = "disk-full", target = "2", at = "5s", lasts = "10s" }]
workload = [
    { kind = "poisson", every = "50ms", to = "0", command = { field = "register", documents = 5, puts = 0.0, updates = 1.0, write_copies = 2 } },
    { kind = "poisson", every = "50ms", to = "2", command = { field = "register", documents = 5, puts = 0.0, updates = 0.0 } },
]
"#;

#[test]
fn a_replica_with_a_full_disk_serves_reads() {
    for copies in ["1", "2", "3"] {
        let findings = findings(FULL, &[("workload.1.command.read_copies", copies)]);
        let number = |metric: &str| findings.numbers.get(metric).copied().unwrap_or_default();
        assert!(findings.violations.is_empty(), "{:?}", findings.violations);
        assert_eq!((number("refused"), number("converged")), (0.0, 1.0), "{copies} copies");
        assert_eq!(number("stale_reads") > 0.0, copies == "1", "{copies} copies");
    }
}
