//! Replicated documents: collections of JSON objects that every replica can write, and that sync by merging.
//!
//! [`stamp`] orders writes. [`document`] and [`collection`] define how states merge. [`store`] keeps
//! collections with their indexes. [`reconcile`] finds the differences between two replicas. [`replica`]
//! combines them into the protocol.
//!
//! # Read first
//!
//! 1. `replica/mod.rs`: the state of a replica, and its `step`.
//! 2. `document/mod.rs`: how two states of a document merge.
//! 3. `replica/anti_entropy/sessions.rs`: how two replicas find and exchange what they lack.
//!
//! `experiment/` has the probe, the raw tables and the workloads. `subject.rs` connects them with the protocol.
//!
//! # Example
//!
//! Two replicas change different fields of a document while they are offline. After a sync, both have both changes.
//!
//! ```
//! use seedbed_contract::{Json, NodeId, Time};
//! use seedbed_core_documents::{Change, DocumentId, Limits, Refusal, Schema, Store};
//!
//! const NOW: Time = Time::ZERO;
//!
//! /// Sends all states. The protocol finds the differences first, and sends only those.
//! fn sync(from: &Store, to: &mut Store) -> Result<(), Refusal> {
//!     for (name, state) in from.collection_states() {
//!         to.apply(&Change::Collection { name: name.clone(), state: state.clone() }, NOW)?;
//!     }
//!     for change in from.changed_since(0) {
//!         to.apply(&change, NOW)?;
//!     }
//!     Ok(())
//! }
//!
//! let mut desk = Store::new(NodeId(0), Limits::default());
//! let mut laptop = Store::new(NodeId(1), Limits::default());
//! let anna = DocumentId::numbered(1);
//! desk.create_collection(&"people".parse()?, Schema::default(), NOW)?;
//! desk.put("people", anna, &Json::parse(r#"{"age": 37, "city": "Oslo"}"#)?, None, NOW)?;
//! sync(&desk, &mut laptop)?;
//!
//! desk.update("people", anna, &Json::parse(r#"{"age": 38}"#)?, None, NOW)?;
//! laptop.update("people", anna, &Json::parse(r#"{"city": "Rome"}"#)?, None, NOW)?;
//! sync(&desk, &mut laptop)?;
//! sync(&laptop, &mut desk)?;
//!
//! for replica in [&desk, &laptop] {
//!     let document = replica.get("people", anna)?.body().value();
//!     assert_eq!(document["age"], 38);
//!     assert_eq!(document["city"], "Rome");
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! The manual has experiments with whole clusters, in `docs/cores/sync.md`.

pub mod collection;
pub mod document;
mod experiment;
mod id;
mod limits;
mod node_set;
mod pointer;
pub mod policy;
pub mod reconcile;
mod refusal;
pub mod replica;
pub mod stamp;
pub mod store;
mod subject;
#[cfg(test)]
mod testing;
mod text;
mod vector;
mod writer;

pub use collection::{CollectionState, Deletes, FieldKind, Name, Schema};
pub use document::DocumentState;
pub use id::{DOCUMENT_NAME_MAX, DocumentId, DocumentIdError};
pub use limits::Limits;
pub use pointer::{Pointer, PointerError};
pub use refusal::Refusal;
pub use stamp::{Clock, ClockAheadError, Stamp};
pub use store::{Change, Receipt, Record, Store};
pub use vector::VersionVector;
pub use writer::Writer;

// For `seedbed-core-crdt`, which has the same workload and metrics, and for the REST API.
#[doc(hidden)]
pub use self::{
    experiment::metrics::{LEFT_FROM_WARM_UP, RESIDUE, SPREAD, STALENESS, STATE_BYTES, VISIBILITY},
    experiment::workload::field::FieldChange,
    experiment::workload::for_crdts::{FieldCommand, FieldWorkload},
    replica::anti_entropy::review::REFUSED_BY_MEMBERS,
};
