//! The policies that keep all keys in one queue: FIFO, LRU, CLOCK, LFU, SIEVE and Belady's.

use serde::{Deserialize, Serialize};

use super::Policy;
use super::queue::{Place, Queue};

/// The state of such a policy. In its methods, `next` is the number of the next request for the key.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct OneQueue {
    queue: Queue<u64>,
    /// Where `sieve` continues.
    hand: Place,
}

impl OneQueue {
    pub(crate) const fn len(&self) -> u64 {
        self.queue.size
    }

    pub(crate) fn hit(&mut self, policy: Policy, key: u64, next: u64) {
        match policy {
            Policy::Clock | Policy::Sieve => {
                if let Some(item) = self.queue.get_mut(&key) {
                    item.hits = 1;
                }
            }
            Policy::Lru | Policy::Lfu | Policy::Belady => {
                let rank = self.queue.remove(&key).map_or(0, |item| item.place.rank);
                self.enqueue(policy, key, rank, next);
            }
            _ => {}
        }
    }

    pub(crate) fn insert(&mut self, policy: Policy, key: u64, next: u64) {
        self.enqueue(policy, key, 0, next);
    }

    pub(crate) fn evict(&mut self, policy: Policy) -> Option<u64> {
        if policy == Policy::Sieve { self.sift() } else { self.queue.pop_unused() }
    }

    pub(crate) fn remove(&mut self, key: u64) {
        self.queue.remove(&key);
        // The hand may have pointed at the last key.
        if self.queue.order.range(self.hand..).next().is_none() {
            self.hand = Place::default();
        }
    }

    fn enqueue(&mut self, policy: Policy, key: u64, old_rank: u64, next: u64) {
        let rank = match policy {
            Policy::Lfu => old_rank + 1,
            // The key that is needed last comes first.
            Policy::Belady => u64::MAX - next,
            _ => 0,
        };
        self.queue.insert(key, rank, 1, 0);
    }

    fn sift(&mut self) -> Option<u64> {
        loop {
            let mut rest = self.queue.order.range(self.hand..);
            let key = *rest.next()?.1;
            self.hand = rest.next().map_or(Place::default(), |(place, _)| *place);
            if std::mem::take(&mut self.queue.get_mut(&key)?.hits) == 0 {
                return self.queue.remove(&key).map(|_| key);
            }
        }
    }
}
