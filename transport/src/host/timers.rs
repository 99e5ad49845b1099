//! The timers of one node, by its own steady clock.

use std::collections::HashMap;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Data, Time};

/// The pending timers of one node, ordered by their deadlines on its steady clock.
#[derive(Debug)]
pub(super) struct Timers<T> {
    /// The timers by deadline, with a sequence number that breaks ties.
    queue: OrderedMap<(Time, u64), T>,
    queue_keys: HashMap<T, (Time, u64)>,
    last_sequence: u64,
}

impl<T> Default for Timers<T> {
    fn default() -> Self {
        Self { queue: OrderedMap::new(), queue_keys: HashMap::new(), last_sequence: 0 }
    }
}

impl<T: Data + Copy> Timers<T> {
    pub(super) fn set(&mut self, timer: T, at: Time) {
        self.last_sequence += 1;
        let key = (at, self.last_sequence);
        if let Some(before) = self.queue_keys.insert(timer, key) {
            self.queue.remove(&before);
        }
        self.queue.insert(key, timer);
    }

    pub(super) fn cancel(&mut self, timer: T) {
        if let Some(key) = self.queue_keys.remove(&timer) {
            self.queue.remove(&key);
        }
    }

    pub(super) fn next_deadline(&self) -> Option<Time> {
        self.queue.first_key_value().map(|((at, _), _)| *at)
    }

    pub(super) fn pop_due(&mut self, now: Time) -> Option<T> {
        let entry = self.queue.first_entry().filter(|entry| entry.key().0 <= now)?;
        let timer = entry.remove();
        self.queue_keys.remove(&timer);
        Some(timer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timers_run_out_in_order_and_once() {
        let mut timers = Timers::default();
        for (timer, at) in [('c', 3), ('a', 1), ('b', 3), ('d', 9)] {
            timers.set(timer, Time(at));
        }
        assert_eq!(timers.next_deadline(), Some(Time(1)));
        let fired: Vec<char> = std::iter::from_fn(|| timers.pop_due(Time(3))).collect();
        assert_eq!(fired, ['a', 'c', 'b']);
        assert_eq!((timers.next_deadline(), timers.pop_due(Time(8))), (Some(Time(9)), None));
    }

    #[test]
    fn a_timer_set_again_or_cancelled_does_not_run_out_as_before() {
        let mut timers = Timers::default();
        timers.set('a', Time(1));
        timers.set('a', Time(5));
        timers.set('b', Time(2));
        timers.cancel('b');
        timers.cancel('z');
        assert_eq!(timers.pop_due(Time(4)), None);
        assert_eq!(timers.pop_due(Time(5)), Some('a'));
        assert_eq!(timers.next_deadline(), None);
    }
}
