//! One point of a sweep, checked: the setup of its world, and its faults, clients, checks and metrics.

pub(crate) mod byzantine;
pub(crate) mod checks;
pub(crate) mod faults;
pub(crate) mod layout;
pub(crate) mod metrics;
pub(crate) mod network_metrics;
pub(crate) mod prepare;
