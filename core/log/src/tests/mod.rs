//! Tests of the replicated log.

mod lost_disks;
mod membership;
mod network;
mod paper;
mod quorum;
mod traps;
