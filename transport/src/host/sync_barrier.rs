//! Holds messages, replies and timers back until the writes that they depend on are durable.

use std::collections::VecDeque;

use seedbed_contract::{Blob, CommandId, NodeId, Protocol};

/// A message or reply that may not leave before the writes that it depends on are durable.
pub(super) enum HeldOutput<P: Protocol> {
    Send { to: NodeId, ordinal: u64, message: P::Message, blob: Option<Blob> },
    Reply { id: CommandId, reply: P::Reply },
}

/// Holds outputs back, in order, until the writes before them are durable. Writes are numbered from 1.
pub(super) struct SyncBarrier<P: Protocol> {
    last_written: u64,
    /// The last write for which the node has requested a sync. The disk syncs later ones too, but nothing waits for those.
    last_required: u64,
    last_durable: u64,
    held_outputs: VecDeque<(u64, HeldOutput<P>)>,
    /// Timers, each with the number of writes that must be durable before it fires.
    held_timers: VecDeque<(u64, P::Timer)>,
    /// A pair (last write's number, step's number) for each step whose writes are not all durable yet.
    unsynced_steps: VecDeque<(u64, u64)>,
}

impl<P: Protocol> Default for SyncBarrier<P> {
    fn default() -> Self {
        Self {
            last_written: 0,
            last_required: 0,
            last_durable: 0,
            held_outputs: VecDeque::new(),
            held_timers: VecDeque::new(),
            unsynced_steps: VecDeque::new(),
        }
    }
}

impl<P: Protocol> SyncBarrier<P> {
    /// Whether all required writes are durable, so that outputs may leave at once.
    #[inline]
    pub(super) fn is_open(&self) -> bool {
        self.last_durable >= self.last_required
    }

    /// Counts a write of `step` for which later outputs must wait, and returns its number.
    pub(super) fn add_write(&mut self, step: u64) -> u64 {
        self.last_required = self.add_unsynced_write(step);
        self.last_required
    }

    /// Makes later outputs wait for all writes so far.
    pub(super) fn request_sync(&mut self) {
        self.last_required = self.last_written;
    }

    /// Counts a write of `step` for which no output has to wait, and returns its number.
    pub(super) fn add_unsynced_write(&mut self, step: u64) -> u64 {
        self.last_written += 1;
        match self.unsynced_steps.back_mut() {
            Some((_, last)) if *last == step => {}
            _ => self.unsynced_steps.push_back((0, step)),
        }
        if let Some((write, _)) = self.unsynced_steps.back_mut() {
            *write = self.last_written;
        }
        self.last_written
    }

    /// Holds an output back until all writes are durable for which the node has requested a sync.
    pub(super) fn hold(&mut self, output: HeldOutput<P>) {
        self.held_outputs.push_back((self.last_required, output));
    }

    pub(super) fn hold_timer(&mut self, timer: P::Timer) {
        self.held_timers.push_back((self.last_required, timer));
    }

    pub(super) fn cancel_timer(&mut self, timer: P::Timer) {
        self.held_timers.retain(|(_, other)| *other != timer);
    }

    pub(super) fn pop_ready_timer(&mut self) -> Option<P::Timer> {
        self.held_timers.pop_front_if(|(needs, _)| *needs <= self.last_durable).map(|(_, timer)| timer)
    }

    pub(super) fn drop_held_outputs(&mut self) {
        self.held_outputs.clear();
    }

    pub(super) fn held_count(&self) -> usize {
        self.held_outputs.len()
    }

    /// Notes that the first `upto` writes are durable. Of the `steps` steps so far, returns the last up to which all writes are durable.
    pub(super) fn mark_durable(&mut self, upto: u64, steps: u64) -> Option<u64> {
        self.last_durable = self.last_durable.max(upto);
        while self.unsynced_steps.pop_front_if(|(write, _)| *write <= self.last_durable).is_some() {}
        self.unsynced_steps.front().map_or(steps, |(_, step)| *step).checked_sub(1)
    }

    pub(super) fn pop_ready_output(&mut self) -> Option<HeldOutput<P>> {
        self.held_outputs.pop_front_if(|(needs, _)| *needs <= self.last_durable).map(|(_, output)| output)
    }

    /// Gives up the writes that are not durable yet, and drops all held outputs and timers. Returns the commands whose replies it drops.
    pub(super) fn abort_pending(&mut self) -> Vec<CommandId> {
        self.unsynced_steps.clear();
        self.held_timers.clear();
        self.last_durable = self.last_written;
        let replies = self.held_outputs.drain(..).filter_map(|(_, output)| match output {
            HeldOutput::Reply { id, .. } => Some(id),
            HeldOutput::Send { .. } => None,
        });
        replies.collect()
    }
}

#[cfg(test)]
mod tests {
    use seedbed_core_elections::raft::{Message, Raft};

    use super::*;

    fn send(ordinal: u64) -> HeldOutput<Raft> {
        let message = Message::Vote { term: 1, granted: true };
        HeldOutput::Send { to: NodeId(1), ordinal, message, blob: None }
    }

    fn released(barrier: &mut SyncBarrier<Raft>) -> Vec<u64> {
        std::iter::from_fn(|| barrier.pop_ready_output())
            .map(|output| match output {
                HeldOutput::Send { ordinal, .. } => ordinal,
                HeldOutput::Reply { id, .. } => id.0,
            })
            .collect()
    }

    #[test]
    fn promises_leave_in_order_when_their_writes_are_durable() {
        let mut barrier = SyncBarrier::default();
        assert!(barrier.is_open());
        barrier.add_write(3);
        barrier.hold(send(1));
        barrier.add_write(3);
        barrier.hold(send(2));
        barrier.add_write(5);
        barrier.hold(send(3));
        barrier.hold(send(4));
        assert_eq!(barrier.mark_durable(1, 9), Some(2));
        assert_eq!(released(&mut barrier), [1]);
        assert_eq!(barrier.mark_durable(2, 9), Some(4));
        assert_eq!(released(&mut barrier), [2]);
        assert!(!barrier.is_open());
        assert_eq!(barrier.mark_durable(3, 9), Some(8));
        assert_eq!(released(&mut barrier), [3, 4]);
        assert!(barrier.is_open());
    }

    #[test]
    fn a_refusal_drops_what_waits() {
        let mut barrier = SyncBarrier::default();
        barrier.add_write(0);
        barrier.hold(send(1));
        barrier.abort_pending();
        assert!(barrier.is_open());
        assert_eq!((barrier.held_count(), released(&mut barrier)), (0, vec![]));
        barrier.add_write(1);
        barrier.hold(send(2));
        assert_eq!(released(&mut barrier), [0; 0]);
        barrier.mark_durable(2, 2);
        assert_eq!(released(&mut barrier), [2]);
    }
}
