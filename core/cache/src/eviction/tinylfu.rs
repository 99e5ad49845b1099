//! W-TinyLFU (Einziger, Friedman and Manes, 2017), with a fixed window of 1 %, and exact counts in the place of a sketch.

use seedbed_contract::ordered::OrderedMap;
use serde::Serialize;

use super::queue::Queue;

/// The counters of the paper have four bits.
const COUNT_MAX: u8 = 15;
/// All counts are halved after this many requests for each key of the capacity.
const SAMPLE_PER_KEY: u64 = 10;
/// The window has 1/N of the capacity.
const WINDOW_SHARE: u64 = 100;

#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct TinyLfu {
    window: Queue<u64>,
    probation: Queue<u64>,
    protected: Queue<u64>,
    counts: OrderedMap<u64, u8>,
    counted: u64,
}

impl TinyLfu {
    fn count(&mut self, key: u64, capacity: u64) {
        let count = self.counts.entry(key).or_default();
        *count = (*count + 1).min(COUNT_MAX);
        self.counted += 1;
        if self.counted >= SAMPLE_PER_KEY * capacity {
            self.counted /= 2;
            self.counts.values_mut().for_each(|count| *count /= 2);
            self.counts.retain(|_, count| *count > 0);
        }
    }

    pub(super) fn hit(&mut self, key: u64, capacity: u64) {
        self.count(key, capacity);
        if self.window.remove(&key).is_some() {
            return self.window.push(key);
        }
        self.probation.remove(&key).or_else(|| self.protected.remove(&key));
        self.protected.push(key);
        if self.protected.size > (capacity - capacity.div_ceil(WINDOW_SHARE)) * 4 / 5
            && let Some((oldest, _)) = self.protected.pop()
        {
            self.probation.push(oldest);
        }
    }

    pub(super) fn admit(&mut self, key: u64, capacity: u64) -> Option<u64> {
        self.count(key, capacity);
        self.window.push(key);
        if self.window.size <= capacity.div_ceil(WINDOW_SHARE) {
            return None;
        }
        let (candidate, _) = self.window.pop()?;
        self.probation.push(candidate);
        if self.window.size + self.probation.size + self.protected.size <= capacity {
            return None;
        }
        let victim = self.probation.first()?;
        let loser = if self.counts.get(&candidate) > self.counts.get(&victim) { victim } else { candidate };
        self.probation.remove(&loser).map(|_| loser)
    }
}
