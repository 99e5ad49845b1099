//! The state of a guest, for the incident page and for comparisons of runs.

use serde::ser::SerializeStruct;
use serde::{Serialize, Serializer};

/// A value of any language.
#[derive(Clone, Debug, PartialEq)]
pub enum Tree {
    /// A constant that is shown without quotes, such as `None`.
    Word(&'static str),
    /// A whole number.
    Integer(i64),
    /// Any other number.
    Number(f64),
    /// A text.
    Text(String),
    /// Bytes.
    Bytes(Vec<u8>),
    /// A list, a tuple or a set.
    List(Vec<Self>),
    /// Keys and values.
    Map(Vec<(Self, Self)>),
    /// The named fields of an object.
    Fields(Vec<(&'static str, Self)>),
}

impl Serialize for Tree {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Word(word) => to.serialize_unit_variant("Tree", 0, word),
            Self::Integer(number) => to.serialize_i64(*number),
            Self::Number(number) => to.serialize_f64(*number),
            Self::Text(text) => to.serialize_str(text),
            Self::Bytes(bytes) => to.serialize_bytes(bytes),
            Self::List(items) => to.collect_seq(items),
            Self::Map(entries) => to.collect_map(entries.iter().map(|(key, value)| (key, value))),
            Self::Fields(fields) => {
                let mut object = to.serialize_struct("Tree", fields.len())?;
                fields.iter().try_for_each(|(name, value)| object.serialize_field(name, value))?;
                object.end()
            }
        }
    }
}
