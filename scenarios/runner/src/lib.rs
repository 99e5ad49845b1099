//! What to run: the scenario format, workloads and sweeps, and the simulation of a scenario. Nothing here knows a protocol.

pub mod explain;
pub mod explore;
pub mod format;
pub mod hunt;
pub mod input;
pub mod library;
pub mod run;
pub mod scenario;
pub mod signals;
#[cfg(test)]
mod testing;
