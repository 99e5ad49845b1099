//! Plans for workflows: how the hub makes them, and how it follows them.

pub(super) mod crowd;
pub(super) mod plan;
pub(super) mod turns;
