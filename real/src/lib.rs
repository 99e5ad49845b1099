//! The real engine of Seedbed: scenarios on real sockets, deployed nodes, and the commands for clusters.
//!
//! This crate offers all that `seedbed-framework` and `seedbed-library` do, under the same names. So a program gains the real engine when it
//! depends on this crate instead, and its source stays as it is. Like the framework, it knows no protocol.

pub mod commands;
pub mod deploy;
pub mod engine;
mod machines;
mod program;
mod recorded;
mod recorder;
mod registration;

pub use program::{Cli, check, check_str, cli, hunt, opaque_driver};
pub use registration::{Entry, RecordedCluster, Registration, find};
pub use seedbed_framework::{
    Check, Referee, choice, contract, history, ordered, property_test, reports, scenarios, settings, sim,
    variants, written,
};
pub use seedbed_library::{Library, check_library, library, opaque};
pub use seedbed_runtime as transport;

/// Plumbing between the crates of Seedbed. It may change in any version.
#[doc(hidden)]
pub mod __private {
    pub use crate::commands::backoff::Backoff;
    pub use crate::deploy::additions::{Additions, ClusterKeys, NodeKeys, set_private_reads};
    pub use crate::deploy::duplicate::duplicate_warning;
    pub use crate::deploy::embedded::{
        Application, EmbeddedOptions, LogSink, NODE_FILE, create_cluster, serve_embedded, with_fixed_port,
    };
    pub use crate::deploy::owner::is_asked_to_stop;
    pub use crate::deploy::placement::NodeTable;
    pub use crate::deploy::programs::{
        CLEANUPS, JobNeeds, LifeHooks, LocalPrograms, OfferPrograms, Program, ProgramHooks, ProgramJobs,
        ProgramList, ValueKind, write_programs,
    };
    pub use crate::deploy::site::drain;
    pub use crate::registration::with_programs;
}
