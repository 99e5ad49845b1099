//! The ordered map.

use std::borrow::Borrow;
use std::ops::{Bound, Index, RangeBounds};

use super::iter::{IntoIter, Iter, IterMut, Keys, Values};
use super::runs::{Place, Runs};
use super::search::search;

/// A map in the order of its keys, like `std::collections::BTreeMap`, with the part of its interface that the
/// protocols use.
#[derive(Clone)]
pub struct OrderedMap<K, V> {
    pub(super) runs: Runs<K, V>,
}

impl<K, V> OrderedMap<K, V> {
    /// An empty map. It allocates nothing.
    #[must_use]
    pub const fn new() -> Self {
        Self { runs: Runs::new() }
    }

    /// The number of entries.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.runs.len()
    }

    /// Whether there is no entry.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Removes all entries.
    pub fn clear(&mut self) {
        self.runs = Runs::new();
    }

    /// The entries in ascending order.
    #[must_use]
    pub fn iter(&self) -> Iter<'_, K, V> {
        Iter::new(&[], self.runs.all(), &[])
    }

    /// The entries in ascending order, with mutable values.
    pub fn iter_mut(&mut self) -> IterMut<'_, K, V> {
        IterMut::new(self.runs.all_mut())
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
        self.runs.all().first()?.first().map(|(key, value)| (key, value))
    }

    /// The entry with the greatest key.
    #[must_use]
    pub fn last_key_value(&self) -> Option<(&K, &V)> {
        self.runs.all().last()?.last().map(|(key, value)| (key, value))
    }

    /// Removes the entry with the smallest key.
    pub fn pop_first(&mut self) -> Option<(K, V)> {
        (!self.is_empty()).then(|| self.runs.take((0, 0)))
    }

    /// Removes the entry with the greatest key.
    pub fn pop_last(&mut self) -> Option<(K, V)> {
        let runs = self.runs.all();
        let run = runs.len().checked_sub(1)?;
        Some(self.runs.take((run, runs[run].len() - 1)))
    }

    /// The position of the first entry for which `is_before` is false. If there is none, the end of the last
    /// run.
    fn place(&self, is_before: impl Fn(&K) -> bool) -> Place {
        let run = self.runs.bounds().partition_point(&is_before);
        (run, self.runs.run(run).partition_point(|(key, _)| is_before(key)))
    }
}

impl<K: Clone, V> OrderedMap<K, V> {
    /// Keeps only the entries for which `keep` returns true.
    pub fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        for run in self.runs.all_mut() {
            run.retain_mut(|(key, value)| keep(key, value));
        }
        self.runs.tidy();
    }
}

impl<K: Ord + Clone, V> OrderedMap<K, V> {
    /// The position of a key, or the place where it belongs.
    fn find<Q: Ord + ?Sized>(&self, key: &Q) -> Result<Place, Place>
    where
        K: Borrow<Q>,
    {
        // Where keys count up, as the indexes of a log do, most searches are for a recent one.
        let bounds = self.runs.bounds();
        let is_in_last_run = bounds.last().is_none_or(|bound| bound.borrow() <= key);
        let run =
            if is_in_last_run { bounds.len() } else { bounds.partition_point(|bound| bound.borrow() <= key) };
        match search(self.runs.run(run), key) {
            Ok(at) => Ok((run, at)),
            Err(at) => Err((run, at)),
        }
    }

    /// The value of a key.
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.find(key).ok().map(|place| &self.runs[place].1)
    }

    /// The entry of a key.
    pub fn get_key_value<Q: Ord + ?Sized>(&self, key: &Q) -> Option<(&K, &V)>
    where
        K: Borrow<Q>,
    {
        self.find(key).ok().map(|place| &self.runs[place]).map(|(key, value)| (key, value))
    }

    /// The value of a key, mutable.
    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        self.find(key).ok().map(|place| &mut self.runs[place].1)
    }

    /// The entry with the greatest key that is not above this one, with a mutable value.
    pub fn floor_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<(&K, &mut V)>
    where
        K: Borrow<Q>,
    {
        let place = match self.find(key) {
            Ok(place) => place,
            Err((0, 0)) => return None,
            Err((run, 0)) => (run - 1, self.runs.run(run - 1).len() - 1),
            Err((run, at)) => (run, at - 1),
        };
        let (key, value) = &mut self.runs[place];
        Some((key, value))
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
            Ok(place) => Some(std::mem::replace(&mut self.runs[place].1, value)),
            Err(place) => {
                self.runs.put(place, (key, value));
                None
            }
        }
    }

    /// Removes a key, and returns its value.
    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        self.find(key).ok().map(|place| self.runs.take(place).1)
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
        let runs = self.runs.all();
        let from = match range.start_bound() {
            Bound::Unbounded => (0, 0),
            Bound::Included(from) => self.place(|key| key.borrow() < from),
            Bound::Excluded(from) => self.place(|key| key.borrow() <= from),
        };
        let to = match range.end_bound() {
            Bound::Unbounded => (runs.len(), 0),
            Bound::Included(to) => self.place(|key| key.borrow() <= to),
            Bound::Excluded(to) => self.place(|key| key.borrow() < to),
        };
        let run = |run: usize| runs.get(run).map_or(&[][..], |run| run);
        if from.0 >= to.0 {
            let (first, last) = (from.1, to.1.max(from.1));
            return Iter::new(if from.0 > to.0 { &[] } else { &run(from.0)[first..last] }, &[], &[]);
        }
        Iter::new(&run(from.0)[from.1..], &runs[from.0 + 1..to.0], &run(to.0)[..to.1])
    }

    /// Removes the entries from this key on, and returns them.
    pub fn split_off(&mut self, key: &K) -> Self {
        let place = self.place(|known| known < key);
        Self { runs: self.runs.split_off(place) }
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
        &self.map.runs[self.place].0
    }

    /// The value of the entry.
    #[must_use]
    pub fn get(&self) -> &V {
        &self.map.runs[self.place].1
    }

    /// The value of the entry, mutable.
    pub fn get_mut(&mut self) -> &mut V {
        &mut self.map.runs[self.place].1
    }

    /// The value of the entry, mutable for as long as the map is borrowed.
    #[must_use]
    pub fn into_mut(self) -> &'a mut V {
        &mut self.map.runs[self.place].1
    }

    /// Sets the value, and returns the old one.
    pub fn insert(&mut self, value: V) -> V {
        std::mem::replace(self.get_mut(), value)
    }

    /// Removes the entry, and returns its value.
    #[must_use]
    pub fn remove(self) -> V {
        self.map.runs.take(self.place).1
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
        let place = self.map.runs.put(self.place, (self.key, value));
        &mut self.map.runs[place].1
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
        match self.runs {
            Runs::One(run) => IntoIter::new(run, Vec::new()),
            Runs::Several(several) => IntoIter::new(Vec::new(), several.runs),
        }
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
