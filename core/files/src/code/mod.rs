//! Erasure codes, for experiments only. A chunk is stored as `data + parity` shards, of which any `data` give it back.
//!
//! The number of a shard is the ID of its node. So any holders have different shards, and the catalogue lists them as it lists
//! copies: with the same receipts, fences and placement. A shard has the ID of its chunk, and the catalogue has the shard's length.
//! Real links and disks would refuse such blobs, because their bytes have another hash.

mod field;
mod reading;
#[cfg(test)]
mod tests;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::policy::{Decision, Definition, Key, Policies, Policy};
use seedbed_contract::{Blob, BlobId, NodeId, settings};
use serde::{Deserialize, Serialize};

pub(crate) use self::reading::ShardRead;
use crate::policy::property_of;

/// The field has one element for each node.
const NODES_MAX: u32 = 256;
/// Ends the bytes of a chunk, before the zeros that fill its last data shard.
const END_MARK: u8 = 0x80;
const ONLY_SIMULATED: &str = "real nodes can store and repair only whole copies";

/// Not for users: all nodes rely on how shards are numbered.
trait CodePolicy {
    fn code(&self) -> Code;
}

seedbed_contract::policy_kind!(CodePolicy, "code");

/// The key `code` of `[policy]`.
pub(crate) fn decision() -> Decision {
    Decision::new::<dyn CodePolicy>("how a chunk survives the loss of nodes")
        .with_built_in("copies", "Whole copies, as many as the parameter `copies` says.")
        .with_ready_made(Definition::of::<dyn CodePolicy, Code>())
        .tuned_by(Key::Param("copies"))
        .closed()
        .simulated_only(ONLY_SIMULATED)
}

settings! {
    /// Parameters of the code `reed-solomon`.
    pub struct CodeParameters {
        /// Number of shards that give a chunk back.
        pub data: u8 = 4, in 1..=64;
        /// Number of further shards. This many may be lost.
        pub parity: u8 = 2, in 1..=64;
    }
}

/// A Reed-Solomon code over GF(256). The data shards are the values of a polynomial at 0, 1 and so on, and the shard of a node is
/// its value at the node's ID.
///
/// Source: I. Reed and G. Solomon, "Polynomial Codes over Certain Finite Fields", Journal of the SIAM 8(2), 1960.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(crate) struct Code {
    pub(crate) data: u8,
    pub(crate) parity: u8,
}

impl Policy for Code {
    const NAME: &'static str = "reed-solomon";
    const ABOUT: &'static str =
        "Shards on `data + parity` nodes, of which any `data` give the chunk back. Only simulated.";
    type Params = CodeParameters;

    fn new(parameters: &CodeParameters) -> Self {
        Self { data: parameters.data, parity: parameters.parity }
    }
}

impl CodePolicy for Code {
    fn code(&self) -> Code {
        *self
    }
}

/// The number of a chunk's holders that a read needs.
pub(crate) fn needed(code: Option<Code>) -> usize {
    code.map_or(1, |code| code.data.into())
}

impl Code {
    /// None for whole copies.
    pub(crate) fn chosen(policies: &Policies) -> Option<Self> {
        Some(property_of(&policies.factory::<dyn CodePolicy>()?, |policy| policy.code()))
    }

    /// Checks that a store can have this code.
    pub(crate) fn check(self, policies: &Policies, nodes: u32) -> Result<(), String> {
        let Self { data, parity } = self;
        if policies.are_deployed() {
            Err(format!("a code runs only in the simulator, because {ONLY_SIMULATED}: remove `policy.code`"))
        } else if nodes > NODES_MAX {
            Err(format!(
                "a code numbers its shards by their nodes, so it allows {NODES_MAX} nodes, and there are {nodes}"
            ))
        } else if nodes < self.shards().into() {
            Err(format!("the code {data} + {parity} needs {} nodes, and there are {nodes}", self.shards()))
        } else {
            Ok(())
        }
    }

    pub(crate) const fn shards(self) -> u8 {
        self.data + self.parity
    }

    /// The length of each shard of a chunk.
    pub(crate) fn shard_length(self, chunk: &Blob) -> u64 {
        let end_mark = u64::from(chunk.bytes().is_some());
        (chunk.length() + end_mark).div_ceil(self.data.into())
    }

    /// What a node stores of a chunk.
    pub(crate) fn shard(self, chunk: &Blob, node: NodeId) -> Blob {
        let length = self.shard_length(chunk);
        let Some(bytes) = chunk.bytes() else { return Blob::synthetic(chunk.id(), length) };
        let mut padded = [bytes, &[END_MARK]].concat();
        padded.resize(length as usize * usize::from(self.data), 0);
        let data: Vec<_> = (0..self.data).zip(padded.chunks(length as usize)).collect();
        Blob::claimed(chunk.id(), field::interpolate(&data, point(node)))
    }

    /// The chunk that the shards of these nodes give. None if they are too few, or if the result has another hash. A synthetic
    /// chunk comes back with the length of its data shards, which may be a few bytes more than it had.
    pub(crate) fn decode(self, id: BlobId, shards: &OrderedMap<NodeId, Blob>) -> Option<Blob> {
        let length = shards.values().nth(usize::from(self.data) - 1)?.length();
        let known =
            shards.iter().take(self.data.into()).map(|(node, shard)| Some((point(*node), shard.bytes()?)));
        let Some(known) = known.collect::<Option<Vec<_>>>() else {
            return Some(Blob::synthetic(id, length * u64::from(self.data)));
        };
        let mut bytes: Vec<u8> = (0..self.data).flat_map(|at| field::interpolate(&known, at)).collect();
        bytes.truncate(bytes.iter().rposition(|byte| *byte != 0)?);
        Some(Blob::new(bytes)).filter(|chunk| chunk.id() == id)
    }
}

fn point(node: NodeId) -> u8 {
    u8::try_from(node.0).unwrap_or_else(|_| panic!("a code allows {NODES_MAX} nodes, and {node} has joined"))
}
