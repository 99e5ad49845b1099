//! The ordinary scenario that the flags of a test stand for.

use anyhow::Context;
use seedbed_contract::Duration;
use seedbed_contract::history::Isolation;
use seedbed_contract::settings::Value;
use seedbed_runner::scenario::{MaelstromWorkload as Workload, Nemesis};

use super::flags::{Concurrency, LatencyDistribution, Test};
use crate::PROTOCOL;
use crate::definition::Pace;

pub(super) const HEADING: &str = "# `seedbed maelstrom test` has written this scenario.";

/// Without any latency, two nodes that answer each other for ever would stop the time.
const LATENCY_MIN: Duration = Duration::from_micros(50);
/// Maelstrom rounds the wait of each message down to whole milliseconds, after a little of it has passed. So a constant latency
/// comes out one millisecond short. Its published figures for 10 ms can be met only with the same loss.
const ROUNDED_AWAY: Duration = Duration::from_millis(1);
const TIMEOUT: Duration = Duration::from_secs(5);
/// The timeout of a client of `lin-kv`, in latencies. It is at least `SHORT_TIMEOUT`.
const LATENCIES_OF_TIMEOUT: u64 = 10;
const SHORT_TIMEOUT: Duration = Duration::from_secs(1);
const QUIET: Duration = Duration::from_secs(10);
/// Maximum time in which a client may read all logs. The run ends as soon as all have done so.
const FINAL_POLLS: Duration = Duration::from_secs(3600);
/// With this gap, no two programs start in the same millisecond, which some take as their seed.
const START_GAP: Duration = Duration::from_millis(2);
/// The largest share of the time limit that all starts together take.
const START_SHARE_MAX: f64 = 0.1;

/// One table of the file.
struct Table(String);

impl Table {
    fn named(name: &str) -> Self {
        Self(format!("\n[{name}]\n"))
    }

    /// `value` is TOML.
    fn with(mut self, key: &str, value: impl std::fmt::Display) -> Self {
        self.0 += &format!("{key} = {value}\n");
        self
    }

    fn with_if(self, applies: bool, key: &str, value: impl std::fmt::Display) -> Self {
        if applies { self.with(key, value) } else { self }
    }
}

fn quoted(text: impl std::fmt::Display) -> String {
    Value::Text(text.to_string()).to_string()
}

fn list<T: std::fmt::Display>(items: impl IntoIterator<Item = T>) -> String {
    format!("[{}]", items.into_iter().map(quoted).collect::<Vec<_>>().join(", "))
}

fn seconds(seconds: f64) -> Duration {
    Duration::from_nanos((seconds * 1e9).round() as u64)
}

pub(super) fn text(test: &Test) -> anyhow::Result<String> {
    let latency = seconds(test.latency / 1e3);
    let timeout = if test.workload == Workload::LinKv {
        SHORT_TIMEOUT.max(latency * LATENCIES_OF_TIMEOUT)
    } else {
        TIMEOUT
    };
    let heal = match test.workload {
        Workload::Kafka => QUIET + timeout + FINAL_POLLS,
        workload if workload.has_final_reads() => QUIET + timeout,
        _ => timeout,
    };
    let tables = [
        params(test)?,
        Table::named("run").with("duration", quoted(seconds(test.time_limit))).with("heal", quoted(heal)),
        Table::named("cluster").with("nodes", test.nodes()),
        Table::named("network").with("latency", distribution(latency, test.latency_dist)),
        workload(test, timeout),
        Table::named("hunt").with("faults", list(hunted_faults(test))),
    ];
    let (title, protocol) = (quoted(format!("Maelstrom's workload {}", test.workload)), quoted(PROTOCOL));
    Ok(format!("{HEADING}\ntitle = {title}\nprotocol = {protocol}\n{}", tables.map(|table| table.0).concat()))
}

fn start_gap(test: &Test) -> Duration {
    START_GAP.min(seconds(test.time_limit * START_SHARE_MAX / f64::from(test.nodes())))
}

fn params(test: &Test) -> anyhow::Result<Table> {
    // The scenario lies in another folder than the one in which the user has named these files. A plain word such as `echo`
    // may be the name of a folder by chance.
    let located = |name: &String| match std::path::absolute(name) {
        Ok(path) if path.is_file() || path.is_dir() && (name == "." || name.contains('/')) => {
            path.display().to_string()
        }
        _ => name.clone(),
    };
    let variable = |variable: &String| match variable.contains('=') {
        true => Ok(variable.clone()),
        false => std::env::var(variable)
            .map(|value| format!("{variable}={value}"))
            .with_context(|| format!("--env {variable}")),
    };
    let env: Vec<String> = test.env.iter().map(variable).collect::<Result<_, _>>()?;
    Ok(Table::named("params")
        .with("bin", quoted(located(&test.bin)))
        .with_if(!test.arguments.is_empty(), "args", list(test.arguments.iter().map(located)))
        .with_if(!env.is_empty(), "env", list(&env))
        .with_if(test.pace == Pace::Virtual, "start_gap", quoted(start_gap(test)))
        .with_if(test.pace != Pace::Virtual, "pace", quoted(test.pace)))
}

fn distribution(mean: Duration, kind: LatencyDistribution) -> String {
    let min = quoted(LATENCY_MIN);
    match kind {
        _ if mean <= LATENCY_MIN => min,
        LatencyDistribution::Constant if mean < ROUNDED_AWAY => quoted(mean),
        LatencyDistribution::Constant => {
            format!(
                "{} # Maelstrom delivers a message almost 1 ms early.",
                quoted(mean - ROUNDED_AWAY + LATENCY_MIN)
            )
        }
        LatencyDistribution::Uniform => {
            format!("{{ distribution = \"uniform\", to = {}, min = {min} }}", quoted(mean * 2))
        }
        LatencyDistribution::Exponential => {
            format!("{{ distribution = \"exponential\", mean = {}, min = {min} }}", quoted(mean))
        }
    }
}

fn workload(test: &Test, timeout: Duration) -> Table {
    let has_transactions = matches!(test.workload, Workload::TxnListAppend | Workload::TxnRwRegister);
    let has_keys = has_transactions || test.workload == Workload::Kafka;
    let isolation = test.consistency_models.iter().copied().max().unwrap_or(Isolation::StrictSerializable);
    let nemesis: Vec<&Nemesis> = Nemesis::ALL.iter().filter(|fault| test.nemesis.contains(fault)).collect();
    let table = Table::named("maelstrom").with("workload", quoted(test.workload)).with("rate", test.rate);
    let table = match test.concurrency {
        Concurrency::Clients(clients) => table.with("clients", clients),
        Concurrency::PerNode(clients) => table.with("clients_per_node", clients),
    };
    table
        .with("timeout", quoted(timeout))
        .with_if(test.workload == Workload::Broadcast, "topology", quoted(test.topology))
        .with_if(has_transactions, "isolation", quoted(isolation))
        .with_if(has_transactions, "max_txn_length", test.max_txn_length)
        .with_if(has_keys, "key_count", test.key_count)
        .with_if(has_keys, "max_writes_per_key", test.max_writes_per_key)
        .with_if(test.availability.is_some(), "availability", test.availability.unwrap_or_default())
        .with_if(!nemesis.is_empty(), "nemesis", list(&nemesis))
        .with_if(!nemesis.is_empty(), "nemesis_interval", quoted(seconds(test.nemesis_interval)))
        .with_if(!nemesis.is_empty(), "nemesis_delay", quoted(start_gap(test) * u64::from(test.nodes())))
}

/// Most programs for Maelstrom keep their data only in memory, so any crash would lose some. A hunt adds crashes only if the workload
/// needs no data, or if the test has them.
fn hunted_faults(test: &Test) -> Vec<&'static str> {
    let bears_crashes = matches!(test.workload, Workload::Echo | Workload::UniqueIds)
        || test.nemesis.contains(&Nemesis::Kill);
    ["partition", "cut", "lossy", "slow", "pause"]
        .into_iter()
        .chain(bears_crashes.then_some("crash"))
        .collect()
}
