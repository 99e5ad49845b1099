//! ARC (Megiddo and Modha, FAST 2003).

use serde::Serialize;

use super::queue::Queue;

/// The target moves by fractions of a page.
const ONE: u64 = 1 << 32;

/// The four lists of the paper, and its target. A *ghost* is a key that has left the cache.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Adaptive {
    /// T1: the cached keys that were used once.
    recent: Queue<u64>,
    /// T2: the cached keys that were used again.
    frequent: Queue<u64>,
    /// B1: the keys that have left T1.
    recent_ghosts: Queue<u64>,
    /// B2: the keys that have left T2.
    frequent_ghosts: Queue<u64>,
    /// p: how many keys T1 should have, times [`ONE`].
    target: u64,
}

impl Adaptive {
    pub(super) fn hit(&mut self, key: u64) {
        if self.recent.remove(&key).is_none() {
            self.frequent.remove(&key);
        }
        self.frequent.push(key);
    }

    pub(super) fn admit(&mut self, key: u64, capacity: u64) -> Option<u64> {
        let recent_ghosts = self.recent_ghosts.size;
        let frequent_ghosts = self.frequent_ghosts.size;
        let cached = self.recent.size + self.frequent.size;
        let was_recent = self.recent_ghosts.remove(&key).is_some();
        let was_frequent = !was_recent && self.frequent_ghosts.remove(&key).is_some();
        // A ghost that returns shows that its list was too short.
        if was_recent {
            let step = (frequent_ghosts * ONE / recent_ghosts).max(ONE);
            self.target = (self.target + step).min(capacity * ONE);
        } else if was_frequent {
            let step = (recent_ghosts * ONE / frequent_ghosts).max(ONE);
            self.target = self.target.saturating_sub(step);
        } else if self.recent.size == capacity {
            // T1 and B1 together hold no more than the capacity, so the key that leaves becomes no ghost.
            self.recent.push(key);
            return self.recent.pop().map(|(oldest, _)| oldest);
        } else if self.recent.size + recent_ghosts == capacity {
            self.recent_ghosts.pop();
        } else if cached + recent_ghosts + frequent_ghosts == 2 * capacity {
            self.frequent_ghosts.pop();
        }
        let evicted = if cached == capacity { self.replace(was_frequent) } else { None };
        if was_recent || was_frequent {
            self.frequent.push(key);
        } else {
            self.recent.push(key);
        }
        evicted
    }

    /// Makes a ghost of the oldest key of the list that is too long.
    fn replace(&mut self, was_frequent: bool) -> Option<u64> {
        let recent = self.recent.size;
        let (cached, ghosts) = if recent > 0 && recent + u64::from(was_frequent) > self.target / ONE {
            (&mut self.recent, &mut self.recent_ghosts)
        } else {
            (&mut self.frequent, &mut self.frequent_ghosts)
        };
        let (key, _) = cached.pop()?;
        ghosts.push(key);
        Some(key)
    }
}
