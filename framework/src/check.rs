//! Scenarios in `cargo test`: many seeds in one call, which fails with the command that repeats a violation.

mod hunt;
pub(crate) mod property;
pub(crate) mod property_scenario;

use std::fmt::Write as _;
use std::io::Write as _;
use std::ops::Range;
use std::path::{Path, PathBuf};

use property_scenario::PropertyTest;
use seedbed_contract::Subject;
use seedbed_contract::policy::{Definition, KindOf, Policy};
use seedbed_contract::settings::Value;
use seedbed_reports::Experiment as Tables;
use seedbed_reports::fairness::gaps;
use seedbed_runner::batch::{Results, run_all};
use seedbed_runner::common::scratch::Scratch;
use seedbed_runner::experiment::source::Source;
use seedbed_runner::experiment::{Experiment, Request, Seeds};
use seedbed_runner::format::{Document, Report};
use seedbed_runner::registry::Registry;

/// Tests a protocol with the scenario of a file.
///
/// The path is relative to the folder of the package. The scenario's key `protocol` sets the name of the protocol.
pub fn check<P: Subject>(file: impl AsRef<Path>) -> Check {
    Check::of_file(file.as_ref(), registry_with::<P>)
}

/// Tests a protocol with a scenario that is given as text.
pub fn check_str<P: Subject>(scenario: &str) -> Check {
    Check::of_text(scenario, registry_with::<P>)
}

/// Does what `seedbed hunt FILE --runs N` does, at every point of the scenario. Short for `check(file).hunt(runs)`.
///
/// # Panics
/// If a check is violated. The message contains the shrunk scenario.
#[track_caller]
pub fn hunt<P: Subject>(file: impl AsRef<Path>, runs: u64) {
    check::<P>(file).hunt(runs);
}

fn registry_with<P: Subject>(name: &'static str) -> Registry {
    Registry::default().with::<P>(name)
}

/// A test of a protocol with a scenario. [`seeds`](Check::seeds) runs it.
#[derive(Debug)]
#[must_use = "nothing runs before `seeds` or `hunt`"]
pub struct Check {
    /// The scenario's file, or the one that is written if somebody has to repeat a run.
    file: PathBuf,
    text: Option<String>,
    /// With `text`, the temporary folder of `file`. It stays only if that file is written.
    folder: Option<Scratch>,
    request: Request,
    hunt_seed: Option<u64>,
    /// Set if Seedbed has written the scenario.
    property_test: Option<PropertyTest>,
    register: fn(&'static str) -> Registry,
    policies: Vec<Definition>,
}

/// The name of the protocol under test, if the scenario has no key `protocol` outside its sweep.
const UNNAMED: &str = "tested";
/// The name under which a scenario is saved that somebody has to repeat.
const SAVED_FILE: &str = "check.toml";
/// At most this many violations are reported.
const TOLD_MAX: usize = 5;

impl Check {
    /// What [`check`] returns, with other protocols in addition to the one under test. `register` gets the name that the scenario gives
    /// its protocol.
    pub fn of_file(file: &Path, register: fn(&'static str) -> Registry) -> Self {
        Self {
            file: file.into(),
            text: None,
            folder: None,
            request: Request::default(),
            hunt_seed: None,
            property_test: None,
            register,
            policies: Vec::new(),
        }
    }

    /// The same for a scenario that is given as text.
    ///
    /// # Panics
    /// If no temporary folder can be created.
    pub fn of_text(scenario: &str, register: fn(&'static str) -> Registry) -> Self {
        let folder =
            Scratch::new().expect("cannot create a temporary folder; set TMPDIR to a writable folder");
        let check = Self::of_file(&folder.path().join(SAVED_FILE), register);
        Self { text: Some(scenario.into()), folder: Some(folder), ..check }
    }

    /// Adds the policy `P` of the kind `K`, as [`Cli::policy`](crate::Cli::policy) does.
    #[track_caller]
    pub fn policy<K: KindOf<P> + ?Sized, P: Policy>(mut self) -> Self {
        self.policies.push(Definition::of::<K, P>());
        self
    }

    /// Sets a key of the scenario, or selects one value of an axis of its sweep, like `--set`.
    pub fn set(mut self, key: &str, value: impl ToString) -> Self {
        self.request.sets.push((key.into(), value.to_string()));
        if let Some(test) = &mut self.property_test {
            test.set_keys.push(key.into());
            self.text = Some(test.scenario());
        }
        self
    }

    /// Applies the scenario's `[quick]` table, which makes runs shorter or fewer.
    pub fn quick(mut self) -> Self {
        self.request.is_quick = true;
        self
    }

    /// Turns on strict mode: the test also fails if no check is exercised. Without `[[check]]`, it then also fails if no run could
    /// judge one of the protocol's checks.
    pub fn strict(self) -> Self {
        self.set("strict", true)
    }

    /// Runs every point of the scenario with these seeds, in parallel on all cores.
    ///
    /// # Panics
    /// If a check is violated. The message contains the name of the check, the seed, and the command that
    /// repeats the run event by event. Also if the scenario is invalid, or `seeds` is empty.
    #[track_caller]
    pub fn seeds(self, seeds: Range<u64>) {
        if let Err(said) = self.run(&seeds) {
            panic!("{said}");
        }
    }

    fn run(mut self, seeds: &Range<u64>) -> Result<(), String> {
        let seeds: Seeds = format!("{}..{}", seeds.start, seeds.end).parse()?;
        self.request.seeds = Some(seeds);
        let (experiment, _) = self.load().map_err(|report| report.render(false))?;
        let Results { tables, tally, .. } = run_all(&experiment, &|_| ());
        tables.inputs().for_each(|input| show(&input));
        tables.warnings().for_each(|warning| show(&format_args!("warning: {warning}")));
        gaps(&tables).for_each(|gap| show(&format_args!("warning: {gap}")));
        if tally.broken_runs == 0 && tally.broken_checks == 0 {
            return Ok(());
        }
        // The command needs a file. Without one, seed and message still tell enough.
        if let (Some(text), Some(folder)) = (&self.text, self.folder.take())
            && std::fs::write(&self.file, text).is_ok()
        {
            folder.keep();
        }
        Err(told(&tables, tally.broken_runs))
    }

    fn load(&self) -> Result<(Experiment, Registry), Report> {
        let document = match &self.text {
            None => Document::load(&self.file)?,
            Some(text) => Document::parse("scenario", text)?,
        };
        let named = document.root().table().and_then(|table| table.find("protocol"));
        let registry = match named.map(|node| &node.value) {
            // A registry keeps names for as long as the program runs.
            Some(Value::Text(name)) => (self.register)(name.clone().leak()),
            // A sweep may name the protocol, among those that are built in.
            _ => (self.register)(UNNAMED),
        };
        let registry = self.policies.iter().cloned().fold(registry, Registry::with_policy_definition);
        let file = dunce::canonicalize(&self.file).unwrap_or_else(|_| self.file.clone());
        Ok((Experiment::read(&Source::of(document, &file), &registry, self.request.clone())?, registry))
    }
}

/// Prints a line even if the test passes, when the harness would swallow that of `eprintln!`.
fn show(line: &dyn std::fmt::Display) {
    // Nobody may be listening.
    let _ = writeln!(std::io::stderr(), "{line}");
}

/// The checks that did not come out as they should, each with the first run that shows it.
fn told(tables: &Tables, broken_runs: usize) -> String {
    let mut text = format!("{broken_runs} of {} runs violate a check", tables.runs.len());
    let named = tables.checks.iter().filter(|check| check.is_unexpected());
    let mut failed: Vec<(&String, &str)> = named.map(|check| (&check.name, check.about.as_str())).collect();
    // The table of checks lacks those that the scenario does not name.
    for violation in &tables.violations {
        if failed.iter().all(|(name, _)| **name != violation.check) {
            failed.push((&violation.check, ""));
        }
    }
    for (name, about) in failed.into_iter().take(TOLD_MAX) {
        let seen = tables.violations.iter().find(|violation| violation.check == *name);
        // Writing to a string cannot fail.
        let _ = match seen {
            None => write!(text, "\n\u{2717} {name}: {about}"),
            Some(seen) => {
                let at = seen.at_s.map_or_else(String::new, |at| format!(" at {at} s"));
                let (seed, message) = (seen.seed, &seen.message);
                let command = seen.command.replacen("seedbed", &program(), 1);
                write!(text, "\n\u{2717} {name}: seed {seed}{at}: {message}\n    {command}")
            }
        };
    }
    // A run that the machine has failed violates no check, so only a warning tells of it.
    text.extend(tables.warnings().map(|warning| format!("\nwarning: {warning}")));
    text
}

/// What runs the binary of the package under test, which must know its protocol: see [`cli`](crate::cli).
fn program() -> String {
    match std::env::var("CARGO_PKG_NAME") {
        Ok(package) => format!("cargo run -p {package} --"),
        Err(_) => "seedbed".into(),
    }
}

#[cfg(test)]
mod tests {
    use seedbed_core_elections::raft::Raft;

    use super::*;

    /// An election that is not to be.
    const SCENARIO: &str = "protocol = \"mine\"\nrun = { duration = \"2s\", heal = \"1s\" }\ncluster.nodes = 3\n[[check]]\n\
                          metric = \"elections < 1\"\n";

    #[test]
    fn a_violation_is_told_with_the_command_that_repeats_it() {
        let said = check_str::<Raft>(SCENARIO).set("cluster.nodes", 2).run(&(5..7)).unwrap_err();
        let lines: Vec<&str> = said.lines().collect();
        assert_eq!(lines[0], "2 of 2 runs violate a check");
        assert!(lines[1].starts_with("\u{2717} elections < 1: seed 5: elections is "), "{said}");
        let (program, arguments) = lines[2].trim().split_once(" replay ").expect("a command");
        assert_eq!(program, "cargo run -p seedbed-framework --");
        assert!(arguments.ends_with(".toml --seed 5 --set cluster.nodes=2 --log -"), "{said}");
        let file = arguments.split(' ').next().expect("a file");
        assert_eq!(std::fs::read_to_string(file).expect("it was written for the command"), SCENARIO);
        std::fs::remove_file(file).expect("a file of the test");
    }

    #[test]
    fn a_wrong_scenario_or_no_seed_is_told() {
        let said = check_str::<Raft>("run.durration = \"2s\"").run(&(0..1)).unwrap_err();
        assert!(said.contains("did you mean `duration`?"), "{said}");
        let said = check::<Raft>("nowhere.toml").run(&(0..1)).unwrap_err();
        assert!(said.contains("nowhere.toml"), "{said}");
        assert!(check_str::<Raft>(SCENARIO).run(&(3..3)).unwrap_err().contains("contains no seed"));
    }
}
