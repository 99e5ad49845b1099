//! Stamps order writes: hybrid logical clocks.
//!
//! Source: Kulkarni et al., "Logical Physical Clocks" (OPODIS 2014). A stamp stays close to the wall clock,
//! and always respects causality. Two stamps of one writer are never equal, and those of different writers
//! differ by the writer.

use std::fmt;

use seedbed_contract::{NodeId, Time};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::Writer;

/// The number of bits that count within a millisecond.
const COUNTER_BITS: u32 = 16;

/// The time and the writer of a write. Stamps are ordered: first by 48 bits of wall-clock milliseconds, then
/// by a 16-bit counter, then by the writer.
#[derive(Clone, Copy, Debug, Default, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct Stamp {
    /// Milliseconds since 1970 in the upper 48 bits, and a counter in the lower 16.
    pub time: u64,
    /// The life of a replica that wrote.
    pub writer: Writer,
}

/// A stamp in JSON: `node` is the number of the replica.
#[derive(Deserialize, Serialize)]
struct Readable {
    time: u64,
    node: NodeId,
    /// The number of the life. Stamps from before there were lives have none.
    #[serde(default)]
    life: u32,
}

impl Serialize for Stamp {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { time, writer } = *self;
        if serializer.is_human_readable() {
            Readable { time, node: writer.node(), life: writer.life() }.serialize(serializer)
        } else {
            (time, writer).serialize(serializer)
        }
    }
}

impl<'de> Deserialize<'de> for Stamp {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            let Readable { time, node, life } = Readable::deserialize(deserializer)?;
            Ok(Self { time, writer: Writer::new(node, life) })
        } else {
            let (time, writer) = Deserialize::deserialize(deserializer)?;
            Ok(Self { time, writer })
        }
    }
}

impl Stamp {
    /// A stamp before every write.
    pub const ZERO: Self = Self { time: 0, writer: Writer::first(NodeId(0)) };

    /// The part of the wall clock, in milliseconds since 1970.
    #[must_use]
    pub const fn millis(self) -> u64 {
        self.time >> COUNTER_BITS
    }
}

impl fmt::Display for Stamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}@{}", self.millis(), self.time & ((1 << COUNTER_BITS) - 1), self.writer)
    }
}

/// The stamp of another replica was refused, because it is too far ahead.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize, thiserror::Error)]
#[error("a clock is {ahead_ms} ms ahead, more than the {allowed_ms} ms allowed")]
pub struct ClockAheadError {
    /// How far the stamp is ahead, in milliseconds.
    pub ahead_ms: u64,
    /// The maximum, in milliseconds.
    pub allowed_ms: u64,
}

/// The hybrid logical clock of a replica.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Clock {
    latest: u64,
}

impl Clock {
    /// The stamp of a new write: greater than all stamps made or seen so far. A full counter carries over
    /// into the milliseconds.
    pub fn tick(&mut self, wall: Time, writer: Writer) -> Stamp {
        self.latest = (self.latest.saturating_add(1)).max(reading(wall));
        Stamp { time: self.latest, writer }
    }

    /// The greatest stamp made or seen so far, with this writer.
    #[must_use]
    pub const fn latest(&self, writer: Writer) -> Stamp {
        Stamp { time: self.latest, writer }
    }

    /// Continues after a stamp that this replica made or accepted in an earlier life.
    pub fn resume(&mut self, stamp: Stamp) {
        self.latest = self.latest.max(stamp.time);
    }

    /// The latest time that [`see`](Self::see) accepts.
    #[must_use]
    pub(crate) const fn latest_allowed(wall: Time, allowed_ms: u64) -> u64 {
        let millis = (wall.0 / 1_000_000).saturating_add(allowed_ms);
        millis.saturating_mul(1 << COUNTER_BITS) | ((1 << COUNTER_BITS) - 1)
    }

    /// Records a stamp of another replica, so that later writes exceed it.
    ///
    /// # Errors
    /// If the stamp is more than `allowed_ms` milliseconds ahead of this replica's wall clock. Then nothing
    /// changes.
    pub fn see(&mut self, stamp: Stamp, wall: Time, allowed_ms: u64) -> Result<(), ClockAheadError> {
        let ahead_ms = stamp.millis().saturating_sub(reading(wall) >> COUNTER_BITS);
        if ahead_ms > allowed_ms {
            return Err(ClockAheadError { ahead_ms, allowed_ms });
        }
        self.latest = self.latest.max(stamp.time);
        Ok(())
    }
}

/// A wall-clock time in the form of a stamp.
fn reading(wall: Time) -> u64 {
    (wall.0 / 1_000_000) << COUNTER_BITS
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::testing::cases;

    const SECOND: u64 = 1_000_000_000;

    #[test]
    fn a_full_counter_carries_into_the_milliseconds() {
        let mut clock = Clock { latest: 7 << COUNTER_BITS | 0xFFFF };
        let stamp = clock.tick(Time(0), Writer::first(NodeId(1)));
        assert_eq!((stamp.millis(), stamp.time & 0xFFFF), (8, 0));
    }

    #[test]
    fn a_stamp_in_json_has_the_number_of_its_replica() {
        let stamp = Stamp { time: 7, writer: Writer::new(NodeId(3), 9) };
        let text = serde_json::to_string(&stamp).unwrap();
        assert_eq!(text, r#"{"time":7,"node":3,"life":9}"#);
        assert_eq!(serde_json::from_str::<Stamp>(&text).unwrap(), stamp);
        let old = Stamp { time: 7, writer: Writer::first(NodeId(3)) };
        assert_eq!(serde_json::from_str::<Stamp>(r#"{"time":7,"node":3}"#).unwrap(), old);
        let bytes = postcard::to_vec(&stamp).unwrap();
        assert_eq!(postcard::from_bytes::<Stamp>(&bytes), Ok(stamp));
    }

    #[test]
    fn a_clock_too_far_ahead_changes_nothing() {
        let mut clock = Clock::default();
        let ahead = Stamp { time: 5_001 << COUNTER_BITS, writer: Writer::first(NodeId(9)) };
        assert_eq!(
            clock.see(ahead, Time(0), 5_000),
            Err(ClockAheadError { ahead_ms: 5_001, allowed_ms: 5_000 })
        );
        assert_eq!(clock, Clock::default());
        assert_eq!(clock.see(ahead, Time(1_000_000), 5_000), Ok(()));
        assert!(clock.tick(Time(0), Writer::default()) > ahead);
    }

    proptest! {
        #![proptest_config(cases(1_000))]

        /// Whatever the wall clock does, a stamp exceeds all that were given or seen.
        #[test]
        fn stamps_exceed_all_before(steps in proptest::collection::vec((0..100 * SECOND, proptest::option::of(0..90_000_u64)), 1..60)) {
            let mut clock = Clock::default();
            let mut greatest = Stamp::ZERO;
            for (wall, seen) in steps {
                let wall = Time(wall);
                if let Some(millis) = seen {
                    let stamp = Stamp { time: millis << COUNTER_BITS | 0xFFF0, writer: Writer::first(NodeId(7)) };
                    let before = clock;
                    match clock.see(stamp, wall, 10_000) {
                        Ok(()) => greatest = greatest.max(stamp),
                        Err(_) => prop_assert_eq!(clock, before),
                    }
                }
                let given = clock.tick(wall, Writer::first(NodeId(2)));
                prop_assert!(given.time > greatest.time);
                prop_assert!(given.time >= reading(wall));
                greatest = given;
            }
        }
    }
}
