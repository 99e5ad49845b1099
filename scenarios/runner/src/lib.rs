//! Reads scenario files, runs them, and hunts for bugs with them. Nothing here knows a protocol.
//!
//! Each module imports only earlier ones, which `module_order.rs` tests. The private ones have their public paths in [`run`].
//!
//! A file is named after its main type, and the type that gives a folder its name is in `mod.rs`. `run.rs` only re-exports.

#![allow(missing_debug_implementations, reason = "the parts of a run hold protocols, which have none")]

// Reading a scenario.
pub mod format;
pub mod input;
pub mod library;
pub mod scenario;
pub mod signals;

// Running it, in the order of imports.
mod common;

mod plan;

mod workload;

mod execution;

mod registry;

mod experiment;

mod batch;

// Finding and explaining bugs.
pub mod explain;
pub mod explore;
pub mod hunt;

pub mod run;

/// For the other crates of this workspace only.
#[doc(hidden)]
pub mod __private {
    pub use crate::batch::clock_uncertainty::finish_multi_machine_run;
    pub use crate::batch::overload::void_if_overloaded;
    pub use crate::batch::precision::precision_remarks;
    pub use crate::batch::preview::full_run_arguments;
    pub use crate::batch::reuse::{
        CachedRuns, ReusedRuns, append_to_journal, create_journal, dependencies_in_journal, why_never_reused,
    };
    pub use crate::batch::runs::note_on_idle_timers;
    pub use crate::batch::spot_check::{SpotCheck, digest_mismatch_warning, spot_check};
    pub use crate::batch::supervise::replay_with_tables;
    pub use crate::batch::verdicts::unreproduced_bug_note;
    pub use crate::batch::workers::data_file::{module_of_data_file, note_data_file};
    pub use crate::batch::workers::dependencies::{
        Dependencies, adopt_dependencies, dependencies_of, track_data_for_reuse,
    };
    pub use crate::batch::workers::observation::{Observation, QueryKind, SideEffect};
    pub use crate::common::event_log::SyscallLog;
    pub use crate::common::memory_limit::memory_of_control_group;
    pub use crate::common::program_event::{BETWEEN_CHANGES, EXITED, STARTED};
    pub use crate::common::raw_folder::{RawFolder, Written};
    pub use crate::common::remarks::{note_uncounted, warn_of_overload, warn_of_results};
    pub use crate::common::run_context::{leave_last_output, log_syscall, logs_syscalls, step_limit};
    pub use crate::common::scratch::{create_temporary_folder, remove_while_in_use};
    pub use crate::common::shell::quoted_program;
    pub use crate::execution::event_loop::EventLoop;
    pub use crate::execution::observer::events::{drain_ended_requests, note_fault};
    pub use crate::execution::prepared_run::{driver_of, initial_log};
    pub use crate::experiment::copy::{FOLDER as FOLDER_OF_COPIES, Update};
    pub use crate::experiment::default_notes::default_notes;
    pub use crate::experiment::machines::{
        describe_machines, load_for_machines, pack_experiment, simulated_copy, unpack_experiment,
    };
    pub use crate::experiment::memory::check_memory;
    pub use crate::experiment::readings::{doubts_of_inputs, show_inputs};
    pub use crate::experiment::result_folders::is_result_folder;
    pub use crate::experiment::server_figures::{no_line_warning, series_name};
    pub use crate::hunt::search::doubtful_run;
    pub use crate::hunt::servers::crashes::note_on_crashes;
    pub use crate::hunt::shrink::{BestSoFar, shrink_showing};
    pub use crate::hunt::tally::{checks_without_cases, warning_lines};
    pub use crate::registry::policies::refuse_outside_simulator;
    pub use crate::registry::refuse::way_to_real_engine;
    pub use crate::registry::streams::{StreamProgress, show_streams_with};
    #[cfg(unix)]
    pub use crate::signals::nohup::is_under_nohup;
}

#[cfg(test)]
mod module_order;
#[cfg(test)]
mod testing;
