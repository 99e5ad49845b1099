//! Detects a long run in which little happens but timers and the messages that they cause. It counts events, and reads no clock.

use std::fmt::Debug;

use seedbed_contract::ordered::OrderedMap;
use seedbed_sim::network::names;
use seedbed_sort::ColdSort;

/// Minimum number of steps for a run to count as slow. A run with fewer takes less than a second or so.
const SLOW_RUN_STEPS_MIN: u64 = 1_000_000;
/// The number of steps that one command, fault or notice is assumed to cause.
const ASSUMED_STEPS_PER_NON_TIMER_EVENT: u64 = 200;
/// The steps that one timer is assumed to cause for each node: a message, its answer, and a sync.
const ASSUMED_STEPS_PER_TIMER_PER_NODE: u64 = 3;
/// The number of fired timers per sampled one, as finding a timer's name is slow. It is a prime, because timers fire in cycles.
const TIMERS_PER_SAMPLE: u64 = 251;
/// Maximum number of distinct timer names. Protocols in other languages may put numbers into these names.
const TIMER_KINDS_MAX: usize = 64;
const REPORTED_KINDS_MAX: usize = 3;

#[derive(Clone, Default)]
pub(super) struct IdleTimers {
    /// The number of commands, faults, and notices that are not routine.
    pub(super) activities: u64,
    fired_timers: u64,
    name_counts: OrderedMap<String, u64>,
}

impl IdleTimers {
    #[inline]
    pub(super) fn on_timer(&mut self, timer: &dyn Debug) {
        self.fired_timers += 1;
        if self.fired_timers.is_multiple_of(TIMERS_PER_SAMPLE) {
            self.sample_timer(timer);
        }
    }

    #[cold]
    fn sample_timer(&mut self, timer: &dyn Debug) {
        let name = names(timer, &mut String::new()).collect::<Vec<_>>().join(".");
        if !name.is_empty()
            && (self.name_counts.len() < TIMER_KINDS_MAX || self.name_counts.contains_key(&name))
        {
            *self.name_counts.entry(name).or_default() += 1;
        }
    }

    /// Returns a note that names the commonest timers, if idle timers have made this run of `steps` steps slow.
    pub(super) fn slowness_note(&self, steps: u64, nodes: u32) -> Option<String> {
        let is_idle = steps >= SLOW_RUN_STEPS_MIN.max(self.activities * ASSUMED_STEPS_PER_NON_TIMER_EVENT);
        let is_of_timers =
            steps <= self.fired_timers.saturating_mul(ASSUMED_STEPS_PER_TIMER_PER_NODE * u64::from(nodes));
        if !is_idle || !is_of_timers || self.name_counts.is_empty() {
            return None;
        }
        let mut kinds: Vec<(&String, &u64)> = self.name_counts.iter().collect();
        kinds.cold_sort_by_key(|(_, count)| std::cmp::Reverse(**count));
        let sampled = (self.fired_timers / TIMERS_PER_SAMPLE) as f64;
        let named = kinds
            .iter()
            .take(REPORTED_KINDS_MAX)
            .map(|(name, count)| format!("`{name}` ({:.0} %)", 100.0 * **count as f64 / sampled));
        Some(format!(
            "idle timers make a run slow: {steps} steps for {} commands, faults and notices. Most timers are {}. Longer intervals in \
             `[params]` or a shorter run save time",
            self.activities,
            named.collect::<Vec<_>>().join(", ")
        ))
    }
}
