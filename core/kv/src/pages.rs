//! The state of a store as pages.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::{Page, Time};
use serde::{Deserialize, Serialize};

use super::Item;
use super::store::{Lease, Store, weight};

/// A page ends after this many bytes.
const PAGE: u64 = 64 << 10;

/// Where a change stands: its version, and its place among the changes of one entry.
type ChangePlace = (u64, u32);
/// A key with its new value, if it was not deleted.
type ChangedKey = (Arc<str>, Option<Bytes>);

/// What a page holds.
#[derive(Deserialize, Serialize)]
enum Part {
    Head { version: u64, now: Time, forgotten: u64 },
    Items(Vec<(Arc<str>, Item)>),
    Leases(Vec<(u64, Lease)>),
    Changes(Vec<(ChangePlace, ChangedKey)>),
}

/// Where a page begins.
#[derive(Deserialize, Serialize)]
enum Place {
    Items(Arc<str>),
    Leases(u64),
    Changes(u64, u32),
}

/// Takes entries until the page is full. Returns them, and the first entry of the next page.
fn fill<'a, K: Clone + 'a, V: Clone + 'a>(
    entries: impl Iterator<Item = (&'a K, &'a V)>,
    size: impl Fn(&K, &V) -> u64,
) -> (Vec<(K, V)>, Option<K>) {
    let (mut taken, mut room) = (Vec::new(), PAGE);
    for (key, value) in entries {
        if room == 0 {
            return (taken, Some(key.clone()));
        }
        room = room.saturating_sub(size(key, value));
        taken.push((key.clone(), value.clone()));
    }
    (taken, None)
}

pub(super) fn page(store: &Store, place: &[u8]) -> Page {
    let (part, next) = match postcard::from_bytes(place) {
        Err(_) => {
            let head = Part::Head { version: store.version, now: store.now, forgotten: store.forgotten };
            (head, Some(Place::Items("".into())))
        }
        Ok(Place::Items(from)) => {
            let (items, next) = fill(store.items.range(&from), |key, item| weight(key, &item.value));
            (Part::Items(items), Some(next.map_or(Place::Leases(0), Place::Items)))
        }
        Ok(Place::Leases(from)) => {
            let keys = |lease: &Lease| lease.keys.iter().map(|key| key.len() as u64 + 2).sum::<u64>();
            let (leases, next) = fill(store.leases.range(&from), |_, lease| 32 + keys(lease));
            (Part::Leases(leases), Some(next.map_or(Place::Changes(0, 0), Place::Leases)))
        }
        Ok(Place::Changes(version, nth)) => {
            let size = |_: &(u64, u32), (key, value): &(Arc<str>, Option<Bytes>)| {
                weight(key, value.as_deref().unwrap_or_default())
            };
            let (changes, next) = fill(store.changes.range(&(version, nth)), size);
            (Part::Changes(changes), next.map(|(version, nth)| Place::Changes(version, nth)))
        }
    };
    let encode = |part: &Part| postcard::to_vec(part).unwrap_or_default().into();
    let next = next.and_then(|place| postcard::to_vec(&place).ok()).map(Bytes::from);
    Page { bytes: encode(&part), next }
}

pub(super) fn load(store: &mut Store, page: &[u8]) -> bool {
    match postcard::from_bytes(page) {
        Ok(Part::Head { version, now, forgotten }) => {
            (store.version, store.now, store.forgotten) = (version, now, forgotten);
        }
        Ok(Part::Items(items)) => {
            for (key, item) in items {
                store.size += weight(&key, &item.value);
                store.items.insert(key, item);
            }
        }
        Ok(Part::Leases(leases)) => {
            for (number, lease) in leases {
                store.ends.insert((lease.ends, number));
                store.leases.insert(number, lease);
            }
        }
        Ok(Part::Changes(changes)) => {
            for (place, change) in changes {
                store.changes_size += weight(&change.0, change.1.as_deref().unwrap_or_default());
                store.changes.insert(place, change);
            }
        }
        Err(_) => return false,
    }
    true
}
