//! Encodes states so that runs repeat, although many CRDTs keep a `HashMap` or a `HashSet`, whose order differs in each process.
//!
//! Serde hands these to `collect_map` and `collect_seq`, where the name of the type tells them from ordered collections.

use seedbed_contract::encoded::EncodeError;
use serde::ser::{self, Serialize, Serializer};

/// The name of the newtype as which [`UpdateIds`](crate::custom::UpdateIds) are serialised.
pub(crate) const IDS_NAME: &str = "seedbed::UpdateIds";

pub(crate) fn encode(value: &impl Serialize) -> Result<Vec<u8>, EncodeError> {
    postcard::to_vec(&sorted(value))
}

/// A value whose hashed collections are serialised in the order of their encodings. It is read back like the value itself.
pub(crate) const fn sorted(value: impl Serialize) -> impl Serialize {
    Sorted::<_, false>(value)
}

/// The same without any IDs of updates, which is only good for measuring its size.
pub(crate) const fn without_ids(value: impl Serialize) -> impl Serialize {
    Sorted::<_, true>(value)
}

struct Sorted<T, const DROPS_IDS: bool>(T);

impl<T: Serialize, const DROPS_IDS: bool> Serialize for Sorted<T, DROPS_IDS> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.serialize(Sorting::<_, DROPS_IDS>(serializer))
    }
}

/// Wraps a serialiser, or one of its parts.
struct Sorting<S, const DROPS_IDS: bool>(S);

fn in_order<I: IntoIterator<Item: Serialize>>(items: I) -> impl Iterator<Item = I::Item> {
    let mut items: Vec<I::Item> = items.into_iter().collect();
    let path = std::any::type_name::<I>().split('<').next().unwrap_or_default();
    if path.ends_with("::HashMap") || path.ends_with("::HashSet") {
        // An item that cannot be encoded fails when its turn comes.
        items.sort_by_cached_key(|item| encode(item).ok());
    }
    items.into_iter()
}

/// Methods that need no change.
macro_rules! plain {
    ($($method:ident($($name:ident: $type:ty),*);)*) => {$(
        fn $method(self, $($name: $type),*) -> Result<S::Ok, S::Error> {
            self.0.$method($($name),*)
        }
    )*};
}

/// Methods whose last argument is a value.
macro_rules! nested {
    ($($method:ident($($name:ident: $type:ty),*);)*) => {$(
        fn $method<T: Serialize + ?Sized>(self, $($name: $type,)* value: &T) -> Result<S::Ok, S::Error> {
            self.0.$method($($name,)* &Sorted::<_, DROPS_IDS>(value))
        }
    )*};
}

/// Methods that begin a compound value.
macro_rules! compound {
    ($($method:ident($($name:ident: $type:ty),*) -> $part:ident;)*) => {$(
        type $part = Sorting<S::$part, DROPS_IDS>;

        fn $method(self, $($name: $type),*) -> Result<Self::$part, S::Error> {
            self.0.$method($($name),*).map(Sorting)
        }
    )*};
}

type Name = &'static str;

impl<S: Serializer, const DROPS_IDS: bool> Serializer for Sorting<S, DROPS_IDS> {
    type Ok = S::Ok;
    type Error = S::Error;

    plain! {
        serialize_bool(value: bool);
        serialize_i8(value: i8);
        serialize_i16(value: i16);
        serialize_i32(value: i32);
        serialize_i64(value: i64);
        serialize_i128(value: i128);
        serialize_u8(value: u8);
        serialize_u16(value: u16);
        serialize_u32(value: u32);
        serialize_u64(value: u64);
        serialize_u128(value: u128);
        serialize_f32(value: f32);
        serialize_f64(value: f64);
        serialize_char(value: char);
        serialize_str(value: &str);
        serialize_bytes(value: &[u8]);
        serialize_none();
        serialize_unit();
        serialize_unit_struct(name: Name);
        serialize_unit_variant(name: Name, index: u32, variant: Name);
    }

    nested! {
        serialize_some();
        serialize_newtype_variant(name: Name, index: u32, variant: Name);
    }

    compound! {
        serialize_seq(len: Option<usize>) -> SerializeSeq;
        serialize_tuple(len: usize) -> SerializeTuple;
        serialize_tuple_struct(name: Name, len: usize) -> SerializeTupleStruct;
        serialize_tuple_variant(name: Name, index: u32, variant: Name, len: usize) -> SerializeTupleVariant;
        serialize_map(len: Option<usize>) -> SerializeMap;
        serialize_struct(name: Name, len: usize) -> SerializeStruct;
        serialize_struct_variant(name: Name, index: u32, variant: Name, len: usize) -> SerializeStructVariant;
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        name: Name,
        value: &T,
    ) -> Result<S::Ok, S::Error> {
        if DROPS_IDS && name == IDS_NAME {
            return self.0.serialize_unit();
        }
        self.0.serialize_newtype_struct(name, &Sorted::<_, DROPS_IDS>(value))
    }

    fn collect_seq<I: IntoIterator<Item: Serialize>>(self, items: I) -> Result<S::Ok, S::Error> {
        self.0.collect_seq(in_order(items).map(Sorted::<_, DROPS_IDS>))
    }

    fn collect_map<K: Serialize, V: Serialize, I: IntoIterator<Item = (K, V)>>(
        self,
        entries: I,
    ) -> Result<S::Ok, S::Error> {
        self.0.collect_map(
            in_order(entries)
                .map(|(key, value)| (Sorted::<_, DROPS_IDS>(key), Sorted::<_, DROPS_IDS>(value))),
        )
    }

    fn is_human_readable(&self) -> bool {
        self.0.is_human_readable()
    }
}

/// The traits of compound values.
macro_rules! parts {
    ($($part:ident: $($method:ident($($key:ident)?)),+;)*) => {$(
        impl<S: ser::$part, const DROPS_IDS: bool> ser::$part for Sorting<S, DROPS_IDS> {
            type Ok = S::Ok;
            type Error = S::Error;

            $(fn $method<T: Serialize + ?Sized>(&mut self, $($key: Name,)? value: &T) -> Result<(), S::Error> {
                self.0.$method($($key,)? &Sorted::<_, DROPS_IDS>(value))
            })+

            fn end(self) -> Result<S::Ok, S::Error> {
                self.0.end()
            }
        }
    )*};
}

parts! {
    SerializeSeq: serialize_element();
    SerializeTuple: serialize_element();
    SerializeTupleStruct: serialize_field();
    SerializeTupleVariant: serialize_field();
    SerializeMap: serialize_key(), serialize_value();
    SerializeStruct: serialize_field(key);
    SerializeStructVariant: serialize_field(key);
}
