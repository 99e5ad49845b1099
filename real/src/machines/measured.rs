//! What runs have measured of their machines: a table of all values, and a scenario that simulates their medians.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io::Write;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use seedbed_contract::settings::{Entry, Node, Span, Table, Value};
use seedbed_runner::batch::Job;
use seedbed_runner::common::shell::quoted;
use seedbed_runner::experiment::{Experiment, Point};
use seedbed_runner::format::Document;
use seedbed_runner::scenario::NetworkSpec;

use super::clocks::Offset;
use super::journal::Journal;
use crate::deploy::written;

const TABLE: &str = "machines.csv";
const HEADER: &str = "point,seed,quantity,node,peer,ms\n";
const SCENARIO: &str = "measured.toml";

// The values of the column `quantity`.
const ROUND_TRIP: &str = "round_trip";
const CLIENT_ROUND_TRIP: &str = "client_round_trip";
const SYNC: &str = "sync";
const CPU_PER_STEP: &str = "cpu_per_step";
const CLOCK_OFFSET: &str = "clock_offset";
const CLOCK_UNCERTAINTY: &str = "clock_uncertainty";

/// What is measured before a run.
pub(super) struct Distances {
    /// The round trip from each node to each.
    pub(super) between: Vec<Vec<Duration>>,
    pub(super) from_command: Vec<Duration>,
    pub(super) syncs: Vec<Duration>,
}

/// Of at least one value.
pub(super) fn median<T: Copy + PartialOrd>(mut values: Vec<T>) -> T {
    values.sort_by(|one, other| one.partial_cmp(other).expect("times are numbers"));
    values[values.len() / 2]
}

fn millis(time: Duration) -> f64 {
    time.as_secs_f64() * 1e3
}

/// Whether two round trips differ by more than a tenth, and by more than the noise of a measurement.
fn differ(one: f64, other: f64) -> bool {
    const NOISE_MS: f64 = 2.0;
    (one - other).abs() > NOISE_MS.max(one.min(other) / 10.0)
}

impl Distances {
    pub(super) fn longest(&self) -> Duration {
        self.between.iter().flatten().chain(&self.from_command).copied().max().unwrap_or_default()
    }

    pub(super) fn warning(&self) -> Option<&'static str> {
        let (least, most) = (self.from_command.iter().min()?, self.from_command.iter().max()?);
        differ(millis(*least), millis(*most)).then_some(
            "the round trips from this command to the nodes differ, and each latency includes one of them: see machines.csv",
        )
    }
}

/// Refuses a folder in which the measurements would change a file of the user.
pub(super) fn refuse_files_of_user(results: &Path) -> Result<()> {
    let is_ours = std::fs::read_to_string(results.join(TABLE)).is_ok_and(|text| text.starts_with(HEADER));
    match [TABLE, SCENARIO].map(|name| results.join(name)).iter().find(|path| !is_ours && path.exists()) {
        Some(path) => bail!(
            "the results could replace {}, a file of yours: choose another folder with --out",
            path.display()
        ),
        None => Ok(()),
    }
}

/// Appends the measurements of a run to the table.
pub(super) fn note_run(
    results: &Path,
    job: Job,
    distances: &Distances,
    offsets: &[Offset],
    journal: &Journal,
) -> Result<()> {
    let path = results.join(TABLE);
    let mut text = String::from(if path.exists() { "" } else { HEADER });
    for (node, offset) in offsets.iter().enumerate() {
        let mut row = |quantity: &str, peer: String, ms: f64| {
            // Writing to a string cannot fail.
            let _ = writeln!(text, "{},{},{quantity},{node},{peer},{ms:.3}", job.point, job.seed);
        };
        for (peer, time) in distances.between[node].iter().enumerate().filter(|(peer, _)| *peer != node) {
            row(ROUND_TRIP, peer.to_string(), millis(*time));
        }
        row(CLIENT_ROUND_TRIP, String::new(), millis(distances.from_command[node]));
        if journal.has_written {
            row(SYNC, String::new(), millis(distances.syncs[node]));
        }
        row(CLOCK_OFFSET, String::new(), (offset.likely - offsets[0].likely) as f64 / 1e6);
        row(CLOCK_UNCERTAINTY, String::new(), millis(offset.uncertainty));
        if let (cpu, steps @ 1..) = journal.work[node] {
            row(CPU_PER_STEP, String::new(), millis(cpu) / steps as f64);
        }
    }
    let file = std::fs::OpenOptions::new().create(true).append(true).open(&path);
    file.and_then(|mut file| file.write_all(text.as_bytes()))
        .with_context(|| format!("cannot write {}", path.display()))
}

/// The rows of the table. Those of an interrupted command count, too.
struct Rows(Vec<(String, (u32, u32), f64)>);

impl Rows {
    fn read(path: &Path) -> Result<Self> {
        let text =
            std::fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))?;
        let row = |line: &str| {
            let [_, _, quantity, node, peer, ms] = line.split(',').collect::<Vec<_>>()[..] else {
                return None;
            };
            Some((quantity.to_owned(), (node.parse().ok()?, peer.parse().unwrap_or(0)), ms.parse().ok()?))
        };
        let rows: Option<Vec<_>> = text.lines().skip(1).map(row).collect();
        rows.map(Self)
            .with_context(|| format!("{} has changed: choose another folder with --out", path.display()))
    }

    fn of(&self, quantity: &str) -> impl Iterator<Item = ((u32, u32), f64)> {
        self.0.iter().filter(move |(own, ..)| own == quantity).map(|(_, nodes, ms)| (*nodes, *ms))
    }

    /// Zero without rows, as for the round trips of a single node.
    fn median(&self, quantity: &str) -> f64 {
        Some(self.of(quantity).map(|(_, ms)| ms).collect::<Vec<_>>())
            .filter(|all| !all.is_empty())
            .map_or(0.0, median)
    }

    fn max(&self, quantity: &str) -> f64 {
        self.of(quantity).map(|(_, ms)| ms.abs()).fold(0.0, f64::max)
    }
}

/// Writes the scenario. Returns the notes for the user.
pub(super) fn finish(experiment: &Experiment, results: &Path) -> Result<Vec<String>> {
    let rows = Rows::read(&results.join(TABLE))?;
    let summary = format!(
        "The median round trip is {:.1} ms between nodes, and {:.1} ms from the clients. The clocks differ by up to {:.1} ms. \
         Their offsets are corrected, with an uncertainty of {:.1} ms.",
        rows.median(ROUND_TRIP),
        rows.median(CLIENT_ROUND_TRIP),
        rows.max(CLOCK_OFFSET),
        rows.max(CLOCK_UNCERTAINTY),
    );
    experiment.describe_machines(&summary);
    let mut notes = vec![summary];
    let mut keys = network(experiment, &rows, &mut notes);
    keys.push(("disk".into(), table(rows.of(SYNC).next().map(|_| ("sync", time(rows.median(SYNC)))))));
    keys.extend(
        keys_of_access(experiment).into_iter().map(|key| (key, time(rows.median(CLIENT_ROUND_TRIP) / 2.0))),
    );
    let path = results.join(SCENARIO);
    std::fs::write(&path, experiment.simulated_copy(&keys))
        .with_context(|| format!("cannot write {}", path.display()))?;
    notes.push(format!(
        "To simulate these machines: {} run {}",
        experiment.request.program,
        quoted(&path.to_string_lossy())
    ));
    Ok(notes)
}

/// The key `access` of each workload that all points have.
fn keys_of_access(experiment: &Experiment) -> Vec<String> {
    let workloads = experiment.points.iter().map(|point| point.scenario.workload.len()).min().unwrap_or(0);
    let document =
        Document::parse("scenario", &experiment.text).expect("the experiment was read from this text");
    let written = document.root().table().and_then(|root| root.find("workload"));
    if workloads == 1 && written.is_none_or(|written| written.table().is_some()) {
        return vec!["workload.access".into()];
    }
    (0..workloads).map(|index| format!("workload.{index}.access")).collect()
}

fn time(ms: f64) -> Value {
    Value::Text(format!("{ms:.3}ms"))
}

fn table<'a>(entries: impl IntoIterator<Item = (&'a str, Value)>) -> Value {
    let mut table = Table::default();
    entries.into_iter().for_each(|(key, value)| table.insert(key, Span::default(), Node::unwritten(value)));
    Value::Table(table)
}

/// The assignments for `[network]`: the median latency, and the pairs that differ from it.
fn network(experiment: &Experiment, rows: &Rows, notes: &mut Vec<String>) -> Vec<(String, Value)> {
    let usual = rows.median(ROUND_TRIP);
    let mut pairs: BTreeMap<(u32, u32), Vec<f64>> = BTreeMap::new();
    rows.of(ROUND_TRIP).for_each(|((a, b), ms)| pairs.entry((a.min(b), a.max(b))).or_default().push(ms));
    let link = |from: String, to: String, round_trip: f64| {
        table([("from", Value::Text(from)), ("to", Value::Text(to)), ("latency", time(round_trip / 2.0))])
    };
    // A link may name only nodes that exist at each point.
    let nodes_min = experiment.points.iter().map(|point| point.scenario.cluster.nodes).min().unwrap_or(0);
    let unusual =
        pairs.into_iter().map(|(pair, all)| (pair, median(all))).filter(|(_, own)| differ(*own, usual));
    let (named, left_out): (Vec<_>, Vec<_>) = unusual.partition(|((_, to), _)| *to < nodes_min);
    if !left_out.is_empty() {
        notes.push(format!("{SCENARIO} gives the links of n{nodes_min} and above the median latency, although some differ from it."));
    }
    let mut links: Vec<Value> =
        named.into_iter().map(|((from, to), own)| link(from.to_string(), to.to_string(), own)).collect();
    // Real links keep the order of messages, and a node learns at once that a peer's process has ended.
    let mut entries = vec![("ordered", Value::Bool(true)), ("link", Value::List(Vec::new()))];
    let takes_hints = |point: &Point| point.ready.unused_keys().iter().all(|key| key.path != "network.hints");
    entries.extend(experiment.points.iter().any(takes_hints).then(|| ("hints", time(usual / 2.0))));
    let original = &experiment.points[0].scenario.network;
    // Selectors and zones may depend on the regions of a map, so it stays. A link replaces its latencies.
    let NetworkSpec { map, keys, regions, .. } = original.clone();
    let [of_map, default] =
        [NetworkSpec { map, keys, regions, ..NetworkSpec::default() }, NetworkSpec::default()]
            .map(|it| written::table(&it));
    let is_set =
        |entry: &&Entry| default.find(&entry.key).is_none_or(|usual| usual.value != entry.node.value);
    entries.extend(
        of_map.entries().iter().filter(is_set).map(|entry| (entry.key.as_str(), entry.node.value.clone())),
    );
    match original.map {
        Some(_) => links.insert(0, link("all".into(), "all".into(), usual)),
        None => entries.push(("latency", time(usual / 2.0))),
    }
    entries.extend(original.counts_traffic().then_some(("traffic", Value::Bool(true))));
    // One assignment for each link, because the length of each is limited.
    let links = links.into_iter().enumerate().map(|(index, link)| (format!("network.link.{index}"), link));
    std::iter::once(("network".into(), table(entries))).chain(links).collect()
}
