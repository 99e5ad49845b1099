//! Times and durations in whole nanoseconds. They are integers, so that every machine orders events in the
//! same way.
//!
//! The arithmetic is marked `#[inline]`, so the kernel inlines it even if a profile does not optimise this crate.

use std::fmt;
use std::ops::{Add, AddAssign, Mul, Sub};

use serde::{Deserialize, Serialize};

/// A moment, in nanoseconds since an origin.
///
/// In a protocol's `Context`, it comes from the node's own clock, whose origin differs in each life:
/// never compare it with the time of another node or life. For a probe, it is the time since the run began.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(transparent)]
pub struct Time(pub u64);

/// A duration in nanoseconds: never negative, and at most 584 years. Arithmetic stops at these bounds instead
/// of overflowing.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(transparent)]
pub struct Duration(u64);

impl Time {
    /// The origin of the clock.
    pub const ZERO: Self = Self(0);
    /// The end of time, later than every event. It often stands for "never".
    pub const MAX: Self = Self(u64::MAX);

    /// The duration from `earlier` until this moment. Zero if `earlier` is in fact later.
    #[inline]
    #[must_use]
    pub const fn since(self, earlier: Self) -> Duration {
        Duration(self.0.saturating_sub(earlier.0))
    }
}

impl Duration {
    /// A duration of zero.
    pub const ZERO: Self = Self(0);
    /// The longest duration, about 584 years.
    pub const MAX: Self = Self(u64::MAX);

    /// Makes a duration from nanoseconds.
    #[inline]
    #[must_use]
    pub const fn from_nanos(nanos: u64) -> Self {
        Self(nanos)
    }
    /// Makes a duration from microseconds.
    #[inline]
    #[must_use]
    pub const fn from_micros(micros: u64) -> Self {
        Self(micros.saturating_mul(1_000))
    }
    /// Makes a duration from milliseconds.
    #[inline]
    #[must_use]
    pub const fn from_millis(millis: u64) -> Self {
        Self(millis.saturating_mul(1_000_000))
    }
    /// Makes a duration from seconds.
    #[inline]
    #[must_use]
    pub const fn from_secs(secs: u64) -> Self {
        Self(secs.saturating_mul(1_000_000_000))
    }
    /// The duration in nanoseconds.
    #[inline]
    #[must_use]
    pub const fn as_nanos(self) -> u64 {
        self.0
    }
    /// The duration in whole milliseconds, rounded down.
    #[inline]
    #[must_use]
    pub const fn as_millis(self) -> u64 {
        self.0 / 1_000_000
    }
    /// The duration in seconds. Use it only for metrics and charts, because floats differ between machines.
    #[inline]
    #[must_use]
    pub fn as_secs_f64(self) -> f64 {
        self.0 as f64 / 1e9
    }
    /// The duration in milliseconds. Use it only for metrics and charts, because floats differ between
    /// machines.
    #[inline]
    #[must_use]
    pub fn as_millis_f64(self) -> f64 {
        self.0 as f64 / 1e6
    }
    /// Returns true if the duration is zero.
    #[inline]
    #[must_use]
    pub const fn is_zero(self) -> bool {
        self.0 == 0
    }
    /// The difference of two durations. Zero if `other` is longer.
    #[inline]
    #[must_use]
    pub const fn saturating_sub(self, other: Self) -> Self {
        Self(self.0.saturating_sub(other.0))
    }
}

impl Add<Duration> for Time {
    type Output = Self;
    #[inline]
    fn add(self, after: Duration) -> Self {
        Self(self.0.saturating_add(after.0))
    }
}
impl AddAssign<Duration> for Time {
    #[inline]
    fn add_assign(&mut self, after: Duration) {
        *self = *self + after;
    }
}
impl Add for Duration {
    type Output = Self;
    #[inline]
    fn add(self, other: Self) -> Self {
        Self(self.0.saturating_add(other.0))
    }
}
impl AddAssign for Duration {
    #[inline]
    fn add_assign(&mut self, other: Self) {
        *self = *self + other;
    }
}
impl Sub for Duration {
    type Output = Self;
    #[inline]
    fn sub(self, other: Self) -> Self {
        self.saturating_sub(other)
    }
}
impl Mul<u64> for Duration {
    type Output = Self;
    #[inline]
    fn mul(self, times: u64) -> Self {
        Self(self.0.saturating_mul(times))
    }
}

impl From<Duration> for std::time::Duration {
    #[inline]
    fn from(duration: Duration) -> Self {
        Self::from_nanos(duration.as_nanos())
    }
}

impl From<std::time::Duration> for Duration {
    /// A duration that is too long becomes [`Duration::MAX`].
    #[inline]
    fn from(duration: std::time::Duration) -> Self {
        Self::from_nanos(u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX))
    }
}

/// Prints the exact value, such as `1.5s`, `20ms`, `7us` or `3ns`, in the largest unit that is not above it.
/// From ten minutes on, it prints whole `min`, `h` or `d` if that is exact.
impl fmt::Display for Duration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let long =
            [(86_400, "d"), (3_600, "h"), (60, "min")].map(|(secs, name)| (secs * 1_000_000_000, name));
        let whole = |(unit, _): &&(u64, &str)| self.0 >= TEN_MINUTES && self.0.is_multiple_of(*unit);
        if let Some((unit, name)) = long.iter().find(whole) {
            return write!(f, "{}{name}", self.0 / unit);
        }
        let (unit, name) = match self.0 {
            0 => return f.write_str("0s"),
            1_000_000_000.. => (1_000_000_000, "s"),
            1_000_000.. => (1_000_000, "ms"),
            1_000.. => (1_000, "us"),
            _ => (1, "ns"),
        };
        let (whole, rest) = (self.0 / unit, self.0 % unit);
        if rest == 0 {
            return write!(f, "{whole}{name}");
        }
        let digits = format!("{:0width$}", rest, width = unit.ilog10() as usize);
        write!(f, "{whole}.{}{name}", digits.trim_end_matches('0'))
    }
}
const TEN_MINUTES: u64 = 600 * 1_000_000_000;

impl fmt::Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{:09}", self.0 / 1_000_000_000, self.0 % 1_000_000_000)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_print_without_losing_a_digit() {
        for (nanos, text) in [
            (0, "0s"),
            (3, "3ns"),
            (7_000, "7us"),
            (20_500_000, "20.5ms"),
            (1_000_000_001, "1.000000001s"),
            (90_000_000_000, "90s"),
            (5_400_000_000_000, "90min"),
            (864_000_000_000_000, "10d"),
        ] {
            assert_eq!(Duration::from_nanos(nanos).to_string(), text);
        }
    }

    #[test]
    fn arithmetic_saturates_at_the_ends_of_time() {
        assert_eq!(Time(5).since(Time(9)), Duration::ZERO);
        assert_eq!(Time::MAX + Duration::from_secs(1), Time::MAX);
        assert_eq!(Duration::MAX + Duration::from_secs(1), Duration::MAX);
    }
}
