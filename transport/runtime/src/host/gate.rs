//! What may not leave before the writes that it depends on are durable.

use std::collections::VecDeque;

use seedbed_contract::{Blob, CommandId, NodeId, Protocol};

/// What may not leave before the writes that it depends on are durable.
pub(super) enum Promise<P: Protocol> {
    Send { to: NodeId, ordinal: u64, message: P::Message, blob: Option<Blob> },
    Reply { id: CommandId, reply: P::Reply },
}

/// Holds promises back, in order, until the writes before them are durable.
pub(super) struct Gate<P: Protocol> {
    /// Writes given to the disk so far.
    written: u64,
    /// The last of them for which the node has asked for a sync. The disk syncs later ones, too, but nothing waits for those.
    asked: u64,
    /// Of all writes, how many are durable.
    durable: u64,
    waiting: VecDeque<(u64, Promise<P>)>,
    /// Timers, each with the number of writes that must be durable before it fires.
    timers: VecDeque<(u64, P::Timer)>,
    /// The last write of each step that is not durable yet.
    steps: VecDeque<(u64, u64)>,
}

impl<P: Protocol> Default for Gate<P> {
    fn default() -> Self {
        Self {
            written: 0,
            asked: 0,
            durable: 0,
            waiting: VecDeque::new(),
            timers: VecDeque::new(),
            steps: VecDeque::new(),
        }
    }
}

impl<P: Protocol> Gate<P> {
    /// Whether promises may leave at once.
    #[inline]
    pub(super) fn is_open(&self) -> bool {
        self.durable >= self.asked
    }

    /// Counts a write of this step; gives its number.
    pub(super) fn write(&mut self, step: u64) -> u64 {
        self.asked = self.write_unsynced(step);
        self.asked
    }

    /// Promises wait for all writes so far.
    pub(super) fn ask_for_sync(&mut self) {
        self.asked = self.written;
    }

    /// Counts a write of this step for which no promise waits; gives its number.
    pub(super) fn write_unsynced(&mut self, step: u64) -> u64 {
        self.written += 1;
        match self.steps.back_mut() {
            Some((_, last)) if *last == step => {}
            _ => self.steps.push_back((0, step)),
        }
        if let Some((write, _)) = self.steps.back_mut() {
            *write = self.written;
        }
        self.written
    }

    /// Holds a promise back until all writes are durable for which the node has asked.
    pub(super) fn hold(&mut self, promise: Promise<P>) {
        self.waiting.push_back((self.asked, promise));
    }

    /// Holds a timer back in the same way.
    pub(super) fn hold_timer(&mut self, timer: P::Timer) {
        self.timers.push_back((self.asked, timer));
    }

    pub(super) fn cancel_timer(&mut self, timer: P::Timer) {
        self.timers.retain(|(_, other)| *other != timer);
    }

    /// The next timer that may fire now.
    pub(super) fn release_timer(&mut self) -> Option<P::Timer> {
        self.timers.pop_front_if(|(needs, _)| *needs <= self.durable).map(|(_, timer)| timer)
    }

    /// No promise that waits will leave.
    pub(super) fn drop_promises(&mut self) {
        self.waiting.clear();
    }

    /// How many promises wait.
    pub(super) fn waiting(&self) -> usize {
        self.waiting.len()
    }

    /// The first `upto` writes are durable. Gives the last step of which everything is, out of `steps` taken so far.
    pub(super) fn commit(&mut self, upto: u64, steps: u64) -> Option<u64> {
        self.durable = self.durable.max(upto);
        while self.steps.pop_front_if(|(write, _)| *write <= self.durable).is_some() {}
        self.steps.front().map_or(steps, |(_, step)| *step).checked_sub(1)
    }

    /// The next promise that may leave now.
    pub(super) fn release(&mut self) -> Option<Promise<P>> {
        self.waiting.pop_front_if(|(needs, _)| *needs <= self.durable).map(|(_, promise)| promise)
    }

    /// What is not durable yet never will be: no promise that needs it leaves. Returns the commands whose replies are
    /// dropped.
    pub(super) fn refuse(&mut self) -> Vec<CommandId> {
        self.steps.clear();
        self.timers.clear();
        self.durable = self.written;
        let replies = self.waiting.drain(..).filter_map(|(_, promise)| match promise {
            Promise::Reply { id, .. } => Some(id),
            Promise::Send { .. } => None,
        });
        replies.collect()
    }
}

#[cfg(test)]
mod tests {
    use seedbed_core_elections::raft::{Message, Raft};

    use super::*;

    fn send(ordinal: u64) -> Promise<Raft> {
        let message = Message::Vote { term: 1, granted: true };
        Promise::Send { to: NodeId(1), ordinal, message, blob: None }
    }

    fn released(gate: &mut Gate<Raft>) -> Vec<u64> {
        std::iter::from_fn(|| gate.release())
            .map(|promise| match promise {
                Promise::Send { ordinal, .. } => ordinal,
                Promise::Reply { id, .. } => id.0,
            })
            .collect()
    }

    #[test]
    fn promises_leave_in_order_when_their_writes_are_durable() {
        let mut gate = Gate::default();
        assert!(gate.is_open());
        gate.write(3);
        gate.hold(send(1));
        gate.write(3);
        gate.hold(send(2));
        gate.write(5);
        gate.hold(send(3));
        gate.hold(send(4));
        assert_eq!(gate.commit(1, 9), Some(2));
        assert_eq!(released(&mut gate), [1]);
        assert_eq!(gate.commit(2, 9), Some(4));
        assert_eq!(released(&mut gate), [2]);
        assert!(!gate.is_open());
        assert_eq!(gate.commit(3, 9), Some(8));
        assert_eq!(released(&mut gate), [3, 4]);
        assert!(gate.is_open());
    }

    #[test]
    fn a_refusal_drops_what_waits() {
        let mut gate = Gate::default();
        gate.write(0);
        gate.hold(send(1));
        gate.refuse();
        assert!(gate.is_open());
        assert_eq!((gate.waiting(), released(&mut gate)), (0, vec![]));
        gate.write(1);
        gate.hold(send(2));
        assert_eq!(released(&mut gate), [0; 0]);
        gate.commit(2, 2);
        assert_eq!(released(&mut gate), [2]);
    }
}
