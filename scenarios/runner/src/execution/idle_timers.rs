//! Notices a long run in which little happens but timers and the messages that they cause. It counts, and reads no clock.

use std::fmt::Debug;

use seedbed_contract::ordered::OrderedMap;
use seedbed_sim::network::names;
use seedbed_sort::ColdSort;

/// A run with fewer steps takes less than a second or so.
const SLOW_RUN_STEPS_MIN: u64 = 1_000_000;
/// The number of steps that a command, a fault or a notice is taken to explain.
const STEPS_PER_ACTIVITY: u64 = 200;
/// A timer explains a message to each node, its answer, and a sync.
const STEPS_PER_TIMER_AND_NODE: u64 = 3;
/// Only one in N names of timers is read, because a name takes long to find. N is a prime, because timers come in cycles.
const SAMPLE_ONE_IN: u64 = 251;
/// A guest may put numbers into the names of its timers.
const TIMER_KINDS_MAX: usize = 64;
const REPORTED_KINDS_MAX: usize = 3;

#[derive(Clone, Default)]
pub(super) struct IdleTimers {
    /// Commands, faults, and notices that are not routine.
    pub(super) activities: u64,
    fired_timers: u64,
    /// Those that were read, by their names.
    sampled_names: OrderedMap<String, u64>,
}

impl IdleTimers {
    #[inline]
    pub(super) fn on_timer(&mut self, timer: &dyn Debug) {
        self.fired_timers += 1;
        if self.fired_timers.is_multiple_of(SAMPLE_ONE_IN) {
            self.sample_timer(timer);
        }
    }

    #[cold]
    fn sample_timer(&mut self, timer: &dyn Debug) {
        let name = names(timer, &mut String::new()).collect::<Vec<_>>().join(".");
        if !name.is_empty()
            && (self.sampled_names.len() < TIMER_KINDS_MAX || self.sampled_names.contains_key(&name))
        {
            *self.sampled_names.entry(name).or_default() += 1;
        }
    }

    /// The line for a run of `steps` steps, if it needs one.
    pub(super) fn slowness_note(&self, steps: u64, nodes: u32) -> Option<String> {
        let is_idle = steps >= SLOW_RUN_STEPS_MIN.max(self.activities * STEPS_PER_ACTIVITY);
        let is_of_timers =
            steps <= self.fired_timers.saturating_mul(STEPS_PER_TIMER_AND_NODE * u64::from(nodes));
        if !is_idle || !is_of_timers || self.sampled_names.is_empty() {
            return None;
        }
        let mut kinds: Vec<(&String, &u64)> = self.sampled_names.iter().collect();
        kinds.cold_sort_by_key(|(_, count)| std::cmp::Reverse(**count));
        let sampled = (self.fired_timers / SAMPLE_ONE_IN) as f64;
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
