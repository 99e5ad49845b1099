//! Laws that the model keeps for all four cores. A second computation from the same rows cannot find a model that ignores its
//! scenario; these can.
//!
//! `LAW_DRAWS=500 cargo test -p seedbed-scenarios --test experiments laws::` draws 500 scenarios for each property.
//! `LAW_SEED` sets the seed of the first one.

mod descriptions;
mod drawn;
mod keys;
mod open_work;
mod physics;
mod ran;
mod relations;
mod respelt;
mod savings;
mod scheduling;
mod scheduling_bounds;
mod storage;

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};

use seedbed_contract::{Dice, Findings, Keys, Life, NodeId};

const DRAWS: u64 = 10;

/// The choices of one drawn scenario.
struct Draw<'a>(Dice<'a>);

impl Draw<'_> {
    fn number(&mut self, range: RangeInclusive<u32>) -> u32 {
        range.start() + self.0.below((range.end() - range.start() + 1).into()) as u32
    }

    fn one_of<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.0.below(all.len() as u64) as usize]
    }
}

/// A property that fails prints its scenario, which `seedbed run` takes.
fn for_each_draw(property: impl Fn(&mut Draw<'_>)) {
    for seed in seeds(DRAWS) {
        with_draw(seed, 0, &property);
    }
}

/// The `usual` number of seeds, unless the environment asks for others.
fn seeds(usual: u64) -> Range<u64> {
    let number = |name| std::env::var(name).ok().map(|text| text.parse::<u64>().expect("a number"));
    let first = number("LAW_SEED").unwrap_or(0);
    first..first + number("LAW_DRAWS").unwrap_or(usual)
}

/// The streams of one seed are independent.
fn with_draw<T>(seed: u64, stream: u64, choose: impl FnOnce(&mut Draw<'_>) -> T) -> T {
    choose(&mut Draw(Dice::new(&Keys::from_seed(seed), NodeId(0), Life(0), stream)))
}

/// Each number of a run, and the mean of each metric with many values.
fn figures(findings: &Findings) -> BTreeMap<&'static str, f64> {
    let sampled = findings.samples.iter().filter(|(_, values)| !values.is_empty());
    let means = sampled.map(|(name, values)| (*name, values.iter().sum::<f64>() / values.len() as f64));
    means.chain(findings.numbers.clone()).collect()
}

/// A list of TOML.
fn list(items: impl IntoIterator<Item = String>) -> String {
    format!("[{}]", Vec::from_iter(items).join(", "))
}

/// A small scenario of each core, with five nodes, in which one of them is down for a while.
const CORES: [&str; 4] = [ELECTIONS, SCHEDULING, SYNC, STORAGE];

const ELECTIONS: &str = r#"protocol = "raft"
run.duration = "8s"
fault = [{ kind = "crash", target = "leader", every = "1500ms", lasts = "700ms" }]
"#;

const SCHEDULING: &str = r#"protocol = "tasks"
run.duration = "12s"
policy.trust = "none"
params.heartbeat = "3s"
workload = { kind = "constant", every = "400ms", count = 12, to = "0", command = { tasks = 6, work = "300ms", input = "20kB" } }
fault = [{ kind = "crash", target = "3", at = "3s", lasts = "700ms" }]
"#;

const SYNC: &str = r#"protocol = "documents"
run.duration = "6s"
workload = [
  { kind = "poisson", every = "150ms", to = "0", command = { documents = 2, bytes = 400, write_copies = 3 } },
  { kind = "poisson", every = "150ms", to = "1", command = { documents = 2 } },
]
fault = [{ kind = "crash", target = "3", at = "3s", lasts = "700ms" }]
"#;

const STORAGE: &str = r#"protocol = "files"
run.duration = "7s"
workload = { kind = "constant", every = "200ms", start = "2s", count = 16, to = "0", command = { files = 4, sizes = ["30kB"], uploads = 0.4 } }
fault = [{ kind = "crash", target = "3", at = "3s", lasts = "2s" }]
"#;
