//! The lives of tasks and workers, from submission or registration to their end.

pub(super) mod alarms;
pub(super) mod cascade;
pub(super) mod checks;
pub(super) mod health;
pub(super) mod life;
pub(super) mod stage;
pub(super) mod stranded;
pub(super) mod submit;
pub(super) mod watch;
