//! A program with all commands of Seedbed for one system, and for the policy in `policy.rs`.

mod policy;

use std::process::ExitCode;

fn main() -> ExitCode {
    seedbed::cli().register(policy::register).run()
}

/// A failure tells the command that repeats the run.
#[test]
fn the_checks_of_the_scenario_hold() {
    let registry = |_| policy::register(seedbed::scenarios::run::Registry::default());
    seedbed::Check::of_file("my-policy.toml".as_ref(), registry).quick().seeds(0..2);
}
