//! The time of day by the majority of the members, for decisions that one wrong clock must not make.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde_json::Value;

/// The key of a member's clock in its [summary](super::summary). It counts minutes since 1970, because the node tells every change.
pub(super) const KEY: &str = "clock_minute";
/// Clocks agree if they differ by no more than this many minutes.
const TOLERANCE: u64 = 10;

pub(super) fn own_minute() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_secs() / 60
}

/// The clocks of the members that are up, and tell theirs.
#[derive(Debug)]
pub struct Clocks(Vec<(u64, u64)>);

impl Clocks {
    /// Reads the result of [`Node::cluster`](super::Node::cluster).
    #[must_use]
    pub fn of(summaries: &[Value]) -> Self {
        let up = summaries.iter().filter(|summary| summary["up"] == true);
        Self(up.filter_map(|summary| Some((summary["node"].as_u64()?, summary[KEY].as_u64()?))).collect())
    }

    fn has_majority(&self, minute: u64) -> bool {
        2 * self.0.iter().filter(|(_, other)| other.abs_diff(minute) <= TOLERANCE).count() > self.0.len()
    }

    /// This node's time if most agree with it, and otherwise theirs, to the minute. None if there is no majority.
    #[must_use]
    pub fn agreed(&self) -> Option<SystemTime> {
        if self.0.is_empty() || self.has_majority(own_minute()) {
            return Some(SystemTime::now());
        }
        self.minutes().find(|minute| self.has_majority(*minute)).and_then(time_of)
    }

    /// The time of the clock that is furthest ahead.
    #[must_use]
    pub fn latest(&self) -> SystemTime {
        self.minutes().filter_map(time_of).fold(SystemTime::now(), SystemTime::max)
    }

    /// Whether no majority agrees with the clock of this member.
    #[must_use]
    pub fn is_wrong(&self, node: u32) -> bool {
        self.0.iter().any(|(other, minute)| *other == u64::from(node) && !self.has_majority(*minute))
    }

    fn minutes(&self) -> impl Iterator<Item = u64> {
        self.0.iter().map(|(_, minute)| *minute)
    }
}

fn time_of(minute: u64) -> Option<SystemTime> {
    // That is in the year 9000, and later times cannot be printed.
    (minute < 3_700_000_000).then(|| UNIX_EPOCH + Duration::from_mins(minute))
}

#[cfg(test)]
mod tests;
