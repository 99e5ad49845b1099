//! Values that a node keeps in their encoded form, to save memory.

use serde::ser::{Error, SerializeTuple};
use serde::{Serialize, Serializer};

/// Why postcard cannot encode a value into memory.
pub type EncodeError = postcard::SerializerError<std::convert::Infallible, std::convert::Infallible>;
/// Why postcard cannot decode a slice.
pub type DecodeError = postcard::DeserializerError<postcard::UnexpectedEnd, std::convert::Infallible>;

/// Bytes that postcard has made of some values. Postcard encodes this as it would encode those values, so digests and sizes do not
/// change. Formats for people refuse it.
#[derive(Clone, Copy, Debug)]
pub struct Encoded<'a>(pub &'a [u8]);

impl Serialize for Encoded<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            return Err(S::Error::custom(
                "internal error: a plain run has kept only the encoding of this value",
            ));
        }
        // Unlike a list, a tuple has no length in front.
        let mut tuple = serializer.serialize_tuple(self.0.len())?;
        self.0.iter().try_for_each(|byte| tuple.serialize_element(byte))?;
        tuple.end()
    }
}
