//! Replicated documents: collections of JSON objects that every replica can write, and that sync by merging.
//!
//! [`stamp`] orders writes. [`document`] and [`collection`] define how states merge. [`store`] keeps
//! collections with their indexes. [`reconcile`] finds the differences between two replicas. [`replica`]
//! combines them into the protocol.

pub mod collection;
pub mod document;
mod id;
mod limits;
mod pointer;
pub mod policy;
pub mod reconcile;
mod refusal;
pub mod replica;
pub mod stamp;
pub mod store;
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
