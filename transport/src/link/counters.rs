//! The counters of a link: its traffic, and everything that was dropped, refused or damaged.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// The name of one of a link's counters.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Count {
    /// Bytes handed to the network.
    BytesSent,
    /// Bytes that came from the network.
    BytesReceived,
    /// Connections that were made, in either direction.
    Connected,
    /// Connections that ended, for whatever reason.
    Disconnected,
    /// Sends refused because the outbox was full, and received frames for which a service had no room.
    DroppedFull,
    /// Sends refused because there was no connection.
    DroppedUnconnected,
    /// Sends refused because a frame was longer than the lane takes.
    DroppedTooLong,
    /// Bytes that were still queued when their connection ended.
    BytesLost,
    /// Attempts to reach a peer that failed before any handshake.
    DialsFailed,
    /// Handshakes that failed or timed out, mostly those of strangers.
    HandshakesFailed,
    /// Connections turned away because too many handshakes were under way.
    TurnedAway,
    /// Hellos refused: wrong cluster, protocol or version.
    Refused,
    /// Connections ended because a frame's length was impossible, or beyond the lane's limit.
    BadLengths,
    /// Connections ended because a frame of the link protocol was damaged or invalid.
    Damaged,
    /// Frames of unknown kinds that were skipped.
    UnknownKinds,
    /// Connections ended because a frame took too long to arrive.
    SlowFrames,
    /// Connections ended after too long a silence.
    Dead,
    /// Connections ended because the peer accepted no data for too long.
    Stalled,
    /// Connections ended because the peer violated flow control, for example by exceeding its window.
    Overdrawn,
    /// Connections ended because a newer one replaced them.
    Replaced,
    /// Connections ended because the peer's key became invalid, for example by a revocation.
    Revoked,
    /// Connections ended because the node could not decode a message from the peer.
    HungUp,
}

impl Count {
    /// All counters, in the order of their declaration.
    pub const ALL: [Self; 22] = [
        Self::BytesSent,
        Self::BytesReceived,
        Self::Connected,
        Self::Disconnected,
        Self::DroppedFull,
        Self::DroppedUnconnected,
        Self::DroppedTooLong,
        Self::BytesLost,
        Self::DialsFailed,
        Self::HandshakesFailed,
        Self::TurnedAway,
        Self::Refused,
        Self::BadLengths,
        Self::Damaged,
        Self::UnknownKinds,
        Self::SlowFrames,
        Self::Dead,
        Self::Stalled,
        Self::Overdrawn,
        Self::Replaced,
        Self::Revoked,
        Self::HungUp,
    ];

    /// The counter's name in a list of metrics.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::BytesSent => "bytes_sent",
            Self::BytesReceived => "bytes_received",
            Self::Connected => "connected",
            Self::Disconnected => "disconnected",
            Self::DroppedFull => "dropped_full",
            Self::DroppedUnconnected => "dropped_unconnected",
            Self::DroppedTooLong => "dropped_too_long",
            Self::BytesLost => "bytes_lost",
            Self::DialsFailed => "dials_failed",
            Self::HandshakesFailed => "handshakes_failed",
            Self::TurnedAway => "turned_away",
            Self::Refused => "refused",
            Self::BadLengths => "bad_lengths",
            Self::Damaged => "damaged",
            Self::UnknownKinds => "unknown_kinds",
            Self::SlowFrames => "slow_frames",
            Self::Dead => "dead",
            Self::Stalled => "stalled",
            Self::Overdrawn => "overdrawn",
            Self::Replaced => "replaced",
            Self::Revoked => "revoked",
            Self::HungUp => "hung_up",
        }
    }
}

/// The counters of one link. They only rise, and may be read at any time.
#[derive(Default)]
pub struct Counters([AtomicU64; Count::ALL.len()]);

impl Counters {
    /// The current value of a counter: a number of events or of bytes.
    #[must_use]
    pub fn of(&self, count: Count) -> u64 {
        self.0[count as usize].load(Relaxed)
    }

    /// Iterates over all counters with their current values.
    pub fn all(&self) -> impl Iterator<Item = (Count, u64)> {
        Count::ALL.into_iter().map(|count| (count, self.of(count)))
    }

    pub(super) fn add(&self, count: Count, more: u64) {
        self.0[count as usize].fetch_add(more, Relaxed);
    }

    pub(super) fn increment(&self, count: Count) {
        self.add(count, 1);
    }
}

impl fmt::Debug for Counters {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.all().map(|(count, value)| (count.name(), value))).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_count_has_its_place() {
        for (place, count) in Count::ALL.into_iter().enumerate() {
            assert_eq!(count as usize, place);
        }
    }
}
