//! How long a processor needs for some work.

use serde::{Deserialize, Serialize};

use super::Duration;

/// The speed of a processor, in millionths of the speed at which work is measured.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(transparent)]
pub struct Speed(pub u64);

impl Speed {
    /// Normal speed: a second of work takes a second.
    pub const ONE: Self = Self(1_000_000);

    /// The time that `work` takes, rounded up to a nanosecond; none if the speed is zero or the result does
    /// not fit.
    #[must_use]
    #[inline]
    pub fn time(self, work: Duration) -> Option<Duration> {
        if self == Self::ONE {
            return Some(work);
        }
        if self.0 == 0 {
            return None;
        }
        let nanos = (u128::from(work.as_nanos()) * u128::from(Self::ONE.0)).div_ceil(u128::from(self.0));
        u64::try_from(nanos).ok().map(Duration::from_nanos)
    }
}
