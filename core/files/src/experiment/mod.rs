//! What only experiments need: the probe that measures and checks, the raw tables, and the workloads.

pub(crate) mod probe;
pub(crate) mod raw;
pub(crate) mod tally;
pub(crate) mod workload;
pub(crate) mod zones;
