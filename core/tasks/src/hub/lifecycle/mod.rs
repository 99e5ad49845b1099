//! The lifecycles of tasks and workers, from submission or registration to their end.

mod absent_holders;
pub(super) mod absent_workers;
pub(super) mod alarms;
pub(super) mod cascade;
mod exhausted_tasks;
mod failures;
pub(super) mod health;
pub(super) mod liveness;
mod orphaned_runs;
mod quarantine;
pub(crate) mod rerun;
pub(crate) mod shutdown;
pub(super) mod spot_checks;
pub(super) mod stage;
pub(super) mod stranded_tasks;
pub(super) mod submit;
pub(super) mod task_lifecycle;
