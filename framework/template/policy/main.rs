//! A program with all commands of Seedbed for one system, and for the policy in `policy.rs`.

mod policy;

use std::process::ExitCode;

use seedbed::scenarios::library::Library;
use seedbed::scenarios::run::Registry;

fn main() -> ExitCode {
    #[cfg(not(feature = "real"))]
    let cli = seedbed::cli();
    #[cfg(feature = "real")]
    let cli = seedbed_real::cli().COMMANDS;
    cli.register(register).run()
}

/// Lets scenarios name the system and the policy.
fn register(registry: Registry) -> Registry {
    #[cfg(not(feature = "real"))]
    let registry = registry.SIMULATED;
    #[cfg(feature = "real")]
    let registry = seedbed_system_SYSTEM::register(registry);
    let larger_program =
        "`cargo run --features real` adds the real engine, and the command `seedbed` has all other systems";
    policy::register(registry).with_library(Library { larger_program, ..Library::default() })
}

/// A failure tells the command that repeats the run.
#[test]
fn the_checks_of_the_scenario_hold() {
    seedbed::Check::of_file("my-policy.toml".as_ref(), |_| register(Registry::default())).quick().seeds(0..2);
}
