//! Chunked storage in simulated worlds.
//!
//! In `properties`, `proptest` draws uploads, downloads, deletions and faults from a fixed seed, and shrinks a failing case. The
//! faults include partitions, full disks, torn writes, and a power cut of all nodes. `PROPTEST_CASES=1000` tries more cases.
//!
//! - The history is linearizable, and all checks of `seedbed list files` hold. For `acknowledged-is-stored`, a copy does not
//!   count if the catalogue knew of its loss before it accepted the chunk.
//! - Once the faults end, each chunk reaches the right nodes, and no orphan remains.
//! - The same holds with shared chunks, and with erasure codes.
//! - The same cases find four planted bugs: a missing sync, missing encryption, parts of an upload that expire early, and a
//!   wrong reference count.

#[path = "../ground.rs"]
mod ground;
mod narrow_links;
#[path = "../outages.rs"]
mod outages;
mod policies;
mod properties;
#[path = "../situations.rs"]
mod situations;
#[path = "../trial.rs"]
mod trial;
mod worlds;
