//! What only the leader of the log does.

pub(crate) mod publishing;
pub(crate) mod quorum;
pub(crate) mod repair;
