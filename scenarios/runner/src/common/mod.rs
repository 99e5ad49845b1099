//! Values that all later modules share: failures, warnings, the event log, and what a protocol says of itself.

pub(crate) mod description;
pub(crate) mod engine;
pub(crate) mod entry_claim;
pub(crate) mod event_log;
pub(crate) mod flattened_state;
pub(crate) mod hidden_metrics;
pub(crate) mod memory_limit;
pub(crate) mod monitor;
pub(crate) mod panic_places;
pub mod panics;
pub(crate) mod program_event;
pub(crate) mod raw_folder;
pub(crate) mod remarks;
pub(crate) mod run_context;
pub(crate) mod run_failure;
pub(crate) mod run_outcome;
pub(crate) mod scratch;
pub(crate) mod shell;
pub(crate) mod text;
