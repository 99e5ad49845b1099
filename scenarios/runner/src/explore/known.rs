//! The hashes of all states so far. A search spends much of its time here, waiting for memory.

/// The number of tables among which the hashes are divided. Threads fill them independently.
pub(super) const SHARDS: usize = 32;

/// The table of a hash. Its place in that table follows from its other end.
pub(super) const fn shard_of(hash: u64) -> usize {
    (hash >> (u64::BITS - SHARDS.ilog2())) as usize
}

/// An open table, in which a lookup mostly reads one cache line. Zero marks a free place.
// Each has its own cache lines, because another thread counts in the next one.
#[repr(align(128))]
pub(super) struct Known {
    places: Vec<u64>,
    count: usize,
}

impl Known {
    pub(super) fn new() -> Self {
        Self { places: vec![0; 1024], count: 0 }
    }

    /// Whether the hash is in its first place. Several such reads wait for memory together.
    pub(super) fn has_at_once(&self, hash: u64) -> bool {
        self.places[hash as usize & (self.places.len() - 1)] == hash.max(1)
    }

    /// Returns whether the hash is new.
    pub(super) fn insert(&mut self, hash: u64) -> bool {
        if 2 * self.count >= self.places.len() {
            let larger = Self { places: vec![0; 2 * self.places.len()], count: 0 };
            let old = std::mem::replace(self, larger).places;
            for hash in old.into_iter().filter(|hash| *hash != 0) {
                self.insert(hash);
            }
        }
        let (hash, mask) = (hash.max(1), self.places.len() - 1);
        let mut place = hash as usize & mask;
        while ![0, hash].contains(&self.places[place]) {
            place = (place + 1) & mask;
        }
        let is_new = std::mem::replace(&mut self.places[place], hash) == 0;
        self.count += usize::from(is_new);
        is_new
    }
}
