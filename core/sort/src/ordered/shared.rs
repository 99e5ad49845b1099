//! An ordered map whose clones share what has not changed.

use std::borrow::Borrow;
use std::fmt;
use std::sync::Arc;

use serde::{Serialize, Serializer};

use super::search::search;

/// A map in the order of its keys, for large states that are cloned while they change. A clone takes a few nanoseconds for
/// each run of some 64 entries, and a change copies one run at most.
#[derive(Clone)]
pub struct SharedMap<K, V> {
    /// The sorted runs, in order. None is empty.
    runs: Vec<Arc<Vec<(K, V)>>>,
    /// The first key of each run, as it was when the run began: no key of the run is less.
    firsts: Vec<K>,
    len: usize,
}

/// Longer runs are split in two.
const RUN_MAX: usize = 64;

impl<K, V> Default for SharedMap<K, V> {
    fn default() -> Self {
        Self { runs: Vec::new(), firsts: Vec::new(), len: 0 }
    }
}

impl<K: Clone + Ord, V: Clone> SharedMap<K, V> {
    /// An empty map.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// The number of entries.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.len
    }

    /// Whether there is no entry.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The run to which a key belongs. The map must not be empty.
    fn run<Q: Ord + ?Sized>(&self, key: &Q) -> usize
    where
        K: Borrow<Q>,
    {
        // Where keys count up, as those of tasks do, most searches are for a recent one.
        if self.firsts.last().is_some_and(|first| first.borrow() <= key) {
            return self.firsts.len() - 1;
        }
        self.firsts.partition_point(|first| first.borrow() <= key).saturating_sub(1)
    }

    /// The position of a key: its run, and its place in it, or the place where it belongs.
    fn find<Q: Ord + ?Sized>(&self, key: &Q) -> Option<(usize, Result<usize, usize>)>
    where
        K: Borrow<Q>,
    {
        let run = self.run(key);
        let entries = self.runs.get(run)?;
        Some((run, search(entries.as_slice(), key)))
    }

    /// The value of a key.
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        let (run, Ok(at)) = self.find(key)? else { return None };
        Some(&self.runs[run][at].1)
    }

    /// The value of a key, to be changed.
    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let (run, Ok(at)) = self.find(key)? else { return None };
        Some(&mut Arc::make_mut(&mut self.runs[run])[at].1)
    }

    /// Sets the value of a key, and returns the one before.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        let Some((run, place)) = self.find(&key) else {
            self.firsts.push(key.clone());
            self.runs.push(Arc::new(vec![(key, value)]));
            self.len = 1;
            return None;
        };
        let entries = Arc::make_mut(&mut self.runs[run]);
        let at = match place {
            Ok(at) => return Some(std::mem::replace(&mut entries[at].1, value)),
            Err(at) => at,
        };
        if run == 0 && at == 0 {
            self.firsts[0] = key.clone();
        }
        entries.insert(at, (key, value));
        self.len += 1;
        if entries.len() > RUN_MAX {
            // In ascending order, as many keys come, runs stay full.
            let keeps = if at == RUN_MAX { RUN_MAX } else { RUN_MAX / 2 };
            let rest = entries.split_off(keeps);
            self.firsts.insert(run + 1, rest[0].0.clone());
            self.runs.insert(run + 1, Arc::new(rest));
        }
        None
    }

    /// Removes a key, and returns its value.
    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let (run, Ok(at)) = self.find(key)? else { return None };
        let entries = Arc::make_mut(&mut self.runs[run]);
        let (_, value) = entries.remove(at);
        self.len -= 1;
        let left = entries.len();
        if left == 0 {
            self.runs.remove(run);
            self.firsts.remove(run);
        } else if left < RUN_MAX / 8 && run > 0 && self.runs[run - 1].len() + left <= RUN_MAX / 2 {
            let rest = self.runs.remove(run);
            self.firsts.remove(run);
            Arc::make_mut(&mut self.runs[run - 1]).extend(rest.iter().cloned());
        }
        Some(value)
    }

    /// The entries that are not shared with a clone. Among them are all that the clone lacks, or has with another value.
    pub fn unshared<'a>(&'a self, clone: &'a Self) -> impl Iterator<Item = (&'a K, &'a V)> {
        let mut theirs = clone.runs.iter().peekable();
        let own = self.runs.iter().filter(move |run| {
            while theirs.next_if(|other| !Arc::ptr_eq(run, other) && other[0].0 < run[0].0).is_some() {}
            theirs.next_if(|other| Arc::ptr_eq(run, other)).is_none()
        });
        own.flat_map(|run| run.iter()).map(|(key, value)| (key, value))
    }

    /// The entries whose keys are at least `from`, in ascending order.
    pub fn range<Q: Ord + ?Sized>(&self, from: &Q) -> impl Iterator<Item = (&K, &V)> + use<'_, K, V, Q>
    where
        K: Borrow<Q>,
    {
        let (run, at) = match self.find(from) {
            Some((run, Ok(at) | Err(at))) => (run, at),
            None => (0, 0),
        };
        let runs = self.runs.get(run..).unwrap_or_default();
        runs.iter().flat_map(|run| run.iter()).skip(at).map(|(key, value)| (key, value))
    }

    /// Removes the last thousand entries or so, to free a large map in short steps. Returns whether it is empty.
    pub fn shed(&mut self) -> bool {
        let kept = self.runs.len().saturating_sub(1024 / RUN_MAX);
        self.len -= self.runs.drain(kept..).map(|run| run.len()).sum::<usize>();
        self.firsts.truncate(kept);
        self.is_empty()
    }

    /// The smallest key.
    #[must_use]
    pub fn first_key(&self) -> Option<&K> {
        Some(&self.runs.first()?.first()?.0)
    }

    /// The entries in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.runs.iter().flat_map(|run| run.iter()).map(|(key, value)| (key, value))
    }
}

impl<K: Clone + Ord + PartialEq, V: Clone + PartialEq> PartialEq for SharedMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.len == other.len && self.iter().eq(other.iter())
    }
}
impl<K: Clone + Ord, V: Clone + Eq> Eq for SharedMap<K, V> {}

impl<K: Clone + Ord + fmt::Debug, V: Clone + fmt::Debug> fmt::Debug for SharedMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

impl<K: Clone + Ord + Serialize, V: Clone + Serialize> Serialize for SharedMap<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        use serde::ser::SerializeMap;
        let mut map = serializer.serialize_map(Some(self.len))?;
        for (key, value) in self.iter() {
            map.serialize_entry(key, value)?;
        }
        map.end()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    #[derive(Clone, Copy, Debug)]
    enum Change {
        Insert(u16, u8),
        Remove(u16),
        Set(u16, u8),
        Clone,
    }

    fn changes() -> impl Strategy<Value = Vec<Change>> {
        let key = 0..400_u16;
        let change = prop_oneof![
            6 => (key.clone(), any::<u8>()).prop_map(|(key, value)| Change::Insert(key, value)),
            4 => key.clone().prop_map(Change::Remove),
            1 => (key, any::<u8>()).prop_map(|(key, value)| Change::Set(key, value)),
            1 => Just(Change::Clone),
        ];
        prop::collection::vec(change, 0..1500)
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

        /// Every clone stays as it was.
        #[test]
        fn it_is_the_map_of_the_standard_library(changes in changes(), from in 0..420_u16) {
            let (mut map, mut model) = (SharedMap::new(), BTreeMap::new());
            let mut clones = Vec::new();
            for change in changes {
                match change {
                    Change::Insert(key, value) => prop_assert_eq!(map.insert(key, value), model.insert(key, value)),
                    Change::Remove(key) => prop_assert_eq!(map.remove(&key), model.remove(&key)),
                    Change::Set(key, value) => {
                        let (one, other) = (map.get_mut(&key), model.get_mut(&key));
                        prop_assert_eq!(one.as_deref(), other.as_deref());
                        if let (Some(one), Some(other)) = (one, other) {
                            (*one, *other) = (value, value);
                        }
                    }
                    Change::Clone => clones.push((map.clone(), model.clone())),
                }
                prop_assert_eq!(map.len(), model.len());
            }
            clones.push((map, model));
            for (map, model) in clones {
                prop_assert!(map.iter().eq(model.iter()));
                prop_assert!(map.range(&from).eq(model.range(from..)));
                prop_assert_eq!(map.get(&from), model.get(&from));
            }
        }
    }
}
