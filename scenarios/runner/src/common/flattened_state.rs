//! A state as its values by their paths, such as `log.3.term`. Unlike JSON, this takes maps with any keys.

use std::collections::BTreeMap;
use std::fmt::{Debug, Display, Error, Result as Done, Write};

use serde::{Serialize, Serializer, ser};

const LEAVES_MAX: usize = 5000;

#[derive(Default)]
struct Leaves {
    path: String,
    /// For each open container: the length of its path, and its items so far.
    open: Vec<(usize, usize)>,
    found: Vec<(String, String)>,
}

pub(crate) fn of(state: &impl Serialize) -> BTreeMap<String, String> {
    let mut leaves = Leaves::default();
    if state.serialize(&mut leaves).is_err() {
        leaves.found.push(("...".into(), format!("only the first {LEAVES_MAX} values are compared")));
    }
    leaves.found.into_iter().collect()
}

impl Leaves {
    #[inline(never)]
    fn leaf(&mut self, value: &dyn Debug) -> Done {
        self.found.push((self.path.trim_start_matches('.').into(), format!("{value:?}")));
        if self.found.len() < LEAVES_MAX { Ok(()) } else { Err(Error) }
    }

    #[inline(never)]
    fn begin(&mut self, variant: Option<&str>) -> Result<&mut Self, Error> {
        variant.map_or(Ok(()), |name| write!(self.path, ".{name}"))?;
        self.open.push((self.path.len(), 0));
        Ok(self)
    }

    #[inline(never)]
    fn item(&mut self, name: Option<&dyn Display>) -> Result<&mut Self, Error> {
        let (length, count) = self.open.last_mut().ok_or(Error)?;
        self.path.truncate(*length);
        write!(self.path, ".{}", name.unwrap_or(count))?;
        *count += 1;
        Ok(self)
    }

    #[inline(never)]
    fn close(&mut self) -> Done {
        if self.open.pop().ok_or(Error)?.1 == 0 { self.leaf(&[(); 0]) } else { Ok(()) }
    }
}

macro_rules! scalars {
    ($($method:ident $type:ty)*) => {
        $(fn $method(self, value: $type) -> Done { self.leaf(&value) })*
    };
}

macro_rules! openings {
    ($($kind:ident $method:ident($($argument:tt: $type:ty),*) $variant:expr;)*) => {$(
        type $kind = Self;
        fn $method(self, $($argument: $type),*) -> Result<Self, Error> { self.begin($variant) }
    )*};
}

impl Serializer for &mut Leaves {
    type Ok = ();
    type Error = Error;

    scalars! {
        serialize_bool bool serialize_char char serialize_str &str serialize_f32 f32 serialize_f64 f64
        serialize_i8 i8 serialize_i16 i16 serialize_i32 i32 serialize_i64 i64 serialize_i128 i128
        serialize_u8 u8 serialize_u16 u16 serialize_u32 u32 serialize_u64 u64 serialize_u128 u128
        serialize_unit_struct &'static str
    }

    openings! {
        SerializeSeq serialize_seq(_: Option<usize>) None;
        SerializeMap serialize_map(_: Option<usize>) None;
        SerializeTuple serialize_tuple(_: usize) None;
        SerializeStruct serialize_struct(_: &'static str, _: usize) None;
        SerializeTupleStruct serialize_tuple_struct(_: &'static str, _: usize) None;
        SerializeTupleVariant serialize_tuple_variant(_: &'static str, _: u32, name: &'static str, _: usize) Some(name);
        SerializeStructVariant serialize_struct_variant(_: &'static str, _: u32, name: &'static str, _: usize) Some(name);
    }

    fn serialize_bytes(self, bytes: &[u8]) -> Done {
        self.leaf(&format_args!("b\"{}\"", bytes.escape_ascii()))
    }

    fn serialize_none(self) -> Done {
        self.leaf(&None::<()>)
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Done {
        value.serialize(self)
    }

    fn serialize_unit(self) -> Done {
        self.leaf(&())
    }

    fn serialize_unit_variant(self, _: &'static str, _: u32, name: &'static str) -> Done {
        self.leaf(&format_args!("{name}"))
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &'static str, value: &T) -> Done {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        name: &'static str,
        value: &T,
    ) -> Done {
        self.begin(Some(name))?.open.pop();
        value.serialize(self)
    }
}

macro_rules! containers {
    ($($kind:ident $method:ident($($name:ident)?) $item:expr;)*) => {$(
        impl ser::$kind for &mut Leaves {
            type Ok = ();
            type Error = Error;

            #[inline(never)]
            fn $method<T: Serialize + ?Sized>(&mut self, $($name: &'static str,)? value: &T) -> Done {
                value.serialize(self.item($item)?)
            }

            fn end(self) -> Done { self.close() }
        }
    )*};
}

containers! {
    SerializeSeq serialize_element() None;
    SerializeTuple serialize_element() None;
    SerializeTupleStruct serialize_field() None;
    SerializeTupleVariant serialize_field() None;
    SerializeStruct serialize_field(name) Some(&name);
    SerializeStructVariant serialize_field(name) Some(&name);
}

impl ser::SerializeMap for &mut Leaves {
    type Ok = ();
    type Error = Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Done {
        let mut parts = Leaves::default();
        key.serialize(&mut parts)?;
        self.item(Some(&parts)).map(drop)
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Done {
        value.serialize(&mut **self)
    }

    fn end(self) -> Done {
        self.close()
    }
}

/// As the key of a map.
impl Display for Leaves {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> Done {
        let variant = self.path.split('.').find(|part| part.starts_with(char::is_uppercase));
        f.write_str(
            &variant
                .into_iter()
                .chain(self.found.iter().map(|(_, value)| &**value))
                .collect::<Vec<_>>()
                .join(","),
        )
    }
}
