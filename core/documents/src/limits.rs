//! The limits of a store. They apply to local writes. If replicas write concurrently, each within its limits,
//! the result is merged even if it exceeds them, because the replicas would never converge otherwise. Only
//! the limits that start with `merged`, which are several times as high, apply to states from other replicas.
//! A state beyond them could not be sent on, or does not come from a correct replica. It is refused, and the
//! local state stays as it is.

use seedbed_contract::frame::FRAME_MAX;
use serde::{Deserialize, Serialize};

use super::reconcile::WRITERS_MAX;

/// The limits of a store.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Limits {
    /// Maximum length of a document's canonical text, in bytes.
    pub document_bytes: u32,
    /// Maximum nesting depth of a document: 1 is an object of scalars.
    pub depth: u32,
    /// Maximum number of fields of a document: scalars, arrays, nested objects and elements of sets. Removed
    /// fields count until every member knows of their removal, or the object around them is written as a whole.
    pub fields: u32,
    /// Maximum length of a field's name, in bytes.
    pub field_name_bytes: u32,
    /// Maximum size of a document's state after a local write, in bytes. The state holds the whole path of
    /// each field.
    pub state_bytes: u32,
    /// Maximum size of a document's state after a merge, in bytes: it must fit into a frame, and into a
    /// record of a log. Seven replicas that concurrently fill the same document with different fields stay
    /// below it. Beyond it, replicas converge again when the document is replaced or deleted.
    pub merged_state_bytes: u32,
    /// Maximum number of writers in a merged document.
    pub merged_writers: u32,
    /// Maximum number of collections, including deleted ones.
    pub collections: u32,
    /// Maximum number of collections after merges with other replicas.
    pub merged_collections: u32,
    /// Maximum number of filters in a query.
    pub filters: u32,
    /// Maximum number of documents on a page, and of changes in a part of the change feed.
    pub page: u32,
    /// Maximum number of deletions per collection that the change feed reports after their tombstones were
    /// removed.
    pub deletions: u32,
    /// Maximum time by which another replica's clock may be ahead, in milliseconds.
    pub clock_ahead_ms: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            document_bytes: 1 << 20,
            depth: 32,
            fields: 10_000,
            field_name_bytes: 256,
            state_bytes: 2 << 20,
            merged_state_bytes: (FRAME_MAX - (1 << 20)) as u32,
            merged_writers: WRITERS_MAX as u32,
            collections: 1_000,
            merged_collections: 4_000,
            filters: 32,
            page: 1_000,
            deletions: 10_000,
            clock_ahead_ms: 60_000,
        }
    }
}
