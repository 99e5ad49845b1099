//! The framework of Seedbed: it runs protocols as deterministic simulations, from a scenario file to a report.
//!
//! This crate knows no protocol, and has no real engine, so it builds quickly. A crate depends on it under the name `seedbed`,
//! as `seedbed new --protocol` shows. The package `seedbed-real` adds the real engine under the same names, and the package
//! `seedbed` adds all built-in protocols.
//!
//! A protocol is a sans-IO state machine that implements [`contract::Protocol`]; [`contract::Subject`] gives it parameters,
//! metrics and checks. [`cli`] makes a program of it, and [`check`] tests it in `cargo test`:
//!
//! ```no_run
//! # use seedbed_core_elections::raft::Raft as Mine;
//! # use seedbed_framework as seedbed;
//! fn main() -> std::process::ExitCode {
//!     seedbed::cli().protocol::<Mine>("mine").run()
//! }
//! ```

mod api;
mod check;
pub mod commands;
#[doc(hidden)]
pub mod embedding;
#[doc(hidden)]
pub mod program;
#[cfg(windows)]
mod wildcards;

pub use api::{reports, scenarios, sim};
pub use check::property::property_test;
#[doc(hidden)]
pub use check::property_scenario::PropertyTest;
pub use check::{Check, check, check_str, hunt};
pub use program::{Cli, cli};
pub use seedbed_contract as contract;
pub use seedbed_contract::{choice, history, ordered, settings, variants, written};
pub use seedbed_runner::execution::referee::Referee;
