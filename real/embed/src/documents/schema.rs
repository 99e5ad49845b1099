//! The rules by which the documents of a collection merge.

use seedbed_core_documents::{Deletes, FieldKind};

use crate::Error;

/// How concurrent changes of a document merge: see [`Node::collection_with`](crate::Node::collection_with).
///
/// By default, the last write of each field wins, and a deletion wins over an update. Paths are JSON pointers, such as `/likes`.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Schema {
    deletes: Deletes,
    fields: Vec<(String, FieldKind)>,
}

impl Schema {
    /// The default rules.
    pub fn new() -> Self {
        Self::default()
    }

    /// A number whose concurrent changes add up. Patch it with `{"$add": 1}`.
    pub fn counter(self, path: &str) -> Self {
        self.field(path, FieldKind::Counter)
    }

    /// An array as a set, where an addition wins over a concurrent removal. Patch it with `{"$add": ["a"], "$remove": ["b"]}`.
    pub fn set(self, path: &str) -> Self {
        self.field(path, FieldKind::Set)
    }

    /// A scalar or an array that keeps all concurrent values, for [`Collection::siblings`](crate::Collection::siblings).
    pub fn multi_value(self, path: &str) -> Self {
        self.field(path, FieldKind::MultiValue)
    }

    /// An object as one value: each write replaces all of it, and the last one wins. **Declare each enum with data like this**, or
    /// a patch or a merge can mix its variants. A patch must then hold the whole value.
    ///
    /// The name `*` stands for every key of a map, as in `/jobs/*/state`.
    pub fn atomic(self, path: &str) -> Self {
        self.field(path, FieldKind::Atomic)
    }

    /// Keeps a document that one replica updates while another one deletes it.
    pub fn updates_win(self) -> Self {
        Self { deletes: Deletes::YieldToUpdates, ..self }
    }

    fn field(mut self, path: &str, kind: FieldKind) -> Self {
        self.fields.push((path.into(), kind));
        self
    }

    pub(super) fn build(&self) -> Result<seedbed_core_documents::Schema, Error> {
        let mut fields = Vec::new();
        for (path, kind) in &self.fields {
            fields.push((path.parse().map_err(Error::invalid)?, *kind));
        }
        Ok(seedbed_core_documents::Schema::new(self.deletes, fields)?)
    }
}
