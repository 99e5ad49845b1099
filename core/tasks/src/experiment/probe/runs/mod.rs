//! Checks of the runs at the workers. They follow what the workers do, and not what the hub notes of it.

pub(super) mod overlaps;
pub(super) mod starts;
