//! A stable sort for cold code, which is compiled once, and [maps and sets](ordered) that compile quickly.
//!
//! The standard library's sorts are compiled anew for each type and each closure, to several kilobytes of machine code.
//! [`ColdSort`] sorts indices through a trait object instead. That costs an allocation, and an indirect call for each
//! comparison. So code that runs for each event or each sample keeps the standard sorts.

pub mod ordered;

use std::cmp::Ordering;

/// Sorts with the same results as the stable sorts of slices.
pub trait ColdSort<T> {
    /// Like [`slice::sort_by`].
    fn cold_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Like [`slice::sort_by_key`].
    fn cold_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.cold_sort_by(|left, right| key(left).cmp(&key(right)));
    }

    /// Like [`slice::sort`].
    fn cold_sort(&mut self)
    where
        T: Ord,
    {
        self.cold_sort_by(T::cmp);
    }
}

impl<T> ColdSort<T> for [T] {
    fn cold_sort_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        let sources = sorted_indices(self.len(), &mut |left, right| compare(&self[left], &self[right]));
        permute(sources, &mut |left, right| self.swap(left, right));
    }
}

#[inline(never)]
fn sorted_indices(length: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    let mut indices: Vec<usize> = (0..length).collect();
    indices.sort_by(|left, right| compare(*left, *right));
    indices
}

/// Moves the item at `sources[place]` to `place`, for all places.
#[inline(never)]
fn permute(mut sources: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for start in 0..sources.len() {
        // The item from `start` travels along its cycle, and each swap fills one place. A filled place becomes its own
        // source, so no cycle is followed twice.
        let mut place = start;
        loop {
            let source = std::mem::replace(&mut sources[place], place);
            if source == start {
                break;
            }
            swap(place, source);
            place = source;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// These lists have all permutations, and all patterns of ties.
    #[test]
    fn every_short_list_ends_as_after_a_stable_sort() {
        for length in 0..=6_u32 {
            for digits in 0..length.pow(length) {
                let key = |position: &u32| digits / length.pow(*position) % length;
                let mut expected: Vec<u32> = (0..length).collect();
                let mut sorted = expected.clone();
                expected.sort_by_key(key);
                sorted.cold_sort_by_key(key);
                assert_eq!(sorted, expected, "the keys are the digits of {digits} in base {length}");
            }
        }
    }
}
