//! The search within one run of a map.

use std::borrow::Borrow;
use std::cmp::Ordering;

/// In a shorter run, a look at the last entry saves less than its unpredictable branch costs.
const LONG_RUN: usize = 16;

/// The place of a key, or the place where it belongs.
#[inline]
pub(super) fn search<K: Borrow<Q>, V, Q: Ord + ?Sized>(entries: &[(K, V)], key: &Q) -> Result<usize, usize> {
    // Where keys count up, most searches are for the latest key or for the next one.
    if entries.len() >= LONG_RUN {
        let last = entries.len() - 1;
        match entries[last].0.borrow().cmp(key) {
            Ordering::Less => return Err(last + 1),
            Ordering::Equal => return Ok(last),
            Ordering::Greater => {}
        }
    }
    entries.binary_search_by(|(known, _)| known.borrow().cmp(key))
}
