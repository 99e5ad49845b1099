//! S3-FIFO (Yang and others, SOSP 2023): a key stays if it has two hits in a small queue, or returns soon after it left.

use serde::Serialize;

use super::queue::Queue;

/// A key counts no more hits than these.
const HITS_MAX: u8 = 3;
/// A key with this many hits moves from the small queue to the main one.
const HITS_TO_STAY: u8 = 2;
/// The small queue has 1/N of the capacity.
const SMALL_SHARE: u64 = 10;

#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct S3Fifo<K> {
    capacity: u64,
    small: Queue<K>,
    main: Queue<K>,
    /// The keys that have recently left the small queue.
    ghosts: Queue<K>,
}

impl<K: Ord + Clone + Default> S3Fifo<K> {
    pub(crate) fn new(capacity: u64) -> Self {
        Self { capacity, ..Self::default() }
    }

    pub(crate) const fn size(&self) -> u64 {
        self.small.size + self.main.size
    }

    pub(crate) fn hit(&mut self, key: &K) {
        if let Some(item) = self.main.get_mut(key).or_else(|| self.small.get_mut(key)) {
            item.hits = (item.hits + 1).min(HITS_MAX);
        }
    }

    /// Forgets a key. Returns whether it belongs into the main queue if it returns.
    pub(crate) fn remove(&mut self, key: &K) -> bool {
        self.small.remove(key).is_some_and(|item| item.hits >= HITS_TO_STAY)
            || self.main.remove(key).or_else(|| self.ghosts.remove(key)).is_some()
    }

    pub(crate) fn insert(&mut self, key: K, size: u64, is_main: bool) {
        let queue = if is_main { &mut self.main } else { &mut self.small };
        queue.insert(key, 0, size, 0);
    }

    pub(crate) fn evict(&mut self) -> Option<K> {
        while (self.small.size >= self.capacity / SMALL_SHARE || self.main.size == 0)
            && let Some((key, item)) = self.small.pop()
        {
            if item.hits < HITS_TO_STAY {
                self.ghosts.insert(key.clone(), 0, item.size, 0);
                while self.ghosts.size > self.capacity - self.capacity / SMALL_SHARE {
                    self.ghosts.pop();
                }
                return Some(key);
            }
            self.insert(key, item.size, true);
        }
        self.main.pop_unused()
    }
}
