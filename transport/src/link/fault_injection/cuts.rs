//! Network partitions that can be set and healed at run time.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use seedbed_contract::NodeId;

/// The direction of traffic that a cut blocks.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Way {
    /// From this node to the peer.
    To,
    /// From the peer to this node.
    From,
    /// In both directions.
    Both,
}

impl Way {
    const fn bits(self) -> u8 {
        match self {
            Self::To => 1,
            Self::From => 2,
            Self::Both => 3,
        }
    }
}

/// The peers that are cut off from this node. Connections stay up, but no frames pass. Clones share the same state.
#[derive(Clone, Debug, Default)]
pub struct Cuts(Arc<Mutex<BTreeMap<NodeId, u8>>>);

impl Cuts {
    fn directions(&self) -> MutexGuard<'_, BTreeMap<NodeId, u8>> {
        // Poisoning can be ignored, because no method panics halfway through a change.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Blocks all frames between this node and `peer` in this direction.
    pub fn cut(&self, peer: NodeId, way: Way) {
        *self.directions().entry(peer).or_default() |= way.bits();
    }

    /// Unblocks the frames between this node and `peer` in this direction.
    pub fn heal(&self, peer: NodeId, way: Way) {
        let mut directions = self.directions();
        if let Some(bits) = directions.get_mut(&peer) {
            *bits &= !way.bits();
            if *bits == 0 {
                directions.remove(&peer);
            }
        }
    }

    /// Ends all cuts.
    pub fn heal_all(&self) {
        self.directions().clear();
    }

    /// Whether frames are blocked in this direction. For [`Way::Both`], one blocked direction is enough.
    #[must_use]
    pub fn is_cut(&self, peer: NodeId, way: Way) -> bool {
        self.directions().get(&peer).is_some_and(|bits| bits & way.bits() != 0)
    }

    /// Lists the peers that are cut off, each with its direction, in ascending order.
    #[must_use]
    pub fn list(&self) -> Vec<(NodeId, Way)> {
        let way = |bits: u8| match bits {
            1 => Way::To,
            2 => Way::From,
            _ => Way::Both,
        };
        self.directions().iter().map(|(peer, bits)| (*peer, way(*bits))).collect()
    }
}
