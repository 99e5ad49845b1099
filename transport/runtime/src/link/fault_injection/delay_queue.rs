//! What is under way, in the order in which it is due.

use std::collections::BTreeMap;
use std::time::Instant;

use bytes::Bytes;
use seedbed_contract::frame::{self, Header, Sealed};

use super::{FaultPolicy, Frames, Incoming, Passage};

/// Maximum number of bytes under way to one node. Beyond it, nothing more is taken in for a while.
const QUEUED_BYTES_MAX: usize = 256 << 20;

/// What is under way to one node.
#[derive(Debug, Default)]
pub(super) struct DelayQueue {
    queue: BTreeMap<(Instant, u64), Incoming>,
    /// Orders what is due at the same moment.
    sequence: u64,
    bytes: usize,
}

impl DelayQueue {
    /// Holds something until it is due.
    pub(super) fn schedule(&mut self, due: Instant, incoming: Incoming) {
        self.bytes += frame_bytes(&incoming);
        self.sequence += 1;
        self.queue.insert((due, self.sequence), incoming);
    }

    /// Takes what is due first, if it is due by now.
    pub(super) fn pop_due(&mut self, now: Instant) -> Option<Incoming> {
        let first = self.queue.first_entry().filter(|first| first.key().0 <= now)?;
        let incoming = first.remove();
        self.bytes -= frame_bytes(&incoming);
        Some(incoming)
    }

    /// When something is due next.
    pub(super) fn next_due(&self) -> Option<Instant> {
        self.queue.first_key_value().map(|((due, _), _)| *due)
    }

    pub(super) fn has_room(&self) -> bool {
        self.bytes < QUEUED_BYTES_MAX
    }

    /// Takes frames apart, and lets the policy decide about each.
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
                // A copy: the frames themselves would keep their sender from sending more.
                let bytes = Bytes::copy_from_slice(frame);
                self.schedule(now + after, Incoming::Frames(Frames::new(from, lane, bytes)));
            }
        }
        // What cannot be taken apart is for the node to refuse.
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
