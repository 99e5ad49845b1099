//! What counts as progress of a transfer between nodes.

use crate::Duration;

/// The minimum rate from one node to another, in bytes per second, at which no transfer is given up: 256 kbit/s.
pub const MIN_PEER_RATE: u64 = 32_000;

/// How long these bytes take at [`MIN_PEER_RATE`]. A timeout allows this on top of its fixed part.
#[must_use]
pub fn time_at_min_rate(bytes: u64) -> Duration {
    Duration::from_millis(bytes.div_ceil(MIN_PEER_RATE / 1_000))
}
