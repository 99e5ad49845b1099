//! Downloads, zones and losses of `files`, in cases whose figures follow by hand.

use seedbed_runner::batch::run_all;
use seedbed_runner::common::remarks::unjudged;

use crate::machines::{assert_near, mean, told};
use crate::probes::{experiment, findings};

const FIFTY_FILES: &str = r#"
protocol = "files"
cluster.nodes = 6
run = { duration = "6s", seeds = 1 }
workload = { kind = "constant", every = "20ms", start = "2s", count = 50, command = { files = 50, sizes = ["1MiB"] } }
"#;

/// Node 0 has the catalogue, and no chunks.
const FAR_GATEWAY: &str = r#"
protocol = "files"
cluster.nodes = 4
run = { duration = "8s", seeds = 1 }
network.latency = "20ms"
params = { voters = 1, node = [{ weight = 0 }] }
workload = { kind = "constant", every = "1s", start = "2s", count = 1, to = "0", command = { files = 1, sizes = ["8MiB"], stored = true } }
"#;

#[test]
fn the_loss_of_a_zone_loses_no_file() {
    let sets = [
        (
            "class",
            "[{ name = 'a', count = 3, params.node = [{ zone = 'a' }] }, { name = 'b', params.node = [{ zone = 'b' }] }]",
        ),
        ("params.copies", "2"),
        ("fault", "[{ kind = 'crash', disk = 'everything', at = '5s', target = 'b' }]"),
    ];
    assert_eq!(findings(FIFTY_FILES, &sets).numbers["files_lost"], 0.0);
    assert_eq!(told("warning", FIFTY_FILES, &sets), "");
    assert!(
        told("warning", FIFTY_FILES, &[("params.node", "[{ zone = 'a' }, { zone = 'b' }]")])
            .contains("does not repeat")
    );
}

#[test]
fn a_download_reads_ahead() {
    // The first window has 6 MiB, so 8 MiB take two round trips.
    for size in ["64KiB", "1MiB"] {
        let findings =
            findings(FAR_GATEWAY, &[("policy.chunker", "fixed"), ("policy.params.chunker.size", size)]);
        assert_near(mean(&findings, "download_latency_ms"), 80.0, 1e-3);
        assert_eq!(findings.violations, []);
    }
}

#[test]
fn stored_files_cost_no_request_and_no_bandwidth() {
    let sets = [("network.downlink", "20Mbit/s"), ("workload.command.files", "30")];
    let findings = findings(FAR_GATEWAY, &sets);
    let counts = ["commands", "downloads", "uploads", "copied_bytes", "logical_bytes"]
        .map(|name| findings.numbers[name]);
    assert_eq!(counts, [1.0, 1.0, 0.0, 0.0, f64::from(30 << 23)]);
    assert_near(mean(&findings, "latency_ms"), 40.0 + f64::from(8 << 23) / 20e3, 0.02);
    assert_eq!(told("warning", FAR_GATEWAY, &sets), "");
    assert!(told("model", FAR_GATEWAY, &sets).contains("between a client and its node"));
    assert!(told("warning", FAR_GATEWAY, &[("disk.capacity", "4MiB")]).contains("never all stored"));
}

#[test]
fn an_absent_file_fails_a_download_but_no_deletion() {
    for attempts in ["1", "3"] {
        // The first upload outlasts all other commands.
        let mut sets = vec![
            ("network.uplink", "10Mbit/s"),
            ("workload.command.files", "1"),
            ("workload.attempts", attempts),
            ("workload.patience", "9s"),
        ];
        let downloads = findings(FIFTY_FILES, &sets);
        assert_eq!(downloads.numbers["failed"], 49.0);
        assert_eq!(downloads.samples["latency_ms"], downloads.samples["upload_latency_ms"]);
        sets.push(("workload.command.deletes", "1.0"));
        assert_eq!(findings(FIFTY_FILES, &sets).numbers["failed"], 0.0);
    }
}

#[test]
fn files_are_lost_with_their_catalogue_although_their_chunks_are_not() {
    let only_voters = ("params.node", "[{ weight = 0 }, { weight = 0 }, { weight = 0 }]");
    for heal in ["0s", "1ms", "10s"] {
        for (target, disk, lost) in [
            ("0..2", "everything", [1.0, 0.0]),
            ("3..5", "everything", [1.0, 1.0]),
            ("0..2", "unsynced", [0.0, 0.0]),
        ] {
            let fault = format!("[{{ kind = 'crash', disk = '{disk}', at = '5s', target = '{target}' }}]");
            let findings = findings(FIFTY_FILES, &[only_voters, ("fault", &fault), ("run.heal", heal)]);
            let is_log_lost = lost[0] > lost[1];
            assert_eq!(unjudged::of(&findings).contains_key("nothing-lost"), is_log_lost, "{fault}, {heal}");
            assert_eq!(
                ["files_lost", "files_with_lost_chunks"].map(|name| findings.numbers[name]),
                lost,
                "{fault}, {heal}"
            );
            assert_eq!(
                unjudged::of(&findings).contains_key("no-file-lost"),
                lost[0] > 0.0,
                "{fault}, {heal}"
            );
        }
    }
}

#[test]
fn a_store_may_be_filled_in_the_warm_up() {
    let broken = |start| {
        run_all(&experiment(FIFTY_FILES, &[("run.warmup", "5s"), ("workload.start", start)]), &|_| ())
            .tally
            .broken_checks
    };
    assert_eq!([broken("2s"), broken("7s")], [0, 1]);
}

#[test]
fn stored_files_of_other_sizes_are_other_files() {
    let workload = |size| {
        format!(
            "{{ kind = 'constant', every = '1s', count = 1, command = {{ stored = true, files = 200, sizes = ['{size}'] }} }}"
        )
    };
    // Such small files are part of the catalogue, whose messages would fill this link.
    let both = format!("[{}, {}]", workload("1kB"), workload("4kB"));
    let findings = findings(FIFTY_FILES, &[("workload", &both), ("network.uplink", "1Mbit/s")]);
    assert_eq!(findings.numbers["logical_bytes"], 200.0 * 5_000.0);
    assert_eq!(findings.numbers["answered"], 2.0);
}
