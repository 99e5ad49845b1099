//! The keys for encryption at rest: a random one for each file, which the cluster key wraps.

use bytes::Bytes;
use ring::rand::{SecureRandom, SystemRandom};
use seedbed_core_files::cipher::{self, Purpose};
use seedbed_transport::http::Problem;

use super::{Api, internal};

#[derive(Clone, Copy)]
pub(crate) struct Key(pub(crate) [u8; 32]);

pub(crate) fn random<const N: usize>() -> Result<[u8; N], Problem> {
    let mut bytes = [0; N];
    SystemRandom::new().fill(&mut bytes).map_err(internal)?;
    Ok(bytes)
}

impl Key {
    pub(crate) fn new() -> Result<Self, Problem> {
        random().map(Self)
    }

    pub(crate) fn of_cluster(api: &Api) -> Result<Self, Problem> {
        api.config()
            .keys
            .first()
            .copied()
            .map(Self)
            .ok_or_else(|| internal("this node has no `cluster_key` among its parameters"))
    }

    /// With a random nonce, so a part that is sent twice reuses none.
    pub(crate) fn seal(self, purpose: Purpose, bytes: Vec<u8>) -> Result<Bytes, Problem> {
        cipher::seal(&self.0, purpose, random()?, bytes).ok_or_else(|| internal("too long to encrypt"))
    }

    pub(crate) fn open(self, purpose: Purpose, sealed: Bytes) -> Result<Bytes, Problem> {
        cipher::open(&self.0, purpose, sealed).ok_or_else(wrong_key)
    }
}

pub(super) fn wrong_key() -> Problem {
    internal("stored content does not match its key")
}

/// The secrets of a file. Its checksums are among them, because they would give away short or well-known content.
#[derive(Clone)]
pub(crate) struct Envelope {
    pub(crate) key: Key,
    /// None for a multipart object, whose parts arrive in any order.
    pub(crate) checksum: Option<blake3::Hash>,
    /// What S3 keeps of an object; empty for a file from the REST resources that has no MD5.
    pub(crate) attributes: Bytes,
}

/// Stands for a checksum that is not known.
const NO_CHECKSUM: [u8; 32] = [0; 32];

impl Envelope {
    pub(crate) fn seal(&self, api: &Api) -> Result<Bytes, Problem> {
        let checksum = self.checksum.map_or(NO_CHECKSUM, Into::into);
        Key::of_cluster(api)?.seal(Purpose::Envelope, [&self.key.0, &checksum, &self.attributes[..]].concat())
    }

    pub(crate) fn open(api: &Api, sealed: &Bytes) -> Result<Self, Problem> {
        Self::open_with(&api.config().keys, sealed).ok_or_else(|| {
            internal("the file was written under another cluster key: add that key to `cluster-key`, and restart the nodes")
        })
    }

    pub(crate) fn open_with(cluster_keys: &[[u8; 32]], sealed: &Bytes) -> Option<Self> {
        let bytes =
            cluster_keys.iter().find_map(|key| cipher::open(key, Purpose::Envelope, sealed.clone()))?;
        let (key, rest) = bytes.split_first_chunk()?;
        let (checksum, attributes) = rest.split_first_chunk()?;
        let checksum = (*checksum != NO_CHECKSUM).then(|| blake3::Hash::from(*checksum));
        Some(Self { key: Key(*key), checksum, attributes: bytes.slice_ref(attributes) })
    }
}

/// The key of the file with this envelope, if one of the cluster keys opens it.
#[must_use]
pub fn key_of_file(cluster_keys: &[[u8; 32]], envelope: &Bytes) -> Option<[u8; 32]> {
    Envelope::open_with(cluster_keys, envelope).map(|envelope| envelope.key.0)
}
