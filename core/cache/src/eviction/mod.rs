//! Eviction policies for objects of equal size. Real nodes use S3-FIFO, with sizes.

mod adaptive;
mod one_queue;
mod queue;
mod s3fifo;
mod tinylfu;

use serde::Serialize;

pub(super) use self::one_queue::OneQueue;
pub(super) use self::s3fifo::S3Fifo;

seedbed_contract::choice! {
    /// Which object leaves a full cache.
    #[derive(Serialize)]
    pub enum Policy {
        /// The oldest.
        Fifo,
        /// The least recently used.
        Lru,
        /// The oldest; one that was used goes to the end of the queue instead.
        Clock,
        /// The least used since it came; of equals, the one that has had its count for longest.
        Lfu,
        /// As `clock`, but objects keep their places, and a hand moves.
        Sieve,
        /// S3-FIFO, with a small queue of 10 % and a threshold of 2.
        S3Fifo,
        /// The adaptive replacement cache.
        Arc,
        /// W-TinyLFU, with a fixed window of 1 %, and exact counts instead of a sketch.
        WTinylfu,
        /// The one that is needed last. It knows the future, so it is a bound for all others.
        Belady,
    }
}

/// The state of a policy. In its methods, `next` is the number of the next request for the key.
#[derive(Clone, Debug, Serialize)]
pub struct Eviction {
    policy: Policy,
    capacity: u64,
    one_queue: OneQueue,
    s3fifo: S3Fifo<u64>,
    adaptive: adaptive::Adaptive,
    tinylfu: tinylfu::TinyLfu,
}

impl Eviction {
    /// An empty cache with room for `capacity` keys.
    pub fn new(policy: Policy, capacity: u64) -> Self {
        Self {
            policy,
            capacity,
            one_queue: OneQueue::default(),
            s3fifo: S3Fifo::new(capacity),
            adaptive: adaptive::Adaptive::default(),
            tinylfu: tinylfu::TinyLfu::default(),
        }
    }

    /// Notes a request for a key that is in the cache.
    pub fn hit(&mut self, key: u64, next: u64) {
        match self.policy {
            Policy::S3Fifo => self.s3fifo.hit(&key),
            Policy::Arc => self.adaptive.hit(key),
            Policy::WTinylfu => self.tinylfu.hit(key, self.capacity),
            policy => self.one_queue.hit(policy, key, next),
        }
    }

    /// Adds a key that is not in the cache. Returns the one that leaves.
    pub fn admit(&mut self, key: u64, next: u64) -> Option<u64> {
        let evicted = match self.policy {
            Policy::Arc => return self.adaptive.admit(key, self.capacity),
            Policy::WTinylfu => return self.tinylfu.admit(key, self.capacity),
            Policy::S3Fifo => {
                let is_main = self.s3fifo.remove(&key);
                let evicted = if self.s3fifo.size() < self.capacity { None } else { self.s3fifo.evict() };
                self.s3fifo.insert(key, 1, is_main);
                return evicted;
            }
            _ if self.one_queue.len() < self.capacity => None,
            policy => self.one_queue.evict(policy),
        };
        self.one_queue.insert(self.policy, key, next);
        evicted
    }
}
