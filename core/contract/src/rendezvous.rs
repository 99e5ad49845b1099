//! Rendezvous hashing: all nodes choose the same node for some content, and few choices change when nodes come or go.

use super::{BlobId, NodeId};

/// The distance between some content and a node. The node with the smallest distance gets the content. To give a node a
/// larger share, divide its distances by its weight.
///
/// The distance is -log2 of a uniform hash of both, with 48 binary places of which 20 are computed.
#[must_use]
#[inline]
pub fn distance(id: BlobId, node: NodeId) -> u64 {
    let mut hash =
        u64::from_le_bytes(id.0.as_chunks().0[1]) ^ u64::from(node.0).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    for _ in 0..2 {
        hash = (hash ^ hash >> 32).wrapping_mul(0xd6e8_feb8_6659_fd93);
    }
    let zeros = (hash | 1).leading_zeros();
    let (mut mantissa, mut fraction) = ((hash | 1) << zeros >> 32, 0);
    for _ in 0..20 {
        mantissa = (mantissa * mantissa) >> 31;
        let carry = mantissa >> 32;
        (mantissa, fraction) = (mantissa >> carry, fraction << 1 | carry);
    }
    (u64::from(zeros + 1) << 48) - (fraction << 28)
}
