//! Encryption at rest with AES-256-GCM, for the HTTP API and for simulated clients.
//!
//! Sealed bytes are the ciphertext, its tag and the nonce.

use bytes::{Bytes, BytesMut};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};

/// The bytes that sealing adds.
pub const OVERHEAD: usize = 16 + NONCE_LEN;

/// What sealed bytes are. They open as nothing else, so parts cannot change places.
#[derive(Clone, Copy, Debug)]
pub enum Purpose {
    /// This part of a file.
    Part(u32),
    /// The checksum of this part.
    Checksum(u32),
    /// The key of a file, under the cluster key.
    Envelope,
    /// A link for a download.
    Link,
    /// The checksums of this segment.
    Segment(u16),
}

impl Purpose {
    fn aad(self) -> Aad<[u8; 8]> {
        let (kind, index): (u64, u32) = match self {
            Self::Part(index) => (0, index),
            Self::Checksum(index) => (1, index),
            Self::Envelope => (2, 0),
            Self::Link => (3, 0),
            Self::Segment(number) => (4, number.into()),
        };
        Aad::from((kind << 32 | u64::from(index)).to_le_bytes())
    }
}

fn cipher(key: &[u8; 32]) -> Option<LessSafeKey> {
    UnboundKey::new(&AES_256_GCM, key).ok().map(LessSafeKey::new)
}

/// The keys that the text of the parameter `cluster_key` stands for, in its order.
#[must_use]
pub fn cluster_keys(text: &str) -> Vec<[u8; 32]> {
    text.split_whitespace().map(|key| blake3::derive_key("seedbed files 1", key.as_bytes())).collect()
}

/// Whether one of these cluster keys opens the envelope of a file.
#[must_use]
pub fn opens_envelope(keys: &[[u8; 32]], envelope: &Bytes) -> bool {
    keys.iter().any(|key| open(key, Purpose::Envelope, envelope.clone()).is_some())
}

/// Encrypts up to 64 GiB. The nonce must be random.
#[must_use]
pub fn seal(key: &[u8; 32], purpose: Purpose, nonce: [u8; NONCE_LEN], mut bytes: Vec<u8>) -> Option<Bytes> {
    bytes.reserve_exact(OVERHEAD);
    cipher(key)?
        .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), purpose.aad(), &mut bytes)
        .ok()?;
    bytes.extend(nonce);
    Some(bytes.into())
}

/// Decrypts bytes, if they were sealed with this key and for this purpose.
#[must_use]
pub fn open(key: &[u8; 32], purpose: Purpose, sealed: Bytes) -> Option<Bytes> {
    let mut bytes = BytesMut::from(sealed);
    let (text, nonce) = bytes.split_last_chunk_mut()?;
    let length =
        cipher(key)?.open_in_place(Nonce::assume_unique_for_key(*nonce), purpose.aad(), text).ok()?.len();
    Some(bytes.freeze().slice(..length))
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;

    use super::*;

    /// The expected bytes are from `AESGCM` of Python's `cryptography`.
    #[test]
    fn sealed_bytes_have_the_stored_format_and_open_only_as_what_they_are() {
        let sealed = seal(&[1; 32], Purpose::Checksum(2), [3; 12], b"seedbed".into()).unwrap();
        assert_eq!(
            HEXLOWER.encode(&sealed),
            "8b0471fe9de1530053e17a98f884678b648a5be5bd0552030303030303030303030303"
        );
        assert_eq!(open(&[1; 32], Purpose::Checksum(2), sealed.clone()).unwrap(), b"seedbed"[..]);
        for (key, purpose) in [(2, Purpose::Checksum(2)), (1, Purpose::Checksum(3)), (1, Purpose::Part(2))] {
            assert_eq!(open(&[key; 32], purpose, sealed.clone()), None);
        }
        assert_eq!(open(&[1; 32], Purpose::Checksum(2), sealed.slice(..5)), None);
    }
}
