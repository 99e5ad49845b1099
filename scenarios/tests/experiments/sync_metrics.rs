//! The metrics of `documents`, against values that follow from probability theory.

use std::path::Path;

use seedbed_contract::Findings;
use seedbed_runner::execution::prepared_run::Options;
use seedbed_runner::experiment::{Experiment, Request, Seeds};

const SEEDS: u64 = 16;
/// The 99.5 % quantile of Student's t with 15 degrees of freedom.
const T_99: f64 = 2.947;

/// The findings of each seed of a scenario.
pub(crate) fn runs(name: &str, scenario: &str) -> Vec<Findings> {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("sync_metrics");
    std::fs::create_dir_all(&folder).expect("a folder of the test");
    let path = folder.join(format!("{name}.toml"));
    std::fs::write(&path, format!("protocol = \"documents\"\n{scenario}")).expect("a file of the test");
    let request = Request { seeds: Some(Seeds(0..SEEDS)), ..Request::default() };
    let experiment = Experiment::load(&path, &seedbed_full::protocols::built_in(), request)
        .unwrap_or_else(|report| panic!("{report}"));
    let run = |seed| {
        let outcome = experiment.points[0].ready.run(seed, Options::default());
        assert_eq!(outcome.failure, None);
        outcome.findings
    };
    (0..SEEDS).map(run).collect()
}

fn mean(values: &[f64]) -> f64 {
    values.iter().sum::<f64>() / values.len() as f64
}

/// The expected value must lie within the 99 % interval of the runs, whose half-width must be at most a tenth of it.
#[track_caller]
pub(crate) fn assert_near(runs: &[Findings], metric: &str, expected: f64) {
    let of_run =
        |run: &Findings| run.numbers.get(metric).copied().unwrap_or_else(|| mean(&run.samples[metric]));
    let values: Vec<f64> = runs.iter().map(of_run).collect();
    let (centre, count) = (mean(&values), values.len() as f64);
    let variance = values.iter().map(|value| (value - centre).powi(2)).sum::<f64>() / (count - 1.0);
    let half_width = T_99 * (variance / count).sqrt();
    let summary = format!("`{metric}` is {centre:.4} ± {half_width:.4}, and theory gives {expected:.4}");
    println!("{summary}");
    assert!((centre - expected).abs() <= half_width && half_width <= 0.1 * expected, "{summary}");
}

#[test]
fn without_pushes_a_write_waits_for_the_next_round_of_either_replica() {
    let scenario = r#"
        cluster.nodes = 2
        run = { duration = "110s", warmup = "5s" }
        network.latency = "10us"
        disk.sync = "0ms"
        params = { push = 0, every = "1s" }
        workload = { kind = "poisson", every = "400ms", stop = "105s", command = { puts = 1.0, updates = 0.0 } }
    "#;
    // The mean of the shorter of two residual times of pauses that are uniform from 0.5 to 1.5 s.
    assert_near(&runs("rounds", scenario), "visibility_ms", 1000.0 * 41.0 / 120.0);
}

#[test]
fn a_read_is_stale_while_the_push_of_another_replica_is_on_its_way() {
    let scenario = r#"
        cluster.nodes = 3
        run = { duration = "20s", warmup = "2s" }
        network.latency = "45ms"
        # Otherwise, a put can lose to an acknowledged one of the same millisecond, and is then missed for longer.
        disk.sync = "1ms"
        params = { push = 2, linger = "6ms", every = "24h", preload = 4 }
        workload = [
            { kind = "poisson", every = "50ms", command = { documents = 4, puts = 1.0, updates = 0.0 } },
            { kind = "poisson", every = "20ms", command = { documents = 4, puts = 0.0, updates = 0.0 } },
        ]
    "#;
    let runs = runs("pushes", scenario);
    // Each document gets 5 writes a second, and two thirds of them go to other replicas than the reader's.
    let (rate_per_ms, delay_ms) = (0.005 * 2.0 / 3.0, 50.0);
    let stale = 1.0 - f64::exp(-rate_per_ms * delay_ms);
    assert_near(&runs, "stale_reads", stale);
    // The oldest missing write is the first one in the last 50 ms, given that there is one.
    assert_near(&runs, "stale_age_ms", delay_ms / stale - 1.0 / rate_per_ms);
}

#[test]
fn a_client_that_changes_between_lonely_replicas_misses_its_writes_and_reads_backward() {
    let scenario = r#"
        cluster.nodes = 3
        run.duration = "5s"
        params = { push = 0, every = "24h" }
        workload = { kind = "closed", clients = 200, think = "100ms", start = "1s", command.script = ["put", "get", "get"] }
    "#;
    let runs = runs("lonely", scenario);
    // One replica in three has the document.
    assert_near(&runs, "stale_reads", 2.0 / 3.0);
    assert_near(&runs, "missed_own_writes", 2.0 / 3.0);
    // Only every second read can go backward: if the one before it found the document, and it does not.
    assert_near(&runs, "backward_reads", 1.0 / 2.0 * (1.0 / 3.0) * (2.0 / 3.0));
}

/// Two replicas are apart for a minute, in which each document gets Poisson(1.5) writes on each side.
fn partition(name: &str, documents: u32, at: &str, stop: &str) -> Vec<Findings> {
    let every_ms = 20_000 / documents;
    let scenario = format!(
        r#"
        run = {{ duration = "{stop}", heal = "10s" }}
        cluster.nodes = 2
        fault = [{{ kind = "partition", sides = ["0"], at = "{at}", lasts = "60s" }}]
        [workload]
        kind = "poisson"
        every = "{every_ms}ms"
        stop = "{stop}"
        command = {{ documents = {documents}, fields = 1, puts = 1.0, updates = 0.0 }}
        "#
    );
    runs(name, &scenario)
}

/// For each document. Half of the writes before the last one of a document are on the other side.
fn expected_losers() -> f64 {
    (3.0 - 1.0 + f64::exp(-3.0)) / 2.0
}

/// A document conflicts if both sides write it.
fn expected_conflicts() -> f64 {
    (1.0 - f64::exp(-1.5)).powi(2)
}

#[test]
fn a_partition_makes_conflicts_that_later_writes_do_not_hide() {
    for stop in ["360s", "600s"] {
        let runs = partition("conflicts", 100, "300s", stop);
        assert_near(&runs, "superseded", 100.0 * expected_losers());
        assert_near(&runs, "conflicts", 100.0 * expected_conflicts());
        assert!(
            runs.iter().all(|run| run.numbers["discarded"] <= 1.0),
            "the documents exist before the partition"
        );
    }
}

#[test]
fn a_document_that_both_sides_create_loses_all_writes_of_one_side() {
    let runs = partition("creations", 400, "0s", "60s");
    // The side that begins later wins. Of n writes, the first and half of the others are on the other side, unless all n are there.
    let of_writes = |n: f64| (n + 1.0) / 2.0 - n * 0.5_f64.powf(n - 1.0);
    let mut probability = f64::exp(-3.0);
    let mut expected = 0.0;
    for n in (1..30).map(f64::from) {
        probability *= 3.0 / n;
        expected += 400.0 * probability * of_writes(n);
    }
    assert_near(&runs, "discarded", expected);
    assert_near(&runs, "conflicts", 400.0 * expected_conflicts());
    assert!(runs.iter().all(|run| run.numbers["discarded"] == run.numbers["superseded"]));
}
