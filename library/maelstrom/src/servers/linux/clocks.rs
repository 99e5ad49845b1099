//! What the clocks of a machine show when it boots.

use std::ops::Range;
use std::time::SystemTime;

use seedbed_contract::ready::fingerprint;
use seedbed_contract::settings::{Problem, Spanned};
use seedbed_contract::{Duration, Time};
use seedbed_sim::clock::WALL_START;

/// How long a machine has been up when the run begins. Machines differ in that, so their monotonic clocks cannot be compared.
const FIRST_UPTIME: Range<Duration> = Duration::from_secs(10_000)..Duration::from_secs(1_000_000);
/// After a power failure, the monotonic clock counts from the new boot. Some programs subtract a timeout from it.
const UPTIME_AFTER_BOOT: Range<Duration> = Duration::from_secs(100)..Duration::from_secs(1000);
/// From 1971 to 2200, in seconds since 1970. That leaves room for jumps of the clock, which has 64 bits for its nanoseconds.
const DATES: Range<u64> = 31_536_000..7_258_118_400;

/// The monotonic clock of a machine whose power has come on, in nanoseconds.
pub(super) fn uptime(seed: u64, is_first_boot: bool) -> u64 {
    let range = if is_first_boot { FIRST_UPTIME } else { UPTIME_AFTER_BOOT };
    range.start.as_nanos() + fingerprint(&(seed, "uptime")) % (range.end.as_nanos() - range.start.as_nanos())
}

/// The wall clock of a node, if the run begins at this date. It keeps its skew, drift and jumps.
pub(super) fn wall_from(date: Option<u64>, wall: Time) -> Time {
    date.map_or(wall, |date| Time((wall.0.saturating_add(date)).saturating_sub(WALL_START)))
}

/// Nanoseconds since 1970.
pub(super) fn read_date(text: &Spanned<String>) -> Result<u64, Problem> {
    let with_time = if text.contains(':') { text.value.clone() } else { format!("{} 00:00:00", text.value) };
    let since_1970 = humantime::parse_rfc3339_weak(&with_time)
        .ok()
        .and_then(|time| time.duration_since(SystemTime::UNIX_EPOCH).ok());
    match since_1970.filter(|since| DATES.contains(&since.as_secs())) {
        Some(since) => Ok(since.as_nanos() as u64),
        None => Err(Problem::new(text.span, "this is not a date in UTC from 1971 to 2199")
            .expected("a text such as \"2027-03-01\" or \"2027-03-01 12:00:00\"")),
    }
}
