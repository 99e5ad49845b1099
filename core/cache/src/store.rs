use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;
use serde::Serialize;

use super::History;
use super::eviction::S3Fifo;

/// Copies of other nodes' keys keep one part in so many of a full store.
const COPIES_SHARE: u64 = 20;

/// What a store keeps.
pub trait Cached {
    /// The memory that it takes, in bytes.
    fn size(&self) -> u64;
    /// Whether a purge of this tag removes it.
    fn has_tag(&self, tag: &str) -> bool;
}

/// The content of one edge: the keys that it owns, and copies of hot keys. Each kind has its own S3-FIFO.
#[derive(Clone, Debug, Serialize)]
pub struct Store<V> {
    capacity: u64,
    entries: OrderedMap<Arc<str>, (V, bool)>,
    queues: [S3Fifo<Arc<str>>; 2],
    history: Arc<History>,
}

impl<V: Cached> Store<V> {
    /// An empty store for so many bytes.
    #[must_use]
    pub fn new(capacity: u64) -> Self {
        Self {
            capacity,
            entries: OrderedMap::new(),
            queues: [capacity, capacity / COPIES_SHARE].map(S3Fifo::new),
            history: Arc::default(),
        }
    }

    /// The number of keys, and their bytes.
    #[must_use]
    pub const fn used(&self) -> (u64, u64) {
        (self.entries.len() as u64, self.queues[0].size() + self.queues[1].size())
    }

    /// The number of purges that it has applied. Note it before you ask the origin.
    #[must_use]
    pub fn version(&self) -> u64 {
        self.history.version
    }

    /// Counts a hit.
    pub fn get(&mut self, key: &str) -> Option<&V> {
        let (key, (value, is_copy)) = self.entries.get_key_value(key)?;
        self.queues[usize::from(*is_copy)].hit(key);
        Some(value)
    }

    /// Counts no hit.
    #[must_use]
    pub fn peek(&self, key: &str) -> Option<&V> {
        self.entries.get(key).map(|(value, _)| value)
    }

    /// Whether no purge covers a value that was asked for at this version. Only such a value may be inserted.
    pub fn is_current(&self, key: &str, value: &impl Cached, version: u64) -> bool {
        self.history.since(version).is_some_and(|mut purges| !purges.any(|purge| purge.covers(key, value)))
    }

    /// Adds or replaces a value, and evicts others.
    pub fn insert(&mut self, key: &str, value: V, is_copy: bool) {
        let (is_main, size, key) = (self.remove(key), value.size() + key.len() as u64, Arc::from(key));
        if size > self.capacity {
            return;
        }
        while self.used().1 + size > self.capacity {
            let copies = self.queues[1].size() + if is_copy { size } else { 0 };
            let from = usize::from(copies > self.capacity / COPIES_SHARE);
            let Some(evicted) = self.queues[from].evict().or_else(|| self.queues[1 - from].evict()) else {
                return;
            };
            self.entries.remove(&evicted);
        }
        self.queues[usize::from(is_copy)].insert(Arc::clone(&key), size, is_main);
        self.entries.insert(key, (value, is_copy));
    }

    /// Returns whether the key was popular.
    pub fn remove(&mut self, key: &str) -> bool {
        let key = Arc::from(key);
        self.entries.remove(&key);
        self.queues[0].remove(&key) | self.queues[1].remove(&key)
    }

    /// Applies the purges that are new. If it cannot tell which they are, it removes everything.
    pub fn purge(&mut self, history: &Arc<History>) {
        if history.version == self.version() {
            return;
        }
        let purges = history.since(self.version()).filter(|_| history.version > self.version());
        self.entries.retain(|key, (value, is_copy)| {
            let stays =
                purges.clone().is_some_and(|mut purges| !purges.any(|purge| purge.covers(key, value)));
            if !stays {
                self.queues[usize::from(*is_copy)].remove(key);
            }
            stays
        });
        self.history = Arc::clone(history);
    }
}
