//! The lives of tasks and workers, from submission or registration to their end.

mod absence;
pub(super) mod alarms;
pub(super) mod cascade;
pub(super) mod checks;
mod failures;
pub(super) mod health;
mod homes;
pub(super) mod life;
pub(crate) mod rerun;
mod rests;
mod review;
pub(crate) mod shutdown;
pub(super) mod stage;
pub(super) mod stranded;
mod strays;
pub(super) mod submit;
pub(super) mod watch;
