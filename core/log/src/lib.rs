//! A replicated log: a [`Machine`](seedbed_contract::Machine) runs on several nodes, and continues while a majority is up.
//!
//! [`Group`] is a complete Raft. It contains the election of [`raft`](seedbed_core_elections::raft), and adds the log, commitment,
//! checkpoints (snapshots), membership changes, reads and client sessions. A group of one node runs the same code. A protocol
//! is a group, like `kv`, or contains one: see [`Embedded`].
//!
//! Sources: D. Ongaro and J. Ousterhout, "In Search of an Understandable Consensus Algorithm", 2014 ("paper"), and
//! D. Ongaro, "Consensus: Bridging Theory and Practice", 2014 ("thesis").
//!
//! # Read first
//!
//! 1. `group.rs`: the state of a replica, and its `step`.
//! 2. `leader/mod.rs`: how the leader replicates entries, and commits them.
//! 3. `follower.rs`: how a follower accepts entries and snapshots.
//!
//! `probe.rs`, `log_probe.rs`, `case_counts.rs`, `conditions.rs` and `disk_losses.rs` are only probes: they check a run from
//! outside, and no replica uses them.
//!
//! # The path of a request
//!
//! ```text
//! client --> any node --Request--> leader --Append--> followers
//!                                  leader <--Appended-- a majority has it on disk: committed, applied
//! client <-- the node <--Answer--- leader
//! ```
//!
//! A request has an identity, and the group remembers its answer until the client has it. So the node of the client can
//! repeat it at the next leader, and it still has one effect (thesis 6.3).
//!
//! # Deviations from the papers
//!
//! - A leader sends entries before its own disk has them (thesis 10.2.1). It counts itself only afterwards. If the disk is
//!   full or does not answer, the leader steps down. Entries stay in memory and are written again, so no index gets two
//!   entries of the same term.
//! - A change of more than 64 KiB takes several consecutive entries. It counts once the last of them is committed.
//! - At most two messages with entries are in flight to each follower, or 2 MiB of full ones. What is proposed in the
//!   meantime goes together into the next one. Long messages take the bulk lane, and are resent only if they were lost.
//! - A leader adds the round trip to its timeouts if the majority is far. A candidate whose votes keep coming late waits longer.
//!   While heartbeats queue behind requests and answers, these count as signs of life.
//! - A follower whose acknowledgement the quorum did not need gets the next entries in a batch: see [`Parameters::linger`].
//! - Every message of the election says where the sender's log ends and what is committed. So heartbeats show who lacks
//!   entries, and no node votes for one that lacks a committed entry, even if it lacks that entry itself.
//! - A node that starts first asks the other voters what it must have had: its folder may have been replaced by an older
//!   copy. Until it knows, it neither votes nor acknowledges. Then it votes only for a candidate that has all of it.
//! - A removed member gets the log up to the entry that removes it, so that it stops waiting for a leader.
//! - A node with an empty or restored disk recovers: it waits until it holds what enough other voters report.
//! - A node halts if a leader lacks entries that it knows as committed, or has a log of another identity.
//! - The log has a clock of its own, which the leader's steady clock drives. It does not depend on anybody's time of day.
//! - All replicas save their state at the same entries, and compare its hash. One that differs from the majority stops.

mod apply;
mod block_queue;
mod case_counts;
mod commit_guard;
mod conditions;
mod deferred_drops;
mod disk;
mod disk_losses;
mod disk_trust;
mod embedder_api;
mod embedding;
mod entry;
mod follower;
mod group;
mod growth;
mod invariants;
mod leader;
mod lineage;
mod log;
mod log_probe;
mod members;
pub mod mesh;
mod messages;
mod notes;
mod parameters;
mod pending_request;
mod piece_size;
mod probe;
mod recovery;
mod removal;
mod replay;
mod requests;
mod sessions;
mod signals;
mod snapshot;
mod sole_voter;
mod stamp;
mod state;
mod stored;
mod subject;
#[cfg(test)]
mod tests;

#[doc(hidden)]
pub use self::signals::{SIGNAL_KIND, signal_kind};
pub use embedding::{CommandOf, Embedded, EmbedsLog, MessageOf, Stepped};
pub use entry::{Asker, Entry, Payload, Request};
pub use group::{Group, Origin, ROLES};
pub use lineage::Ancestry;
pub use log_probe::LogProbe;
pub use members::{MemberChange, Membership};
pub use messages::{Ask, Command, GroupStatus, Message, Notice, Outcome, PagePiece, Record, Timer, Tip};
pub use parameters::{Config, Flaw, Parameters};
pub use piece_size::PieceSize;
pub use probe::{CONDITIONS, GroupProbe, METRICS, PROMISES};
pub use seedbed_contract::refusal::{ENTRY_MAX, MemberError, Refusal};
pub use snapshot::Snapshot;
pub use stored::StoredLog;
pub use subject::MachineSubject;
