//! The real engine of Seedbed: scenarios on real sockets, deployed nodes, and the commands for clusters.
//!
//! This crate offers all that `seedbed-framework` and `seedbed-library` do, under the same names. So a program gains the real engine when it
//! depends on this crate instead, and its source stays as it is. Like the framework, it knows no protocol.

pub mod commands;
#[doc(hidden)]
pub mod deploy;
#[doc(hidden)]
pub mod engine;
mod machines;
mod program;
mod recorded;
mod recorder;
mod registration;
pub mod transport;

pub use program::{Cli, check, check_str, cli, hunt, opaque_driver};
#[doc(hidden)]
pub use registration::{Entry, RecordedCluster, Registration, find};
pub use seedbed_framework::{
    Check, Referee, choice, contract, history, ordered, property_test, reports, scenarios, settings, sim,
    variants, written,
};
pub use seedbed_library::{Library, check_library, library, opaque};
