//! Iterators over the entries of a map.

use std::{slice, vec};

/// An iterator over entries in ascending order: a part of one run, whole runs, and a part of another.
#[derive(Debug)]
pub struct Iter<'a, K, V> {
    front: slice::Iter<'a, (K, V)>,
    runs: slice::Iter<'a, Vec<(K, V)>>,
    back: slice::Iter<'a, (K, V)>,
}

impl<'a, K, V> Iter<'a, K, V> {
    pub(super) fn new(front: &'a [(K, V)], runs: &'a [Vec<(K, V)>], back: &'a [(K, V)]) -> Self {
        Self { front: front.iter(), runs: runs.iter(), back: back.iter() }
    }
}

/// Implemented by hand, because the derived version would require `Clone` for keys and values.
impl<K, V> Clone for Iter<'_, K, V> {
    fn clone(&self) -> Self {
        Self { front: self.front.clone(), runs: self.runs.clone(), back: self.back.clone() }
    }
}

impl<'a, K, V> Iterator for Iter<'a, K, V> {
    type Item = (&'a K, &'a V);

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        loop {
            if let Some((key, value)) = self.front.next() {
                return Some((key, value));
            }
            match self.runs.next() {
                Some(run) => self.front = run.iter(),
                None => return self.back.next().map(|(key, value)| (key, value)),
            }
        }
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        let whole: usize = self.runs.as_slice().iter().map(Vec::len).sum();
        let left = self.front.len() + whole + self.back.len();
        (left, Some(left))
    }
}

impl<K, V> ExactSizeIterator for Iter<'_, K, V> {}

impl<K, V> DoubleEndedIterator for Iter<'_, K, V> {
    fn next_back(&mut self) -> Option<Self::Item> {
        loop {
            if let Some((key, value)) = self.back.next_back() {
                return Some((key, value));
            }
            match self.runs.next_back() {
                Some(run) => self.back = run.iter(),
                None => return self.front.next_back().map(|(key, value)| (key, value)),
            }
        }
    }
}

/// An iterator over one half of each entry.
macro_rules! half {
    ($(#[$about:meta])* $name:ident, $item:ident, $nth:tt) => {
        $(#[$about])*
        #[derive(Debug)]
        pub struct $name<'a, K, V>(pub(super) Iter<'a, K, V>);

        /// Implemented by hand, because the derived version would require `Clone` for keys and values.
        impl<K, V> Clone for $name<'_, K, V> {
            fn clone(&self) -> Self {
                Self(self.0.clone())
            }
        }

        impl<'a, K, V> Iterator for $name<'a, K, V> {
            type Item = &'a $item;
            #[inline]
            fn next(&mut self) -> Option<Self::Item> {
                self.0.next().map(|entry| entry.$nth)
            }
            fn size_hint(&self) -> (usize, Option<usize>) {
                self.0.size_hint()
            }
        }

        impl<K, V> DoubleEndedIterator for $name<'_, K, V> {
            fn next_back(&mut self) -> Option<Self::Item> {
                self.0.next_back().map(|entry| entry.$nth)
            }
        }

        impl<K, V> ExactSizeIterator for $name<'_, K, V> {}
    };
}

half! {
    /// An iterator over the keys, in ascending order.
    Keys, K, 0
}
half! {
    /// An iterator over the values, in the order of their keys.
    Values, V, 1
}

/// An iterator over entries in ascending order, with mutable values.
#[derive(Debug)]
pub struct IterMut<'a, K, V> {
    run: slice::IterMut<'a, (K, V)>,
    runs: slice::IterMut<'a, Vec<(K, V)>>,
}

impl<'a, K, V> IterMut<'a, K, V> {
    pub(super) fn new(runs: &'a mut [Vec<(K, V)>]) -> Self {
        Self { run: [].iter_mut(), runs: runs.iter_mut() }
    }
}

impl<'a, K, V> Iterator for IterMut<'a, K, V> {
    type Item = (&'a K, &'a mut V);

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            if let Some((key, value)) = self.run.next() {
                return Some((key, value));
            }
            self.run = self.runs.next()?.iter_mut();
        }
    }
}

/// An iterator that owns the entries.
#[derive(Debug)]
pub struct IntoIter<K, V> {
    front: vec::IntoIter<(K, V)>,
    runs: vec::IntoIter<Vec<(K, V)>>,
    back: vec::IntoIter<(K, V)>,
}

impl<K, V> IntoIter<K, V> {
    pub(super) fn new(front: Vec<(K, V)>, runs: Vec<Vec<(K, V)>>) -> Self {
        Self { front: front.into_iter(), runs: runs.into_iter(), back: Vec::new().into_iter() }
    }
}

impl<K, V> Iterator for IntoIter<K, V> {
    type Item = (K, V);

    fn next(&mut self) -> Option<(K, V)> {
        loop {
            if let Some(entry) = self.front.next() {
                return Some(entry);
            }
            match self.runs.next() {
                Some(run) => self.front = run.into_iter(),
                None => return self.back.next(),
            }
        }
    }
}

impl<K, V> DoubleEndedIterator for IntoIter<K, V> {
    fn next_back(&mut self) -> Option<(K, V)> {
        loop {
            if let Some(entry) = self.back.next_back() {
                return Some(entry);
            }
            match self.runs.next_back() {
                Some(run) => self.back = run.into_iter(),
                None => return self.front.next_back(),
            }
        }
    }
}
