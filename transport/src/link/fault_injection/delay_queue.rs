//! A queue of delayed inputs, ordered by the time at which they are due.

use std::collections::BTreeMap;
use std::time::Instant;

use bytes::Bytes;
use seedbed_contract::frame::{self, Header, Sealed};

use super::{FaultPolicy, Frames, Incoming, Passage};

/// Maximum number of delayed bytes for one node. Beyond it, nothing more is read from the link until some are delivered.
const QUEUED_BYTES_MAX: usize = 256 << 20;

/// The delayed frames and reachability changes for one node.
#[derive(Debug, Default)]
pub(super) struct DelayQueue {
    queue: BTreeMap<(Instant, u64), Incoming>,
    /// A counter that keeps inputs with the same due time in their order of arrival.
    sequence: u64,
    bytes: usize,
}

impl DelayQueue {
    pub(super) fn schedule(&mut self, due: Instant, incoming: Incoming) {
        self.bytes += frame_bytes(&incoming);
        self.sequence += 1;
        self.queue.insert((due, self.sequence), incoming);
    }

    pub(super) fn pop_due(&mut self, now: Instant) -> Option<Incoming> {
        let first = self.queue.first_entry().filter(|first| first.key().0 <= now)?;
        let incoming = first.remove();
        self.bytes -= frame_bytes(&incoming);
        Some(incoming)
    }

    pub(super) fn next_due(&self) -> Option<Instant> {
        self.queue.first_key_value().map(|((due, _), _)| *due)
    }

    pub(super) fn has_room(&self) -> bool {
        self.bytes < QUEUED_BYTES_MAX
    }

    /// Splits `frames` into single frames, and drops, delays or duplicates each as the policy decides.
    pub(super) fn apply_faults(&mut self, frames: Frames, now: Instant, policy: &mut impl FaultPolicy) {
        let Frames { from, lane, ref bytes, .. } = frames;
        let mut rest = bytes.as_ref();
        while let Ok(Sealed { header: Header { life, ordinal, .. }, size, .. }) = frame::open(rest) {
            let (frame, left) = rest.split_at(size);
            rest = left;
            let Some(fate) = policy.fate(Passage { from, lane, life, ordinal, size, at: now }) else {
                continue;
            };
            for after in [Some(fate.delay), fate.again].into_iter().flatten() {
                // The frame is copied, because the original would occupy its sender's window while it is delayed.
                let bytes = Bytes::copy_from_slice(frame);
                self.schedule(now + after, Incoming::Frames(Frames::new(from, lane, bytes)));
            }
        }
        // Bytes that do not parse as frames are passed on, for the node to refuse.
        if !rest.is_empty() {
            let bytes = Bytes::copy_from_slice(rest);
            self.schedule(now, Incoming::Frames(Frames::new(from, lane, bytes)));
        }
    }
}

fn frame_bytes(incoming: &Incoming) -> usize {
    match incoming {
        Incoming::Frames(frames) => frames.bytes.len(),
        Incoming::Up(_) | Incoming::Down(_) => 0,
    }
}
