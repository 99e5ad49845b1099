//! What may not leave before the writes that it depends on are durable.

use std::collections::VecDeque;

use seedbed_contract::{Blob, CommandId, NodeId, Protocol};

/// What may not leave before the writes that it depends on are durable.
pub(super) enum HeldOutput<P: Protocol> {
    Send { to: NodeId, ordinal: u64, message: P::Message, blob: Option<Blob> },
    Reply { id: CommandId, reply: P::Reply },
}

/// Holds promises back, in order, until the writes before them are durable.
pub(super) struct SyncBarrier<P: Protocol> {
    /// Writes given to the disk so far.
    last_written: u64,
    /// The last of them for which the node has asked for a sync. The disk syncs later ones, too, but nothing waits for those.
    last_required: u64,
    /// Of all writes, how many are durable.
    last_durable: u64,
    held_outputs: VecDeque<(u64, HeldOutput<P>)>,
    /// Timers, each with the number of writes that must be durable before it fires.
    held_timers: VecDeque<(u64, P::Timer)>,
    /// The last write of each step that is not durable yet.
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
    /// Whether promises may leave at once.
    #[inline]
    pub(super) fn is_open(&self) -> bool {
        self.last_durable >= self.last_required
    }

    /// Counts a write of this step; gives its number.
    pub(super) fn add_write(&mut self, step: u64) -> u64 {
        self.last_required = self.add_unsynced_write(step);
        self.last_required
    }

    /// Promises wait for all writes so far.
    pub(super) fn request_sync(&mut self) {
        self.last_required = self.last_written;
    }

    /// Counts a write of this step for which no promise waits; gives its number.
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

    /// Holds a promise back until all writes are durable for which the node has asked.
    pub(super) fn hold(&mut self, output: HeldOutput<P>) {
        self.held_outputs.push_back((self.last_required, output));
    }

    /// Holds a timer back in the same way.
    pub(super) fn hold_timer(&mut self, timer: P::Timer) {
        self.held_timers.push_back((self.last_required, timer));
    }

    pub(super) fn cancel_timer(&mut self, timer: P::Timer) {
        self.held_timers.retain(|(_, other)| *other != timer);
    }

    /// The next timer that may fire now.
    pub(super) fn pop_ready_timer(&mut self) -> Option<P::Timer> {
        self.held_timers.pop_front_if(|(needs, _)| *needs <= self.last_durable).map(|(_, timer)| timer)
    }

    /// No promise that waits will leave.
    pub(super) fn drop_held_outputs(&mut self) {
        self.held_outputs.clear();
    }

    /// How many promises wait.
    pub(super) fn held_count(&self) -> usize {
        self.held_outputs.len()
    }

    /// The first `upto` writes are durable. Gives the last step of which everything is, out of `steps` taken so far.
    pub(super) fn mark_durable(&mut self, upto: u64, steps: u64) -> Option<u64> {
        self.last_durable = self.last_durable.max(upto);
        while self.unsynced_steps.pop_front_if(|(write, _)| *write <= self.last_durable).is_some() {}
        self.unsynced_steps.front().map_or(steps, |(_, step)| *step).checked_sub(1)
    }

    /// The next promise that may leave now.
    pub(super) fn pop_ready_output(&mut self) -> Option<HeldOutput<P>> {
        self.held_outputs.pop_front_if(|(needs, _)| *needs <= self.last_durable).map(|(_, output)| output)
    }

    /// What is not durable yet never will be: no promise that needs it leaves. Returns the commands whose replies are
    /// dropped.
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
