//! Custom policies of the store: where a file is cut, and which nodes hold the copies of a chunk.

use seedbed_contract::policy::{Call, Context, Factory, Kind};
use seedbed_contract::{BlobId, Dice, Keys, Life, NodeId, Time, rendezvous};

/// Decides where a file is cut into chunks.
///
/// Equal content must get equal cuts, whichever node or request brings it. So a policy has no state besides its parameters, its
/// dice depend on the offset in the file alone, its clock stands still, and it has no metrics.
pub trait ChunkerPolicy {
    /// Returns the length of the next chunk, from 1 to `data.len()`.
    ///
    /// `data` begins after the last cut. It has [`CHUNK`](crate::CHUNK) bytes, or the rest of the file if that is less.
    fn cut(&self, data: &[u8], cx: &mut Context<'_>) -> usize;
}

seedbed_contract::policy_kind!(ChunkerPolicy, "chunker");

/// Decides where the copies of a chunk belong.
///
/// Gateways, the leader and all replicas of the catalogue ask on their own, and must agree. So a policy has no state besides its
/// parameters, its dice depend on the chunk alone, and its clock stands still.
pub trait PlacementPolicy {
    /// Returns [`Chunk::copies`] different `candidates`, the best first. The store moves copies that are elsewhere.
    ///
    /// The candidates have a weight, and hold the chunk or can take it now. `nodes` also has all others that have ever
    /// registered. Both lists are in the order of ids.
    fn place(
        &self,
        chunk: &Chunk,
        candidates: &[Server],
        nodes: &[Server],
        cx: &mut Context<'_>,
    ) -> Vec<NodeId>;
}

seedbed_contract::policy_kind!(PlacementPolicy, "placement");

/// A chunk that needs its places.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Chunk {
    /// 64 uniform bits of its hash.
    pub id: u64,
    /// Its length in bytes.
    pub size: u64,
    /// The number of nodes to choose: the parameter `copies`, or the number of candidates if that is less.
    pub copies: usize,
    /// The nodes that have a copy, in ascending order. Empty during the upload.
    pub holders: Vec<NodeId>,
}

impl Chunk {
    /// A chunk without holders.
    #[must_use]
    pub const fn new(id: u64, size: u64, copies: usize) -> Self {
        Self { id, size, copies, holders: Vec::new() }
    }

    /// A hash of the chunk and a node, with an exponential distribution. Rendezvous hashing takes the nodes for which this,
    /// divided by their weight, is least.
    #[must_use]
    pub fn distance(&self, node: NodeId) -> u64 {
        // The distance reads only the word of the hash that `id` is.
        let mut hash = [0; 32];
        hash[8..16].copy_from_slice(&self.id.to_le_bytes());
        rendezvous::distance(BlobId(hash), node)
    }
}

/// What the catalogue knows of a storage node.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Server {
    /// The node.
    pub id: NodeId,
    /// What may fail together, such as a rack or a region. If it is empty, the node is a zone of its own.
    pub zone: String,
    /// Its share of the chunks, relative to other nodes.
    pub weight: u32,
    /// The maximum number of bytes of chunks that it can hold, if there is a limit.
    pub capacity: Option<u64>,
    /// The bytes of its chunks. For a holder, they include the chunk in question.
    pub used: u64,
    /// The number of its chunks.
    pub chunks: u64,
    /// Whether the leader hears it. A silent holder stays a candidate until `repair_after` has passed.
    pub is_up: bool,
}

impl Server {
    /// An empty node of weight 1 that is up, without a zone or a limit.
    #[must_use]
    pub const fn new(id: NodeId) -> Self {
        Self { id, zone: String::new(), weight: 1, capacity: None, used: 0, chunks: 0, is_up: true }
    }
}

/// Asks one of the store's own policies a question that needs neither state nor dice.
pub(crate) fn property_of<K: Kind + ?Sized, T>(factory: &Factory<K>, question: impl FnOnce(&K) -> T) -> T {
    let keys = Keys::from_seed(0);
    let mut dice = Dice::new(&keys, NodeId(0), Life(0), 0);
    factory.instance().ask(Call::new(K::NAME, Time::ZERO, &()), &mut dice, |policy, _| question(policy))
}
