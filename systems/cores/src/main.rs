//! A small Seedbed: the simulator with the four cores and their scenarios, without the real engine.

use std::process::ExitCode;

use seedbed_core_documents::replica::Replica;
use seedbed_core_elections::{bully, raft, ring, swim};
use seedbed_core_files::Files;
use seedbed_core_tasks::cluster::Cluster;
use seedbed_framework::program::REAL_COMMANDS;
use seedbed_runner::library::Library;
// Only a crate that is named lends its optimised code.
use {
    seedbed_loop_documents as _, seedbed_loop_elections as _, seedbed_loop_files as _,
    seedbed_loop_tasks as _,
};

/// The allocator of the full build, so that experiments are as fast as there.
#[cfg(unix)]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const FULL_BUILD: &str = "`seedbed-cores` only simulates the four cores. The command `seedbed` has everything: in a clone, \
                          give the same arguments to `cargo run --profile quick --`";

/// How the names of the built-in scenarios begin that need another protocol.
const OF_OTHER_PROTOCOLS: &[&str] = &[
    "cache-",
    "chunks-",
    "distri",
    "edges-",
    "files-published",
    "kv-",
    "recipe-commit-by-size",
    "services-",
];

fn main() -> ExitCode {
    let mut scenarios = seedbed_scenarios::SCENARIOS.to_vec();
    scenarios.retain(|scenario| !OF_OTHER_PROTOCOLS.iter().any(|start| scenario.name.starts_with(start)));
    let library = Library { scenarios: scenarios.leak(), clusters: &[], larger_program: FULL_BUILD };
    seedbed_framework::cli()
        .protocol::<Cluster>("scheduler")
        .protocol::<raft::Raft>("raft")
        .protocol::<bully::Bully>("bully")
        .protocol::<ring::Ring>("ring")
        .protocol::<swim::Swim>("swim")
        .protocol::<Replica>("documents")
        .protocol::<Files>("files")
        .register(|registry| registry.with_alias("scheduler", "tasks").with_library(library))
        .lacking(REAL_COMMANDS)
        .run()
}
