//! The contract between protocols and their engines, and all protocols.
//!
//! Each module is a crate of its own. A program that needs few of them builds sooner if it depends on those.

pub use seedbed_contract as contract;
pub use seedbed_contract::{choice, distribution, history, ordered, settings, table, variants, written};
pub use seedbed_core_cache as cache;
pub use seedbed_core_crdt as crdt;
pub use seedbed_core_documents as sync;
pub use seedbed_core_elections as election;
pub use seedbed_core_elections::swim;
pub use seedbed_core_files as objects;
pub use seedbed_core_functions as services;
pub use seedbed_core_kv as kv;
pub use seedbed_core_log as replication;
pub use seedbed_core_log::mesh;
pub use seedbed_core_published::{chunks, distri, districloud, edges};
pub use seedbed_core_tasks as scheduler;
pub use seedbed_core_users as access;
