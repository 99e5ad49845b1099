//! The recipes of the manual are whole, short and true: each runs without a warning, and gives the figure of its formula.

use std::fs;
use std::path::Path;

use crate::fixture::{Fixture, Record};

const LINES_MAX: usize = 15;
const COLUMNS_MAX: usize = 110;

/// The summary of a recipe that was copied and run.
struct Summary(Vec<Record>);

impl Summary {
    fn of(recipe: &str) -> Self {
        let name = format!("recipe-{recipe}");
        let fixture = Fixture::new(&name);
        assert_eq!(fixture.seedbed(["new", "mine.toml", "--from", &name]).code, 0);
        let told = fixture.run("mine.toml", "out", &[]);
        assert!(!format!("{}{}", told.out, told.err).contains("warning"), "{told:?}");
        assert!(
            !fixture.read("out/report.md").contains("too few runs to rule out"),
            "{name} needs more seeds"
        );
        Self(fixture.table("out/summary.csv"))
    }

    /// The mean of a metric at a point such as `nodes=3,loss=0.1`.
    fn mean(&self, metric: &str, point: &str) -> f64 {
        let axes: Vec<_> = point.split(',').map(|axis| axis.split_once('=').unwrap()).collect();
        let is_meant = |row: &&Record| {
            row.get("metric") == metric && axes.iter().all(|(axis, value)| row.get(axis) == *value)
        };
        self.0
            .iter()
            .find(is_meant)
            .unwrap_or_else(|| panic!("no {metric} at {point}"))
            .get("mean")
            .parse()
            .unwrap()
    }

    #[track_caller]
    fn assert_near(&self, metric: &str, point: &str, formula: f64, tolerance: f64) {
        let mean = self.mean(metric, point);
        assert!(
            (mean - formula).abs() <= tolerance * formula,
            "{metric} at {point}: {mean}, and not {formula}"
        );
    }

    #[track_caller]
    fn assert_rises(&self, metric: &str, from: &str, to: &str) {
        assert!(
            self.mean(metric, from) < self.mean(metric, to),
            "{metric} does not rise from {from} to {to}"
        );
    }
}

#[test]
fn each_recipe_is_short_quoted_by_the_manual_and_tested() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let page = |core| fs::read_to_string(root.join(format!("docs/cores/{core}-recipes.md"))).unwrap();
    let pages = ["scheduling", "elections", "sync", "storage"].map(page).concat();
    let files: Vec<_> =
        fs::read_dir(root.join("scenarios/recipes")).unwrap().map(|entry| entry.unwrap().path()).collect();
    assert_eq!(pages.matches("```toml\n").count(), files.len());
    for file in files {
        let name = file.file_stem().unwrap().display();
        let text = fs::read_to_string(&file).unwrap();
        assert!(
            text.lines().count() <= LINES_MAX && text.lines().all(|line| line.len() <= COLUMNS_MAX),
            "{name}"
        );
        assert!(
            pages.contains(&format!("`recipe-{name}`")) && pages.contains(&format!("```toml\n{text}```")),
            "{name}"
        );
        assert!(include_str!("recipes.rs").contains(&format!("Summary::of(\"{name}\")")), "{name}");
    }
}

#[test]
fn the_recipes_of_the_scheduler_follow_queueing_theory() {
    let work = 1.4;
    let load = 0.7_f64;
    let summary = Summary::of("load-balancing");
    summary.assert_near("response_s", "strategy=random", work / (1.0 - load), 0.15);
    // Mitzenmacher, "The power of two choices in randomized load balancing", 2001: the limit for many workers.
    let two_choices = work * (1..8).map(|length| load.powi((1 << length) - 2)).sum::<f64>();
    summary.assert_near("response_s", "strategy=power-of-d", two_choices, 0.1);

    // M/M/4 with an offered load of 3: Erlang's C formula gives 27/53, and the wait is that times 3 s / (4 - 3).
    let summary = Summary::of("queue-order");
    summary.assert_near("wait_s", "queue=fifo", 3.0 * 27.0 / 53.0, 0.15);
    summary.assert_rises("wait_s", "queue=sjf", "queue=fifo");

    // The total work, divided by the total speed.
    let summary = Summary::of("unequal-machines");
    summary.assert_near("makespan_s", "batch=max-min", 100.0 * 20.0 / (4.0 + 4.0 * 4.0), 0.05);
    summary.assert_rises("makespan_s", "batch=max-min", "batch=none");

    // Amdahl's law.
    let summary = Summary::of("scalability");
    for workers in [8, 64] {
        summary.assert_near(
            "speedup",
            &format!("nodes={}", workers + 1),
            66.0 / (2.0 + 64.0 / f64::from(workers)),
            0.005,
        );
    }

    // The last heartbeat came half an interval before the crash, on average.
    let summary = Summary::of("worker-crashes");
    for silence in [20.0, 60.0] {
        summary.assert_near("recovery_s", &format!("silence={silence}s"), silence - 1.0, 0.05);
    }
}

#[test]
fn the_recipes_of_task_data_follow_their_formulas() {
    // The uplink carries 1 MB a second. The submission and the hub's order take 20 ms each, and so do input and output.
    let summary = Summary::of("offloading");
    for megabytes in [1.0, 9.0, 15.0] {
        let at = |place| format!("input={megabytes}MB,place={place}");
        summary.assert_near("response_s", &at("device"), 10.0 + 0.04, 0.002);
        summary.assert_near("response_s", &at("server"), megabytes + 1.0 + 0.08, 0.002);
    }

    // An input takes 0.4 s of the uplink, and the work 10 s. The longest task ends up to 20 s after the last input.
    let summary = Summary::of("master-bottleneck");
    summary.assert_near("throughput", "nodes=9", 8.0 / 10.4, 0.05);
    summary.assert_near("throughput", "nodes=65", 1000.0 / (1000.0 * 0.4 + 20.0), 0.01);
}

#[test]
fn the_recipe_of_priorities_follows_cobham() {
    // Cobham, "Priority assignment in waiting line problems", 1954. Each task takes 1 s, so an arrival finds this much work in service.
    let (urgent_load, load) = (0.25, 0.75);
    let residual = load / 2.0;
    let summary = Summary::of("priority-classes");
    summary.assert_near("urgent_wait_s", "queue=fifo", residual / (1.0 - load), 0.1);
    summary.assert_near("urgent_wait_s", "queue=priority", residual / (1.0 - urgent_load), 0.05);
    summary.assert_near(
        "normal_wait_s",
        "queue=priority",
        residual / (1.0 - urgent_load) / (1.0 - load),
        0.1,
    );
}

#[test]
fn the_recipes_of_elections_show_what_their_page_says() {
    let summary = Summary::of("failover-by-size");
    summary.assert_rises("failover_ms", "protocol=raft,nodes=15", "protocol=raft,nodes=3");
    summary.assert_rises("failover_ms", "protocol=ring,nodes=3", "protocol=ring,nodes=15");

    let summary = Summary::of("election-loss");
    summary.assert_rises(
        "leader_changes",
        "loss=0.3,pre_vote=true,tcp=false",
        "loss=0.3,pre_vote=false,tcp=false",
    );

    // Little's law, for 16 clients that never think.
    let summary = Summary::of("commit-by-size");
    for point in ["nodes=3", "nodes=15"] {
        summary.assert_near("throughput", point, 16_000.0 / summary.mean("latency_ms", point), 0.02);
    }
    summary.assert_rises("latency_ms", "nodes=3", "nodes=15");

    // The probability that a majority is up.
    let up = 0.8_f64;
    let down = 1.0 - up;
    let summary = Summary::of("leader-availability");
    summary.assert_near("leader_availability", "nodes=3", up.powi(3) + 3.0 * up.powi(2) * down, 0.02);
    let of_five = up.powi(5) + 5.0 * up.powi(4) * down + 10.0 * up.powi(3) * down * down;
    summary.assert_near("leader_availability", "nodes=5", of_five, 0.02);

    let summary = Summary::of("election-timeouts");
    for worse in ["timeout=100ms", "timeout=400ms"] {
        summary.assert_rises("unavailable_total_ms", "timeout=200ms", worse);
    }

    let summary = Summary::of("election-partition");
    summary.assert_rises("split_brain_total_ms", "algorithm=raft with check quorum", "algorithm=raft");
}

#[test]
fn the_recipes_of_sync_follow_their_formulas() {
    // The mean number of hops to the farthest replica. Each takes 10 ms of latency, and 5 ms of lingering.
    let summary = Summary::of("topology");
    for (topology, hops) in [("line", 11.5), ("ring", 8.0), ("grid", 5.0), ("full", 1.0)] {
        summary.assert_near("spread_ms", &format!("topology={topology}"), hops * 15.0, 0.05);
    }

    // The replica's own sync, a round trip, and an order statistic of four exponential syncs.
    let summary = Summary::of("quorum-latency");
    for quorum in 2..=5 {
        let others: f64 = (0..quorum - 1).map(|done| 5.0 / f64::from(4 - done)).sum();
        summary.assert_near("write_latency_ms", &format!("W={quorum}"), 5.0 + 20.0 + others, 0.03);
    }

    // The other replica writes a document 0.25 times a second, and the latest session is 41/120 of an interval old on average.
    let summary = Summary::of("stale-reads");
    for seconds in [1.0_f64, 2.0] {
        let stale = 1.0 - (-0.25 * 41.0 / 120.0 * seconds).exp();
        summary.assert_near("stale_reads", &format!("interval={seconds}s"), stale, 0.2);
    }

    let summary = Summary::of("sync-loss");
    summary.assert_rises("spread_ms", "loss=0.0,tcp=true", "loss=0.3,tcp=true");
    summary.assert_rises("spread_ms", "loss=0.3,tcp=true", "loss=0.3,tcp=false");
    Summary::of("sync-traffic").assert_rises("traffic_bytes", "nodes=4", "nodes=32");
}

#[test]
fn the_recipes_of_storage_follow_their_formulas() {
    // Each of a file's three chunks is on one of the 84 sets of three nodes, and one set is the rack.
    let summary = Summary::of("placement");
    summary.assert_near("files_with_lost_chunks", "placement=random", 1.0 - (83.0_f64 / 84.0).powi(3), 0.25);
    summary.assert_near("files_with_lost_chunks", "placement=rack-aware", 0.0, 0.0);

    // The first version, and one chunk for each of three edits.
    let summary = Summary::of("chunk-size");
    for (size, kib) in [("8KiB", 8.0), ("64KiB", 64.0), ("1MiB", 1024.0)] {
        summary.assert_near("unique_bytes", &format!("size={size}"), (4096.0 + 3.0 * kib) * 1024.0, 0.01);
    }

    // Each copy is down for a fifth of the time.
    let summary = Summary::of("file-availability");
    for copies in 1..=3 {
        summary.assert_near("chunk_unavailability", &format!("copies={copies}"), 0.2_f64.powi(copies), 0.2);
    }

    // The delay of 10 s, and then 200 MB at the rate.
    let summary = Summary::of("repair-time");
    for rate in [5.0, 20.0, 50.0] {
        summary.assert_near("repair_ms", &format!("rate={rate}MB/s"), 1000.0 * (10.0 + 200.0 / rate), 0.08);
    }

    // Each holder shares its uplink among its readers, as in an M/G/1 queue with processor sharing.
    let summary = Summary::of("hot-file");
    for copies in [3, 5, 9] {
        let formula = 80.0 / (1.0 - 1.6 / f64::from(copies)) + 4.0;
        summary.assert_near("download_latency_ms", &format!("copies={copies}"), formula, 0.15);
    }

    let summary = Summary::of("hedged-reads");
    for (delay, tail) in [(10, 12.0), (50, 52.0), (250, 202.0)] {
        summary.assert_near("download_latency_ms.p99", &format!("delay={delay}ms"), tail, 0.01);
    }

    let summary = Summary::of("lazy-repair");
    let eager = summary.mean("repair_read_bytes", "threshold=1");
    for missing in 2..=3 {
        let lives: f64 = (0..missing).map(|lost| 1.0 / f64::from(14 - lost)).sum();
        let share = f64::from(9 + missing) / lives / 140.0;
        summary.assert_near("repair_read_bytes", &format!("threshold={missing}"), share * eager, 0.05);
    }

    // Seeks of 10 ms, and 1 GiB at 100 MB/s.
    let summary = Summary::of("large-blocks");
    for (block, seeks) in [("8KiB", 1024.0), ("1MiB", 8.0)] {
        summary.assert_near(
            "download_latency_ms",
            &format!("block={block}"),
            (10.0 * seeks + 10_737.0) / 128.0,
            0.01,
        );
    }

    // Each copy of 80 Mbit passes an uplink of 100 Mbit/s.
    let summary = Summary::of("upload-latency");
    for copies in 1..=4 {
        summary.assert_near(
            "upload_latency_ms",
            &format!("copies={copies}"),
            800.0 * f64::from(copies),
            0.03,
        );
    }
}
