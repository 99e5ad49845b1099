//! Reads scenario files, runs them, and hunts for bugs with them. Nothing here knows a protocol.
//!
//! Each module imports only earlier ones, which `module_order.rs` tests.
//!
//! A file is named after its main type, and the type that gives a folder its name is in `mod.rs`.

#![allow(missing_debug_implementations, reason = "the parts of a run hold protocols, which have none")]

// Reading a scenario.
pub mod format;
pub mod input;
pub mod library;
pub mod scenario;
pub mod signals;

// Running it, in the order of imports.
pub mod common;

pub mod plan;

pub mod workload;

pub mod execution;

pub mod registry;

pub mod experiment;

pub mod batch;

// Finding and explaining bugs.
pub mod explain;
pub mod explore;
pub mod hunt;

#[cfg(test)]
mod module_order;
#[cfg(test)]
mod testing;
