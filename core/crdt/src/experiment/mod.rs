//! What only experiments need: clients, metrics and checks.
#![expect(missing_debug_implementations, reason = "they hold the user's type")]

mod history;
mod holders;
pub mod judge;
pub(crate) mod laws;
pub(crate) mod probe;
mod reads;
mod spreading;
pub(crate) mod staleness;
pub(crate) mod workload;
