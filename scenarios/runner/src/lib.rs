//! What to run: the scenario format, workloads and sweeps, and the simulation of a scenario. Nothing here knows a protocol.

mod batch;
mod common;
#[allow(missing_debug_implementations, reason = "the parts of a run hold protocols, which have none")]
mod execution;
mod experiment;
pub mod explain;
pub mod explore;
pub mod format;
pub mod hunt;
pub mod input;
pub mod library;
#[allow(missing_debug_implementations, reason = "the parts of a run hold protocols, which have none")]
mod plan;
#[allow(missing_debug_implementations, reason = "the parts of a run hold protocols, which have none")]
mod registry;
pub mod run;
pub mod scenario;
pub mod signals;
#[cfg(test)]
mod testing;
#[allow(missing_debug_implementations, reason = "the parts of a run hold protocols, which have none")]
mod workload;
