//! What replicas send, store and answer. A replica holds many objects of its type, each with a number as its key.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::RangeInclusive;
use std::sync::Arc;

use seedbed_contract::{Lane, NodeId, Wire};
use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A version vector: how many updates of each writer a state has taken in.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(crate) struct Seen(pub(crate) BTreeMap<u64, u64>);

impl Seen {
    pub(crate) fn of(&self, writer: u64) -> u64 {
        self.0.get(&writer).copied().unwrap_or(0)
    }

    pub(crate) fn joined(self: &Arc<Self>, other: &Self) -> Arc<Self> {
        let mut joined = self.clone();
        for (&writer, &count) in other.0.iter().filter(|(writer, count)| **count > self.of(**writer)) {
            Arc::make_mut(&mut joined).0.insert(writer, count);
        }
        joined
    }
}

/// One version of an object. It is also the record of the log, where the last one of each key counts.
#[derive(Clone, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Object {
    pub(crate) key: u64,
    pub(crate) state: Arc<[u8]>,
    /// The checks and metrics need it to know which operations a state stands for. No merge depends on it.
    pub(crate) seen: Arc<Seen>,
}

impl fmt::Debug for Object {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let updates = self.seen.0.values().fold(0_u64, |sum, count| sum.saturating_add(*count));
        f.debug_struct("Object")
            .field("key", &self.key)
            .field("updates", &updates)
            .field("bytes", &self.state.len())
            .finish()
    }
}

#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Message {
    /// Fresh states, which the receiver pushes on if they are new to it.
    Push { objects: Vec<Object> },
    /// All states that the sender has among these keys. The receiver answers with those that differ.
    Round { objects: Vec<Object>, keys: RangeInclusive<u64> },
    /// That answer.
    Answer { objects: Vec<Object> },
}

impl Wire for Message {
    fn lane(&self) -> Lane {
        Lane::Bulk
    }

    /// The version vectors are Seedbed's, and no cost of the type under test.
    fn size(&self) -> u64 {
        let (Self::Push { objects } | Self::Round { objects, .. } | Self::Answer { objects }) = self;
        encoded_size(self) - objects.iter().map(|object| encoded_size(&object.seen)).sum::<u64>()
    }
}

pub(crate) fn encoded_size(value: &impl Serialize) -> u64 {
    postcard::serialized_size(value).expect("plain data can be encoded") as u64
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Timer {
    Round,
    Push,
}

#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(deny_unknown_fields)]
#[expect(missing_docs, reason = "the manual describes the commands")]
pub enum Command {
    Update {
        #[serde(default)]
        key: u64,
        operation: Json,
    },
    Read {
        #[serde(default)]
        key: u64,
    },
}

#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Reply {
    /// The update is on the replica's disk.
    Updated(UpdateId),
    Value(Json),
    Refused(String),
}

/// Names an update. In this order, one entry of a version vector covers a range.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct UpdateId {
    pub(crate) key: u64,
    pub(crate) writer: u64,
    pub(crate) number: u64,
}

#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Notice {
    /// A message has brought updates of this number of objects.
    Merged { from: NodeId, objects: u64 },
    /// A state of that node was dropped, for example because it runs another version of the type.
    NotMerged { from: NodeId, why: String },
}

/// An operation or a value. Files and HTTP clients write it as plain JSON, where the contract's `Json` would be a string.
#[derive(Clone, Eq, Hash, PartialEq)]
pub struct Json(Arc<str>);

impl Json {
    /// # Panics
    /// If JSON cannot hold the value.
    pub fn of(value: &impl Serialize) -> Self {
        // A tree sorts its keys, so a command is the same after its way through a scenario file.
        let tree = serde_json::to_value(value)
            .unwrap_or_else(|error| panic!("the result cannot be written as JSON: {error}"));
        Self(tree.to_string().into())
    }

    /// # Errors
    /// Why it does not have this type.
    pub fn parse<T: DeserializeOwned>(&self) -> Result<T, String> {
        serde_json::from_str(&self.0).map_err(|error| error.to_string())
    }
}

impl fmt::Debug for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Serialize for Json {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match to.is_human_readable() {
            true => self.parse::<serde_json::Value>().map_err(serde::ser::Error::custom)?.serialize(to),
            false => to.serialize_str(&self.0),
        }
    }
}

impl<'de> Deserialize<'de> for Json {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        if from.is_human_readable() {
            return Ok(Self::of(&serde_json::Value::deserialize(from)?));
        }
        let json = Self(String::deserialize(from)?.into());
        json.parse::<serde::de::IgnoredAny>().map_err(D::Error::custom)?;
        Ok(json)
    }
}
