//! The data of tasks in a simulation: their names, the nodes that hold them, and the recovery from their loss.
//!
//! - `files` has the named files of a submission.
//! - `catalogue` knows the holders of the results and files of each open submission.
//! - `sources` finds the holders from which a worker can get the data of a copy, and estimates the transfers.
//! - `recomputation` computes lost results again.
//! - `uploads` transfers the inputs of offloaded tasks before these get a core.
//! - `reports` has the reports of workers about their data.
//!
//! The data of deployed tasks cross no simulated network. There, the catalogue stays empty, and no task is computed again.

pub(super) mod catalogue;
pub(crate) mod files;
pub(super) mod recomputation;
pub(crate) mod reports;
pub(crate) mod sources;
pub(super) mod uploads;
