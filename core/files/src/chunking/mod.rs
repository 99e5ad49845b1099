//! Cuts files into chunks and seals these, if a chunker or deduplication is chosen. The simulator and all gateways share this.
//!
//! A [`Cutter`] turns bytes into chunks, and a [`Sealer`] gives each one its key and its [`Descriptor`]. The catalogue keeps the
//! descriptor as the part's `checksum`, and never reads it. A reader needs only the descriptors, so a store can change its
//! policies at any time. Without these policies, chunks have [`CHUNK`] bytes, the key of their file, and no descriptor.

mod chunkers;
mod cutter;
mod descriptor;
mod scopes;
mod sealer;
#[cfg(test)]
pub(crate) mod tests;

use seedbed_contract::policy::{Decision, Factory, Identity, Policies};

pub use self::cutter::Cutter;
pub use self::descriptor::{Descriptor, PartFormat, Position};
use self::scopes::DeduplicationPolicy;
pub(crate) use self::scopes::has_flaw;
pub use self::sealer::{KeyedChunk, Sealer, SingleChunk};
pub(crate) use self::sealer::{SimulatedChunk, has_fixed_nonce, masked};
use crate::policy::{ChunkerPolicy, property_of};
use crate::{CHUNK, FILE_MAX};

/// The maximum number of parts of one upload.
pub(crate) const PARTS_MAX: u32 = (FILE_MAX / CHUNK as u64) as u32;

/// Why content cannot be cut.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum ChunkingError {
    /// The chunker has failed, or has given an illegal answer. The text names it.
    #[error("{0}")]
    Chunker(String),
    /// The chunks are too small for a file of this size.
    #[error("a file has at most {PARTS_MAX} chunks: choose a chunker that makes larger ones")]
    TooManyChunks,
}

/// How a node cuts files, and which files share their chunks.
#[derive(Clone, Debug, Default)]
pub struct Chunking {
    chunker: Option<Factory<dyn ChunkerPolicy>>,
    deduplication: Option<Factory<dyn DeduplicationPolicy>>,
}

/// The keys `chunker` and `deduplication` of `[policy]`.
pub(crate) fn decisions() -> [Decision; 2] {
    [chunkers::decision(), scopes::decision()]
}

impl Chunking {
    /// None without either policy.
    pub(crate) fn chosen(policies: &Policies) -> Result<Option<Self>, String> {
        let chunker = policies.factory::<dyn ChunkerPolicy>();
        if let Some(metric) = chunker.as_ref().and_then(|chunker| chunker.metrics().first()) {
            return Err(format!(
                "the chunker declares the metric `{}`, but it cuts outside the runs, where nothing is measured",
                metric.name
            ));
        }
        let deduplication = policies.factory::<dyn DeduplicationPolicy>();
        Ok((chunker.is_some() || deduplication.is_some()).then_some(Self { chunker, deduplication }))
    }

    /// None if chunks have [`CHUNK`] bytes.
    #[must_use]
    pub fn chunker(&self) -> Option<&Identity> {
        self.chunker.as_ref().map(Factory::identity)
    }

    /// None if no chunks are shared.
    #[must_use]
    pub fn deduplication(&self) -> Option<&Identity> {
        self.deduplication.as_ref().map(Factory::identity)
    }

    /// Cuts a file, or a segment, from this offset on. That is 0, or an earlier cut.
    #[must_use]
    pub fn cutter(&self, offset: u64) -> Cutter {
        Cutter::new(self.chunker.as_ref().map(Factory::instance), offset)
    }

    /// Seals the chunks of an upload for the file `name`, from `position` on.
    #[must_use]
    pub fn sealer(
        &self,
        cluster_key: &[u8; 32],
        name: &str,
        file_key: [u8; 32],
        upload: u64,
        position: Position,
    ) -> Sealer {
        Sealer::new(self.shared_secret(cluster_key, name), file_key, upload, position)
    }

    /// Seals a file of one chunk for a `Put`. None without deduplication: the file then gets a random key, as usual.
    #[must_use]
    pub fn single_chunk(&self, cluster_key: &[u8; 32], name: &str) -> Option<SingleChunk> {
        self.shared_secret(cluster_key, name).map(SingleChunk::new)
    }

    /// What all files in the scope of this name derive their chunk keys from.
    fn shared_secret(&self, cluster_key: &[u8; 32], name: &str) -> Option<[u8; 32]> {
        let scope = property_of(self.deduplication.as_ref()?, |policy| policy.scope(name));
        let mut hasher = blake3::Hasher::new_derive_key("seedbed deduplication 1");
        Some(hasher.update(cluster_key).update(scope.as_bytes()).finalize().into())
    }
}
