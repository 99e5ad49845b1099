//! A node's steady clock as a float.
//!
//! The engines count whole nanoseconds, and floats round. So after `end = cx.now + 0.1` and a wait of 0.1 s, the nearest float to
//! the clock is often just below `end`. The reading then gains what is missing, which is less than a nanosecond. No timer moves.

use std::collections::BTreeMap;

use seedbed_contract::{Duration, Time};

use crate::dice::seconds;

/// A timer that a step has set.
#[derive(Clone, Copy)]
pub(crate) struct Wait {
    /// As the engine has it.
    pub(crate) duration: Duration,
    /// As Python has written it.
    pub(crate) seconds: f64,
}

#[derive(Default)]
pub(crate) struct SteadyClock {
    /// The seconds that its readings have gained. They never shrink, so no reading is below an earlier one.
    lead: f64,
    /// The minimum lead from each of these times on.
    due: BTreeMap<Time, f64>,
}

impl SteadyClock {
    pub(crate) fn read(&mut self, now: Time) -> f64 {
        // The map is nearly always empty, and to look for its first entry would still load a node from memory.
        while !self.due.is_empty()
            && let Some(first) = self.due.first_entry().filter(|first| *first.key() <= now)
        {
            self.lead = self.lead.max(first.remove());
        }
        seconds(now.0) + self.lead
    }

    /// Makes sure that the readings after a wait from `now` show that it has passed, by a sum and by a difference.
    pub(crate) fn cover(&mut self, now: Time, wait: Wait) {
        let start = self.read(now);
        let mut end = start + wait.seconds;
        while end - start < wait.seconds {
            end = end.next_up();
        }
        let at = now + wait.duration;
        let needed = end - seconds(at.0);
        if needed > self.lead {
            let lead = self.due.entry(at).or_default();
            *lead = lead.max(needed);
        }
    }
}
