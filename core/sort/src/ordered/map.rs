//! The ordered map.

use std::borrow::Borrow;
use std::ops::{Bound, Index, RangeBounds};

use super::iter::{IntoIter, Iter, IterMut, Keys, Values};
use super::search::search;

/// A map in the order of its keys, like `std::collections::BTreeMap`, with the part of its interface that the
/// protocols use.
#[derive(Clone)]
pub struct OrderedMap<K, V> {
    /// The sorted runs, in order. None is empty.
    pub(super) runs: Vec<Vec<(K, V)>>,
    /// Where each run after the first begins: above all keys of the run before, and not above its own. They lie
    /// together in memory, so that a search rarely waits for it.
    bounds: Vec<K>,
    len: usize,
}

/// The position of an entry, or the place where it belongs: the index of the run, and the index within it.
type Place = (usize, usize);

impl<K, V> OrderedMap<K, V> {
    /// The maximum length of a run, about 4 KiB. Longer runs are split.
    const RUN_MAX: usize = {
        let fit = 4096 / (size_of::<(K, V)>() + 1);
        if fit < 16 {
            16
        } else if fit > 256 {
            256
        } else {
            fit
        }
    };

    /// An empty map. It allocates nothing.
    #[must_use]
    pub const fn new() -> Self {
        Self { runs: Vec::new(), bounds: Vec::new(), len: 0 }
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

    /// Removes all entries.
    pub fn clear(&mut self) {
        self.runs.clear();
        self.bounds.clear();
        self.len = 0;
    }

    /// The entries in ascending order.
    #[must_use]
    pub fn iter(&self) -> Iter<'_, K, V> {
        Iter::new(&[], &self.runs, &[])
    }

    /// The entries in ascending order, with mutable values.
    pub fn iter_mut(&mut self) -> IterMut<'_, K, V> {
        IterMut::new(&mut self.runs)
    }

    /// The keys in ascending order.
    #[must_use]
    pub fn keys(&self) -> Keys<'_, K, V> {
        Keys(self.iter())
    }

    /// The values in the order of their keys.
    #[must_use]
    pub fn values(&self) -> Values<'_, K, V> {
        Values(self.iter())
    }

    /// The values in the order of their keys, mutable.
    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.iter_mut().map(|(_, value)| value)
    }

    /// The keys in ascending order, without the values.
    pub fn into_keys(self) -> impl Iterator<Item = K> {
        self.into_iter().map(|(key, _)| key)
    }

    /// The values in the order of their keys, without the keys.
    pub fn into_values(self) -> impl Iterator<Item = V> {
        self.into_iter().map(|(_, value)| value)
    }

    /// The entry with the smallest key.
    #[must_use]
    pub fn first_key_value(&self) -> Option<(&K, &V)> {
        self.runs.first()?.first().map(|(key, value)| (key, value))
    }

    /// The entry with the greatest key.
    #[must_use]
    pub fn last_key_value(&self) -> Option<(&K, &V)> {
        self.runs.last()?.last().map(|(key, value)| (key, value))
    }

    /// Removes the entry with the smallest key.
    pub fn pop_first(&mut self) -> Option<(K, V)> {
        (!self.is_empty()).then(|| self.take((0, 0)))
    }

    /// Removes the entry with the greatest key.
    pub fn pop_last(&mut self) -> Option<(K, V)> {
        let run = self.runs.len().checked_sub(1)?;
        Some(self.take((run, self.runs[run].len() - 1)))
    }

    /// Removes the entry at this position.
    fn take(&mut self, (run, at): Place) -> (K, V) {
        let entries = &mut self.runs[run];
        let entry = entries.remove(at);
        self.len -= 1;
        let left = entries.len();
        // Merges small neighbours, so that there are never many more runs than necessary.
        if left == 0 {
            self.runs.remove(run);
            if !self.bounds.is_empty() {
                self.bounds.remove(run.saturating_sub(1));
            }
        } else if left < Self::RUN_MAX / 4
            && let Some(next) = self.runs.get(run + 1)
            && left + next.len() <= Self::RUN_MAX / 2
        {
            let mut next = self.runs.remove(run + 1);
            self.bounds.remove(run);
            self.runs[run].append(&mut next);
        }
        entry
    }

    /// The position of the first entry for which `is_before` is false. If there is none, the end of the last
    /// run.
    fn place(&self, is_before: impl Fn(&K) -> bool) -> Place {
        let run = self.bounds.partition_point(&is_before);
        let at = self.runs.get(run).map_or(0, |run| run.partition_point(|(key, _)| is_before(key)));
        (run, at)
    }
}

impl<K: Clone, V> OrderedMap<K, V> {
    /// Keeps only the entries for which `keep` returns true.
    pub fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        for run in &mut self.runs {
            run.retain_mut(|(key, value)| keep(key, value));
        }
        self.tidy();
    }

    /// Counts the entries anew, and removes empty runs.
    fn tidy(&mut self) {
        self.runs.retain(|run| !run.is_empty());
        self.bounds = self.runs.iter().skip(1).map(|run| run[0].0.clone()).collect();
        self.len = self.runs.iter().map(Vec::len).sum();
    }

    /// Inserts an entry, and returns its new position.
    fn put(&mut self, (mut run, mut at): Place, entry: (K, V)) -> Place {
        self.len += 1;
        let Some(entries) = self.runs.get_mut(run) else {
            self.runs.push(vec![entry]);
            return (run, 0);
        };
        if entries.len() < Self::RUN_MAX {
            entries.insert(at, entry);
            return (run, at);
        }
        // Entries that arrive in ascending order fill their runs. But in descending order, each would get a run of its own, so
        // none is begun before another one that has just begun.
        let is_end = at == entries.len() && self.runs.get(run + 1).is_none_or(|next| next.len() > 1);
        let entries = &mut self.runs[run];
        let rest = if is_end { Vec::with_capacity(4) } else { entries.split_off(Self::RUN_MAX / 2) };
        let bound = rest.first().map_or(&entry.0, |(key, _)| key).clone();
        self.runs.insert(run + 1, rest);
        self.bounds.insert(run, bound);
        if is_end || at > Self::RUN_MAX / 2 {
            (run, at) = (run + 1, if is_end { 0 } else { at - Self::RUN_MAX / 2 });
        }
        self.runs[run].insert(at, entry);
        (run, at)
    }
}

impl<K: Ord + Clone, V> OrderedMap<K, V> {
    /// The position of a key, or the place where it belongs.
    fn find<Q: Ord + ?Sized>(&self, key: &Q) -> Result<Place, Place>
    where
        K: Borrow<Q>,
    {
        // Where keys count up, as the indexes of a log do, most searches are for a recent one.
        let is_in_last_run = self.bounds.last().is_none_or(|bound| bound.borrow() <= key);
        let run = if is_in_last_run {
            self.bounds.len()
        } else {
            self.bounds.partition_point(|bound| bound.borrow() <= key)
        };
        let Some(entries) = self.runs.get(run) else { return Err((0, 0)) };
        match search(entries, key) {
            Ok(at) => Ok((run, at)),
            Err(at) => Err((run, at)),
        }
    }

    /// The value of a key.
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.find(key).ok().map(|(run, at)| &self.runs[run][at].1)
    }

    /// The entry of a key.
    pub fn get_key_value<Q: Ord + ?Sized>(&self, key: &Q) -> Option<(&K, &V)>
    where
        K: Borrow<Q>,
    {
        self.find(key).ok().map(|(run, at)| &self.runs[run][at]).map(|(key, value)| (key, value))
    }

    /// The value of a key, mutable.
    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        self.find(key).ok().map(|(run, at)| &mut self.runs[run][at].1)
    }

    /// The entry with the greatest key that is not above this one, with a mutable value.
    pub fn floor_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<(&K, &mut V)>
    where
        K: Borrow<Q>,
    {
        let (run, at) = match self.find(key) {
            Ok(place) => place,
            Err((0, 0)) => return None,
            Err((run, 0)) => (run - 1, self.runs[run - 1].len() - 1),
            Err((run, at)) => (run, at - 1),
        };
        self.runs[run].get_mut(at).map(|(key, value)| (&*key, value))
    }

    /// Whether the map has this key.
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.find(key).is_ok()
    }

    /// Sets the value of a key, and returns the old value.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.find(&key) {
            Ok((run, at)) => Some(std::mem::replace(&mut self.runs[run][at].1, value)),
            Err(place) => {
                self.put(place, (key, value));
                None
            }
        }
    }

    /// Removes a key, and returns its value.
    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        self.find(key).ok().map(|place| self.take(place).1)
    }

    /// The entry of a key, whether it exists or not.
    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        match self.find(&key) {
            Ok(place) => Entry::Occupied(OccupiedEntry { map: self, place }),
            Err(place) => Entry::Vacant(VacantEntry { map: self, place, key }),
        }
    }

    /// The entry with the smallest key.
    pub fn first_entry(&mut self) -> Option<OccupiedEntry<'_, K, V>> {
        (!self.is_empty()).then_some(OccupiedEntry { map: self, place: (0, 0) })
    }

    /// The entries whose keys are in a range, in ascending order.
    pub fn range<Q: Ord + ?Sized>(&self, range: impl RangeBounds<Q>) -> Iter<'_, K, V>
    where
        K: Borrow<Q>,
    {
        let from = match range.start_bound() {
            Bound::Unbounded => (0, 0),
            Bound::Included(from) => self.place(|key| key.borrow() < from),
            Bound::Excluded(from) => self.place(|key| key.borrow() <= from),
        };
        let to = match range.end_bound() {
            Bound::Unbounded => (self.runs.len(), 0),
            Bound::Included(to) => self.place(|key| key.borrow() <= to),
            Bound::Excluded(to) => self.place(|key| key.borrow() < to),
        };
        let run = |run: usize| self.runs.get(run).map_or(&[][..], |run| run);
        if from.0 >= to.0 {
            let (first, last) = (from.1, to.1.max(from.1));
            return Iter::new(if from.0 > to.0 { &[] } else { &run(from.0)[first..last] }, &[], &[]);
        }
        Iter::new(&run(from.0)[from.1..], &self.runs[from.0 + 1..to.0], &run(to.0)[..to.1])
    }

    /// Removes the entries from this key on, and returns them.
    pub fn split_off(&mut self, key: &K) -> Self {
        let (run, at) = self.place(|known| known < key);
        let Some(entries) = self.runs.get_mut(run) else { return Self::new() };
        let rest = entries.split_off(at);
        let mut runs = self.runs.split_off(run + 1);
        if !rest.is_empty() {
            runs.insert(0, rest);
        }
        self.tidy();
        let mut rest = Self { runs, bounds: Vec::new(), len: 0 };
        rest.tidy();
        rest
    }

    /// Moves all entries of another map into this one.
    pub fn append(&mut self, other: &mut Self) {
        self.extend(std::mem::take(other));
    }
}

/// An entry that may exist or not.
#[derive(Debug)]
pub enum Entry<'a, K, V> {
    /// The entry exists.
    Occupied(OccupiedEntry<'a, K, V>),
    /// The entry does not exist.
    Vacant(VacantEntry<'a, K, V>),
}

/// An existing entry.
#[derive(Debug)]
pub struct OccupiedEntry<'a, K, V> {
    map: &'a mut OrderedMap<K, V>,
    place: Place,
}

/// A missing entry, with the place where it belongs.
#[derive(Debug)]
pub struct VacantEntry<'a, K, V> {
    map: &'a mut OrderedMap<K, V>,
    place: Place,
    key: K,
}

impl<'a, K: Clone, V> Entry<'a, K, V> {
    /// The value. If there is none, inserts the result of `make`.
    pub fn or_insert_with(self, make: impl FnOnce() -> V) -> &'a mut V {
        match self {
            Self::Occupied(entry) => entry.into_mut(),
            Self::Vacant(entry) => entry.insert(make()),
        }
    }

    /// The value. If there is none, inserts this one.
    pub fn or_insert(self, value: V) -> &'a mut V {
        self.or_insert_with(|| value)
    }

    /// The value. If there is none, inserts the default.
    pub fn or_default(self) -> &'a mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }

    /// Changes the value, if there is one.
    #[must_use]
    pub fn and_modify(mut self, change: impl FnOnce(&mut V)) -> Self {
        if let Self::Occupied(entry) = &mut self {
            change(entry.get_mut());
        }
        self
    }
}

impl<'a, K, V> OccupiedEntry<'a, K, V> {
    /// The key of the entry.
    #[must_use]
    pub fn key(&self) -> &K {
        &self.map.runs[self.place.0][self.place.1].0
    }

    /// The value of the entry.
    #[must_use]
    pub fn get(&self) -> &V {
        &self.map.runs[self.place.0][self.place.1].1
    }

    /// The value of the entry, mutable.
    pub fn get_mut(&mut self) -> &mut V {
        &mut self.map.runs[self.place.0][self.place.1].1
    }

    /// The value of the entry, mutable for as long as the map is borrowed.
    #[must_use]
    pub fn into_mut(self) -> &'a mut V {
        &mut self.map.runs[self.place.0][self.place.1].1
    }

    /// Sets the value, and returns the old one.
    pub fn insert(&mut self, value: V) -> V {
        std::mem::replace(self.get_mut(), value)
    }

    /// Removes the entry, and returns its value.
    #[must_use]
    pub fn remove(self) -> V {
        self.map.take(self.place).1
    }
}

impl<'a, K: Clone, V> VacantEntry<'a, K, V> {
    /// The key that is missing.
    #[must_use]
    pub const fn key(&self) -> &K {
        &self.key
    }

    /// Inserts a value.
    pub fn insert(self, value: V) -> &'a mut V {
        let (run, at) = self.map.put(self.place, (self.key, value));
        &mut self.map.runs[run][at].1
    }
}

impl<K, V> Default for OrderedMap<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K: Ord + Clone + Borrow<Q>, Q: Ord + ?Sized, V> Index<&Q> for OrderedMap<K, V> {
    type Output = V;
    fn index(&self, key: &Q) -> &V {
        self.get(key).expect("the key is in the map")
    }
}

impl<K: Ord + Clone, V> Extend<(K, V)> for OrderedMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        entries.into_iter().for_each(|(key, value)| drop(self.insert(key, value)));
    }
}

impl<K: Ord + Clone, V> FromIterator<(K, V)> for OrderedMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Self::new();
        map.extend(entries);
        map
    }
}

impl<K: Ord + Clone, V, const N: usize> From<[(K, V); N]> for OrderedMap<K, V> {
    fn from(entries: [(K, V); N]) -> Self {
        entries.into_iter().collect()
    }
}

impl<K, V> IntoIterator for OrderedMap<K, V> {
    type Item = (K, V);
    type IntoIter = IntoIter<K, V>;
    fn into_iter(self) -> IntoIter<K, V> {
        IntoIter::new(self.runs)
    }
}

impl<'a, K, V> IntoIterator for &'a OrderedMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Iter<'a, K, V>;
    fn into_iter(self) -> Iter<'a, K, V> {
        self.iter()
    }
}

impl<'a, K, V> IntoIterator for &'a mut OrderedMap<K, V> {
    type Item = (&'a K, &'a mut V);
    type IntoIter = IterMut<'a, K, V>;
    fn into_iter(self) -> IterMut<'a, K, V> {
        self.iter_mut()
    }
}
