//! Finds the random generators of a guest that ignore the run's seed.
//!
//! One run cannot tell a constant seed from a drawn one. So if the first run of a point seeds a generator, a second run with
//! another seed shows whether the generator's seed changes with it.

use std::sync::{Arc, Mutex, PoisonError};

use seedbed_contract::ordered::{OrderedMap, OrderedSet};

use crate::batch::supervise;
use crate::common::monitor::FirstPart;
use crate::execution::ready::Ready;

const SEEDS_PER_CALL_SITE_MAX: usize = 1000;

/// The hashes of random generators' seeds for each call site. The key is the warning that names the call site.
type SeedsByCallSite = OrderedMap<String, OrderedSet<u64>>;

static NOTED_SEEDS: Mutex<SeedsByCallSite> = Mutex::new(OrderedMap::new());

/// Records the hash of a seed that a guest gives a generator. `warning` is shown if that seed does not change with the run's seed.
pub fn note_generator_seed(warning: String, seed: u64) {
    let mut noted = NOTED_SEEDS.lock().unwrap_or_else(PoisonError::into_inner);
    let seeds = noted.entry(warning).or_default();
    if seeds.len() < SEEDS_PER_CALL_SITE_MAX {
        seeds.insert(seed);
    }
}

pub(super) fn take_noted_seeds() -> SeedsByCallSite {
    std::mem::take(&mut *NOTED_SEEDS.lock().unwrap_or_else(PoisonError::into_inner))
}

pub(super) fn warnings_after_run(ready: &Arc<dyn Ready>, seed: u64) -> Vec<String> {
    detect_fixed_generator_seeds(ready, seed, FirstPart::Ignored)
}

/// The warnings about fixed seeds, found by repeating only the first part of an audited run. Policies may save files, so at a point
/// with policies no other run may follow the full one.
pub(super) fn warnings_after_audit(ready: &Arc<dyn Ready>, seed: u64) -> Vec<String> {
    detect_fixed_generator_seeds(ready, seed, FirstPart::Alone)
}

/// Repeats the run with the next seed, and returns the warnings of the call sites whose generator seeds mostly stay the same.
fn detect_fixed_generator_seeds(ready: &Arc<dyn Ready>, seed: u64, extent: FirstPart) -> Vec<String> {
    let mut first = take_noted_seeds();
    if first.is_empty() {
        return Vec::new();
    }
    supervise::repeat_run(ready, seed.wrapping_add(1), extent);
    let second = take_noted_seeds();
    // Drawn seeds may be equal by chance, but not most of them.
    first.retain(|warning, seeds| {
        second
            .get(warning)
            .is_some_and(|other| 2 * seeds.intersection(other).count() > seeds.len().min(other.len()))
    });
    first.into_keys().collect()
}
