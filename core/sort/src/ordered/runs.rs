//! How a map stores its entries: in short sorted lists, the *runs*.

use std::ops::{Index, IndexMut};
use std::slice;

/// The position of an entry, or the place where it belongs: the index of the run, and the index within it.
pub(super) type Place = (usize, usize);

/// A map that has become empty keeps memory up to this size, in bytes. Many maps hold one entry or none, in turns.
const KEPT_BYTES_MAX: usize = 128;

#[derive(Clone)]
pub(super) enum Runs<K, V> {
    /// Most maps are small. They take one allocation, and no more room than a list.
    One(Vec<(K, V)>),
    Several(Box<Several<K, V>>),
}

/// The runs of a map that has outgrown one run, and has not been empty since.
#[derive(Clone)]
pub(super) struct Several<K, V> {
    /// None is empty.
    pub(super) runs: Vec<Vec<(K, V)>>,
    /// Where each run after the first begins: above all keys of the run before, and not above its own. They lie
    /// together in memory, so that a search rarely waits for it.
    bounds: Vec<K>,
    len: usize,
}

/// The maximum length of a run, about 4 KiB. Longer runs are split.
const fn run_max<K, V>() -> usize {
    let fit = 4096 / (size_of::<(K, V)>() + 1);
    if fit < 16 {
        16
    } else if fit > 256 {
        256
    } else {
        fit
    }
}

impl<K, V> Runs<K, V> {
    pub(super) const fn new() -> Self {
        Self::One(Vec::new())
    }

    /// The number of entries.
    pub(super) const fn len(&self) -> usize {
        match self {
            Self::One(run) => run.len(),
            Self::Several(several) => several.len,
        }
    }

    /// The runs, in order. None is empty.
    pub(super) fn all(&self) -> &[Vec<(K, V)>] {
        match self {
            Self::One(run) if run.is_empty() => &[],
            Self::One(run) => slice::from_ref(run),
            Self::Several(several) => &several.runs,
        }
    }

    /// After a removal from these, call [`tidy`](Self::tidy).
    pub(super) fn all_mut(&mut self) -> &mut [Vec<(K, V)>] {
        match self {
            Self::One(run) => slice::from_mut(run),
            Self::Several(several) => &mut several.runs,
        }
    }

    pub(super) fn bounds(&self) -> &[K] {
        match self {
            Self::One(_) => &[],
            Self::Several(several) => &several.bounds,
        }
    }

    /// The run after this number of bounds. It is empty only if the map is.
    pub(super) fn run(&self, index: usize) -> &[(K, V)] {
        match self {
            Self::One(run) => run,
            Self::Several(several) => &several.runs[index],
        }
    }

    /// Removes the entry at this position.
    pub(super) fn take(&mut self, (run, at): Place) -> (K, V) {
        let (entry, is_released) = match self {
            Self::One(entries) => {
                let entry = entries.remove(at);
                (entry, entries.is_empty() && entries.capacity() * size_of::<(K, V)>() > KEPT_BYTES_MAX)
            }
            Self::Several(several) => (several.take((run, at)), several.len == 0),
        };
        if is_released {
            *self = Self::new();
        }
        entry
    }
}

impl<K: Clone, V> Runs<K, V> {
    /// Inserts an entry, and returns its new position.
    pub(super) fn put(&mut self, (run, at): Place, entry: (K, V)) -> Place {
        loop {
            match self {
                Self::One(entries) if entries.len() < run_max::<K, V>() => {
                    // A list would begin with room for four.
                    if entries.capacity() == 0 {
                        entries.reserve_exact(1);
                    }
                    entries.insert(at, entry);
                    return (run, at);
                }
                Self::One(entries) => *self = Self::of(vec![std::mem::take(entries)]),
                Self::Several(several) => return several.put((run, at), entry),
            }
        }
    }

    /// Counts the entries anew, and removes empty runs.
    pub(super) fn tidy(&mut self) {
        match self {
            Self::One(entries) if entries.is_empty() => *self = Self::new(),
            Self::One(_) => {}
            Self::Several(several) => *self = Self::of(std::mem::take(&mut several.runs)),
        }
    }

    /// Removes the entries from this position on, and returns them.
    pub(super) fn split_off(&mut self, (run, at): Place) -> Self {
        let rest = match self {
            Self::One(entries) => Self::One(entries.split_off(at)),
            Self::Several(several) => {
                let mut runs = several.runs.split_off(run + 1);
                runs.insert(0, several.runs[run].split_off(at));
                Self::of(runs)
            }
        };
        self.tidy();
        rest
    }

    /// The runs may be empty.
    #[cold]
    fn of(mut runs: Vec<Vec<(K, V)>>) -> Self {
        runs.retain(|run| !run.is_empty());
        let Some((_, later)) = runs.split_first() else { return Self::new() };
        let bounds = later.iter().map(|run| run[0].0.clone()).collect();
        let len = runs.iter().map(Vec::len).sum();
        Self::Several(Box::new(Several { runs, bounds, len }))
    }
}

impl<K, V> Several<K, V> {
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
        } else if left < run_max::<K, V>() / 4
            && let Some(next) = self.runs.get(run + 1)
            && left + next.len() <= run_max::<K, V>() / 2
        {
            let mut next = self.runs.remove(run + 1);
            self.bounds.remove(run);
            self.runs[run].append(&mut next);
        }
        entry
    }
}

impl<K: Clone, V> Several<K, V> {
    fn put(&mut self, (mut run, mut at): Place, entry: (K, V)) -> Place {
        let half = run_max::<K, V>() / 2;
        self.len += 1;
        if self.runs[run].len() >= run_max::<K, V>() {
            // Entries that arrive in ascending order fill their runs. But in descending order, each would get a run of its own, so
            // none is begun before another one that has just begun.
            let is_end =
                at == self.runs[run].len() && self.runs.get(run + 1).is_none_or(|next| next.len() > 1);
            let rest = if is_end { Vec::with_capacity(4) } else { self.runs[run].split_off(half) };
            let bound = rest.first().map_or(&entry.0, |(key, _)| key).clone();
            self.runs.insert(run + 1, rest);
            self.bounds.insert(run, bound);
            if is_end || at > half {
                (run, at) = (run + 1, if is_end { 0 } else { at - half });
            }
        }
        self.runs[run].insert(at, entry);
        (run, at)
    }
}

impl<K, V> Index<Place> for Runs<K, V> {
    type Output = (K, V);

    fn index(&self, (run, at): Place) -> &(K, V) {
        &self.run(run)[at]
    }
}

impl<K, V> IndexMut<Place> for Runs<K, V> {
    fn index_mut(&mut self, (run, at): Place) -> &mut (K, V) {
        &mut self.all_mut()[run][at]
    }
}
