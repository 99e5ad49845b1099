//! A queue of keys that also finds and removes a key in its middle. All policies are made of it.

use seedbed_contract::ordered::OrderedMap;
use serde::{Deserialize, Serialize};

/// Keys in the order of a rank, and of their arrival where that is equal.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(bound(deserialize = "K: Deserialize<'de> + Ord + Clone"))]
pub(super) struct Queue<K> {
    items: OrderedMap<K, Item>,
    pub(super) order: OrderedMap<Place, K>,
    arrivals: u64,
    /// The sum of the sizes.
    pub(super) size: u64,
}

#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(super) struct Item {
    pub(super) place: Place,
    pub(super) size: u64,
    pub(super) hits: u8,
}

/// Where a key stands. The lowest place is the front.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(super) struct Place {
    pub(super) rank: u64,
    arrival: u64,
}

impl<K: Ord + Clone> Queue<K> {
    /// Adds a key that is not there.
    pub(super) fn insert(&mut self, key: K, rank: u64, size: u64, hits: u8) {
        self.arrivals += 1;
        self.size += size;
        let place = Place { rank, arrival: self.arrivals };
        self.order.insert(place, key.clone());
        self.items.insert(key, Item { place, size, hits });
    }

    pub(super) fn push(&mut self, key: K) {
        self.insert(key, 0, 1, 0);
    }

    pub(super) fn get_mut(&mut self, key: &K) -> Option<&mut Item> {
        self.items.get_mut(key)
    }

    pub(super) fn remove(&mut self, key: &K) -> Option<Item> {
        let item = self.items.remove(key)?;
        self.order.remove(&item.place);
        self.size -= item.size;
        Some(item)
    }

    pub(super) fn first(&self) -> Option<K> {
        self.order.first_key_value().map(|(_, key)| key.clone())
    }

    pub(super) fn pop(&mut self) -> Option<(K, Item)> {
        let key = self.first()?;
        self.remove(&key).map(|item| (key, item))
    }

    /// The first key without hits. Those before it lose a hit, and go to the end.
    pub(super) fn pop_unused(&mut self) -> Option<K> {
        loop {
            match self.pop()? {
                (key, Item { hits: 0, .. }) => return Some(key),
                (key, item) => self.insert(key, 0, item.size, item.hits - 1),
            }
        }
    }
}
