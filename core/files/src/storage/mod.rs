//! A node as a holder of chunks: it keeps its disk and the catalogue in step.

pub(crate) mod comparison;
mod heartbeats;
pub(crate) mod inventory;
pub(crate) mod reporting;
pub(crate) mod scrub;
