//! What a driver knows about the start of a node, beyond the records on its disk.

use serde::{Deserialize, Serialize};

/// The circumstances of a start. [`Protocol::start_record`](super::Protocol::start_record) turns them into a record.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Occasion {
    /// The latest restore of the node's disk from a backup. The driver names it at each later start, too.
    pub restore: Option<Restore>,
    /// Whether the operator lets the node continue without the members that do not answer: `seedbed node --alone`.
    pub is_alone: bool,
    /// Whether the disk may have been erased at some time, so that an empty one proves no first start. A deployed node can never rule
    /// that out. The engines of scenarios know it.
    // Recordings hold the other fields as one value, so a protocol encodes this one by itself.
    #[serde(skip)]
    pub may_be_erased: bool,
}

/// A disk was written from a backup, so it lacks everything that the node did after the backup.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Restore {
    /// Tells this restore from earlier ones.
    pub id: u64,
    /// A number above every version that the cluster has handed out before the restore.
    pub version_floor: u64,
}

impl Restore {
    /// The highest floor. It leaves room for 2^42 more versions below 2^53, up to which JavaScript counts exactly.
    pub const FLOOR_MAX: u64 = (1 << 53) - (1 << 42);
}
