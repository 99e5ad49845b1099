//! Seedbed runs distributed systems as deterministic simulations, from a scenario file to a report.
//!
//! In `cargo test`, one call runs a scenario with many seeds. It panics if a check is violated, with the seed
//! and the command that repeats the run event by event:
//!
//! ```
//! use seedbed::election::raft::Raft; // or a protocol of your own
//!
//! seedbed::check::<Raft>("tests/golden/raft.toml").set("run.duration", "20s").seeds(0..10);
//! ```
//!
//! The test can also contain the scenario:
//!
//! ```
//! # use seedbed::election::raft::Raft;
//! seedbed::check_str::<Raft>(r#"
//!     protocol = "raft"
//!     cluster.nodes = 3
//!     run = { duration = "20s", heal = "5s" }
//!
//!     [[fault]]
//!     kind = "crash"
//!     target = "leader"
//!     every = "4s"
//!     lasts = "1s"
//!
//!     [[check]]
//!     eventually = "one-leader"
//! "#)
//! .seeds(0..10);
//! ```
//!
//! A protocol is a sans-IO state machine that implements [`contract::Protocol`]; [`contract::Subject`] gives
//! it parameters, metrics and checks. One call registers it with a command of your own:
//!
//! ```no_run
//! # use seedbed::chunks::Chunks as Mine;
//! fn main() -> std::process::ExitCode {
//!     seedbed::cli().protocol::<Mine>("mine").run()
//! }
//! ```
//!
//! The four cores are [`scheduler`], [`election`], [`sync`] (database sync) and [`objects`] (chunked storage). The module
//! [`chunks`] is a model of a published store, with its flaws.

mod cores;
mod program;
#[doc(hidden)]
pub mod protocols;
#[cfg(all(test, feature = "real", unix))]
mod reference;

pub use cores::{cache, chunks, election, objects, replication, scheduler, sync};
pub use program::{Cli, check, check_str, cli, hunt};
pub use seedbed_core_crdt as crdt;
pub use seedbed_framework::{
    Check, Referee, choice, commands, contract, history, ordered, property_test, reports, scenarios,
    settings, sim, variants, written,
};
pub use seedbed_library::{Library, check_library, library, opaque};
#[cfg(all(feature = "real", unix))]
pub use seedbed_system_log::hook::LogAccess;

/// Lets a cloud change the members of a protocol that embeds a log.
#[cfg(all(feature = "real", unix))]
pub mod voters {
    pub use seedbed_system_log::voters::{Change, Replicated, command, status};
}

/// Real nodes: their HTTP API, their jobs, and the functions of a cloud.
#[cfg(all(feature = "real", unix))]
pub mod transport {
    pub use seedbed_real::transport::{host, http};

    /// The functions that `seedbed call` runs.
    pub mod services {
        pub use seedbed_system_functions::rest::{Function, Functions, Input, Repeat, sealed};
    }
}
