//! Replicated documents in simulated worlds: what they promise whatever happens, and the bugs that the simulator must find.
//!
//! Replicas can agree on a wrong state. So these tests compare them with a model of what the writes mean, which shares no code
//! with the CRDTs. The model keeps every write with the writes that its replica had seen, and computes a document from any set
//! of them.
//!
//! - `stores.rs` draws writes of each kind of field, nested objects, deletions of documents and collections, restarts, and
//!   merges in any order. After each step, a store shows what the model says.
//! - `replicas/` requires the same in simulated worlds, with crashes, isolation, late messages, and old or empty disks. A
//!   removed tombstone or a collected field makes no difference, whatever arrives late. Each tombstone goes in the end. Disks of
//!   any age merge.
//! - `readmissions/` revokes a replica with unsynced writes, and lets it in again with its old disk. No acknowledged write is lost
//!   and nothing removed returns, or else the replica is refused and nothing changes. Empty members and restarts do not get around
//!   that.
//! - `histories/` enumerates short histories, also with conflicting schemas and deleted collections, against a second specification.
//! - `deployed.rs` draws clusters with joined members, restores, empty disks and upgrades. Each pair of replicas converges alone.
//! - `majorities.rs` compares writes of majorities with a single store, and counts concurrent additions.
//! - `returns.rs` has replicas that come back with another schema, or after many starts.
//! - `properties.rs` and `kinds.rs` draw methods, workloads and more kinds of faults. The replicas converge, and the checks
//!   hold.
//! - `quorums.rs` draws faults that keep disks. No read is stale with R + W > N, and some read is with R + W = N.
//! - `vectors.rs`, `feed.rs`, `tombstones.rs` and `inputs.rs` test version vectors, readers of the feed, lifetimes of
//!   tombstones, limits and damaged states, each against its own small model or rule.
//!
//! `proptest` draws the cases from a fixed seed, and shrinks one that fails. `PROPTEST_CASES=5000` draws more. The first three
//! groups also count the situations that their cases reach, such as a deletion during an absence, and fail if one occurs in
//! fewer than 1 % of the cases. `-- --nocapture stores:: replicas::` prints the counts. Where a creation races with the removal
//! of a tombstone, in about 1 % of the worlds, the model cannot tell what a replica shows, and only agreement is required. The same
//! holds where a write outlives its collection.
//!
//! `cargo test -p seedbed-core-documents` has the properties of each method of reconciliation.

mod bench;
mod cluster;
mod counts;
mod deployed;
mod faults;
mod feed;
#[path = "../ground.rs"]
mod ground;
mod histories;
mod inputs;
mod kinds;
mod majorities;
mod model;
mod narrow_links;
mod operations;
mod planted;
mod properties;
mod quorums;
mod readmissions;
#[cfg(unix)]
mod recordings;
mod replicas;
mod returns;
#[path = "../situations.rs"]
mod situations;
mod stores;
mod tombstones;
#[expect(dead_code, reason = "the tests of other cores use the rest")]
#[path = "../trial.rs"]
mod trial;
mod vectors;
mod workloads;
