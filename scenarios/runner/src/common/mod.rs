//! Values that all later modules share: failures, warnings, the event log, and what a protocol says of itself.

pub mod description;
pub mod engine;
pub(crate) mod entry_claim;
pub mod event_log;
pub(crate) mod flattened_state;
pub mod memory_limit;
pub(crate) mod monitor;
pub mod panic_places;
pub mod panics;
pub mod program_event;
pub mod raw_folder;
pub mod remarks;
pub mod run_context;
pub mod run_failure;
pub mod run_outcome;
pub mod scratch;
pub mod shell;
pub(crate) mod text;
