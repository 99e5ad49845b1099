//! Collections: their names and schemas, and the merge of two replicas' states of a collection.

use std::borrow::Borrow;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::pointer::{MARK, is_within};
use super::{Pointer, Refusal, Stamp};

/// The name of the field that holds the document's id.
pub(super) const ID_FIELD: &str = "_id";
const NAME_BYTES_MAX: usize = 64;
/// In the path of an atomic field, this name stands for every name.
const ANY_NAME: &str = "*";
/// A write compares each of its objects with all atomic fields.
const ATOMIC_FIELDS_MAX: usize = 256;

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
    /// An object is one value, as an array is: each write replaces it as a whole, and the last writer wins. In the path of such a
    /// field, the name `*` stands for every name. Since version 4 of the protocol.
    Atomic,
}

impl FieldKind {
    /// The form of a write to such a field, for messages.
    pub(super) const fn takes(self) -> &'static str {
        match self {
            Self::MultiValue => "it takes a scalar or an array",
            Self::Counter => {
                "it takes a number from -9.2e12 to 9.2e12 with at most six decimals, or {\"$add\": number}"
            }
            Self::Set => "it takes an array, or {\"$add\": [..], \"$remove\": [..]}",
            Self::Atomic => "it takes any value",
        }
    }
}

impl fmt::Display for FieldKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::MultiValue => "multi-value",
            Self::Counter => "counter",
            Self::Set => "set",
            Self::Atomic => "atomic",
        })
    }
}

/// The rules by which the documents of a collection merge.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(try_from = "(Deletes, Vec<(Pointer, FieldKind)>)", into = "(Deletes, Vec<(Pointer, FieldKind)>)")]
pub struct Schema {
    deletes: Deletes,
    /// The fields that are not atomic. A write looks these up, but must match each of its objects with all atomic ones.
    fields: OrderedMap<Pointer, FieldKind>,
    atomic: OrderedSet<Pointer>,
}

impl Schema {
    /// A schema with these kinds of fields.
    ///
    /// # Errors
    /// If a field is named twice, is the root or `_id`, or is below another field of the schema. See also
    /// [`with_atomic`](Self::with_atomic).
    pub fn new(
        deletes: Deletes,
        fields: impl IntoIterator<Item = (Pointer, FieldKind)>,
    ) -> Result<Self, Refusal> {
        let mut kinds: OrderedMap<Pointer, FieldKind> = OrderedMap::new();
        let mut atomic = Vec::new();
        for (path, kind) in fields {
            if kind == FieldKind::Atomic {
                atomic.push(path);
                continue;
            }
            let is_root = path.path().is_empty();
            let is_id = path.path().strip_prefix(MARK) == Some(ID_FIELD);
            if is_root || is_id || kinds.insert(path.clone(), kind).is_some() {
                return Err(Refusal::BadSchema(path));
            }
        }
        // In sorted order, the paths below a path follow it directly.
        let nested =
            kinds.keys().zip(kinds.keys().skip(1)).find(|(above, path)| is_within(path.path(), above.path()));
        match nested {
            Some((_, path)) => Err(Refusal::BadSchema(path.clone())),
            None => Self { deletes, fields: kinds, atomic: OrderedSet::new() }.with_atomic(atomic),
        }
    }

    /// Adds [atomic](FieldKind::Atomic) fields.
    ///
    /// # Errors
    /// If a path is the root or `_id`, if it is at, above or below another field of the schema, or if there are more than 256.
    pub fn with_atomic(mut self, paths: impl IntoIterator<Item = Pointer>) -> Result<Self, Refusal> {
        for path in paths {
            if self.atomic.len() == ATOMIC_FIELDS_MAX {
                return Err(Refusal::BadJson(format!(
                    "a schema has at most {ATOMIC_FIELDS_MAX} atomic fields"
                )));
            }
            let overlaps = |other: &Pointer| {
                let mut names = path.path().split(MARK).zip(other.path().split(MARK));
                names.all(|(one, other)| one == other || one == ANY_NAME || other == ANY_NAME)
            };
            let is_root_or_id = path.path().strip_prefix(MARK).is_none_or(|name| name == ID_FIELD);
            if is_root_or_id || self.fields.keys().chain(self.atomic.iter()).any(overlaps) {
                return Err(Refusal::BadSchema(path));
            }
            self.atomic.insert(path);
        }
        Ok(self)
    }

    /// The [atomic](FieldKind::Atomic) fields.
    pub fn atomic_fields(&self) -> impl Iterator<Item = &Pointer> {
        self.atomic.iter()
    }

    /// Whether this is the other schema with further atomic fields. Documents need no conversion for that.
    pub(super) fn extends(&self, other: &Self) -> bool {
        self.deletes == other.deletes
            && self.fields == other.fields
            && self.atomic.len() > other.atomic.len()
            && other.atomic.iter().all(|path| self.atomic.contains(path))
    }

    /// Whether the field at a path in the form of registers is atomic.
    pub(super) fn is_atomic(&self, path: &str) -> bool {
        self.atomic.iter().any(|pattern| {
            let mut names = path.split(MARK);
            let fits = |wanted| names.next().is_some_and(|name| wanted == name || wanted == ANY_NAME);
            pattern.path().split(MARK).all(fits) && names.next().is_none()
        })
    }

    /// The rule for concurrent deletions and updates.
    #[must_use]
    pub const fn deletes(&self) -> Deletes {
        self.deletes
    }

    /// All fields that have a kind, the atomic ones last.
    pub fn fields(&self) -> impl Iterator<Item = (&Pointer, FieldKind)> {
        let atomic = self.atomic.iter().map(|path| (path, FieldKind::Atomic));
        self.fields.iter().map(|(path, kind)| (path, *kind)).chain(atomic)
    }

    /// The kind of the field at a path in the form of registers, unless it is atomic.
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
        (schema.deletes, schema.fields().map(|(path, kind)| (path.clone(), kind)).collect())
    }
}

/// The state of a collection that replicas exchange, without its documents.
///
/// A collection lives in *epochs*. A deletion starts the next epoch, and discards the creations and the documents with earlier
/// stamps, even concurrent ones. All later creations create the same collection; the latest schema wins.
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
        let epoch = self.epoch.max(other.epoch);
        let latest = self.created.as_ref().max(other.created.as_ref());
        let created = latest.filter(|(stamp, _)| *stamp > epoch || epoch == Stamp::ZERO).cloned();
        let joined = Self { epoch, created };
        std::mem::replace(self, joined) != *self
    }

    /// The join of version 5 of the protocol, in which a deletion also discards the later creations that had not seen it.
    pub(crate) fn join_as_before(&mut self, other: &Self) -> bool {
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
