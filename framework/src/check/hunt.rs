//! A hunt in a test.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::path::PathBuf;

use seedbed_runner::common::scratch::Scratch;
use seedbed_runner::common::shell::quoted;
use seedbed_runner::explain::Side;
use seedbed_runner::hunt::{Finding, Search, Shrunk, Target};

use super::{Check, SAVED_FILE, program, show};
use crate::commands::hunt::shrinking::shrink_in_test;

const SEED_VARIABLE: &str = "SEEDBED_SEED";

impl Check {
    /// Sets the seed of [`hunt`](Self::hunt). The default is the environment variable `SEEDBED_SEED`, or else 0.
    pub const fn hunt_seed(mut self, seed: u64) -> Self {
        self.hunt_seed = Some(seed);
        self
    }

    /// Searches this many runs of every point for a violation, with faults of its own choice. The same
    /// [seed](Self::hunt_seed) gives the same search.
    ///
    /// # Panics
    /// If a check is violated, named or not: the message contains the seed and the shrunk scenario. If no run has
    /// judged a check of `[[check]]`. Also if the scenario or the seed is invalid, the machine fails a run, or `runs` is 0.
    #[track_caller]
    pub fn hunt(self, runs: u64) {
        assert!(runs > 0, "a hunt needs at least one run");
        if let Err(said) = self.search(runs) {
            panic!("{said}");
        }
    }

    fn search(&self, runs: u64) -> Result<(), String> {
        let seed = seed(self.hunt_seed, &std::env::var_os(SEED_VARIABLE).unwrap_or_default())?;
        let (experiment, registry) = self.load().map_err(|report| report.render(false))?;
        let mut warned = BTreeSet::new();
        let mut warn = |text: &str| {
            if warned.insert(text.to_owned()) {
                show(&format_args!("warning: {text}"));
            }
        };
        for point in &experiment.points {
            let target = Target::new(&experiment, point, &registry)?;
            let runs = match point.labels.first() {
                Some((_, label)) if self.property_test.is_some() => super::PropertyTest::runs_of(label, runs),
                _ => runs,
            };
            let mut search = Search::new(&target, seed);
            while search.advance(runs) && search.findings.is_empty() {}
            search.tally().warnings().for_each(|text| warn(text));
            if let Some(Finding { case, failure, run, .. }) = search.findings.first() {
                let shrunk = shrink_in_test(&target, case, failure);
                if self.property_test.is_some() {
                    return Err(format!(
                        "run {run} violates {}\n\n{}\n\nThe hunt had the seed {seed}.",
                        shrunk.failure,
                        story(&shrunk)
                    ));
                }
                return Err(format!(
                    "run {run} violates {}. The hunt had the seed {seed}. Save this scenario, and run `{} explain FILE`:\n\n{}",
                    failure.check,
                    program(),
                    shrunk.text
                ));
            }
            search.ensure_verdict()?;
            let tally = search.tally();
            let failures = tally.never_judged(&target);
            if !failures.is_empty() {
                return Err([failures, tally.gaps(&target)].concat().join("\n"));
            }
            tally.faults(&target).iter().for_each(|line| eprintln!("{line}"));
            // Such points lack the conditions on purpose, and those of fixed sizes have all their further gaps.
            if self.property_test.is_some() && point.scenario.hunt.params {
                continue;
            }
            tally.gaps(&target).iter().for_each(|text| warn(text));
        }
        Ok(())
    }
}

/// What has led to the failure, its scenario, and the commands that show it again.
fn story(shrunk: &Shrunk) -> String {
    let sentences: Vec<String> = match Side::Run(shrunk.case.clone()).end() {
        Ok(trace) => {
            trace.story().zip(1..).map(|(sentence, number)| format!("{number:3}. {sentence}")).collect()
        }
        Err(why) => vec![format!("The run has no story: {why}")],
    };
    let commands = match save(&shrunk.text) {
        Ok(path) => {
            let file = quoted(&path.to_string_lossy());
            format!("    {0} replay {file} --seed 0 --log -\n    {0} explain {file}", program())
        }
        Err(error) => format!("Cannot save this scenario in the temporary folder: {error}"),
    };
    [&sentences.join("\n"), shrunk.text.trim_end(), &commands].join("\n\n")
}

/// Writes a scenario into a temporary folder that stays.
fn save(scenario: &str) -> std::io::Result<PathBuf> {
    let folder = Scratch::new()?;
    let path = folder.path().join(SAVED_FILE);
    std::fs::write(&path, scenario)?;
    folder.keep();
    Ok(path)
}

fn seed(of_caller: Option<u64>, variable: &OsStr) -> Result<u64, String> {
    match of_caller {
        Some(seed) => Ok(seed),
        None if variable.is_empty() => Ok(0),
        None => {
            // `seedbed hunt --seed` takes no larger one.
            let seed =
                variable.to_str().and_then(|text| text.parse().ok()).filter(|seed: &u64| *seed < 1 << 63);
            seed.ok_or_else(|| {
                format!("{SEED_VARIABLE} is `{}`: expected a whole number below 2^63", variable.display())
            })
        }
    }
}

#[cfg(test)]
mod tests {
    use seedbed_core_elections::raft::Raft;

    use super::*;
    use crate::check::check_str;

    #[test]
    fn the_seed_comes_from_the_caller_or_else_the_environment_or_is_zero() {
        assert_eq!(seed(Some(3), "7".as_ref()), Ok(3));
        assert_eq!(seed(None, "7".as_ref()), Ok(7));
        assert_eq!(seed(None, "".as_ref()), Ok(0));
        assert!(seed(None, "-1".as_ref()).unwrap_err().contains("expected a whole number"));
    }

    #[test]
    fn a_finding_names_the_seed_of_its_hunt() {
        let scenario = r#"
            protocol = "mine"
            run.duration = "10ms"
            check = [{ always = "one-leader" }]
        "#;
        let said = check_str::<Raft>(scenario).hunt_seed(9).search(1).unwrap_err();
        assert!(said.contains("The hunt had the seed 9."), "{said}");
    }
}
