//! How many bytes of chunks the requests of a gateway have on their way. The HTTP API and simulated downloads share this rule.
//!
//! Each request may have one chunk. All share some further MiB, whose number follows the time that a chunk takes, like the congestion
//! window of TCP. So a distant link stays full, and a new request does not wait long for a narrow one.

use seedbed_contract::Duration;
use serde::Serialize;

use crate::CHUNK;

/// The shared MiB: at least, at first, at most between near nodes, and at most between distant ones.
const SHARED_MIN: usize = 3;
const SHARED_INITIAL: usize = 7;
const SHARED_NEAR: usize = 8;
const SHARED_FAR: usize = 16;
/// A chunk that takes this long has waited for round trips.
const FAR: Duration = Duration::from_millis(150);
/// One that takes this long has waited for bandwidth.
const CONGESTED: Duration = Duration::from_secs(3);
/// A shorter chunk counts as this long, because a node works on a limited number of commands.
const WEIGHT_MIN: usize = 32 << 10;

/// The room that all reads share, or all writes.
#[derive(Clone, Debug, Eq, PartialEq, Serialize)]
pub struct Window {
    /// In MiB.
    shared: usize,
    /// In bytes.
    taken: usize,
}

/// The room for one chunk, until it is [released](Window::release).
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Slot {
    /// The bytes as which the chunk counts.
    pub weight: usize,
    /// False for the chunk that each request may have.
    is_shared: bool,
}

impl Window {
    /// Before the first chunk.
    pub const INITIAL: Self = Self { shared: SHARED_INITIAL, taken: 0 };

    /// Room for a further chunk of this length, if its request has slots with a weight of `under_way`.
    pub fn slot(&mut self, length: usize, under_way: usize) -> Option<Slot> {
        let weight = length.max(WEIGHT_MIN);
        if under_way == 0 {
            return Some(Slot { weight, is_shared: false });
        }
        // One request leaves a quarter to the others, because its client may stall.
        if under_way >= (self.shared - self.shared / 4) * CHUNK || self.taken >= self.shared * CHUNK {
            return None;
        }
        self.taken += weight;
        Some(Slot { weight, is_shared: true })
    }

    /// Frees the room of a chunk.
    pub const fn release(&mut self, slot: Slot) {
        if slot.is_shared {
            self.taken -= slot.weight;
        }
    }

    /// Whether a recent chunk has waited for bandwidth, or nothing is known yet.
    #[must_use]
    pub const fn may_be_congested(&self) -> bool {
        self.shared < SHARED_NEAR
    }

    /// A chunk is through after this time.
    pub fn adapt(&mut self, time: Duration) {
        self.shared = match self.shared {
            shared if time >= CONGESTED => (shared / 2).max(SHARED_MIN),
            shared if time < FAR && shared >= SHARED_NEAR => (shared - 1).max(SHARED_NEAR),
            shared => (shared + 1).min(SHARED_FAR),
        };
    }

    pub(crate) fn is_unused(&self) -> bool {
        *self == Self::INITIAL
    }
}
