//! A small Seedbed: the simulator with the four cores and their scenarios, without the real engine.

use std::process::ExitCode;

use seedbed_core_documents::replica::Replica;
use seedbed_core_elections::{bully, raft, ring, swim};
use seedbed_core_files::Files;
use seedbed_core_tasks::cluster::Cluster;
use seedbed_framework::__private::REAL_COMMANDS;
use seedbed_framework::scenarios::library::{Builtin, Library};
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

fn main() -> ExitCode {
    let library = Library { scenarios: SCENARIOS, clusters: &[], larger_program: FULL_BUILD };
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

macro_rules! scenarios {
    ($($name:literal)*; recipes: $($recipe:literal)*) => {
        &[
            $(Builtin { name: $name, text: include_str!(concat!("../../../scenarios/", $name, ".toml")) },)*
            $(Builtin {
                name: concat!("recipe-", $recipe),
                text: include_str!(concat!("../../../scenarios/recipes/", $recipe, ".toml")),
            },)*
        ]
    };
}

/// The built-in scenarios that need no other protocol, in the order of their names, and then the recipes.
const SCENARIOS: &[Builtin] = scenarios![
    "batch-heuristics"
    "dag-churn-trust"
    "dag-workflows"
    "election-partitions"
    "election-raft-figure-16"
    "election-raft-timeouts"
    "election-split-votes"
    "files-chunk-lengths"
    "files-chunk-size"
    "files-codes"
    "files-durability"
    "files-faults"
    "files-multipart"
    "files-repair"
    "files-year"
    "hub-failover"
    "quickstart"
    "scheduler-scale"
    "shares-faults"
    "swim-lifeguard"
    "sync-bytes"
    "sync-conflicts"
    "sync-flaws"
    "sync-forged"
    "sync-old-copies"
    "sync-overlays"
    "sync-partition"
    "sync-quorums"
    "sync-skew"
    "sync-staleness"
    "sync-tombstones"
    "template"
    "trust-saboteurs"
    "trust-whitewash";
    recipes:
    "chunk-size"
    "election-loss"
    "election-partition"
    "election-timeouts"
    "failover-by-size"
    "file-availability"
    "hedged-reads"
    "hot-file"
    "large-blocks"
    "lazy-repair"
    "leader-availability"
    "load-balancing"
    "master-bottleneck"
    "offloading"
    "placement"
    "priority-classes"
    "queue-order"
    "quorum-latency"
    "repair-time"
    "scalability"
    "stale-reads"
    "sync-loss"
    "sync-traffic"
    "topology"
    "unequal-machines"
    "upload-latency"
    "worker-crashes"
];
