//! Holders find their fresh copies damaged, while their receipts wait at a paused gateway.

use crate::probes::findings;

/// Nodes 0 to 2 have the catalogue, 3 to 5 the chunks, and 6 is the gateway.
const LATE_RECEIPTS: &str = r#"
protocol = "files"
cluster.nodes = 7
network.latency = "1ms"
disk.sync = "0s"
run.duration = "12s"
params.node = [{ weight = 0 }, { weight = 0 }, { weight = 0 }, {}, {}, {}, { weight = 0 }]
params.scrub_every = "250ms"
workload = { kind = "constant", every = "1s", start = "4s", count = 1, to = "6", command = { files = 1, sizes = ["100kB"] } }
fault = [
    { name = "stall", kind = "pause", target = "6", at = "5000500us", lasts = "1500ms" },
    { name = "rot", kind = "disk-rot", target = "3..5", at = "5002ms" },
]
"#;

#[test]
fn the_gateway_sends_the_chunk_again() {
    for holders in ["'3'", "'3..4'", "'3..5'"] {
        let findings = findings(LATE_RECEIPTS, &[("fault.rot.target", holders)]);
        assert!(findings.violated.is_empty(), "{:?}", findings.violations);
        assert_eq!(findings.numbers["upload_failed"], 0.0);
        assert_eq!(findings.numbers["files_lost"], 0.0);
    }
}

#[test]
fn without_the_fence_the_acknowledgement_is_a_violation() {
    let findings = findings(LATE_RECEIPTS, &[("params.flaw", "no-fence"), ("params.scrub_every", "1ms")]);
    // With this flaw, a node that came later to its scrub would have deleted its copy as an orphan.
    assert_eq!(findings.numbers["damaged"], 3.0);
    assert!(findings.violated.contains_key("acknowledged-is-stored"));
}

#[test]
fn a_loss_between_the_commit_and_the_reply_is_no_violation() {
    let findings = findings(LATE_RECEIPTS, &[("fault.stall.at", "5002500us")]);
    assert_eq!(findings.numbers["files_lost"], 1.0);
    assert!(findings.violated.is_empty(), "{:?}", findings.violations);
}
