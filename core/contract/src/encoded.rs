//! The errors of postcard, and values that a node keeps in their encoded form to save memory.

use serde::ser::{Error, SerializeTuple};
use serde::{Serialize, Serializer};

/// Why postcard cannot encode a value into memory.
pub type EncodeError = postcard::SerializerError<std::convert::Infallible, std::convert::Infallible>;
/// Why postcard cannot decode a slice.
pub type DecodeError = postcard::DeserializerError<postcard::UnexpectedEnd, std::convert::Infallible>;

/// Puts the error into words. Postcard itself only names its variant.
#[must_use]
pub const fn why_not_encoded(error: &EncodeError) -> &'static str {
    match error {
        EncodeError::SeqLengthUnknown => "a sequence or map has no known length, as with `#[serde(flatten)]`",
        _ => "its `Serialize` has failed",
    }
}

/// The same for decoding.
#[must_use]
pub const fn why_not_decoded(error: &DecodeError) -> &'static str {
    match error {
        DecodeError::UnsupportedDeserAny
        | DecodeError::UnsupportedDeserIdent
        | DecodeError::UnsupportedDeserIgnoredAny => {
            "the type needs a format that describes itself, as with `#[serde(untagged)]`"
        }
        _ => "the bytes do not fit the type",
    }
}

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
