//! How often the 95 % intervals of reports hold the true value: `coverage_harness [--repeats N]`.
//!
//! Each experiment is repeated with other runs, and the intervals that hold the truth are counted. *raft, one crash* has one
//! value for each run, the time without a leader; *raft, many crashes* has some ten. Their runs are drawn from 20,000
//! simulated ones, whose figures are the truth. *M/M/1* has the times in system of 200 customers of a queue in its steady
//! state at a load of 0.5, whose distribution is known. The last column adds runs as `run --until 'METRIC.p95 = 10%'` does.

use std::collections::BTreeMap;

use clap::Parser;
use seedbed_contract::splitmix;
use seedbed_reports::stats::{Interval, Pool};
use seedbed_runner::batch::precision::Precision;
use seedbed_runner::batch::run_all;
use seedbed_runner::experiment::source::Source;
use seedbed_runner::experiment::{Experiment, Request};
use seedbed_runner::format::Document;

#[derive(Parser)]
struct Arguments {
    /// Experiments of each kind and size.
    #[arg(long, default_value_t = 1000)]
    repeats: u64,
}

type Fallible<T> = Result<T, Box<dyn std::error::Error>>;

/// The values of each run.
type Runs = Vec<Vec<f64>>;

/// The numbers of runs in an experiment.
const SIZES: [usize; 4] = [10, 30, 100, 1000];
const POPULATION: u64 = 20_000;
const CUSTOMERS: usize = 200;
/// Arrivals for each customer served.
const LOAD: f64 = 0.5;

const ONE_CRASH: &str = r#"
protocol = "raft"
run.duration = "5s"
cluster = { nodes = 5, start = { distribution = "uniform", to = "400ms" } }
network.latency = { distribution = "uniform", from = "7ms", to = "8ms" }
params = { timeout_min = "150ms", timeout_max = "300ms", heartbeat = "75ms" }
[[fault]]
kind = "crash"
target = "leader"
every = { distribution = "uniform", from = "3s", to = "3.3s" }
count = 1
"#;

fn main() -> Fallible<()> {
    let Arguments { repeats } = Arguments::parse();
    let one = raft(ONE_CRASH)?;
    let many = ONE_CRASH.replace("5s\"\ncl", "30s\"\ncl").replace("count = 1", "lasts = \"1s\"");
    let many = raft(&many)?;
    println!("| values | runs | mean | median | p95 |\n| :-- | --: | --: | --: | --: |");
    for (name, population) in [("raft, one crash", &one), ("raft, many crashes", &many)] {
        let truth = figures(&pool(population.iter()));
        let draw = |draws: &mut Draws| population[draws.below(population.len())].clone();
        measure(name, truth, repeats, &draw);
    }
    let rate = 1.0 - LOAD;
    let quantile = |p: f64| -(1.0 - p).ln() / rate;
    measure("M/M/1", [1.0 / rate, quantile(0.5), quantile(0.95)], repeats, &queue);
    Ok(())
}

/// The times without a leader in many runs of a scenario.
fn raft(scenario: &str) -> Fallible<Runs> {
    let document = Document::parse("scenario", scenario).map_err(|report| report.render(false))?;
    let request = Request { seeds: Some(POPULATION.to_string().parse()?), ..Request::default() };
    let source = Source::of(document, std::path::Path::new("scenario"));
    let experiment = Experiment::read(&source, &seedbed::protocols::built_in(), request)
        .map_err(|report| report.render(false))?;
    let mut runs: BTreeMap<u64, Vec<f64>> = BTreeMap::new();
    let samples = run_all(&experiment, &|_| ()).tables.samples;
    for sample in samples.into_iter().filter(|sample| sample.metric == "unavailable_ms" && !sample.censored) {
        runs.entry(sample.seed).or_default().push(sample.value);
    }
    Ok(runs.into_values().collect())
}

/// The times in system of customers that arrive one after the other, by Lindley's recursion. The first finds the queue in
/// its steady state.
fn queue(draws: &mut Draws) -> Vec<f64> {
    let mut wait = if draws.unit() < 1.0 - LOAD { 0.0 } else { draws.exponential(1.0 - LOAD) };
    (0..CUSTOMERS)
        .map(|_| {
            let time = wait + draws.exponential(1.0);
            wait = (time - draws.exponential(LOAD)).max(0.0);
            time
        })
        .collect()
}

fn pool<'r>(runs: impl Iterator<Item = &'r Vec<f64>>) -> Pool {
    Pool::new(runs.map(Vec::as_slice))
}

fn figures(pool: &Pool) -> [f64; 3] {
    [pool.mean(), pool.quantile(0.5), pool.quantile(0.95)].map(|figure| figure.unwrap_or(f64::NAN))
}

fn holds(interval: Option<Interval>, truth: f64) -> u64 {
    u64::from(interval.is_some_and(|Interval { low, high }| low <= truth && truth <= high))
}

/// Prints a line for each size of experiment, and one for `--until`.
fn measure(name: &str, truth: [f64; 3], repeats: u64, run: &dyn Fn(&mut Draws) -> Vec<f64>) {
    let told = |count: u64| format!("{:.1} %", 100.0 * count as f64 / repeats as f64);
    for size in SIZES {
        let mut held = [0; 3];
        for repeat in 0..repeats {
            let mut draws = Draws(repeat << 20 | size as u64);
            let runs: Runs = (0..size).map(|_| run(&mut draws)).collect();
            let pool = pool(runs.iter());
            let found = [pool.mean_interval(), pool.quantile_interval(0.5), pool.quantile_interval(0.95)];
            found
                .into_iter()
                .zip(truth)
                .zip(&mut held)
                .for_each(|((found, truth), held)| *held += holds(found, truth));
        }
        println!("| {name} | {size} | {} |", held.map(told).join(" | "));
    }
    let Ok(precision) = "metric.p95 = 10%".parse::<Precision>() else { return };
    let (mut held, mut sizes) = (0, 0);
    for repeat in 0..repeats {
        let mut draws = Draws(repeat << 20 | 7);
        let mut runs = Runs::new();
        let mut size = Precision::first(0);
        let found = loop {
            runs.extend((runs.len() as u64..size).map(|_| run(&mut draws)));
            let pool = pool(runs.iter());
            if precision.is_met(&pool) {
                break pool.quantile_interval(0.95);
            }
            size = Precision::next(size);
        };
        (held, sizes) = (held + holds(found, truth[2]), sizes + size);
    }
    println!("| {name}, `--until` | {} on average | | | {} |", sizes / repeats, told(held));
}

/// SplitMix64 (Steele, Lea and Flood, OOPSLA 2014).
struct Draws(u64);

impl Draws {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(splitmix::GAMMA);
        splitmix::mix(self.0)
    }

    fn unit(&mut self) -> f64 {
        (self.next() >> 11) as f64 / (1u64 << 53) as f64
    }

    fn below(&mut self, limit: usize) -> usize {
        (self.unit() * limit as f64) as usize
    }

    fn exponential(&mut self, rate: f64) -> f64 {
        -(1.0 - self.unit()).ln() / rate
    }
}
