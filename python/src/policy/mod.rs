//! Policies in Python. The manual is `docs/policies/python.md`, and the other half of the code is in `seedbed/policy/`.
//!
//! One type, [`object::PythonPolicy`], implements the traits of all kinds. Each impl is beside the records of its kind.
//!
//! It converts a field of a record when the class reads it, and calls only the hooks that the class overrides. Its state is an
//! object or bytes, each made from the other on demand.

mod batch;
mod call;
mod class;
mod field;
mod hub;
mod hub_records;
mod object;
mod reconcile;
mod record;
mod stores;
mod testing;
mod timeout;
mod workflow;

pub(crate) use call::{measure, now};
pub(crate) use class::{around_run, definition};

/// `seedbed/policy/_bindings.pyi` has the types and the documentation of these.
#[pyo3::pymodule(submodule, gil_used = true)]
pub(crate) mod bindings {
    #[pymodule_export]
    use super::batch::{Batch, Placement, Records, Running};
    #[pymodule_export]
    use super::call::numpy_seed;
    #[pymodule_export]
    use super::hub_records::{Answer, CopyResult, Task, Votes, Worker};
    #[pymodule_export]
    use super::stores::{Chunk, Item, Peer, Round, Server, Session, Usage};
    #[pymodule_export]
    use super::testing::{read_params, record_metrics_with, with_dice};
    #[pymodule_export]
    use super::timeout::ElectionTimer;
    #[pymodule_export]
    use super::workflow::{Plan, Slot, Workflow};
}
