//! Plans for workflows: how the hub makes them, and how it follows them.

pub(super) mod plan;
pub(super) mod plan_execution;
pub(super) mod workers;
