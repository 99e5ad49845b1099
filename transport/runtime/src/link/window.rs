//! Flow control at the receiver: what bounds the memory that a peer's frames take until the node lets go of them.
//!
//! Each service has a window of bytes on each lane, as a stream of HTTP/2 has. A frame may begin while any of the window
//! is left, so a frame of any size fits. A peer whose hello names no windows has credits for bulk frames instead.

use std::sync::Arc;
use std::sync::atomic::{
    AtomicUsize,
    Ordering::{AcqRel, Acquire},
};

use seedbed_contract::Lane;
use serde::{Deserialize, Serialize};

use super::peers::Peer;
use crate::Limits;

/// What each frame takes of a window besides its bytes: about the memory for keeping it in a queue.
pub(super) const FRAME_OVERHEAD: usize = 192;
/// Enough for 100 Mbit/s with round trips of 250 ms.
const WINDOW_MIN: u64 = 4 << 20;
/// Enough for 1 Gbit/s with round trips of 200 ms.
const WINDOW_MAX: u64 = 32 << 20;

/// The window that a node gives each service of a peer, in bytes.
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

/// What an account counts.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum FlowUnit {
    /// The bulk frames of all services.
    Frames,
    /// The bytes of this service.
    BytesOf(u16),
}

/// How much of one window a connection has used.
#[derive(Debug)]
pub(super) struct WindowAccount {
    peer: Arc<Peer>,
    lane: Lane,
    pub(super) unit: FlowUnit,
    window: usize,
    /// Received, and not granted again.
    used: AtomicUsize,
    /// The part of that which the node has let go of.
    released: AtomicUsize,
}

impl WindowAccount {
    pub(super) fn new(peer: Arc<Peer>, lane: Lane, unit: FlowUnit, window: usize) -> Self {
        Self { peer, lane, unit, window, used: AtomicUsize::new(0), released: AtomicUsize::new(0) }
    }

    /// None if the peer had nothing left of its window.
    pub(super) fn charge(self: &Arc<Self>, cost: usize) -> Option<WindowGuard> {
        let was_open = self.used.fetch_add(cost, AcqRel) < self.window;
        let guard = WindowGuard { account: Arc::clone(self), cost };
        was_open.then_some(guard)
    }

    /// What the node has not let go of.
    pub(super) fn unreleased(&self) -> usize {
        self.used.load(Acquire) - self.released.load(Acquire)
    }

    /// What to give back to the peer now, if it is worth a frame.
    pub(super) fn take_grant(&self) -> Option<u32> {
        if self.released.load(Acquire) < self.grant_min() {
            return None;
        }
        let released = self.released.swap(0, AcqRel);
        self.used.fetch_sub(released, AcqRel);
        Some(released as u32)
    }

    fn grant_min(&self) -> usize {
        self.window.div_ceil(8)
    }
}

/// Held by frames: gives their part of the window back in the end.
#[derive(Debug)]
pub(super) struct WindowGuard {
    account: Arc<WindowAccount>,
    cost: usize,
}

impl WindowGuard {
    pub(super) fn unit(&self) -> FlowUnit {
        self.account.unit
    }
}

impl Drop for WindowGuard {
    fn drop(&mut self) {
        let account = &self.account;
        if account.released.fetch_add(self.cost, AcqRel) + self.cost >= account.grant_min() {
            account.peer.lane(account.lane).outbox.wake_writer.notify_one();
        }
    }
}
