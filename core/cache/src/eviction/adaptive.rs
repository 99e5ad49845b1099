//! ARC (Megiddo and Modha, FAST 2003).

use serde::Serialize;

use super::queue::Queue;

/// The target moves by fractions of a page.
const ONE: u64 = 1 << 32;

/// Each pair has the keys that were used once, then those that were used again.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Adaptive {
    cached: [Queue<u64>; 2],
    ghosts: [Queue<u64>; 2],
    /// How many of the first kind it wants, times [`ONE`].
    target: u64,
}

impl Adaptive {
    pub(super) fn hit(&mut self, key: u64) {
        self.cached.iter_mut().find_map(|queue| queue.remove(&key));
        self.cached[1].push(key);
    }

    pub(super) fn admit(&mut self, key: u64, capacity: u64) -> Option<u64> {
        let [once, again] = [self.ghosts[0].size, self.ghosts[1].size];
        let ghost = self.ghosts.iter_mut().position(|queue| queue.remove(&key).is_some());
        let cached = self.cached[0].size + self.cached[1].size;
        match ghost {
            Some(0) => self.target = (capacity * ONE).min(self.target + (again * ONE / once).max(ONE)),
            Some(_) => self.target = self.target.saturating_sub((once * ONE / again).max(ONE)),
            None if self.cached[0].size == capacity => {
                self.cached[0].push(key);
                return Some(self.cached[0].pop()?.0);
            }
            None if self.cached[0].size + once == capacity => _ = self.ghosts[0].pop(),
            None if cached + once + again == 2 * capacity => _ = self.ghosts[1].pop(),
            None => {}
        }
        let evicted = if cached == capacity { self.replace(ghost == Some(1)) } else { None };
        self.cached[usize::from(ghost.is_some())].push(key);
        evicted
    }

    fn replace(&mut self, was_frequent: bool) -> Option<u64> {
        let once = self.cached[0].size;
        let from = usize::from(once == 0 || once + u64::from(was_frequent) <= self.target / ONE);
        let (key, _) = self.cached[from].pop()?;
        self.ghosts[from].push(key);
        Some(key)
    }
}
