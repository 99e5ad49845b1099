//! Writes and reads that wait for several replicas.

pub(super) mod copies;
pub(super) mod deletions;
pub(super) mod delivery;
mod majority;
mod matching;
pub(super) mod quorum_reads;
mod repair;
