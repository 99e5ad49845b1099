//! The four published systems, for both engines.

use seedbed_core_published::{chunks, distri, districloud, edges};
use seedbed_real::Registration;
use seedbed_runner::registry::Registry;

/// Adds `chunks`, `distri`, `districloud` and `edges` to a registry.
#[must_use]
#[inline(never)] // Otherwise, each crate that calls this compiles the engines again.
pub fn register(registry: Registry) -> Registry {
    let registry = Registration::<chunks::Chunks>::default().add_to(registry, "chunks");
    let registry = Registration::<distri::Distri>::default().add_to(registry, "distri");
    let registry = Registration::<districloud::DistriCloud>::default().add_to(registry, "districloud");
    Registration::<edges::Edges>::default().add_to(registry, "edges")
}
