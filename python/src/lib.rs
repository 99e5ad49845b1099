//! The native module of the Python package, `seedbed._native`. The manual is `docs/simulate/python.md`.
//!
//! A Python class is a [guest](seedbed_runner::registry::guests) of the runner, and its nodes are [opaque](seedbed_library::opaque).
//! This crate holds what each step needs, because that must be fast. The package in `seedbed/` does the rest: it imports
//! classes, runs their tasks, and puts their exceptions into words.
#![cfg(feature = "extension")]

mod claims;
mod class;
mod command;
mod context;
mod crdt;
mod dependencies;
mod dice;
mod executor;
mod interpreter;
mod math;
mod names;
mod node;
mod operations;
mod params;
mod policy;
mod probe;
mod rules;
mod scope;
mod steady;
mod stopwatches;
mod sync_protocol;
mod tasks;
mod timers;
mod values;
mod view;

/// A run allocates for each message, and a deployed node frees on one thread what it has allocated on another.
#[cfg(unix)]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[pyo3::pymodule(gil_used = true)]
mod _native {
    #[pymodule_export]
    use crate::command::{
        built_in_scenario, invalidate, main, main_warm, note_seed, print_to_log, property_runs,
        property_scenario, read_file, serve, wait_for_debugger, warn,
    };
    #[pymodule_export]
    use crate::context::{Context, clock, next_serial, steady_seconds};
    #[pymodule_export]
    use crate::dependencies::{kept_data_files, note_data_file, note_observation, note_side_effect};
    #[pymodule_export]
    use crate::dice::{Dice, Distribution, has_dice, randrange};
    #[pymodule_export]
    use crate::executor::{WorkerProcess, build_of};
    #[pymodule_export]
    use crate::interpreter::{note_hang, stuck_threads};
    #[pymodule_export]
    use crate::math::PortableMath;
    #[pymodule_export]
    use crate::policy::bindings;
    #[pymodule_export]
    use crate::probe::{count_case, measure, not_judged, time, violate};
    #[pymodule_export]
    use crate::sync_protocol::UpdateIds;
    #[pymodule_export]
    use crate::values::{Layouts, state_hash};
    #[pymodule_export]
    use crate::view::View;

    #[pymodule_export]
    const VERSION: &str = env!("CARGO_PKG_VERSION");
}
