//! The ids of documents.

use std::cmp::Ordering;
use std::fmt;
use std::str::FromStr;

use seedbed_contract::{Dice, Time};
use serde::{Deserialize, Serialize};

/// The maximum length of a document's name, in bytes.
pub const DOCUMENT_NAME_MAX: usize = 512;

/// The id of a document, in the form of a UUID (RFC 9562).
///
/// The `_id` of a document can be any text of up to [`DOCUMENT_NAME_MAX`] bytes. A UUID of version 7 is the id itself; new
/// ids have this form, and start with their creation time in milliseconds. Any other text is a *name*: the id is its hash,
/// as a UUID of version 8, and the document's state holds the name.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct DocumentId(pub [u8; 16]);

/// The order of the bytes. Comparing them as one number is faster.
impl Ord for DocumentId {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        u128::from_be_bytes(self.0).cmp(&u128::from_be_bytes(other.0))
    }
}

impl PartialOrd for DocumentId {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl DocumentId {
    /// A new id: the wall clock's milliseconds, then 74 secret random bits.
    #[must_use]
    pub fn new(wall: Time, dice: &mut Dice<'_>) -> Self {
        let mut bytes = [0; 16];
        for (byte, drawn) in bytes.iter_mut().zip(dice.secret()) {
            *byte = drawn;
        }
        let millis = (wall.0 / 1_000_000).to_be_bytes();
        bytes[..6].copy_from_slice(&millis[2..]);
        Self::of_version(7, bytes)
    }

    /// A valid UUIDv7 that has this number as its time: a fixed id for each number.
    #[must_use]
    pub fn numbered(number: u64) -> Self {
        let mut bytes = [0; 16];
        bytes[..6].copy_from_slice(&(number & 0xFFFF_FFFF_FFFF).to_be_bytes()[2..]);
        Self::of_version(7, bytes)
    }

    fn of_version(version: u8, mut bytes: [u8; 16]) -> Self {
        bytes[6] = bytes[6] & 0x0F | version << 4;
        bytes[8] = bytes[8] & 0x3F | 0x80;
        Self(bytes)
    }

    /// Whether the id is the hash of a name.
    #[must_use]
    pub const fn is_of_name(self) -> bool {
        self.0[6] >> 4 == 8
    }

    /// Appends the canonical form.
    pub(super) fn write(self, out: &mut String) {
        for (at, byte) in self.0.iter().enumerate() {
            if matches!(at, 4 | 6 | 8 | 10) {
                out.push('-');
            }
            for digit in [byte >> 4, byte & 15] {
                out.push(char::from_digit(digit.into(), 16).unwrap_or_default());
            }
        }
    }
}

/// The text cannot be the `_id` of a document.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
#[error("the `_id` of a document is a text of 1 to {DOCUMENT_NAME_MAX} bytes")]
pub struct DocumentIdError;

impl FromStr for DocumentId {
    type Err = DocumentIdError;

    fn from_str(text: &str) -> Result<Self, DocumentIdError> {
        if let Some(id) = uuid_v7(text) {
            return Ok(id);
        }
        if !(1..=DOCUMENT_NAME_MAX).contains(&text.len()) {
            return Err(DocumentIdError);
        }
        let hash = blake3::derive_key("seedbed documents: id of a name", text.as_bytes());
        let mut bytes = [0; 16];
        bytes.copy_from_slice(&hash[..16]);
        Ok(Self::of_version(8, bytes))
    }
}

/// Reads 32 hexadecimal digits in five groups. RFC 9562, section 4: either case means the same.
fn uuid_v7(text: &str) -> Option<DocumentId> {
    if text.len() != 36 {
        return None;
    }
    let mut digits = [0; 32];
    let mut kept = 0;
    for (at, byte) in text.bytes().enumerate() {
        match (at, byte) {
            (8 | 13 | 18 | 23, b'-') => {}
            (8 | 13 | 18 | 23, _) => return None,
            (_, byte) => {
                digits[kept] = byte;
                kept += 1;
            }
        }
    }
    let mut bytes = [0; 16];
    data_encoding::HEXLOWER_PERMISSIVE.decode_mut(&digits, &mut bytes).ok()?;
    (bytes[6] >> 4 == 7 && bytes[8] >> 6 == 2).then_some(DocumentId(bytes))
}

impl fmt::Display for DocumentId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = String::with_capacity(36);
        self.write(&mut text);
        f.write_str(&text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_contract::{Keys, Life, NodeId};

    #[test]
    fn a_new_id_starts_with_its_time_and_reads_back() {
        // The example of RFC 9562, appendix A.6.
        let example: DocumentId = "017f22e2-79b0-7cc3-98c4-dc0c0c07398f".parse().unwrap();
        assert_eq!(example.to_string(), "017f22e2-79b0-7cc3-98c4-dc0c0c07398f");
        assert_eq!("017F22E2-79B0-7CC3-98C4-DC0C0C07398F".parse(), Ok(example));
        let keys = Keys::from_seed(3);
        let mut dice = Dice::new(&keys, NodeId(1), Life(0), 4);
        let id = DocumentId::new(Time(0x017F_22E2_79B0 * 1_000_000), &mut dice);
        assert!(id.to_string().starts_with("017f22e2-79b0-7") && !id.is_of_name());
        assert_eq!(id.to_string().parse(), Ok(id));
        assert_ne!(DocumentId::new(Time(0x017F_22E2_79B0 * 1_000_000), &mut dice), id);
    }

    #[test]
    fn any_other_text_is_a_name() {
        let names = [
            "alice",
            "Alice",
            "507f1f77bcf86cd799439011",
            "017f22e279b07cc398c4dc0c0c07398f",
            "017f22e2-79b0-4cc3-98c4-dc0c0c07398f",
            "017F22E2-79B0-4CC3-98C4-DC0C0C07398F",
            "017f22e2-79b0-8cc3-98c4-dc0c0c07398f",
            "017f22e2-79b0-7cc3-98c4-dc0c0c07398\u{e9}",
            "../%2F",
        ];
        let ids: Vec<DocumentId> = names.iter().map(|name| name.parse().unwrap()).collect();
        assert!(ids.iter().all(|id| id.is_of_name()));
        let distinct: seedbed_contract::ordered::OrderedSet<_> = ids.iter().copied().collect();
        assert_eq!(distinct.len(), names.len());
        // Names are stored with their ids, so these stay the same.
        assert_eq!(ids[0].to_string(), "97b166a4-1029-8921-9a1a-c7c2d6af5400");
        assert_eq!("".parse::<DocumentId>(), Err(DocumentIdError));
        assert_eq!("x".repeat(DOCUMENT_NAME_MAX + 1).parse::<DocumentId>(), Err(DocumentIdError));
    }
}
