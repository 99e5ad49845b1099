//! Collections: their names and schemas, and the merge of two replicas' states of a collection.

use std::borrow::Borrow;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::pointer::is_within;
use super::{Pointer, Refusal, Stamp};

/// The name of the field that holds the document's id.
pub(super) const ID_FIELD: &str = "_id";
const NAME_BYTES_MAX: usize = 64;

/// The name of a collection: 1 to 64 ASCII letters, digits, `-`, `_` and `.`, without a dot at the start.
#[derive(Clone, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct Name(Arc<str>);

impl Name {
    /// The name as text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for Name {
    type Err = Refusal;

    fn from_str(text: &str) -> Result<Self, Refusal> {
        let is_fine = (1..=NAME_BYTES_MAX).contains(&text.len())
            && !text.starts_with('.')
            && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.'));
        let refusal = Refusal::BadName { bytes_max: NAME_BYTES_MAX as u32, is_field: false };
        if is_fine { Ok(Self(text.into())) } else { Err(refusal) }
    }
}

impl Borrow<str> for Name {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Serialize for Name {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for Name {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
    }
}

/// The result if one replica deletes a document while another one updates it concurrently.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub enum Deletes {
    /// The document is deleted, whatever the clocks say.
    #[default]
    Win,
    /// The whole document stays. Until its tombstone is removed, the tombstone keeps the fields.
    YieldToUpdates,
}

/// How concurrent writes to a field merge. For a field that is not in the schema, the last writer wins.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub enum FieldKind {
    /// All concurrent values are kept, until a write that has seen them replaces them.
    MultiValue,
    /// Concurrent changes add up. A counter has six decimals and a range of about 9.2e12 for each replica's
    /// part.
    Counter,
    /// A set of values. An element that one replica adds while another one removes it stays.
    Set,
}

impl FieldKind {
    /// The form of a write to such a field, for messages.
    pub(super) const fn takes(self) -> &'static str {
        match self {
            Self::MultiValue => "it takes a scalar or an array",
            Self::Counter => "it takes a number of at most six decimals, or {\"$add\": number}",
            Self::Set => "it takes an array, or {\"$add\": [..], \"$remove\": [..]}",
        }
    }
}

impl fmt::Display for FieldKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::MultiValue => "multi-value",
            Self::Counter => "counter",
            Self::Set => "set",
        })
    }
}

/// The rules by which the documents of a collection merge.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(try_from = "(Deletes, Vec<(Pointer, FieldKind)>)", into = "(Deletes, Vec<(Pointer, FieldKind)>)")]
pub struct Schema {
    deletes: Deletes,
    fields: OrderedMap<Pointer, FieldKind>,
}

impl Schema {
    /// A schema with these kinds of fields.
    ///
    /// # Errors
    /// If a field is named twice, is the root or `_id`, or is below another field of the schema.
    pub fn new(
        deletes: Deletes,
        fields: impl IntoIterator<Item = (Pointer, FieldKind)>,
    ) -> Result<Self, Refusal> {
        let mut kinds: OrderedMap<Pointer, FieldKind> = OrderedMap::new();
        for (path, kind) in fields {
            let is_root = path.path().is_empty();
            let is_id = path.path().strip_prefix(super::pointer::MARK) == Some(ID_FIELD);
            if is_root || is_id || kinds.insert(path.clone(), kind).is_some() {
                return Err(Refusal::BadSchema(path));
            }
        }
        // In sorted order, the paths below a path follow it directly.
        let nested =
            kinds.keys().zip(kinds.keys().skip(1)).find(|(above, path)| is_within(path.path(), above.path()));
        match nested {
            Some((_, path)) => Err(Refusal::BadSchema(path.clone())),
            None => Ok(Self { deletes, fields: kinds }),
        }
    }

    /// The rule for concurrent deletions and updates.
    #[must_use]
    pub const fn deletes(&self) -> Deletes {
        self.deletes
    }

    /// The fields with another rule than last writer wins.
    pub fn fields(&self) -> impl Iterator<Item = (&Pointer, FieldKind)> {
        self.fields.iter().map(|(path, kind)| (path, *kind))
    }

    /// The kind of the field at a path in the form of registers.
    pub(super) fn kind(&self, path: &str) -> Option<FieldKind> {
        if self.fields.is_empty() { None } else { self.fields.get(path).copied() }
    }
}

impl TryFrom<(Deletes, Vec<(Pointer, FieldKind)>)> for Schema {
    type Error = Refusal;

    fn try_from((deletes, fields): (Deletes, Vec<(Pointer, FieldKind)>)) -> Result<Self, Refusal> {
        Self::new(deletes, fields)
    }
}

impl From<Schema> for (Deletes, Vec<(Pointer, FieldKind)>) {
    fn from(schema: Schema) -> Self {
        (schema.deletes, schema.fields.into_iter().collect())
    }
}

/// The state of a collection that replicas exchange, without its documents.
///
/// A collection lives in *epochs*. A deletion starts the next epoch, and discards everything that belongs to
/// an earlier one, even if it was written concurrently. Replicas that create the collection in the same epoch
/// create the same one; the latest schema wins.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct CollectionState {
    /// The stamp of the deletion that started this epoch; zero in the first epoch.
    pub epoch: Stamp,
    /// The stamp and the schema with which it was created in this epoch; none while it is deleted.
    pub created: Option<(Stamp, Schema)>,
}

impl CollectionState {
    /// Merges another replica's state into this one. Returns whether this one changed.
    pub fn join(&mut self, other: &Self) -> bool {
        let changed = (other.epoch, &other.created) > (self.epoch, &self.created);
        if changed {
            self.clone_from(other);
        }
        changed
    }

    /// The latest stamp in the state.
    #[must_use]
    pub fn version(&self) -> Stamp {
        self.created.as_ref().map_or(self.epoch, |(stamp, _)| self.epoch.max(*stamp))
    }
}
