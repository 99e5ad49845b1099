//! `seedbed explore`.

use std::fmt::Write;
use std::path::PathBuf;
use std::time::Instant;

use anyhow::{Error, bail};
use clap::Args;
use seedbed_contract::ready::LINEARIZABLE;
use seedbed_runner::experiment::Point;
use seedbed_runner::registry::Registry;
use seedbed_runner::scenario::{Check, Rule};

use super::{Chosen, Jobs, Strictness};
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
    #[command(flatten)]
    strictness: Strictness,
}

impl Explore {
    pub(super) fn execute(self, registry: &Registry) -> Done {
        let chosen = Chosen { file: self.file, seed: 0, set: self.set, quick: false };
        let (experiment, target) = self.strictness.apply(&chosen).load(registry)?;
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
        if target.crash_stop().is_some() && scenario.explore.crashes > 0 {
            eprintln!("note: crash-stop does not apply: a node restarts after each of `explore.crashes`");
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
        for check in &found.checks {
            match found.may_miss {
                true => writeln!(text, "? {check}: no violation found, but not judged")?,
                false => writeln!(text, "\u{2713} {check}")?,
            }
        }
        let of_file = unjudged_of_file(&experiment.points[0], &found.checks);
        let is_in_file = |rule: &Rule| {
            scenario
                .check
                .iter()
                .any(|check| applies(check, &experiment.points[0]) && check.rule().as_ref() == Some(rule))
        };
        let others = target.rules().iter().filter(|rule| !is_in_file(rule));
        let others: Vec<Unjudged> = others
            .filter_map(|rule| {
                Some(Unjudged { label: rule.to_string(), why: why_unjudged(rule, &found.checks)? })
            })
            .collect();
        for Unjudged { label, why } in of_file.iter().chain(&others) {
            writeln!(text, "\u{2013} {label}: not judged, because {why}")?;
        }
        for name in target.unchecked() {
            writeln!(text, "\u{2013} {name}: unchecked, as the scenario asks")?;
        }
        // A failure concerns only the sorts of checks that a search without a clock can judge. A check that the file does not ask for
        // may belong to an unused feature.
        let is_missed = |rule: &&Rule| {
            why_unjudged(rule, &found.checks) == Some(OUT_OF_REACH)
                && (is_in_file(rule) || found.checks.is_empty())
                && target.required_checks().contains(&rule.to_string())
        };
        let missed: Vec<&Rule> = target.rules().iter().filter(is_missed).collect();
        for rule in &missed {
            writeln!(text, "\u{2717} {rule}: the search has not judged it")?;
        }
        if found.may_miss {
            text +=
                "note: the probe does not implement `Probe::memory`, so merged states may hide violations\n";
        }
        print(&marked(&text))?;
        if !scenario.check.is_empty() && of_file.len() == scenario.check.len() {
            bail!("`explore` judged none of the file's checks: use `run`, or add a check that it can judge");
        }
        Ok(if !missed.is_empty() { Verdict::Violated } else { Verdict::Holds })
    }
}

/// A check of which the search says nothing.
struct Unjudged {
    label: String,
    why: &'static str,
}

const OUT_OF_REACH: &str = "it needs a clock, the end of a run, or events that the search has not reached";

fn applies(check: &Check, point: &Point) -> bool {
    check.is_for(&point.scenario.protocol)
        && check.only.iter().all(|(axis, label)| point.labels.contains(&(axis.clone(), label.value.clone())))
}

fn why_unjudged(rule: &Rule, judged: &[String]) -> Option<&'static str> {
    Some(match rule {
        Rule::Always(_, from) if !from.is_zero() => "`from` needs a clock",
        _ if judged.contains(&rule.to_string()) => return None,
        Rule::Promise(name) if name == LINEARIZABLE.name => "only a whole run has a history",
        Rule::Promise(_) | Rule::Always(..) => OUT_OF_REACH,
        Rule::Eventually(..) => "`eventually` needs a run that heals",
        Rule::Metric(_) => "only `run` measures metrics",
    })
}

/// The checks of the file that are not among the judged ones.
fn unjudged_of_file(point: &Point, judged: &[String]) -> Vec<Unjudged> {
    let unjudged = |check: &Check| {
        let rule = check.rule()?;
        let why = if !applies(check, point) {
            "it is meant for another protocol or point"
        } else if point.ready.rules().contains(&rule) {
            why_unjudged(&rule, judged)?
        } else {
            "the scenario leaves it out"
        };
        Some(Unjudged { label: check.label(), why })
    };
    point.scenario.check.iter().filter_map(unjudged).collect()
}
