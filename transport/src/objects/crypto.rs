//! Encryption at rest: AES-256-GCM with a random key for each file, which the cluster key wraps.
//!
//! Sealed bytes are the ciphertext, its tag and a random nonce. So a part that is sent twice reuses no nonce.

use bytes::Bytes;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::rand::{SecureRandom, SystemRandom};

use super::{Api, internal};
use crate::http::Problem;

/// What sealing adds.
pub(super) const OVERHEAD: usize = 16 + NONCE_LEN;

/// What sealed bytes are. They open as nothing else, so parts cannot change places.
#[derive(Clone, Copy)]
pub(super) enum Purpose {
    Part(u32),
    Checksum(u32),
    Envelope,
    Link,
}

#[derive(Clone, Copy)]
pub(super) struct Key(pub(super) [u8; 32]);

pub(super) fn random<const N: usize>() -> Result<[u8; N], Problem> {
    let mut bytes = [0; N];
    SystemRandom::new().fill(&mut bytes).map_err(internal)?;
    Ok(bytes)
}

impl Purpose {
    fn aad(self) -> Aad<[u8; 8]> {
        let (kind, index): (u64, u32) = match self {
            Self::Part(index) => (0, index),
            Self::Checksum(index) => (1, index),
            Self::Envelope => (2, 0),
            Self::Link => (3, 0),
        };
        Aad::from((kind << 32 | u64::from(index)).to_le_bytes())
    }
}

impl Key {
    pub(super) fn new() -> Result<Self, Problem> {
        random().map(Self)
    }

    pub(super) fn of_cluster(api: &Api) -> Result<Self, Problem> {
        api.config()
            .keys
            .first()
            .copied()
            .map(Self)
            .ok_or_else(|| internal("this node has no `cluster_key` among its parameters"))
    }

    pub(super) fn seal(self, purpose: Purpose, mut bytes: Vec<u8>) -> Result<Bytes, Problem> {
        let (key, nonce) =
            (LessSafeKey::new(UnboundKey::new(&AES_256_GCM, &self.0).map_err(internal)?), random()?);
        bytes.reserve_exact(OVERHEAD);
        key.seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), purpose.aad(), &mut bytes)
            .map_err(internal)?;
        bytes.extend(nonce);
        Ok(bytes.into())
    }

    pub(super) fn open(self, purpose: Purpose, sealed: Bytes) -> Result<Bytes, Problem> {
        let wrong = || internal("stored content does not match its key");
        let (key, mut bytes) = (
            LessSafeKey::new(UnboundKey::new(&AES_256_GCM, &self.0).map_err(internal)?),
            bytes::BytesMut::from(sealed),
        );
        let (text, nonce) = bytes.split_last_chunk_mut().ok_or_else(wrong)?;
        let length = key
            .open_in_place(Nonce::assume_unique_for_key(*nonce), purpose.aad(), text)
            .map_err(|_| wrong())?
            .len();
        Ok(bytes.freeze().slice(..length))
    }
}

/// The secrets of a file. Its checksum is one, because it would give away short or well-known content.
#[derive(Clone, Copy)]
pub(super) struct Envelope {
    pub(super) key: Key,
    pub(super) checksum: blake3::Hash,
}

impl Envelope {
    pub(super) fn seal(&self, api: &Api) -> Result<Bytes, Problem> {
        Key::of_cluster(api)?.seal(Purpose::Envelope, [self.key.0, self.checksum.into()].concat())
    }

    pub(super) fn open(api: &Api, sealed: &Bytes) -> Result<Self, Problem> {
        let bytes =
            api.config().keys.iter().find_map(|key| Key(*key).open(Purpose::Envelope, sealed.clone()).ok());
        match *bytes.unwrap_or_default().as_chunks().0 {
            [key, checksum] => Ok(Self { key: Key(key), checksum: checksum.into() }),
            _ => Err(internal(
                "the file was written under another cluster key: add that key to `cluster-key`, and restart the nodes",
            )),
        }
    }
}
