//! A small Seedbed: the simulator with the elections and SWIM. It builds in a fraction of the time that the full build takes.

use std::process::ExitCode;

use seedbed_core_elections::{bully, raft, ring, swim};
use seedbed_framework::program::REAL_COMMANDS;
use seedbed_loop_elections as _;
use seedbed_runner::library::{Builtin, Library}; // Only a crate that is named lends its optimised code.

macro_rules! scenarios {
    ($($name:literal)*) => {
        &[$(Builtin { name: $name, text: include_str!(concat!("../../../../scenarios/", $name, ".toml")) },)*]
    };
}

/// The built-in scenarios that need no other protocol, in the order of their names.
const SCENARIOS: &[Builtin] = scenarios![
    "election-partitions"
    "election-raft-figure-16"
    "election-raft-timeouts"
    "quickstart"
    "swim-lifeguard"
    "template"
];

const FULL_BUILD: &str = "`seedbed-elections` only simulates elections and SWIM. Give the same arguments to \
                          `cargo run --profile quick -p seedbed-cores --` to simulate the other cores, or to \
                          `cargo run --profile quick --` for the full build";

fn main() -> ExitCode {
    let library = Library { scenarios: SCENARIOS, clusters: &[], larger_program: FULL_BUILD };
    seedbed_framework::cli()
        .protocol::<raft::Raft>("raft")
        .protocol::<bully::Bully>("bully")
        .protocol::<ring::Ring>("ring")
        .protocol::<swim::Swim>("swim")
        .register(|registry| registry.with_library(library))
        .lacking(REAL_COMMANDS)
        .run()
}
