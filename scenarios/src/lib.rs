//! What to run: the scenario format, both engines, all built-in protocols, and the built-in scenarios.
//!
//! This crate joins the packages `seedbed-runner` and `seedbed-real`, which know no protocol, with all built-in systems.

#[cfg(all(feature = "real", unix))]
pub mod explain;
pub mod library;
pub mod run;

#[cfg(all(feature = "real", unix))]
pub use seedbed_real::{deploy, engine as real};
#[cfg(not(all(feature = "real", unix)))]
pub use seedbed_runner::explain;
pub use seedbed_runner::{explore, format, hunt, input, scenario};
/// Recordings of real nodes, for those who replay them.
#[cfg(all(feature = "real", unix))]
pub use seedbed_runtime::recording;
