//! What a driver knows of the nodes that come and go.

use std::fmt::Debug;

use super::{Dice, NodeId};

/// Answers the questions of a [`Context`](super::Context) about other nodes. Only the simulator has one.
pub trait Population: Debug {
    /// Returns true if the node was not there when the run began.
    fn is_newcomer(&self, node: NodeId) -> bool;
    /// The number of nodes that are not newcomers.
    fn founders(&self) -> u32;
    /// Draws one of the nodes that are up, other than `asker`.
    fn contact(&self, asker: NodeId, dice: &mut Dice<'_>) -> Option<NodeId>;
}

/// Ends a run whose protocol asks for a contact or the founders outside a simulation. Any answer would give results that look right and are not.
#[cold]
#[track_caller]
pub(crate) fn no_population() -> ! {
    panic!("the protocol asks for a contact or for the founders, which only a simulated run knows")
}
