//! The estimate of a connection's round trip, after RFC 6298. All times are in nanoseconds.

use super::{MILLISECOND, SECOND};

const FIRST_TIMEOUT: u64 = SECOND;
/// The minimum that Linux adds to the mean round trip, where the RFC has a minimum timeout of a second.
const MARGIN_MIN: u64 = 200 * MILLISECOND;
const TIMEOUT_MAX: u64 = 120 * SECOND;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct RoundTrip {
    mean: Option<u64>,
    deviation: u64,
    least: u64,
}

impl RoundTrip {
    pub(super) fn measure(&mut self, sample: u64) {
        *self = match self.mean {
            None => Self { mean: Some(sample), deviation: sample / 2, least: sample },
            Some(mean) => Self {
                mean: Some((7 * mean + sample) / 8),
                deviation: (3 * self.deviation + mean.abs_diff(sample)) / 4,
                least: self.least.min(sample),
            },
        };
    }

    /// The handshake brings the first sample.
    pub(super) const fn is_measured(self) -> bool {
        self.mean.is_some()
    }

    pub(super) fn mean(self) -> u64 {
        self.mean.unwrap_or_default()
    }

    pub(super) const fn least(self) -> u64 {
        self.least
    }

    /// How long to wait for an answer after `timeouts` timeouts in a row.
    pub(super) fn timeout(self, timeouts: u32) -> u64 {
        let first = self.mean.map_or(FIRST_TIMEOUT, |mean| mean + MARGIN_MIN.max(4 * self.deviation));
        first.saturating_mul(2_u64.saturating_pow(timeouts)).min(TIMEOUT_MAX)
    }
}
