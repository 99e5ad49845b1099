//! Custom eviction: what a cache admits, and what leaves it when it is full.

mod classic;
mod directory;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use seedbed_contract::policy::{Context, Decision};
use serde::Serialize;

pub(crate) use classic::with_classics;
pub use directory::{Admission, Directory};

/// Decides what the cache of one node holds. Its state is lost with that cache when the node stops.
///
/// When a missing object has arrived, the cache calls [`admit`](Self::admit), then [`evict`](Self::evict) until the object fits,
/// and then [`insert`](Self::insert).
pub trait EvictionPolicy {
    /// A request has found this object in the cache. By default, nothing happens.
    fn hit(&mut self, item: &Item, cx: &mut Context<'_>) {
        let _ = (item, cx);
    }

    /// Whether the cache should store an object that it lacks. By default, it stores all.
    fn admit(&mut self, item: &Item, cache: &Usage, cx: &mut Context<'_>) -> bool {
        let _ = (item, cache, cx);
        true
    }

    /// Returns the key of a stored object that leaves to make room for `item`, and forgets it.
    fn evict(&mut self, item: &Item, cache: &Usage, cx: &mut Context<'_>) -> u64;

    /// The cache has stored this object.
    fn insert(&mut self, item: &Item, cx: &mut Context<'_>);

    /// An object has left although the policy has not evicted it, for example by a purge.
    fn remove(&mut self, item: &Item, cx: &mut Context<'_>);
}

seedbed_contract::policy_kind!(EvictionPolicy, "eviction");

/// An object that clients ask for.
#[derive(Clone, Debug, Eq, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Item {
    /// Identifies it. In the protocol `cache`, this is a hash of the path.
    pub key: u64,
    /// The room that it takes: bytes in the protocol `cache`, and 1 in `edges`.
    pub size: u64,
    /// Its path and query. Empty in `edges`.
    pub path: Arc<str>,
    /// Whether another node owns it, so that a miss goes there and not to the origin.
    pub is_copy: bool,
}

impl Item {
    /// An object without a path that this node owns.
    #[must_use]
    pub fn new(key: u64, size: u64) -> Self {
        Self { key, size, path: Arc::default(), is_copy: false }
    }
}

/// How full a cache is, in the unit of [`Item::size`].
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Usage {
    /// The room for objects.
    pub capacity: u64,
    /// The sum of the sizes of the stored objects.
    pub used: u64,
    /// Their number.
    pub items: u64,
}

impl Usage {
    /// That of an empty cache.
    #[must_use]
    pub const fn new(capacity: u64) -> Self {
        Self { capacity, used: 0, items: 0 }
    }
}

/// The key `policy.eviction` without built-in policies, for a protocol that has a [`Directory`].
#[must_use]
pub fn decision() -> Decision {
    Decision::new::<dyn EvictionPolicy>("what a cache admits and evicts").local()
}
