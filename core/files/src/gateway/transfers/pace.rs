//! How fast a channel has delivered its latest chunks.

use seedbed_contract::Duration;
use serde::Serialize;

use crate::CHUNK;

/// The past counts for at most this many bytes, so that the estimate soon follows a link that turns narrow.
const PAST_BYTES_MAX: u64 = 3 * CHUNK as u64;
/// A sample of this length halves the weight of the past.
const HALF_LIFE: Duration = Duration::from_secs(2);
/// If no answer comes sooner than this, the distance may limit a channel before its bandwidth does.
const FAR: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(crate) struct Pace {
    /// Decaying sums of the delivered bytes, and of the nanoseconds for which chunks were in flight.
    bytes: u64,
    nanos: u64,
    /// The shortest time from the departure of a chunk to its answer.
    fastest: Option<Duration>,
}

impl Pace {
    /// A chunk was delivered `gap` after the one before it, and `latency` after its departure.
    pub(super) fn note(&mut self, length: u64, gap: Duration, latency: Duration) {
        self.decay(PAST_BYTES_MAX, self.bytes.max(PAST_BYTES_MAX));
        self.decay(HALF_LIFE.as_nanos(), (HALF_LIFE + gap).as_nanos());
        self.bytes += length;
        self.nanos = self.nanos.saturating_add(gap.as_nanos());
        self.fastest = Some(self.fastest.map_or(latency, |fastest| fastest.min(latency)));
    }

    fn decay(&mut self, numerator: u64, denominator: u64) {
        self.bytes = scaled(self.bytes, numerator, denominator);
        self.nanos = scaled(self.nanos, numerator, denominator);
    }

    /// None before the first delivery.
    pub(crate) fn time_for(&self, bytes: u64) -> Option<Duration> {
        (self.bytes > 0).then(|| Duration::from_nanos(scaled(self.nanos, bytes, self.bytes)))
    }

    /// The bandwidth-delay product of a distant peer in bytes, rounded down to whole chunks.
    pub(crate) fn bytes_on_wire(&self) -> u64 {
        let Some(fastest) = self.fastest.filter(|fastest| *fastest >= FAR) else { return 0 };
        let chunks = scaled(self.bytes, fastest.as_nanos(), self.nanos) / CHUNK as u64;
        // The fastest answer includes the time to send one chunk, which is not distance.
        chunks.saturating_sub(1) * CHUNK as u64
    }
}

pub(super) fn scaled(value: u64, numerator: u64, denominator: u64) -> u64 {
    let exact = u128::from(value) * u128::from(numerator) / u128::from(denominator.max(1));
    u64::try_from(exact).unwrap_or(u64::MAX)
}
