//! Code that was not written for Seedbed, as the nodes of a simulation. The manual is `docs/simulate/libraries.md`.
//!
//! Implement [`Library`] for a type that holds the code, and register it with [`Cli::library`]. The type needs neither `Clone` nor
//! `Serialize`, and no probe. The engines for all libraries are compiled once, in this crate.
//!
//! This crate offers all that `seedbed-framework` does, under the same names. A crate depends on it under the name `seedbed`, as
//! `seedbed new --library` shows.

mod cli_methods;
pub mod library;
pub mod opaque;
mod program;

pub use library::Library;
pub use program::{Cli, check_library, cli};
pub use seedbed_framework::{
    Check, Referee, check, check_str, choice, commands, contract, history, hunt, ordered, property_test,
    reports, scenarios, settings, sim, variants, written,
};
