//! `seedbed explore`.

use std::fmt::Write;
use std::path::PathBuf;
use std::time::Instant;

use anyhow::{Error, bail};
use clap::Args;
use seedbed_runner::run::{Point, Registry};
use seedbed_runner::scenario::{Check, Rule};

use super::{Chosen, Jobs};
use crate::commands::{Done, Verdict, assignment, marked, print};

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed explore small.toml
  seedbed explore small.toml --set explore.timers=2 --set explore.crashes=1")]
pub(in crate::commands) struct Explore {
    /// A scenario file, or the name of a built-in scenario
    file: PathBuf,
    /// Override a key of the file, or choose a point of its sweep
    #[arg(long, value_name = "KEY=VALUE", value_parser = assignment)]
    set: Vec<(String, String)>,
    #[command(flatten)]
    jobs: Jobs,
}

impl Explore {
    pub(super) fn execute(self, registry: &Registry) -> Done {
        let (experiment, target) =
            Chosen { file: self.file, seed: 0, set: self.set, quick: false }.load(registry)?;
        super::refuse_past(&experiment)?;
        let scenario = &experiment.points[0].scenario;
        if !scenario.workload.is_empty() || !scenario.fault.is_empty() {
            eprintln!("note: `[workload]` and `[[fault]]` do not apply: write `[[command]]` and `[explore]`");
        }
        if scenario.network.ordered {
            eprintln!(
                "note: `network.ordered` does not apply: the search also lets messages overtake each other"
            );
        }
        let began = Instant::now();
        let found = self.jobs.pool()?.install(|| target.explore()).map_err(Error::msg)?;
        let rate = |count: u64| count as f64 / began.elapsed().as_secs_f64();
        eprintln!(
            "{:.0} states and {:.0} transitions per second",
            rate(found.states),
            rate(found.transitions)
        );
        let mut text = format!("{} states, {} transitions", found.states, found.transitions);
        if let Some(run) = found.counterexample {
            writeln!(text, "\n\u{2717} {}: {}", run.check, run.message)?;
            run.events
                .iter()
                .zip(1..)
                .try_for_each(|(event, number)| writeln!(text, "{number:5}  {event}"))?;
            return print(&marked(&text)).map(|()| Verdict::Violated);
        }
        match found.is_complete {
            true => writeln!(text, ": no state is left")?,
            false => writeln!(text, ": incomplete, all runs of up to {} events", found.depth)?,
        }
        found.checks.iter().try_for_each(|check| writeln!(text, "\u{2713} {check}"))?;
        let unjudged = unjudged(&experiment.points[0], registry, &found.checks);
        for Unjudged { label, why } in &unjudged {
            writeln!(text, "\u{2013} {label}: not judged, because {why}")?;
        }
        if found.may_miss {
            text +=
                "note: the probe does not implement `Probe::memory`, so merged states may hide violations\n";
        }
        print(&marked(&text))?;
        if !scenario.check.is_empty() && unjudged.len() == scenario.check.len() {
            bail!("`explore` judged none of the file's checks: use `run`, or add a check that it can judge");
        }
        Ok(Verdict::Holds)
    }
}

/// A check of which the search says nothing.
struct Unjudged {
    label: String,
    why: &'static str,
}

const AT_END: &str = "it is decided at the end of a run";

/// The checks of a point that are not among the judged ones: those of the file, or else those of the protocol.
fn unjudged(point: &Point, registry: &Registry, judged: &[String]) -> Vec<Unjudged> {
    let scenario = &point.scenario;
    let is_judged = |name: &str| judged.iter().any(|judged| judged == name);
    if scenario.check.is_empty() {
        let promises = registry.find(&scenario.protocol).map_or_else(Vec::new, |entry| entry.checks());
        let left = promises.into_iter().filter(|promise| !is_judged(promise.name));
        return left.map(|promise| Unjudged { label: promise.name.into(), why: AT_END }).collect();
    }
    let unjudged = |check: &Check| {
        let applies = check.is_for(&scenario.protocol)
            && check
                .only
                .iter()
                .all(|(axis, label)| point.labels.contains(&(axis.clone(), label.value.clone())));
        let why = match check.rule()? {
            _ if !applies => "it is meant for another protocol or point",
            Rule::Promise(name) if is_judged(&name) => return None,
            Rule::Promise(_) => AT_END,
            Rule::Always(_, from) if from.is_zero() => return None,
            Rule::Always(..) => "`from` needs a clock",
            Rule::Eventually(..) => "`eventually` needs a run that heals",
            Rule::Metric(_) => "only `run` measures metrics",
        };
        Some(Unjudged { label: check.label(), why })
    };
    scenario.check.iter().filter_map(unjudged).collect()
}
