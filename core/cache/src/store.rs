//! The content of an edge: it evicts values when it is full, and removes those that purges cover.

use std::sync::Arc;

use seedbed_contract::Time;
use seedbed_contract::ordered::OrderedMap;
use serde::Serialize;

use super::eviction::S3Fifo;
use super::policy::{Directory, Item};
use super::{History, hash};

/// In a full store, copies of other nodes' keys keep 1/N of the space.
const COPIES_SHARE: u64 = 20;

/// What a store keeps.
pub trait Cached {
    /// The memory that it takes, in bytes.
    fn size(&self) -> u64;
    /// Whether a purge of this tag removes it.
    fn has_tag(&self, tag: &str) -> bool;
}

/// The content of one edge: the keys that it owns, and copies of hot keys. Each kind has its own S3-FIFO, unless the store
/// has another policy.
#[derive(Clone, Debug, Serialize)]
pub struct Store<V> {
    capacity: u64,
    entries: OrderedMap<Arc<str>, Held<V>>,
    queues: Queues,
    /// The purges that it has applied.
    history: Arc<History>,
    /// With this, the queues stay empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) directory: Option<Box<Directory>>,
}

#[derive(Clone, Debug, Serialize)]
struct Held<V> {
    value: V,
    /// Whether another node owns the key.
    is_copy: bool,
}

/// The order in which keys leave.
#[derive(Clone, Debug, Serialize)]
struct Queues {
    owned: S3Fifo<Arc<str>>,
    copies: S3Fifo<Arc<str>>,
}

impl Queues {
    const fn of_kind(&mut self, is_copy: bool) -> &mut S3Fifo<Arc<str>> {
        if is_copy { &mut self.copies } else { &mut self.owned }
    }

    const fn size(&self) -> u64 {
        self.owned.size() + self.copies.size()
    }
}

impl<V: Cached> Store<V> {
    /// An empty store for `capacity` bytes.
    #[must_use]
    pub fn new(capacity: u64) -> Self {
        Self {
            capacity,
            entries: OrderedMap::new(),
            queues: Queues { owned: S3Fifo::new(capacity), copies: S3Fifo::new(capacity / COPIES_SHARE) },
            history: Arc::default(),
            directory: None,
        }
    }

    /// An empty store that follows the policy of an empty directory. Its methods panic if that policy fails.
    #[must_use]
    pub fn with_policy(directory: Directory) -> Self {
        let capacity = directory.usage().capacity;
        Self { directory: Some(Box::new(directory)), ..Self::new(capacity) }
    }

    /// Advances the clock that its policy sees.
    pub fn advance_to(&mut self, now: Time) {
        if let Some(directory) = &mut self.directory {
            directory.advance_to(now);
        }
    }

    /// The number of keys, and their bytes.
    #[must_use]
    pub const fn used(&self) -> (u64, u64) {
        let bytes = match &self.directory {
            Some(directory) => directory.usage().used,
            None => self.queues.size(),
        };
        (self.entries.len() as u64, bytes)
    }

    /// The number of purges that it has applied. Note it before you ask the origin.
    #[must_use]
    pub fn version(&self) -> u64 {
        self.history.version
    }

    /// Counts a hit.
    pub fn get(&mut self, key: &str) -> Option<&V> {
        let (key, Held { value, is_copy }) = self.entries.get_key_value(key)?;
        match &mut self.directory {
            Some(directory) => directory.hit(hash(key.as_bytes())),
            None => self.queues.of_kind(*is_copy).hit(key),
        }
        Some(value)
    }

    /// Counts no hit.
    #[must_use]
    pub fn peek(&self, key: &str) -> Option<&V> {
        self.entries.get(key).map(|held| &held.value)
    }

    /// Whether no purge covers a value that was asked for at this version. Only such a value may be inserted.
    pub fn is_current(&self, key: &str, value: &impl Cached, version: u64) -> bool {
        self.history.since(version).is_some_and(|mut purges| !purges.any(|purge| purge.covers(key, value)))
    }

    /// Adds or replaces a value, and evicts others.
    pub fn insert(&mut self, key: &str, value: V, is_copy: bool) {
        let size = value.size() + key.len() as u64;
        if let Some(directory) = &mut self.directory {
            let path: Arc<str> = key.into();
            // Two paths with the same hash displace each other.
            let admission =
                directory.offer(Item { key: hash(key.as_bytes()), size, path: Arc::clone(&path), is_copy });
            for item in admission.evicted {
                self.entries.remove(&item.path);
            }
            if admission.is_stored {
                self.entries.insert(path, Held { value, is_copy });
            }
            return;
        }
        let is_main = self.remove(key);
        let key = Arc::from(key);
        if size > self.capacity {
            return;
        }
        while self.queues.size() + size > self.capacity {
            let Queues { owned, copies } = &mut self.queues;
            let copied_bytes = copies.size() + if is_copy { size } else { 0 };
            // Copies leave first while they have more than their share.
            let evicted = if copied_bytes > self.capacity / COPIES_SHARE {
                copies.evict().or_else(|| owned.evict())
            } else {
                owned.evict().or_else(|| copies.evict())
            };
            let Some(evicted) = evicted else { return };
            self.entries.remove(&evicted);
        }
        self.queues.of_kind(is_copy).insert(Arc::clone(&key), size, is_main);
        self.entries.insert(key, Held { value, is_copy });
    }

    /// Returns whether the key was popular.
    pub fn remove(&mut self, key: &str) -> bool {
        let key: Arc<str> = key.into();
        if self.entries.remove(&key).is_some()
            && let Some(directory) = &mut self.directory
        {
            directory.remove(hash(key.as_bytes()));
        }
        let was_popular_as_owned = self.queues.owned.remove(&key);
        let was_popular_as_copy = self.queues.copies.remove(&key);
        was_popular_as_owned || was_popular_as_copy
    }

    /// Applies the purges that are new. If it cannot tell which they are, it removes everything.
    pub fn purge(&mut self, history: &Arc<History>) {
        if history.version == self.version() {
            return;
        }
        let purges = history.since(self.version()).filter(|_| history.version > self.version());
        self.entries.retain(|key, Held { value, is_copy }| {
            let stays =
                purges.clone().is_some_and(|mut purges| !purges.any(|purge| purge.covers(key, value)));
            if !stays {
                match &mut self.directory {
                    Some(directory) => _ = directory.remove(hash(key.as_bytes())),
                    None => _ = self.queues.of_kind(*is_copy).remove(key),
                }
            }
            stays
        });
        self.history = Arc::clone(history);
    }
}
