//! Digests: fingerprints of runs. Runs with the same events have the same digest.

use std::convert::Infallible;

use postcard::ser_flavors::Flavor;
use serde::Serialize;

/// A digest of all values so far. It is not cryptographic: it finds accidental differences, but not
/// forgeries.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Digest(u64);

const FIRST: u64 = 0x9E37_79B9_7F4A_7C15;
const SECOND: u64 = 0xD6E8_FEB8_6659_FD93;

impl Digest {
    /// Makes the digest of a run that has no events yet.
    #[must_use]
    pub const fn new(seed: u64) -> Self {
        Self(seed ^ FIRST)
    }

    /// Adds two words.
    #[inline]
    pub const fn fold(&mut self, first: u64, second: u64) {
        let product = ((self.0 ^ first) as u128) * ((SECOND ^ second) as u128);
        self.0 = (product as u64 ^ (product >> 64) as u64).wrapping_add(FIRST);
    }

    /// Adds the encoding of a value.
    pub fn encode<T: Serialize + ?Sized>(&mut self, value: &T) {
        self.encode_and_count(value);
    }

    /// The same. Returns the length of the encoding.
    pub(crate) fn encode_and_count<T: Serialize + ?Sized>(&mut self, value: &T) -> u64 {
        let folder = Folder { digest: *self, word: 0, length: 0 };
        // A value that cannot be encoded, such as a map of unknown length, is a mistake in its type, and the
        // same in every run. The length of the type's name stands for it.
        match postcard::serialize_with_flavor(value, folder) {
            Ok(folder) => {
                *self = folder.digest;
                folder.length
            }
            Err(_) => {
                self.fold(u64::MAX, std::any::type_name::<T>().len() as u64);
                0
            }
        }
    }

    /// The digest so far, as a number.
    #[must_use]
    pub const fn value(self) -> u64 {
        self.0
    }
}

struct Folder {
    digest: Digest,
    word: u64,
    length: u64,
}

impl Folder {
    /// Adds the lowest `count` bytes of a word, whose other bytes are 0.
    #[inline]
    fn add(&mut self, bytes: u64, count: u64) {
        let used = self.length % 8;
        self.word |= bytes << (8 * used);
        let room = 8 - used;
        if count >= room {
            self.digest.fold(self.word, self.length + room);
            self.word = bytes.unbounded_shr(8 * room as u32);
        }
        self.length += count;
    }

    fn add_slice(&mut self, bytes: &[u8]) {
        // Most numbers are small.
        if let [byte] = *bytes {
            return self.add(byte.into(), 1);
        }
        let (words, rest) = bytes.as_chunks();
        words.iter().for_each(|word| self.add(u64::from_le_bytes(*word), 8));
        self.add(rest.iter().rfold(0, |word, byte| word << 8 | u64::from(*byte)), rest.len() as u64);
    }
}

impl Flavor for Folder {
    type Output = Self;
    type PushError = Infallible;
    type FinalizeError = Infallible;

    fn try_push(&mut self, byte: u8) -> Result<(), Infallible> {
        self.add(byte.into(), 1);
        Ok(())
    }

    #[inline]
    fn try_extend(&mut self, bytes: &[u8]) -> Result<(), Infallible> {
        match *bytes {
            // Most numbers of nodes in a large cluster, of which each node may have a list.
            [low, high] => self.add(u64::from(low) | u64::from(high) << 8, 2),
            _ => self.add_slice(bytes),
        }
        Ok(())
    }

    fn finalize(mut self) -> Result<Self, Infallible> {
        self.digest.fold(self.word, !self.length);
        Ok(self)
    }
}

/// [`World::digest`](crate::World::digest), and how much it has read.
#[derive(Clone, Copy, Debug)]
pub struct MeasuredDigest {
    /// The digest.
    pub digest: u64,
    /// The length of the encoded states.
    pub state_bytes: u64,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(value: &impl Serialize) -> u64 {
        let mut digest = Digest::new(1);
        digest.encode(value);
        digest.value()
    }

    #[test]
    fn every_byte_and_the_length_count() {
        assert_eq!(of(&"abc"), of(&"abc"));
        assert_ne!(of(&"abc"), of(&"abd"));
        assert_ne!(of(&[0u8; 8]), of(&[0u8; 9]));
        assert_ne!(of(&(1u8, 2u8)), of(&(2u8, 1u8)));
    }

    #[test]
    fn order_counts() {
        let (mut one, mut other) = (Digest::new(0), Digest::new(0));
        one.fold(1, 2);
        one.fold(3, 4);
        other.fold(3, 4);
        other.fold(1, 2);
        assert_ne!(one, other);
    }
}
