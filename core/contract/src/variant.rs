//! The variants of an enum, as serde names them.
//!
//! Two formats without any data ask for these names. Each ends at the first call, and hands the answer back as its error.

use std::fmt;

use serde::de::{self, DeserializeOwned, Deserializer, Visitor};
use serde::ser::{self, Impossible, Serializer};
use serde::{Serialize, forward_to_deserialize_any};

/// The names of the variants of a type if it is an enum, and otherwise none.
#[must_use]
pub fn names<T: DeserializeOwned>() -> &'static [&'static str] {
    T::deserialize(Ask).err().map_or(&[], |Variants(names)| names)
}

/// The name of a value's variant, if it is an enum.
pub fn name_of(value: &impl Serialize) -> Option<&'static str> {
    value.serialize(Ask).err()?.0
}

struct Ask;

#[derive(Debug, thiserror::Error)]
#[error("the variants are {0:?}")]
struct Variants(&'static [&'static str]);

impl de::Error for Variants {
    fn custom<T: fmt::Display>(_: T) -> Self {
        Self(&[])
    }
}

impl<'de> Deserializer<'de> for Ask {
    type Error = Variants;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Variants> {
        Err(Variants(&[]))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        _: V,
    ) -> Result<V::Value, Variants> {
        Err(Variants(variants))
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit unit_struct
        newtype_struct seq tuple tuple_struct map struct identifier ignored_any
    }
}

#[derive(Debug, thiserror::Error)]
#[error("the variant is {0:?}")]
struct Variant(Option<&'static str>);

impl ser::Error for Variant {
    fn custom<T: fmt::Display>(_: T) -> Self {
        Self(None)
    }
}

type Never = Impossible<(), Variant>;

/// Implements the methods of [`Serializer`] for values that are not variants.
macro_rules! no_variant {
    ($($method:ident $(<$value:ident>)? ($($argument:ty),*) -> $done:ty;)*) => {$(
        fn $method $(<$value: ?Sized + Serialize>)? (self, $(_: $argument),*) -> Result<$done, Variant> {
            Err(Variant(None))
        }
    )*};
}

impl Serializer for Ask {
    type Ok = ();
    type Error = Variant;
    type SerializeSeq = Never;
    type SerializeTuple = Never;
    type SerializeTupleStruct = Never;
    type SerializeTupleVariant = Never;
    type SerializeMap = Never;
    type SerializeStruct = Never;
    type SerializeStructVariant = Never;

    fn serialize_unit_variant(self, _: &'static str, _: u32, variant: &'static str) -> Result<(), Variant> {
        Err(Variant(Some(variant)))
    }

    fn serialize_newtype_variant<T: ?Sized + Serialize>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: &T,
    ) -> Result<(), Variant> {
        Err(Variant(Some(variant)))
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Never, Variant> {
        Err(Variant(Some(variant)))
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Never, Variant> {
        Err(Variant(Some(variant)))
    }

    no_variant! {
        serialize_bool(bool) -> ();
        serialize_i8(i8) -> ();
        serialize_i16(i16) -> ();
        serialize_i32(i32) -> ();
        serialize_i64(i64) -> ();
        serialize_u8(u8) -> ();
        serialize_u16(u16) -> ();
        serialize_u32(u32) -> ();
        serialize_u64(u64) -> ();
        serialize_f32(f32) -> ();
        serialize_f64(f64) -> ();
        serialize_char(char) -> ();
        serialize_str(&str) -> ();
        serialize_bytes(&[u8]) -> ();
        serialize_none() -> ();
        serialize_some<T>(&T) -> ();
        serialize_unit() -> ();
        serialize_unit_struct(&'static str) -> ();
        serialize_newtype_struct<T>(&'static str, &T) -> ();
        serialize_seq(Option<usize>) -> Never;
        serialize_tuple(usize) -> Never;
        serialize_tuple_struct(&'static str, usize) -> Never;
        serialize_map(Option<usize>) -> Never;
        serialize_struct(&'static str, usize) -> Never;
    }
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;

    use super::*;

    #[derive(Deserialize, Serialize)]
    enum Message {
        #[serde(alias = "Old")]
        Ping,
        Wrapped(Option<u8>),
        Pair(u8, u8),
        Block {
            bytes: Vec<u8>,
        },
    }

    #[test]
    fn each_variant_of_an_enum_is_a_kind() {
        let messages =
            [Message::Ping, Message::Wrapped(None), Message::Pair(1, 2), Message::Block { bytes: vec![1] }];
        let found = messages.map(|message| name_of(&message).unwrap());
        assert_eq!(found, ["Ping", "Wrapped", "Pair", "Block"]);
        assert!(found.iter().all(|kind| names::<Message>().contains(kind)));
        assert_eq!((names::<Vec<Message>>(), name_of(&vec![Message::Ping])), (&[][..], None));
    }
}
