//! Entries, the sums of their hashes, and the keys of these hashes.

use serde::{Deserialize, Serialize};

use crate::{DocumentId, Stamp};

/// The secret key of a collection, which its members share. Without it, no one can choose documents by their
/// hashes.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct CollectionKey(pub [u8; 32]);

impl CollectionKey {
    /// The hash of a document: keyed BLAKE3 of its id and the canonical bytes of its state.
    #[must_use]
    pub fn hash(&self, id: DocumentId, state: &[u8]) -> [u8; 32] {
        *blake3::Hasher::new_keyed(&self.0).update(&id.0).update(state).finalize().as_bytes()
    }

    /// The key of a session. `salt` must be a new random number for each session.
    #[must_use]
    pub fn session(&self, salt: u64) -> SessionKey {
        let mut hasher = blake3::Hasher::new_keyed(&self.0);
        SessionKey(
            *hasher
                .update(b"seedbed reconciliation session")
                .update(&salt.to_le_bytes())
                .finalize()
                .as_bytes(),
        )
    }
}

/// A document, in the form that sessions compare.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct Entry {
    /// The id of the document.
    pub id: DocumentId,
    /// The stamp of its latest write.
    pub version: Stamp,
    /// The hash of its id and state, by [`CollectionKey::hash`]. Equal hashes mean equal entries.
    pub hash: [u8; 32],
}

impl Entry {
    /// The first eight bytes of the hash, which identify the entry in messages.
    #[must_use]
    pub fn short(&self) -> u64 {
        short(&self.hash)
    }
}

pub(super) fn short(hash: &[u8; 32]) -> u64 {
    u64::from_le_bytes([hash[0], hash[1], hash[2], hash[3], hash[4], hash[5], hash[6], hash[7]])
}

/// A position in the order of a set: a prefix of the id, the time or the hash, then the id.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct Key {
    /// The part that is compared first.
    pub prefix: u64,
    /// The id as a big-endian number.
    pub id: u128,
}

impl Key {
    /// The position before all entries.
    pub const MIN: Self = Self { prefix: 0, id: 0 };
}

/// The aggregate of some entries: their number, and the sum of their hashes modulo 2^256.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Aggregate {
    /// The sum in four words, the least significant first.
    pub sum: [u64; 4],
    /// The number of entries.
    pub count: u64,
    /// Whether the sum is an exclusive or. This is a deliberate bug: see
    /// [`EntrySet::with_exclusive_or`](super::EntrySet::with_exclusive_or).
    #[serde(skip)]
    pub(super) is_xor: bool,
}

impl Aggregate {
    /// The aggregate of a single entry with this hash.
    #[must_use]
    pub fn of(hash: &[u8; 32]) -> Self {
        let mut sum = [0; 4];
        for (word, bytes) in sum.iter_mut().zip(hash.as_chunks::<8>().0) {
            *word = u64::from_le_bytes(*bytes);
        }
        Self { sum, count: 1, is_xor: false }
    }

    /// Combines the sums by exclusive or, if either of them is one. Returns whether it did.
    fn mixes(&mut self, other: &Self) -> bool {
        self.is_xor |= other.is_xor;
        if self.is_xor {
            self.sum.iter_mut().zip(other.sum).for_each(|(word, other)| *word ^= other);
        }
        self.is_xor
    }

    /// Adds the entries of another aggregate.
    pub fn add(&mut self, other: &Self) {
        self.count = self.count.wrapping_add(other.count);
        if self.mixes(other) {
            return;
        }
        let mut carry = false;
        for (word, other) in self.sum.iter_mut().zip(other.sum) {
            let (sum, first) = word.overflowing_add(other);
            let (sum, second) = sum.overflowing_add(u64::from(carry));
            (*word, carry) = (sum, first | second);
        }
    }

    /// Removes the entries of another aggregate.
    pub fn subtract(&mut self, other: &Self) {
        self.count = self.count.wrapping_sub(other.count);
        if self.mixes(other) {
            return;
        }
        let mut borrow = false;
        for (word, other) in self.sum.iter_mut().zip(other.sum) {
            let (rest, first) = word.overflowing_sub(other);
            let (rest, second) = rest.overflowing_sub(u64::from(borrow));
            (*word, borrow) = (rest, first | second);
        }
    }
}

/// The key of a session.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
pub struct SessionKey([u8; 32]);

impl SessionKey {
    /// The fingerprint of an aggregate in full length, 32 bytes, to compare whole sets.
    #[must_use]
    pub fn root(&self, of: &Aggregate) -> [u8; 32] {
        let mut bytes = [0; 40];
        let words = of.sum.iter().chain([&of.count]);
        for (place, word) in bytes.as_chunks_mut::<8>().0.iter_mut().zip(words) {
            *place = word.to_le_bytes();
        }
        *blake3::keyed_hash(&self.0, &bytes).as_bytes()
    }

    /// The fingerprint of a range, in eight bytes.
    #[must_use]
    pub fn fingerprint(&self, of: &Aggregate) -> u64 {
        short(&self.root(of))
    }

    /// The eight bytes that identify an entry in this session only.
    #[must_use]
    pub fn entry(&self, entry: &Entry) -> u64 {
        short(blake3::keyed_hash(&self.0, &entry.hash).as_bytes())
    }
}
