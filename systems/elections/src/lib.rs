//! The elections and SWIM, for both engines. The package `seedbed-elections` in `program/` only simulates them.

use seedbed_core_elections::{bully, raft, ring, swim};
use seedbed_loop_elections as _; // Only a crate that is named lends its optimised code.
use seedbed_real::Registration;
use seedbed_runner::registry::Registry;

/// Adds `raft`, `bully`, `ring` and `swim` to a registry.
#[must_use]
#[inline(never)] // Otherwise, each crate that calls this compiles the engines again.
pub fn register(registry: Registry) -> Registry {
    let registry = Registration::<raft::Raft>::default().add_to(registry, "raft");
    let registry = Registration::<bully::Bully>::default().add_to(registry, "bully");
    let registry = Registration::<ring::Ring>::default().add_to(registry, "ring");
    Registration::<swim::Swim>::default().add_to(registry, "swim")
}
