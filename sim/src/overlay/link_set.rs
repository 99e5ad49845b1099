//! The links that a generator has made so far.

use hashbrown::HashSet;
use seedbed_contract::NodeId;

pub(super) type Link = [NodeId; 2];

const WORD_BITS: usize = u64::BITS as usize;

/// A set of links without a direction.
pub(super) enum LinkSet {
    /// It is never iterated, so its order cannot matter.
    Sparse(HashSet<Link, foldhash::fast::FixedState>),
    /// A row for each node, with a bit for each neighbour.
    Dense(Vec<Vec<u64>>),
}

impl LinkSet {
    /// An empty set, in the form that needs less memory for a graph of this degree.
    pub(super) fn new(nodes: u32, degree: u32) -> Self {
        let words = (nodes as usize).div_ceil(WORD_BITS);
        if words <= degree as usize {
            Self::Dense(vec![vec![0; words]; nodes as usize])
        } else {
            Self::Sparse(HashSet::default())
        }
    }

    /// The same value for both directions.
    pub(super) fn key([one, other]: Link) -> Link {
        [one.min(other), one.max(other)]
    }

    /// Whether the link joins two different nodes that are not linked yet.
    #[inline]
    pub(super) fn can_take(&self, [one, other]: Link) -> bool {
        let is_linked = match self {
            Self::Sparse(links) => links.contains(&Self::key([one, other])),
            Self::Dense(rows) => rows[one.0 as usize][word(other)] & bit(other) != 0,
        };
        !is_linked && one != other
    }

    /// Draws nodes until the set can take the link from `near` to one of them.
    pub(super) fn first_free(&self, near: NodeId, mut draw: impl FnMut() -> NodeId) -> NodeId {
        loop {
            let far = draw();
            if self.can_take([near, far]) {
                return far;
            }
        }
    }

    /// Adds the link and returns true, if it [can](Self::can_take).
    pub(super) fn take(&mut self, link: Link) -> bool {
        if !self.can_take(link) {
            return false;
        }
        match self {
            Self::Sparse(links) => _ = links.insert(Self::key(link)),
            Self::Dense(rows) => flip(rows, link),
        }
        true
    }

    /// Removes a link that the set has.
    pub(super) fn remove(&mut self, link: Link) {
        debug_assert!(!self.can_take(link));
        match self {
            Self::Sparse(links) => _ = links.remove(&Self::key(link)),
            Self::Dense(rows) => flip(rows, link),
        }
    }
}

fn flip(rows: &mut [Vec<u64>], [one, other]: Link) {
    rows[one.0 as usize][word(other)] ^= bit(other);
    rows[other.0 as usize][word(one)] ^= bit(one);
}

const fn word(node: NodeId) -> usize {
    node.0 as usize / WORD_BITS
}

const fn bit(node: NodeId) -> u64 {
    1 << (node.0 as usize % WORD_BITS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms_hold_the_same_links() {
        const NODES: u32 = 70;
        let mut sparse = LinkSet::new(NODES, 1);
        let mut dense = LinkSet::new(NODES, NODES - 1);
        assert!(matches!((&sparse, &dense), (LinkSet::Sparse(_), LinkSet::Dense(_))));
        for step in 0..3 * NODES * NODES {
            let link = [NodeId(step % NODES), NodeId(step / NODES % NODES)];
            let is_new = sparse.take(link);
            assert_eq!(dense.take(link), is_new, "{link:?}");
            if is_new && step.is_multiple_of(3) {
                sparse.remove(link);
                dense.remove(link);
            }
        }
    }
}
