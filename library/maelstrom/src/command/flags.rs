//! The flags of `seedbed maelstrom test`. They have Maelstrom's names and defaults.

use std::ops::RangeInclusive;
use std::path::PathBuf;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args, ValueEnum, value_parser};
use seedbed_contract::history::Isolation;
use seedbed_contract::settings::{self, Node, Setting, Shape, Value};
use seedbed_runner::scenario::{MaelstromWorkload, Nemesis, Topology};

use crate::definition::Pace;

const DAY_S: f64 = 86_400.0;

/// The flags of `seedbed maelstrom test`.
#[derive(Args, Debug)]
#[command(about = "Run a workload against a program, with the flags of Maelstrom", long_about = None)]
#[command(after_help = "Examples:
  seedbed maelstrom test -w echo --bin ./node --node-count 1 --time-limit 10
  seedbed maelstrom test -w broadcast --bin ./node --nemesis partition --test-count 20

Exit codes:
  0  the test is valid
  1  a check is violated, or the program has failed
  2  the flags are wrong, the program cannot run, or the machine is too busy
  3  undecided: no check is violated, and in each test some check was not judged")]
pub struct Test {
    /// The workload.
    #[arg(short, long, default_value = "lin-kv", value_parser = choice::<MaelstromWorkload>())]
    pub(super) workload: MaelstromWorkload,
    /// The program of each node.
    #[arg(long, value_name = "FILE")]
    pub(super) bin: String,
    /// Its arguments. Put `--` before one that begins with a dash.
    #[arg(value_name = "ARGUMENT")]
    pub(super) arguments: Vec<String>,
    /// The number of nodes.
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = value_parser!(u32).range(1..=1000))]
    node_count: u32,
    /// As many nodes as these names. They are called n0, n1, ... regardless.
    #[arg(long, value_name = "NAMES", value_delimiter = ',', conflicts_with = "node_count")]
    nodes: Vec<String>,
    /// The seconds in which clients send requests.
    #[arg(long, value_name = "SECONDS", default_value = "60", value_parser = number(0.001..=DAY_S))]
    pub(super) time_limit: f64,
    /// The requests of all clients per second.
    #[arg(long, value_name = "N", default_value = "5", value_parser = number(0.0001..=100_000.0))]
    pub(super) rate: f64,
    /// The number of clients. `2n` means two for each node.
    #[arg(long, value_name = "N|Nn", default_value = "1n", value_parser = concurrency)]
    pub(super) concurrency: Concurrency,
    /// The mean latency between nodes, in milliseconds. As with Maelstrom, a constant one comes out almost 1 ms short.
    #[arg(long, value_name = "MS", default_value = "0", value_parser = number(0.0..=1_000_000.0))]
    pub(super) latency: f64,
    /// Its distribution.
    #[arg(long, value_name = "KIND", value_enum, default_value_t = LatencyDistribution::Constant)]
    pub(super) latency_dist: LatencyDistribution,
    /// The faults, separated by commas.
    #[arg(long, value_name = "FAULTS", value_delimiter = ',', value_parser = choice::<Nemesis>())]
    pub(super) nemesis: Vec<Nemesis>,
    /// The mean seconds between the beginning and the end of a fault, and between two faults.
    #[arg(long, value_name = "SECONDS", default_value = "10", value_parser = number(0.001..=DAY_S))]
    pub(super) nemesis_interval: f64,
    /// For `broadcast`: the neighbours that the nodes are told.
    #[arg(long, default_value = "grid", value_parser = choice::<Topology>())]
    pub(super) topology: Topology,
    /// The share of the requests that must succeed: `total`, or a number from 0 to 1.
    #[arg(long, value_name = "total|SHARE", value_parser = availability)]
    pub(super) availability: Option<f64>,
    /// For transactions: the isolation levels to check, separated by commas.
    #[arg(long, value_name = "MODELS", value_delimiter = ',', default_value = "strict-serializable")]
    #[arg(value_parser = choice::<Isolation>())]
    pub(super) consistency_models: Vec<Isolation>,
    /// For transactions and `kafka`: the number of keys in use at one time.
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = value_parser!(u32).range(1..=10_000))]
    pub(super) key_count: u32,
    /// For transactions: the maximum number of operations in each.
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = value_parser!(u32).range(1..=1000))]
    pub(super) max_txn_length: u32,
    /// For transactions and `kafka`: the writes after which a new key takes the place of the old one.
    #[arg(long, value_name = "N", default_value_t = 16, value_parser = value_parser!(u32).range(1..=1_000_000))]
    pub(super) max_writes_per_key: u32,
    /// Run this many tests, each with the next seed, until one fails.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = value_parser!(u32).range(1..=1_000_000))]
    pub(super) test_count: u32,
    /// Show the standard error of the nodes.
    #[arg(long)]
    pub(super) log_stderr: bool,
    /// Show each message that a node sends.
    #[arg(long)]
    pub(super) log_net_send: bool,
    /// Show each message that a node receives.
    #[arg(long)]
    pub(super) log_net_recv: bool,
    /// The seed of the first test. The same seed gives the same run.
    #[arg(long, value_name = "S", default_value_t = 0)]
    pub(super) seed: u64,
    /// Do not run the first test twice to see whether it repeats. That halves its time.
    #[arg(long)]
    pub(super) no_repeat: bool,
    /// How the time of the nodes passes.
    #[arg(long, default_value = "virtual", value_parser = choice::<Pace>())]
    pub(super) pace: Pace,
    /// Set a variable of the program's environment, which has few others. Without a value, it gets yours.
    #[arg(long, value_name = "NAME[=VALUE]")]
    pub(super) env: Vec<String>,
    /// The folder for the scenario, the history and the logs of the nodes. Default: store/TIME.
    #[arg(long, value_name = "FOLDER")]
    pub(super) out: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Concurrency {
    Clients(u32),
    PerNode(u32),
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum LatencyDistribution {
    Constant,
    Uniform,
    Exponential,
}

impl Test {
    pub(super) const fn nodes(&self) -> u32 {
        if self.nodes.is_empty() { self.node_count } else { self.nodes.len() as u32 }
    }

    /// A published command line has a typographic dash in `--nemesis`. As an argument of the program, it would silently leave
    /// the test without its faults.
    pub(super) fn with_mended_dashes(mut self) -> anyhow::Result<Self> {
        let is_dash = |letter: char| matches!(letter, '\u{2013}' | '\u{2014}');
        while let Some(place) = self.arguments.iter().position(|argument| argument.starts_with(is_dash)) {
            let flag = self.arguments.remove(place);
            let name = flag.trim_start_matches(|letter| is_dash(letter) || letter == '-');
            let is_nemesis = name == "nemesis" && place < self.arguments.len();
            anyhow::ensure!(is_nemesis, "`{flag}` begins with a typographic dash: write `--{name}`");
            for fault in self.arguments.remove(place).split(',') {
                self.nemesis.push(named(fault).map_err(anyhow::Error::msg)?);
            }
            eprintln!("note: `{flag}` has a typographic dash, and is taken for `--nemesis`");
        }
        Ok(self)
    }
}

fn named<T: Setting>(name: &str) -> Result<T, String> {
    settings::read(&Node::unwritten(Value::Text(name.into()))).map_err(|problems| problems.to_string())
}

/// The parser for a choice that scenarios have, too.
fn choice<T: Setting + Clone + Send + Sync + 'static>() -> impl TypedValueParser<Value = T> {
    let Shape::Choice(choices) = T::shape() else { unreachable!("each of these types is a choice") };
    let names = choices.into_iter().map(|choice| PossibleValue::new(choice.name.to_string()));
    PossibleValuesParser::new(names).try_map(|name| named(&name))
}

fn number(range: RangeInclusive<f64>) -> impl Fn(&str) -> Result<f64, String> + Clone {
    move |text| {
        let number = text.parse().ok().filter(|number| range.contains(number));
        number.ok_or_else(|| format!("expected a number from {} to {}", range.start(), range.end()))
    }
}

fn availability(text: &str) -> Result<f64, String> {
    if text == "total" {
        Ok(1.0)
    } else {
        number(0.0..=1.0)(text).map_err(|why| format!("{why}, or `total`"))
    }
}

fn concurrency(text: &str) -> Result<Concurrency, String> {
    let count = |text: &str, max| text.parse().ok().filter(|count| (1..=max).contains(count));
    let read = match text.strip_suffix('n') {
        Some(factor) => count(factor, 1000).map(Concurrency::PerNode),
        None => count(text, 10_000).map(Concurrency::Clients),
    };
    read.ok_or_else(|| "expected 1 to 10000 clients, or 1n to 1000n".into())
}
