//! Set reconciliation: finds the differences between two replicas with few bytes.
//!
//! A collection is a set of [`Entry`]s, each with the id, version and hash of a document. [`EntrySet`] is its
//! index, which is updated with every write. A [`Session`] between two replicas is a state machine without
//! I/O: it receives and returns messages, and reports the differences. It uses one of the [`Method`]s:
//!
//! - `overwrite`: the state with the higher version replaces the other one (Distri's method; it loses
//!   updates).
//! - `full-merge`: each side sends everything.
//! - `digest`: a list of all ids and hashes.
//! - `merkle`: a 16-way trie of fingerprints.
//! - `range`: range-based set reconciliation (Meyer, "Range-Based Set Reconciliation", SRDS 2023).
//! - `riblt`: rateless invertible Bloom lookup tables (Yang et al., SIGCOMM 2024).
//! - `delta`: version vectors, exact in the steady state.
//! - `auto`: a probe, followed by the cheapest of these methods.
//!
//! Entries have a hash under the key of the collection. A fingerprint is computed from the number of entries
//! and the sum of their hashes modulo 2^256, with a random key of the session. An exclusive or, or a sum
//! without a key, would not be enough: Wagner's k-tree algorithm (CRYPTO 2002) finds different sets with the
//! same result.

mod auto;
mod cells;
mod custom;
mod delta;
mod digest;
mod entry;
mod knowledge;
mod probe;
mod range;
mod riblt;
mod session;
mod set;
mod tree;
mod turn;
mod whole;
mod wire;

#[cfg(test)]
mod tests;

pub(crate) use custom::Adviser;
pub use entry::{Aggregate, CollectionKey, Entry, Key, SessionKey};
pub use knowledge::Knowledge;
pub(crate) use knowledge::WRITERS_MAX;
pub use session::{Method, Options, Session, SessionError, SessionOutcome};
pub use set::{EntrySet, Order};
pub use turn::{Counters, SessionStep, WantedEntry};
