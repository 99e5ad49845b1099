//! Whom a node follows.

use crate::NodeId;

/// What a voter reports to [`Declarations::with_following`](crate::Declarations::with_following).
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
#[non_exhaustive]
pub struct Following {
    /// The leader that the node knows. A node with the role `leader` follows itself in any case.
    pub leader: Option<NodeId>,
    /// The node's term, or 0 if the algorithm has none.
    pub term: u64,
    /// The number of voters, if the node knows it. By default, all nodes count that have not reported otherwise.
    #[doc(hidden)]
    pub voters: Option<u32>,
}

impl Following {
    /// A node in this term that knows this leader.
    #[must_use]
    pub const fn new(leader: Option<NodeId>, term: u64) -> Self {
        Self { leader, term, voters: None }
    }
}
