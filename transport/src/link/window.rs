//! Flow control at the receiver. It bounds the memory that a peer's frames occupy until the node releases them.
//!
//! Each service has a window of bytes on each lane, as a stream of HTTP/2 has. A frame may begin while any of the window
//! is left, so a frame of any size fits.

use std::sync::Arc;
use std::sync::atomic::{
    AtomicUsize,
    Ordering::{AcqRel, Acquire},
};

use seedbed_contract::Lane;
use serde::{Deserialize, Serialize};

use super::peers::Peer;
use crate::Limits;

/// The bytes charged to a window for each frame besides its size: about the memory needed to queue it.
pub(super) const FRAME_OVERHEAD: usize = 192;
/// The smallest window, in bytes. It is enough for 100 Mbit/s with round trips of 250 ms.
const WINDOW_MIN: u64 = 4 << 20;
/// The largest window, in bytes. It is enough for 1 Gbit/s with round trips of 200 ms.
const WINDOW_MAX: u64 = 32 << 20;

/// The receive window of each lane that a node gives each service of a peer, in bytes.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Windows {
    control: u32,
    bulk: u32,
}

impl Windows {
    pub(super) fn new(limits: &Limits) -> Self {
        let bulk = limits.bulk_frame_max.0.saturating_mul(limits.bulk_credits.into());
        Self { control: WINDOW_MIN as u32, bulk: bulk.clamp(WINDOW_MIN, WINDOW_MAX) as u32 }
    }

    pub(super) fn of_lane(self, lane: Lane) -> usize {
        match lane {
            Lane::Control => self.control as usize,
            Lane::Bulk => self.bulk as usize,
        }
    }
}

/// The usage of one receive window by one connection.
#[derive(Debug)]
pub(super) struct WindowAccount {
    peer: Arc<Peer>,
    lane: Lane,
    pub(super) service: u16,
    window: usize,
    /// The amount that has been received and not yet granted back.
    used: AtomicUsize,
    /// The part of `used` that the node has released.
    released: AtomicUsize,
}

impl WindowAccount {
    pub(super) fn new(peer: Arc<Peer>, lane: Lane, service: u16, window: usize) -> Self {
        Self { peer, lane, service, window, used: AtomicUsize::new(0), released: AtomicUsize::new(0) }
    }

    /// Charges `cost` to the window until the guard is dropped. Returns `None` if the peer had already exhausted the window.
    pub(super) fn charge(self: &Arc<Self>, cost: usize) -> Option<WindowGuard> {
        let was_open = self.used.fetch_add(cost, AcqRel) < self.window;
        let guard = WindowGuard { account: Arc::clone(self), cost };
        was_open.then_some(guard)
    }

    /// The part of the receive window that unreleased frames still occupy.
    pub(super) fn unreleased(&self) -> usize {
        self.used.load(Acquire) - self.released.load(Acquire)
    }

    /// Takes the released amount to grant it back to the peer, once it has reached an eighth of the window.
    pub(super) fn take_grant(&self) -> Option<u32> {
        if self.released.load(Acquire) < self.window_update_threshold() {
            return None;
        }
        let released = self.released.swap(0, AcqRel);
        self.used.fetch_sub(released, AcqRel);
        Some(released as u32)
    }

    fn window_update_threshold(&self) -> usize {
        self.window.div_ceil(8)
    }
}

/// The part of a receive window that some frames occupy. Dropping the guard releases it.
#[derive(Debug)]
pub(super) struct WindowGuard {
    account: Arc<WindowAccount>,
    cost: usize,
}

impl Drop for WindowGuard {
    fn drop(&mut self) {
        let account = &self.account;
        if account.released.fetch_add(self.cost, AcqRel) + self.cost >= account.window_update_threshold() {
            account.peer.lane(account.lane).outbox.wake_writer.notify_one();
        }
    }
}
