//! The real world: the nodes that ran in a simulator run on sockets, disks and clocks.
//!
//! This crate joins the package `seedbed-runtime`, which knows no protocol, with the REST resources of all built-in systems.

pub mod http;

pub use seedbed_runtime::{
    Limits, agreement, clock, durations, host, identity, limits, link, recording, store, task,
};
pub use seedbed_system_cache::proxy as cache;
pub use seedbed_system_documents::rest as documents;
pub use seedbed_system_files::rest as objects;
pub use seedbed_system_functions::rest as services;
pub use seedbed_system_kv::rest as kv;
pub use seedbed_system_tasks::compute;
pub use seedbed_system_tasks::rest as tasks;
pub use seedbed_system_users::rest as access;
