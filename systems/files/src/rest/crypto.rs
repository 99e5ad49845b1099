//! The keys for encryption at rest: a random one for each file, which the cluster key wraps.

use bytes::Bytes;
use ring::rand::{SecureRandom, SystemRandom};
use seedbed_core_files::cipher::{self, Purpose};
use seedbed_runtime::http::Problem;

use super::{Api, internal};

#[derive(Clone, Copy)]
pub(super) struct Key(pub(super) [u8; 32]);

pub(super) fn random<const N: usize>() -> Result<[u8; N], Problem> {
    let mut bytes = [0; N];
    SystemRandom::new().fill(&mut bytes).map_err(internal)?;
    Ok(bytes)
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

    /// With a random nonce, so a part that is sent twice reuses none.
    pub(super) fn seal(self, purpose: Purpose, bytes: Vec<u8>) -> Result<Bytes, Problem> {
        cipher::seal(&self.0, purpose, random()?, bytes).ok_or_else(|| internal("too long to encrypt"))
    }

    pub(super) fn open(self, purpose: Purpose, sealed: Bytes) -> Result<Bytes, Problem> {
        cipher::open(&self.0, purpose, sealed)
            .ok_or_else(|| internal("stored content does not match its key"))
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
